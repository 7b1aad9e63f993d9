import EmberCluster

/// Measures how fast the target takes keys while a cutover waits, and estimates from that how long
/// the remaining keys take. See "A cutover waits until the rest takes a second" in
/// KeyImport/DESIGN.md.
///
/// Many small keys are limited by round trips, and a few large values by their bytes. So both are
/// counted, and the slower of the two decides.
struct CatchUp {
    struct Work: Equatable {
        var keyCount = 0
        /// The bytes of those that are ``LargeKeys``.
        var byteCount = 0
    }

    /// The largest value that has changed during the wait. It is not read again until the writers
    /// have stopped.
    struct HeldValue {
        let name: KeyName
        let byteCount: Int
        /// Whether it must be read again then.
        var hasChanged = false
    }

    private struct Interval {
        let start: Instant
        var taken = Work()
    }

    let start: Instant
    var held: HeldValue?
    /// Keys whose values are on their way to the target. They are read again only when those have
    /// arrived. Otherwise a few busy keys would fill the queue with outdated values.
    var writing: Set<KeyName> = []
    /// Those of them that have changed again.
    var outdated: Set<KeyName> = []
    /// For each source, the time up to which its feed has named all changes.
    var namedUntil: [Int: Instant] = [:]
    /// The rate is that of these two intervals together.
    private var earlier: Interval
    private var latest: Interval
    /// Most of the time for these values may have passed before the start, so their bytes would
    /// make the copy seem faster than it is.
    private var begunEarlier: Set<KeyName>

    /// No rate is taken from a shorter time, because replies arrive in bursts.
    private static let intervalMin = Duration.seconds(1)

    /// - Parameter beingWritten: The values that are on their way to the target already.
    init(at now: Instant, beingWritten: Set<KeyName> = []) {
        start = now
        earlier = Interval(start: now)
        latest = earlier
        begunEarlier = beingWritten
    }

    /// The target has taken a key.
    ///
    /// - Parameter byteCount: Zero unless the value is large.
    mutating func noteTaken(_ name: KeyName, byteCount: Int) {
        latest.taken.keyCount += 1
        if begunEarlier.remove(name) == nil { latest.taken.byteCount += byteCount }
    }

    /// How long the target needs for this work, at the rate of the last second or two.
    ///
    /// - Parameter largestByteCount: Of one value in that work. An interval lasts until the target
    ///   has taken so many bytes. Otherwise a value that takes ten seconds would seem to have
    ///   arrived in one.
    /// - Returns: Nil if the target has taken no such work lately.
    mutating func estimate(_ rest: Work, largestByteCount: Int, at now: Instant) -> Duration? {
        if latest.start.duration(to: now) >= Self.intervalMin,
            latest.taken.byteCount >= largestByteCount
        {
            earlier = exchange(&latest, with: Interval(start: now))
        }
        var ratio = 0.0
        for count in [\Work.keyCount, \Work.byteCount] where rest[keyPath: count] > 0 {
            let taken = earlier.taken[keyPath: count] + latest.taken[keyPath: count]
            guard taken > 0 else { return nil }
            ratio = max(ratio, Double(rest[keyPath: count]) / Double(taken))
        }
        return max(Self.intervalMin, earlier.start.duration(to: now)) * min(ratio, 1e9)
    }
}
