// Generated from openapi/openapi.json by openapi/generate-documents. Do not edit.

/// An operation that has not ended.
public struct ActiveOperationDocument: Codable, Hashable, Sendable {
    /// A UUID, for `GET /v1/operations/{id}`.
    public var id: String
    /// One of `bootstrap`, `join`, `failover`, `migration`, `rebalance`, `drain`, `import`,
    /// `key_operation`, `membership`, `plan`, `maintenance`, `backup`, `verification`, `restore`.
    public var kind: String
    /// The present step.
    public var phase: String

    package init(id: String, kind: String, phase: String) {
        self.id = id
        self.kind = kind
        self.phase = phase
    }
}

/// The progress of an operation of the kind `backup`, `verification` or `restore`. A backup has the
/// phase `copying`, a verification `verifying`, and a restore first `verifying` and then `writing`.
public struct ArchiveOperationDocument: Codable, Hashable, Sendable {
    /// The backup that is written or read.
    public var backup_id: String
    /// The cluster that has written it. Missing for a backup.
    public var source_cluster_id: String?
    /// The moment that is restored or replayed.
    public var at: String?
    /// The reason for a backup. One of a `request` stays until it is removed, one of a `schedule`
    /// as that says, and one of the `archive` while the restorable window needs it.
    public var origin: String?
    /// For a restore that has one, as in its `request`.
    public var pattern: String?
    /// The treatment of a key that the cluster has already. `refuse`, the default: the cluster must
    /// be empty at the start, and keys that clients write meanwhile are kept. No restore removes
    /// keys that the archive does not have.
    public var on_conflict: String?
    /// Slots that the present phase has not finished. It can rise after a failover.
    public var slots_left: Int
    /// For a restore of only some slots: their number.
    public var slot_count: Int?
    /// Keys that were saved or verified. For a restore, those that match its pattern. After a
    /// failover or a move, a restore may count keys twice.
    public var key_count: Int
    /// For a backup, as the location stores it. Otherwise of the names and values of the keys.
    public var byte_count: Int
    /// Restored keys that the cluster did not have. A restore that has failed or was cancelled may
    /// have written more keys than it has counted.
    public var keys_created: Int
    /// Restored keys that have overwritten a key of the cluster.
    public var keys_replaced: Int
    /// Keys for which the cluster has kept its own.
    public var keys_kept: Int
    /// Keys that were not restored, because their time had passed.
    public var keys_expired: Int

    package init(
        backup_id: String,
        source_cluster_id: String? = nil,
        at: String? = nil,
        origin: String? = nil,
        pattern: String? = nil,
        on_conflict: String? = nil,
        slots_left: Int,
        slot_count: Int? = nil,
        key_count: Int = 0,
        byte_count: Int = 0,
        keys_created: Int = 0,
        keys_replaced: Int = 0,
        keys_kept: Int = 0,
        keys_expired: Int = 0
    ) {
        self.backup_id = backup_id
        self.source_cluster_id = source_cluster_id
        self.at = at
        self.origin = origin
        self.pattern = pattern
        self.on_conflict = on_conflict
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

/// The archive, as the log knows it. It is missing while the archive is off.
public struct ArchiveSummaryDocument: Codable, Hashable, Sendable {
    /// `off`: the cluster has no location. `degraded`: an object is damaged, the window does not
    /// reach the present, or objects cannot be checked, merged or deleted. `unavailable`: a node
    /// cannot use it now. `diverged`: it has other manifests than the cluster knows, and nothing is
    /// archived until `POST /v1/archive/reset`.
    public var state: String
    /// The start of the newest backup. Missing without one.
    public var last_backup_at: String?
    /// Of the latest window. Missing without one.
    public var window_start_at: String?
    /// Of the latest window. Missing without one. It moves every few seconds, which ends no `wait`.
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

/// A change that a client has made, or an access that was refused. `node_id` is the node that took
/// the request.
public struct AuditRecordDocument: Codable, Hashable, Sendable {
    /// Counts the records of the cluster; the same on every node.
    public var id: UInt64
    /// One of `change`, `refusal`.
    public var kind: String
    /// By the clock of the node that took the request.
    public var occurred_at: String
    /// Index of the entry of the log that has the record.
    public var revision: UInt64
    /// The node that took the request.
    public var node_id: String
    /// In a refusal it may be a name that the client has only claimed, or empty.
    public var user: String
    /// The client's `host:port`.
    public var client_address: String
    /// The request without its arguments, such as `POST /v1/nodes` or `CLUSTER MEET`.
    public var action: String
    /// The client's `X-Reason`; empty without one.
    public var reason: String
    /// The changed object: its kind, a colon and its id. Empty in a refusal.
    public var subject: String
    /// For people: what was done, or why access was refused.
    public var detail: String
    /// The number of like refusals that the record stands for; 1 for a change.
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

/// A page of the audit, the newest first.
public struct AuditRecordListDocument: Codable, Hashable, Sendable {
    /// The newest first.
    public var records: [AuditRecordDocument]
    /// The `page_token` of the next page; null on the last one.
    @Nullable public var next_page_token: String?

    package init(records: [AuditRecordDocument], next_page_token: String? = nil) {
        self.records = records
        self.next_page_token = next_page_token
    }
}

/// One thing that stands in the way.
public struct BlockerDocument: Codable, Hashable, Sendable {
    /// What prevents a request or a step. An error with a single blocker has the same code.
    public var code: String
    /// The object, as `node:`, `shard:`, `slot:`, `address:`, `operation:`, `backup:`, `point:`,
    /// `object:` or `cluster:` and its id.
    public var subject: String
    /// One clause for people. Its text may change.
    public var message: String
    /// What would lift it; null if nothing does. Its own `code` is a value for the query parameter
    /// `override`. Any other text is a field of the request.
    @Nullable public var override: String?

    package init(code: String, subject: String, message: String, override: String? = nil) {
        self.code = code
        self.subject = subject
        self.message = message
        self.override = override
    }
}

/// The nodes of the new cluster.
public struct BootstrapRequestDocument: Codable, Hashable, Sendable {
    /// At least one, and none twice. The slots are split evenly over their shards.
    public var nodes: [NodeTargetDocument]
    /// How many replicas each primary gets; none if this is left out. The number of nodes must be a
    /// multiple of one more than this. In the keyspace `databases` there is one shard: all other
    /// nodes are its replicas if this is left out, and otherwise those that are left over become
    /// spares.
    public var replicas_per_shard: Int?
    /// Whether the cluster gets its first spec; true if this is left out. With false, the cluster
    /// changes its shape only by your orders.
    public var write_spec: Bool?
    /// `slots`, if this is left out: shards for clients of Redis Cluster. `databases`: one shard
    /// with numbered databases, for all other clients. It needs nodes that have never had slots. It
    /// cannot change later.
    public var keyspace: String?

    /// Creates the document. The server validates the values.
    public init(
        nodes: [NodeTargetDocument],
        replicas_per_shard: Int? = nil,
        write_spec: Bool? = nil,
        keyspace: String? = nil
    ) {
        self.nodes = nodes
        self.replicas_per_shard = replicas_per_shard
        self.write_spec = write_spec
        self.keyspace = keyspace
    }
}

/// The state of the cluster, as the answering node sees it.
public struct ClusterDocument: Codable, Hashable, Sendable {
    /// 40 hexadecimal digits, drawn when the cluster was founded.
    public var id: String
    /// `failing`: the answering node knows no leader or two (`single_leader`), or some slots have
    /// no owner (`slots_assigned`), are not served (`slots_dead`) or take no writes
    /// (`writes_accepted`). `degraded`: not failing, but one of the checks `slots_served`,
    /// `nodes_alive`, `nodes_unimpaired`, `links_intact`, `replicas_in_sync`, `replicas_complete`,
    /// `not_joining` and `formed` fails. `healthy`: otherwise. The checks `tolerates_failure` and
    /// `automation_enabled` do not count.
    public var health: String
    /// All of them, also those that hold.
    public var checks: [ClusterCheckDocument]
    /// The node that answers.
    public var node_id: String
    /// Null while no leader is known here.
    @Nullable public var leader_id: String?
    /// The Raft term. It rises with each election.
    public var term: UInt64
    /// Log index of the last change of nodes, shards or slots.
    public var revision: UInt64
    /// The node has restarted and waits for a leader: it shows the last state on its disk.
    public var is_stale: Bool
    /// The feature level of the cluster; see `/v1/cluster/feature_level`.
    public var feature_level: Int
    /// What decides where a key lives; see `/v1/cluster/config`. Releases before 0.7.0 leave it
    /// out, and have `slots`.
    public var keyspace: String?
    /// When a write is acknowledged; see `/v1/cluster/config`.
    public var durability: String
    /// All members, whatever their health.
    public var node_count: Int
    /// The members by health, as the answering node sees them.
    public var nodes: NodeCountsDocument
    /// Spares do not count. Other shards without slots do.
    public var shard_count: Int
    /// Shards that own at least one slot and whose primary is there.
    public var serving_shard_count: Int
    /// Slots that a shard owns, of 16,384.
    public var slots_assigned: Int
    /// Slots that no shard owns. Commands for their keys fail.
    public var slots_unassigned: Int
    /// Slots whose primary is alive and serves them.
    public var slots_served: Int
    /// Slots whose primary is suspected by gossip.
    public var slots_suspect: Int
    /// Slots that nobody serves.
    public var slots_dead: Int
    /// How many voters can fail while the others still have a quorum.
    public var failure_tolerance: Int
    /// The operations that have not ended.
    public var active_operations: [ActiveOperationDocument]
    /// Automations of the leader that are paused now.
    public var pauses: [PauseDocument]
    /// Missing while the cluster has no archive.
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
        nodes: NodeCountsDocument,
        shard_count: Int,
        serving_shard_count: Int,
        slots_assigned: Int,
        slots_unassigned: Int,
        slots_served: Int,
        slots_suspect: Int,
        slots_dead: Int,
        failure_tolerance: Int,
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
        self.nodes = nodes
        self.shard_count = shard_count
        self.serving_shard_count = serving_shard_count
        self.slots_assigned = slots_assigned
        self.slots_unassigned = slots_unassigned
        self.slots_served = slots_served
        self.slots_suspect = slots_suspect
        self.slots_dead = slots_dead
        self.failure_tolerance = failure_tolerance
        self.active_operations = active_operations
        self.pauses = pauses
        self.archive = archive
    }
}

/// A check of the whole cluster, which passes or fails.
public struct ClusterCheckDocument: Codable, Hashable, Sendable {
    /// A stable name, such as `leader_known` or `slots_served`.
    public var name: String
    /// False means trouble.
    public var is_ok: Bool
    /// The finding, often with the remedy. Its text may change.
    public var message: String

    package init(name: String, is_ok: Bool, message: String) {
        self.name = name
        self.is_ok = is_ok
        self.message = message
    }
}

/// A failover, or a failover that was needed and skipped.
public struct FailoverDocument: Codable, Hashable, Sendable {
    /// A shard id: 40 hexadecimal digits.
    public var shard_id: String
    /// Why the failover was skipped; null if it succeeded.
    @Nullable public var skip_reason: String?
    /// The node that was to be replaced.
    public var former_primary_id: String
    /// The new primary; null if the failover was skipped.
    @Nullable public var primary_id: String?
    /// One of `graceful`, `forced`, `unsafe`.
    public var mode: String
    /// `lease_expired`: the primary has not renewed its lease, and may be alive. `process_ended`:
    /// it has said goodbye, or its death was reported. `restarted`: it has come back as another
    /// process.
    public var cause: String
    /// How the leader knew that the former primary had stopped serving; null if the failover was
    /// skipped.
    @Nullable public var fence: String?
    /// The replicas, best first. If the failover succeeded, the first one became the primary. A
    /// former primary that did not answer comes last, with the end of its data when the leader last
    /// heard it.
    public var candidates: [FailoverCandidateDocument]
    /// When the leader's first attempt began. The times below cover all its attempts since the
    /// former primary last had a lease.
    public var started_at: String
    /// Time until `started_at` from when the leader learned that the process of the former primary
    /// had ended; otherwise from its last report, which comes with each renewal of its lease. Null
    /// if it has handed over, or the leader had no report: the former leader may have failed with
    /// it.
    @Nullable public var detection_ms: UInt64?
    /// Time until the former primary had certainly stopped serving.
    public var fencing_ms: UInt64
    /// Time from then until the successor was chosen, with all waiting for candidates.
    public var collecting_ms: UInt64
    /// Bytes of writes that the new primary lacks; see `lost_bytes_accuracy`.
    public var lost_bytes: UInt64
    /// The new primary has all writes that the former one had reported by this time of the leader's
    /// clock. Only later ones may be lost. Null if nothing is lost, or nobody knows.
    @Nullable public var writes_kept_until: String?
    /// Whether an operator has acknowledged it; see `acknowledgeFailover`.
    public var is_acknowledged: Bool
    /// `exact`: the former primary or its witness has reported the end of its data. `estimate`: if
    /// clients wrote at their last rate until the fence. `lower_bound`: more may be lost.
    public var lost_bytes_accuracy: String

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
        lost_bytes_accuracy: String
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
    }
}

/// A member of the shard, as the leader judged it.
public struct FailoverCandidateDocument: Codable, Hashable, Sendable {
    /// A node id: 40 hexadecimal digits.
    public var node_id: String
    /// Why the node could not become the primary; `fit` if nothing spoke against it. `incomplete`:
    /// it has no complete copy, or its key files are damaged; `history` and `offset` then say what
    /// is left. `restarted`: it has restarted and may lack data that others have. `lagging`: its
    /// data was older than `max_lag_ms` when the primary was last heard.
    public var verdict: String
    /// The history that the data belongs to: the revision at which its primary was set.
    @Nullable public var history: UInt64?
    /// How much of the replication stream the node has, in bytes.
    @Nullable public var offset: UInt64?

    package init(node_id: String, verdict: String, history: UInt64? = nil, offset: UInt64? = nil) {
        self.node_id = node_id
        self.verdict = verdict
        self.history = history
        self.offset = offset
    }
}

/// The feature level of the cluster, and the members that keep it from rising.
public struct FeatureLevelDocument: Codable, Hashable, Sendable {
    /// From 1 on. It never falls.
    public var level: Int
    /// The first release that knows the level.
    public var release: String
    /// The highest level that the answering node knows; null when the cluster has it.
    @Nullable public var next_level: Int?
    /// The first release that knows `next_level`.
    @Nullable public var next_release: String?
    /// Members that do not know `next_level`, or did not answer.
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
    /// Not below the present one. Afterwards no member can return to an older binary.
    public var level: Int

    /// Creates the document. The server validates the values.
    public init(level: Int) {
        self.level = level
    }
}

/// A field that a planned change gives another value.
public struct FieldChangeDocument: Codable, Hashable, Sendable {
    /// With a dot for a nested field, such as `modes.shape`.
    public var name: String
    /// Missing if the cluster has no spec yet.
    public var old_value: String?
    /// The value as text. The items of a list are separated by commas.
    public var new_value: String

    package init(name: String, old_value: String? = nil, new_value: String) {
        self.name = name
        self.old_value = old_value
        self.new_value = new_value
    }
}

/// An error in one field or parameter; exactly one of `pointer` and `parameter` says where.
public struct FieldErrorDocument: Codable, Hashable, Sendable {
    /// JSON pointer (RFC 6901) into the body; empty for the whole of it.
    public var pointer: String?
    /// Name of a path or query parameter, or of a header field.
    public var parameter: String?
    /// What is wrong with one field or parameter.
    public var code: String
    /// One clause for people. Its text may change.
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
    /// The same for as long as the finding lasts, and on every node.
    public var id: String
    /// What is wrong. `deploy/docs/reference/findings.md` explains each. Later releases add codes.
    public var code: String
    /// `critical`: clients are affected, or will be without further warning. `warning`: the next
    /// failure, or some more time, may affect them. `info`: it may be intended, or pass by itself.
    public var severity: String
    /// `cluster:`, `node:`, `shard:`, `slot:`, `schedule:`, `flush:`, `flushes:`, `loss:` or
    /// `operation:`, and the id.
    public var subject: String
    /// When it began, if that is recorded. Otherwise when the answering node first saw it.
    public var started_at: String
    /// What was observed, for people.
    public var evidence: String
    /// What to do, for people.
    public var remedy: String
    /// Command lines that carry out the remedy, in order. Where none can, they show more of the
    /// cause. Words in capitals must be filled in, and credentials added. Read `remedy` before you
    /// run them.
    public var commands: [String]
    /// Those of the commands that are requests to this API, for programs.
    public var requests: [RemedyRequestDocument]?

    package init(
        id: String,
        code: String,
        severity: String,
        subject: String,
        started_at: String,
        evidence: String,
        remedy: String,
        commands: [String],
        requests: [RemedyRequestDocument]? = nil
    ) {
        self.id = id
        self.code = code
        self.severity = severity
        self.subject = subject
        self.started_at = started_at
        self.evidence = evidence
        self.remedy = remedy
        self.commands = commands
        self.requests = requests
    }
}

/// What is wrong with the cluster.
public struct FindingListDocument: Codable, Hashable, Sendable {
    /// The worst first.
    public var findings: [FindingDocument]
    /// The `page_token` of the next page; null on the last one.
    @Nullable public var next_page_token: String?

    package init(findings: [FindingDocument], next_page_token: String? = nil) {
        self.findings = findings
        self.next_page_token = next_page_token
    }
}

/// A read of the one operation, at any node, has the progress that the importing node reports. It
/// is null in lists, and if that node does not answer.
public struct ImportDocument: Codable, Hashable, Sendable {
    /// The node that runs the import.
    public var node_id: String
    /// Its API.
    @Nullable public var node_url: String?
    /// While the import runs, each key counts as often as it was written.
    public var keys_copied: Int
    /// Null on other nodes than the one that runs the import, as are the fields below.
    @Nullable public var keys_total: Int?
    /// Of the copy.
    @Nullable public var percent: Double?
    /// From the source.
    @Nullable public var bytes_copied: Int?
    /// On average while keys are copied.
    @Nullable public var keys_per_second: Int?
    /// Until all keys are copied.
    @Nullable public var eta_ms: Int64?
    /// Keys that were read, or have changed, and that the cluster does not have yet.
    @Nullable public var keys_behind: Int?
    /// What this cluster does not store. Only the plan of an import names keys.
    @Nullable public var left_out: [String]?
    /// Only of an upload: the keys that had expired, and were not written.
    public var keys_expired: Int?
    /// Only of a running upload: the byte that the node wants next. It goes back to 0 if the
    /// cluster may have lost keys.
    public var next_offset: Int?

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
        next_offset: Int? = nil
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
    }
}

/// The keys of a server, of an RDB file, or of an upload. One of `source`, `sentinel`, `file` and
/// `upload` is needed. `settings` is only for a dry run, which is then planned as if that change
/// had been made.
public struct ImportRequestDocument: Codable, Hashable, Sendable {
    /// `host:port` of a primary, or of any node of a cluster.
    public var source: String?
    /// The sentinels that name the primary.
    public var sentinel: ImportSentinelDocument?
    /// Name of an RDB file in the data directory of the node that gets the request.
    public var file: String?
    /// RDB files that the client sends afterwards.
    public var upload: UploadDocument?
    /// An ACL user of the source. It needs `password`.
    public var username: String?
    /// Of the source. Only in memory, until the import ends: of the node that gets the request, and
    /// of up to four members, which get it over the bus so that the import can go on. Without a
    /// cluster secret the bus is not encrypted.
    public var password: String?
    /// Whether the cluster may have keys already. Such an import fails if the copy would have to
    /// begin anew, unless it is an upload. Left out, it is `false`.
    public var merge: Bool?
    /// Whether to leave out what this cluster does not store. Otherwise the import fails when it
    /// finds something like that. Left out, it is `false`.
    public var partial: Bool?
    /// Whether the source speaks TLS. The certificate of each of its nodes must be for the host in
    /// `source`, for that of a sentinel, or for that node's own.
    public var tls: Bool?
    /// Whether a cache that has no other keys may evict some of those that come. Otherwise keys
    /// that do not fit are a blocker. Left out, it is `false`.
    public var allow_eviction: Bool?
    /// For a dry run: it is planned as if this change had been made.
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
        self.allow_eviction = allow_eviction
        self.settings = settings
    }
}

/// The sentinels that watch the source. The import follows the primary that they name, also through
/// their failovers.
public struct ImportSentinelDocument: Codable, Hashable, Sendable {
    /// `host:port` of each sentinel. No others are asked.
    public var addresses: [String]
    /// Under which they watch the primary.
    public var name: String
    /// An ACL user of the sentinels.
    public var username: String?
    /// Of the sentinels. It is kept like that of the source.
    public var password: String?
    /// Whether the sentinels speak TLS. The certificate of each must be for its host in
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

/// The progress of a key operation. It names no key. The primaries report about once a second.
public struct KeyOperationDocument: Codable, Hashable, Sendable {
    /// Whether an operator has paused it.
    public var is_paused: Bool
    /// The present rate limit of each primary; 0 for none.
    public var keys_per_second: UInt64
    /// Slots whose keys have all been visited. It can fall after a failover.
    public var slots_done: Int
    /// Without the slots that have no owner.
    public var slots_total: Int
    /// Of the slots, or of the database.
    public var percent: Double
    /// Keys that were compared with the pattern.
    public var keys_visited: UInt64
    /// Keys that have matched.
    public var keys_matched: UInt64
    /// Keys that were deleted, or got an expiry. The last second of a primary that dies is missing.
    public var keys_changed: UInt64
    /// Of the keys that have matched.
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

/// The highest feature level that a member's binary knows.
public struct MemberLevelDocument: Codable, Hashable, Sendable {
    /// A node id: 40 hexadecimal digits.
    public var node_id: String
    /// Null when the member did not answer.
    @Nullable public var level: Int?

    package init(node_id: String, level: Int? = nil) {
        self.node_id = node_id
        self.level = level
    }
}

/// A step of the autopilot that changes the members of a shard.
public struct MembershipDocument: Codable, Hashable, Sendable {
    /// What happens to the node.
    public var action: String
    /// The node that joins or leaves the shard.
    public var node_id: String
    /// Its shard.
    public var shard_id: String

    package init(action: String, node_id: String, shard_id: String) {
        self.action = action
        self.node_id = node_id
        self.shard_id = shard_id
    }
}

/// How far an operation that moves slots is.
public struct MigrationDocument: Codable, Hashable, Sendable {
    /// An operator has paused it. `state` stays `running`.
    public var is_paused: Bool
    /// Those in force now.
    public var options: MigrationOptionsDocument
    /// Number of migrations that go first. Null when it is paused or has ended.
    @Nullable public var queue_position: Int?
    /// Of all its moves.
    public var slots_total: Int
    /// Slots that have left their source.
    public var slots_moved: Int
    /// Keys of the slots that have changed hands.
    public var keys_moved: Int
    /// Of the slots.
    public var percent: Double
    /// On average since the start. Null before the first slots have moved.
    @Nullable public var keys_per_second: Int?
    /// Estimated time until the end. Null without an estimate.
    @Nullable public var eta_ms: Int64?
    /// One for each pair of source and target.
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
    /// `securing`: the replicas and the disk of the target get the keys. `ready`: only the cut-over
    /// is missing.
    public var state: String
    /// What was copied again counts again.
    public var bytes_copied: Int64
    /// Over the last second. Null if nothing is copied, or has been for a shorter time.
    @Nullable public var bytes_per_second: Int64?
    /// Memory of the slots that are still to be copied.
    public var bytes_left: Int64
    /// Writes of clients that the target has not been sent.
    public var backlog_bytes: Int64
    /// How often clients had to wait for slots that changed hands.
    public var pauses: Int64
    /// The sum of these waits.
    public var paused_ms: Int64
    /// Connections to the target that have ended too early.
    public var retries: Int64
    /// RFC 3339, by the clock of the answering node.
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

/// Members by health.
public struct NodeCountsDocument: Codable, Hashable, Sendable {
    /// Nodes that answer probes.
    public var alive: Int
    /// Nodes that have missed a probe, and may still refute that.
    public var suspect: Int
    /// Nodes that have not refuted a suspicion in time, or whose end was reported.
    public var dead: Int
    /// Nodes that have announced their stop.
    public var left: Int

    package init(alive: Int, suspect: Int, dead: Int, left: Int) {
        self.alive = alive
        self.suspect = suspect
        self.dead = dead
        self.left = left
    }
}

/// How to reach a node.
public struct NodeTargetDocument: Codable, Hashable, Sendable {
    /// `host:port` for Redis clients; an IPv6 address in brackets.
    public var address: String
    /// Needed only if it is not the port in `address` plus 10,000.
    public var bus_port: Int?

    /// Creates the document. The server validates the values.
    public init(address: String, bus_port: Int? = nil) {
        self.address = address
        self.bus_port = bus_port
    }
}

/// A slot that `CLUSTER SETSLOT` has opened. Each of its keys is at one of two shards.
public struct OpenSlotDocument: Codable, Hashable, Sendable {
    /// From 0 to 16383.
    public var slot: Int
    /// The migration that runs until the slot closes.
    public var operation_id: String
    /// It owns the slot until then.
    public var source_shard_id: String
    /// It has the keys that have moved.
    public var target_shard_id: String
    /// Keys move only to the target while this number stays the same. Null while they return.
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

/// A long action. The log keeps it, so it survives restarts.
public struct OperationDocument: Codable, Hashable, Sendable {
    /// A UUID. Ids sort by the time of creation.
    public var id: String
    /// One of `bootstrap`, `join`, `failover`, `migration`, `rebalance`, `drain`, `import`,
    /// `key_operation`, `membership`, `plan`, `maintenance`, `backup`, `verification`, `restore`.
    public var kind: String
    /// An operation that has ended keeps its state.
    public var state: String
    /// The present step, or the last one.
    public var phase: String
    /// The object of the operation: `cluster:`, `shard:`, `node:`, `address:`, `sentinel:` or
    /// `file:`, and its name.
    public var subject: String
    /// What was asked for. Null if the cluster began it by itself, or the log does not have it.
    @Nullable public var request: OperationRequestDocument?
    /// `rest:` or `resp:` and the client's address, with `USER@` before it unless the user is
    /// `default`. `cluster` for an automatic failover, `autopilot` for a step toward the spec, and
    /// `schedule:NAME` or `archive` for a backup that no client has asked for.
    public var created_by: String
    /// An aim of the autopilot, the most important first. None undoes an earlier one.
    public var goal: String?
    /// Why the autopilot takes this step, as a clause. Like `goal`, it is missing in other
    /// operations.
    public var reason: String?
    /// Time on the clock of the node that received the request.
    public var created_at: String
    /// Null while it runs.
    @Nullable public var ended_at: String?
    /// Revision of the last change to this operation.
    public var revision: UInt64
    /// Why it failed; null unless it did.
    @Nullable public var error: OperationErrorDocument?
    /// What it waits for while it runs, or what it has failed on.
    public var blockers: [BlockerDocument]
    /// True until it has ended.
    public var is_cancellable: Bool
    /// Null unless it moves slots.
    @Nullable public var migration: MigrationDocument?
    /// Null unless it is an import.
    @Nullable public var `import`: ImportDocument?
    /// Missing unless it is a key operation.
    public var key_operation: KeyOperationDocument?
    /// Missing unless it is a maintenance.
    public var maintenance: MaintenanceWindowDocument?
    /// Missing unless it is a backup, a verification or a restore of keys.
    public var archive: ArchiveOperationDocument?
    /// Null until a failover is decided or skipped.
    @Nullable public var failover: FailoverDocument?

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
        key_operation: KeyOperationDocument? = nil,
        maintenance: MaintenanceWindowDocument? = nil,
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
        self.key_operation = key_operation
        self.maintenance = maintenance
        self.archive = archive
        self.failover = failover
    }
}

/// An error that belongs to no request.
public struct OperationErrorDocument: Codable, Hashable, Sendable {
    /// `urn:ember-cluster:problem:` and the code.
    public var type: String
    /// The same for every problem of that code.
    public var title: String
    /// The HTTP status that a request would get for it.
    public var status: Int
    /// This case, in one or two sentences.
    public var detail: String
    /// Stable codes for scripts. `x-ember-problems` lists for each code the status, the title, and
    /// whether repeating the request usually helps.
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

/// A page of operations, the newest first.
public struct OperationListDocument: Codable, Hashable, Sendable {
    /// At most `page_size`.
    public var operations: [OperationDocument]
    /// The `page_token` of the next page; null on the last one.
    @Nullable public var next_page_token: String?

    package init(operations: [OperationDocument], next_page_token: String? = nil) {
        self.operations = operations
        self.next_page_token = next_page_token
    }
}

/// The body of the request that made an operation, under the name of its kind. Nodes and shards
/// have their whole ids. Credentials are left out.
public struct OperationRequestDocument: Codable, Hashable, Sendable {
    /// The body of `POST /v1/cluster/bootstrap`.
    public var bootstrap: BootstrapRequestDocument?
    /// The body of `POST /v1/nodes`.
    public var join: NodeAdditionRequestDocument?
    /// The body of `POST /v1/failovers`.
    public var failover: FailoverRequestDocument?
    /// The body of `POST /v1/migrations`.
    public var migration: MigrationRequestDocument?
    /// The body of `POST /v1/imports`, without credentials.
    public var `import`: ImportRequestDocument?
    /// The body of `POST /v1/rebalances`.
    public var rebalance: RebalanceRequestDocument?
    /// The body of `POST /v1/drains`.
    public var drain: DrainRequestDocument?
    /// The body of `POST /v1/key_operations`.
    public var key_operation: KeyOperationRequestDocument?
    /// The autopilot's requests.
    public var membership: MembershipDocument?
    /// The spec that `POST /v1/cluster/plan` was about.
    public var plan: PlanRequestDocument?
    /// The body of `POST /v1/maintenance_windows`.
    public var maintenance: MaintenanceWindowRequestDocument?
    /// The body of `POST /v1/backups`.
    public var backup: BackupRequestDocument?
    /// The body of `POST /v1/restores`. A restore point and `latest` stand as their time.
    public var restore: RestoreRequestDocument?

    package init(
        bootstrap: BootstrapRequestDocument? = nil,
        join: NodeAdditionRequestDocument? = nil,
        failover: FailoverRequestDocument? = nil,
        migration: MigrationRequestDocument? = nil,
        `import`: ImportRequestDocument? = nil,
        rebalance: RebalanceRequestDocument? = nil,
        drain: DrainRequestDocument? = nil,
        key_operation: KeyOperationRequestDocument? = nil,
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
        self.rebalance = rebalance
        self.drain = drain
        self.key_operation = key_operation
        self.membership = membership
        self.plan = plan
        self.maintenance = maintenance
        self.backup = backup
        self.restore = restore
    }
}

/// An automation of the leader that is paused.
public struct PauseDocument: Codable, Hashable, Sendable {
    /// One of `failover`, `autopilot`.
    public var scope: String
    /// As the operator has written it.
    public var reason: String
    /// `rest:` and the client's address.
    public var created_by: String
    /// RFC 3339, by the clock of the node that took the request.
    public var created_at: String
    /// RFC 3339. The automation resumes by itself then.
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

/// The pauses that are in force, by scope.
public struct PauseListDocument: Codable, Hashable, Sendable {
    /// By scope.
    public var pauses: [PauseDocument]
    /// The `page_token` of the next page; null on the last one.
    @Nullable public var next_page_token: String?

    package init(pauses: [PauseDocument], next_page_token: String? = nil) {
        self.pauses = pauses
        self.next_page_token = next_page_token
    }
}

/// Pause an automation of the leader.
public struct PauseRequestDocument: Codable, Hashable, Sendable {
    /// The reason for the pause, shown to other operators.
    public var reason: String
    /// Within a week.
    public var expires_at: String

    /// Creates the document. The server validates the values.
    public init(reason: String, expires_at: String) {
        self.reason = reason
        self.expires_at = expires_at
    }
}

/// The effect of the change at this revision. The change would be accepted as long as there is no
/// blocker.
public struct PlanDocument: Codable, Hashable, Sendable {
    /// Always `plan`. It tells a plan from the other replies of the same request.
    public private(set) var object: String? = "plan"
    /// Empty if nothing would change.
    public var plan: [PlanStepDocument]
    /// The change would be refused, or fail, with these.
    public var blockers: [BlockerDocument]
    /// Clauses for people. They do not stop the change.
    public var warnings: [String]
    /// Revision of the state that the plan is based on. Send it in `If-Match` to make the change
    /// only if that state is still current.
    public var based_on_revision: UInt64
    /// For a key operation: the keys that match now.
    public var matches: KeyOperationResultDocument?
    /// For a restore of keys: the keys that it would write.
    public var restore: RestorePreviewDocument?
    /// For a change of the spec: the fields that get another value.
    public var changed_fields: [FieldChangeDocument]?

    package init(
        plan: [PlanStepDocument],
        blockers: [BlockerDocument],
        warnings: [String],
        based_on_revision: UInt64,
        matches: KeyOperationResultDocument? = nil,
        restore: RestorePreviewDocument? = nil,
        changed_fields: [FieldChangeDocument]? = nil
    ) {
        self.plan = plan
        self.blockers = blockers
        self.warnings = warnings
        self.based_on_revision = based_on_revision
        self.matches = matches
        self.restore = restore
        self.changed_fields = changed_fields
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

/// One step.
public struct PlanStepDocument: Codable, Hashable, Sendable {
    /// One of `add_node`, `remove_node`, `assign_slots`, `unassign_slots`, `set_voting`,
    /// `raise_feature_level`, `replicate`, `fail_over`, `configure`, `update_node`, `automate`,
    /// `move_slots`, `import_keys`, `visit_keys`, `update_operation`, `cancel_operation`,
    /// `cut_over`, `close_slot`, `acknowledge_failover`, `dismiss_problem`, `transfer_leadership`,
    /// `cancel_join`, `delete_set_aside`, `load_library`, `delete_library`, `put_spec`,
    /// `remove_spec`, `add_replica`, `release_replica`, `hand_over`, `end_maintenance`, `put_user`,
    /// `remove_user`, `add_token`, `remove_token`, `restore_users`, `back_up`, `verify_backup`,
    /// `remove_backup`, `put_backup_schedule`, `remove_backup_schedule`, `add_restore_point`,
    /// `remove_restore_point`, `reset_archive`.
    public var action: String
    /// The changed object: its kind, a colon and its id, such as `node:` and a node id.
    public var subject: String
    /// Empty unless the action is about slots.
    public var slots: [SlotRangeDocument]
    /// In a bootstrap: the primary of a new replica, as `host:port`.
    public var primary_address: String?
    /// In a bootstrap with replicas: the zone of the subject, if it is known. Empty if it has none.
    public var zone: String?
    /// In a step toward the spec whose subject is a node: the shard that it is about.
    public var shard_id: String?
    /// An aim of the autopilot, the most important first. None undoes an earlier one.
    public var goal: String?
    /// In a step toward the spec: why it is taken, as a clause.
    public var reason: String?

    /// Creates the document. The server validates the values.
    public init(
        action: String,
        subject: String,
        slots: [SlotRangeDocument],
        primary_address: String? = nil,
        zone: String? = nil,
        shard_id: String? = nil,
        goal: String? = nil,
        reason: String? = nil
    ) {
        self.action = action
        self.subject = subject
        self.slots = slots
        self.primary_address = primary_address
        self.zone = zone
        self.shard_id = shard_id
        self.goal = goal
        self.reason = reason
    }
}

/// An error (RFC 9457). Empty members are left out.
public struct ProblemDocument: Codable, Hashable, Sendable {
    /// `urn:ember-cluster:problem:` and the code.
    public var type: String
    /// The same for every error of a code.
    public var title: String
    /// The HTTP status.
    public var status: Int
    /// The details of this case.
    public var detail: String
    /// `urn:ember-cluster:request:` and the id of the request, as in `X-Request-Id`.
    public var instance: String
    /// Stable codes for scripts. `x-ember-problems` lists for each code the status, the title, and
    /// whether repeating the request usually helps.
    public var code: String
    /// Whether the same request may succeed later, unchanged.
    public var retryable: Bool
    /// When to try again; also sent as `Retry-After`.
    public var retry_after_ms: Int64?
    /// Topology revision that the refusal is based on.
    public var revision: UInt64?
    /// Base URL of the leader's API.
    public var leader_url: String?
    /// The errors in the fields and parameters of the request.
    public var errors: [FieldErrorDocument]?
    /// What prevents the request.
    public var blockers: [BlockerDocument]?
    /// The operation that has failed or was cancelled, with status 424.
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

/// A request that carries out a step of a remedy, or shows more of the cause. `HOST:PORT` in it
/// stands for the address of a new node.
public struct RemedyRequestDocument: Codable, Hashable, Sendable {
    /// The HTTP method.
    public var method: String
    /// The path with its query.
    public var path: String
    /// JSON text. Missing if the request has no body.
    public var body: String?
    /// The node that must get the request. Missing if any will do.
    public var node_id: String?

    package init(method: String, path: String, body: String? = nil, node_id: String? = nil) {
        self.method = method
        self.path = path
        self.body = body
        self.node_id = node_id
    }
}

/// The keys that a restore would write.
public struct RestorePreviewDocument: Codable, Hashable, Sendable {
    /// The moment that is restored. For a backup alone, its start.
    public var at: String
    /// The backup that is read.
    public var backup_id: String
    /// Whether all slots were counted. Otherwise there are more keys.
    public var is_complete: Bool
    /// Slots whose keys are all counted.
    public var slots_counted: Int
    /// Keys that match the pattern.
    public var key_count: Int
    /// Those that the cluster does not have.
    public var keys_created: Int
    /// Those that would overwrite a key of the cluster.
    public var keys_replaced: Int
    /// Those for which the cluster keeps its own key.
    public var keys_kept: Int
    /// Those whose time has passed since.
    public var keys_expired: Int
    /// Of the names and values of `key_count`.
    public var byte_count: Int
    /// The things that it brings beside the keys. Missing if there is none.
    public var with: [String]?
    /// For `latest-per-shard`: the time of each shard, the oldest first. `at` is then that of the
    /// newest.
    public var shards: [RestoredShardDocument]?

    package init(
        at: String,
        backup_id: String,
        is_complete: Bool,
        slots_counted: Int,
        key_count: Int = 0,
        keys_created: Int = 0,
        keys_replaced: Int = 0,
        keys_kept: Int = 0,
        keys_expired: Int = 0,
        byte_count: Int = 0,
        with: [String]? = nil,
        shards: [RestoredShardDocument]? = nil
    ) {
        self.at = at
        self.backup_id = backup_id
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

/// The time of the keys that one shard of the archive brings to a restore.
public struct RestoredShardDocument: Codable, Hashable, Sendable {
    /// In the cluster that has written the archive.
    public var shard_id: String
    /// The slots that it had then.
    public var slots: [SlotRangeDocument]
    /// Its keys are restored as they were at this time.
    public var at: String

    package init(shard_id: String, slots: [SlotRangeDocument], at: String) {
        self.shard_id = shard_id
        self.slots = slots
        self.at = at
    }
}

/// The slots that one shard gives to another.
public struct SlotMoveDocument: Codable, Hashable, Sendable {
    /// The shard that gives the slots.
    public var source_shard_id: String
    /// The shard that gets the slots.
    public var target_shard_id: String
    /// The slots that the source still owns.
    public var remaining_slots: [SlotRangeDocument]
    /// Live progress of the source. Only `GET /v1/operations/{id}` asks for it. Null after its end,
    /// and if the source does not answer.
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

/// The shape that the cluster should have. It has counts and rules, and never says who is a
/// primary. A reply has all fields. In a request, one that is left out gets its default.
public struct SpecDocument: Codable, Hashable, Sendable {
    /// The number of shards with slots. Null, the default: as many as there are.
    @Nullable public var shards: Int?
    /// The replicas of each shard with slots. If writes need a replica (`sync`), each shard keeps
    /// at least one.
    public var replicas_per_shard: Int
    /// What the members of a shard should not share. Default `zone`.
    public var failure_domain: String?
    /// A shard has its primary in one of these zones if it can. No name stands twice. Empty, the
    /// default: in any.
    public var preferred_zones: [String]?
    /// How long a node may be down before it is replaced. Default 60 s.
    public var repair_wait_ms: Int64?
    /// How long primaries and slots stay where an operator has moved them. Default 1 h.
    public var hold_ms: Int64?
    /// When slots move because of their load.
    public var balance: SpecBalanceDocument?
    /// The cluster's response to a difference.
    public var modes: SpecModesDocument?

    /// Creates the document. The server validates the values.
    public init(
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

/// When slots move because of their load.
public struct SpecBalanceDocument: Codable, Hashable, Sendable {
    /// The processor time of their commands, or the memory of their keys. Default `cpu`.
    public var measure: String?
    /// Slots move when a shard's load is so many percent above the mean. Default 10.
    public var threshold_percent: Int?
    /// How long the load is watched before a slot moves. Default 5 min.
    public var window_ms: Int64?

    /// Creates the document. The server validates the values.
    public init(measure: String? = nil, threshold_percent: Int? = nil, window_ms: Int64? = nil) {
        self.measure = measure
        self.threshold_percent = threshold_percent
        self.window_ms = window_ms
    }
}

/// Why a difference has no step, or why steps do not start.
public struct SpecBlockerDocument: Codable, Hashable, Sendable {
    /// `waiting` passes by itself. The others need an operator.
    public var code: String
    /// An aim of the autopilot, the most important first. None undoes an earlier one.
    public var goal: String
    /// `cluster:`, `shard:`, `node:` or `slot:`, and its id.
    public var subject: String
    /// A clause that says what is missing.
    public var message: String

    package init(code: String, goal: String, subject: String, message: String) {
        self.code = code
        self.goal = goal
        self.subject = subject
        self.message = message
    }
}

/// One way in which the cluster is not as its spec says.
public struct SpecDifferenceDocument: Codable, Hashable, Sendable {
    /// An aim of the autopilot, the most important first. None undoes an earlier one.
    public var goal: String
    /// `cluster:`, `shard:`, `node:` or `slot:`, and its id.
    public var subject: String
    /// A clause for people.
    public var message: String

    package init(goal: String, subject: String, message: String) {
        self.goal = goal
        self.subject = subject
        self.message = message
    }
}

/// A primary or slots that the autopilot leaves for `hold_ms` where an operator has put them.
public struct SpecHoldDocument: Codable, Hashable, Sendable {
    /// The failover or the migration of the operator.
    public var operation_id: String
    /// The shard whose primary stays. Missing if slots stay.
    public var shard_id: String?
    /// Missing unless slots stay.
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

/// The mode of each part of the spec. `shape` is for copies, failure domains and the number of
/// shards. By default `shape` and `primaries` are `auto`, and `load` is `advise`.
public struct SpecModesDocument: Codable, Hashable, Sendable {
    /// What the cluster does about a difference: nothing; show the steps, and take them when the
    /// plan is applied; or take them by itself.
    public var shape: String?
    /// What the cluster does about a difference: nothing; show the steps, and take them when the
    /// plan is applied; or take them by itself.
    public var primaries: String?
    /// What the cluster does about a difference: nothing; show the steps, and take them when the
    /// plan is applied; or take them by itself.
    public var load: String?

    /// Creates the document. The server validates the values.
    public init(shape: String? = nil, primaries: String? = nil, load: String? = nil) {
        self.shape = shape
        self.primaries = primaries
        self.load = load
    }
}

/// How the cluster differs from its spec, the steps that follow, and what blocks the rest.
public struct SpecPlanDocument: Codable, Hashable, Sendable {
    /// Whether no difference is left that somebody has to act on. Advice about primaries and load
    /// does not count, nor does a hot slot.
    public var is_converged: Bool
    /// By goal, the most important first.
    public var differences: [SpecDifferenceDocument]
    /// In the order in which they are taken.
    public var steps: [SpecStepDocument]
    /// Why a difference has no step, or why steps do not start.
    public var blockers: [SpecBlockerDocument]
    /// The primaries and slots that stay where an operator has put them. They make no difference.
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

/// One step toward the spec. It becomes an operation.
public struct SpecStepDocument: Codable, Hashable, Sendable {
    /// An aim of the autopilot, the most important first. None undoes an earlier one.
    public var goal: String
    /// A spare becomes a replica; a replica becomes a spare; a lost member leaves the cluster; a
    /// replica becomes the primary; or slots move.
    public var action: String
    /// The node that joins or leaves the shard, or becomes its primary. Missing if slots move.
    public var node_id: String?
    /// If slots move: their target, and missing if they have several. A step that is not ready may
    /// name a shard that will get another id.
    public var shard_id: String?
    /// Missing unless slots move.
    public var slot_count: Int?
    /// A clause for people.
    public var reason: String
    /// Whether it can start now. Others wait for earlier steps, for operations or for a blocker.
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

/// One member as a target of Prometheus.
public struct TargetGroupDocument: Codable, Hashable, Sendable {
    /// `host:port` of its API.
    public var targets: [String]
    /// `__scheme__` is `https` if the node has a port with TLS, and otherwise `http`. The other
    /// names are `__meta_ember_` with `cluster_id`, `node_id`, `address` (for Redis clients),
    /// `shard_id`, `role` and `zone`. Prometheus drops them unless `relabel_configs` copies them.
    public var labels: [String: String]

    package init(targets: [String], labels: [String: String]) {
        self.targets = targets
        self.labels = labels
    }
}

/// Nodes, shards and slots at one revision.
public struct TopologyDocument: Codable, Hashable, Sendable {
    /// 40 hexadecimal digits, drawn when the cluster was founded.
    public var cluster_id: String
    /// Log index of the last change of nodes, shards or slots.
    public var revision: UInt64
    /// The Raft leader; null while none is known here.
    @Nullable public var leader_id: String?
    /// Whatever their health.
    public var nodes: [TopologyNodeDocument]
    /// Shards without slots too.
    public var shards: [ShardDocument]
    /// Slots that a shard owns, of 16,384.
    public var slots_assigned: Int
    /// Ascending; empty when every slot has an owner.
    public var unassigned_slots: [SlotRangeDocument]
    /// Slots whose keys move one by one. Absent when there are none.
    public var open_slots: [OpenSlotDocument]?

    package init(
        cluster_id: String,
        revision: UInt64,
        leader_id: String? = nil,
        nodes: [TopologyNodeDocument],
        shards: [ShardDocument],
        slots_assigned: Int,
        unassigned_slots: [SlotRangeDocument],
        open_slots: [OpenSlotDocument]? = nil
    ) {
        self.cluster_id = cluster_id
        self.revision = revision
        self.leader_id = leader_id
        self.nodes = nodes
        self.shards = shards
        self.slots_assigned = slots_assigned
        self.unassigned_slots = unassigned_slots
        self.open_slots = open_slots
    }
}

/// A member, with its health as the answering node sees it.
public struct TopologyNodeDocument: Codable, Hashable, Sendable {
    /// 40 hexadecimal digits, as in `CLUSTER MYID`.
    public var id: String
    /// The name or IP address that the node announces.
    public var host: String
    /// Redis clients.
    public var resp_port: UInt16
    /// This API.
    public var http_port: UInt16
    /// Redis clients with TLS; the same as `resp_port` if there is no plain one. Absent without
    /// TLS.
    public var resp_tls_port: UInt16?
    /// This API with TLS; the same as `http_port` if there is no plain one. Absent without TLS.
    public var http_tls_port: UInt16?
    /// Gossip and Raft.
    public var bus_port: UInt16
    /// A shard id: 40 hexadecimal digits.
    public var shard_id: String
    /// A spare has no slots and no replicas, and no migration is bringing it slots. Its `shard_id`
    /// names an empty shard of its own.
    public var role: String
    /// As gossip sees it from the node that answers.
    public var health: String
    /// Log index of the last change to this record.
    public var revision: UInt64

    package init(
        id: String,
        host: String,
        resp_port: UInt16,
        http_port: UInt16,
        resp_tls_port: UInt16? = nil,
        http_tls_port: UInt16? = nil,
        bus_port: UInt16,
        shard_id: String,
        role: String,
        health: String,
        revision: UInt64
    ) {
        self.id = id
        self.host = host
        self.resp_port = resp_port
        self.http_port = http_port
        self.resp_tls_port = resp_tls_port
        self.http_tls_port = http_tls_port
        self.bus_port = bus_port
        self.shard_id = shard_id
        self.role = role
        self.health = health
        self.revision = revision
    }
}

/// RDB files that the client sends one after the other, with `PUT /v1/imports/{id}/data`.
public struct UploadDocument: Codable, Hashable, Sendable {
    /// Equal uploads must have the same bytes.
    public var name: String
    /// Of all files together.
    public var byte_count: Int
    /// Of all files together, with the keys that have expired and those of other slots. The import
    /// fails if the files have another number.
    public var key_count: Int
    /// Only the keys of these slots are taken, and only these slots must be empty. Left out: all
    /// slots.
    public var slots: [SlotRangeInput]?
    /// For each slot, the memory that its keys need. It is compared with the `maxmemory` of the
    /// primaries. Left out: equal shares of `byte_count`.
    public var slot_byte_counts: [UInt64]?
    /// The part of `slot_byte_counts` that keys without an expiry time need. A `volatile` policy
    /// does not evict these keys, so they must fit even with `allow_eviction`. Left out: no key has
    /// an expiry time.
    public var slot_persistent_byte_counts: [UInt64]?
    /// The backup that the files belong to. Left out: the upload ends no finding `slots_emptied`.
    public var origin: UploadOriginDocument?
    /// A key that the cluster has already stays as it is, and counts as copied. Left out: it is
    /// overwritten.
    public var keep_existing: Bool?

    /// Creates the document. The server validates the values.
    public init(
        name: String,
        byte_count: Int,
        key_count: Int,
        slots: [SlotRangeInput]? = nil,
        slot_byte_counts: [UInt64]? = nil,
        slot_persistent_byte_counts: [UInt64]? = nil,
        origin: UploadOriginDocument? = nil,
        keep_existing: Bool? = nil
    ) {
        self.name = name
        self.byte_count = byte_count
        self.key_count = key_count
        self.slots = slots
        self.slot_byte_counts = slot_byte_counts
        self.slot_persistent_byte_counts = slot_persistent_byte_counts
        self.origin = origin
        self.keep_existing = keep_existing
    }
}

/// The backup that the files of an upload belong to. An upload ends the finding `slots_emptied`
/// only if it is a backup of this cluster that was finished before the loss.
public struct UploadOriginDocument: Codable, Hashable, Sendable {
    /// The cluster whose keys the backup has.
    public var cluster_id: String
    /// When the backup was finished.
    public var ended_at: String
    /// The slots of which the files have all keys. It is empty if the client has filtered the keys.
    public var complete_slots: [SlotRangeInput]

    /// Creates the document. The server validates the values.
    public init(cluster_id: String, ended_at: String, complete_slots: [SlotRangeInput]) {
        self.cluster_id = cluster_id
        self.ended_at = ended_at
        self.complete_slots = complete_slots
    }
}
