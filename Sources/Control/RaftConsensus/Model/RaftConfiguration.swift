/// The members of the group, as one log entry states them (Raft thesis, chapter 4).
///
/// While `outgoingVoters` is not empty the configuration is *joint*: elections and commits need a
/// majority of `voters` and a majority of `outgoingVoters`. A demoted voter stands in
/// `outgoingVoters` and `learners` until the joint configuration is left.
public struct RaftConfiguration: Hashable, Sendable {
    /// The members that vote, in ascending order and without duplicates.
    public let voters: [RaftID]

    /// The voters before the change that is under way, ascending; empty when none is.
    public let outgoingVoters: [RaftID]

    /// Members that receive the log but count towards no quorum, in ascending order. None of them
    /// is in `voters`.
    public let learners: [RaftID]

    /// Sorts its arguments and drops repetitions; a voter is never also a learner.
    public init(voters: [RaftID], outgoingVoters: [RaftID] = [], learners: [RaftID] = []) {
        self.voters = Self.normalized(voters)
        self.outgoingVoters = Self.normalized(outgoingVoters)
        self.learners = Self.normalized(learners).filter { !voters.contains($0) }
    }

    /// A member has this configuration until it hears from a leader. Nobody can be elected in it.
    public static let empty = RaftConfiguration(voters: [])

    /// Whether a change of voters is under way.
    public var isJoint: Bool { !outgoingVoters.isEmpty }

    /// All voters and learners, including the leader, in ascending order.
    public var members: [RaftID] { Self.normalized(voters + outgoingVoters + learners) }

    /// Whether `id` is a voter. During a change of voters, both the old and the new ones count.
    public func isVoter(_ id: RaftID) -> Bool {
        voters.contains(id) || outgoingVoters.contains(id)
    }

    /// Whether `id` is a member: a voter, an outgoing voter or a learner.
    public func contains(_ id: RaftID) -> Bool { isVoter(id) || learners.contains(id) }

    /// The configuration that results when the change of voters under way (joint consensus)
    /// completes.
    package var afterLeavingJoint: RaftConfiguration {
        RaftConfiguration(voters: voters, learners: learners)
    }

    private static func normalized(_ ids: [RaftID]) -> [RaftID] {
        var result: [RaftID] = []
        result.reserveCapacity(ids.count)
        for id in ids.sorted() where id != result.last { result.append(id) }
        return result
    }
}
