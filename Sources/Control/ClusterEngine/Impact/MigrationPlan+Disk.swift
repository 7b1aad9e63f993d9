package import EmberCluster

extension MigrationPlan {
    /// The target shards whose primary or replica has too little disk space for the incoming keys.
    /// Slots that leave a target do not count, because they may leave only afterwards.
    package func targetsShortOfDisk(
        weights: SlotWeights, memory: [NodeID: NodeMemory], in state: ClusterState
    ) -> [ShardID] {
        var incoming: [ShardID: Int] = [:]
        for move in moves {
            for slot in move.slots.slots { incoming[move.target, default: 0] += Int(weights[slot]) }
        }
        return state.shards.compactMap { shard -> ShardID? in
            guard let byteCount = incoming[shard.id] else { return nil }
            let members: [NodeID] = [shard.primary] + shard.replicas
            let rooms = members.compactMap { memory[$0]?.diskRoom }
            return rooms.contains(where: { $0 < byteCount }) ? shard.id : nil
        }
    }
}
