/// The shape that a cluster should have (see "Planner and impact" in ClusterEngine/DESIGN.md). It
/// has counts and rules, and never says who is a primary, so a failover does not contradict it.
public struct ClusterSpec: Hashable, Sendable {
    /// The cluster's response to a difference from its spec.
    public enum Mode: UInt8, Hashable, Sendable, CaseIterable {
        /// The cluster neither corrects nor reports the difference.
        case off = 0
        /// The cluster shows the steps, and takes them when an operator applies the plan.
        case advise = 1
        /// The cluster takes the steps by itself.
        case auto = 2
    }

    /// The failure domain that a shard's members should not share.
    public enum FailureDomain: UInt8, Hashable, Sendable, CaseIterable {
        /// Members should be in different availability zones. For a node without a zone, its host
        /// counts instead.
        case zone = 0
        /// Members should be on different hosts.
        case host = 1
    }

    /// The measure by which the slots are balanced.
    public enum Measure: UInt8, Hashable, Sendable, CaseIterable {
        /// Balance by the processor time of the slots' commands. Memory then only limits what a
        /// shard can receive.
        case cpu = 0
        /// The memory of their keys.
        case memory = 1
    }

    /// The aims of the autopilot, the most important first. A step towards one goal never undoes a
    /// more important goal.
    public enum Goal: UInt8, Hashable, Comparable, Sendable, CaseIterable {
        /// Each shard has its replicas, and no member that is lost or leaving.
        case copies = 0
        /// The members of a shard are in different failure domains.
        case failureDomains = 1
        /// ``ClusterSpec/shardCount`` shards have slots.
        case shards = 2
        /// The primaries are in the preferred zones, and spread over zones and hosts.
        case primaries = 3
        /// The shards have about the same load.
        case load = 4

        public static func < (left: Goal, right: Goal) -> Bool { left.rawValue < right.rawValue }
    }

    /// The number of shards with slots, in ``shardCountRange``. Nil: as many as there are.
    public var shardCount: Int?
    /// The number of replicas that each shard should have, from 0 to ``Shard/replicaLimit``.
    public var replicasPerShard: Int
    /// The failure domain that a shard's members should not share. Default: ``FailureDomain/zone``.
    public var failureDomain = FailureDomain.zone
    /// The zones in which each shard should have its primary, if possible. Empty means no
    /// preference.
    public var preferredZones: [String] = []
    /// How long a node may be down before it is replaced. Default 60 s. Lower: a restart costs a
    /// copy of all keys. Higher: a shard lacks a copy for as much longer.
    public var repairWait = Duration.seconds(60)
    /// How long primaries and slots stay where an operator has moved them. Default 1 h.
    public var holdTime = Duration.seconds(3_600)
    /// The measure by which slots are balanced. Default: ``Measure/cpu``.
    public var measure = Measure.cpu
    /// How far a shard's load must be above the mean before slots move, in percent. Default 10.
    public var thresholdPercent = 10
    /// How long the load is watched before a slot moves. Default 5 min. Lower: bursts move slots.
    public var loadWindow = Duration.seconds(300)
    /// The mode for copies, failure domains and the number of shards. Default: ``Mode/auto``.
    public var shapeMode = Mode.auto
    /// The mode for the placement of primaries. Default: ``Mode/auto``.
    public var primariesMode = Mode.auto
    /// The mode for balancing the load. Default: ``Mode/advise``.
    public var loadMode = Mode.advise
    /// Whether steps may make a node evict keys, or expire them early. The operator accepts that by
    /// an override when setting this spec.
    public var acceptsKeyLoss = false

    /// The valid values of ``shardCount``. At the limit, a shard has only 16 slots.
    public static let shardCountRange = 1...1_000
    /// The valid ``repairWait`` in milliseconds: a second to a day.
    public static let repairWaitRange: ClosedRange<Int64> = 1_000...86_400_000
    /// The valid ``holdTime`` in milliseconds: up to a week.
    public static let holdTimeRange: ClosedRange<Int64> = 0...604_800_000
    /// The valid ``loadWindow`` in milliseconds: five seconds to a day.
    public static let loadWindowRange: ClosedRange<Int64> = 5_000...86_400_000
    /// The valid values of ``thresholdPercent``. Balancing cannot be more exact than the lower end.
    public static let thresholdRange = 2...100
    /// The maximum number of ``preferredZones``.
    public static let preferredZoneLimit = 16

    /// A spec with the defaults. ``AutomationChange/specify(_:)`` checks the ranges.
    public init(shardCount: Int? = nil, replicasPerShard: Int) {
        self.shardCount = shardCount
        self.replicasPerShard = replicasPerShard
    }

    /// Whether the autopilot acts, only advises, or does nothing for this goal.
    public func mode(of goal: Goal) -> Mode {
        switch goal {
        case .copies, .failureDomains, .shards: shapeMode
        case .primaries: primariesMode
        case .load: loadMode
        }
    }

    /// The first field that is out of its range, as the API names it; nil if there is none.
    package var refusal: ClusterError? {
        func check<Number>(
            _ pointer: String, _ value: Number?, _ range: ClosedRange<Number>
        ) -> ClusterError? {
            guard let value, !range.contains(value) else { return nil }
            return .invalidArgument(
                pointer: pointer, message: "must be \(range.lowerBound) to \(range.upperBound)")
        }
        // Beyond 292 years `wholeMilliseconds` overflows.
        func milliseconds(_ time: Duration) -> Int64 {
            min(max(time, .seconds(Int32.min)), .seconds(Int32.max)).wholeMilliseconds
        }
        return [
            check("/shards", shardCount, Self.shardCountRange),
            check("/replicas_per_shard", replicasPerShard, 0...Shard.replicaLimit),
            check("/repair_wait_ms", milliseconds(repairWait), Self.repairWaitRange),
            check("/hold_ms", milliseconds(holdTime), Self.holdTimeRange),
            check("/balance/threshold_percent", thresholdPercent, Self.thresholdRange),
            check("/balance/window_ms", milliseconds(loadWindow), Self.loadWindowRange),
            refusalOfZones,
        ].lazy.compactMap(\.self).first
    }

    private var refusalOfZones: ClusterError? {
        let countLimit = Self.preferredZoneLimit
        let byteLimit = ClusterNode.zoneByteLimit
        guard
            preferredZones.count > min(countLimit, Set(preferredZones).count)
                || preferredZones.contains(where: { !(1...byteLimit).contains($0.utf8.count) })
        else { return nil }
        return .invalidArgument(
            pointer: "/preferred_zones",
            message: """
                must list at most \(countLimit) zones, without duplicates, each with a name of 1 \
                to \(byteLimit) bytes
                """)
    }
}

/// The state of the cluster's automation: the spec, the pauses, and what the automation must
/// remember.
public struct AutomationState: Hashable, Sendable {
    /// The pauses that operators have put on automatic actions. It may include expired ones.
    public package(set) var pauses: OrderedTable<AutomationPause> = OrderedTable()
    /// The declared shape of the cluster; nil for a cluster that keeps whatever shape operators
    /// give it.
    public package(set) var spec: ClusterSpec?
    /// Index of the entry that changed or removed ``spec`` last; 0: none has.
    public package(set) var specRevision: Revision = 0
    package var memory = PlannerMemory()
    /// The schedules of backups, and the progress of the archive.
    package var archive = ArchiveState()
    package var keyOrigins = KeyOrigins()
    package var losses = LossRecords()
    package var emptiedSlots = OrderedTable<EmptiedSlots>()
    /// The storage of ``ClusterState/timeline``, which changes when a lost quorum is recovered.
    var timeline = Timeline.original
    /// The storage of ``ClusterState/closures``: the slots that operations have closed to clients.
    var closures = OrderedTable<SlotClosure>()

    /// Whether there is a spec, or one was removed.
    package var hasHadSpec: Bool { spec != nil || specRevision > 0 }
}

extension ClusterState {
    /// The spec, if the autopilot uses it to manage shards and replicas; nil if that is turned off,
    /// or there is no spec.
    package var shapingSpec: ClusterSpec? {
        automation.spec.flatMap { $0.shapeMode == .off ? nil : $0 }
    }

    /// The number of members that a shard should have. It is at least two if all writes require a
    /// replica, because a shard without one would refuse them. A floor follows the spec, so it adds
    /// no member.
    package func copyCount(by spec: ClusterSpec) -> Int {
        1 + max(spec.replicasPerShard, settings.requiresReplicas ? 1 : 0)
    }

    /// Whether the node is a member with no slots and no replicas, and is getting none.
    package func isSpare(_ id: NodeID) -> Bool {
        guard let shard = nodes[id].flatMap({ shards[$0.shard] }) else { return false }
        return shard.primary == id && shard.replicas.isEmpty && !holdsKeys(shard.id)
    }

    /// All nodes for which ``isSpare(_:)`` holds. It reads the jobs only once.
    package var spares: Set<NodeID> {
        var targets: Set<ShardID> = []
        for job in jobs where job.status == .running {
            if case .migration(let plan) = job.kind { targets.formUnion(plan.moves.map(\.target)) }
        }
        let empty = shards.filter {
            $0.replicas.isEmpty && !slots.hasSlots($0.id) && !targets.contains($0.id)
        }
        return Set(empty.map(\.primary))
    }

    /// Whether the shard has slots, or a migration is bringing it some.
    package func holdsKeys(_ shard: ShardID) -> Bool {
        slots.hasSlots(shard) || migration(to: [shard]) != nil
    }
}
