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
        let plan = try Self.planReplication(of: node, from: primary, in: view)
        if let refusal = plan.blockers.first { throw refusal }
        let shard = try Self.shard(ledBy: primary, in: view.state)
        try await commit(.replicate(node, shard, expecting: nil))
    }

    /// The plan of ``replicate(_:from:)``.
    ///
    /// - Throws: ``ClusterError/unsupported(_:)`` when the other node is no
    ///   primary.
    package static func planReplication(
        of node: NodeID, from primary: NodeID, in view: ClusterView
    ) throws(ClusterError) -> ChangePlan {
        let shard = try shard(ledBy: primary, in: view.state)
        var plan = try plan(.replicate(node, shard, expecting: nil), in: view)
        if view.state.nodes[node]?.shard != shard { plan.steps = [.replicate(node, shard)] }
        return plan
    }

    private static func shard(
        ledBy primary: NodeID, in state: ClusterState
    ) throws(ClusterError) -> ShardID {
        guard let node = state.nodes[primary] else { throw .unknownNode(primary) }
        guard let shard = state.shards[node.shard], shard.primary == primary else {
            throw .unsupported("node \(primary) is a replica; name the primary of its shard")
        }
        return shard.id
    }
}
