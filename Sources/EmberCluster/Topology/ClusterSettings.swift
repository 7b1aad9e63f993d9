/// The settings of the whole cluster. The log holds them, so all nodes agree.
///
/// To add a setting, add a field here and an element to `ClusterSetting.all`.
public struct ClusterSettings: Hashable, Sendable {
    /// When a write is acknowledged to the client (see "Replicas and failover" in
    /// ShardReplication/DESIGN.md).
    public enum Durability: UInt8, Hashable, Sendable, CaseIterable {
        /// When the primary has it, as in Redis. A failover may lose the last writes.
        case async = 0
        /// When every member of the in-sync set has it. Each write waits for the slowest of them.
        case sync = 1
    }

    /// The behaviour of a primary in ``Durability/sync`` when no replica is in sync.
    public enum WithoutReplicas: UInt8, Hashable, Sendable, CaseIterable {
        /// It refuses writes with `-NOREPLICAS`.
        case refuse = 0
        /// It accepts them alone, and they are lost with it.
        case degrade = 1
        /// It refuses them if its shard should have two replicas or more, and otherwise accepts
        /// them alone. It needs feature level 8.
        case auto = 2
    }

    /// How many nodes vote in Raft, if the cluster has that many (see "One Raft group" in
    /// ClusterEngine/DESIGN.md).
    ///
    /// There are no even numbers, because they survive no more failures than the next lower one.
    public enum Voters: UInt8, Hashable, Sendable, CaseIterable, CustomStringConvertible {
        /// Five voters, seven from 20 nodes on, and nine from 100.
        case auto = 0
        /// One voter may fail.
        case three = 1
        /// Two voters may fail at once.
        case five = 2
        /// Three voters may fail at once.
        case seven = 3
        /// Four voters may fail at once.
        case nine = 4

        /// The value in the API: `auto`, or the number in digits.
        public var description: String { self == .auto ? "auto" : "\(2 * Int(rawValue) + 1)" }
    }

    /// How the slot of a key is decided. Default: ``KeyspaceKind/slots``. It is chosen when the
    /// cluster is formed.
    public var keyspace = KeyspaceKind.slots
    /// The number of databases that clients can select in ``KeyspaceKind/databases``. Default 16.
    /// An empty one costs nothing. Once the cluster is formed it can only rise.
    public var databaseCount = 16
    /// When a write is acknowledged. The initial value is ``Durability/async``, because old logs
    /// replay from it. The first entry of a new cluster sets it, by default to ``Durability/sync``.
    public var durability = Durability.async
    /// What a primary does when no replica is in sync. It matters only in ``Durability/sync``. The
    /// first entry of a new cluster sets it to ``WithoutReplicas/auto``.
    public var withoutReplicas = WithoutReplicas.refuse
    /// Whether the leader replaces a lost primary automatically.
    public var failsOver = true
    /// The maximum replication lag for an automatic failover in ``Durability/async``. A replica
    /// that lagged more than this when its primary was last heard is not promoted automatically.
    /// Default 10 s. Higher: more writes can be lost. Lower: a slow replica leaves its shard
    /// without a successor. A replica also refuses reads after this time without a leader.
    public var lagMax = Duration.seconds(10)
    /// How long a primary serves after it has asked for its lease, while no machines stall (see
    /// "Leases" in ClusterEngine/DESIGN.md). Higher: a failover without proof of death waits longer
    /// by the same amount. Lower than three election timeouts: the loss of the leader stops writes.
    /// Nil before the first entry of the log.
    public var leaseLength: Duration?
    /// The leader raises the lease up to this length while machines stall, and a primary holds
    /// commands for at most this long while it waits for a lease. Default 10 s. Higher: longer
    /// stalls cause no failover, but a lost machine is replaced later during them. At or below
    /// ``leaseLength``, the lease is never raised.
    public var leaseLengthMax = Duration.seconds(10)
    /// The length to which the leader has raised the lease; nil while ``leaseLength`` is in force.
    /// It is not a setting, so a change leaves ``revision`` alone.
    package var raisedLease: Duration?
    /// The former, longer lease length after ``effectiveLease`` was lowered; nil once those leases
    /// have ended.
    package var formerLease: FormerLease?
    /// How many nodes vote in Raft. Default: ``Voters/auto``. Higher: each commit waits for more
    /// nodes. Lower: fewer simultaneous failures stop all shards.
    public var voters = Voters.auto
    /// Whether all writes are archived in addition to backups, for point-in-time recovery. It
    /// matters only if the nodes have an archive location.
    public var archivesContinuously = true
    /// How far back any moment can be restored. Default 7 days. Higher: the location stores more
    /// writes, and one backup for each day.
    public var archiveWindow = Duration.seconds(7 * 86_400)
    /// How often a shard that takes writes uploads them to the archive. Default 1 s. Higher: fewer
    /// requests to the archive's storage, but more writes are lost if a whole shard is lost.
    public var archiveInterval = ClusterSettings.defaultArchiveInterval
    /// A node is slow while more than 1 % of the requests keep waiting longer than this (see
    /// "Health is what clients experience" in RESPAdapter/DESIGN.md); zero means never. Default 100
    /// ms. Lower: ordinary peaks make the cluster `degraded`. Higher: applications time out while
    /// it is `healthy`.
    public var slowLatency = Duration.milliseconds(100)
    /// Parameters of Redis' `CONFIG SET` that hold for every node, by name. The log does not know
    /// their meaning: a node checks them before it proposes them.
    public var parameters: [String: String] = [:]
    /// Index of the entry that changed them last; 0: none has.
    public var revision: Revision = 0

    /// The valid lease lengths in milliseconds. The lower end is a few round trips and a flush.
    public static let leaseLengthRange: ClosedRange<Int64> = 200...120_000
    /// The default ``leaseLength``. It outlasts an election, so that losing only the leader does
    /// not stop writes.
    public static let defaultLeaseLength = Duration.milliseconds(1_500)
    /// The default ``archiveInterval``. The archive also does its other work at this pace.
    package static let defaultArchiveInterval = Duration.seconds(1)
    /// The maximum number of ``parameters``. Redis has about 190 parameters, and only some of them
    /// can change here.
    public static let parameterLimit = 256
    /// The maximum length of a parameter's name, and of its value, in bytes of UTF-8.
    public static let parameterByteLimit = 256

    /// The settings before the first entry of the log.
    public init() {}

    /// ``archiveInterval`` if it is longer than the default, which makes primaries delay their
    /// uploads; otherwise nil.
    package var longArchiveInterval: Duration? {
        archiveInterval > Self.defaultArchiveInterval ? archiveInterval : nil
    }

    /// Whether every primary must have a replica in sync before it takes a write, whatever the
    /// size of its shard. To ask about one shard, use ``ClusterState/requiresReplica(_:)``.
    public var requiresReplicas: Bool { durability == .sync && withoutReplicas == .refuse }

    /// Whether each shard's ``CopyFloor`` decides if its writes need a replica.
    package var usesFloors: Bool { durability == .sync && withoutReplicas == .auto }
}

extension SettingsChange {
    /// The settings of a new cluster with this durability. They need feature level 8.
    package init(founding durability: ClusterSettings.Durability) {
        self.init(\.durability, durability)
        set(\.withoutReplicas, to: .auto)
    }
}

extension ClusterSetting {
    /// The table of all settings, in the order in which the API and the audit show them. A new row
    /// takes the next tag, and a level that no release has yet. Its default is the behaviour of
    /// older versions.
    package static let all = [
        // These two decide whether acknowledged writes can be lost, so they change only when a
        // request names them.
        ClusterSetting(
            1, "durability", .choice(\.durability), role: .operator, isRestored: false,
            isResettable: false),
        ClusterSetting(
            2, "sync_without_replicas", .choice(\.withoutReplicas), role: .operator,
            valueLevels: [Int64(ClusterSettings.WithoutReplicas.auto.rawValue): .eighth],
            isRestored: false, isResettable: false),
        ClusterSetting(3, "automatic_failover", .flag(\.failsOver), role: .operator),
        // The lower limit allows for replicas that report only ten times a second, and so seem to
        // lag by that much even when healthy.
        ClusterSetting(
            6, "max_lag_ms", .milliseconds(\.lagMax, 1_000...3_600_000), role: .operator),
        // The lease lengths are not restored from a backup, because they depend on the cluster's
        // network and not on its data.
        ClusterSetting(
            8, "lease_ms", .milliseconds(\.leaseLength, ClusterSettings.leaseLengthRange),
            role: .operator,
            redis: "cluster-node-timeout", isRestored: false),
        ClusterSetting(
            15, "max_lease_ms", .milliseconds(\.leaseLengthMax, ClusterSettings.leaseLengthRange),
            role: .operator, isRestored: false),
        ClusterSetting(
            16, "slow_latency_ms", .milliseconds(\.slowLatency, 0...60_000), role: .operator),
        // The archive is the remedy for an operator's mistakes, so only an admin changes it, and
        // never by omission. Its settings are not restored from a backup, because they depend on
        // the cluster's archive location and not on its data.
        ClusterSetting(
            9, "continuous_archive", .flag(\.archivesContinuously), role: .admin, isRestored: false,
            isResettable: false),
        ClusterSetting(
            10, "archive_window_ms", .milliseconds(\.archiveWindow, 1_000...35 * 86_400_000),
            role: .admin,
            isRestored: false, isResettable: false),
        // Lower limit: each upload ends with a new timestamp, and one per millisecond would run
        // ahead of the clock. Upper limit: half of the delay at which the alert `ArchiveBehind`
        // fires.
        ClusterSetting(
            13, "archive_interval_ms", .milliseconds(\.archiveInterval, 2...300_000), role: .admin,
            isRestored: false, isResettable: false),
        // The keyspace is not restored, because a backup can be restored into a cluster of either
        // keyspace.
        ClusterSetting(
            11, "keyspace", .choice(\.keyspace), role: .operator, isRestored: false,
            isResettable: false),
        ClusterSetting(
            12, "databases", .number(\.databaseCount, 1...1_024), role: .operator,
            isRestored: false,
            isResettable: false),
        // The number of voters is not restored, because it depends on the cluster's machines and
        // not on its data.
        ClusterSetting(14, "voters", .choice(\.voters), role: .operator, isRestored: false),
    ]
}
