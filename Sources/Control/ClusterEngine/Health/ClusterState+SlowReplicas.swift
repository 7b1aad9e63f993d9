package import EmberCluster

extension ClusterState {
    /// Whether this replica has a fault that would slow its primary's replies down, so that the
    /// primary leaves it out of the in-sync set unless writes need it. An impaired primary leaves
    /// nobody out, because it must not become the only copy.
    package func isLeftOutOfSync(_ replica: NodeID) -> Bool {
        guard settings.durability == .sync,
            let shard = nodes[replica].flatMap({ shards[$0.shard] }),
            impairments[shard.primary] == nil
        else { return false }
        switch ownImpairment(of: replica)?.cause {
        case .fsyncOverdue, .diskSlow, .cpuStarved, .packetLoss: return true
        // These replicas fall out of sync by themselves, and may return as soon as they can.
        case .diskFull, .outOfSync, .primaryLostKeys, nil: return false
        }
    }
}
