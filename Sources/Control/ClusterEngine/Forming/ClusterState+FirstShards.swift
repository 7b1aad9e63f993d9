import EmberCluster

extension ClusterState {
    /// The members of the first shards, each with its primary first.
    ///
    /// Shards that need a replica in sync get their members before their slots. A founder may fail
    /// over, move or lose its disk in between. The shards that exist then stay as they are, and the
    /// other founders fill the gaps, because a primary cannot leave its replicas.
    ///
    /// - Parameter placement: The shards as they would be made from these founders alone.
    func firstShards(of founders: [NodeID], placedAs placement: [[NodeID]]) -> [[NodeID]] {
        guard settings.usesFloors, founders.contains(where: { role(of: $0) == .replica }) else {
            return placement
        }
        var groups = founders.compactMap { node -> [NodeID]? in
            guard let shard = nodes[node].flatMap({ shards[$0.shard] }), shard.primary == node,
                !shard.replicas.isEmpty
            else { return nil }
            return [node] + shard.replicas.filter(founders.contains)
        }
        var free = founders.filter { !groups.joined().contains($0) }
        while groups.count < placement.count,
            let position = free.firstIndex(where: { role(of: $0) == .primary })
        {
            groups.append([free.remove(at: position)])
        }
        // The replicas of a lost primary come first, so that none is left without a primary.
        free = free.filter { role(of: $0) == .replica } + free.filter { role(of: $0) == .primary }
        for (position, wanted) in zip(groups.indices, placement) {
            let added = free.prefix(max(0, wanted.count - groups[position].count))
            groups[position] += added
            free.removeFirst(added.count)
        }
        return groups
    }
}
