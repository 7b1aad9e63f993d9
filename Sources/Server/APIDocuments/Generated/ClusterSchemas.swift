// Generated from openapi/openapi.json by openapi/generate-documents. Do not edit.

/// A running operation.
public struct ActiveOperationDocument: Codable, Hashable, Sendable {
    /// A UUID, for `GET /v1/operations/{id}`.
    public var id: String
    /// One of `bootstrap`, `join`, `failover`, `migration`, `rebalance`, `drain`, `import`,
    /// `export`, `key_operation`, `membership`, `plan`, `maintenance`, `backup`, `quorum_recovery`,
    /// `verification`, `shard_recovery`, `restore`.
    public var kind: String
    /// Beta. The current step.
    public var phase: String

    package init(id: String, kind: String, phase: String) {
        self.id = id
        self.kind = kind
        self.phase = phase
    }
}

/// The progress of a backup, verification or restore. A backup has the phase `copying`, and a
/// verification has the phase `verifying`. A restore goes through `verifying` and then `writing`.
/// If a restore fails or is cancelled while it writes, the counts of keys and bytes are omitted,
/// because it may have written keys that it has not counted.
public struct ArchiveOperationDocument: Codable, Hashable, Sendable {
    /// The backup that is written or read.
    public var backup_id: String
    /// The cluster whose archive is being read. Omitted for a backup.
    public var source_cluster_id: String?
    /// The point in time that is being restored or verified.
    public var at: String?
    /// Why the backup was made, which determines how long it is kept. A `request` backup is kept
    /// until you delete it. A `schedule` backup follows the schedule's retention. An `archive`
    /// backup is kept while point-in-time recovery needs it.
    public var origin: String?
    /// The restore's key pattern, if the request had a pattern.
    public var pattern: String?
    /// How to handle keys that already exist. `keep` leaves them unchanged, and `replace`
    /// overwrites them. `refuse` (the default) requires the restored slots to be empty, and closes
    /// them to clients unless `close_slots` is false. If a client writes a key before they are
    /// closed, the restore fails without writing, and opens them again. A restore never deletes
    /// keys that are not in the archive.
    public var on_conflict: String?
    /// Beta. The users that a restore brings back disabled and without tokens. To enable one, set
    /// `is_enabled` with `PATCH /v1/users/{name}`. Omitted if there are none, and below feature
    /// level 8.
    public var disabled_users: [String]?
    /// The number of slots remaining in the current phase. It can increase after a failover.
    public var slots_left: Int
    /// The number of slots to restore, if the request was limited to certain slots.
    public var slot_count: Int?
    /// The number of keys backed up or verified. For a restore, it is the number of keys that match
    /// the pattern, and keys may be counted twice after a failover or migration.
    public var key_count: Int?
    /// For a backup, the storage used in the archive. Otherwise, the total size of the keys' names
    /// and values, as `DUMP` encodes them.
    public var byte_count: Int?
    /// The number of keys that the restore created. If a primary had to repeat a part of its work,
    /// the keys of its first attempt count as kept or replaced instead.
    public var keys_created: Int?
    /// The number of existing keys that the restore overwrote.
    public var keys_replaced: Int?
    /// The number of existing keys that were kept instead of restored.
    public var keys_kept: Int?
    /// The number of keys skipped because they had expired.
    public var keys_expired: Int?

    package init(
        backup_id: String,
        source_cluster_id: String? = nil,
        at: String? = nil,
        origin: String? = nil,
        pattern: String? = nil,
        on_conflict: String? = nil,
        disabled_users: [String]? = nil,
        slots_left: Int,
        slot_count: Int? = nil,
        key_count: Int? = nil,
        byte_count: Int? = nil,
        keys_created: Int? = nil,
        keys_replaced: Int? = nil,
        keys_kept: Int? = nil,
        keys_expired: Int? = nil
    ) {
        self.backup_id = backup_id
        self.source_cluster_id = source_cluster_id
        self.at = at
        self.origin = origin
        self.pattern = pattern
        self.on_conflict = on_conflict
        self.disabled_users = disabled_users
        self.slots_left = slots_left
        self.slot_count = slot_count
        self.key_count = key_count
        self.byte_count = byte_count
        self.keys_created = keys_created
        self.keys_replaced = keys_replaced
        self.keys_kept = keys_kept
        self.keys_expired = keys_expired
    }
}

/// The last recorded state of the archive. Omitted while archiving is off.
public struct ArchiveSummaryDocument: Codable, Hashable, Sendable {
    /// The health of the archive. `off`: no archive location is configured. `degraded`: an object
    /// is damaged, recent writes cannot be restored, or objects cannot be checked, merged or
    /// deleted. `unavailable`: a node cannot access the archive. `diverged`: the archive's contents
    /// differ from the cluster's records, and archiving has stopped until you call `POST
    /// /v1/archive/reset`.
    public var state: String
    /// When the newest backup started. Omitted if there are no backups.
    public var last_backup_at: String?
    /// The start of the latest restorable time range. Omitted if there is none.
    public var window_start_at: String?
    /// The end of the latest restorable time range. Omitted if there is none. It advances every few
    /// seconds, which does not count as a change for `wait`.
    public var window_end_at: String?

    package init(
        state: String,
        last_backup_at: String? = nil,
        window_start_at: String? = nil,
        window_end_at: String? = nil
    ) {
        self.state = state
        self.last_backup_at = last_backup_at
        self.window_start_at = window_start_at
        self.window_end_at = window_end_at
    }
}

/// A record of a change made by a client, or of a denied access.
public struct AuditRecordDocument: Codable, Hashable, Sendable {
    /// The record's sequence number, which is the same on every node.
    public var id: UInt64
    /// One of `change`, `refusal`.
    public var kind: String
    /// The time of the request, by the clock of the node that received it.
    public var occurred_at: String
    /// The index of the Raft log entry that contains the record.
    public var revision: UInt64
    /// The node that received the request.
    public var node_id: String
    /// The user who sent the request. For a denied access, the name may be unverified or empty.
    public var user: String
    /// The client's `host:port`.
    public var client_address: String
    /// The request without its arguments, such as `POST /v1/nodes` or `CLUSTER MEET`.
    public var action: String
    /// The client's `X-Reason` header, or an empty string if it sent none.
    public var reason: String
    /// The changed object, as `KIND:ID`. Empty for a denied access.
    public var subject: String
    /// A readable description of the change, or of why access was denied.
    public var detail: String
    /// The number of similar denials combined in this record. Always 1 for a change.
    public var count: UInt64

    package init(
        id: UInt64,
        kind: String,
        occurred_at: String,
        revision: UInt64,
        node_id: String,
        user: String,
        client_address: String,
        action: String,
        reason: String,
        subject: String,
        detail: String,
        count: UInt64
    ) {
        self.id = id
        self.kind = kind
        self.occurred_at = occurred_at
        self.revision = revision
        self.node_id = node_id
        self.user = user
        self.client_address = client_address
        self.action = action
        self.reason = reason
        self.subject = subject
        self.detail = detail
        self.count = count
    }
}

/// A page of audit records, newest first.
public struct AuditRecordListDocument: Codable, Hashable, Sendable {
    /// The items on this page, newest first.
    public var records: [AuditRecordDocument]
    /// Pass this as `page_token` to get the next page. Null on the last page.
    @Nullable public var next_page_token: String?

    package init(records: [AuditRecordDocument], next_page_token: String? = nil) {
        self.records = records
        self.next_page_token = next_page_token
    }
}

/// A reason why a request or operation cannot proceed.
public struct BlockerDocument: Codable, Hashable, Sendable {
    /// A stable code for the reason why a request or step is blocked. An error with a single
    /// blocker has the same code.
    public var code: String
    /// The affected object: `node:`, `shard:`, `slot:`, `address:`, `operation:`, `backup:`,
    /// `point:`, `object:` or `cluster:`, followed by its ID.
    public var subject: String
    /// A readable explanation. Do not parse it, because the wording may change.
    public var message: String
    /// How to proceed despite the blocker, or null if you cannot. If the value equals `code`, pass
    /// it in the query parameter `override`. Any other value names a request field to set.
    @Nullable public var override: String?
    /// Narrows down `code`, if more is known. `tls`: the server is reachable, but the TLS
    /// connection has failed.
    public var cause: String?

    package init(
        code: String,
        subject: String,
        message: String,
        override: String? = nil,
        cause: String? = nil
    ) {
        self.code = code
        self.subject = subject
        self.message = message
        self.override = override
        self.cause = cause
    }
}

/// The nodes of the new cluster.
public struct BootstrapRequestDocument: Codable, Hashable, Sendable {
    /// The addresses of the nodes, without duplicates. The slots are divided evenly among the
    /// resulting shards.
    public var addresses: [String]
    /// The number of replicas for each primary. Defaults to 2, or to as many as the nodes allow.
    /// The nodes must be enough for one shard, and those that are left over become spares. The
    /// keyspace `databases` has only one shard.
    public var replicas_per_shard: Int?
    /// Whether to create an initial spec. Defaults to true. Without a spec, shards and replicas are
    /// added or removed only at your request.
    public var write_spec: Bool?
    /// `slots` (the default) creates shards for Redis Cluster clients. `databases` creates one
    /// shard with numbered databases for all other clients, and requires nodes that have never
    /// owned slots. You cannot change the keyspace later.
    public var keyspace: String?
    /// `sync` loses no acknowledged write. `async` is faster and suits a cache, but a failure can
    /// undo recent writes; it requires the role `admin`. Defaults to the `--durability` of the node
    /// that receives the request, which is normally `sync`.
    public var durability: String?

    /// Creates the document. The server validates the values.
    public init(
        addresses: [String],
        replicas_per_shard: Int? = nil,
        write_spec: Bool? = nil,
        keyspace: String? = nil,
        durability: String? = nil
    ) {
        self.addresses = addresses
        self.replicas_per_shard = replicas_per_shard
        self.write_spec = write_spec
        self.keyspace = keyspace
        self.durability = durability
    }
}

/// The result of a deletion, or of another change that has no resource to show.
public struct ChangeResultDocument: Codable, Hashable, Sendable {
    /// The type of this document. Always `change_result`.
    public private(set) var object: String? = "change_result"
    /// For users, tokens and function libraries: the nodes that did not confirm the change within
    /// two seconds. They keep using the previous state until the change reaches them. Other changes
    /// do not wait for all nodes, and the list is empty.
    public var pending_node_ids: [String]
    /// Beta. For a restore of users: those that came back disabled and without tokens. To enable
    /// one, set `is_enabled` with `PATCH /v1/users/{name}`. Omitted if there are none.
    public var disabled_users: [String]?

    package init(pending_node_ids: [String], disabled_users: [String]? = nil) {
        self.pending_node_ids = pending_node_ids
        self.disabled_users = disabled_users
    }
}

/// The Redis connections that a change of users or tokens would close.
public struct ClosedConnectionsDocument: Codable, Hashable, Sendable {
    /// The sum over all nodes that responded.
    public var connection_count: Int
    /// The nodes that did not respond, or run an older version. They may close further connections.
    public var unreported_node_ids: [String]

    package init(connection_count: Int, unreported_node_ids: [String]) {
        self.connection_count = connection_count
        self.unreported_node_ids = unreported_node_ids
    }
}

/// The state of the cluster, as the responding node sees it.
public struct ClusterDocument: Codable, Hashable, Sendable {
    /// The type of this document. Always `cluster`.
    public private(set) var object: String? = "cluster"
    /// The cluster ID: 40 hexadecimal digits, chosen at random when the cluster was created.
    public var id: String
    /// The overall health. It is `failing` if the responding node sees no leader or two leaders
    /// (`single_leader`), or if some slots are unassigned (`slots_assigned`), unavailable
    /// (`slots_dead`), closed to all commands by an operation, or on a shard that refuses writes
    /// (`writes_accepted`). Otherwise it is `degraded` if any of these checks fails:
    /// `slots_served`, `nodes_alive`, `nodes_unimpaired`, `latency_normal`, `clients_admitted`,
    /// `links_intact`, `replicas_in_sync`, `replicas_complete`, `copies_separated`,
    /// `voters_spread`, `not_joining` or `formed`. Otherwise it is `healthy`. The checks
    /// `tolerates_failure` and `automation_enabled` do not affect it.
    public var health: String
    /// Beta. All health checks, including those that pass.
    public var checks: [ClusterCheckDocument]
    /// The ID of the responding node.
    public var node_id: String
    /// The ID of the Raft leader, or null if the responding node knows no leader.
    @Nullable public var leader_id: String?
    /// Beta. The Raft term. It rises with each election.
    public var term: UInt64
    /// The Raft log index of the last change to nodes, shards or slots.
    public var revision: UInt64
    /// True if the node has restarted and is still waiting for a leader, so the reply shows the
    /// last state saved on its disk.
    public var is_stale: Bool
    /// Beta. The feature level of the cluster; see `/v1/cluster/feature_level`.
    public var feature_level: Int
    /// Whether keys are sharded by hash slot or kept in numbered databases. See
    /// `/v1/cluster/config`.
    public var keyspace: String?
    /// Whether replication is asynchronous or synchronous. See `/v1/cluster/config`.
    public var durability: String
    /// The number of nodes, including unhealthy nodes.
    public var node_count: Int
    /// The number of nodes in each health state, as the responding node sees them.
    public var nodes_by_health: NodeCountsDocument
    /// The number of shards, including shards without slots but excluding spare nodes.
    public var shard_count: Int
    /// The number of shards that own at least one slot and have an available primary.
    public var serving_shard_count: Int
    /// The number of assigned slots, out of 16,384.
    public var slots_assigned: Int
    /// The number of slots without an owner. Commands for their keys fail.
    public var slots_unassigned: Int
    /// The number of slots served by a live primary. Slots that an operation has closed to all
    /// commands do not count.
    public var slots_served: Int
    /// The number of slots whose primary is suspected to be down.
    public var slots_suspect: Int
    /// The number of slots that no node is serving.
    public var slots_dead: Int
    /// How many voters can fail while the others still have a quorum.
    public var failure_tolerance: Int
    /// Beta. The length of the leases that are granted now. A failover waits this long for an
    /// unresponsive primary. It is `lease_ms`, or up to `max_lease_ms` while several nodes stall.
    /// Omitted while the node is starting.
    public var effective_lease_ms: Int?
    /// The running operations.
    public var active_operations: [ActiveOperationDocument]
    /// Beta. The active pauses of automatic failover and the autopilot.
    public var pauses: [PauseDocument]
    /// Beta. The state of the backup archive. Omitted if the cluster has no archive.
    public var archive: ArchiveSummaryDocument?

    package init(
        id: String,
        health: String,
        checks: [ClusterCheckDocument],
        node_id: String,
        leader_id: String? = nil,
        term: UInt64,
        revision: UInt64,
        is_stale: Bool,
        feature_level: Int,
        keyspace: String? = nil,
        durability: String,
        node_count: Int,
        nodes_by_health: NodeCountsDocument,
        shard_count: Int,
        serving_shard_count: Int,
        slots_assigned: Int,
        slots_unassigned: Int,
        slots_served: Int,
        slots_suspect: Int,
        slots_dead: Int,
        failure_tolerance: Int,
        effective_lease_ms: Int? = nil,
        active_operations: [ActiveOperationDocument],
        pauses: [PauseDocument],
        archive: ArchiveSummaryDocument? = nil
    ) {
        self.id = id
        self.health = health
        self.checks = checks
        self.node_id = node_id
        self.leader_id = leader_id
        self.term = term
        self.revision = revision
        self.is_stale = is_stale
        self.feature_level = feature_level
        self.keyspace = keyspace
        self.durability = durability
        self.node_count = node_count
        self.nodes_by_health = nodes_by_health
        self.shard_count = shard_count
        self.serving_shard_count = serving_shard_count
        self.slots_assigned = slots_assigned
        self.slots_unassigned = slots_unassigned
        self.slots_served = slots_served
        self.slots_suspect = slots_suspect
        self.slots_dead = slots_dead
        self.failure_tolerance = failure_tolerance
        self.effective_lease_ms = effective_lease_ms
        self.active_operations = active_operations
        self.pauses = pauses
        self.archive = archive
    }
}

/// A check of the whole cluster, which passes or fails.
public struct ClusterCheckDocument: Codable, Hashable, Sendable {
    /// A stable name, such as `leader_known` or `slots_served`.
    public var name: String
    /// Whether the check passes.
    public var is_ok: Bool
    /// The result in words, often with a suggested fix. The wording may change.
    public var message: String
    /// The message without its suggested fix, if the check fails because of a finding.
    public var evidence: String?

    package init(name: String, is_ok: Bool, message: String, evidence: String? = nil) {
        self.name = name
        self.is_ok = is_ok
        self.message = message
        self.evidence = evidence
    }
}

/// The result of a dry run, which shows what the request would do. The request would be accepted if
/// there are no blockers.
public struct DryRunDocument: Codable, Hashable, Sendable {
    /// The type of this document. Always `dry_run`.
    public private(set) var object: String? = "dry_run"
    /// The steps that the request would take. Empty if nothing would change.
    public var steps: [DryRunStepDocument]
    /// The reasons why the request would be rejected or would fail.
    public var blockers: [BlockerDocument]
    /// Readable warnings, which do not prevent the change.
    public var warnings: [String]
    /// Revision of the state that the dry run is based on. Send it in `If-Match` to make the change
    /// only if that state is still current.
    public var based_on_revision: UInt64
    /// Beta. For a key operation: the keys that match now.
    public var matches: KeyOperationResultDocument?
    /// Beta. For a shard recovery: the times that would be restored, and where the slots would go.
    public var shard_recovery: ShardRecoveryDocument?
    /// Beta. For a restore: the keys that would be written.
    public var restore: RestorePreviewDocument?
    /// Beta. For a restore: examples of the existing keys that would be overwritten, with names
    /// truncated to 256 bytes. For an upload, they are taken from its `sample_keys`. Omitted if
    /// none was found.
    public var replaced_keys: [KeyNameDocument]?
    /// Beta. For an import from a server that has answered: the method that the import would use.
    public var `import`: ImportPreviewDocument?
    /// Beta. For an export whose target has answered: what would happen to the target's keys.
    public var export: ExportPreviewDocument?
    /// Beta. For closing clients: the connections that match now, with the 20 largest groups.
    public var clients: ClientsDocument?
    /// Beta. For a change of users or a revoked token: the Redis connections that it would close
    /// now.
    public var closed_connections: ClosedConnectionsDocument?
    /// For a change to the spec: the fields whose values would change.
    public var changed_fields: [FieldChangeDocument]?

    package init(
        steps: [DryRunStepDocument],
        blockers: [BlockerDocument],
        warnings: [String],
        based_on_revision: UInt64,
        matches: KeyOperationResultDocument? = nil,
        shard_recovery: ShardRecoveryDocument? = nil,
        restore: RestorePreviewDocument? = nil,
        replaced_keys: [KeyNameDocument]? = nil,
        `import`: ImportPreviewDocument? = nil,
        export: ExportPreviewDocument? = nil,
        clients: ClientsDocument? = nil,
        closed_connections: ClosedConnectionsDocument? = nil,
        changed_fields: [FieldChangeDocument]? = nil
    ) {
        self.steps = steps
        self.blockers = blockers
        self.warnings = warnings
        self.based_on_revision = based_on_revision
        self.matches = matches
        self.shard_recovery = shard_recovery
        self.restore = restore
        self.replaced_keys = replaced_keys
        self.`import` = `import`
        self.export = export
        self.clients = clients
        self.closed_connections = closed_connections
        self.changed_fields = changed_fields
    }
}

/// The progress of an export. `GET /v1/operations/{id}` on any node fetches live figures from the
/// exporting node. Those figures are null in lists, and when the exporting node does not respond.
public struct ExportDocument: Codable, Hashable, Sendable {
    /// The node that runs the export.
    public var node_id: String
    /// The API URL of the node that runs the export.
    @Nullable public var node_url: String?
    /// The number of keys copied. A key is counted each time it is written, and the count can lag.
    public var keys_copied: Int
    /// The total number of keys to copy. This and the following fields are null unless the
    /// exporting node has reported them.
    @Nullable public var keys_total: Int?
    /// The percentage of the first copy's keys that the target has taken.
    @Nullable public var percent: Double?
    /// The average rate at which the target has taken the keys of the first copy.
    @Nullable public var keys_per_second: Int?
    /// The estimated time until all keys are copied.
    @Nullable public var eta_ms: Int64?
    /// The number of keys that were read or changed in this cluster but are not yet written to the
    /// target.
    @Nullable public var keys_behind: Int?
    /// True while this export keeps slots closed to clients' writes, also after it has ended.
    /// Omitted otherwise.
    public var is_closed_to_writes: Bool?
    /// Omitted unless the latest cutover has compared all values.
    public var comparison: ValueComparisonDocument?

    package init(
        node_id: String,
        node_url: String? = nil,
        keys_copied: Int,
        keys_total: Int? = nil,
        percent: Double? = nil,
        keys_per_second: Int? = nil,
        eta_ms: Int64? = nil,
        keys_behind: Int? = nil,
        is_closed_to_writes: Bool? = nil,
        comparison: ValueComparisonDocument? = nil
    ) {
        self.node_id = node_id
        self.node_url = node_url
        self.keys_copied = keys_copied
        self.keys_total = keys_total
        self.percent = percent
        self.keys_per_second = keys_per_second
        self.eta_ms = eta_ms
        self.keys_behind = keys_behind
        self.is_closed_to_writes = is_closed_to_writes
        self.comparison = comparison
    }
}

/// What an export would do to the keys that its target has.
public struct ExportPreviewDocument: Codable, Hashable, Sendable {
    /// The number of keys that would be deleted, because this cluster lacks them.
    public var keys_deleted: Int
    /// The number of keys that would get this cluster's value.
    public var keys_replaced: Int
    /// The number of keys that would stay, because this cluster cannot store their type.
    public var keys_kept: Int
    /// The number of function libraries on the target. This cluster's libraries replace them all.
    public var libraries_replaced: Int
    /// Whether the numbers of keys are estimates, because the target has too many keys to visit.
    public var is_estimate: Bool

    package init(
        keys_deleted: Int,
        keys_replaced: Int,
        keys_kept: Int,
        libraries_replaced: Int,
        is_estimate: Bool
    ) {
        self.keys_deleted = keys_deleted
        self.keys_replaced = keys_replaced
        self.keys_kept = keys_kept
        self.libraries_replaced = libraries_replaced
        self.is_estimate = is_estimate
    }
}

/// A request to copy the cluster to another server.
public struct ExportRequestDocument: Codable, Hashable, Sendable {
    /// `host:port` of a primary, or of any node of a cluster.
    public var target: String
    /// The ACL user on the target. Requires `password`.
    public var username: String?
    /// The password for the target. Only the node that receives the request keeps it, in memory,
    /// until the export ends.
    public var password: String?
    /// Whether to connect to the target with TLS. Each target node's certificate must be valid for
    /// the host in `target`, or for the node's own host.
    public var tls: Bool?

    /// Creates the document. The server validates the values.
    public init(
        target: String,
        username: String? = nil,
        password: String? = nil,
        tls: Bool? = nil
    ) {
        self.target = target
        self.username = username
        self.password = password
        self.tls = tls
    }
}

/// The details of a failover that was completed, or that was needed but skipped.
public struct FailoverDocument: Codable, Hashable, Sendable {
    /// A shard ID: 40 hexadecimal digits.
    public var shard_id: String
    /// Why the failover was skipped; null if it succeeded.
    @Nullable public var skip_reason: String?
    /// The primary before the failover.
    public var former_primary_id: String
    /// The new primary; null if the failover was skipped.
    @Nullable public var primary_id: String?
    /// One of `graceful`, `forced`, `unsafe`.
    public var mode: String
    /// The reason for the failover. `lease_expired`: the primary stopped reporting to the leader,
    /// but may still be running. `process_ended`: the primary shut down, or its process was
    /// reported to have exited. `restarted`: the primary restarted.
    public var cause: String
    /// Beta. How the leader knew that the former primary had stopped serving; null if the failover
    /// was skipped.
    @Nullable public var fence: String?
    /// Beta. The replicas, best first. If the failover succeeded, the first was promoted. An
    /// unresponsive former primary is listed last, with the last offset that it reported.
    public var candidates: [FailoverCandidateDocument]
    /// When the leader first attempted the failover. The durations in this object cover all
    /// attempts since the former primary last held its lease.
    public var started_at: String
    /// Beta. The time taken to detect the failure, up to `started_at`. It counts from when the
    /// leader learned that the former primary had exited, or otherwise from that primary's last
    /// report. Null after a graceful handover, or if the leader had no report, for example because
    /// the previous leader failed at the same time.
    @Nullable public var detection_ms: UInt64?
    /// Beta. The time spent making sure that the former primary had stopped serving.
    public var fencing_ms: UInt64
    /// Beta. The time from the end of fencing until the new primary was chosen, including waiting
    /// for candidates.
    public var collecting_ms: UInt64
    /// The size of the writes that the new primary is missing. A 0 means that nothing was lost only
    /// if `lost_bytes_accuracy` is `exact`; otherwise the loss is unknown. `write_loss` gives that
    /// answer in one field.
    public var lost_bytes: UInt64
    /// The new primary has every write that the former primary had reported by this time (on the
    /// leader's clock). Only later writes may be lost. Null if nothing was lost or the time is
    /// unknown.
    @Nullable public var writes_kept_until: String?
    /// Beta. Whether an operator has acknowledged the failover with `acknowledgeFailover`.
    public var is_acknowledged: Bool
    /// How accurate `lost_bytes` is. `exact`: the former primary, or the witness process that
    /// watches it, reported its final offset. `estimate`: assumes that clients kept writing at
    /// their last rate until the primary stopped serving. `lower_bound`: more may have been lost.
    public var lost_bytes_accuracy: String
    /// Beta. Whether the new primary began without any data, so that all keys of the shard were
    /// lost, if it had any. `lost_bytes` does not count them.
    public var is_restarted_empty: Bool
    /// Beta. Whether the failover lost acknowledged writes. `none`: the new primary has all of
    /// them. `possible`: nobody can tell, even if `lost_bytes` is 0. `certain`: some writes are
    /// missing. Null if the failover was skipped.
    @Nullable public var write_loss: String?

    package init(
        shard_id: String,
        skip_reason: String? = nil,
        former_primary_id: String,
        primary_id: String? = nil,
        mode: String,
        cause: String,
        fence: String? = nil,
        candidates: [FailoverCandidateDocument],
        started_at: String,
        detection_ms: UInt64? = nil,
        fencing_ms: UInt64,
        collecting_ms: UInt64,
        lost_bytes: UInt64,
        writes_kept_until: String? = nil,
        is_acknowledged: Bool,
        lost_bytes_accuracy: String,
        is_restarted_empty: Bool,
        write_loss: String? = nil
    ) {
        self.shard_id = shard_id
        self.skip_reason = skip_reason
        self.former_primary_id = former_primary_id
        self.primary_id = primary_id
        self.mode = mode
        self.cause = cause
        self.fence = fence
        self.candidates = candidates
        self.started_at = started_at
        self.detection_ms = detection_ms
        self.fencing_ms = fencing_ms
        self.collecting_ms = collecting_ms
        self.lost_bytes = lost_bytes
        self.writes_kept_until = writes_kept_until
        self.is_acknowledged = is_acknowledged
        self.lost_bytes_accuracy = lost_bytes_accuracy
        self.is_restarted_empty = is_restarted_empty
        self.write_loss = write_loss
    }
}

/// A node that the leader considered for promotion.
public struct FailoverCandidateDocument: Codable, Hashable, Sendable {
    /// A node ID: 40 hexadecimal digits.
    public var node_id: String
    /// `fit` if the node could be promoted, or else the reason why not. `incomplete`: its copy of
    /// the data is partial or its data files are damaged; `history` and `offset` then describe what
    /// remains. `restarted`: it has restarted and may be missing data that other nodes have.
    /// `lagging`: it was more than `max_lag_ms` behind when the primary was last heard from.
    public var verdict: String
    /// The replication history of the node's data, identified by the revision at which that data's
    /// primary took over.
    @Nullable public var history: UInt64?
    /// The node's replication offset, in bytes.
    @Nullable public var offset: UInt64?

    package init(node_id: String, verdict: String, history: UInt64? = nil, offset: UInt64? = nil) {
        self.node_id = node_id
        self.verdict = verdict
        self.history = history
        self.offset = offset
    }
}

/// The cluster's feature level, and the nodes that prevent raising it.
public struct FeatureLevelDocument: Codable, Hashable, Sendable {
    /// The type of this document. Always `feature_level`.
    public private(set) var object: String? = "feature_level"
    /// The current feature level. It never decreases.
    public var level: Int
    /// The first release that supports this level.
    public var release: String
    /// The highest level that the responding node supports, or null if the cluster is already at
    /// that level.
    @Nullable public var next_level: Int?
    /// The first release that supports `next_level`.
    @Nullable public var next_release: String?
    /// The nodes that do not support `next_level` or did not respond.
    public var held_back_by: [MemberLevelDocument]

    package init(
        level: Int,
        release: String,
        next_level: Int? = nil,
        next_release: String? = nil,
        held_back_by: [MemberLevelDocument]
    ) {
        self.level = level
        self.release = release
        self.next_level = next_level
        self.next_release = next_release
        self.held_back_by = held_back_by
    }
}

/// The feature level that the cluster should have.
public struct FeatureLevelRequestDocument: Codable, Hashable, Sendable {
    /// The new level, which must not be lower than the current level. Afterwards, you cannot roll
    /// back to a binary that does not support it.
    public var level: Int
    /// Required if the cluster has `async` durability and reaches level 8. `sync` gives it the
    /// settings of a new cluster: `durability` becomes `sync`, and `sync_without_replicas` becomes
    /// `auto`. `async` keeps its settings. This request never changes the settings of a `sync`
    /// cluster.
    public var durability: String?

    /// Creates the document. The server validates the values.
    public init(level: Int, durability: String? = nil) {
        self.level = level
        self.durability = durability
    }
}

/// A field whose value the request would change.
public struct FieldChangeDocument: Codable, Hashable, Sendable {
    /// The field's name. Nested fields use a dot, as in `modes.shape`.
    public var name: String
    /// The current value as text. Omitted if the cluster has no spec yet.
    public var old_value: String?
    /// The new value as text. List items are separated by commas.
    public var new_value: String

    package init(name: String, old_value: String? = nil, new_value: String) {
        self.name = name
        self.old_value = old_value
        self.new_value = new_value
    }
}

/// An error in one field or parameter. Either `pointer` or `parameter` gives its location.
public struct FieldErrorDocument: Codable, Hashable, Sendable {
    /// A JSON pointer (RFC 6901) to the field. Empty if the error concerns the whole body.
    public var pointer: String?
    /// Name of a path or query parameter, or of a header field.
    public var parameter: String?
    /// The kind of error in a field or parameter.
    public var code: String
    /// A readable explanation. Do not parse it, because the wording may change.
    public var message: String

    package init(pointer: String? = nil, parameter: String? = nil, code: String, message: String) {
        self.pointer = pointer
        self.parameter = parameter
        self.code = code
        self.message = message
    }
}

/// Something in the cluster that an operator should know or fix.
public struct FindingDocument: Codable, Hashable, Sendable {
    /// An ID that is the same on every node for as long as the finding lasts.
    public var id: String
    /// The kind of finding. `deploy/docs/reference/findings.md` explains each code. Later releases
    /// may add codes.
    public var code: String
    /// `critical`: clients are affected, or will be without further warning. `warning`: clients may
    /// be affected after another failure or as time passes. `info`: the situation may be
    /// intentional or temporary.
    public var severity: String
    /// The affected object: `cluster:`, `node:`, `shard:`, `slot:`, `schedule:`, `flush:`,
    /// `flushes:`, `loss:`, `restart:` or `operation:`, followed by its ID.
    public var subject: String
    /// When the situation began, or if that is unknown, when the responding node first noticed it.
    public var started_at: String
    /// A readable description of what was observed.
    public var evidence: String
    /// The consequences of a lost zone, and what the autopilot does about them, as one readable
    /// fact in each entry. Omitted for other findings.
    public var facts: [String]?
    /// Readable advice on how to fix the cause.
    public var remedy: String
    /// Shell commands that apply the remedy, or that help to diagnose the cause if no command can
    /// fix it. Read `remedy` and `commands_kind` first. Then replace the uppercase placeholders and
    /// add your credentials.
    public var commands: [String]
    /// How the entries of `commands`, and those of `requests`, belong together. `steps`: run all of
    /// them in order, and stop if one fails. `alternatives`: run at most one, and only if `remedy`
    /// says that it applies to your case. A single command is always of this kind, because it may
    /// be a last resort.
    public var commands_kind: String
    /// The API requests among `commands`, in machine-readable form.
    public var requests: [RemedyRequestDocument]?
    /// The entries of `commands` in the same order, with `emberctl` in place of `curl`. Omitted by
    /// nodes before release 0.9.0.
    public var emberctl_commands: [String]?

    package init(
        id: String,
        code: String,
        severity: String,
        subject: String,
        started_at: String,
        evidence: String,
        facts: [String]? = nil,
        remedy: String,
        commands: [String],
        commands_kind: String,
        requests: [RemedyRequestDocument]? = nil,
        emberctl_commands: [String]? = nil
    ) {
        self.id = id
        self.code = code
        self.severity = severity
        self.subject = subject
        self.started_at = started_at
        self.evidence = evidence
        self.facts = facts
        self.remedy = remedy
        self.commands = commands
        self.commands_kind = commands_kind
        self.requests = requests
        self.emberctl_commands = emberctl_commands
    }
}

/// A page of findings.
public struct FindingListDocument: Codable, Hashable, Sendable {
    /// The findings, most severe first.
    public var findings: [FindingDocument]
    /// Pass this as `page_token` to get the next page. Null on the last page.
    @Nullable public var next_page_token: String?

    package init(findings: [FindingDocument], next_page_token: String? = nil) {
        self.findings = findings
        self.next_page_token = next_page_token
    }
}

/// The progress of an import. `GET /v1/operations/{id}` on any node fetches live figures from the
/// importing node. Those figures are null in lists, and when the importing node does not respond.
public struct ImportDocument: Codable, Hashable, Sendable {
    /// The node that runs the import.
    public var node_id: String
    /// The API URL of the node that runs the import.
    @Nullable public var node_url: String?
    /// The number of keys copied, including those that `keep_existing` left unchanged. Until the
    /// import succeeds, a key is counted each time it is written, the count can lag, and it starts
    /// again if the import restarts. After a successful import with `merge`, or if a primary did
    /// not answer at the end, the count covers only the source's snapshot.
    public var keys_copied: Int
    /// The total number of keys to copy. This and the following fields are null unless the
    /// importing node has reported them.
    @Nullable public var keys_total: Int?
    /// The percentage of the source's keys that this cluster has taken.
    @Nullable public var percent: Double?
    /// The number of bytes copied from the source.
    @Nullable public var bytes_copied: Int?
    /// The average rate at which this cluster has taken the keys of the first copy.
    @Nullable public var keys_per_second: Int?
    /// The estimated time until all keys are copied.
    @Nullable public var eta_ms: Int64?
    /// The number of keys that were read or changed at the source but are not yet written to this
    /// cluster.
    @Nullable public var keys_behind: Int?
    /// The data that was skipped because this cluster does not support it. Key names appear only in
    /// a dry run.
    @Nullable public var left_out: [String]?
    /// For an upload: the number of keys skipped because they had expired.
    public var keys_expired: Int?
    /// For a running upload: the offset of the next byte to send. It returns to 0 if the cluster
    /// may have lost keys.
    public var next_offset: Int?
    /// How the import learns which keys change: from the `replication` stream (`PSYNC`), or by
    /// `CLIENT TRACKING`. With `none`, the keys are copied once, and the cutover requires
    /// `writers_stopped` and compares all values. Omitted for files, and until the source has
    /// answered.
    public var feed: String?
    /// Whether the source allows `CLIENT PAUSE`. If it does not, the cutover requires
    /// `writers_stopped`.
    public var is_pausable: Bool?
    /// True if the latest cutover was requested with `writers_stopped`, and therefore does not
    /// pause the source. Omitted otherwise.
    public var writers_stopped: Bool?
    /// True while this import keeps slots closed to clients' writes, also after it has ended.
    /// Omitted otherwise.
    public var is_closed_to_writes: Bool?
    /// Omitted unless the latest cutover has compared all values.
    public var comparison: ValueComparisonDocument?

    package init(
        node_id: String,
        node_url: String? = nil,
        keys_copied: Int,
        keys_total: Int? = nil,
        percent: Double? = nil,
        bytes_copied: Int? = nil,
        keys_per_second: Int? = nil,
        eta_ms: Int64? = nil,
        keys_behind: Int? = nil,
        left_out: [String]? = nil,
        keys_expired: Int? = nil,
        next_offset: Int? = nil,
        feed: String? = nil,
        is_pausable: Bool? = nil,
        writers_stopped: Bool? = nil,
        is_closed_to_writes: Bool? = nil,
        comparison: ValueComparisonDocument? = nil
    ) {
        self.node_id = node_id
        self.node_url = node_url
        self.keys_copied = keys_copied
        self.keys_total = keys_total
        self.percent = percent
        self.bytes_copied = bytes_copied
        self.keys_per_second = keys_per_second
        self.eta_ms = eta_ms
        self.keys_behind = keys_behind
        self.left_out = left_out
        self.keys_expired = keys_expired
        self.next_offset = next_offset
        self.feed = feed
        self.is_pausable = is_pausable
        self.writers_stopped = writers_stopped
        self.is_closed_to_writes = is_closed_to_writes
        self.comparison = comparison
    }
}

/// What the source of an import allows.
public struct ImportPreviewDocument: Codable, Hashable, Sendable {
    /// How the import learns which keys change: from the `replication` stream (`PSYNC`), or by
    /// `CLIENT TRACKING`. With `none`, the keys are copied once, and the cutover requires
    /// `writers_stopped` and compares all values.
    public var feed: String
    /// Whether the source allows `CLIENT PAUSE`. If it does not, the cutover requires
    /// `writers_stopped`.
    public var is_pausable: Bool

    package init(feed: String, is_pausable: Bool) {
        self.feed = feed
        self.is_pausable = is_pausable
    }
}

/// A request to import keys from a server, an RDB file or an upload. Set one of `source`,
/// `sentinel`, `file` and `upload`.
public struct ImportRequestDocument: Codable, Hashable, Sendable {
    /// `host:port` of a primary, or of any node of a cluster.
    public var source: String?
    /// The Sentinels to ask for the source primary's address.
    public var sentinel: ImportSentinelDocument?
    /// Name of an RDB file in the data directory of the node that receives the request.
    public var file: String?
    /// RDB files that the client sends afterwards.
    public var upload: UploadDocument?
    /// The ACL user on the source. Requires `password`.
    public var username: String?
    /// The password for the source. Only the node that receives the request keeps it, in memory,
    /// until the import ends.
    public var password: String?
    /// Allows importing into a cluster that already has keys. Unless it is an upload, such an
    /// import fails if it would have to start over. Defaults to false.
    public var merge: Bool?
    /// Skips data that this cluster does not support, and accepts a file that is only part of the
    /// data, instead of failing. Defaults to false.
    public var partial: Bool?
    /// Whether to connect to the source with TLS. Each source node's certificate must be valid for
    /// the host in `source`, a Sentinel's host, or the node's own host.
    public var tls: Bool?
    /// How to learn which keys change on a server. Defaults to `tracking`, or with `merge` to
    /// `replication`, and to the other one if the source refuses that. The source counts
    /// `replication` as a replica, so that feed is refused if the source has
    /// `min-replicas-to-write`. An operation shows the feed in use as `import.feed`.
    public var feed: String?
    /// Allows an otherwise empty cache to evict imported keys that do not fit. By default, a lack
    /// of memory blocks the import.
    public var allow_eviction: Bool?
    /// For a dry run only: plans the import as if these cluster settings had been applied.
    public var settings: ClusterConfigChangeDocument?

    /// Creates the document. The server validates the values.
    public init(
        source: String? = nil,
        sentinel: ImportSentinelDocument? = nil,
        file: String? = nil,
        upload: UploadDocument? = nil,
        username: String? = nil,
        password: String? = nil,
        merge: Bool? = nil,
        partial: Bool? = nil,
        tls: Bool? = nil,
        feed: String? = nil,
        allow_eviction: Bool? = nil,
        settings: ClusterConfigChangeDocument? = nil
    ) {
        self.source = source
        self.sentinel = sentinel
        self.file = file
        self.upload = upload
        self.username = username
        self.password = password
        self.merge = merge
        self.partial = partial
        self.tls = tls
        self.feed = feed
        self.allow_eviction = allow_eviction
        self.settings = settings
    }
}

/// The Sentinels that monitor the source. The import reads from the primary that they report, and
/// follows failovers.
public struct ImportSentinelDocument: Codable, Hashable, Sendable {
    /// The `host:port` of each Sentinel. Other Sentinels are not discovered.
    public var addresses: [String]
    /// The master name under which the Sentinels monitor the primary.
    public var name: String
    /// The ACL user on the Sentinels.
    public var username: String?
    /// The password for the Sentinels. Like the source's password, it is kept only in memory.
    public var password: String?
    /// Whether to connect to the Sentinels with TLS. Each certificate must be valid for the host in
    /// `addresses`.
    public var tls: Bool?

    /// Creates the document. The server validates the values.
    public init(
        addresses: [String],
        name: String,
        username: String? = nil,
        password: String? = nil,
        tls: Bool? = nil
    ) {
        self.addresses = addresses
        self.name = name
        self.username = username
        self.password = password
        self.tls = tls
    }
}

/// The progress of a key operation, updated about once a second. It contains no key names.
public struct KeyOperationDocument: Codable, Hashable, Sendable {
    /// Whether the operation is paused.
    public var is_paused: Bool
    /// The current rate limit of each primary; 0 for none.
    public var keys_per_second: UInt64
    /// The number of slots scanned completely. It can decrease after a failover.
    public var slots_done: Int
    /// The number of slots to scan, excluding unassigned slots.
    public var slots_total: Int
    /// The percentage of the slots, or of the database, that has been scanned.
    public var percent: Double
    /// The number of keys scanned.
    public var keys_visited: UInt64
    /// The number of matching keys.
    public var keys_matched: UInt64
    /// The number of keys deleted or given an expiry time. If a primary fails, its last second of
    /// work is not counted.
    public var keys_changed: UInt64
    /// The memory used by the matching keys.
    public var memory_bytes: UInt64

    package init(
        is_paused: Bool,
        keys_per_second: UInt64,
        slots_done: Int,
        slots_total: Int,
        percent: Double,
        keys_visited: UInt64,
        keys_matched: UInt64,
        keys_changed: UInt64,
        memory_bytes: UInt64
    ) {
        self.is_paused = is_paused
        self.keys_per_second = keys_per_second
        self.slots_done = slots_done
        self.slots_total = slots_total
        self.percent = percent
        self.keys_visited = keys_visited
        self.keys_matched = keys_matched
        self.keys_changed = keys_changed
        self.memory_bytes = memory_bytes
    }
}

/// The highest feature level that a node's binary supports.
public struct MemberLevelDocument: Codable, Hashable, Sendable {
    /// A node ID: 40 hexadecimal digits.
    public var node_id: String
    /// The level, or null if the node did not respond.
    @Nullable public var level: Int?

    package init(node_id: String, level: Int? = nil) {
        self.node_id = node_id
        self.level = level
    }
}

/// A step of the autopilot that changes the members of a shard.
public struct MembershipDocument: Codable, Hashable, Sendable {
    /// The change made to the node.
    public var action: String
    /// The node that joins or leaves the shard.
    public var node_id: String
    /// The shard that the node joins or leaves.
    public var shard_id: String

    package init(action: String, node_id: String, shard_id: String) {
        self.action = action
        self.node_id = node_id
        self.shard_id = shard_id
    }
}

/// The progress of an operation that moves slots.
public struct MigrationDocument: Codable, Hashable, Sendable {
    /// Beta. Whether the operation is paused. Its `state` stays `running` during a pause.
    public var is_paused: Bool
    /// The current options.
    public var options: MigrationOptionsDocument
    /// Beta. The number of migrations ahead in the queue. Null if the operation is paused or
    /// finished.
    @Nullable public var queue_position: Int?
    /// The total number of slots to move.
    public var slots_total: Int
    /// The number of slots that the operation has moved.
    public var slots_moved: Int
    /// The number of keys in the slots that have moved.
    public var keys_moved: Int
    /// The percentage of slots that have moved.
    public var percent: Double
    /// The average rate since the start. Null until the first slots have moved.
    @Nullable public var keys_per_second: Int?
    /// The estimated time remaining, or null if there is no estimate.
    @Nullable public var eta_ms: Int64?
    /// One entry for each pair of source and target shards.
    public var moves: [SlotMoveDocument]

    package init(
        is_paused: Bool,
        options: MigrationOptionsDocument,
        queue_position: Int? = nil,
        slots_total: Int,
        slots_moved: Int,
        keys_moved: Int,
        percent: Double,
        keys_per_second: Int? = nil,
        eta_ms: Int64? = nil,
        moves: [SlotMoveDocument]
    ) {
        self.is_paused = is_paused
        self.options = options
        self.queue_position = queue_position
        self.slots_total = slots_total
        self.slots_moved = slots_moved
        self.keys_moved = keys_moved
        self.percent = percent
        self.keys_per_second = keys_per_second
        self.eta_ms = eta_ms
        self.moves = moves
    }
}

/// Progress of a move at `observed_at`.
public struct MoveProgressDocument: Codable, Hashable, Sendable {
    /// The state of the move. During `securing`, the keys are being written to the target's
    /// replicas and disk. `ready` means that only the cutover remains.
    public var state: String
    /// The number of bytes copied, including any that were copied again.
    public var bytes_copied: Int64
    /// The copy rate over the last second. Null unless the copy has been running for that long.
    @Nullable public var bytes_per_second: Int64?
    /// Memory of the slots that are still to be copied.
    public var bytes_left: Int64
    /// The size of the client writes that have not been forwarded to the target yet.
    public var backlog_bytes: Int64
    /// How many times clients had to wait while slots changed owner.
    public var pauses: Int64
    /// The total duration of those pauses.
    public var paused_ms: Int64
    /// How many times the connection to the target was interrupted.
    public var retries: Int64
    /// When the progress was read, by the responding node's clock.
    public var observed_at: String

    package init(
        state: String,
        bytes_copied: Int64,
        bytes_per_second: Int64? = nil,
        bytes_left: Int64,
        backlog_bytes: Int64,
        pauses: Int64,
        paused_ms: Int64,
        retries: Int64,
        observed_at: String
    ) {
        self.state = state
        self.bytes_copied = bytes_copied
        self.bytes_per_second = bytes_per_second
        self.bytes_left = bytes_left
        self.backlog_bytes = backlog_bytes
        self.pauses = pauses
        self.paused_ms = paused_ms
        self.retries = retries
        self.observed_at = observed_at
    }
}

/// The number of nodes in each health state.
public struct NodeCountsDocument: Codable, Hashable, Sendable {
    /// Nodes that answer probes.
    public var alive: Int
    /// Nodes that have missed a probe but have not been declared dead.
    public var suspect: Int
    /// Nodes that stayed suspect until the timeout, or whose process was reported to have exited.
    public var dead: Int
    /// Nodes that announced that they were shutting down.
    public var left: Int

    package init(alive: Int, suspect: Int, dead: Int, left: Int) {
        self.alive = alive
        self.suspect = suspect
        self.dead = dead
        self.left = left
    }
}

/// A slot that is being migrated with `CLUSTER SETSLOT`. Each of its keys is on either the source
/// or the target shard.
public struct OpenSlotDocument: Codable, Hashable, Sendable {
    /// The slot number, from 0 to 16383.
    public var slot: Int
    /// The operation that tracks this slot's migration.
    public var operation_id: String
    /// The shard that owns the slot until the migration ends.
    public var source_shard_id: String
    /// The shard that holds the keys moved so far.
    public var target_shard_id: String
    /// As long as this number stays the same, keys move only from the source to the target. Null
    /// while keys are moving back.
    @Nullable public var open_revision: UInt64?

    package init(
        slot: Int,
        operation_id: String,
        source_shard_id: String,
        target_shard_id: String,
        open_revision: UInt64? = nil
    ) {
        self.slot = slot
        self.operation_id = operation_id
        self.source_shard_id = source_shard_id
        self.target_shard_id = target_shard_id
        self.open_revision = open_revision
    }
}

/// A long-running task. It is stored in the Raft log, so it survives restarts.
public struct OperationDocument: Codable, Hashable, Sendable {
    /// The type of this document. Always `operation`.
    public private(set) var object: String? = "operation"
    /// A UUID. IDs sort by the time of creation.
    public var id: String
    /// One of `bootstrap`, `join`, `failover`, `migration`, `rebalance`, `drain`, `import`,
    /// `export`, `key_operation`, `membership`, `plan`, `maintenance`, `backup`, `quorum_recovery`,
    /// `verification`, `shard_recovery`, `restore`.
    public var kind: String
    /// The state of an operation. Every state except `running` is final.
    public var state: String
    /// Beta. The current phase, or the last phase if the operation has finished.
    public var phase: String
    /// The affected object: `cluster:`, `shard:`, `node:`, `address:`, `backup:`, `sentinel:` or
    /// `file:`, followed by its name.
    public var subject: String
    /// The request that started the operation. Null if the cluster started it automatically or the
    /// request was not recorded.
    @Nullable public var request: OperationRequestDocument?
    /// The initiator of the operation. A client appears as `rest:` or `resp:` and its address, with
    /// `USER@` before the address unless the user is `default`. `cluster` means an automatic
    /// failover, and `autopilot` a step toward the spec. A planned failover can also come from
    /// `maintenance:WINDOW_ID`, `shutdown:NODE_ID` or `disk-full:NODE_ID`. An automatic backup
    /// comes from `schedule:NAME` or `archive`. The steps of a shard recovery come from
    /// `shard-recovery:OPERATION_ID`.
    public var created_by: String
    /// A goal of the autopilot. The values are listed by priority, and work on a goal never undoes
    /// a more important goal.
    public var goal: String?
    /// Why the autopilot took this step. Like `goal`, this field is present only for autopilot
    /// steps.
    public var reason: String?
    /// The creation time, by the clock of the node that received the request.
    public var created_at: String
    /// When the operation finished, or null while it is running.
    @Nullable public var ended_at: String?
    /// Revision of the last change to this operation.
    public var revision: UInt64
    /// Why the operation failed, or null if it has not failed.
    @Nullable public var error: OperationErrorDocument?
    /// The reasons why a running operation is waiting, or why a failed operation could not proceed.
    /// A failed or cancelled import has a blocker if it has left its source paused.
    public var blockers: [BlockerDocument]
    /// Whether you can cancel the operation. True until it finishes.
    public var is_cancellable: Bool
    /// The migration's progress. Omitted unless the operation moves slots.
    public var migration: MigrationDocument?
    /// Beta. The import's progress. Omitted for other kinds of operation.
    public var `import`: ImportDocument?
    /// Beta. The export's progress. Omitted for other kinds of operation.
    public var export: ExportDocument?
    /// Beta. The key operation's progress. Omitted for other kinds of operation.
    public var key_operation: KeyOperationDocument?
    /// The maintenance window. Omitted for other kinds of operation.
    public var maintenance: MaintenanceWindowDocument?
    /// Beta. The progress of a shard recovery. Omitted for other kinds of operation.
    public var shard_recovery: ShardRecoveryDocument?
    /// Beta. The progress of a backup, verification or restore. Omitted for other kinds of
    /// operation.
    public var archive: ArchiveOperationDocument?
    /// The failover's details. Omitted for other kinds of operation, and until the failover has
    /// been decided or skipped.
    public var failover: FailoverDocument?

    package init(
        id: String,
        kind: String,
        state: String,
        phase: String,
        subject: String,
        request: OperationRequestDocument? = nil,
        created_by: String,
        goal: String? = nil,
        reason: String? = nil,
        created_at: String,
        ended_at: String? = nil,
        revision: UInt64,
        error: OperationErrorDocument? = nil,
        blockers: [BlockerDocument],
        is_cancellable: Bool,
        migration: MigrationDocument? = nil,
        `import`: ImportDocument? = nil,
        export: ExportDocument? = nil,
        key_operation: KeyOperationDocument? = nil,
        maintenance: MaintenanceWindowDocument? = nil,
        shard_recovery: ShardRecoveryDocument? = nil,
        archive: ArchiveOperationDocument? = nil,
        failover: FailoverDocument? = nil
    ) {
        self.id = id
        self.kind = kind
        self.state = state
        self.phase = phase
        self.subject = subject
        self.request = request
        self.created_by = created_by
        self.goal = goal
        self.reason = reason
        self.created_at = created_at
        self.ended_at = ended_at
        self.revision = revision
        self.error = error
        self.blockers = blockers
        self.is_cancellable = is_cancellable
        self.migration = migration
        self.`import` = `import`
        self.export = export
        self.key_operation = key_operation
        self.maintenance = maintenance
        self.shard_recovery = shard_recovery
        self.archive = archive
        self.failover = failover
    }
}

/// The error that caused an operation to fail.
public struct OperationErrorDocument: Codable, Hashable, Sendable {
    /// `urn:ember-cluster:problem:` followed by the error code.
    public var type: String
    /// A short summary that is the same for all errors with this code.
    public var title: String
    /// The HTTP status that corresponds to this error.
    public var status: Int
    /// A readable explanation of this particular error.
    public var detail: String
    /// A stable error code for scripts. `x-ember-problems` lists each code's HTTP status and title,
    /// and whether a retry usually helps.
    public var code: String
    /// Whether the same request may succeed later.
    public var retryable: Bool

    package init(
        type: String,
        title: String,
        status: Int,
        detail: String,
        code: String,
        retryable: Bool
    ) {
        self.type = type
        self.title = title
        self.status = status
        self.detail = detail
        self.code = code
        self.retryable = retryable
    }
}

/// A page of operations, newest first.
public struct OperationListDocument: Codable, Hashable, Sendable {
    /// The items on this page, up to `page_size`.
    public var operations: [OperationDocument]
    /// Pass this as `page_token` to get the next page. Null on the last page.
    @Nullable public var next_page_token: String?

    package init(operations: [OperationDocument], next_page_token: String? = nil) {
        self.operations = operations
        self.next_page_token = next_page_token
    }
}

/// The request body that started an operation, in the field named after the operation's kind. Nodes
/// and shards appear with their full IDs, and credentials are removed.
public struct OperationRequestDocument: Codable, Hashable, Sendable {
    /// The body of `POST /v1/cluster/bootstrap`.
    public var bootstrap: BootstrapRequestDocument?
    /// The body of `POST /v1/nodes`.
    public var join: NodeAdditionRequestDocument?
    /// The body of `POST /v1/failovers`.
    public var failover: FailoverRequestDocument?
    /// The body of `POST /v1/migrations`.
    public var migration: MigrationRequestDocument?
    /// Beta. The body of `POST /v1/imports`, without credentials.
    public var `import`: ImportRequestDocument?
    /// Beta. The body of `POST /v1/exports`, without credentials.
    public var export: ExportRequestDocument?
    /// Beta. The body of `POST /v1/rebalances`.
    public var rebalance: RebalanceRequestDocument?
    /// The body of `POST /v1/drains`.
    public var drain: DrainRequestDocument?
    /// Beta. The body of `POST /v1/quorum_recoveries`.
    public var quorum_recovery: QuorumRecoveryRequestDocument?
    /// Beta. The body of `POST /v1/key_operations`.
    public var key_operation: KeyOperationRequestDocument?
    /// Beta. The body of `POST /v1/shard_recoveries`.
    public var shard_recovery: ShardRecoveryRequestDocument?
    /// Beta. The membership change that the autopilot requested.
    public var membership: MembershipDocument?
    /// Beta. The revision of the spec that `POST /v1/cluster/plan` applies.
    public var plan: PlanRequestDocument?
    /// The body of `POST /v1/maintenance_windows`.
    public var maintenance: MaintenanceWindowRequestDocument?
    /// The body of `POST /v1/backups`.
    public var backup: BackupRequestDocument?
    /// Beta. The body of `POST /v1/restores`. A restore point or `latest` is replaced by its
    /// timestamp.
    public var restore: RestoreRequestDocument?

    package init(
        bootstrap: BootstrapRequestDocument? = nil,
        join: NodeAdditionRequestDocument? = nil,
        failover: FailoverRequestDocument? = nil,
        migration: MigrationRequestDocument? = nil,
        `import`: ImportRequestDocument? = nil,
        export: ExportRequestDocument? = nil,
        rebalance: RebalanceRequestDocument? = nil,
        drain: DrainRequestDocument? = nil,
        quorum_recovery: QuorumRecoveryRequestDocument? = nil,
        key_operation: KeyOperationRequestDocument? = nil,
        shard_recovery: ShardRecoveryRequestDocument? = nil,
        membership: MembershipDocument? = nil,
        plan: PlanRequestDocument? = nil,
        maintenance: MaintenanceWindowRequestDocument? = nil,
        backup: BackupRequestDocument? = nil,
        restore: RestoreRequestDocument? = nil
    ) {
        self.bootstrap = bootstrap
        self.join = join
        self.failover = failover
        self.migration = migration
        self.`import` = `import`
        self.export = export
        self.rebalance = rebalance
        self.drain = drain
        self.quorum_recovery = quorum_recovery
        self.key_operation = key_operation
        self.shard_recovery = shard_recovery
        self.membership = membership
        self.plan = plan
        self.maintenance = maintenance
        self.backup = backup
        self.restore = restore
    }
}

/// A pause of automatic failover or of the autopilot.
public struct PauseDocument: Codable, Hashable, Sendable {
    /// The type of this document. Always `pause`.
    public private(set) var object: String? = "pause"
    /// One of `failover`, `autopilot`.
    public var scope: String
    /// The reason that the operator gave.
    public var reason: String
    /// The client that requested the pause, as `rest:` followed by the client's address.
    public var created_by: String
    /// When the pause was requested, by the clock of the node that received the request.
    public var created_at: String
    /// When the pause ends automatically.
    public var expires_at: String

    package init(
        scope: String,
        reason: String,
        created_by: String,
        created_at: String,
        expires_at: String
    ) {
        self.scope = scope
        self.reason = reason
        self.created_by = created_by
        self.created_at = created_at
        self.expires_at = expires_at
    }
}

/// A page of active pauses.
public struct PauseListDocument: Codable, Hashable, Sendable {
    /// The pauses, sorted by scope.
    public var pauses: [PauseDocument]
    /// Pass this as `page_token` to get the next page. Null on the last page.
    @Nullable public var next_page_token: String?

    package init(pauses: [PauseDocument], next_page_token: String? = nil) {
        self.pauses = pauses
        self.next_page_token = next_page_token
    }
}

/// A request to pause automatic failover or the autopilot.
public struct PauseRequestDocument: Codable, Hashable, Sendable {
    /// The reason for the pause, shown to other operators.
    public var reason: String
    /// When the pause ends, at most one week from now.
    public var expires_at: String

    /// Creates the document. The server validates the values.
    public init(reason: String, expires_at: String) {
        self.reason = reason
        self.expires_at = expires_at
    }
}

/// The spec whose plan an operation applies.
public struct PlanRequestDocument: Codable, Hashable, Sendable {
    /// The revision in the `ETag` of the spec. The operation fails if the spec changes.
    public var spec_revision: UInt64

    package init(spec_revision: UInt64) {
        self.spec_revision = spec_revision
    }
}

/// An error (RFC 9457). Empty fields are omitted.
public struct ProblemDocument: Codable, Hashable, Sendable {
    /// `urn:ember-cluster:problem:` followed by the error code.
    public var type: String
    /// A short summary that is the same for all errors with this code.
    public var title: String
    /// The HTTP status.
    public var status: Int
    /// A readable explanation of this particular error.
    public var detail: String
    /// `urn:ember-cluster:request:` followed by the request's `X-Request-Id`.
    public var instance: String
    /// A stable error code for scripts. `x-ember-problems` lists each code's HTTP status and title,
    /// and whether a retry usually helps.
    public var code: String
    /// Whether the same request may succeed later, unchanged.
    public var retryable: Bool
    /// How long to wait before retrying. Also sent in the `Retry-After` header.
    public var retry_after_ms: Int64?
    /// The topology revision at which the request was rejected.
    public var revision: UInt64?
    /// Beta. Base URL of the leader's API.
    public var leader_url: String?
    /// The errors in the fields and parameters of the request.
    public var errors: [FieldErrorDocument]?
    /// The reasons why the request is blocked.
    public var blockers: [BlockerDocument]?
    /// For status 424: the operation that failed or was cancelled.
    public var operation: OperationDocument?

    package init(
        type: String,
        title: String,
        status: Int,
        detail: String,
        instance: String,
        code: String,
        retryable: Bool,
        retry_after_ms: Int64? = nil,
        revision: UInt64? = nil,
        leader_url: String? = nil,
        errors: [FieldErrorDocument]? = nil,
        blockers: [BlockerDocument]? = nil,
        operation: OperationDocument? = nil
    ) {
        self.type = type
        self.title = title
        self.status = status
        self.detail = detail
        self.instance = instance
        self.code = code
        self.retryable = retryable
        self.retry_after_ms = retry_after_ms
        self.revision = revision
        self.leader_url = leader_url
        self.errors = errors
        self.blockers = blockers
        self.operation = operation
    }
}

/// One lost shard of a shard recovery.
public struct RecoveredShardDocument: Codable, Hashable, Sendable {
    /// The ID of the lost shard.
    public var shard_id: String
    /// The lost nodes, which are removed from the cluster at the end.
    public var node_ids: [String]
    /// The slots that are recovered.
    public var slots: [SlotRangeDocument]
    /// The shards that get slots. Slots that an earlier attempt has already assigned are not
    /// listed.
    public var targets: [RecoveryTargetDocument]
    /// The time that is restored. Later writes to the shard are lost. Omitted until the archive has
    /// been read, and for other sources.
    public var at: String?
    /// The number of keys that the shard had at that time. Only in a dry run, and only if all keys
    /// could be counted within three seconds.
    public var key_count: Int?

    package init(
        shard_id: String,
        node_ids: [String],
        slots: [SlotRangeDocument],
        targets: [RecoveryTargetDocument],
        at: String? = nil,
        key_count: Int? = nil
    ) {
        self.shard_id = shard_id
        self.node_ids = node_ids
        self.slots = slots
        self.targets = targets
        self.at = at
        self.key_count = key_count
    }
}

/// A shard that gets slots of a lost shard.
public struct RecoveryTargetDocument: Codable, Hashable, Sendable {
    /// The ID of the shard.
    public var shard_id: String
    /// The slots that the shard gets.
    public var slots: [SlotRangeDocument]
    /// The spare nodes that become replicas of the shard.
    public var replica_ids: [String]

    package init(shard_id: String, slots: [SlotRangeDocument], replica_ids: [String]) {
        self.shard_id = shard_id
        self.slots = slots
        self.replica_ids = replica_ids
    }
}

/// An API request that applies part of a remedy or helps to diagnose the cause. Replace `HOST:PORT`
/// with the address of a new node.
public struct RemedyRequestDocument: Codable, Hashable, Sendable {
    /// The HTTP method.
    public var method: String
    /// The path with its query.
    public var path: String
    /// JSON text. Omitted if the request has no body.
    public var body: String?
    /// The node to send the request to. Omitted if any node will do.
    public var node_id: String?
    /// The `emberctl` command that sends this request, quoted for a POSIX shell. Omitted by nodes
    /// before release 0.9.0.
    public var emberctl_command: String?

    package init(
        method: String,
        path: String,
        body: String? = nil,
        node_id: String? = nil,
        emberctl_command: String? = nil
    ) {
        self.method = method
        self.path = path
        self.body = body
        self.node_id = node_id
        self.emberctl_command = emberctl_command
    }
}

/// The keys that a restore would write.
public struct RestorePreviewDocument: Codable, Hashable, Sendable {
    /// The point in time to restore. When you restore a backup by ID, this is the backup's start
    /// time.
    public var at: String
    /// The backup that is read.
    public var backup_id: String
    /// The cluster whose archive is read.
    public var source_cluster_id: String?
    /// Whether all slots were counted. If not, the counts of keys and bytes are omitted.
    public var is_complete: Bool
    /// The number of slots that were counted completely.
    public var slots_counted: Int
    /// The number of archived keys that match the pattern.
    public var key_count: Int?
    /// The number of keys that would be created.
    public var keys_created: Int?
    /// The number of existing keys that would be overwritten.
    public var keys_replaced: Int?
    /// The number of existing keys that would be kept instead of restored.
    public var keys_kept: Int?
    /// The number of archived keys that have since expired.
    public var keys_expired: Int?
    /// The total size of the matching keys' names and values.
    public var byte_count: Int?
    /// The parts of the configuration that would also be restored. Omitted if there are none.
    public var with: [String]?
    /// For `latest-per-shard`: each shard's restore time, oldest first. `at` is then the newest of
    /// those times.
    public var shards: [RestoredShardDocument]?

    package init(
        at: String,
        backup_id: String,
        source_cluster_id: String? = nil,
        is_complete: Bool,
        slots_counted: Int,
        key_count: Int? = nil,
        keys_created: Int? = nil,
        keys_replaced: Int? = nil,
        keys_kept: Int? = nil,
        keys_expired: Int? = nil,
        byte_count: Int? = nil,
        with: [String]? = nil,
        shards: [RestoredShardDocument]? = nil
    ) {
        self.at = at
        self.backup_id = backup_id
        self.source_cluster_id = source_cluster_id
        self.is_complete = is_complete
        self.slots_counted = slots_counted
        self.key_count = key_count
        self.keys_created = keys_created
        self.keys_replaced = keys_replaced
        self.keys_kept = keys_kept
        self.keys_expired = keys_expired
        self.byte_count = byte_count
        self.with = with
        self.shards = shards
    }
}

/// The point in time to which one archived shard would be restored.
public struct RestoredShardDocument: Codable, Hashable, Sendable {
    /// The shard's ID in the cluster that wrote the archive.
    public var shard_id: String
    /// The slots that the shard owned at that time.
    public var slots: [SlotRangeDocument]
    /// The shard's keys are restored as they were at this time.
    public var at: String

    package init(shard_id: String, slots: [SlotRangeDocument], at: String) {
        self.shard_id = shard_id
        self.slots = slots
        self.at = at
    }
}

/// A key of an upload.
public struct SampleKeyDocument: Codable, Hashable, Sendable {
    /// The name in Base64 (RFC 4648, section 4).
    public var key: String
    /// The key's database. Required in the keyspace `databases`, and omitted otherwise.
    public var database: Int?

    /// Creates the document. The server validates the values.
    public init(key: String, database: Int? = nil) {
        self.key = key
        self.database = database
    }
}

/// The plan or the progress of a shard recovery.
public struct ShardRecoveryDocument: Codable, Hashable, Sendable {
    /// Where the keys come from.
    public var source: String
    /// The lost shards.
    public var shards: [RecoveredShardDocument]
    /// The slots that are still closed to clients. Omitted in a dry run.
    public var closed_slots: [SlotRangeDocument]?

    package init(
        source: String,
        shards: [RecoveredShardDocument],
        closed_slots: [SlotRangeDocument]? = nil
    ) {
        self.source = source
        self.shards = shards
        self.closed_slots = closed_slots
    }
}

/// The slots that move from one shard to another.
public struct SlotMoveDocument: Codable, Hashable, Sendable {
    /// The shard that the slots move from.
    public var source_shard_id: String
    /// The shard that the slots move to.
    public var target_shard_id: String
    /// The slots that the source still owns. After the operation has ended, the slots that it did
    /// not move.
    public var remaining_slots: [SlotRangeDocument]
    /// Beta. Live progress from the source shard, returned only when you read a single operation.
    /// Null if the move has finished or the source does not respond.
    @Nullable public var progress: MoveProgressDocument?

    package init(
        source_shard_id: String,
        target_shard_id: String,
        remaining_slots: [SlotRangeDocument],
        progress: MoveProgressDocument? = nil
    ) {
        self.source_shard_id = source_shard_id
        self.target_shard_id = target_shard_id
        self.remaining_slots = remaining_slots
        self.progress = progress
    }
}

/// Slots from `start` to `end`, both included.
public struct SlotRangeDocument: Codable, Hashable, Sendable {
    /// The first slot, from 0 to 16383.
    public var start: Int
    /// The last slot, included.
    public var end: Int

    /// Creates the document. The server validates the values.
    public init(start: Int, end: Int) {
        self.start = start
        self.end = end
    }
}

/// The desired layout of the cluster, expressed as counts and placement rules. It never names
/// individual primaries. Replies include every field.
public struct SpecDocument: Codable, Hashable, Sendable {
    /// The type of this document. Always `spec`.
    public private(set) var object: String? = "spec"
    /// The desired number of shards with slots. Null (the default) keeps the current number.
    @Nullable public var shards: Int?
    /// The desired number of replicas for each shard with slots. If `sync` durability requires a
    /// replica for writes, each shard keeps at least one.
    public var replicas_per_shard: Int
    /// Whether to place the nodes of a shard in different zones or on different hosts. Defaults to
    /// `zone`.
    public var failure_domain: String?
    /// The zones in which to place primaries where possible, without duplicates. An empty list (the
    /// default) allows any zone.
    public var preferred_zones: [String]?
    /// How long a node can be down before the autopilot replaces it. Defaults to 60 seconds.
    public var repair_wait_ms: Int64?
    /// How long the autopilot leaves primaries and slots in place after an operator has moved them.
    /// Defaults to one hour.
    public var hold_ms: Int64?
    /// The rules for moving slots to balance load.
    public var balance: SpecBalanceDocument?
    /// Whether the autopilot fixes, only reports, or ignores each kind of difference from the spec.
    public var modes: SpecModesDocument?

    package init(
        shards: Int? = nil,
        replicas_per_shard: Int,
        failure_domain: String? = nil,
        preferred_zones: [String]? = nil,
        repair_wait_ms: Int64? = nil,
        hold_ms: Int64? = nil,
        balance: SpecBalanceDocument? = nil,
        modes: SpecModesDocument? = nil
    ) {
        self.shards = shards
        self.replicas_per_shard = replicas_per_shard
        self.failure_domain = failure_domain
        self.preferred_zones = preferred_zones
        self.repair_wait_ms = repair_wait_ms
        self.hold_ms = hold_ms
        self.balance = balance
        self.modes = modes
    }
}

/// The rules for moving slots to balance load.
public struct SpecBalanceDocument: Codable, Hashable, Sendable {
    /// The load to balance: the CPU time of commands, or the memory of keys. Defaults to `cpu`.
    public var measure: String?
    /// Slots move when a shard's load exceeds the average by this percentage. Defaults to 10.
    public var threshold_percent: Int?
    /// How long the load is observed before slots move. Defaults to five minutes.
    public var window_ms: Int64?

    /// Creates the document. The server validates the values.
    public init(measure: String? = nil, threshold_percent: Int? = nil, window_ms: Int64? = nil) {
        self.measure = measure
        self.threshold_percent = threshold_percent
        self.window_ms = window_ms
    }
}

/// Explains why a difference cannot be resolved, or why steps are not starting.
public struct SpecBlockerDocument: Codable, Hashable, Sendable {
    /// The kind of blocker. `waiting` clears by itself, and all others need an operator's help.
    public var code: String
    /// A goal of the autopilot. The values are listed by priority, and work on a goal never undoes
    /// a more important goal.
    public var goal: String
    /// The affected object: `cluster:`, `shard:`, `node:` or `slot:`, followed by its ID.
    public var subject: String
    /// A readable explanation of what is needed to continue.
    public var message: String

    package init(code: String, goal: String, subject: String, message: String) {
        self.code = code
        self.goal = goal
        self.subject = subject
        self.message = message
    }
}

/// One difference between the cluster and its spec.
public struct SpecDifferenceDocument: Codable, Hashable, Sendable {
    /// A goal of the autopilot. The values are listed by priority, and work on a goal never undoes
    /// a more important goal.
    public var goal: String
    /// The affected object: `cluster:`, `shard:`, `node:` or `slot:`, followed by its ID.
    public var subject: String
    /// A readable explanation.
    public var message: String

    package init(goal: String, subject: String, message: String) {
        self.goal = goal
        self.subject = subject
        self.message = message
    }
}

/// A manual placement of a primary or of slots, which the autopilot respects for `hold_ms`.
public struct SpecHoldDocument: Codable, Hashable, Sendable {
    /// The manual failover or migration that caused the hold.
    public var operation_id: String
    /// The shard whose primary is held in place. Omitted if the hold applies to slots.
    public var shard_id: String?
    /// The number of slots held in place. Omitted if the hold applies to a primary.
    public var slot_count: Int?
    /// The end of the hold.
    public var expires_at: String

    package init(
        operation_id: String,
        shard_id: String? = nil,
        slot_count: Int? = nil,
        expires_at: String
    ) {
        self.operation_id = operation_id
        self.shard_id = shard_id
        self.slot_count = slot_count
        self.expires_at = expires_at
    }
}

/// The autopilot's mode for each part of the spec. `shape` covers replicas, failure domains and the
/// number of shards. `primaries` covers the placement of primaries, and `load` covers load
/// balancing. By default, `shape` and `primaries` are `auto`, and `load` is `advise`.
public struct SpecModesDocument: Codable, Hashable, Sendable {
    /// How the autopilot handles a difference from the spec. `off` ignores it. `advise` shows the
    /// steps, and runs them only when you apply the plan. `auto` runs them automatically.
    public var shape: String?
    /// How the autopilot handles a difference from the spec. `off` ignores it. `advise` shows the
    /// steps, and runs them only when you apply the plan. `auto` runs them automatically.
    public var primaries: String?
    /// How the autopilot handles a difference from the spec. `off` ignores it. `advise` shows the
    /// steps, and runs them only when you apply the plan. `auto` runs them automatically.
    public var load: String?

    /// Creates the document. The server validates the values.
    public init(shape: String? = nil, primaries: String? = nil, load: String? = nil) {
        self.shape = shape
        self.primaries = primaries
        self.load = load
    }
}

/// The differences between the cluster and its spec, the steps to resolve them, and any blockers.
public struct SpecPlanDocument: Codable, Hashable, Sendable {
    /// The type of this document. Always `spec_plan`.
    public private(set) var object: String? = "spec_plan"
    /// Whether the cluster matches its spec. Hot slots and mere advice about primaries or load do
    /// not prevent convergence.
    public var is_converged: Bool
    /// The differences from the spec, most important goal first.
    public var differences: [SpecDifferenceDocument]
    /// The steps, in the order in which they will run.
    public var steps: [SpecStepDocument]
    /// Explains why a difference cannot be resolved, or why steps are not starting.
    public var blockers: [SpecBlockerDocument]
    /// Beta. The primaries and slots that the autopilot leaves in place because an operator moved
    /// them. They do not count as differences.
    public var operator_holds: [SpecHoldDocument]

    package init(
        is_converged: Bool,
        differences: [SpecDifferenceDocument],
        steps: [SpecStepDocument],
        blockers: [SpecBlockerDocument],
        operator_holds: [SpecHoldDocument] = []
    ) {
        self.is_converged = is_converged
        self.differences = differences
        self.steps = steps
        self.blockers = blockers
        self.operator_holds = operator_holds
    }
}

/// One autopilot step toward the spec. Each step runs as an operation.
public struct SpecStepDocument: Codable, Hashable, Sendable {
    /// A goal of the autopilot. The values are listed by priority, and work on a goal never undoes
    /// a more important goal.
    public var goal: String
    /// The kind of step: turning a spare into a replica, turning a replica into a spare, removing a
    /// lost node, promoting a replica, or moving slots.
    public var action: String
    /// The node that joins or leaves the shard, or becomes its primary. Omitted if slots move.
    public var node_id: String?
    /// The affected shard. If slots move, this is their target, and is omitted if there are several
    /// targets. The ID may still change while the step is not ready.
    public var shard_id: String?
    /// The number of slots to move. Omitted for other steps.
    public var slot_count: Int?
    /// A readable explanation.
    public var reason: String
    /// Whether the step can start now. If not, it is waiting for earlier steps, other operations or
    /// a blocker.
    public var is_ready: Bool

    package init(
        goal: String,
        action: String,
        node_id: String? = nil,
        shard_id: String? = nil,
        slot_count: Int? = nil,
        reason: String,
        is_ready: Bool
    ) {
        self.goal = goal
        self.action = action
        self.node_id = node_id
        self.shard_id = shard_id
        self.slot_count = slot_count
        self.reason = reason
        self.is_ready = is_ready
    }
}

/// One node as a Prometheus scrape target.
public struct TargetGroupDocument: Codable, Hashable, Sendable {
    /// The `host:port` of the node's HTTP API.
    public var targets: [String]
    /// The target's labels. `__scheme__` is `https` if the node has a TLS port, and `http`
    /// otherwise. The other labels are `cluster_id`, `node_id`, `address` (for Redis clients),
    /// `shard_id`, `role` and `zone`, each prefixed with `__meta_ember_`. Prometheus drops them
    /// unless you copy them in `relabel_configs`.
    public var labels: [String: String]

    package init(targets: [String], labels: [String: String]) {
        self.targets = targets
        self.labels = labels
    }
}

/// Nodes, shards and slots at one revision.
public struct TopologyDocument: Codable, Hashable, Sendable {
    /// The type of this document. Always `topology`.
    public private(set) var object: String? = "topology"
    /// The cluster ID: 40 hexadecimal digits, chosen at random when the cluster was created.
    public var cluster_id: String
    /// The Raft log index of the last change to nodes, shards or slots.
    public var revision: UInt64
    /// The ID of the Raft leader, or null if the responding node knows no leader.
    @Nullable public var leader_id: String?
    /// The nodes, including unhealthy nodes.
    public var nodes: [TopologyNodeDocument]
    /// The shards, including shards that have replicas but no slots. Spares appear only in `nodes`.
    public var shards: [ShardDocument]
    /// The number of assigned slots, out of 16,384.
    public var slots_assigned: Int
    /// The slot ranges without an owner, in ascending order.
    public var unassigned_slots: [SlotRangeDocument]
    /// Beta. The slot ranges that an operation has closed to all commands, because their keys may
    /// be incomplete. Nodes refuse to send them as an RDB file. Omitted if there are none.
    public var closed_slots: [SlotRangeDocument]?
    /// Beta. The slots that are being migrated key by key with `CLUSTER SETSLOT`. Omitted if there
    /// are none.
    public var open_slots: [OpenSlotDocument]?

    package init(
        cluster_id: String,
        revision: UInt64,
        leader_id: String? = nil,
        nodes: [TopologyNodeDocument],
        shards: [ShardDocument],
        slots_assigned: Int,
        unassigned_slots: [SlotRangeDocument],
        closed_slots: [SlotRangeDocument]? = nil,
        open_slots: [OpenSlotDocument]? = nil
    ) {
        self.cluster_id = cluster_id
        self.revision = revision
        self.leader_id = leader_id
        self.nodes = nodes
        self.shards = shards
        self.slots_assigned = slots_assigned
        self.unassigned_slots = unassigned_slots
        self.closed_slots = closed_slots
        self.open_slots = open_slots
    }
}

/// A node, with its health as the responding node sees it.
public struct TopologyNodeDocument: Codable, Hashable, Sendable {
    /// The node ID: 40 hexadecimal digits, as in `CLUSTER MYID`.
    public var id: String
    /// `host:port` for Redis clients.
    public var address: String
    /// The name or IP address that the node announces.
    public var host: String
    /// The port for Redis clients.
    public var resp_port: UInt16
    /// The port of the HTTP API.
    public var http_port: UInt16
    /// The TLS port for Redis clients. Equals `resp_port` if there is no plaintext port. Omitted
    /// without TLS.
    public var resp_tls_port: UInt16?
    /// The TLS port of the HTTP API. Equals `http_port` if there is no plaintext port. Omitted
    /// without TLS.
    public var http_tls_port: UInt16?
    /// The cluster bus port, which nodes use for gossip and Raft.
    public var bus_port: UInt16
    /// The ID of the node's shard. A spare has an empty shard of its own, which lists of shards
    /// omit.
    public var shard_id: String
    /// The node's role. A spare is an unused node: it has no slots or replicas, and is not the
    /// target of a migration. A spare's `shard_id` refers to its own empty shard.
    public var role: String
    /// The node's health, according to the responding node's failure detector.
    public var health: String
    /// The zone of the node; empty if it has none.
    public var zone: String
    /// The Raft log index of the last change to this record.
    public var revision: UInt64

    package init(
        id: String,
        address: String,
        host: String,
        resp_port: UInt16,
        http_port: UInt16,
        resp_tls_port: UInt16? = nil,
        http_tls_port: UInt16? = nil,
        bus_port: UInt16,
        shard_id: String,
        role: String,
        health: String,
        zone: String,
        revision: UInt64
    ) {
        self.id = id
        self.address = address
        self.host = host
        self.resp_port = resp_port
        self.http_port = http_port
        self.resp_tls_port = resp_tls_port
        self.http_tls_port = http_tls_port
        self.bus_port = bus_port
        self.shard_id = shard_id
        self.role = role
        self.health = health
        self.zone = zone
        self.revision = revision
    }
}

/// RDB files that the client sends one after the other, with `PUT /v1/imports/{id}/data`.
public struct UploadDocument: Codable, Hashable, Sendable {
    /// A name that identifies the upload when you retry it. A retry must send the same bytes.
    public var name: String
    /// The total size of all files.
    public var byte_count: Int
    /// The total number of keys in all files, including expired keys and keys outside `slots`. The
    /// import fails if the actual number differs.
    public var key_count: Int
    /// Imports only keys in these slots, and only these slots must be empty. Defaults to all slots.
    public var slots: [SlotRangeInput]?
    /// The memory needed by each slot's keys, which is checked against the primaries' `maxmemory`.
    /// By default, `byte_count` is divided evenly.
    public var slot_byte_counts: [UInt64]?
    /// The part of `slot_byte_counts` needed by keys without an expiry time. A `volatile` eviction
    /// policy cannot evict those keys, so they must fit even with `allow_eviction`. By default, no
    /// key is assumed to expire.
    public var slot_persistent_byte_counts: [UInt64]?
    /// The backup that the files come from. Without this field, the upload does not clear the
    /// finding `slots_emptied`.
    public var origin: UploadOriginDocument?
    /// Keeps existing keys and counts them as copied. By default, existing keys are overwritten.
    public var keep_existing: Bool?
    /// Beta. Closes the `slots` to clients until the import has succeeded. If it fails or is
    /// cancelled, they stay closed. Defaults to true unless you set `merge`. Set it to take over
    /// slots that an earlier operation has left closed; only an upload without `merge` that brings
    /// all keys of that operation from the same files does so by default.
    public var close_slots: Bool?
    /// Beta. Some keys of the files, up to 256 KiB in total. A dry run looks them up, and lists
    /// some of those that would be overwritten in `replaced_keys`. Ignored otherwise.
    public var sample_keys: [SampleKeyDocument]?

    /// Creates the document. The server validates the values.
    public init(
        name: String,
        byte_count: Int,
        key_count: Int,
        slots: [SlotRangeInput]? = nil,
        slot_byte_counts: [UInt64]? = nil,
        slot_persistent_byte_counts: [UInt64]? = nil,
        origin: UploadOriginDocument? = nil,
        keep_existing: Bool? = nil,
        close_slots: Bool? = nil,
        sample_keys: [SampleKeyDocument]? = nil
    ) {
        self.name = name
        self.byte_count = byte_count
        self.key_count = key_count
        self.slots = slots
        self.slot_byte_counts = slot_byte_counts
        self.slot_persistent_byte_counts = slot_persistent_byte_counts
        self.origin = origin
        self.keep_existing = keep_existing
        self.close_slots = close_slots
        self.sample_keys = sample_keys
    }
}

/// The backup that uploaded files come from. An upload clears the finding `slots_emptied` only if
/// the backup is of this cluster and finished before the keys were lost.
public struct UploadOriginDocument: Codable, Hashable, Sendable {
    /// The cluster that was backed up.
    public var cluster_id: String
    /// When the backup was finished.
    public var ended_at: String
    /// The slots for which the files contain every key. Leave it empty if you have filtered the
    /// keys.
    public var complete_slots: [SlotRangeInput]

    /// Creates the document. The server validates the values.
    public init(cluster_id: String, ended_at: String, complete_slots: [SlotRangeInput]) {
        self.cluster_id = cluster_id
        self.ended_at = ended_at
        self.complete_slots = complete_slots
    }
}

/// The result of comparing the values of both sides during a cutover.
public struct ValueComparisonDocument: Codable, Hashable, Sendable {
    /// The number of keys that were compared. A key can be counted more than once.
    public var keys: Int
    /// The number of keys that differed, or that only one side had.
    public var differences: Int

    package init(keys: Int, differences: Int) {
        self.keys = keys
        self.differences = differences
    }
}
