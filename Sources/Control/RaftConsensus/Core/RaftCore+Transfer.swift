// Leadership transfer, thesis section 3.10: stop taking proposals, bring the target up to date, ask
// it to campaign at once.

public import EmberCluster

extension RaftCore {
    /// Hands leadership to `target` (thesis, section 3.10). Proposals are refused until it leads,
    /// or until an election timeout has passed. Naming this member does nothing.
    ///
    /// - Throws: ``RaftRefusal/notLeader(leader:)``, ``RaftRefusal/notAVoter(_:)``, or
    ///   ``RaftRefusal/transferring(to:)`` during a transfer to another member.
    public mutating func transferLeadership(
        to target: RaftID, at now: Instant
    ) throws(RaftRefusal) {
        let leadership = try requireLeadership()
        if target == id { return }
        mayHaveActions = true
        guard configuration.isVoter(target) else { throw .notAVoter(target) }
        if let transfer = leadership.transfer, transfer.target != target {
            throw .transferring(to: transfer.target)
        }
        let deadline = now.advanced(by: effectiveElectionTimeout)
        self.leadership?.transfer = Leadership.Transfer(target: target, deadline: deadline)
        handOverIfCaughtUp(target)
    }

    /// The target of the leadership transfer in progress; nil if there is none.
    public var transferTarget: RaftID? { leadership?.transfer?.target }

    /// Sends `timeoutNow` to the target of the transfer once it has the whole log. This repeats at
    /// each reply of the target, in case the message was lost. A repeat is harmless, because a
    /// target that has begun its election is in a later term.
    mutating func handOverIfCaughtUp(_ peer: RaftID) {
        guard let leadership, leadership.transfer?.target == peer,
            let position = leadership.position(of: peer),
            leadership.peers[position].match == log.lastIndex
        else { return }
        send(.timeoutNow, to: peer)
    }

    mutating func abortTransferIfOverdue(at now: Instant) {
        guard let transfer = leadership?.transfer, now >= transfer.deadline else { return }
        leadership?.transfer = nil
        leadership?.decliners.append(transfer.target)
        let others = configuration.voters.filter { $0 != id }
        guard let decliners = leadership?.decliners, others.allSatisfy(decliners.contains) else {
            return
        }
        // No member can take over now. Wait before asking them all again, because proposals are
        // refused during each attempt.
        leadership?.decliners = []
        let pause = settings.electionTimeout * 10
        leadership?.handsOverAfter = now.advanced(by: pause)
    }

    /// Returns the best member to transfer leadership to: the one that lacks the fewest entries, as
    /// far as the leader knows. Silent members, and members that did not take over when asked, come
    /// last. A member with a hanging disk also comes last: it acknowledges no entries, and as a
    /// candidate it sends no messages.
    public func bestTransferTarget(at now: Instant) -> RaftID? {
        guard let leadership else { return nil }
        // Higher is better. A silent member is probably down, while one that declined may only
        // have been slow. The lower ID wins a tie.
        func rank(_ peer: PeerProgress) -> (isHeard: Int, isWilling: Int, match: LogIndex) {
            let hasDeclined = leadership.decliners.contains(peer.id)
            return (isHeard(peer, at: now) ? 1 : 0, hasDeclined ? 0 : 1, peer.match)
        }
        return leadership.peers.filter { configuration.isVoter($0.id) && $0.id != id }
            .max { rank($0) == rank($1) ? $1.id < $0.id : rank($0) < rank($1) }?.id
    }

    /// Notes that the process has stalled if the election deadline is long past. A running follower
    /// would have been ticked at that deadline.
    mutating func noteStall(at now: Instant) {
        guard !isLeader, mayCampaign,
            electionDeadline.advanced(by: settings.heartbeatInterval) < now
        else { return }
        awokeAt = now
    }

    private func isHeard(_ peer: PeerProgress, at now: Instant) -> Bool {
        peer.lastContact.map { $0.duration(to: now) < effectiveElectionTimeout } ?? false
    }

    /// Tries to transfer leadership if this leader's disk is full or hangs. It is called at every
    /// heartbeat until another member leads. Silent members are not asked, because proposals are
    /// refused during an attempt.
    ///
    /// With a hanging disk, it waits until the others have committed entries that this leader has
    /// not written, which proves that their disks work. If theirs hang too, none of them could win
    /// an election.
    mutating func handOverIfUnfit(at now: Instant) {
        guard !isFitToLead, isStorageFull || commitIndex > durable, let leadership,
            leadership.transfer == nil,
            leadership.handsOverAfter <= now,
            let target = bestTransferTarget(at: now),
            let position = leadership.position(of: target),
            isHeard(leadership.peers[position], at: now)
        else { return }
        try? transferLeadership(to: target, at: now)
    }

    /// Starts an election at the leader's request, unless this node has woken from a stall within
    /// the last election timeout. The leader abandons a transfer after that timeout, so a request
    /// that waited in the socket during the stall may be obsolete.
    mutating func receiveTimeoutNow(from peer: RaftID, at now: Instant) {
        let isAwake = awokeAt.map { $0.advanced(by: settings.electionTimeout) <= now } ?? true
        guard !isLeader, mayCampaign, isFitToLead, isAwake else { return }
        electionDeadline = now.advanced(by: electionTimeout)
        beginElection(isTransfer: true, at: now)
    }
}
