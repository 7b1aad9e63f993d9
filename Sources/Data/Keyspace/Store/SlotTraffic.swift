import EmberCluster

/// How many bytes per second clients send and receive for the keys of each slot of a partition.
///
/// The tables count all bytes. This type samples their counters every few seconds.
struct SlotTraffic {
    private struct Average {
        /// Bytes of the table at the last sample; nil before the first one.
        var total: UInt64?
        var rate: Float = 0
        /// How much of ``span`` the rate covers, up to 1.
        var coverage: Float = 0
    }

    /// The average goes back about so far.
    private static let span = Duration.seconds(60)
    private static let interval = Duration.seconds(5)

    /// Empty until a client has asked for a key: a new node takes little memory.
    private var averages: [Average] = []
    private let slotCount: Int
    private var sampledAt: Instant?

    init(slotCount: Int) { self.slotCount = slotCount }

    func bytesPerSecond(at tableIndex: Int) -> UInt64 {
        if averages.isEmpty { return 0 }
        let average = averages[tableIndex]
        // `rounded()` would need libm, which a user of `SlotMigration` may not link.
        return average.coverage > 0 ? UInt64(average.rate / average.coverage + 0.5) : 0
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
    /// - Parameter total: All bytes of the table at an index. Less than before: it is a new
    ///   table.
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
        let share = Float(min(1, (elapsed ?? .zero) / Self.span))
        for tableIndex in averages.indices {
            let (before, after) = (averages[tableIndex].total, total(tableIndex))
            averages[tableIndex].total = after
            guard let seconds, let before else { continue }
            let bytes = Double(after >= before ? after - before : after)
            let rate = Float(bytes / seconds)
            averages[tableIndex].rate += (rate - averages[tableIndex].rate) * share
            averages[tableIndex].coverage += (1 - averages[tableIndex].coverage) * share
        }
    }
}
