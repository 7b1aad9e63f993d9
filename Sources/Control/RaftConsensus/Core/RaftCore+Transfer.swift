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

    /// Whom leadership is being handed to; nil when to nobody.
    public var transferTarget: RaftID? { leadership?.transfer?.target }

    /// Repeated at each answer of the target, in case the request was lost: to a target that has
    /// begun its election it is a message of an old term.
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
        // No member can take over now. Each attempt stops proposals, so the next round waits.
        leadership?.decliners = []
        let pause = settings.electionTimeout * 10
        leadership?.handsOverAfter = now.advanced(by: pause)
    }

    /// The member that, as far as the leader knows, lacks the fewest entries. Silent members, and
    /// members that did not take over when asked, come last. A member with a hanging disk also
    /// comes last: it acknowledges no entries, and as a candidate it sends no messages.
    public func bestHeir(at now: Instant) -> RaftID? {
        guard let leadership else { return nil }
        func rank(_ peer: PeerProgress) -> Int {
            (isHeard(peer, at: now) ? 2 : 0) + (leadership.decliners.contains(peer.id) ? 0 : 1)
        }
        return leadership.peers.filter { configuration.isVoter($0.id) && $0.id != id }
            .max { (rank($0), $0.match, $1.id) < (rank($1), $1.match, $0.id) }?.id
    }

    /// A follower is ticked at its election deadline. Where that is long over, the process did not
    /// run.
    mutating func noteStall(at now: Instant) {
        guard !isLeader, mayCampaign,
            electionDeadline.advanced(by: settings.heartbeatInterval) < now
        else { return }
        awokeAt = now
    }

    private func isHeard(_ peer: PeerProgress, at now: Instant) -> Bool {
        peer.lastContact.map { $0.duration(to: now) < effectiveElectionTimeout } ?? false
    }

    /// Tries to hand leadership over, at every heartbeat until another member leads. Proposals are
    /// refused during an attempt, so silent members are not asked. If only this disk hangs, the
    /// others commit entries that it has not written. If their disks hang too, none of them could
    /// win an election.
    mutating func handOverIfUnfit(at now: Instant) {
        guard !isFitToLead, isStorageFull || commitIndex > durable, let leadership,
            leadership.transfer == nil,
            leadership.handsOverAfter <= now,
            let heir = bestHeir(at: now), let position = leadership.position(of: heir),
            isHeard(leadership.peers[position], at: now)
        else { return }
        try? transferLeadership(to: heir, at: now)
    }

    /// The leader gives a transfer up after T. A node that was stopped reads such an old request
    /// after newer heartbeats, so it takes none in its first T.
    mutating func receiveTimeoutNow(from peer: RaftID, at now: Instant) {
        let isAwake = awokeAt.map { $0.advanced(by: settings.electionTimeout) <= now } ?? true
        guard !isLeader, mayCampaign, isFitToLead, isAwake else { return }
        electionDeadline = now.advanced(by: electionTimeout)
        beginElection(isTransfer: true, at: now)
    }
}
