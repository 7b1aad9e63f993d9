// Elections: Raft section 5.2, with pre-vote (thesis 9.6), leader stickiness (4.2.3) and
// check-quorum (6.2). Together they keep a group live when some links fail and others do not.
// Without pre-vote, a member that was cut off deposes the leader when it returns. Without
// stickiness, a member that cannot hear the leader deposes it at every timeout. Without
// check-quorum, a leader that gets no answers keeps the members that still hear it from electing
// another.

@_spi(Mutants) public import EmberCluster

extension RaftCore {
    /// Whether this member may start an election. It may if it is a voter in the current
    /// configuration, or in an older one whose replacement is not yet known to be committed.
    ///
    /// The latter is needed (thesis, section 4.2.2): a leader that appended its own removal and
    /// failed before that was committed may have the longest log, so that no other can be elected.
    /// It does not count its own vote. Once its removal is committed, a member never campaigns
    /// again.
    var mayCampaign: Bool {
        if isAbstaining { return false }
        if Mutant.removedStillCampaigns.isPlanted { return true }
        return configurations.hasVote(id, since: committed)
    }

    /// Stops this member from taking part in elections. Call it when the member has lost durable
    /// state, or when disaster recovery is about to replace its log. It may have forgotten a vote,
    /// or entries that it acknowledged.
    ///
    /// The member steps down and does not campaign, not even as the only voter. The caller must no
    /// longer pass messages to or from this id.
    public mutating func abstain(at now: Instant) {
        isAbstaining = true
        mayHaveActions = true
        follow(nil, in: term, at: now)
    }

    /// Lets the member take part in elections again after ``abstain(at:)``. That is safe only if
    /// the snapshot of a disaster recovery has replaced its log, and it has forgotten nothing.
    public mutating func endAbstention(at now: Instant) {
        isAbstaining = false
        mayHaveActions = true
        electionDeadline = isSoleVoter ? now : now.advanced(by: electionTimeout)
    }

    /// Whether a leader was heard within the base election timeout. This does not use the
    /// randomized timeout, because a member that drew a long one would keep refusing votes after
    /// all others have given up on the leader.
    func hasLiveLeader(at now: Instant) -> Bool {
        if isLeader { return true }
        if Mutant.stickinessMissing.isPlanted { return false }
        guard let leaderContact else { return false }
        return leaderContact.duration(to: now) < effectiveElectionTimeout
    }

    /// Keeps this member from starting an election before the deadline, even if it is the only
    /// voter.
    public mutating func putOffElection(until deadline: Instant) {
        electionDeadline = max(electionDeadline, deadline)
    }

    /// Changes the heartbeat interval and the election timeout. Time that has already passed starts
    /// no election, and does not make a leader step down. Safety does not depend on timing, so
    /// members may change these at any moment.
    public mutating func setTiming(
        heartbeatInterval: Duration, electionTimeout timeout: Duration, at now: Instant
    ) {
        let before = settings
        settings.heartbeatInterval = heartbeatInterval
        settings.electionTimeout = timeout
        guard settings != before else { return }
        drawElectionTimeout()
        if let deadline = leadership?.heartbeatDeadline {
            leadership?.heartbeatDeadline = min(deadline, now.advanced(by: heartbeatInterval))
            leadership?.graceStart = now
        } else if let leaderContact {
            putOffElection(until: leaderContact.advanced(by: electionTimeout))
        }
    }

    /// Call this when the leader's process is known to have ended. Its followers then campaign
    /// without waiting for the election timeout. They start one after another, in the order of
    /// their ids, to avoid a split vote.
    public mutating func leaderEnded(at now: Instant) {
        guard case .follower(let leader?) = role else { return }
        mayHaveActions = true
        hasLeaderEnded = true
        leaderContact = nil
        follow(nil, in: term, at: now)
        let before = configuration.members.count {
            $0 < id && $0 != leader && configuration.isVoter($0)
        }
        let delay = settings.heartbeatInterval / 4 * before
        electionDeadline = min(electionDeadline, now.advanced(by: delay))
    }

    // MARK: Candidates

    mutating func beginPreVote(at now: Instant) {
        if Mutant.preVoteSkipped.isPlanted { return beginElection(isTransfer: false, at: now) }
        var ballot = Ballot()
        ballot.record(id, isGranted: true)
        change(to: .preCandidate(ballot))
        requestVotes(in: term.next, at: now) { .preVote($0) }
    }

    /// Starts an election for the next term. `isTransfer` says that the leader asked for it, so
    /// voters ignore leader stickiness.
    mutating func beginElection(isTransfer: Bool, at now: Instant) {
        if !isTransfer { noteElection(for: term.next, at: now) }
        hardState = HardState(term: term.next, votedFor: id)
        pendingWrite.hardStateChanged = true
        var ballot = Ballot()
        ballot.record(id, isGranted: true)
        change(to: .candidate(ballot))
        requestVotes(in: term, isTransfer: isTransfer, at: now) { .vote($0) }
    }

    private mutating func requestVotes(
        in term: Term, isTransfer: Bool = false, at now: Instant,
        _ body: (VoteRequest) -> RaftMessage<Command>.Body
    ) {
        let request = VoteRequest(
            lastIndex: log.lastIndex, lastTerm: log.lastTerm, isTransfer: isTransfer)
        for voter in configuration.members where voter != id && configuration.isVoter(voter) {
            send(body(request), in: term, to: voter)
        }
        evaluateBallot(at: now)
    }

    mutating func countPreVote(
        isGranted: Bool, for campaignTerm: Term, from voter: RaftID, at now: Instant
    ) {
        guard case .preCandidate(var ballot) = role, campaignTerm == term.next else { return }
        ballot.record(voter, isGranted: isGranted)
        role = .preCandidate(ballot)
        evaluateBallot(at: now)
    }

    mutating func countVote(isGranted: Bool, from voter: RaftID, at now: Instant) {
        guard case .candidate(var ballot) = role else { return }
        ballot.record(voter, isGranted: isGranted)
        role = .candidate(ballot)
        evaluateBallot(at: now)
    }

    private mutating func evaluateBallot(at now: Instant) {
        switch role {
        case .preCandidate(let ballot):
            switch configuration.outcome(of: ballot) {
            case .won: beginElection(isTransfer: false, at: now)
            case .lost: follow(nil, in: term, at: now)
            case .open: break
            }
        case .candidate(let ballot):
            switch configuration.outcome(of: ballot) {
            case .won: lead(at: now)
            case .lost: follow(nil, in: term, at: now)
            case .open: break
            }
        case .follower, .leader: break
        }
    }

    // MARK: Voters

    /// Answers a pre-vote without changing this member's term or vote. A grant carries the term
    /// that was asked for.
    mutating func answerPreVote(
        _ request: VoteRequest, for campaignTerm: Term, from candidate: RaftID, at now: Instant
    ) {
        if hasLiveLeader(at: now) { return }
        let isGranted = campaignTerm > term && isUpToDate(request)
        send(
            .preVoteReply(VoteReply(isGranted: isGranted)), in: isGranted ? campaignTerm : term,
            to: candidate)
    }

    /// Answers a vote request. Learners vote too, because the candidate may know of a promotion
    /// that has not reached them yet.
    mutating func answerVote(_ request: VoteRequest, from candidate: RaftID, at now: Instant) {
        let isFree = hardState.votedFor == nil && leader == nil
        let isGranted = (isFree || hardState.votedFor == candidate) && isUpToDate(request)
        if isGranted {
            if hardState.votedFor == nil {
                hardState.votedFor = candidate
                pendingWrite.hardStateChanged = true
                if Mutant.voteNotPersisted.isPlanted { pendingWrite.hardStateChanged = false }
            }
            electionDeadline = now.advanced(by: electionTimeout)
        }
        send(.voteReply(VoteReply(isGranted: isGranted)), to: candidate)
    }

    /// Whether the candidate's log is at least as up to date as this one (Raft, section 5.4.1).
    private func isUpToDate(_ request: VoteRequest) -> Bool {
        if Mutant.shorterLogElected.isPlanted { return true }
        if request.lastTerm != log.lastTerm { return request.lastTerm > log.lastTerm }
        return request.lastIndex >= log.lastIndex
    }

    // MARK: Changes of role

    private mutating func lead(at now: Instant) {
        change(
            to: .leader(
                Leadership(
                    firstIndex: log.lastIndex.next, at: now,
                    heartbeatInterval: settings.heartbeatInterval)))
        let uncommitted = log.entries(from: committed.next, through: log.lastIndex)
        leadership?.uncommittedByteCount = uncommitted.reduce(0) { $0 + $1.byteCount }
        leadership?.isHeartbeatDue = true
        outbox.roleChanges.append(.becameLeader(term))
        refreshPeers(sendingFrom: log.lastIndex.next)
        appendAsLeader(.noOp, byteCount: 0)
    }

    /// Becomes, or stays, a follower. A higher term clears the vote, but does not postpone this
    /// member's own election. Only hearing a leader or granting a vote does that.
    mutating func follow(_ leader: RaftID?, in newTerm: Term, at now: Instant) {
        precondition(newTerm >= term, "following in \(newTerm) after \(term)")
        if isLeader {
            resign()
            electionDeadline = now.advanced(by: electionTimeout)
        }
        if newTerm > term {
            hardState = HardState(term: newTerm)
            pendingWrite.hardStateChanged = true
            if Mutant.termNotPersisted.isPlanted { pendingWrite.hardStateChanged = false }
            leaderContact = nil
            drawElectionTimeout()
        }
        change(to: .follower(leader: leader))
    }

    mutating func heard(leader: RaftID, at now: Instant) {
        follow(leader, in: term, at: now)
        relaxBackoff(at: now)
        leaderContact = now
        electionDeadline = now.advanced(by: electionTimeout)
    }

    private mutating func resign() {
        loseReads()
        outbox.roleChanges.append(.lostLeadership(of: term))
    }

    private mutating func change(to newRole: MemberRole) {
        let leaderBefore = leader
        role = newRole
        if leader != leaderBefore {
            outbox.roleChanges.append(.leaderKnown(leader, term))
        }
    }

    // MARK: The leader's clock

    mutating func tickLeader(at now: Instant) {
        guard let deadline = leadership?.heartbeatDeadline else { return }
        let lateness = deadline.duration(to: now)
        // This process was stalled. Restart the quorum check and the deadline of a transfer, so
        // that neither expires because of the stall.
        if lateness > settings.electionTimeout {
            let anotherChance = now.advanced(by: settings.electionTimeout)
            leadership?.graceStart = now
            leadership?.transfer?.deadline = anotherChance
        }
        if lateness >= .zero {
            let next = now.advanced(by: settings.heartbeatInterval)
            leadership?.isHeartbeatDue = true
            leadership?.heartbeatDeadline = next
            let isQuiet = mayRepeatRound(at: now)
            leadership?.repeatsRound = isQuiet
            // Followers will not answer this heartbeat, so the quorum check counts their silence
            // only from now.
            if isQuiet { leadership?.graceStart = now }
        }
        relaxBackoff(at: now)
        abortTransferIfOverdue(at: now)
        handOverIfUnfit(at: now)
        stepDownIfQuorumIsSilent(at: now)
    }

    /// Whether the next heartbeat may reuse the round number of the last one, so that followers do
    /// not answer it. It may if they have just answered and lack nothing. This matters because
    /// their answers are a large part of an idle leader's work.
    private func mayRepeatRound(at now: Instant) -> Bool {
        guard let leadership, !leadership.isBeatLight, leadership.transfer == nil,
            settings.allowsLightBeats, allPeersHaveEverything
        else { return false }
        let limit = now.nanoseconds - settings.heartbeatInterval.wholeNanoseconds * 3 / 2
        return leadership.peers.allSatisfy {
            $0.ackedRound == leadership.round && $0.lastContact?.nanoseconds ?? .min > limit
        }
    }

    private mutating func stepDownIfQuorumIsSilent(at now: Instant) {
        if Mutant.silentQuorumTolerated.isPlanted { return }
        guard let start = startOfQuorumSilence(at: now),
            start.duration(to: now) >= effectiveElectionTimeout
        else { return }
        noteElection(for: term.next, at: now)
        follow(nil, in: term, at: now)
    }

    /// The instant since which no quorum has answered; nil unless this member leads.
    private func startOfQuorumSilence(at now: Instant) -> Instant? {
        guard case .leader(let leadership) = role else { return nil }
        return configuration.quorumValue { voter in
            if voter == id { return now }
            let peer = leadership.peers.first { $0.id == voter }
            return max(peer?.lastContact ?? leadership.graceStart, leadership.graceStart)
        }
    }

    // MARK: Stalls

    /// Reports that this process was frozen for the given time. That time counts neither towards an
    /// election nor towards the leader's check of its quorum, because messages may be waiting to be
    /// read.
    public mutating func stalled(for length: Duration, at now: Instant) {
        if let start = startOfQuorumSilence(at: now) {
            leadership?.graceStart = min(start.advanced(by: length), now)
        } else if !isSoleVoter {
            noteStall(at: now)
            let deadline = electionDeadline.advanced(by: length)
            putOffElection(until: min(deadline, now.advanced(by: electionTimeout)))
        }
    }

    mutating func drawElectionTimeout() {
        electionTimeout = timeouts.drawElectionTimeout(from: effectiveElectionTimeout)
    }

    /// Counts an election towards lengthening the election timeout, unless it follows the known
    /// death of the leader. It is not called for leadership transfers.
    mutating func noteElection(for term: Term, at now: Instant) {
        if exchange(&hasLeaderEnded, with: false) { return }
        backoff.noteElection(for: term, settings, at: now)
    }

    private mutating func relaxBackoff(at now: Instant) {
        hasLeaderEnded = false
        let before = effectiveElectionTimeout
        backoff.relax(settings, at: now)
        if effectiveElectionTimeout != before { drawElectionTimeout() }
    }
}
