// Membership changes by joint consensus (Raft section 6; thesis 4.3), in force when appended.
//
// 1) A new member begins as a learner, in one simple entry.
// 2) A change of voters appends the joint configuration. The leader leaves it by itself, once it is
//    committed, by appending the configuration it leads to.
// 3) A leader that is not a voter in the committed configuration hands over and steps down.
//
// No change begins before the leader has committed an entry of its own term, nor before the last
// change is committed: otherwise two configurations without a common member could both decide.

@_spi(Mutants) import EmberCluster

extension RaftCore {
    /// Proposes a new set of members, by joint consensus if the voters change (thesis, section
    /// 4.3).
    ///
    /// - Parameters:
    ///   - voters: Each must be a member already, as a voter or a learner. Any number may change.
    ///   - learners: Members without a vote. A member in neither list is removed.
    /// - Returns: The position of the entry; nil if these are the members already.
    /// - Throws: ``RaftRefusal/noCommitInTerm`` or ``RaftRefusal/changeInFlight`` if it is too
    ///   early; ``RaftRefusal/noVoters`` or ``RaftRefusal/notAMember(_:)`` for wrong lists; or as
    ///   ``propose(_:byteCount:)`` does on a member that takes no proposals.
    public mutating func proposeConfiguration(
        voters: [RaftID], learners: [RaftID]
    ) throws(RaftRefusal) -> LogPosition? {
        let leadership = try requireProposing()
        mayHaveActions = true
        let latest = configurations.latest
        var hasCommittedInTerm = committed >= leadership.firstIndex
        if Mutant.changeWithoutBarrier.isPlanted { hasCommittedInTerm = true }
        guard hasCommittedInTerm else { throw .noCommitInTerm }
        guard latest.index <= committed, !latest.configuration.isJoint else {
            throw .changeInFlight
        }
        if voters.isEmpty { throw .noVoters }
        for voter in voters where !latest.configuration.contains(voter) {
            throw .notAMember(voter)
        }
        let target = RaftConfiguration(voters: voters, learners: learners)
        if target == latest.configuration { return nil }
        let isSimple = target.voters == latest.configuration.voters
        return appendConfiguration(
            RaftConfiguration(
                voters: target.voters,
                outgoingVoters: isSimple ? [] : latest.configuration.voters,
                learners: target.learners))
    }

    /// Returns the metadata (index, term and configuration) to store with a snapshot of the state
    /// machine at `index`. Returns nil unless `index` has been handed out to be applied, and is not
    /// older than the newest snapshot.
    public func snapshotPoint(at index: LogIndex) -> SnapshotPoint? {
        guard index >= snapshot.index, index <= applied, let term = log.term(at: index)
        else { return nil }
        return SnapshotPoint(
            index: index, term: term, configuration: configurations.configuration(asOf: index))
    }

    /// Takes the next step of a membership change once its latest entry is committed. Called
    /// whenever the leader's commit index has moved.
    mutating func continueConfigurationChange(at now: Instant) {
        let latest = configurations.latest
        guard isLeader, latest.index <= committed else { return }
        if latest.configuration.isJoint {
            appendConfiguration(latest.configuration.afterLeavingJoint)
        } else if !latest.configuration.isVoter(id) {
            leave(at: now)
        }
    }

    /// Updates the leader's peers to match the configuration. Existing peers keep their progress,
    /// and the first message to a new peer carries the entry at `next`.
    mutating func refreshPeers(sendingFrom next: LogIndex) {
        let known = leadership?.peers ?? []
        let peers = configuration.members.filter { $0 != id }.map { member in
            known.first { $0.id == member } ?? PeerProgress(id: member, next: next)
        }
        leadership?.peers = peers
    }

    @discardableResult
    private mutating func appendConfiguration(_ configuration: RaftConfiguration) -> LogPosition {
        // Eight bytes per id is close enough to the encoded size for flow control.
        appendAsLeader(
            .configuration(configuration), byteCount: 8 * configuration.members.count)
    }

    /// Steps down after this leader has lost its vote. It first sends the new commit index, so that
    /// the others know of the change, and then asks the most up-to-date voter to campaign.
    private mutating func leave(at now: Instant) {
        pump()
        if let target = bestTransferTarget(at: now) { send(.timeoutNow, to: target) }
        follow(nil, in: term, at: now)
    }
}
