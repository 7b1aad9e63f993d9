package import RaftConsensus

/// How the Raft group stands against what it should be.
package struct VoterStatus: Hashable, Sendable {
    /// Voters that a cluster of this size should have.
    package var voterTarget = 0
    package var voters: [RaftID] = []
    /// Learners that the leader keeps caught up, so that they can replace a voter.
    package var standbys: [RaftID] = []
    /// How many more voters may fail before nothing can be decided; negative when that is so now.
    package var failureTolerance = 0
    /// Why the group is not yet as it should be. Known by the leader only.
    package var waits: [VoterPlan.Wait] = []
}
