/// The role of a node in the Raft group.
public enum RaftMembership: String, Hashable, Sendable, CaseIterable {
    case voter
    case learner
    /// It learns the topology from the members.
    case none
}
