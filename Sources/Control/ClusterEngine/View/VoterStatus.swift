package import RaftConsensus

/// The present voters of the Raft group, compared with the voters that it should have.
package struct VoterStatus: Hashable, Sendable {
    /// Voters that a cluster of this size should have.
    package var voterTarget = 0
    package var voters: [RaftID] = []
    /// Learners that the leader keeps caught up, so that they can replace a voter.
    package var standbys: [RaftID] = []
    /// How many more voters may fail before the quorum is lost; negative if it is lost already.
    package var failureTolerance = 0
    /// Why the group is not yet as it should be. Known by the leader only.
    package var waits: [VoterPlan.Wait] = []
}
