import EmberCluster

/// The rates of client activity for each slot of a partition, per second.
struct SlotRates {
    /// Bytes of requests and replies.
    var traffic: SlotTraffic
    /// Nanoseconds of commands. The span is short, because the planner has a window of its own.
    var processorTime: SlotTraffic

    init(slotCount: Int) {
        traffic = SlotTraffic(slotCount: slotCount)
        processorTime = SlotTraffic(slotCount: slotCount, span: .seconds(15))
    }

    mutating func restart(at tableIndex: Int) {
        traffic.restart(at: tableIndex)
        processorTime.restart(at: tableIndex)
    }

    mutating func restart() {
        traffic.restart()
        processorTime.restart()
    }
}

/// How fast a counter of each slot of a partition grows, such as that of the bytes of clients.
///
/// This type samples the counters every few seconds.
struct SlotTraffic {
    private struct Average {
        /// The counter at the last sample; nil before the first one.
        var total: UInt64?
        var rate: Float = 0
        /// How much of ``span`` the rate covers, up to 1.
        var coverage: Float = 0
    }

    private static let interval = Duration.seconds(5)

    /// Empty until a client has asked for a key: a new node takes little memory.
    private var averages: [Average] = []
    private let slotCount: Int
    /// The average goes back about so far.
    private let span: Duration
    private var sampledAt: Instant?

    init(slotCount: Int, span: Duration = .seconds(60)) {
        self.slotCount = slotCount
        self.span = span
    }

    func bytesPerSecond(at tableIndex: Int) -> UInt64 { rate(at: tableIndex) ?? 0 }

    /// Per second; nil until the slot has two samples.
    func rate(at tableIndex: Int) -> UInt64? {
        if averages.isEmpty { return 0 }
        let average = averages[tableIndex]
        // `rounded()` would need libm, which a user of `SlotMigration` may not link.
        return average.coverage > 0 ? UInt64(average.rate / average.coverage + 0.5) : nil
    }

    /// Call this when the node begins to serve the slot. Earlier traffic says nothing about it.
    mutating func restart(at tableIndex: Int) {
        if averages.isEmpty { sampledAt = nil } else { averages[tableIndex] = Average() }
    }

    /// The same for all slots.
    mutating func restart() {
        averages = Array(repeating: Average(), count: averages.count)
    }

    /// Does nothing if the last sample is younger than ``interval``.
    ///
    /// - Parameter total: The counter at an index. Less than before: it has begun anew.
    mutating func sample(at now: Instant, _ total: (Int) -> UInt64) {
        let elapsed = sampledAt?.duration(to: now)
        if let elapsed, elapsed < Self.interval { return }
        sampledAt = now
        if averages.isEmpty {
            guard (0..<slotCount).contains(where: { total($0) > 0 }) else { return }
            // The last sample found no traffic, so all totals were 0 then.
            let first = Average(total: elapsed == nil ? nil : 0)
            averages = Array(repeating: first, count: slotCount)
        }
        let seconds = elapsed.map { $0 / .seconds(1) }
        let share = Float(min(1, (elapsed ?? .zero) / span))
        for tableIndex in averages.indices {
            let before = averages[tableIndex].total
            let after = total(tableIndex)
            averages[tableIndex].total = after
            guard let seconds, let before else { continue }
            let bytes = Double(after >= before ? after - before : after)
            let rate = Float(bytes / seconds)
            averages[tableIndex].rate += (rate - averages[tableIndex].rate) * share
            averages[tableIndex].coverage += (1 - averages[tableIndex].coverage) * share
        }
    }
}
