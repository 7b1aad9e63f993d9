// Moves slots with their keys between the primaries of two shards (see "Migration" in
// SlotMigration/DESIGN.md).
//
//   source ──▶ target   the keys of a batch of slots, and the effects on them meanwhile
//   source ──▶ log      pause these slots: all threads stop executing commands in them
//   source ──▶ target   the rest
//   target ──▶ log      the slots are mine
//
// The log decides who owns paused slots. The target's entry has no effect if the source's entry
// resumes the slots first, or if one of the shards gets another primary. So the source serves
// paused slots again only after an entry of the log, never after a mere timeout.
//
// The mover does no I/O. Its owner opens and closes connections as the actions ask, passes in the
// received bytes, and sends the output of `write` as fast as the connection accepts it.

@_spi(Mutants) package import EmberCluster
package import Keyspace
package import ShardReplication

/// Sends and receives whole slots for one primary. Owner: the data thread.
package final class SlotMover<Partitions: PartitionAccess, Log: BacklogAccess> {
    /// Slots of this shard whose commands are paused for a cutover.
    private struct OpenPause {
        let entry: SlotPause
        let since: Instant
        /// Whether the target may have received everything, and so may request ownership of the
        /// slots.
        var isComplete = false
        /// When the log was asked to end the pause.
        var askedAt: Instant?
    }

    package let store: ReplicatedStore<Partitions, Log>
    package let node: NodeID
    package let settings: MigrationSettings
    /// Returns where this node may evict now, to make room for arriving keys.
    package var evictionScope: () -> EvictionScope? = { nil }
    package private(set) var assignment: MigrationAssignment?
    /// The link that sends slots; nil between two links. A node sends to one target at a time.
    package private(set) var sender: SlotSender?
    package internal(set) var receivers: [SlotReceiver] = []
    package internal(set) var takeovers = Takeovers()
    package internal(set) var totals = MigrationTotals()
    /// Why the last link has ended; nil when all has gone well since.
    package private(set) var lastFailure: LinkEnd?

    private(set) var records = MoveRecords()
    var actions: [MoverAction] = []
    private var lastLink: LinkID = 0
    /// The backoff of each target: its consecutive failures, and when its next link may be opened.
    private var delays: [ShardID: (since: Revision, failures: Int, next: Instant)] = [:]
    private var blockers = MoveBlockers(reportedBefore: nil)
    /// For each target, since when all attempts have failed because it lacks memory.
    private var fullSince: [ShardID: Instant] = [:]
    private var lastHeartbeat = Instant.zero
    private var pause: OpenPause?
    private var leftBehind = LeftBehindSlots()

    package init(
        _ store: ReplicatedStore<Partitions, Log>, node: NodeID,
        settings: MigrationSettings = MigrationSettings()
    ) {
        self.store = store
        self.node = node
        self.settings = settings
    }

    /// Returns the actions since the last call. Call this after each input.
    package func takeActions() -> [MoverAction] { exchange(&actions, with: []) }

    /// Whether ``tick(at:)`` has work.
    package var isBusy: Bool {
        isMoving || !leftBehind.isEmpty || assignment?.moves.isEmpty == false
    }

    /// Whether keys are on their way from or to this node.
    package var isMoving: Bool {
        sender != nil || !receivers.isEmpty || !takeovers.isEmpty || pause != nil
    }

    /// Stops the process if the mover contradicts itself. Call this between inputs.
    package func checkInvariants() {
        precondition(assignment != nil || sender == nil, "a node that leads no shard sends keys")
        precondition(
            assignment != nil || takeovers.isEmpty, "a node that leads no shard takes slots")
        precondition(pause?.entry == assignment?.pauses.first, "the pause is not that of the log")
        if let sender {
            sender.checkInvariants(streamEnd: store.offset)
            precondition(
                assignment?.moves.contains(sender.move) == true,
                "job \(sender.move.job) has changed")
            precondition(
                sender.pause == nil || sender.pause == pause?.entry.id,
                "link \(sender.id) is \(sender.phase) without such a pause")
        }
        takeovers.checkInvariants()
        var staged = takeovers.slots
        for receiver in receivers {
            receiver.checkInvariants()
            let twice = staged.intersection(receiver.batch)
            precondition(twice.isEmpty, "\(twice) arrive twice")
            staged = staged.union(receiver.batch)
        }
    }

    // MARK: The log

    /// Applies the moves and pauses that the log asks for; nil if this node is not a primary.
    package func follow(_ assignment: MigrationAssignment?, at now: Instant) {
        guard assignment != self.assignment else { return }
        var known = self.assignment?.abandoned ?? SlotSet()
        if assignment?.shard != self.assignment?.shard
            || assignment?.since != self.assignment?.since
        {
            endAll(at: now)
            blockers = MoveBlockers(reportedBefore: assignment)
            known = SlotSet()
        }
        // Drop the keys of abandoned slots. A former primary may have died before it did so.
        if let slots = assignment?.abandoned.subtracting(known), !slots.isEmpty {
            leftBehind.add(slots, at: now)
        }
        self.assignment = assignment
        records.follow(assignment)
        store.keepBacklog(for: .migration, assignment?.moves.isEmpty == false)
        followPause(at: now)
        followSender(at: now)
        endLatePause(at: now)
        connect(at: now)
    }

    private func endAll(at now: Instant) {
        if let sender { end(sender.id, .roleChanged, at: now) }
        for receiver in receivers { end(receiver.id, .roleChanged, at: now) }
        if let pause { totals.note(pause: pause.since.duration(to: now)) }
        leftBehind = LeftBehindSlots()
        pause = nil
        delays = [:]
        takeovers.removeAll()
        actions += takeovers.updateClaim(at: now)
    }

    private func followPause(at now: Instant) {
        let open = assignment?.pauses.first
        guard open?.id != pause?.entry.id else { return }
        if let pause {
            let entry = pause.entry
            let duration = pause.since.duration(to: now)
            totals.note(pause: duration)
            records.note(pause: duration, for: entry.job, to: entry.move.target)
            leftBehind.add(entry.move.slots, at: now)
        }
        pause = open.map { OpenPause(entry: $0, since: now) }
    }

    /// Updates the sender after the move has ended or changed, or the log has decided on a pause.
    private func followSender(at now: Instant) {
        guard let sender else { return }
        let move = assignment?.moves.first {
            $0.job == sender.move.job && $0.target == sender.move.target
        }
        if let last = sender.pause, last != pause?.entry.id {
            return portionDecided(sender.portion, rest: move, at: now)
        }
        // Accept only a pause of these very slots. If an earlier link's pause was committed first,
        // both pauses are cancelled.
        if case .pausing = sender.phase, let open = pause?.entry, open.move.slots == sender.portion
        {
            self.sender?.paused(at: open.id)
        }
        let isUnchanged =
            move?.node == sender.move.node && move?.targetSince == sender.move.targetSince
            && move.map { sender.batch.subtracting($0.slots).isEmpty } ?? false
        guard isUnchanged, let move else { return endSender(.roleChanged, at: now) }
        self.sender?.follow(move)
        giveWay(at: now)
    }

    /// Stops the copy in favour of a move of higher priority or, if it only waits for its cut-over,
    /// of any move before it in the queue. The copied keys are copied again later.
    private func giveWay(at now: Instant) {
        guard let sender, sender.pause == nil, let next = dueMove(at: now),
            next.job != sender.move.job,
            delay(of: next)?.failures ?? 0 < settings.reportedFailureCount
        else { return }
        if sender.phase == .ready || next.options.priority > sender.move.options.priority {
            endSender(.roleChanged, at: now)
        }
    }

    private func portionDecided(
        _ portion: SlotSet, rest move: MigrationAssignment.Move?, at now: Instant
    ) {
        guard assignment?.slots.intersection(portion).isEmpty ?? true else {
            // The slots stay here. If the move is gone, an operator has stopped it.
            return endSender(
                move == nil ? .roleChanged : .refused("the transfer of slot ownership timed out"),
                at: now)
        }
        lastFailure = nil
        totals.slotCount += portion.count
        totals.keyCount += sender?.keyCount ?? 0
        if let target = sender?.move.target {
            delays[target] = nil
            fullSince[target] = nil
        }
        if let job = sender?.move.job { actions += blockers.end(of: job) }
        guard let move, move.node == sender?.move.node,
            move.targetSince == sender?.move.targetSince
        else { return endSender(.roleChanged, at: now) }
        sender?.follow(move)
        if sender?.finishPortion() == true { return }
        guard move == dueMove(at: now) else { return endSender(.roleChanged, at: now) }
        beginBatch(of: move)
    }

    private func beginBatch(of move: MigrationAssignment.Move) {
        // If the cutover is deferred, copy all slots of the move in one batch.
        let batch = move.options.allowsCutOver ? portion(of: move.slots, move.options) : move.slots
        sender?.begin(batch, byteCount: store.keyspace.memory(of: batch), at: store.offset)
        if !move.options.allowsCutOver { reportPhase(.copying, of: move) }
    }

    /// Chooses the slots that change owner together next. Each change costs two entries of the log,
    /// so more slots are taken at once if they have few keys.
    private func portion(of slots: SlotSet, _ options: MigrationOptions) -> SlotSet {
        // Under a rate limit, move few enough slots at once to show progress ten times a second.
        let byteLimit = min(
            settings.lightByteLimit, options.rateLimit > 0 ? options.rateLimit / 10 : .max)
        var count = 0
        var byteCount = UInt64(0)
        for slot in slots.slots.prefix(settings.lightSlotLimit) {
            byteCount += UInt64(store.keyspace.load(of: slot).memoryBytes)
            guard byteCount <= byteLimit else { break }
            count += 1
        }
        return slots.first(max(count, SlotPause.slotLimit))
    }

    private func reportPhase(_ phase: Job.Phase, of move: MigrationAssignment.Move) {
        actions.append(.propose(.advanceJob(move.job, phase: phase)))
    }

    /// Reports that all I/O threads have stopped serving the slots paused up to this revision.
    package func barrierPassed(through revision: Revision, at now: Instant) {
        guard let sender, case .draining(let pause) = sender.phase, pause <= revision else {
            return
        }
        // Keys and fields may still expire, so repeat until the offset is the same before and
        // after.
        var count = 0
        var end = store.offset
        var sample: SlotSample?
        repeat {
            count = keyCount(in: sender.portion)
            sample = store.keyspace.sample(of: sender.portion, from: pause)
            end = store.offset
        } while keyCount(in: sender.portion) != count
            || store.keyspace.sample(of: sender.portion, from: pause) != sample
        self.sender?.finish(pause, keyCount: count, sample: sample, at: end)
    }

    func keyCount(in slots: SlotSet) -> Int {
        slots.slots.reduce(0) { $0 + store.keyspace.keyCount(in: $1) }
    }

    /// Call this when a proposed change has ended.
    ///
    /// - Parameter isDecided: The log has accepted or refused it, and ``follow(_:at:)`` was called
    ///   with the result. False if the outcome is unknown.
    package func proposalEnded(_ command: ClusterCommand, isDecided: Bool, at now: Instant) {
        switch command {
        case .pauseSlots:
            // If the pause is committed later after all, `endLatePause` cancels it.
            if case .pausing = sender?.phase {
                endSender(
                    .refused(
                        """
                        the request to pause the migrating slots for their handover was not \
                        confirmed by the cluster leader in time
                        """), at: now)
            }
        case .moveSlots(let pause):
            guard let slots = takeovers.proposalEnded(pause, isDecided: isDecided) else { return }
            leftBehind.add(slots, at: now)
            actions += takeovers.updateClaim(at: now)
        case .advanceJob(let job, let phase) where !isDecided:
            // Operators wait for the phase "ready", so it is proposed again.
            guard let sender, sender.move.job == job, phase == .ready, sender.phase == .ready
            else { return }
            reportPhase(phase, of: sender.move)
        default: break
        }
    }

    // MARK: Source

    private func connect(at now: Instant) {
        guard let assignment, sender == nil, pause == nil, let move = dueMove(at: now) else {
            return
        }
        lastLink += 1
        let offer = MoveOffer(
            node: node, source: assignment.shard, sourceSince: assignment.since,
            target: move.target,
            targetSince: move.targetSince)
        sender = SlotSender(id: lastLink, for: move, offer, at: now)
        beginBatch(of: move)
        actions.append(.connect(lastLink, to: move.node))
    }

    /// The first move whose target is not in its retry delay.
    private func dueMove(at now: Instant) -> MigrationAssignment.Move? {
        assignment?.moves.first { delay(of: $0).map { $0.next <= now } ?? true }
    }

    /// The backoff for a move's target; nil if the target has had a failover since the failures.
    private func delay(of move: MigrationAssignment.Move) -> (failures: Int, next: Instant)? {
        delays[move.target].flatMap { $0.since == move.targetSince ? ($0.failures, $0.next) : nil }
    }

    /// Takes the next step after the target has replicated and persisted the keys sent so far.
    private func secured(at now: Instant) {
        guard let sender, let assignment, case .securing(let round) = sender.phase else { return }
        guard sender.lag(behind: store.offset) <= settings.lagLimit || round >= settings.roundLimit
        else {
            self.sender?.secure(inRound: round + 1)
            return
        }
        guard sender.move.options.allowsCutOver else {
            // The cutover may have been deferred while a smaller batch was being copied.
            guard sender.batch == sender.move.slots else { return beginBatch(of: sender.move) }
            self.sender?.awaitCutOver()
            actions += blockers.end(of: sender.move.job)
            return reportPhase(.ready, of: sender.move)
        }
        let portion = portion(of: sender.batch, sender.move.options)
        self.sender?.askForPause(of: portion)
        let move = SlotMove(portion, from: assignment.shard, to: sender.move.target)
        actions.append(
            .propose(
                .pauseSlots(
                    SlotPause(
                        of: move, for: sender.move.job, sourceSince: assignment.since,
                        targetSince: sender.move.targetSince, keyCount: keyCount(in: portion)))))
    }

    /// Proposes to end a pause that has lasted too long, or that no sender can finish.
    private func endLatePause(at now: Instant) {
        if Mutant.pauseNeverEnds.isPlanted { return }
        guard let pause else { return }
        let isOfSender = pause.isComplete || sender?.pause == pause.entry.id
        guard !isOfSender || pause.since.duration(to: now) >= settings.pauseLimit,
            pause.askedAt.map({ $0.duration(to: now) >= settings.repetitionInterval }) ?? true
        else { return }
        self.pause?.askedAt = now
        actions.append(.propose(.resumeSlots(pause.entry.id)))
    }

    // MARK: Connections

    /// A node has opened a connection to this one.
    package func accept(at now: Instant) -> LinkID {
        lastLink += 1
        receivers.append(SlotReceiver(id: lastLink, at: now))
        return lastLink
    }

    /// Processes received bytes, split at any point. An error ends the link, and the source
    /// retries.
    package func receive(_ bytes: some Collection<UInt8>, on id: LinkID, at now: Instant) {
        do throws(LinkEnd) {
            if sender?.id == id {
                if try sender?.receive(bytes, at: now) == true { secured(at: now) }
            } else if let index = receivers.firstIndex(where: { $0.id == id }) {
                receivers[index].heard = now
                var input = receivers[index].input
                receivers[index].input = LinkInput()
                input.receive(bytes)
                while try input.nextMessage({ (kind, body) throws(LinkEnd) in
                    guard let message = try MoveMessage.read(kind: kind, body) else { return }
                    try receive(message, from: index, at: now)
                }) {}
                receivers[index].input = input
            }
        } catch {
            end(id, error, at: now)
        }
    }

    /// The connection is closed, or could not be opened.
    package func closed(_ id: LinkID, _ reason: String, at now: Instant) {
        end(id, .disconnected(reason), at: now)
    }

    /// Appends the next bytes to send on a link. Call it whenever the connection is writable, until
    /// it appends nothing. Call it again after each input, and when the backlog wakes its reader.
    package func write(_ id: LinkID, into output: inout [UInt8], limit: Int, at now: Instant) {
        if sender?.id == id {
            let start = output.count
            defer { totals.byteCount += output.count - start }
            do throws(LinkEnd) {
                try sender?.write(into: &output, limit: limit, from: store, at: now)
            } catch {
                end(id, error, at: now)
            }
        } else if let index = receivers.firstIndex(where: { $0.id == id }) {
            output += receivers[index].takeOutput()
        }
    }

    func end(_ id: LinkID, _ reason: LinkEnd, at now: Instant) {
        if sender?.id == id { return endSender(reason, at: now) }
        guard let index = receivers.firstIndex(where: { $0.id == id }) else { return }
        // Discard the keys of unfinished slots. Complete slots stay until the log decides their
        // owner.
        store.keyspace.cancelArrival(in: receivers.remove(at: index).batch)
        close(id, reason)
    }

    /// Ends the link to the target. A pause stays until the log ends it, because the target may
    /// have received everything and asked for the slots.
    private func endSender(_ reason: LinkEnd, at now: Instant) {
        guard let sender else { return }
        let move = sender.move
        switch (sender.phase, reason) {
        // The target has refused the keys, so it will not request ownership of the slots.
        case (.complete, .refused): break
        case (.complete, _): pause?.isComplete = true
        default: break
        }
        if sender.phase == .ready { reportPhase(.copying, of: move) }
        records.end(sender, hasFailed: reason != .roleChanged)
        self.sender = nil
        close(sender.id, reason)
        if reason != .roleChanged { noteFailure(of: move, reason, at: now) }
        endLatePause(at: now)
    }

    private func noteFailure(of move: MigrationAssignment.Move, _ reason: LinkEnd, at now: Instant)
    {
        lastFailure = reason
        totals.failureCount += 1
        let failures = delay(of: move)?.failures ?? 0
        fullSince[move.target] = reason == .noMemory ? fullSince[move.target] ?? now : nil
        let time = min(settings.retryDelay * (1 << min(failures, 16)), settings.retryDelayMax)
        delays[move.target] = (move.targetSince, failures + 1, now.advanced(by: time))
        // One failure is usual when a shard gets another primary.
        guard failures + 1 >= settings.reportedFailureCount else { return }
        // Keys that have not fitted for some time will hardly fit later. Fail the whole job, so
        // that an operator decides, also about its other slots.
        if let since = fullSince[move.target], since.duration(to: now) >= settings.memoryTimeout {
            delays[move.target] = nil
            fullSince[move.target] = nil
            let advice = "the remaining slots stay on the source shard"
            actions.append(.fail(move.job, .notReady("\(reason); \(advice)")))
        } else {
            actions += blockers.report(reason.farewell, of: move)
        }
    }

    private func close(_ id: LinkID, _ reason: LinkEnd) {
        var farewell = reason == .noMemory ? [UInt8](.noMemory) : []
        farewell.add(.refusal(reason.farewell))
        actions.append(.close(id, farewell: farewell))
    }

    // MARK: Time

    /// Call this about ten times a second while ``isBusy``.
    package func tick(at now: Instant) {
        endLatePause(at: now)
        actions += takeovers.updateClaim(at: now)
        leftBehind.drop(from: store.keyspace, after: settings.keepTime, at: now)
        dropArrivalsIfFull(at: now)
        giveWay(at: now)
        actions += blockers.watch(sender, timeout: settings.reportedWait, at: now)
        if let sender, sender.heard.duration(to: now) > settings.silenceLimit {
            endSender(.silent(settings.silenceLimit), at: now)
        }
        for receiver in receivers where receiver.heard.duration(to: now) > settings.silenceLimit {
            end(receiver.id, .silent(settings.silenceLimit), at: now)
        }
        if lastHeartbeat.duration(to: now) >= settings.heartbeatInterval {
            lastHeartbeat = now
            sender?.heartbeat()
            for index in receivers.indices { receivers[index].heartbeat() }
        }
        connect(at: now)
    }
}
