package import EmberCluster
import GossipProtocol

/// Whether waiting can make a maintenance possible (see "Maintenances" in ClusterEngine/DESIGN.md).
/// It supposes that all other maintenances end, and that all members come back and catch up.
package struct MaintenanceProspect: Hashable, Sendable {
    /// The shards to which the planner must first add a spare. A shard is listed once per spare.
    package private(set) var reinforced: [ShardID] = []
    /// The risks that waiting cannot remove and that the client has not accepted.
    package private(set) var blockers: [Blocker] = []

    package init(of request: MaintenanceRequest, in view: ClusterView) {
        let state = view.state
        let nodes = Set(state.members(in: request.scope))
        let isShaping =
            state.automation.spec?.shapeMode == .auto
            && state.pause(of: .autopilot, at: view.wallMilliseconds) == nil
        var spareCount = isShaping ? view.spareCount(beside: nodes) : 0
        let remedy =
            !isShaping
            ? "add another replica, or add a spare and set the spec's mode to auto"
            : spareCount > 0 ? "start more spares, or stop fewer nodes" : "start a spare"
        let shards = Set(nodes.compactMap { state.nodes[$0]?.shard }).sorted()
        for shard in shards.compactMap({ state.shards[$0] }) where state.holdsKeys(shard.id) {
            let members = ([shard.primary] + shard.replicas).compactMap { state.nodes[$0] }
            var others = members.filter { !nodes.contains($0.id) }
                .map { $0.id == shard.primary || $0.promotion != .mustNot }
            while spareCount > 0, request.risk(leaving: others, of: shard.id, in: state) != nil {
                spareCount -= 1
                others.append(true)
                reinforced.append(shard.id)
            }
            guard let risk = request.risk(leaving: others, of: shard.id, in: state) else {
                continue
            }
            let result = risk == .outage ? "be unavailable" : "refuse writes without a replica"
            let message = "shard \(shard.id.short) would \(result); \(remedy)"
            blockers.append(risk.blocker(of: "shard:\(shard.id)", message))
        }
        let voters = view.voters
        let left = voters.count { !nodes.contains($0) }
        // Refuse if no quorum of voters would be left, unless the cluster is new and is still
        // adding voters.
        if request.tolerance < .outage, left < voters.count, left <= voters.count / 2,
            voters.count >= view.raft.voterStatus.voterTarget
        {
            let message =
                """
                only \(left) of \(voters.count) voters would be left; stop fewer nodes, or make \
                other nodes the voters with 'emberctl raft voting' (PUT /v1/nodes/{id}/voting)
                """
            blockers.append(
                MaintenanceRequest.Tolerance.outage.blocker(of: "cluster:\(state.id)", message))
        }
    }
}

extension ClusterView {
    /// The number of spares that a maintenance of these nodes can count on. That includes spares
    /// under another maintenance, and surplus replicas that were added for another maintenance.
    fileprivate func spareCount(beside nodes: Set<NodeID>) -> Int {
        let granted = state.nodesUnderMaintenance
        return state.shards.reduce(0) { sum, shard in
            let members = ([shard.primary] + shard.replicas).compactMap { state.nodes[$0] }
            if members.contains(where: { nodes.contains($0.id) }) { return sum }
            let usableCount = members.count { node in
                !node.isLeaving && node.promotion != .mustNot
                    && state.ownImpairment(of: node.id) == nil
                    && (health(of: node.id).isPresent || granted[node.id] != nil)
            }
            let replicaCount = max(
                state.automation.spec?.replicasPerShard ?? 0, state.requiresReplica(shard) ? 1 : 0)
            let needed = state.isSpare(shard.primary) ? 0 : 1 + replicaCount
            return sum + max(0, usableCount - needed)
        }
    }
}

extension MaintenanceRequest {
    /// The risk to a shard that the client has not accepted; nil if there is none.
    ///
    /// - Parameter members: For each member that is left, whether it may be the primary.
    func risk(leaving members: [Bool], of shard: ShardID, in state: ClusterState) -> Tolerance? {
        let lacksReplica = state.requiresReplica(in: shard) && members.count < 2
        let risk: Tolerance =
            !members.contains(true) ? .outage : lacksReplica ? .refusedWrites : .none
        return risk > tolerance ? risk : nil
    }
}
