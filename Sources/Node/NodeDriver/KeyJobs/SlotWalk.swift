import DataPath
import EmberCluster
import Keyspace

/// Takes a ``KeyJobCursor`` through a set of slots, as far as the gate and the rate limit allow.
///
/// It works only in slots that this node serves alone. So it passes over an open, paused or closed
/// slot, and comes back to it later.
struct SlotWalk {
    /// The slots that are left.
    var slots: SlotSet
    /// Keys per second; 0 for no limit.
    var rateLimit: UInt64 = 0 { didSet { if rateLimit != oldValue { due = .zero } } }
    /// The slots that were finished since the last ``takeProgress()``.
    private(set) var finished = SlotSet()
    /// The time of the next turn.
    private(set) var due = Instant.zero

    let request: KeyJobRequest
    private var cursor: KeyJobCursor

    /// A turn visits at most so many keys and slots, which takes about a millisecond. The links of
    /// the data thread wait meanwhile.
    private static let turnLimit = 1_024
    /// The pause between two turns without a rate limit. The thread serves its links in it.
    private static let yieldTime = Duration.microseconds(200)
    /// The pause after a turn that found nothing to do.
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

    /// Takes a turn if one is due.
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
        // With a rate limit, a turn has the keys of a hundredth of a second.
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
            // The slot that the last turn left unfinished is visited first. It also appears among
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

    /// Whether the walk may run now. Changes wait as the writes of clients do: for the lease, for
    /// links and for the disk.
    private func isAdmitted(by gate: ServingGate) -> Bool {
        switch request.action {
        case .count, .analyze: gate.mayRead
        case .delete: gate.isClear
        case .expire: gate.isClear && !gate.disk.refusesWrites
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
