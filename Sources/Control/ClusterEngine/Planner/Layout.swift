@_spi(Mutants) import EmberCluster
import GossipProtocol

/// The planner's model of a cluster: which nodes make which shard, and which are spare.
struct Layout {
    /// It holds no references, because the planner copies members in its inner loops.
    struct Member {
        enum Status {
            case up
            /// Down, and may still come back within the wait; or under maintenance; or it holds
            /// keys that its primary has lost. The planner neither replaces nor uses such a member.
            case away
            /// Down for longer than the spec's repair wait, so the planner replaces it.
            case lost
        }

        let node: Traits
        /// Nil if the node has not reported its memory.
        let sizes: Sizes?
        let site: Site
        let status: Status
        /// For how long the node has been alive without being suspected; nil if it is not alive.
        let aliveFor: Duration?
        /// For how long the node has been down; nil if it is not down.
        let downFor: Duration?
        /// The node's entry in the in-sync set of its shard in the model; nil unless the node is
        /// alive and has all data.
        var inSync: InSyncMember?
        /// The state of the open maintenance that covers the node; nil if there is none.
        let maintenance: Maintenance.State?
        /// Whether a step that is already planned changes this node's role. Further steps for the
        /// node must wait for that one.
        var isTouched = false
        /// Whether it is failing, or has failed a short while ago; see ``FailureRecord``.
        var isOnProbation = false
        /// Why the node is unfit as a replica although it is not lost; nil if it is fit.
        var defect: Defect?
        /// Whether it has failed together with its zone. It may be back.
        var hasFailedWithZone = false
        /// Whether it has come back with its zone less than the repair wait ago.
        var isJustBack = false

        var id: NodeID { node.id }
        var domain: Int { site.domain }
        /// Whether the node will remain a member of its shard: it is not lost, leaving or
        /// defective.
        var isStaying: Bool { status != .lost && !node.isLeaving && defect == nil }
        /// Whether the planner may make this node a primary or a replica: it is up, not leaving and
        /// not defective.
        var isUsable: Bool { status == .up && !node.isLeaving && defect == nil }
    }

    /// What the planner reads of a ``ClusterNode``.
    struct Traits {
        let id: NodeID
        let shard: ShardID
        let revision: Revision
        let promotion: PromotionRule
        let isLeaving: Bool
        let hasZone: Bool
        let isInPreferredZone: Bool

        init(_ node: ClusterNode, _ spec: ClusterSpec) {
            id = node.id
            shard = node.shard
            revision = node.revision
            promotion = node.promotion
            isLeaving = node.isLeaving
            hasZone = !node.zone.isEmpty
            isInPreferredZone = spec.preferredZones.contains(node.zone)
        }
    }

    /// The room that a node has, and the room that a copy of its keys needs. In bytes.
    struct Sizes {
        let capacity: Int
        let diskRoom: Int
        /// It leaves out the node's excess, because a cache may be slightly above its limit and
        /// must still fit on a node with the same limit.
        let neededMemory: Int
        let neededDisk: Int

        init(_ memory: NodeMemory) {
            capacity = memory.capacity
            diskRoom = memory.diskRoom ?? .max
            neededMemory = memory.byteCount - memory.excess
            neededDisk = memory.byteCount - memory.fixedByteCount
        }
    }

    enum Defect: Equatable {
        case impaired(Impairment.Cause)
        /// The node keeps failing with only short returns in between, and its total downtime has
        /// reached the spec's repair wait.
        case flapping
        /// The keys of its shard have outgrown its memory limit.
        case tooSmall

        /// Describes the defect in a message, after the node's name: "keeps failing".
        var predicate: String {
            switch self {
            case .impaired(let cause): cause.predicate
            case .flapping: "keeps failing"
            case .tooSmall: "has too little memory for the keys of its shard"
            }
        }
    }

    /// A shard in the model. A group without slots has replicas or is about to get some; otherwise
    /// its node is a spare.
    struct Group {
        let id: ShardID
        /// The members, with the primary first.
        var members: [Member]
        var slotCount: Int
        /// Whether it has slots, or a running migration is bringing it some.
        var isServing: Bool
        /// Whether it is getting another primary, or exists only in the model.
        var isChanging = false
        /// Whether a step that is already planned changes this shard.
        var isTouched = false
        /// The number of full syncs that its primary is sending, or is about to send.
        var fullSyncCount = 0

        var primary: Member { members[0] }
        var replicas: ArraySlice<Member> { members.dropFirst() }
        var staying: [Member] { members.filter(\.isStaying) }
        var stayingCount: Int { members.count(where: \.isStaying) }
        var copies: [InSyncMember] { members.compactMap(\.inSync) }
        var hasMaintenance: Bool { members.contains { $0.maintenance != nil } }
        var subject: String { "shard:\(id)" }
        var name: String { "shard \(id.short)" }
    }

    /// The cluster state as it will be after the steps that were planned so far.
    var state: ClusterState
    var groups: GroupTable
    /// Members with no slots and no replicas, also those that are down or leaving.
    var spares: [Member] = []
    /// The number of zone, host and domain names. A ``Site`` refers to them by numbers below this.
    let nameCount: Int
    let downCount: Int
    /// The long-dead spares that are not removed because that would lower the number of voters.
    private(set) var keptVoters: [NodeID] = []
    let zoneOutages: [ZoneOutage]
    /// Whether slots are on their way, by an operation or by a step of the plan.
    var isMoving: Bool
    var handoverCount = 0
    /// New replicas that are not in sync after ``copyTimeLimit``.
    private(set) var overdueCopies: [NodeID] = []
    /// The names of all zones, ascending.
    let zones: [String]

    /// How long a new replica may take to get in sync, in milliseconds. Ten minutes are enough for
    /// tens of gigabytes.
    private static let copyTimeLimit = 600_000.0
    /// How long the planner waits for a failed replica before replacing it, if the shard refuses
    /// writes without one.
    static let urgentWait = Duration.seconds(5)

    /// Builds the model of the cluster as it is. Running handovers count as done at once, and
    /// running migrations after ``finishMoves(_:)``.
    init(_ view: ClusterView, _ spec: ClusterSpec, memory: [NodeID: NodeMemory], at now: Instant) {
        state = view.state
        zoneOutages = view.zoneOutages()
        let moves = state.movesUnderWay
        let targets = Set(moves.map(\.target))
        let slotCounts = state.slots.countsByShard
        var census = Census(view, spec, memory, zoneOutages, at: now)
        var groups: [Group] = []
        for shard in state.shards {
            let isServing = slotCounts[shard.id] != nil || targets.contains(shard.id)
            let members = census.members(of: shard, isServing: isServing, Self.urgentWait)
            guard !members.isEmpty else { continue }
            if isServing || !shard.replicas.isEmpty {
                let count = slotCounts[shard.id] ?? 0
                groups.append(
                    Group(id: shard.id, members: members, slotCount: count, isServing: isServing))
            } else if state.formation.newcomers[shard.primary] == nil {
                spares += members
            }
        }
        nameCount = census.nameCount
        self.groups = GroupTable(groups, copyCount: state.copyCount(by: spec), nameCount: nameCount)
        zones = Set(state.nodes.map(\.zone)).subtracting([""]).sorted()
        let granted = state.nodesUnderMaintenance
        downCount = state.nodes.count { !view.health(of: $0.id).isPresent && granted[$0.id] == nil }
        isMoving = !moves.isEmpty
        keptVoters = spares.filter { $0.status == .lost }.map(\.id).filter(state.isNeededAsVoter)
        for job in state.jobs where job.status == .running {
            follow(job, at: view.wallMilliseconds)
        }
    }

    /// Accounts for a running job in the model. A full sync that is stuck does not count against
    /// the limit of concurrent syncs, or it would stop all other repairs.
    private mutating func follow(_ job: Job, at wallTime: Int64) {
        if case .membership(let change) = job.kind, let index = index(of: change.shard) {
            if Double(wallTime) - Double(job.createdAt) > Self.copyTimeLimit {
                overdueCopies.append(change.node)
            } else if groups[index].isServing, groups[index].primary.status == .up {
                groups[index].fullSyncCount += 1
            }
        } else if case .failover(let request) = job.kind, let index = index(of: request.shard) {
            handOver(index, to: request.successor)
        }
    }

    // MARK: Queries

    var serving: [Int] { groups.serving }
    var idle: [Int] { groups.idle }
    var fullSyncCount: Int { groups.fullSyncCount }
    /// Whether a zone is down or is coming back.
    var hasZoneOutage: Bool { zoneOutages.contains { $0.phase != .over } }
    var awayCount: Int { groups.reduce(0) { $0 + $1.members.count { $0.status == .away } } }

    func index(of shard: ShardID) -> Int? { groups.firstIndex { $0.id == shard } }

    // MARK: Changes

    mutating func make(_ change: MemberChange) {
        guard change.action != .remove else { return state.assume(removalOf: change.node) }
        _ = state.make(change, at: state.revision + 1)
    }

    mutating func handOver(_ index: Int, to successor: NodeID?) {
        let position = groups[index].members.firstIndex { $0.id == successor } ?? 0
        groups[index].members.swapAt(0, position)
        state.assume(primary: groups[index].primary.id)
        groups[index].isChanging = true
        groups[index].isTouched = true
        handoverCount += 1
    }

    /// Updates the model as if the running migrations and `plan` had finished.
    mutating func finishMoves(_ plan: MigrationPlan = MigrationPlan([])) {
        let moves = state.movesUnderWay + plan.moves
        guard !moves.isEmpty else { return }
        isMoving = true
        state = state.projected(after: plan)
        let counts = state.slots.countsByShard
        let moved = Set(moves.flatMap { [$0.source, $0.target] })
        for index in groups.indices where moved.contains(groups[index].id) {
            groups[index].slotCount = counts[groups[index].id] ?? 0
            groups[index].isServing = groups[index].slotCount > 0
            groups[index].isTouched = true
            // Keep an emptied shard from being dissolved yet, because its members are needed until
            // the last slot has left.
            if !groups[index].isServing { groups[index].isChanging = true }
        }
    }
}

/// Makes the members of a layout from a view.
private struct Census {
    private let view: ClusterView
    private let spec: ClusterSpec
    private let time: Instant
    private var sites: SiteTable
    /// Dead members whose address a healthy new node has taken over. That node will replace them,
    /// so the planner does not.
    private let predecessors: Set<NodeID>
    private let maintenances: [NodeID: Maintenance.State]
    private let memory: [NodeID: NodeMemory]
    /// The nodes that have failed together with their zones, whether or not they are back.
    private let zoneVictims: Set<NodeID>

    init(
        _ view: ClusterView, _ spec: ClusterSpec, _ memory: [NodeID: NodeMemory],
        _ outages: [ZoneOutage], at now: Instant
    ) {
        self.view = view
        self.spec = spec
        self.memory = memory
        zoneVictims = Set(
            outages.flatMap { $0.returned.map(\.id) + ($0.phase == .over ? [] : $0.down) })
        time = now
        sites = SiteTable(failureDomain: spec.failureDomain)
        let newcomers = view.state.formation.newcomers.filter {
            view.state.nodes[$0.id] != nil && view.health(of: $0.id).isPresent
                && view.state.ownImpairment(of: $0.id) == nil
        }
        predecessors = Set(newcomers.flatMap(\.predecessors))
        maintenances = view.state.maintenanceStates
    }

    var nameCount: Int { sites.nameCount }

    /// The members of the shard, with the primary first; empty for the shard of a node that is
    /// still joining.
    mutating func members(
        of shard: Shard, isServing: Bool, _ urgentWait: Duration
    ) -> [Layout.Member] {
        guard isServing || view.state.arrivals[shard.primary] == nil else { return [] }
        let hasReplica = shard.replicas.contains {
            view.health(of: $0).isPresent && view.isInSync($0, in: shard)
        }
        let isUrgent = isServing && view.state.requiresReplica(shard) && !hasReplica
        var wait = isUrgent ? min(spec.repairWait, urgentWait) : spec.repairWait
        if Mutant.repairWaitSkipped.isPlanted { wait = .zero }
        let nodes = ([shard.primary] + shard.replicas).compactMap { view.state.nodes[$0] }
        return nodes.map { member($0, of: shard, wait: wait) }
    }

    private mutating func member(
        _ node: ClusterNode, of shard: Shard, wait: Duration
    ) -> Layout.Member {
        let maintenance = maintenances[node.id]
        let health = maintenance == .granted ? .left : view.health(of: node.id)
        // Gossip has no uptime for this node itself. It is the leader, so assume that it has been
        // up for long enough to count as stable.
        let age = view.members[node.id]?.since.duration(to: time) ?? spec.repairWait
        var isLost = age >= wait && !predecessors.contains(node.id) && maintenance != .granted
        if Mutant.coveredNodeReplaced.isPlanted { isLost = age >= wait }
        let isWhole = node.id == shard.primary ? hasKeys(shard) : view.isInSync(node.id, in: shard)
        var isCopy = health == .alive && isWhole
        if Mutant.deadCopyCounted.isPlanted { isCopy = isWhole }
        var isOnProbation =
            view.state.failures[node.id].map { view.wallTimes.contains(where: $0.isOnProbation) }
            ?? false
        if Mutant.failedNodeLeadsAgain.isPlanted { isOnProbation = false }
        var status: Layout.Member.Status = health.isPresent ? .up : isLost ? .lost : .away
        if view.state.holdsLostKeys(node.id), view.state.holdsKeys(shard.id) { status = .away }
        var member = Layout.Member(
            node: Layout.Traits(node, spec), sizes: memory[node.id].map(Layout.Sizes.init),
            site: sites.site(of: node), status: status,
            aliveFor: health == .alive ? age : nil,
            downFor: view.health(of: node.id).isPresent ? nil : age,
            inSync: isCopy ? shard.inSync.first { $0.node == node.id } : nil,
            maintenance: maintenance, isOnProbation: isOnProbation)
        if zoneVictims.contains(node.id), let record = view.state.failures[node.id] {
            member.hasFailedWithZone = true
            member.isJustBack =
                status == .up && view.timeSinceReturn(after: record) < spec.repairWait
        }
        return member
    }

    /// Whether the primary has the shard's keys. It may have restarted as another process without
    /// them.
    private func hasKeys(_ shard: Shard) -> Bool {
        let isFirst = shard.inSync.contains(InSyncMember(node: shard.primary, boot: .none))
        return (isFirst || view.isInSync(shard.primary, in: shard))
            && view.state.outage(of: shard)?.kind != .unserved
    }
}

extension SlotMap {
    /// The number of slots of each shard. Shards without slots have no entry.
    fileprivate var countsByShard: [ShardID: Int] {
        runs.reduce(into: [:]) { $0[$1.shard, default: 0] += $1.range.count }
    }
}
