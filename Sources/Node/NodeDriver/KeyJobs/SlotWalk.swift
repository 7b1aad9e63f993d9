import DataPath
import EmberCluster
import Keyspace

/// Visits the keys of a set of slots in batches, for a job such as a delete by pattern. It obeys
/// the job's rate limit, and the same checks of lease and slot ownership as a client's command.
///
/// It skips a slot that is migrating key by key, paused for a cutover or closed to clients, and
/// comes back to it later.
struct SlotWalk {
    /// The slots that have yet to be visited.
    var slots: SlotSet
    /// The most keys to visit per second; 0 for no limit.
    var rateLimit: UInt64 = 0 { didSet { if rateLimit != oldValue { due = .zero } } }
    /// The slots that were finished since the last ``takeProgress()``.
    private(set) var finished = SlotSet()
    /// When the next batch of keys is due.
    private(set) var due = Instant.zero

    let request: KeyJobRequest
    private var cursor: KeyJobCursor

    /// The most keys and slots in one batch, which takes about a millisecond. Replication and
    /// migrations wait meanwhile, because they share the thread.
    private static let turnLimit = 1_024
    /// The pause between two batches if there is no rate limit. It gives the thread time for
    /// replication and migrations.
    private static let yieldTime = Duration.microseconds(200)
    /// The pause after a batch that found nothing to do.
    private static let retryDelay = Duration.milliseconds(20)

    init(_ request: KeyJobRequest, over slots: SlotSet) {
        self.request = request
        self.slots = slots
        cursor = KeyJobCursor(request)
    }

    var isExhausted: Bool { cursor.isExhausted }
    var isWithinSlot: Bool { cursor.slot != nil }
    var hasProgress: Bool { !finished.isEmpty || cursor.hasResult }

    /// Returns the finished slots and the result since the last call.
    mutating func takeProgress() -> KeyJobPreview {
        defer { finished = SlotSet() }
        return KeyJobPreview(finished, cursor.takeResult())
    }

    /// Visits the next batch of keys, if one is due.
    ///
    /// - Parameters:
    ///   - gate: Must be freshly refreshed, because its time is taken as the current time.
    ///   - endsWithSlot: Whether to stop at the end of the current slot instead of beginning
    ///     another.
    mutating func run(
        in keyspace: EmbeddedKeyspace<some PartitionAccess>, gate: ServingGate, wallTime: Int64,
        endsWithSlot: Bool = false
    ) {
        let now = gate.refreshedAt
        guard due <= now else { return }
        due = now.advanced(by: Self.retryDelay)
        guard isAdmitted(by: gate) else { return }
        let isWrite = request.changesKeys
        if let slot = cursor.slot, !slots.contains(slot) || !gate.serves(slot, isWrite: isWrite) {
            // Keep the position in a paused slot, because a pause is short and the slot may stay on
            // this node.
            if slots.contains(slot), case .wait = gate.admit(.init(.slot(slot))) { return }
            abandonSlot()
        }
        // With a rate limit, a batch has as many keys as the limit allows in 10 ms.
        let keyLimit = rateLimit == 0 ? Self.turnLimit : max(1, Int(rateLimit / 100))
        var keyCount = 0
        var stepCount = 0
        var candidates = slots.slots.lazy.filter { gate.serves($0, isWrite: isWrite) }
            .makeIterator()
        let matcherEnd = cursor.matcherSteps + KeyJobCursor.matcherStepLimit
        while keyCount < keyLimit, keyCount + stepCount < Self.turnLimit,
            cursor.matcherSteps < matcherEnd,
            let slot = cursor.slot ?? (endsWithSlot ? nil : candidates.next())
        {
            // The slot that the last batch left unfinished is visited first. It also appears among
            // the candidates, so skip it there.
            guard slots.contains(slot) else { continue }
            guard let count = step(in: slot, of: keyspace, keyLimit - keyCount, wallTime) else {
                break
            }
            keyCount += count
            stepCount += 1
        }
        guard stepCount > 0 else { return }
        let share = rateLimit == 0 ? Duration.zero : Duration.seconds(keyCount) / Int(rateLimit)
        due = now.advanced(by: max(share, Self.yieldTime))
    }

    /// Whether the job may visit keys now. A job that changes keys waits whenever a client's write
    /// would: for the lease, for slow replicas or migrations, and for the disk.
    private func isAdmitted(by gate: ServingGate) -> Bool {
        switch request.action {
        case .count, .analyze: gate.mayRead
        case .delete: gate.servesAtOnce
        case .expire: gate.servesAtOnce && !gate.disk.refusesWrites
        }
    }

    /// - Returns: The number of visited keys; nil if the walk cannot go on now.
    private mutating func step(
        in slot: HashSlot, of keyspace: EmbeddedKeyspace<some PartitionAccess>, _ limit: Int,
        _ wallTime: Int64
    ) -> Int? {
        guard let count = cursor.step(in: slot, of: keyspace, limit: limit, now: wallTime) else {
            return nil
        }
        if cursor.slot == nil {
            slots.remove(slot)
            finished.insert(slot)
        }
        return count
    }

    /// Gives up the current slot, which this or another node will visit again from its start. A
    /// count must not count keys twice, so it also drops its unreported result and repeats the
    /// slots of that result.
    private mutating func abandonSlot() {
        cursor.leaveSlot()
        if !request.changesKeys { slots = slots.union(takeProgress().slots) }
    }
}
