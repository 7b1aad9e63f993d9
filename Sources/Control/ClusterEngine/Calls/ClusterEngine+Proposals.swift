// The leader checks the changes that it is asked for, and appends them to its log. Those that come
// in crowds pass the ``ProposalQueue`` first, and share their entries.

@_spi(Mutants) import EmberCluster
import RaftConsensus
import WireCodec

extension ClusterEngine {
    /// A stamped change that has passed the leader's checks, and the call that it belongs to.
    private typealias Proposal = (id: UInt64, change: ClusterCommand)

    mutating func propose(_ command: ClusterCommand, for id: UInt64, at now: Instant) {
        if mayAppend(command, for: id, at: now) { append([(id, command)], at: now) }
    }

    // MARK: Sharing

    /// Whether this node leads, and lets the change wait for others of its kind.
    func queues(_ command: ClusterCommand) -> Bool {
        guard raft.isLeader, state.formation.sharesEntries else { return false }
        switch command.change {
        // An admission has an entry of its own, but shares the write and the messages.
        case .admitNode: return true
        // Only these jobs come in crowds. The steps of others must keep their order.
        case .advanceJob(let id, _), .endJob(let id, _, _):
            return state.jobs[id]?.kind.addsOneNode == true
        default: return command.isShareable
        }
    }

    /// Appends the queued changes when they are due. They are checked only now, so to all rules a
    /// queued change is one that is still on its way to the leader.
    mutating func proposeQueued(at now: Instant) {
        guard let deadline = calls.queueDeadline else { return }
        guard deadline <= now || !raft.isLeader else { return clock.wake(by: deadline) }
        var batch: [Proposal] = []
        var byteCount = 0
        for id in calls.takeQueued(nodeCount: state.nodes.count + meetings.count, at: now) {
            guard let command = takeAttempt(id, at: now), mayAppend(command, for: id, at: now)
            else { continue }
            guard command.isShareable else {
                append([(id, command)], at: now)
                continue
            }
            batch.append((id, command))
            byteCount += command.wireBytes.count
            if batch.count == ClusterCommand.batchLimit
                || byteCount >= settings.raft.appendByteLimit
            {
                append(exchange(&batch, with: []), at: now)
                byteCount = 0
            }
        }
        if !batch.isEmpty { append(batch, at: now) }
    }

    // MARK: Checking

    /// Whether the change may go into the log now. If not, its call is answered or postponed.
    private mutating func mayAppend(
        _ command: ClusterCommand, for id: UInt64, at now: Instant
    ) -> Bool {
        if let record = command.stamp.flatMap({ state.proposals.record(of: $0) }) {
            let answer = EngineAnswer.applied(record.outcome, revision: record.index)
            deliver(calls.decided(id, answer, at: LogIndex(record.index), applied: applied))
            return false
        }
        if case .admitNode(let admission) = command.action {
            return mayAppend(admission, for: id, at: now)
        }
        if mustYieldVote(command.change, at: now) {
            let refusal = ClusterError.notReady(
                """
                the node cannot be removed yet, because it is still a Raft voter; try again \
                shortly
                """)
            calls.postpone(id, by: .milliseconds(50), because: refusal, at: now)
            return false
        }
        if mustKeepReplicas(against: command, at: now) {
            let refusal = ClusterError.notReady(
                "the last replica stays in sync until it is known that the primary is not at fault")
            deliver(calls.end(id, .failure(refusal)))
            return false
        }
        if case .setInSync(let shard, let since, _) = command.action,
            controllers.failovers.isDeciding(shard, since: since)
        {
            // A failover is choosing the next primary from the in-sync set, so the set must not
            // change.
            let refusal = ClusterError.notReady(
                """
                the list of in-sync replicas cannot change while the shard is choosing a new \
                primary
                """)
            calls.postpone(id, by: .milliseconds(50), because: refusal, at: now)
            return false
        }
        return true
    }

    /// A joiner repeats its request until it has an answer, each time through another member and so
    /// under another stamp. A slow leader must not get slower by giving each repeat an entry.
    private mutating func mayAppend(
        _ admission: NodeAdmission, for id: UInt64, at now: Instant
    ) -> Bool {
        if controllers.jobs.isCancelled(admission, at: now) {
            deliver(calls.end(id, .failure(.joinRefused(.withdrawn))))
        } else if state.arrivals[admission.id]?.nonce == admission.nonce {
            deliver(calls.end(id, .success(.applied(.unchanged, revision: applied.rawValue))))
        } else if controllers.pendingAdmissions.contains(admission.nonce) {
            calls.postpone(id, by: .milliseconds(50), at: now)
        } else {
            return true
        }
        return false
    }

    // MARK: Appending

    /// Appends the changes as one entry.
    private mutating func append(_ proposals: [Proposal], at now: Instant) {
        let ids = proposals.map(\.id)
        let parts = proposals.map { $0.change.dated(clock.wallTime(at: now)) }
        let entry = parts.count == 1 ? parts[0] : .batch(parts)
        do {
            let position = try raft.propose(entry, byteCount: entry.wireBytes.count)
            calls.proposed(ids, at: position)
            appended(entry, at: position.index)
            if case .admitNode(let admission) = entry.action {
                controllers.pendingAdmissions.insert(admission.nonce)
            }
            if Mutant.answeredBeforeCommit.isPlanted {
                let answer = EngineAnswer.applied(.changed, revision: position.index.rawValue)
                for id in ids { deliver(calls.end(id, .success(answer))) }
            }
        } catch {
            for id in ids { appendRefused(error, for: id, at: now) }
        }
    }

    private mutating func appendRefused(_ refusal: RaftRefusal, for id: UInt64, at now: Instant) {
        // Do not retry a decision that relies on an expired lease, because the lease may be renewed
        // before the next attempt.
        if calls.endsWithLeadership(id) { return deliver(calls.end(id, .failure(.noLeader))) }
        calls.postpone(id, because: refusal.reasonForCaller, at: now)
        if case .storageIsFull = refusal { deliver(calls.endIfDiskStaysFull(id, at: now)) }
    }
}

extension RaftRefusal {
    /// The error that the caller gets if its call times out after this refusal; nil for refusals
    /// that are left to the next leader.
    fileprivate var reasonForCaller: ClusterError? {
        switch self {
        case .tooManyUncommittedBytes: .overloaded
        case .storageIsFull: .leaderDiskFull
        case .notLeader, .transferring, .noCommitInTerm, .changeInFlight, .notAMember, .noVoters,
            .notAVoter:
            nil
        }
    }
}
