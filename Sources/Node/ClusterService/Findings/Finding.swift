/// Something in the cluster that an operator should know or fix.
package struct Finding: Hashable, Sendable {
    /// How serious a finding is. The cases are ordered from most to least severe.
    package enum Severity: String, CaseIterable, Sendable {
        /// Clients are affected now, or will be without further warning.
        case critical
        /// Clients are being served, but that may end with the next failure, or if you wait too
        /// long.
        case warning
        /// The situation may be intended, or may resolve by itself.
        case info

        /// The position in the order of severity, where 0 is the most severe.
        package var rank: Int { Self.allCases.firstIndex(of: self) ?? 0 }
    }

    /// The kinds of finding. The docstrings of the cases are copied into
    /// `deploy/docs/reference/findings.md`.
    package enum Code: String, CaseIterable, Sendable {
        /// The node that you asked knows of no Raft leader. Without a leader, the cluster cannot
        /// make changes, and primaries stop serving when their leases expire.
        case noLeader = "no_leader"
        /// Two nodes act as the cluster's leader, each with a separate Raft log (split brain).
        case secondLeader = "second_leader"
        /// A node that was started with `--founders` is waiting for those nodes, or for its role to
        /// be assigned. This is only a warning if the cluster already has slots.
        case notFormed = "not_formed"
        /// Some slots belong to no shard, so commands on their keys fail.
        case slotsUnassigned = "slots_unassigned"
        /// A shard is not serving its slots, for example because its primary is down. This is only
        /// a warning while the failure is suspected but not confirmed.
        case slotsUnserved = "slots_unserved"
        /// An operation has closed slots to clients. The finding ends when a restore of these slots
        /// succeeds, or when an admin opens them. Its severity is `info` while an import runs, and
        /// during and after the cutover of an export. It is a warning after an import that has not
        /// succeeded.
        case slotsClosed = "slots_closed"
        /// A shard refuses writes, because its disk or its memory is full, or because no replica is
        /// in sync. It serves reads of the keys that it knows to be durable. After a failover or
        /// restart, that may be none until a replica returns.
        case writesRefused = "writes_refused"
        /// A node refuses new Redis connections, because it has reached `maxclients` or has no file
        /// descriptors left. Its check `connections` fails. The finding ends 15 seconds after the
        /// node accepts connections again.
        case clientsRejected = "clients_rejected"
        /// Automatic failover is temporarily suspended for a shard, because the shard has failed
        /// over too often.
        case failoverBlocked = "failover_blocked"
        /// A node is dead, is suspected to be dead, or has been stopped. The severity is `info` if
        /// the node is in a maintenance window.
        case nodeDown = "node_down"
        /// A node is running but cannot do its job, because of its disk, its CPU or its network, or
        /// because it cannot stay in sync. The evidence shows the cause and the measured value.
        case nodeImpaired = "node_impaired"
        /// For at least 15 seconds, more than 1 % of the requests to a node have waited longer than
        /// `slow_latency_ms`. The evidence names the causes that the node has measured. The finding
        /// ends 30 seconds after the delays stop, or up to 100 seconds after stalls that came at
        /// long intervals.
        case nodeSlow = "node_slow"
        /// Two nodes are running, but can reach each other only through a third node. The evidence
        /// names the most important broken links, and what each of them prevents.
        case linkCut = "link_cut"
        /// The autopilot has removed a lost node, and either no new node has replaced it, or its
        /// zone has no nodes left. The finding ends when a replacement joins, or when you remove
        /// the lost node permanently.
        case nodeMissing = "node_missing"
        /// More than two thirds of the nodes of a zone, or all nodes of a host, are down. This is
        /// reported only for a zone or host with more than one node. A zone's finding lists the
        /// consequences as `facts`, and is critical while a shard is unavailable or refuses writes
        /// because of it.
        case domainDown = "domain_down"
        /// Nodes in a granted maintenance window are down or are catching up.
        case underMaintenance = "under_maintenance"
        /// A maintenance window has expired within the last day, and some of its nodes have not
        /// come back.
        case maintenanceExpired = "maintenance_expired"
        /// If one more voter fails, the cluster loses its quorum and has no leader.
        case lowFailureTolerance = "low_failure_tolerance"
        /// One zone or host has half of the Raft votes or more, although the nodes allow a better
        /// spread. The leader normally moves the votes within seconds.
        case votersConcentrated = "voters_concentrated"
        /// A shard has fewer replicas than the spec requires. Without a spec, the shard is compared
        /// with the number of replicas that most shards with slots have.
        case replicasMissing = "replicas_missing"
        /// A shard that owns slots has no replica that could take over if its primary failed. If
        /// the spec asks for no replicas, this is reported once for the whole cluster, as `info`.
        case noPromotableReplica = "no_promotable_replica"
        /// A replica is not in sync with its primary.
        case replicaBehind = "replica_behind"
        /// A shard's primary and all its replicas are on one host, although the cluster has other
        /// hosts.
        case copiesOnOneHost = "copies_on_one_host"
        /// A replica is in the same zone as its primary. The severity is `info` if the shard also
        /// has a replica in another zone. This is not reported if a spec controls the placement of
        /// replicas.
        case replicaInPrimaryZone = "replica_in_primary_zone"
        /// The cluster needs your help to reach its spec. Either it lacks nodes, failure domains or
        /// capacity, or too many nodes are down, a step has failed, or the autopilot is paused. The
        /// severity is `info` if the cluster only lacks a second host.
        case specBlocked = "spec_blocked"
        /// The autopilot is waiting for you to approve its next steps, because their mode is
        /// `advise`. The severity is `info` if the steps only move primaries or balance load.
        case stepsAdvised = "steps_advised"
        /// A slot is being moved key by key, so its keys are split between two shards. The severity
        /// is `info` for the first ten minutes.
        case openSlot = "open_slot"
        /// A restore has failed or was cancelled within the last day, and has not been repeated.
        /// Keys may be missing.
        case restoreUnfinished = "restore_unfinished"
        /// An export has stopped writing, because the cluster took no writes for six seconds, or
        /// because the export could not tell. Clients may have gone back to its target. The finding
        /// ends when an admin resumes or cancels the export.
        case exportHalted = "export_halted"
        /// For 15 seconds, the target of an export has been down, or has taken none of the waiting
        /// keys. The finding also appears if the target refuses some keys and the lag is over a
        /// minute, and for a halt that the cluster cannot record. It ends when the export advances.
        case exportStalled = "export_stalled"
        /// The latest export has failed, so its target is no longer kept current. The finding ends
        /// when another export starts, when an admin dismisses the finding, or after a day.
        case exportFailed = "export_failed"
        /// Archiving has stopped, because the manifests in the archive are not those that the
        /// cluster expects. Either a copy of the cluster writes to the same location, or the
        /// location was changed.
        case archiveDiverged = "archive_diverged"
        /// A node cannot use the archive's bucket or directory. Clients can still write.
        case archiveUnavailable = "archive_unavailable"
        /// The latest time that you can restore is more than a minute ago, or there has been no
        /// restorable window for ten minutes. If `archive_interval_ms` is above its default, the
        /// limit of one minute is extended accordingly.
        case archiveBehind = "archive_behind"
        /// An object in the archive is missing or unreadable, so you cannot restore the times that
        /// depend on it. The finding ends when the object is back or has expired, or with the next
        /// manual or scheduled backup.
        case archiveDamaged = "archive_damaged"
        /// The leader has repeatedly failed to check, merge or delete objects in the archive.
        case archiveMaintenanceFailed = "archive_maintenance_failed"
        /// A backup or a verification has failed, or a restore has found a damaged object. The
        /// finding ends with the next successful backup. If the cause was damage, that must be a
        /// manual or scheduled backup.
        case backupFailed = "backup_failed"
        /// A scheduled backup has been due for 15 minutes, and cannot start or continue.
        case backupOverdue = "backup_overdue"
        /// `FLUSHALL` or `FLUSHDB` has deleted keys in a cluster that has an archive. The finding
        /// ends when a restore has undone the flush, when an admin dismisses the finding, or after
        /// a day.
        case keysFlushed = "keys_flushed"
        /// Slots were assigned to another shard without their keys, in a cluster that has an
        /// archive, or has had an import from a server or an export. After such a copy, slots that
        /// were recovered empty count too. The finding ends when all these slots have been restored
        /// to an earlier time, or when an admin dismisses the finding. At feature level 7, and for
        /// slots that were recovered empty, it also ends after a day.
        case slotsEmptied = "slots_emptied"
        /// A shard has lost its keys because its new primary started empty, for example after a
        /// restart with `--persistence none` when no replica could take over. The finding ends when
        /// the slots have been restored to an earlier time, when an admin dismisses the finding, or
        /// after a day. It outlasts that day if the latest export began earlier, and has failed or
        /// is halted.
        case shardRestartedEmpty = "shard_restarted_empty"
        /// A failover or a restart has lost acknowledged writes of a shard, or may have. That can
        /// happen with `async` durability, after a power failure without fsync, and in an `unsafe`
        /// failover. Only the latest loss of each shard is shown. The finding ends when an admin
        /// dismisses it, or after a day.
        case writeLoss = "write_loss"
        /// A node has saved keys or writes to recovery files, because they may exist on no other
        /// node. The finding ends when you delete the entry. At most four entries are shown for
        /// each node. The finding also appears while a full or failing disk prevents a node from
        /// saving orphaned keys.
        case dataSetAside = "data_set_aside"
        /// Durability is `sync`, but a node runs with `--persistence everysec` or `none`, so a
        /// power failure can lose acknowledged writes. If all nodes have the same option, this is
        /// reported once for the whole cluster, as `info`.
        case fsyncDisabled = "fsync_disabled"
        /// Automatic failover is turned off in the cluster's settings.
        case failoverDisabled = "failover_disabled"
        /// An operator has paused automatic failover.
        case failoverPaused = "failover_paused"
        /// The node that you asked is in the process of joining another cluster.
        case joining
        /// A node is running out of disk space, so its check `disk_space` fails.
        case diskNearlyFull = "disk_nearly_full"
        /// A node's keys take up 98 % of `--max-memory`, so its check `memory` fails.
        case memoryNearlyFull = "memory_nearly_full"
        /// New TLS connections to a node fail, as does its check `certificate_accepted`. The node's
        /// certificate or one of its issuers may have expired or not be valid yet. The certificate
        /// may also not cover the announced host, not be meant for servers, or have a weak key.
        /// Another cause is that none of the CAs for client certificates is valid.
        case certificateRejected = "certificate_rejected"
        /// A node's certificate expires soon, a certificate that clients do not need has expired,
        /// or the node has refused a renewed certificate. The node's check `certificate` fails.
        case certificateExpiring = "certificate_expiring"
        /// Some nodes have a plaintext port or a TLS port that other nodes lack. Clients cannot
        /// connect when they are redirected to a node without their kind of port.
        case mixedTLS = "mixed_tls"
        /// Several live nodes announce the same address to Redis clients, so redirects and Sentinel
        /// send clients to the wrong node.
        case clientAddressShared = "client_address_shared"
        /// Some nodes accept clients without authentication, and are listening on more than the
        /// loopback interface.
        case noCredentials = "no_credentials"
        /// One of a node's readiness checks (`/readyz`) has been failing for five seconds, and no
        /// more specific finding covers that check.
        case nodeCheckFailed = "node_check_failed"
        /// The cluster's `lease_ms` is less than three times a node's election timeout. If the
        /// leader fails, all shards may stop serving until a new leader is elected.
        case leaseTooShort = "lease_too_short"
        /// Three times within ten minutes, a node has stalled, or has waited for its lease to be
        /// renewed, for more than half of the lease. Slightly longer delays would cause unnecessary
        /// failovers.
        case leaseAtRisk = "lease_at_risk"
        /// Several nodes are stalling or lack CPU time, so the cluster has raised the lease above
        /// `lease_ms`. Until the lease returns to normal, a failover from a lost machine takes
        /// longer.
        case leaseRaised = "lease_raised"
        /// A node's clock differs by more than a second from the median of all nodes' clocks. This
        /// matters because the clocks determine when keys and tokens expire.
        case clockSkew = "clock_skew"
        /// The nodes run different releases of ember-cluster.
        case mixedVersions = "mixed_versions"
        /// Some running nodes have not sent their status reports, so their findings are missing
        /// from the list.
        case reportsMissing = "reports_missing"

        /// Whether detecting this kind of finding requires the status reports of the other nodes.
        var needsReports: Bool {
            [
                .diskNearlyFull, .memoryNearlyFull, .certificateExpiring, .noCredentials,
                .nodeCheckFailed, .mixedVersions, .reportsMissing, .leaseTooShort, .leaseAtRisk,
                .dataSetAside, .certificateRejected, .clientsRejected, .fsyncDisabled,
                .exportStalled,
            ].contains(self)
        }

        /// Whether the finding is about a past loss or failure, which an admin may accept. Each
        /// needs a subject of its own, because the log remembers the dismissed subjects.
        var isDismissible: Bool {
            [
                .keysFlushed, .slotsEmptied, .shardRestartedEmpty, .writeLoss, .restoreUnfinished,
                .exportFailed,
            ].contains(self)
        }

        /// The severity of most findings with this code.
        package var severity: Severity {
            switch self {
            case .noLeader, .secondLeader, .slotsUnassigned, .slotsUnserved, .writesRefused,
                .failoverBlocked, .notFormed, .certificateRejected, .clientsRejected,
                .archiveDiverged, .slotsClosed, .nodeSlow, .clientAddressShared:
                .critical
            case .nodeDown, .restoreUnfinished, .lowFailureTolerance, .noPromotableReplica,
                .replicaBehind, .replicasMissing, .mixedTLS, .nodeImpaired, .specBlocked,
                .stepsAdvised, .nodeMissing, .linkCut, .copiesOnOneHost, .votersConcentrated,
                .replicaInPrimaryZone, .openSlot, .failoverDisabled, .diskNearlyFull,
                .memoryNearlyFull, .certificateExpiring, .noCredentials, .nodeCheckFailed,
                .clockSkew, .leaseTooShort, .leaseAtRisk, .leaseRaised, .domainDown,
                .maintenanceExpired, .fsyncDisabled,
                .archiveUnavailable, .archiveBehind, .archiveDamaged, .archiveMaintenanceFailed,
                .backupFailed, .backupOverdue, .keysFlushed, .slotsEmptied, .shardRestartedEmpty,
                .exportHalted, .exportStalled, .exportFailed, .writeLoss, .dataSetAside:
                .warning
            case .failoverPaused, .joining, .mixedVersions, .reportsMissing, .underMaintenance:
                .info
            }
        }
    }

    package let code: Code
    package var severity: Severity
    /// The affected object, as its kind and its id: `shard:ID`. The other kinds are `cluster`,
    /// `node`, `slot`, `schedule`, `operation`, `flush`, `loss` and `restart`.
    package let subject: String
    /// An id that is the same on every node, for as long as the finding lasts.
    package var id: String
    /// When the finding began, in wall-clock milliseconds since 1970. If nothing has recorded that,
    /// it is nil until ``FindingHistory`` fills it in.
    package var since: Int64?
    /// What was observed, worded so that it can be embedded in a sentence.
    package internal(set) var evidence: String
    /// The consequences, one in each entry, worded like ``evidence``. A finding that has them sums
    /// up the findings that are merged into it, so their text is not added to its evidence.
    package internal(set) var facts: [String] = []
    /// What the operator should do, worded so that it can be embedded in a sentence.
    package let remedy: String
    /// Commands that carry out the remedy. If no command can, they show more about the cause.
    package internal(set) var commands: Commands
    /// The ids of the findings that this one may be merged into; see ``part(of:adding:)``.
    var wholeIDs: [String] = []
    var clause: String?

    init(
        _ code: Code, of subject: String, since: Int64? = nil, _ evidence: String, remedy: String,
        _ commands: Commands = .empty
    ) {
        self.code = code
        severity = code.severity
        self.subject = subject
        id = Self.id(of: code, subject)
        self.since = since
        self.evidence = evidence
        self.remedy = remedy
        self.commands = commands
    }

    static func id(of code: Code, _ subject: String) -> String { "\(code.rawValue):\(subject)" }

    func lowered(to severity: Severity, if condition: Bool) -> Finding {
        var finding = self
        if condition { finding.severity = severity }
        return finding
    }
}
