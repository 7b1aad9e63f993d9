import EmberCluster

/// A history of a shard's replication offset, as its primary has reported it with its lease
/// requests. When the primary is gone, the history shows how old the data of each replica is (see
/// "Replicas and failover" in ShardReplication/DESIGN.md).
struct StreamTrail: Hashable, Sendable {
    private struct Mark: Hashable {
        let offset: UInt64
        let at: Instant
    }

    /// How many samples of the offset are kept over the remembered time. More samples give a
    /// replica's age more precisely.
    private static let markCount: Int64 = 10
    /// Caps the estimated growth, in bytes, because reports may be wrong. No primary writes this
    /// much during one lease.
    private static let growthLimit = 1e12
    /// The shortest time over which the write rate is measured. Over a shorter time, one large
    /// write would seem to be a high rate.
    private static let rateTimeMin = Duration.milliseconds(400)

    /// Samples of the replication offset with their times, oldest first.
    private var marks: [Mark] = []
    /// When the primary was last heard.
    private(set) var last = Instant.zero
    /// The replication offset that the primary has reported last.
    private(set) var end: UInt64 = 0

    /// Records an offset that the primary has reported.
    ///
    /// - Parameter length: How far back samples are kept. The newest sample before that is kept
    ///   too.
    mutating func note(_ offset: UInt64, at now: Instant, keeping length: Duration) {
        last = now
        end = offset
        let step = length.wholeNanoseconds / Self.markCount
        let isDue = marks.last.map { now.nanoseconds - $0.at.nanoseconds >= step } ?? true
        if isDue { marks.append(Mark(offset: offset, at: now)) }
        while marks.count > 1, marks[1].at.advanced(by: length) <= now { marks.removeFirst() }
    }

    /// Returns the replication offset that the primary had `age` before its last report; 0 if it is
    /// not known. A replica below this offset was lagging by more than `age`.
    func offset(before age: Duration) -> UInt64 {
        marks.last { $0.at.advanced(by: age) <= last }?.offset ?? 0
    }

    /// Returns the last time at which a replica at `offset` had everything that the primary had
    /// reported; nil if that is too long ago.
    func lastTime(within offset: UInt64) -> Instant? {
        end <= offset ? last : marks.last { $0.offset <= offset }?.at
    }

    /// Estimates how many bytes a replica at `offset` lacks, assuming that the stream has grown at
    /// its last rate until `time`. Returns nil if the replica is ahead of the last report by more
    /// than twice the estimated growth, because the rate is then clearly wrong.
    func expectedLoss(behind offset: UInt64, at time: Instant) -> UInt64? {
        let growth = growth(until: time)
        guard offset <= end + 2 * growth else { return nil }
        return end + growth - min(end + growth, offset)
    }

    private func growth(until time: Instant) -> UInt64 {
        let mark = marks.last { $0.at.advanced(by: Self.rateTimeMin) <= last }
        guard let mark, mark.offset < end, time > last else { return 0 }
        let share = last.duration(to: time) / mark.at.duration(to: last)
        return UInt64(min(Double(end - mark.offset) * share, Self.growthLimit))
    }

    func checkInvariants() {
        precondition(marks.last?.at ?? last <= last, "a mark is newer than the last report")
        for (older, newer) in zip(marks, marks.dropFirst()) {
            precondition(older.at <= newer.at, "the mark of \(newer.at) follows \(older.at)")
        }
    }
}
