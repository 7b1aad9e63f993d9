package import EmberCluster

/// Something in the cluster that an operator should know or fix.
package struct Finding: Hashable, Sendable {
    /// How serious a finding is. The cases are ordered from most to least severe.
    package enum Severity: String, CaseIterable, Sendable {
        /// Clients are affected now, or will be without further warning.
        case critical
        /// Clients are served, but the next failure or some more time may end that.
        case warning
        /// It may be intended, or pass by itself.
        case info

        /// 0 for the worst.
        package var rank: Int { Self.allCases.firstIndex(of: self) ?? 0 }
    }

    /// The docstrings are the text of `deploy/docs/reference/findings.md`.
    package enum Code: String, CaseIterable, Sendable {
        /// The answering node knows no leader. Nothing can be decided, and leases run out.
        case noLeader = "no_leader"
        /// Two nodes lead the cluster, each with a log of its own.
        case secondLeader = "second_leader"
        /// A node with `--founders` waits for them, or for its role. Only a warning in a cluster
        /// that has slots.
        case notFormed = "not_formed"
        /// Some slots have no owner. Commands on their keys fail.
        case slotsUnassigned = "slots_unassigned"
        /// A shard does not serve its slots. Only a warning while that is a suspicion.
        case slotsUnserved = "slots_unserved"
        /// An operation has closed slots to clients. It ends when a restore of these slots has
        /// succeeded, or when an admin opens them. Only `info` while an import runs, and during and
        /// after the cutover of an export. Only a warning after an import that has not succeeded.
        case slotsClosed = "slots_closed"
        /// A shard serves reads only, because its disk or its memory is full, or no replica is in
        /// sync.
        case writesRefused = "writes_refused"
        /// The check `connections` of a node fails: the node refuses new Redis clients, because it
        /// has reached `maxclients` or has no file descriptors left. It ends 15 seconds after the
        /// node accepts clients again.
        case clientsRejected = "clients_rejected"
        /// A shard has had too many failovers, and gets no other by itself for a time.
        case failoverBlocked = "failover_blocked"
        /// A member is suspect or dead, or has been stopped. Only `info` under a maintenance.
        case nodeDown = "node_down"
        /// A member is alive but cannot do its job, because of its disk, its CPU or its network, or
        /// because it cannot stay in sync. The evidence has the cause and the measured value.
        case nodeImpaired = "node_impaired"
        /// More than 1 % of the requests to a node have waited longer than `slow_latency_ms`, for
        /// at least 15 seconds. The evidence names the causes that the node has measured. It ends
        /// 30 seconds after the waits, or up to 100 seconds after stalls with long pauses.
        case nodeSlow = "node_slow"
        /// Two members are alive, but reach each other only through a third one. The evidence names
        /// the most important of these links, and what each of them prevents.
        case linkCut = "link_cut"
        /// The autopilot has removed a lost node, and no new node has taken its place, or its zone
        /// has no node left. It ends when one joins, or when you remove the lost node for good.
        case nodeMissing = "node_missing"
        /// All nodes of a zone or a host are down, and it has more than one.
        case domainDown = "domain_down"
        /// Nodes are down or catching up, as a granted maintenance allows.
        case underMaintenance = "under_maintenance"
        /// A maintenance has expired within the last day, and some of its nodes have not come back.
        case maintenanceExpired = "maintenance_expired"
        /// One more lost voter would leave the cluster without a leader.
        case lowFailureTolerance = "low_failure_tolerance"
        /// A shard has fewer replicas than the spec says, or else than most shards with slots.
        case replicasMissing = "replicas_missing"
        /// No replica could take over a shard that has slots. A spec without replicas makes it one
        /// `info` for the cluster.
        case noPromotableReplica = "no_promotable_replica"
        /// A replica is not in sync with its primary.
        case replicaBehind = "replica_behind"
        /// All copies of a shard are on one host, although the cluster has other hosts.
        case copiesOnOneHost = "copies_on_one_host"
        /// A replica is in the zone of its primary. Only `info` if the shard also has a replica in
        /// another zone. Not reported where a spec decides on the members.
        case replicaInPrimaryZone = "replica_in_primary_zone"
        /// The cluster cannot reach its spec without an operator: it lacks nodes, failure domains
        /// or room, too many nodes are down, a step has failed, or the autopilot is paused.
        /// Only `info` if it merely lacks a second host.
        case specBlocked = "spec_blocked"
        /// Steps towards the spec wait for an operator, because their mode is `advise`. Only `info`
        /// if they concern primaries or load.
        case stepsAdvised = "steps_advised"
        /// The keys of a slot are split between two shards. Only `info` for the first ten minutes.
        case openSlot = "open_slot"
        /// A restore has failed or was cancelled within the last day, and has not been repeated.
        /// Keys may be missing.
        case restoreUnfinished = "restore_unfinished"
        /// The location of the archive has other manifests than the cluster knows, so nothing is
        /// archived. A copy of the cluster writes there, or the location was changed.
        case archiveDiverged = "archive_diverged"
        /// A node cannot use the location of the archive. Clients can still write.
        case archiveUnavailable = "archive_unavailable"
        /// The end of the restorable window is more than a minute old, or there has been no window
        /// for ten minutes. An `archive_interval_ms` above the default is added to the minute.
        case archiveBehind = "archive_behind"
        /// An object of the archive is missing or cannot be read. The times that need it have left
        /// the restorable window. It ends when the object is back or has expired, or with the next
        /// backup on request or by a schedule.
        case archiveDamaged = "archive_damaged"
        /// The leader keeps failing to check, merge or delete objects of the archive.
        case archiveMaintenanceFailed = "archive_maintenance_failed"
        /// A backup or a verification has failed, or a restore has met a damaged object. A later
        /// backup ends it; after damage, only one on request or by a schedule.
        case backupFailed = "backup_failed"
        /// The backup of a schedule has been due for 15 minutes, and cannot start or go on.
        case backupOverdue = "backup_overdue"
        /// A `FLUSHALL` or `FLUSHDB` has removed keys in a cluster with an archive. It ends when a
        /// restore has undone the flush, when an admin dismisses it, or after a day.
        case keysFlushed = "keys_flushed"
        /// In a cluster with an archive, slots were given to another shard without their keys. It
        /// ends when they have all been restored as of an earlier moment, when an admin dismisses
        /// it, or after a day.
        case slotsEmptied = "slots_emptied"
        /// A shard that had keys got a primary without them, for example after a restart with
        /// `--persistence none` when no replica could take over. It ends when the slots have been
        /// restored as of an earlier moment, when an admin dismisses it, or after a day.
        case shardRestartedEmpty = "shard_restarted_empty"
        /// A node has set aside keys or writes that no other node is known to hold. It ends when
        /// the entry is removed. At most four entries of a node are shown at a time. It also
        /// appears while a full or failing disk keeps a node from setting orphaned keys aside.
        case dataSetAside = "data_set_aside"
        /// Automatic failovers are turned off in the cluster's settings.
        case failoverDisabled = "failover_disabled"
        /// An operator has paused automatic failovers.
        case failoverPaused = "failover_paused"
        /// The answering node is on its way into another cluster.
        case joining
        /// The check `disk_space` of a node fails.
        case diskNearlyFull = "disk_nearly_full"
        /// The check `memory` of a node fails: its keys take 98 % of `--max-memory`.
        case memoryNearlyFull = "memory_nearly_full"
        /// The check `certificate_accepted` of a node fails, so new TLS connections to it fail. Its
        /// certificate or an issuer has expired or is not valid yet, the certificate does not cover
        /// the announced host, is not for servers or has a weak key, or no CA for client
        /// certificates is valid.
        case certificateRejected = "certificate_rejected"
        /// The check `certificate` of a node fails: a certificate expires soon, one that clients do
        /// not need has expired, or the node has refused a renewal.
        case certificateExpiring = "certificate_expiring"
        /// Some nodes lack a kind of port, plain or with TLS, that others have. Clients that are
        /// redirected to them cannot connect.
        case mixedTLS = "mixed_tls"
        /// Several live nodes announce the same address to Redis clients, so redirects and Sentinel
        /// send clients to the wrong node.
        case clientAddressShared = "client_address_shared"
        /// Some nodes serve clients that have no credentials, and not only on loopback.
        case noCredentials = "no_credentials"
        /// Another check of a node's `/readyz` has failed for five seconds.
        case nodeCheckFailed = "node_check_failed"
        /// The cluster's `lease_ms` is less than three election timeouts of a node. The loss of the
        /// leader can stop all shards until the next election ends.
        case leaseTooShort = "lease_too_short"
        /// Within ten minutes, three stalls of a node or three renewals of its lease have each
        /// taken more than half of the lease. Slightly longer ones cause needless failovers.
        case leaseAtRisk = "lease_at_risk"
        /// Several nodes stall or lack CPU time, so the cluster has raised the lease above
        /// `lease_ms`. A failover from a lost machine takes longer until the lease is back.
        case leaseRaised = "lease_raised"
        /// The clock of a node is more than a second away from the median of all clocks. Keys and
        /// tokens expire by these clocks.
        case clockSkew = "clock_skew"
        /// The members run different releases.
        case mixedVersions = "mixed_versions"
        /// Members that are alive have sent no report, so their findings are missing.
        case reportsMissing = "reports_missing"

        /// Whether the rule reads the reports of the members.
        var needsReports: Bool {
            [
                .diskNearlyFull, .memoryNearlyFull, .certificateExpiring, .noCredentials,
                .nodeCheckFailed, .mixedVersions, .reportsMissing, .leaseTooShort, .leaseAtRisk,
                .dataSetAside, .certificateRejected, .clientsRejected,
            ].contains(self)
        }

        /// Whether the finding is about a past loss of keys, which an admin may accept. Each such
        /// loss needs a subject of its own, because the log remembers the dismissed subjects.
        var isDismissible: Bool {
            [.keysFlushed, .slotsEmptied, .shardRestartedEmpty, .restoreUnfinished].contains(self)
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
                .stepsAdvised, .nodeMissing, .linkCut, .copiesOnOneHost,
                .replicaInPrimaryZone, .openSlot, .failoverDisabled, .diskNearlyFull,
                .memoryNearlyFull, .certificateExpiring, .noCredentials, .nodeCheckFailed,
                .clockSkew, .leaseTooShort, .leaseAtRisk, .leaseRaised, .domainDown,
                .maintenanceExpired,
                .archiveUnavailable, .archiveBehind, .archiveDamaged, .archiveMaintenanceFailed,
                .backupFailed, .backupOverdue, .keysFlushed, .slotsEmptied, .shardRestartedEmpty,
                .dataSetAside:
                .warning
            case .failoverPaused, .joining, .mixedVersions, .reportsMissing, .underMaintenance:
                .info
            }
        }
    }

    /// A command that carries out a part of a remedy. Words in capitals are placeholders that the
    /// operator must fill in.
    package enum Command: Hashable, Sendable {
        /// A request to the REST API of any node, or of the node `to`. The body is JSON.
        case request(method: String, path: String, body: String? = nil, to: NodeID? = nil)
        /// A command line for the machine of the subject.
        case shell(String)
        /// The request that restores the keys of this moment, in Unix milliseconds, and keeps newer
        /// ones.
        case restore(at: Int64, Database?)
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
    /// What was observed, as a clause.
    package internal(set) var evidence: String
    /// What to do, as a clause.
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
