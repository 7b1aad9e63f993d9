// A *meeting* is an attempt to bring this node and the node at a given address into one cluster. A
// client request or an operation starts it.

import EmberCluster
import RaftConsensus
import WireCodec

extension ClusterEngine {
    mutating func meet(
        _ target: JoinTarget, _ intent: JoinIntent, for origin: Meeting.Origin, at now: Instant
    ) {
        let id = local.nextRequestID()
        let meeting = Meeting(
            id: id, origin: origin, target: target, intent: intent,
            deadline: now.advanced(by: settings.joinTimeout), begunAt: applied.rawValue)
        guard hasRoomForCalls else { return conclude(meeting, .failure(.overloaded)) }
        meetings.add(meeting)
        introduceSelf(in: meeting, at: now)
        clock.wake(by: now.advanced(by: EngineClock.busyInterval))
    }

    mutating func retryMeetings(at now: Instant) {
        for meeting in meetings {
            if meeting.deadline <= now {
                // If a connection has failed, `lastRefusal` has the more precise error.
                let missing = ClusterError.notReached(bus: meeting.target.bus, .unanswered)
                let error = meeting.lastRefusal ?? (guide.isLeaderMissing ? .noLeader : missing)
                endMeeting(meeting.id, .failure(error))
            } else if meeting.askedAt.advanced(by: retryInterval(of: meeting)) <= now {
                introduceSelf(in: meeting, at: now)
            }
        }
    }

    /// A node that has answered is busy with its join, or slow. It is asked less and less often.
    private func retryInterval(of meeting: Meeting) -> Duration {
        guard meeting.peer != nil else { return settings.retryInterval }
        let age = settings.joinTimeout - meeting.askedAt.duration(to: meeting.deadline)
        return settings.retryInterval(after: age)
    }

    private mutating func introduceSelf(in meeting: Meeting, at now: Instant) {
        // Wait until a new cluster of one has added this node to its log, which takes a few
        // milliseconds.
        guard state.nodes[local.id] != nil || addresses.hasMembersOnDisk else {
            return clock.wake(by: now.advanced(by: .milliseconds(5)))
        }
        meetings.update(meeting.id) { $0.askedAt = now }
        let introduction = introduction(meeting.intent, at: now)
        outbox.ask(.introduce(introduction), as: meeting.id, to: meeting.target.address)
    }

    /// Handles the other node's description of itself and its cluster, and decides which side joins
    /// the other.
    mutating func targetIntroduced(
        _ introduction: Introduction, in id: UInt64, at now: Instant
    ) {
        guard let intent = meetings[id]?.intent else { return }
        meetings.update(id) { $0.introduced(introduction) }
        let verdict = JoinRule.verdict(
            left: self.introduction(intent, at: now), right: introduction)
        if hasOtherKeyspace(than: introduction, joining: verdict == .leftJoins) {
            return endMeeting(id, .failure(.joinsDatabases))
        }
        switch verdict {
        case .leftJoins: confirm(with: introduction.identity, at: now)
        case .rightJoins: expect(introduction.identity, in: id)
        case .alreadyTogether: break
        case .refused(.sealed(let target)):
            // Keep trying: the other node is about to join a third cluster, and the join can be
            // retried once it is a member there.
            meetings.update(id) { $0.lastRefusal = .joinRefused(.sealed(target: target)) }
        case .refused(let refusal):
            endMeeting(id, .failure(.joinRefused(refusal)))
        }
        if let meeting = meetings[id] { checkMeeting(meeting) }
    }

    /// The other node should join this cluster. If the state already forbids it, the meeting fails.
    private mutating func expect(_ joiner: PeerIdentity, in id: UInt64) {
        guard let refusal = blocker(to: joiner) else { return }
        let error = ClusterError.joinRefused(refusal)
        // The first such refusal is not final: the node may have completed its join after it sent
        // its answer, so it is asked again.
        if case .memberElsewhere = refusal, meetings[id]?.lastRefusal != error {
            meetings.update(id) { $0.lastRefusal = error }
        } else {
            endMeeting(id, .failure(error))
        }
    }

    // MARK: Ending

    /// Ends the meetings that the latest entries have completed. There may be hundreds, so an input
    /// that applies nothing checks none.
    mutating func checkMeetings() {
        guard meetings.checkedAt != applied.rawValue else { return }
        meetings.checkedAt = applied.rawValue
        for meeting in meetings { checkMeeting(meeting) }
    }

    /// Ends the meeting if both nodes are in one cluster now.
    private mutating func checkMeeting(_ meeting: Meeting) {
        let outcome = meeting.outcome(in: state, of: peerIdentity) { addresses.isOnDisk($0) }
        if let outcome { endMeeting(meeting.id, outcome) }
    }

    /// Reports to the pending join attempts that a connection to the address could not be opened or
    /// has broken. An attempt ends if it has been failing for long enough.
    mutating func meetingsUnreachable(
        _ address: NodeAddress, _ failure: ReachFailure, at now: Instant
    ) {
        for meeting in meetings {
            let timeout = settings.refusalTimeout
            let error = meetings.update(meeting.id) {
                $0.unreachable(address, failure, timeout: timeout, at: now)
            }
            if let error = error ?? nil { endMeeting(meeting.id, .failure(error)) }
        }
    }

    /// Handles a refusal by the other side. A retryable refusal does not end the meeting.
    mutating func meetingRefused(_ id: UInt64, _ error: ClusterError) {
        guard meetings[id] != nil else { return }
        if !error.isRetryable { return endMeeting(id, .failure(error)) }
        if error != .noLeader, error != .outcomeUnknown {
            meetings.update(id) { $0.lastRefusal = error }
        }
    }

    /// Passes the reason why a join has failed to all pending attempts to join with that cluster.
    mutating func notifyMeetings(with cluster: ClusterID, _ error: ClusterError) {
        founders.refused(by: cluster, error)
        for meeting in meetings where meeting.peer?.identity.cluster == cluster {
            // Give up only on the second identical refusal, because the first may come from an
            // outdated state of the other node.
            meetings.update(meeting.id) { $0.lastRefusal = error }
            if !error.isRetryable, meeting.lastRefusal == error {
                endMeeting(meeting.id, .failure(error))
            }
        }
    }

    /// Ends the join attempts with a node that is refused, or was removed before it completed its
    /// join. They would otherwise invite the node again.
    mutating func endMeetings(with node: NodeID, _ error: ClusterError = .joinRefused(.removed)) {
        for meeting in meetings where meeting.peer?.identity.node == node {
            endMeeting(meeting.id, .failure(error))
        }
    }

    mutating func endAllMeetings(_ error: ClusterError) {
        for meeting in meetings { endMeeting(meeting.id, .failure(error)) }
    }

    mutating func endMeeting(_ id: UInt64, _ result: Result<NodeID, ClusterError>) {
        if let meeting = meetings.take(id) { conclude(meeting, result) }
    }

    private mutating func conclude(_ meeting: Meeting, _ result: Result<NodeID, ClusterError>) {
        switch meeting.origin {
        case .service(let caller): outbox.answer(caller, result.map { .met($0) })
        case .job(let job, let target):
            controllers.jobs.meetingEnded(of: job, target: target, result)
        }
    }
}
