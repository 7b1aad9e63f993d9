@_spi(Mutants) import EmberCluster
import RaftConsensus
import WireCodec

/// Tracks the changes and reads that wait for the Raft log. Each of them gets exactly one answer.
///
/// The book decides when an attempt is due, what it consists of, and what the outcome is. The
/// engine makes the attempt and reports back with ``proposed(_:at:)``, ``reading(_:with:)`` or
/// ``postpone(_:by:because:at:)``.
///
/// A change that is submitted twice is applied only once, because every attempt carries the same
/// stamp (Raft thesis, 6.3).
struct CallBook: Sendable {
    /// Where the leader is, as far as this node knows.
    enum Leadership: Equatable, Sendable {
        case here
        /// Another member leads, and its address is known.
        case elsewhere(RaftID)
        case unknown
    }

    /// How the engine gets a call decided.
    enum Attempt: Equatable, Sendable {
        /// Append the command to this node's log.
        case propose(ClusterCommand)
        /// Confirm that this node still leads.
        case confirmLeadership
        case forward(BusRequest, to: RaftID)
        /// Fail the call, because this node does not lead and may not forward the request.
        case giveUp(Answer)
    }

    /// What the engine must do next for a call.
    enum Step: Equatable, Sendable {
        /// Try the call again; ``nextAttempt(for:with:applied:at:)`` says how.
        case attempt(UInt64)
        case answer(Answer)
    }

    /// The result of a call that has ended.
    struct Answer: Equatable, Sendable {
        let origin: PendingCall.Origin
        let request: PendingCall.Request
        let result: Result<EngineAnswer, ClusterError>
    }

    /// The client id that this process attaches to its proposals, so that retries are deduplicated.
    let client: ProposalClient
    private let timeout: Duration
    private let retryInterval: Duration
    private var calls = PendingCalls()
    private var queue = ProposalQueue()

    init(client: ProposalClient, settings: EngineSettings) {
        self.client = client
        timeout = settings.callTimeout
        retryInterval = settings.retryInterval
    }

    var count: Int { calls.count }
    var isEmpty: Bool { calls.isEmpty }

    func contains(_ id: UInt64) -> Bool { calls[id] != nil }

    /// Whether the engine waits for a change of its own. It makes one at a time, because the next
    /// one depends on the outcome.
    var hasEngineChange: Bool { calls.engineChangeCount > 0 }

    func hasEngineChange(of command: ClusterCommand) -> Bool { anyEngineChange { $0 == command } }

    var isAdaptingLease: Bool {
        anyEngineChange { if case .automate(.adaptLease)? = $0 { true } else { false } }
    }

    private func anyEngineChange(where isIt: (ClusterCommand?) -> Bool) -> Bool {
        hasEngineChange && calls.contains { $0.isEngineChange && isIt($0.request.command) }
    }

    /// The change that the call is about; nil for a read, and for a call that has ended.
    func command(of id: UInt64) -> ClusterCommand? { calls[id]?.request.command }

    func endsWithLeadership(_ id: UInt64) -> Bool { calls[id]?.endsWithLeadership ?? false }

    /// Whether the engine waits for the shard to get another primary.
    func isFailingOver(_ shard: ShardID) -> Bool { calls.failoverCounts[shard] != nil }

    /// Whether the engine waits for the end of the job to be recorded.
    func isEnding(_ job: JobID) -> Bool {
        anyEngineChange { if case .endJob(job, _, _)? = $0 { true } else { false } }
    }

    /// Whether a change is pending that seals this node (stops it serving, so that it can join
    /// another cluster) or unseals it.
    var isSealing: Bool {
        calls.contains { call in
            switch call.request {
            case .change(.seal), .change(.unseal): true
            case .change, .admission, .read: false
            }
        }
    }

    // MARK: Attempts

    /// Registers a request under a new id. The engine then makes the first attempt.
    mutating func begin(
        _ request: PendingCall.Request, as id: UInt64, for origin: PendingCall.Origin,
        at now: Instant
    ) {
        calls.add(
            PendingCall(
                id: id, origin: origin, request: request, deadline: now.advanced(by: timeout)))
    }

    /// The next attempt of a call; nil if the call does not wait for an attempt, or no leader is
    /// known.
    mutating func nextAttempt(
        for id: UInt64, with leadership: Leadership, applied: LogIndex, at now: Instant
    ) -> Attempt? {
        guard let call = calls[id], case .waiting = call.stage else { return nil }
        if leadership == .here {
            return call.request.command.map { .propose(stamped($0, of: call, applied)) }
                ?? .confirmLeadership
        }
        guard call.mayBeForwarded else {
            return end(id, .failure(call.mayBeInLog ? .outcomeUnknown : .noLeader)).map(
                Attempt.giveUp)
        }
        guard case .elsewhere(let leader) = leadership else {
            postpone(id, at: now)
            return nil
        }
        let request = call.request.command.map {
            BusRequest.propose(stamped($0, of: call, applied))
        }
        calls[id]?.stage = .forwarded(to: leader, at: now)
        return .forward(request ?? .readIndex, to: leader)
    }

    /// Adds the stamp by which the log recognises a repeated proposal. A command that a peer has
    /// forwarded keeps that peer's stamp.
    private mutating func stamped(
        _ command: ClusterCommand, of call: PendingCall, _ applied: LogIndex
    ) -> ClusterCommand {
        if command.stamp != nil { return command }
        let since = call.firstHandedIn ?? applied.rawValue
        calls[call.id]?.firstHandedIn = since
        return .once(
            ProposalStamp(
                client: client, sequence: call.id, answeredBelow: calls.oldest ?? call.id,
                since: since),
            command)
    }

    /// Notes that the changes of these calls were appended to this node's log, as one entry.
    mutating func proposed(_ ids: [UInt64], at position: LogPosition) {
        for id in ids { calls[id]?.stage = .proposed(position) }
        calls.notePosition(position.index, of: ids)
    }

    /// Lets the call wait for others, with which it is attempted together.
    mutating func enqueue(_ id: UInt64) {
        guard case .waiting = calls[id]?.stage else { return }
        calls[id]?.stage = .queued
        queue.add(id)
    }

    /// When the queued calls are due; nil if there are none.
    var queueDeadline: Instant? { queue.deadline }

    /// Returns the queued calls, which now wait for an attempt again.
    mutating func takeQueued(nodeCount: Int, at now: Instant) -> [UInt64] {
        let ids = queue.take(nodeCount: nodeCount, at: now).filter { calls[$0]?.stage == .queued }
        for id in ids { calls[id]?.stage = .waiting(until: now) }
        return ids
    }

    /// The read waits for this confirmation of leadership.
    mutating func reading(_ id: UInt64, with token: ReadToken) {
        calls[id]?.stage = .reading(token)
        calls.noteRead(token, of: id)
    }

    /// Schedules another attempt, because the present one was not possible.
    mutating func postpone(
        _ id: UInt64, by delay: Duration? = nil, because refusal: ClusterError? = nil,
        at now: Instant
    ) {
        if let refusal { calls[id]?.lastRefusal = refusal }
        calls[id]?.stage = .waiting(until: now.advanced(by: delay ?? retryInterval))
    }

    /// Fails a call that a full disk has blocked for two retry intervals. A leader with a full disk
    /// hands leadership over at once if another member can lead. If it still leads after that time,
    /// the caller should not have to wait until somebody frees space.
    mutating func endIfDiskStaysFull(_ id: UInt64, at now: Instant) -> Answer? {
        guard let call = calls[id] else { return nil }
        let age = timeout - now.duration(to: call.deadline)
        // Answer after two intervals, because a node that has forwarded the call repeats it after
        // three.
        guard age >= retryInterval * 2 else { return nil }
        return end(id, .failure(call.hasLostAttempt ? .outcomeUnknown : .leaderDiskFull))
    }

    // MARK: Time

    /// Returns the steps that are due now. Late calls are answered, and the others are tried again.
    mutating func dueSteps(leader: RaftID?, at now: Instant) -> [Step] {
        var steps: [Step] = []
        for call in calls {
            if call.deadline <= now {
                steps += end(call.id, call.lateResult).map { [.answer($0)] } ?? []
                continue
            }
            switch call.stage {
            case .forwarded(let receiver, let since):
                let isLate = since.advanced(by: retryInterval * 3) <= now
                if isLate || leader != receiver { wake(call.id) }
            case .waiting(let until) where until <= now: steps.append(.attempt(call.id))
            case .waiting, .queued, .proposed, .reading, .decided: break
            }
        }
        return steps
    }

    /// A new leader is known, or the old one is lost: calls that wait for a leader try again.
    mutating func leaderChanged() {
        for call in calls {
            switch call.stage {
            case .forwarded, .waiting: wake(call.id)
            case .queued, .proposed, .reading, .decided: break
            }
        }
    }

    /// Schedules an immediate retry of the call, and notes whether the previous attempt may still
    /// commit.
    private mutating func wake(_ id: UInt64) {
        if calls[id]?.mayBeInLog == true { calls[id]?.hasLostAttempt = true }
        calls[id]?.stage = .waiting(until: .zero)
        calls.wake(id)
    }

    /// Returns the steps of the calls that the latest inputs have unblocked.
    mutating func readySteps(applied: LogIndex) -> [Step] {
        var steps: [Step] = []
        for id in calls.takeWoken() {
            if case .waiting = calls[id]?.stage { steps.append(.attempt(id)) }
        }
        for id in calls.takeDecided(upTo: applied) {
            guard case .decided(let answer, _) = calls[id]?.stage else { continue }
            steps += end(id, .success(answer)).map { [.answer($0)] } ?? []
        }
        return steps
    }

    // MARK: Outcomes

    /// Handles the loss of leadership. This node's proposals may or may not survive, so they are
    /// sent to the next leader under the same stamp. Calls of peers, and calls that only this
    /// leader could decide, end with an unknown outcome.
    mutating func lostLeadership(of term: Term) -> [Answer] {
        calls.forgetPositions()
        var answers: [Answer] = []
        for call in calls {
            if call.endsWithLeadership {
                answers += end(call.id, .failure(.outcomeUnknown)).map { [$0] } ?? []
                continue
            }
            guard case .proposed(let position) = call.stage, position.term == term else { continue }
            if call.isFromPeer {
                answers += end(call.id, .failure(.outcomeUnknown)).map { [$0] } ?? []
            } else {
                wake(call.id)
            }
        }
        return answers
    }

    /// The round of heartbeats for a read has ended.
    mutating func readEnded(_ outcome: ReadOutcome, applied: LogIndex) -> Answer? {
        switch outcome {
        case .ready(let token, let index):
            return calls.takeRead(token).flatMap {
                decided($0, .readable(index.rawValue), at: index, applied: applied)
            }
        case .lost(let token):
            if let id = calls.takeRead(token), calls[id] != nil { wake(id) }
            return nil
        }
    }

    /// Returns the answers of the calls that an applied change completes. There may be two: the
    /// call that this node proposed at that log position, and the call named in the change's
    /// deduplication stamp. Call this for each part of an entry, in their order.
    ///
    /// - Parameter maker: Index of the entry that made the change; a repeat has the outcome of the
    ///   first entry.
    mutating func applied(
        _ position: LogPosition, _ stamp: ProposalStamp?, _ outcome: ApplyOutcome,
        madeAt maker: LogIndex
    ) -> [Answer] {
        let answer = EngineAnswer.applied(outcome, revision: maker.rawValue)
        let proposer = calls.takePosition(position.index)
        var own = proposer.flatMap { calls[$0]?.stage == .proposed(position) ? $0 : nil }
        if Mutant.indexAloneAnswers.isPlanted { own = proposer }
        return [own, stamp?.client == client ? stamp?.sequence : nil].compactMap { id in
            id.flatMap { decided($0, answer, at: maker, applied: position.index) }
        }
    }

    /// Records the result of a call. The caller gets it once the entry at `index` is applied here.
    mutating func decided(
        _ id: UInt64, _ answer: EngineAnswer, at index: LogIndex, applied: LogIndex
    ) -> Answer? {
        guard calls[id] != nil else { return nil }
        if Mutant.readBeforeApplied.isPlanted { return end(id, .success(answer)) }
        if index <= applied { return end(id, .success(answer)) }
        calls[id]?.stage = .decided(answer, at: index)
        calls.awaitApplication(of: id)
        return nil
    }

    /// The leader has refused what was forwarded to it.
    mutating func refused(_ id: UInt64, _ error: ClusterError, at now: Instant) -> Answer? {
        guard let call = calls[id] else { return nil }
        guard error.isRetryable else { return end(id, .failure(error)) }
        if error != .noLeader, error != .outcomeUnknown { calls[id]?.lastRefusal = error }
        // Ignore a late refusal if the call has moved on. For example, this node may have become
        // the leader and proposed the change itself.
        guard case .forwarded = call.stage else { return nil }
        // Do not retry: the leader has already waited for a member with free space to take over.
        if error == .leaderDiskFull, !call.hasLostAttempt { return end(id, .failure(error)) }
        // A primary asks again by itself, with the in-sync set that it wants by then. A repeat of
        // this call could drop a replica that has caught up meanwhile.
        if case .notReady = error, case .setInSync? = call.request.command?.action {
            return end(id, .failure(call.hasLostAttempt ? .outcomeUnknown : error))
        }
        if error == .outcomeUnknown { calls[id]?.hasLostAttempt = true }
        postpone(id, at: now)
        return nil
    }

    /// Ends a call; nil when it has ended before.
    mutating func end(_ id: UInt64, _ result: Result<EngineAnswer, ClusterError>) -> Answer? {
        calls.take(id).map { Answer(origin: $0.origin, request: $0.request, result: result) }
    }

    /// The pending calls of the service layer. They are needed when this node moves to another
    /// cluster.
    var servicedCalls: [PendingCall] {
        calls.filter { if case .service = $0.origin { true } else { false } }
    }

    /// Stops the process if the book contradicts itself.
    func checkInvariants() {
        calls.checkInvariants()
        for call in calls {
            if case .admission = call.request {
                precondition(call.isFromPeer, "call \(call.id) admits a node unasked")
            }
            if case .queued = call.stage {
                precondition(queue.ids.contains(call.id), "call \(call.id) is in no queue")
            }
            if case .forwarded = call.stage {
                precondition(call.mayBeForwarded, "call \(call.id) was forwarded twice")
            }
        }
    }
}
