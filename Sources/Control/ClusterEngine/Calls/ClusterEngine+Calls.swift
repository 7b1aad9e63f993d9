// Calls come from the service layer, from other nodes, and from the engine itself. Any node takes
// them. The leader decides, and the caller gets the answer when the change is applied here.

import EmberCluster
import RaftConsensus
import WireCodec

extension ClusterEngine {
    /// Starts to process a call from the service layer.
    mutating func begin(_ call: EngineCall, for caller: CallID, at now: Instant) {
        if call.changesCluster, let refusal = refusalWhileBlank {
            return outbox.answer(caller, .failure(refusal))
        }
        switch call {
        case .propose(let command): request(.change(command), for: .service(caller), at: now)
        case .readIndex: request(.read, for: .service(caller), at: now)
        case .meet(let target, let intent):
            meet(target, intent, for: .service(caller), at: now)
        case .transferLeadership(let node): transfer(to: node, for: .service(caller), at: now)
        case .withdrawJoin: withdrawJoin(for: caller, at: now)
        case .surveyLevels:
            if !gather.join(caller, where: \.isOfLevels) { beginSurvey(for: caller, at: now) }
        case .setReport(let report):
            local.report = report
            outbox.answer(caller, .success(.reports([])))
        case .collectReports(let addresses): collectReports(of: addresses, for: caller, at: now)
        case .query(let question, let shards):
            query(question, of: shards, for: caller, at: now)
        case .awaitApplied(let index): awaitApplied(index, for: caller, at: now)
        case .forward(let request, let timeout):
            forward(request, within: timeout, for: caller, at: now)
        case .recover(let step): take(step, for: caller, at: now)
        }
    }

    /// Asks the log for a change or for a read index.
    mutating func request(
        _ request: PendingCall.Request, for origin: PendingCall.Origin, at now: Instant
    ) {
        func refuse(_ error: ClusterError) {
            deliver(CallBook.Answer(origin: origin, request: request, result: .failure(error)))
        }
        guard hasRoomForCalls else { return refuse(.overloaded) }
        if case .change(.batch) = request {
            return refuse(.unsupported("only the leader puts changes into a batch"))
        }
        // Refuse a change that could not be decoded again by the leader or from disk. A peer's
        // change needs no check, because it has just been decoded.
        if !origin.isPeer, case .change(let command) = request,
            (try? command.readableWireBytes()) == nil
        {
            let message = """
                a value in the request is too large to be stored in the cluster state; use a \
                smaller value
                """
            return refuse(.invalidArgument(pointer: "", message: message))
        }
        let id = local.nextRequestID()
        calls.begin(request, as: id, for: origin, at: now)
        attempt(id, at: now)
        clock.wake(by: now.advanced(by: EngineClock.busyInterval))
    }

    /// A change that the engine makes by itself. Nobody waits for it; the applied state
    /// shows whether it was made.
    mutating func proposeInternally(_ command: ClusterCommand, at now: Instant) {
        request(.change(command), for: .engine, at: now)
    }

    /// Requests one read index after this process has started. Until that read completes, the state
    /// may lack entries that a former process of this node has acted on.
    mutating func completeRecovery(at now: Instant) {
        guard recovery.needsRead, leader != nil, state.nodes[local.id] != nil else { return }
        recovery.readBegan()
        request(.read, for: .engine, at: now)
    }

    var hasRoomForCalls: Bool {
        // Callers that wait for node reports or feature levels do not count towards the limit,
        // because they share one set of requests.
        let rounds = gather.callerCount { !$0.isOfReports && !$0.isOfLevels }
        return calls.count + meetings.count + transfers.count + rounds + forwards.count
            < settings.pendingCallLimit
    }

    /// Where the leader is now, as far as this node knows.
    var leadership: CallBook.Leadership {
        if raft.isLeader { return .here }
        guard let leader, address(of: leader) != nil else { return .unknown }
        return .elsewhere(leader)
    }

    // MARK: Steps

    /// Advances every call that the latest inputs have unblocked.
    mutating func advanceCalls(at now: Instant) {
        for step in calls.readySteps(applied: applied) { carryOut(step, at: now) }
        proposeQueued(at: now)
        for id in transfers.takeWoken() { attemptTransfer(id, at: now) }
        checkMeetings()
        endRounds(at: now)
        confirmApplied(at: now)
    }

    /// Repeats what went unanswered, and gives up what has waited long enough.
    mutating func retryCalls(at now: Instant) {
        for step in calls.dueSteps(leader: leader, at: now) { carryOut(step, at: now) }
        retryTransfers(at: now)
        retryMeetings(at: now)
    }

    private mutating func carryOut(_ step: CallBook.Step, at now: Instant) {
        switch step {
        case .attempt(let id): attempt(id, at: now)
        case .answer(let answer): deliver(answer)
        }
    }

    private mutating func attempt(_ id: UInt64, at now: Instant) {
        if let command = calls.command(of: id) {
            if command.level > knownLevel { return refuse(id, needing: command.level, at: now) }
            if queues(command) { return calls.enqueue(id) }
        }
        if let command = takeAttempt(id, at: now) { propose(command, for: id, at: now) }
    }

    /// Makes the call's next attempt, unless that is to append a change to this node's log.
    ///
    /// - Returns: That change, with its stamp.
    mutating func takeAttempt(_ id: UInt64, at now: Instant) -> ClusterCommand? {
        switch calls.nextAttempt(for: id, with: leadership, applied: applied, at: now) {
        case nil: break
        case .propose(let command): return command
        case .confirmLeadership:
            let token = local.nextReadToken()
            do {
                try raft.readIndex(token)
                calls.reading(id, with: token)
            } catch {
                calls.postpone(id, at: now)
            }
        case .forward(let request, let leader):
            outbox.ask(request, as: id, to: address(of: leader))
        case .giveUp(let answer): deliver(answer)
        }
        return nil
    }

    /// The cluster has this feature level, or a higher one that this node has not heard of.
    private var knownLevel: FeatureLevel { max(state.featureLevel, local.level ?? .oldest) }

    /// Refuses a change that needs a higher feature level than the cluster has. Older members could
    /// not decode it, neither in the log nor in a request to the leader.
    private mutating func refuse(_ id: UInt64, needing level: FeatureLevel, at now: Instant) {
        let refusal = ClusterError.needs(level)
        // The level may have risen in entries that are not applied here yet.
        let isBehind =
            recovery.remembered != nil || state.nodes.isEmpty
            || raft.isLeader && !raft.leadsWithFullKnowledge
        guard isBehind else { return deliver(calls.end(id, .failure(refusal))) }
        calls.postpone(id, by: .milliseconds(50), because: refusal, at: now)
    }

    // MARK: Answers

    /// Another node answers a request of this one.
    mutating func answered(_ id: UInt64, with reply: BusReply, at now: Instant) {
        switch reply {
        case .proposed(let outcome, let revision):
            let answer = EngineAnswer.applied(outcome, revision: revision)
            leaderDecided(id, answer, at: LogIndex(revision), at: now)
        case .readIndex(let revision):
            leaderDecided(id, .readable(revision), at: LogIndex(revision), at: now)
        case .handingOver(let member, let term):
            guard case .forwarded = transfers[id]?.stage else { return }
            transfers.handingOver(id, to: member, from: term)
        case .refused(let error):
            deliver(calls.refused(id, error, at: now))
            deliver(transfers.refused(id, error, at: now))
            meetingRefused(id, error)
        case .joined, .leased, .standing, .topology, .superseded, .clone, .withdrawn, .quiesced,
            .queried, .caughtUp, .forwarded, .report, .formation, .introduced:
            break
        }
    }

    private mutating func leaderDecided(
        _ id: UInt64, _ answer: EngineAnswer, at index: LogIndex, at now: Instant
    ) {
        guard calls.contains(id) else { return }
        deliver(calls.decided(id, answer, at: index, applied: applied))
        catchUp(to: index, at: now)
    }

    mutating func deliver(_ answer: CallBook.Answer?) {
        guard let answer else { return }
        switch answer.origin {
        case .service(let caller): outbox.answer(caller, answer.result)
        case .engine:
            guard answer.request == .read else { return }
            recovery.readEnded(answer.result)
            outbox.invalidateView()
        case .peer(let request, let peer):
            outbox.reply(reply(to: answer.request, answer.result), as: request, to: peer)
        }
    }

    private func reply(
        to request: PendingCall.Request, _ result: Result<EngineAnswer, ClusterError>
    ) -> BusReply {
        switch (request, result) {
        case (_, .failure(let error)): .refused(error)
        case (.admission(let admission), .success(.applied(let outcome, _))):
            acceptance(of: admission, outcome)
        case (_, .success(.applied(let outcome, let revision))): .proposed(outcome, at: revision)
        case (_, .success(.readable(let revision))): .readIndex(revision)
        case (_, .success(.met)), (_, .success(.leads)), (_, .success(.levels)),
            (_, .success(.primaries)), (_, .success(.lagging)),
            (_, .success(.forwarded)), (_, .success(.reports)), (_, .success(.survivor)):
            preconditionFailure("\(result) is no answer to a change or a read")
        }
    }
}

extension EngineCall {
    /// Whether the call changes the cluster. Writing only an audit record does not count.
    fileprivate var changesCluster: Bool {
        switch self {
        case .propose(let command): if case .audit = command.action { false } else { true }
        case .meet: true
        default: false
        }
    }
}
