// Cheap stand-ins for the real changes, with which the planner predicts the effect of many steps.
// Their results never enter the log.

extension ClusterState {
    /// The state with only these shards and their members. Code that walks all nodes or shards
    /// takes constant time on it.
    package func excerpt(of ids: [ShardID]) -> ClusterState {
        var excerpt = self
        excerpt.shards = OrderedTable(ids.compactMap { shards[$0] })
        excerpt.nodes = OrderedTable(
            excerpt.shards.flatMap { [$0.primary] + $0.replicas }.compactMap { nodes[$0] })
        excerpt.failures = OrderedTable(excerpt.nodes.compactMap { failures[$0.id] })
        return excerpt
    }

    /// Takes a replica or a spare out of the nodes and shards, and leaves all other records.
    package mutating func assume(removalOf id: NodeID) {
        guard let shard = nodes[id]?.shard else { return }
        if shards[shard]?.primary == id { shards[shard] = nil }
        shards.update(shard) { $0.remove(id) }
        nodes[id] = nil
    }
}
