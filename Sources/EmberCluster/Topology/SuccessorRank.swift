/// How well a member suits as the next primary of its shard, apart from its data. Lower is better.
///
/// Failovers, handovers, maintenances and the planner share this ranking. The criteria stand in the
/// order of their weight.
package struct SuccessorRank: Comparable, Sendable {
    /// The node is under maintenance, so a client may stop it at any moment.
    package var isUnderMaintenance = false
    /// The node is impaired, so it would serve clients badly (see "Impaired members" in
    /// ClusterEngine/DESIGN.md).
    package var isImpaired = false
    /// New clients could not connect to it (see "Health is what clients experience" in
    /// RESPAdapter/DESIGN.md).
    package var locksClientsOut = false
    /// The node's clock is wrong, so keys would expire at the wrong time.
    package var hasWrongClock = false
    /// The node is leaving the cluster, so it would soon have to hand the shard over again.
    package var isLeaving = false
    /// What the operator wants for this node.
    package var promotion = PromotionRule.neutral
    /// The spec wants the primaries in other zones.
    package var isOutsidePreferredZones = false
    /// Another member of the shard could not replicate from it (see "A second route" in
    /// ClusterEngine/DESIGN.md).
    package var hasCutLink = false

    /// The rank of a member of which only the operator's rule is known.
    package init(promotion: PromotionRule) { self.promotion = promotion }

    /// The rank of a node in this state. A node that is not a member counts as leaving.
    package init(of id: NodeID, in state: ClusterState) {
        let node = state.nodes[id]
        let zones = state.automation.spec?.preferredZones ?? []
        isUnderMaintenance = state.nodesUnderMaintenance[id] != nil
        isImpaired = state.impairments[id] != nil
        locksClientsOut = state.clientProblems[id]?.symptoms.contains(.lockedOut) == true
        hasWrongClock = state.clockSkews[id] != nil
        isLeaving = node?.isLeaving ?? true
        promotion = node?.promotion ?? .neutral
        isOutsidePreferredZones = !zones.isEmpty && !zones.contains(node?.zone ?? "")
        hasCutLink = state.cutLinkWithinShard(of: id) != nil
    }

    package static func < (left: SuccessorRank, right: SuccessorRank) -> Bool {
        if left.isUnderMaintenance != right.isUnderMaintenance { return right.isUnderMaintenance }
        if left.isImpaired != right.isImpaired { return right.isImpaired }
        if left.locksClientsOut != right.locksClientsOut { return right.locksClientsOut }
        if left.hasWrongClock != right.hasWrongClock { return right.hasWrongClock }
        if left.isLeaving != right.isLeaving { return right.isLeaving }
        if left.promotion != right.promotion { return left.promotion.rank < right.promotion.rank }
        if left.isOutsidePreferredZones != right.isOutsidePreferredZones {
            return right.isOutsidePreferredZones
        }
        return !left.hasCutLink && right.hasCutLink
    }
}

extension ClusterState {
    /// The replicas that may be promoted without an operator, the best first.
    package func rankedSuccessors(in shard: Shard) -> [NodeID] {
        shard.replicas.map { (rank: SuccessorRank(of: $0, in: self), id: $0) }
            .filter { $0.rank.promotion != .mustNot }.sorted { $0 < $1 }.map(\.id)
    }

    /// The rank of each replica of the shard.
    package func successorRanks(in shard: Shard) -> [NodeID: SuccessorRank] {
        shard.replicas.reduce(into: [:]) { $0[$1] = SuccessorRank(of: $1, in: self) }
    }
}
