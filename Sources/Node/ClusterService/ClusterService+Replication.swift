package import ClusterEngine
package import EmberCluster

extension ClusterService {
    /// Makes a node a replica of a primary. It gives up its own shard, which must be empty.
    ///
    /// - Throws: ``ClusterError/blocked(_:)`` while the node serves slots or has replicas, and what
    ///   ``planReplication(of:from:in:)`` throws.
    package func replicate(
        _ node: NodeID, from primary: NodeID
    ) async throws(ClusterError) {
        _ = try await stableState()
        let view = view
        let shard = try Self.shard(ledBy: primary, in: view.state)
        let command = ClusterCommand.replicate(node, shard, expecting: nil)
        if let refusal = try ChangePlan(checking: command, in: view).blockers.first {
            throw refusal
        }
        try await commit(command, taking: node) { view throws(ClusterError) in
            try Self.planReplication(of: node, from: primary, in: view)
        }
    }

    /// Returns what ``replicate(_:from:)`` would do, for a dry run.
    ///
    /// - Throws: ``ClusterError/unsupported(_:)`` when the other node is no
    ///   primary.
    package static func planReplication(
        of node: NodeID, from primary: NodeID, in view: ClusterView,
        memory: [NodeID: NodeMemory] = [:]
    ) throws(ClusterError) -> ChangePlan {
        let shard = try shard(ledBy: primary, in: view.state)
        let command = ClusterCommand.replicate(node, shard, expecting: nil)
        var plan = try ChangePlan(checking: command, in: view)
        guard view.state.nodes[node]?.shard != shard else { return plan }
        plan.steps = [.replicate(node, shard)]
        plan.addRisk(ofDissolvingShardOf: node, in: view.state)
        plan.addRisk(of: .apply(command), in: view)
        if var copy = memory[primary], let limit = memory[node]?.limit, limit != copy.limit {
            copy.limit = limit
            let clause = "the shard's keys do not fit within the maxmemory of node \(node.short)"
            if copy.excess > 0 { plan.warnings.append(.risk(clause)) }
        }
        return plan
    }

    private static func shard(
        ledBy primary: NodeID, in state: ClusterState
    ) throws(ClusterError) -> ShardID {
        guard let node = state.nodes[primary] else { throw .unknownNode(primary) }
        guard let shard = state.shards[node.shard], shard.primary == primary else {
            throw .unsupported(
                "node \(primary) is a replica; specify the primary of its shard instead")
        }
        return shard.id
    }
}
