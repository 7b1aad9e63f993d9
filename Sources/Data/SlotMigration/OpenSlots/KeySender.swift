// The source's end of one open slot (see "Migration" in SlotMigration/DESIGN.md). It makes one step
// at a time. "Secure" means that the disk and all replicas in sync have the stream up to an offset.
//
//   MIGRATE  pin the keys ▶ store: the target secures them ▶ remove them ▶ secure ▶ unpin
//   STABLE   fetch keys ▶ pin and restore them ▶ secure ▶ discard at the target ▶ unpin
//   NODE     no key is left ▶ secure ▶ report
//
// No client is redirected for a pinned key, so the source's copy counts if a failure leaves the key
// on both sides. The target's copy is discarded before a client may change the key, because a `DEL`
// would otherwise uncover it. A new primary does that for all keys.

@_spi(Mutants) import EmberCluster
import Keyspace
import ShardReplication

final class KeySender<Partitions: PartitionAccess, Log: BacklogAccess> {
    private enum Step {
        case idle
        /// Waits until disk and replicas have the ``duplicates``, written up to this offset.
        case securingDuplicates(UInt64)
        /// The target removes its copies of the last `count` keys of ``duplicates``.
        case discarding(count: Int)
        case storing(Batch)
        /// Waits until disk and replicas have the removal. `isLast`: it has emptied the slot.
        case securingRemoval(Batch, UInt64, isLast: Bool)
        case securingDrain(UInt64)
        case fetching(wanted: [[UInt8]])
        /// The Raft log is asked to end the slot's move.
        case closing
    }

    private struct Batch {
        /// The `MIGRATE` that waits; nil if the keys are sent to finish a migration job.
        let ticket: KeyTicket?
        /// How many of the transfer's keys the batch covers, including those that do not exist.
        let count: Int
        let keys: [[UInt8]]
        let copies: Bool
    }

    private struct QueuedTransfer {
        let ticket: KeyTicket
        let transfer: KeyTransfer
        var deadline: Instant
        /// Keys before this position are done.
        var position = 0
        var outcome = KeyTransfer.Outcome.noKey
    }

    private(set) var assignment: OpenSlotAssignment
    private let store: ReplicatedStore<Partitions, Log>
    private let marks: MarkWriter<Partitions, Log>
    /// The revision at which this node became the primary.
    private let since: Revision
    private let settings: KeyMoverSettings
    private let wallClock: () -> Int64

    private var step = Step.idle
    private var queue: [QueuedTransfer] = []
    /// The callers that wait for a ``DrainReport``.
    private var drainQueries: [KeyTicket] = []
    /// Keys that may also exist at the target. They are pinned: clients can only read them.
    private var duplicates: [[UInt8]] = []
    /// Whether all keys may be duplicates, and are not listed yet.
    private var mustListKeys: Bool
    private var areDuplicatesSecured = true
    /// The time of the archive timestamp that was written after the duplicates.
    private var markTime: Int64?
    /// Whether the target knows that the slot is open, and has no keys left by a former primary.
    private var isConfirmed = false
    /// Whether the target may still have pinned keys, and so needs a `release` request.
    private var mustRelease = true
    private var isDrained = false
    private var isReturned = false
    /// Since when there has been no progress; nil while there is no work.
    private var waitsSince: Instant?
    private var isStalled = false
    private var nextAttempt = Instant.zero
    /// Why the last step has failed.
    private var failure: String?
    private var requests: [KeyRequest] = []
    private var actions: [KeyMoverAction] = []

    /// - Parameter isInherited: Whether a former primary may already have sent keys of the slot.
    init(
        _ assignment: OpenSlotAssignment, isInherited: Bool, since: Revision,
        store: ReplicatedStore<Partitions, Log>, marks: MarkWriter<Partitions, Log>,
        settings: KeyMoverSettings, wallClock: @escaping () -> Int64
    ) {
        self.assignment = assignment
        self.store = store
        self.marks = marks
        self.since = since
        self.settings = settings
        self.wallClock = wallClock
        mustListKeys = isInherited
        if Mutant.duplicatesForgotten.isPlanted { mustListKeys = false }
        var rules = OpenSlotRules(opening: assignment.entry.opening, mode: mode)
        rules.pinsAll = mustListKeys
        keyspace.setRules(rules, of: slot)
        // Clear the blocker that a former primary has reported.
        if assignment.isObstructed { propose(.blockJob(assignment.entry.job, [])) }
    }

    private var slot: HashSlot { assignment.entry.slot }
    private var keyspace: EmbeddedKeyspace<Partitions> { store.keyspace }

    private var mode: OpenSlotRules.Mode {
        if assignment.entry.isReturning { return isReturned ? .returned : .returning }
        return isConfirmed ? .migrating : .opening
    }

    func takeActions() -> [KeyMoverAction] { exchange(&actions, with: []) }

    func takeRequests() -> [KeyMessage] {
        exchange(&requests, with: []).map { request in
            let time: Int64? = if case .discard = request { markTime } else { nil }
            return .request(request, slot, opening: assignment.entry.opening, markTime: time)
        }
    }

    // MARK: Inputs

    func follow(_ assignment: OpenSlotAssignment) {
        self.assignment = assignment
        publishMode()
        if assignment.entry.isReturning {
            dismissCallers("the migration of the slot is being cancelled")
        }
    }

    /// Stops the sender, because the slot is closed or this node is no longer a primary.
    func end() {
        keyspace.setRules(nil, of: slot)
        dismissCallers("the slot's migration has ended, or a failover has interrupted it")
    }

    func add(_ transfer: KeyTransfer, for ticket: KeyTicket, at now: Instant) {
        queue.append(
            QueuedTransfer(
                ticket: ticket, transfer: transfer, deadline: now.advanced(by: transfer.timeout)))
        if assignment.entry.isReturning {
            dismissCallers("the migration of the slot is being cancelled")
        }
    }

    func query(for ticket: KeyTicket) {
        if assignment.entry.isReturning { return actions.append(.report(.unknown, to: ticket)) }
        if hasKeys { return actions.append(.report(.hasKeys, to: ticket)) }
        drainQueries.append(ticket)
    }

    /// Drops the query of a caller that has stopped waiting.
    func withdraw(_ ticket: KeyTicket) { drainQueries.removeAll { $0 == ticket } }

    func receive(_ reply: KeyReply, at now: Instant) throws(LinkEnd) {
        switch (step, reply) {
        case (.discarding(let count), .discarded): discarded(count)
        case (.storing(let batch), .stored(let errors)) where errors.count == batch.keys.count:
            return stored(batch, errors: errors, at: now)
        case (.fetching(let wanted), .fetched(let keys, let answered, let isEmpty)):
            isReturned = isEmpty
            guard restore(keys, answering: wanted.prefix(answered), at: now) else { return }
        default: throw .malformed("unexpected reply")
        }
        finishStep(at: now)
    }

    /// Restarts the current step, because the last request may or may not have been executed.
    func linkEnded(_ reason: LinkEnd) {
        requests = []
        mustRelease = true
        failure = reason.farewell
        switch step {
        case .storing(let batch): addDuplicates(batch.keys)
        case .discarding, .fetching: break
        case .idle, .securingDuplicates, .securingRemoval, .securingDrain, .closing: return
        }
        step = .idle
    }

    var awaitedOffset: UInt64? {
        switch step {
        case .securingDuplicates(let offset), .securingRemoval(_, let offset, _),
            .securingDrain(let offset):
            offset
        case .idle, .discarding, .storing, .fetching, .closing: nil
        }
    }

    func secured(through offset: UInt64, at now: Instant) {
        guard let awaitedOffset, awaitedOffset <= offset else { return }
        switch step {
        case .securingDuplicates:
            // This counts as progress only when the target has answered.
            areDuplicatesSecured = true
            step = .idle
            return
        case .securingRemoval(let batch, _, let isLast):
            isDrained = isLast
            complete(batch, at: now)
        default: isDrained = true
        }
        finishStep(at: now)
    }

    /// Retries the proposal to close the slot, which has ended with the slot still open.
    func closingEnded(at now: Instant) {
        guard case .closing = step else { return }
        retry(because: "waiting for the cluster leader to confirm the finished migration", at: now)
    }

    func tick(at now: Instant) {
        for queued in queue where queued.deadline <= now {
            actions.append(.finish(queued.ticket, .interrupted(blocker)))
        }
        queue.removeAll { $0.deadline <= now }
        setStalled(waitsSince.map { $0.duration(to: now) >= settings.stallTimeout } ?? false)
    }

    // MARK: Steps

    /// Begins the next step, if one is due.
    ///
    /// - Parameters:
    ///   - isLinked: Whether the target has accepted a link.
    ///   - isBehindBarrier: Whether all I/O threads know that the slot is open.
    func advance(isLinked: Bool, isBehindBarrier: Bool, at now: Instant) {
        guard case .idle = step else { return }
        if mustRelease, isLinked, isConfirmed, duplicates.isEmpty {
            mustRelease = false
            requests.append(.release)
        }
        waitsSince = hasWork ? waitsSince ?? now : nil
        guard hasWork, isBehindBarrier, nextAttempt <= now, keyspace.leads(slot) else { return }
        if mustListKeys { listKeys() }
        if !areDuplicatesSecured {
            guard case .marked(let time) = marks.markArrival(at: now) else { return }
            markTime = time
            step = .securingDuplicates(store.offset)
            return
        }
        if !isConfirmed || !duplicates.isEmpty {
            if isLinked { discard() }
        } else if isReturned {
            close(.returned(sourceSince: since))
        } else if assignment.entry.isReturning {
            if isLinked { fetch() }
        } else if !queue.isEmpty {
            advanceQueue(isLinked: isLinked, at: now)
        } else {
            drain(isLinked: isLinked, at: now)
        }
    }

    private var hasWork: Bool {
        !isConfirmed || !duplicates.isEmpty || assignment.entry.isReturning || !queue.isEmpty
            || !drainQueries.isEmpty || assignment.isFinishing
    }

    private var hasKeys: Bool {
        if Mutant.slotClosedWithKeys.isPlanted { return false }
        return keyspace.keyCount(in: slot) > 0
    }

    private func finishStep(at now: Instant) {
        step = .idle
        failure = nil
        waitsSince = nil
        setStalled(false)
        publishMode()
    }

    private func retry(because reason: String, at now: Instant) {
        step = .idle
        failure = reason
        nextAttempt = now.advanced(by: settings.retryDelay)
    }

    // MARK: Duplicates

    /// Marks all keys as duplicates, except expired ones, which clients may have set at the target.
    private func listKeys() {
        let time = wallClock()
        mustListKeys = false
        addDuplicates(
            keyspace.keys(in: slot, limit: .max).filter {
                keyspace.contains($0, in: slot, now: time)
            })
    }

    private func addDuplicates(_ keys: [[UInt8]]) {
        duplicates += keys
        areDuplicatesSecured = false
    }

    private func discard() {
        var byteCount = 0
        let keys = duplicates.reversed().prefix(settings.batchKeyLimit * 16).prefix { key in
            defer { byteCount += key.count }
            return byteCount < settings.batchByteLimit
        }
        step = .discarding(count: keys.count)
        requests.append(.discard(Array(keys)))
    }

    private func discarded(_ count: Int) {
        unpin(duplicates.suffix(count))
        duplicates.removeLast(count)
        guard duplicates.isEmpty else { return }
        isConfirmed = true
        keyspace.updateRules(of: slot) { $0.pinsAll = false }
    }

    // MARK: To the target

    private func advanceQueue(isLinked: Bool, at now: Instant) {
        let time = wallClock()
        while case .idle = step, let queued = queue.first {
            let rest = queued.transfer.keys[queued.position...]
            guard let first = rest.firstIndex(where: { keyspace.contains($0, in: slot, now: time) })
            else {
                actions.append(.finish(queue.removeFirst().ticket, queued.outcome))
                continue
            }
            // Keys that are sent into a dead link would stay read-only until the target is back.
            guard isLinked else { return }
            queue[0].position = first
            failure = nil
            send(rest[first...], for: queued, at: now)
        }
    }

    /// Blocks writes to these keys and sends them. `queued` is nil if no `MIGRATE` asked for them.
    private func send(_ keys: ArraySlice<[UInt8]>, for queued: QueuedTransfer?, at now: Instant) {
        let keys = keys.prefix(settings.batchKeyLimit)
        keyspace.updateRules(of: slot) { $0.pinned.formUnion(keys) }
        let (dumps, count) = keyspace.dump(
            keys, in: slot, byteLimit: settings.batchByteLimit, now: wallClock())
        let batch = Batch(
            ticket: queued?.ticket, count: count, keys: dumps.map(\.key),
            copies: queued?.transfer.copies ?? false)
        let sent = Set(batch.keys)
        unpin(keys.filter { !sent.contains($0) })
        step = .storing(batch)
        mustRelease = true
        requests.append(.store(dumps, replaces: queued?.transfer.replaces ?? true))
    }

    private func stored(_ batch: Batch, errors: [String], at now: Instant) {
        let taken = zip(batch.keys, errors).filter(\.1.isEmpty).map(\.0)
        unpin(zip(batch.keys, errors).filter { !$0.1.isEmpty }.map(\.0))
        let error = errors.first { !$0.isEmpty }
        if !batch.copies, let refusal = keyspace.remove(taken, in: slot, now: wallClock()) {
            addDuplicates(taken)
            dismissCallers("this node replied \(refusal)")
            return retry(because: refusal, at: now)
        }
        if let index = queue.firstIndex(where: { $0.ticket == batch.ticket }) {
            if case .refused = queue[index].outcome {
            } else if !batch.keys.isEmpty {
                queue[index].outcome = error.map { .refused($0) } ?? .done
            }
        } else if let error, taken.isEmpty {
            let reason = "the target replied \(error)"
            // As in any migration, an operator has to decide about keys that do not fit.
            let isLasting =
                isStalled && error.hasPrefix("OOM ") || error.hasSuffix(DumpedKey.tooLarge)
            if isLasting, let job = assignment.finishingJob {
                let failure = ClusterError.notReady(
                    "the migration of slot \(slot) cannot finish: \(reason)")
                propose(.endJob(job, .failed(failure), at: wallClock()))
            }
            return retry(because: reason, at: now)
        }
        // Count before reading the offset, so that the offset covers the last key's removal.
        let isLast = !hasKeys
        step = .securingRemoval(batch, store.offset, isLast: isLast)
    }

    private func complete(_ batch: Batch, at now: Instant) {
        unpin(batch.keys)
        guard let index = queue.firstIndex(where: { $0.ticket == batch.ticket }) else { return }
        queue[index].position += batch.count
        queue[index].deadline = now.advanced(by: queue[index].transfer.timeout)
        guard queue[index].position == queue[index].transfer.keys.count else { return }
        let queued = queue.remove(at: index)
        actions.append(.finish(queued.ticket, queued.outcome))
    }

    /// Reports whether keys are left, and finishes a migration. Clients cannot refill the slot.
    private func drain(isLinked: Bool, at now: Instant) {
        if hasKeys {
            report(.hasKeys)
            guard assignment.isFinishing, isLinked else { return }
            return send(
                keyspace.keys(in: slot, limit: settings.batchKeyLimit)[...], for: nil, at: now)
        }
        guard isDrained else {
            step = .securingDrain(store.offset)
            return
        }
        if isLinked { requests.append(.drained) }
        report(.drained(primarySince: since))
        if assignment.isFinishing { close(.moved(sourceSince: since)) }
    }

    // MARK: Back from the target

    private func fetch() {
        var wanted: [[UInt8]] = []
        keyspace.updateRules(of: slot) { swap(&wanted, &$0.wanted) }
        step = .fetching(wanted: wanted)
        requests.append(.fetch(wanted))
    }

    /// Stores and pins keys that the target has sent back. Returns whether all were stored.
    private func restore(
        _ dumps: [DumpedKey], answering wanted: ArraySlice<[UInt8]>, at now: Instant
    ) -> Bool {
        guard store.hasDiskRoom(for: dumps) else {
            retry(because: "the disk of the migration source is full", at: now)
            return false
        }
        let time = wallClock()
        keyspace.updateRules(of: slot) { $0.pinned.formUnion(dumps.map(\.key)) }
        for (index, dump) in dumps.enumerated() {
            if !keyspace.contains(dump.key, in: slot, now: time),
                let error = keyspace.restore(dump, in: slot, replaces: false, now: time)
            {
                unpin(dumps[index...].map(\.key))
                retry(because: "the source replied \(error)", at: now)
                return false
            }
            addDuplicates([dump.key])
        }
        keyspace.updateRules(of: slot) { $0.fetched.formUnion(wanted) }
        return true
    }

    // MARK: Outputs

    private func close(_ outcome: SlotClosing.Outcome) {
        step = .closing
        let opening = assignment.entry.opening
        propose(.closeSlot(SlotClosing(slot, opening: opening, outcome, at: wallClock())))
    }

    private func propose(_ command: ClusterCommand) { actions.append(.propose(command)) }

    private func report(_ report: DrainReport) {
        actions += drainQueries.map { .report(report, to: $0) }
        drainQueries = []
    }

    private func dismissCallers(_ reason: String) {
        actions += queue.map { .finish($0.ticket, .interrupted(reason)) }
        queue = []
        report(.unknown)
    }

    private func unpin(_ keys: some Sequence<[UInt8]>) {
        keyspace.updateRules(of: slot) { $0.pinned.subtract(keys) }
    }

    private func publishMode() {
        let mode = mode
        keyspace.updateRules(of: slot) { $0.mode = mode }
    }

    private var blocker: String {
        if awaitedOffset != nil {
            return "waiting for the source shard to replicate or persist its latest writes"
        }
        return failure
            ?? "the target shard is not responding, or is slow to replicate or persist the keys"
    }

    private func setStalled(_ isStalled: Bool) {
        guard isStalled != self.isStalled else { return }
        self.isStalled = isStalled
        keyspace.updateRules(of: slot) { $0.isStalled = isStalled }
        let found = JobBlocker(address: assignment.peer.address, reason: .notReady(blocker))
        propose(.blockJob(assignment.entry.job, isStalled ? [found] : []))
    }

    /// Traps if the sender's state is inconsistent, or disagrees with that of the store's slot.
    func checkInvariants() {
        precondition(!isConfirmed || !mustListKeys, "slot \(slot) is confirmed without its keys")
        precondition(!isReturned || assignment.entry.isReturning, "slot \(slot) has returned")
        keyspace.updateRules(of: slot) { rules in
            precondition(rules.mode == mode, "slot \(slot) is \(rules.mode), not \(mode)")
            precondition(
                rules.pinsAll || duplicates.allSatisfy(rules.pinned.contains),
                "a duplicate in slot \(slot) is not pinned")
            guard case .idle = step, duplicates.isEmpty else { return }
            precondition(rules.pinned.isEmpty, "\(rules.pinned.count) keys are pinned in vain")
        }
    }
}
