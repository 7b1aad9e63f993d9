// A cutover stops the writers of the source, and drains the copy. It first waits until that would
// take about a second (`ImportSession+CatchUp.swift`), and then has up to three rounds:
//
//     catchUp      The writers wait, and the copy is drained. A foreign source is paused for ten
//                  seconds at a time, so a cutover that ends here frees them by itself.
//     comparison   Only on request, or if the operator has stopped the writers.
//     last         The writers are stopped for good, and the copy is drained again.
//
// Only the last drain counts. It begins after every server has confirmed its pause, so a lapse of
// an earlier pause does no harm. `CLIENT UNPAUSE` is never sent, because it would also end the
// pause that protects another import.

import EmberCluster

struct Cutover {
    /// How the writers of the source are stopped.
    enum Method {
        /// By `CLIENT PAUSE` on all servers of a foreign source.
        case pause
        /// The operator says that they have stopped.
        case statement
        /// An export closes this cluster's slots to writes.
        case closure
    }

    enum Round { case catchUp, comparison, last }

    enum Step {
        /// The round begins at that time, if nothing is in the way.
        case waiting(until: Instant)
        /// Waits for the log, and for a former call to pause.
        case preparing
        /// Sentinels replace a paused primary with any replica that is not paused. So the replicas
        /// come first.
        case pausingReplicas, pausingPrimaries
        /// Compares the keys that the feeds name, until that time.
        case watching(until: Instant)
        /// Waits for reports from that time or later, which say where the feeds end.
        case polling(since: Instant)
        case draining
        /// Waits for reports from that time or later, which must show the same servers.
        case checking(since: Instant)
        /// Sends no more keys, because clients may use the target as soon as the job has succeeded.
        case awaitingLastWrites
        case recording
    }

    let method: Method
    let verifies: Bool
    var round: Round
    var step = Step.waiting(until: .zero)
    /// When it is abandoned.
    var deadline: Instant
    /// Since when the present round has been obstructed.
    var blockedSince: Instant?
    /// The process of each server that has confirmed the pause of this round.
    var paused: [ImportAddress: String] = [:]
    var wasPaused = false
    /// When the short pause must be renewed.
    var renewalDueAt = Instant.distantFuture
    /// When the writers were stopped for good, in milliseconds since 1970; nil before.
    var stoppedAt: Int64?
    var comparedKeyCount = 0

    /// Whether the present round stops the writers in a way that does not end by itself.
    var isFinal: Bool { round == .last || method == .closure }

    var forbidsWrites: Bool {
        switch step {
        case .awaitingLastWrites, .recording: true
        default: false
        }
    }
}

extension CopyControl {
    private static let shortPause = Duration.seconds(10)
    private static let renewalInterval = Duration.seconds(2)
    /// A node pauses the source only if a quorum has confirmed so recently that its job runs.
    private static let confirmationAge = Duration.seconds(3)
    /// Writers wait no longer for the target to take their last changes.
    private static let timeLimit = Duration.seconds(60)
    /// A cutover waits so long for the copy to catch up. Writes go on meanwhile.
    private static let catchUpLimit = Duration.seconds(60)
    /// A shorter wait is usual, and is not shown as a blocker.
    private static let catchUpReportDelay = Duration.seconds(1)
    /// A comparison of all values stops the writers for as long as a whole copy takes. So such a
    /// cutover accepts a longer rest once it has waited for this time.
    private static let longPauseDelay = Duration.seconds(10)
    private static let catchUpInterval = Duration.milliseconds(100)
    /// A round waits so long for servers that are failing over.
    private static let blockerLimit = Duration.seconds(10)
    private static let roundRetryInterval = Duration.milliseconds(200)
    /// Writers that the operator has stopped must stay quiet for so long.
    private static let quietTime = Duration.seconds(2)

    func beginCutover(_ session: ImportSession) {
        let record = record
        let method: Cutover.Method =
            importRequest == nil ? .closure : record.cutover.areWritersStopped ? .statement : .pause
        let verifies = record.cutover.verifies || record.abilities?.feed == ChangeFeedKind.none
        cutover = Cutover(
            method: method, verifies: verifies,
            round: method == .closure && !verifies ? .last : .catchUp,
            deadline: time.instant.advanced(by: Self.timeLimit))
        session.beginCatchUp()
        advanceCutover(session)
    }

    func advanceCutover(_ session: ImportSession) {
        guard let step = cutover?.step else { return }
        watchComparison(session)
        guard let deadline = cutover?.deadline else { return }
        guard time.instant < deadline else {
            let behind = "\(session.progress.waitingKeyCount) keys are not copied yet"
            let trouble = hasFreshLog ? session.progress.trouble ?? behind : "there is no quorum"
            return abandon("timed out after one minute: \(trouble)")
        }
        switch step {
        case .waiting(let end) where end <= time.instant: beginRound(session)
        case .preparing where entries.isEmpty: stopWriters(session)
        case .watching(let end) where end <= time.instant: pollAgain(Cutover.Step.polling)
        case .polling(let start) where session.polledAt >= start:
            if let blocker = drainBlocker(in: session) { return retry(blocker) }
            session.drain()
            cutover?.step = .draining
        case .draining where !session.isDraining:
            retry("a server has failed, restarted or closed its connection")
        case .draining where session.isDrained && areLibrariesWritten:
            pollAgain(Cutover.Step.checking)
        case .checking(let start) where session.polledAt >= start:
            if let blocker = drainBlocker(in: session) { return retry(blocker) }
            if session.isDrained { finishRound(session) } else { cutover?.step = .draining }
        case .awaitingLastWrites where !session.isDrained: cutover?.step = .draining
        case .awaitingLastWrites where !session.isWriting:
            succeed(at: cutover?.stoppedAt ?? time.unixMilliseconds)
            cutover?.step = .recording
        case .recording where !session.isDrained || job?.copyPhase != .finishing:
            abandon("a server or a connection has failed before the success was recorded")
        // The log may still take the first proposal, so the copy must not write again.
        case .recording where entries.isEmpty:
            succeed(at: cutover?.stoppedAt ?? time.unixMilliseconds)
        default: break
        }
        renewPause(session)
    }

    // MARK: Rounds

    private func beginRound(_ session: ImportSession) {
        guard let cutover else { return }
        if let blocker = session.cutOverBlocker(isPaused: cutover.wasPaused) {
            return retry(blocker)
        }
        if let start = session.drainState.catchUp?.start {
            self.cutover?.deadline = time.instant.advanced(by: Self.timeLimit)
            let isLong = cutover.verifies && start.duration(to: time.instant) >= Self.longPauseDelay
            if let rest = session.checkCatchUp(allowsLongPause: isLong) {
                return awaitCatchUp(rest, since: start, session)
            }
            session.progress.cutoverWait = nil
        } else if session.isBehind {
            return retry("a failure has made the copy compare keys again; cut over again")
        }
        // The log must know of a long pause before it begins, so that any node can report it.
        if cutover.isFinal, job?.copyPhase != .finishing { enter(.finishing) }
        self.cutover?.step = .preparing
    }

    /// - Parameter rest: What keeps the copy from being drained in about a second.
    private func awaitCatchUp(_ rest: String, since start: Instant, _ session: ImportSession) {
        let waited = start.duration(to: time.instant)
        guard waited < Self.catchUpLimit else {
            // The trouble may be long past, because it is kept for as long as any key waits.
            let trouble = hasFreshLog ? session.progress.trouble : "there is no quorum"
            let reasons = [rest, trouble, adviceToCatchUp].compactMap(\.self)
            return abandon(
                """
                the copy has not caught up within one minute, so writes were not stopped; \
                \(reasons.joined(separator: "; "))
                """)
        }
        if waited >= Self.catchUpReportDelay {
            session.progress.cutoverWait = """
                the cutover lets writes go on until the rest takes about a second; \(rest)
                """
        }
        cutover?.blockedSince = nil
        cutover?.step = .waiting(until: time.instant.advanced(by: Self.catchUpInterval))
    }

    /// Slowing a client down seldom helps, because any change to a large value copies all of it.
    private var adviceToCatchUp: String {
        var ways = ["stop the clients that change large values or many keys and cut over again"]
        if cutover?.verifies == false {
            ways.append("accept a longer pause by cutting over with --verify")
        }
        if record.abilities?.feed == .tracking { ways.append("import with the feed 'replication'") }
        return ways.joined(separator: ", or ")
    }

    private func stopWriters(_ session: ImportSession) {
        guard let cutover else { return }
        guard !cutover.isFinal || job?.copyPhase == .finishing else {
            return abandon("the cluster has not recorded it")
        }
        switch cutover.method {
        case .closure:
            guard let closure = state.closures[id] else {
                return abandon("another operation has closed slots")
            }
            guard closure.isInForce else { return }
        case .statement: break
        case .pause: guard !isPausing, hasFreshLog else { return }
        }
        if cutover.round == .last { self.cutover?.stoppedAt = time.unixMilliseconds }
        guard cutover.method == .pause else { return noteStoppedWriters(session) }
        self.cutover?.paused = [:]
        self.cutover?.step = .pausingReplicas
        pause(session.topology?.candidates ?? [])
    }

    private func noteStoppedWriters(_ session: ImportSession) {
        session.endCatchUp()
        pollAgain(Cutover.Step.polling)
    }

    private func pollAgain(_ step: (Instant) -> Cutover.Step) {
        poll.hurry()
        cutover?.step = step(time.instant)
    }

    /// Why a drain would not show that the target has everything; nil if it would.
    private func drainBlocker(in session: ImportSession) -> String? {
        guard let cutover else { return nil }
        if let blocker = session.cutOverBlocker(isPaused: cutover.wasPaused) { return blocker }
        guard cutover.method == .pause, let topology = session.topology else { return nil }
        for address in session.sourceAddresses + topology.candidates {
            guard let report = topology.report(of: address) else {
                return Self.silentReplica(address)
            }
            guard cutover.paused[address] == report.runID else {
                return "\(address) has joined or restarted since writes were paused"
            }
        }
        return nil
    }

    private static func silentReplica(_ address: ImportAddress) -> String {
        """
        the replica \(address) is not responding, and could be promoted; make it reachable from \
        this node, or stop it and wait until it is marked as down; \(adviceWithoutPause)
        """
    }

    /// The operator of a managed service may have no way to make its replicas accept a pause.
    private static let adviceWithoutPause =
        """
        if the source cannot be paused, stop its writers and cut over with writers_stopped \
        (--writers-stopped)
        """

    private func finishRound(_ session: ImportSession) {
        guard let cutover else { return }
        self.cutover?.blockedSince = nil
        switch cutover.round {
        case .catchUp where cutover.verifies || cutover.method == .statement:
            session.beginComparison(ofAllKeys: cutover.verifies)
            let length = cutover.method == .statement ? Self.quietTime : .zero
            self.cutover?.round = .comparison
            self.cutover?.step = .watching(until: time.instant.advanced(by: length))
        case .comparison where session.comparisonSoFar?.differenceCount != 0:
            abandonComparison(session)
        case .catchUp, .comparison:
            if cutover.verifies, let result = session.comparisonSoFar { commit(.compared(result)) }
            session.endComparison()
            self.cutover?.round = .last
            self.cutover?.step = .waiting(until: time.instant)
        case .last: self.cutover?.step = .awaitingLastWrites
        }
    }

    /// The round begins again. The writers are not kept waiting meanwhile.
    private func retry(_ reason: String) {
        guard let cutover else { return }
        let since = cutover.blockedSince ?? time.instant
        guard since.duration(to: time.instant) < Self.blockerLimit else { return abandon(reason) }
        session?.endComparison()
        session?.endDrain()
        self.cutover?.blockedSince = since
        self.cutover?.renewalDueAt = .distantFuture
        if cutover.round == .comparison { self.cutover?.round = .catchUp }
        self.cutover?.step = .waiting(until: time.instant.advanced(by: Self.roundRetryInterval))
    }

    /// The copy follows the source again, and an export opens the slots.
    private func abandon(_ reason: String) {
        guard cutover.take() != nil else { return }
        withdrawSuccess()
        session?.endCatchUp()
        session?.endComparison()
        session?.endDrain()
        actions.append(.abandonCutover(reason: reason))
        enter(.following, blocker: "the cutover failed: \(reason)")
    }

    // MARK: The pause

    private var hasFreshLog: Bool {
        confirmedAt.map { $0.duration(to: time.instant) < Self.confirmationAge } ?? false
    }

    private func pause(_ addresses: [ImportAddress]) {
        isPausing = true
        let length = cutover?.round == .last ? ImportRequest.finalPause : Self.shortPause
        if cutover?.round == .last { longPauseEnd = time.instant.advanced(by: length) }
        actions.append(.call(.pause(addresses, length)))
    }

    func takePause(_ result: Result<[SourceReport], ImportError>) {
        guard let step = cutover?.step, let session else { return }
        switch (step, result) {
        case (.pausingReplicas, .failure(.notReached(let address, _))),
            (.pausingReplicas, .failure(.tlsFailed(let address, _))):
            retry(Self.silentReplica(address))
        case (.pausingReplicas, .failure(let error)), (.pausingPrimaries, .failure(let error)):
            retry("\(error); \(Self.adviceWithoutPause)")
        case (.pausingReplicas, .success(let reports)):
            for report in reports { cutover?.paused[report.address] = report.runID }
            cutover?.step = .pausingPrimaries
            pause(session.sourceAddresses)
        case (.pausingPrimaries, .success(let reports)):
            for report in reports { cutover?.paused[report.address] = report.runID }
            cutover?.wasPaused = true
            cutover?.renewalDueAt = time.instant.advanced(by: Self.renewalInterval)
            noteStoppedWriters(session)
        // The result of a renewal does not matter.
        default: break
        }
    }

    private func renewPause(_ session: ImportSession) {
        guard let cutover, cutover.round != .last, cutover.renewalDueAt <= time.instant, !isPausing,
            hasFreshLog
        else { return }
        self.cutover?.renewalDueAt = time.instant.advanced(by: Self.renewalInterval)
        pause((session.topology?.candidates ?? []) + session.sourceAddresses)
    }

    // MARK: The comparison

    /// A comparison of all keys may take any time, as long as it advances.
    private func watchComparison(_ session: ImportSession) {
        guard let cutover, let result = session.comparisonSoFar else { return }
        guard cutover.verifies else {
            if result.differenceCount > 0 { abandonComparison(session) }
            return
        }
        // Many large values may be left after the listing. But writers that have not stopped could
        // name further keys for ever.
        let areWritersHeld = cutover.method != .statement && result.differenceCount == 0
        guard session.isListing || areWritersHeld, result.keyCount != cutover.comparedKeyCount
        else { return }
        self.cutover?.comparedKeyCount = result.keyCount
        self.cutover?.deadline = time.instant.advanced(by: Self.timeLimit)
    }

    private func abandonComparison(_ session: ImportSession) {
        guard cutover?.verifies == true, let result = session.comparisonSoFar else {
            return abandon(
                """
                keys have changed on the source although its writers should have stopped; stop \
                them all, and cut over again
                """)
        }
        commit(.compared(result))
        abandon(
            """
            \(result.differenceCount) keys differed between the two sides, and were copied again; \
            check that nobody writes to either side, and cut over again
            """)
    }
}
