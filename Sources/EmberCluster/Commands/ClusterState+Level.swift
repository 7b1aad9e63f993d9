// The log's decisions about the feature level (see "Versions" in EmberCluster/DESIGN.md).

extension ClusterState {
    mutating func raise(
        to level: FeatureLevel, seen: Revision, sharesEntries: Bool, _ index: Revision
    ) -> ApplyOutcome {
        guard level > featureLevel else { return .unchanged }
        guard nodes.allSatisfy({ $0.raftID <= seen }) else {
            return .refused(
                .notReady(
                    "a node joined while the versions of the nodes were being checked; try again"))
        }
        featureLevel = level
        if sharesEntries { formation.sharesEntries = true }
        // Advance the revision, because nodes outside the Raft group only fetch the state when it
        // changes.
        revision = index
        return .changed
    }
}
