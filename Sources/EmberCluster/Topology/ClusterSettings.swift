/// The settings of the whole cluster. The log holds them, so all nodes agree.
public struct ClusterSettings: Hashable, Sendable {
    /// When a client hears that its write is done (DESIGN D6).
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
    }

    /// Default: ``Durability/async``.
    public var durability = Durability.async
    /// Default: ``WithoutReplicas/refuse``. It matters only in ``Durability/sync``.
    public var withoutReplicas = WithoutReplicas.refuse
    /// Whether the leader replaces a primary that is gone without being asked.
    public var failsOver = true
    /// Whether a shard that has lost its replicas gets one from a shard that can spare it (Redis:
    /// `cluster-allow-replica-migration`).
    public var migratesReplicas = true
    /// Replicas that a shard keeps when it gives one away (Redis: `cluster-migration-barrier`).
    /// Default 1. Higher: fewer shards can help another one.
    public var replicaMigrationBarrier = 1
    /// In ``Durability/async``: a replica whose data was older when its primary was last heard does
    /// not take over by itself. Default 10 s. Higher: more writes can be lost. Lower: a slow
    /// replica leaves its shard without a successor.
    public var lagMax = Duration.seconds(10)
    /// How long a primary serves after it has asked for its lease (DESIGN D5). Higher: a failover
    /// without proof of death waits as much longer. Lower than three election timeouts: the loss of
    /// the leader stops writes. Nil below ``FeatureLevel/seventh``, where each node has its own.
    public var leaseLength: Duration?
    /// Set from a lowering of ``leaseLength`` until the longer leases have ended.
    package var formerLease: FormerLease?
    /// Parameters of Redis' `CONFIG SET` that hold for every node, by name. The log does not know
    /// their meaning: a node checks them before it proposes them.
    public var parameters: [String: String] = [:]
    /// Index of the entry that changed them last; 0: none has.
    public var revision: Revision = 0

    /// With 0, two shards would pass the only replica to and fro.
    public static let replicaMigrationBarrierRange = 1...255
    /// In milliseconds. Replicas report ten times a second, and lag by that much without any fault.
    public static let lagMaxRange: ClosedRange<Int64> = 1_000...3_600_000
    /// In milliseconds. The lower end is a few round trips and a flush.
    public static let leaseLengthRange: ClosedRange<Int64> = 200...120_000
    /// It outlasts an election, so the loss of the leader alone refuses no write.
    public static let defaultLeaseLength = Duration.milliseconds(1_500)
    /// Redis has about 190 parameters, and only some of them can change here.
    public static let parameterLimit = 256
    /// For the name and for the value of a parameter, in bytes of UTF-8.
    public static let parameterByteLimit = 256

    /// The defaults of a new cluster.
    public init() {}

    /// Whether a primary must have a replica in sync before it takes a write.
    public var requiresReplicas: Bool { durability == .sync && withoutReplicas == .refuse }
}

/// The settings that a change names. All others stay as they are.
public struct SettingsChange: Hashable, Sendable {
    /// See ``ClusterSettings/durability``.
    public var durability: ClusterSettings.Durability?
    /// See ``ClusterSettings/withoutReplicas``.
    public var withoutReplicas: ClusterSettings.WithoutReplicas?
    /// See ``ClusterSettings/failsOver``.
    public var failsOver: Bool?
    /// See ``ClusterSettings/migratesReplicas``.
    public var migratesReplicas: Bool?
    /// Within ``ClusterSettings/replicaMigrationBarrierRange``.
    public var replicaMigrationBarrier: Int?
    /// Within ``ClusterSettings/lagMaxRange``, in whole milliseconds.
    public var lagMax: Duration?
    /// Within ``ClusterSettings/leaseLengthRange``, in whole milliseconds.
    public var leaseLength: Duration?
    /// See ``ClusterSettings/parameters``. A nil value removes the parameter.
    public var parameters: [String: String?]

    /// Checks nothing. ``ClusterCommand/configure(_:)`` is refused if a value is out of its range.
    public init(
        durability: ClusterSettings.Durability? = nil,
        withoutReplicas: ClusterSettings.WithoutReplicas? = nil, failsOver: Bool? = nil,
        migratesReplicas: Bool? = nil, replicaMigrationBarrier: Int? = nil, lagMax: Duration? = nil,
        leaseLength: Duration? = nil, parameters: [String: String?] = [:]
    ) {
        self.durability = durability
        self.withoutReplicas = withoutReplicas
        self.failsOver = failsOver
        self.migratesReplicas = migratesReplicas
        self.replicaMigrationBarrier = replicaMigrationBarrier
        self.lagMax = lagMax
        self.leaseLength = leaseLength
        self.parameters = parameters
    }

    /// The settings after the change. Their revision stays.
    public func changed(_ settings: ClusterSettings) -> ClusterSettings {
        var settings = settings
        settings.durability = durability ?? settings.durability
        settings.withoutReplicas = withoutReplicas ?? settings.withoutReplicas
        settings.failsOver = failsOver ?? settings.failsOver
        settings.migratesReplicas = migratesReplicas ?? settings.migratesReplicas
        settings.replicaMigrationBarrier =
            replicaMigrationBarrier ?? settings.replicaMigrationBarrier
        settings.lagMax = lagMax ?? settings.lagMax
        settings.leaseLength = leaseLength ?? settings.leaseLength
        for (name, value) in parameters { settings.parameters[name] = value }
        return settings
    }
}

extension ClusterState {
    mutating func configure(_ change: SettingsChange, _ index: Revision) -> ApplyOutcome {
        guard change.leaseLength == nil || featureLevel >= .seventh else {
            return .refused(.needs(.seventh))
        }
        var changed = change.changed(settings)
        guard changed.areValid else { return .refused(.wrongSettings) }
        guard changed != settings else { return .unchanged }
        changed.noteLeases(of: settings, at: index)
        settings = changed
        settings.revision = index
        // Nodes that are not in the Raft group poll for a later revision.
        revision = index
        return .changed
    }
}

extension ClusterSettings {
    fileprivate var areValid: Bool {
        Self.replicaMigrationBarrierRange.contains(replicaMigrationBarrier)
            && Self.lagMaxRange.contains(lagMax.wholeMilliseconds)
            && leaseLength.map { Self.leaseLengthRange.contains($0.wholeMilliseconds) } != false
            && parameters.count <= Self.parameterLimit
            && parameters.allSatisfy {
                max($0.utf8.count, $1.utf8.count) <= Self.parameterByteLimit
            }
    }
}

extension ClusterError {
    fileprivate static let wrongSettings = ClusterError.invalidArgument(
        pointer: "", message: "a setting of the cluster is out of its range")
}
