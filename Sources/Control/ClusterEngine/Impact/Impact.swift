// The state of a cluster after a step runs, or some nodes stop (see "Planner and impact" in
// ClusterEngine/DESIGN.md). It is a pure function of a view. The verdict reads it for the present,
// and a plan compares it before and after its step.

package import EmberCluster
import GossipProtocol
import RaftConsensus

/// Predicts the cluster's voters, copies of the data and memory use after a step, once the leader
/// has reacted to it. It assumes that a node that is down now stays down, and that a new replica is
/// not in sync yet.
package struct Impact: Sendable {
    package enum Step: Sendable {
        /// Applies a log entry. An entry that the log would refuse changes nothing.
        case apply(ClusterCommand)
        /// A replica that is in sync becomes the primary; nil for the first that may.
        case handOver(ShardID, to: NodeID?)
        /// Completes these moves and all running ones. The weights are the sizes of the slots in
        /// bytes.
        case move(MigrationPlan, weights: SlotWeights? = nil)
        /// Applies these changes of shard membership in order.
        case changeMembers([MemberChange])

        /// The step to compare this one with. For a migration it completes only the migrations that
        /// are running already, so that their risks are not blamed on the new one. Nil for other
        /// steps, which are compared with the present state.
        package var baseline: Step? {
            if case .move = self { .move(MigrationPlan([])) } else { nil }
        }
    }

    /// The state of one shard afterwards.
    package struct ShardState: Identifiable, Sendable {
        package let id: ShardID
        package let slots: SlotSet
        /// The primary and its replicas, in whatever state.
        package let members: [NodeID]
        /// The members that are up and have all data.
        package let copies: [NodeID]
        /// The node that serves the slots, if need be after a failover; nil if none does.
        package let primary: NodeID?
        /// The other copies that may take over.
        package let successors: [NodeID]
        /// Why the primary refuses writes; nil if it takes them, or if there is no primary.
        package let writeRefusal: WriteRefusal?
        /// The memory of the primary; nil if it is not known.
        package let memory: NodeMemory?

        package var replicaCount: Int { members.count - 1 }
        package var takesWrites: Bool { primary != nil && writeRefusal == nil }
    }

    /// The state of the log after the step.
    package let state: ClusterState
    /// The shards that have slots.
    package let shards: OrderedTable<ShardState>
    package let voterCount: Int
    /// For each live voter, the live voters that it reaches directly, itself included; descending.
    /// Raft is never relayed, so these are the votes that each could have as the leader.
    private let voterReaches: [Int]

    /// - Parameters:
    ///   - step: The step to evaluate; nil for the cluster as it is.
    ///   - chosen: Only these shards are looked at; nil for all.
    ///   - stopped: These nodes stop after the step.
    ///   - memory: What the nodes have reported before the step. Any of them may be missing.
    package init(
        of step: Step? = nil, on chosen: Set<ShardID>? = nil, stopping stopped: Set<NodeID> = [],
        in view: ClusterView,
        memory: [NodeID: NodeMemory] = [:]
    ) {
        let projection = Projection(step: step, stopped: stopped, view: view, memory: memory)
        state = projection.state
        let concerned = state.shards.filter { chosen?.contains($0.id) ?? true }
        shards = OrderedTable(concerned.compactMap(projection.outcome))
        (voterCount, voterReaches) = projection.voters
    }

    /// The number of live voters that the best-connected voter reaches directly, itself included.
    package var liveVoterCount: Int { voterReaches.first ?? 0 }

    package var hasQuorum: Bool { liveVoterCount > voterCount / 2 }

    /// How many more voters may be lost before nothing can be decided. With cut links it is a lower
    /// bound: each loss may take the best leader away, and a vote from the next best.
    package var failureTolerance: Int {
        voterReaches.indices.last { voterReaches[$0] - $0 > voterCount / 2 } ?? 0
    }

    /// The number of replicas that each shard with slots should have: that of the spec, or else
    /// that of most of them.
    ///
    /// If two numbers are equally common, the higher one counts. Otherwise a cluster of two shards
    /// would seem complete after losing a replica. A single shard never lacks replicas by this
    /// rule.
    package var wantedReplicaCount: Int {
        if let spec = state.shapingSpec { return spec.replicasPerShard }
        let counts = shards.map(\.replicaCount)
        let ranks = Set(counts).sorted().map { count in (counts.count { $0 == count }, count) }
        return ranks.max(by: <)?.1 ?? 0
    }

    /// The shards that have fewer replicas than they should, even if all members are well.
    package var shardsLackingReplicas: [ShardID] {
        let wanted = wantedReplicaCount
        return shards.filter { $0.replicaCount < wanted }.map(\.id)
    }

    /// The shards that have replicas, and all their members on one host. Empty if the cluster has
    /// no other host, apart from those of leaving nodes.
    package var shardsOnOneHost: [ShardID] {
        let hosts = Set(state.nodes.filter { !$0.isLeaving && $0.address != .none }.map(\.host))
        guard hosts.count > 1 else { return [] }
        var table = SiteTable(failureDomain: state.shapingSpec?.failureDomain ?? .zone)
        return shards.filter { shard in
            let sites = shard.members.compactMap { state.nodes[$0] }.map { table.site(of: $0) }
            return sites.count > 1 && sites.allSatisfy { $0.isOnHost(of: sites[0]) }
        }.map(\.id)
    }
}

extension Site {
    /// Nodes in different failure domains count as apart, whatever their hosts are called.
    func isOnHost(of other: Site) -> Bool { host == other.host && domain == other.domain }
}

extension ClusterState {
    /// The number of voters that a cluster with these members should have, whether they are up or
    /// not.
    ///
    /// - Parameter excluded: A member that cannot vote, but still counts for the cluster's size.
    func voterTarget(without excluded: NodeID? = nil) -> Int {
        let wanted = VoterPlan.voterCount(settings.voters, nodes: nodes.count, limit: .max)
        // Every view of every node asks, so stop counting as soon as there are enough.
        var willing = 0
        for node in nodes where node.id != excluded && node.voting != .never {
            willing += 1
            if willing == wanted { break }
        }
        return VoterPlan.voterCount(settings.voters, nodes: nodes.count, limit: willing)
    }

    /// How many of these nodes are not cut off from the node.
    func reach(of node: NodeID, among nodes: [NodeID]) -> Int {
        nodes.count { !isCut(node, from: $0) }
    }

    /// Whether too few members would be left to fill all votes without this one.
    ///
    /// For example, three members with a dead one still have three voters, and regain their failure
    /// tolerance when the dead one returns. After its removal, the two others have one voter, and
    /// if that one fails no node can even rejoin. A twentieth member does not count as needed,
    /// because a cluster of 19 has fewer voters by design.
    package func isNeededAsVoter(_ node: NodeID) -> Bool {
        voterTarget(without: node) < voterTarget()
    }
}

/// The arguments of an ``Impact``, and the state after its step.
private struct Projection {
    let step: Impact.Step?
    let stopped: Set<NodeID>
    let view: ClusterView
    let memory: [NodeID: NodeMemory]
    let state: ClusterState

    init(
        step: Impact.Step?, stopped: Set<NodeID>, view: ClusterView, memory: [NodeID: NodeMemory]
    ) {
        self.step = step
        self.stopped = stopped
        self.view = view
        self.memory = memory
        var state = view.state
        switch step {
        case .apply(let command): _ = state.apply(command, at: view.raft.applied.rawValue + 1)
        case .move(let plan, _): state = state.projected(after: plan)
        case .changeMembers(let changes):
            for change in changes { _ = state.make(change, at: state.revision + 1) }
        case .handOver, nil: break
        }
        self.state = state
    }

    private func isUp(_ node: NodeID) -> Bool {
        !stopped.contains(node) && view.health(of: node).isPresent
    }

    // MARK: Voters

    var voters: (count: Int, reaches: [Int]) {
        let voters = view.raft.members.filter(\.isVoter).map(\.id.rawValue)
        let willing = state.nodes.filter { $0.voting != .never }
        if willing.count != view.state.nodes.count(where: { $0.voting != .never }) {
            return votersChosen(from: willing, after: voters)
        }
        let live = state.nodes.filter { voters.contains($0.raftID) && isUp($0.id) }.map(\.id)
        return (voters.count, reaches(live))
    }

    /// Predicts the voters that the leader will choose after the set of eligible nodes has changed.
    /// It prefers live nodes.
    ///
    /// It never promotes a node that is down, and never grows the group to an even size. So after a
    /// quorum recovery, two survivors of six members have one voter, and not five.
    private func votersChosen(
        from willing: [ClusterNode], after voters: [UInt64]
    ) -> (count: Int, reaches: [Int]) {
        var pool = willing.filter { voters.contains($0.raftID) }
        pool += willing.filter { !voters.contains($0.raftID) && view.health(of: $0.id).isPresent }
        let target = state.voterTarget()
        if pool.count < target, pool.count > voters.count, pool.count.isMultiple(of: 2) {
            pool.removeLast()
        }
        let count = max(1, min(target, pool.count))
        let live = pool.map(\.id).filter(isUp)
        // With more live candidates than voters, it is not known yet which will vote, so assume
        // that none of their links is cut.
        return (count, live.count > count ? Array(repeating: count, count: count) : reaches(live))
    }

    private func reaches(_ voters: [NodeID]) -> [Int] {
        voters.map { state.reach(of: $0, among: voters) }.sorted(by: >)
    }

    // MARK: Shards

    /// The state of the shard after the step; nil for a shard without slots.
    func outcome(of shard: Shard) -> Impact.ShardState? {
        guard state.slots.hasSlots(shard.id) else { return nil }
        let slots = state.slots.slots(of: shard.id)
        let members = [shard.primary] + shard.replicas
        let copies = members.filter {
            isUp($0) && ($0 == shard.primary || view.isInSync($0, in: shard))
        }
        let promotable = copies.filter { state.nodes[$0]?.promotion != .mustNot }
        let primary = primary(of: shard, among: promotable.filter { $0 != shard.primary })
        let memory = primary.flatMap { self.memory(of: $0, with: slots, of: shard.id) }
        return Impact.ShardState(
            id: shard.id, slots: slots, members: members, copies: copies, primary: primary,
            successors: promotable.filter { $0 != primary },
            writeRefusal: primary.flatMap { refusal(of: $0, in: shard, copies.count, memory) },
            memory: memory)
    }

    private func primary(of shard: Shard, among successors: [NodeID]) -> NodeID? {
        if case .handOver(shard.id, let named) = step,
            let successor = successors.first(where: { $0 == named ?? $0 })
        {
            return successor
        }
        if isUp(shard.primary), state.outage(of: shard)?.kind != .unserved { return shard.primary }
        let isRestrained = state.restraint(on: shard.id, at: view.wallMilliseconds) != nil
        return isRestrained ? nil : successors.first
    }

    private func refusal(
        of primary: NodeID, in shard: Shard, _ copyCount: Int, _ memory: NodeMemory?
    ) -> WriteRefusal? {
        if state.requiresReplica(shard), copyCount < 2 { return .noReplica }
        if primary != shard.primary, state.impairments[primary]?.cause == .diskFull {
            return .diskFull
        }
        let recorded = primary == shard.primary ? state.outage(of: shard)?.kind.writeRefusal : nil
        guard let memory, recorded != .diskFull else { return recorded }
        return memory.isFull ? .memoryFull : nil
    }

    private func memory(of node: NodeID, with slots: SlotSet, of shard: ShardID) -> NodeMemory? {
        guard var memory = memory[node] else { return nil }
        memory.follow(state.settings.parameters, after: view.state.settings.parameters)
        if case .move(_, let weights?) = step {
            func byteCount(_ slots: SlotSet) -> Int {
                slots.slots.reduce(0) { $0 + Int(weights[$1]) }
            }
            let growth = byteCount(slots) - byteCount(view.state.slots.slots(of: shard))
            memory.byteCount += growth
        }
        return memory
    }
}
