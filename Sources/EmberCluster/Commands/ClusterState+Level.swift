// The log's decisions about the feature level (DESIGN D14), and what each level changes.

extension ClusterState {
    /// Whether shards have an in-sync set, and ids of their own.
    package var hasInSyncSets: Bool { featureLevel >= .second }

    mutating func raise(
        to level: FeatureLevel, seen: Revision, lease: Duration?, _ index: Revision
    ) -> ApplyOutcome {
        guard level > featureLevel else { return .unchanged }
        guard nodes.allSatisfy({ $0.raftID <= seen }) else {
            return .refused(.notReady("a node was admitted while the others were asked"))
        }
        begin(level)
        beginLeases(of: lease)
        // The topology has another form from now on, and so another hash.
        revision = index
        return .changed
    }

    /// Takes the cluster to a level. Members may have had different snapshots of the level before,
    /// so everything here follows from what those snapshots contain.
    mutating func begin(_ level: FeatureLevel) {
        let hadInSyncSets = hasInSyncSets
        featureLevel = level
        guard hasInSyncSets, !hadInSyncSets else { return }
        keepGenerations()
        shards.updateAll { shard in
            shard.setPrimary(
                boot: processes[shard.primary]?.boot ?? .none, at: shard.primarySince)
        }
    }
}
