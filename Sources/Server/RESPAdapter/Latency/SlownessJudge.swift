import EmberCluster

/// Decides whether a node *stays* slow (see "Health is what clients experience" in
/// RESPAdapter/DESIGN.md).
///
///     normal → slow    a slow period ends now
///     slow → normal    none has ended for the recovery time, or the node is no longer a primary
///
/// A fixed window would not do. A short one misses a job that stalls the node once a minute, and a
/// long one keeps showing a single stall. So the judge goes back from the present, stall by stall,
/// for as long as more than 1 % of the samples are too slow. That period counts if it is long
/// enough, and has more than a coincidence in it.
struct SlownessJudge: Sendable {
    /// The samples between two checks. A *stall* is a run of intervals with slow samples.
    struct Interval: Sendable {
        let end: Instant
        let sampleCount: Double
        /// Those above the threshold.
        let slowCount: Double
        var isPrimary = true
    }

    /// Lower: a burst makes the cluster `degraded`. Higher: the operator is told later.
    static let lastingTime = Duration.seconds(15)
    /// The node recovers when it has missed its next stall, but within these limits.
    static let recoveryTimes = Duration.seconds(30)...Duration.seconds(100)
    /// It holds three runs of a job that runs once a minute.
    private static let memory = Duration.seconds(150)
    /// Two stalls can be a coincidence, unless they fill as many intervals as ``lastingTime`` has.
    private static let stallCountMin = 3
    private static let slowIntervalCountMin = 15

    private var intervals: [Interval] = []
    /// Nil while the node is not slow.
    private var slowUntil: Instant?

    var isSlow: Bool { slowUntil != nil }

    /// - Returns: Whether the interval has begun or prolonged the slowness.
    @discardableResult
    mutating func add(_ interval: Interval) -> Bool {
        // The clients that have waited for a primary go on to its successor. If this node's own
        // readers wait too, it becomes slow again.
        if intervals.last?.isPrimary == true, !interval.isPrimary { self = SlownessJudge() }
        intervals.removeAll { $0.end.duration(to: interval.end) > Self.memory }
        intervals.append(interval)
        guard interval.slowCount > 0, let pause = longestPauseOfSlowPeriod(until: interval.end)
        else {
            if let end = slowUntil, end <= interval.end { slowUntil = nil }
            return false
        }
        let limits = Self.recoveryTimes
        let recovery = min(max(pause * 3 / 2, limits.lowerBound), limits.upperBound)
        slowUntil = max(slowUntil ?? .zero, interval.end.advanced(by: recovery))
        return true
    }

    /// The longest time between two stalls of the shortest slow period; nil if there is none.
    private func longestPauseOfSlowPeriod(until end: Instant) -> Duration? {
        var sampleCount = 0.0
        var slowCount = 0.0
        var stallCount = 0
        var slowIntervalCount = 0
        var isInStall = false
        var lastSlowEnd = end
        var longestPause = Duration.zero
        for interval in intervals.reversed() {
            let wasInStall = exchange(&isInStall, with: interval.slowCount > 0)
            if isInStall, !wasInStall {
                // An earlier incident must not make a few slow requests count.
                guard stallCount == 0 || slowCount > sampleCount / 100 else { return nil }
                stallCount += 1
                longestPause = max(longestPause, interval.end.duration(to: lastSlowEnd))
            }
            sampleCount += interval.sampleCount
            slowCount += interval.slowCount
            guard isInStall else { continue }
            slowIntervalCount += 1
            lastSlowEnd = interval.end
            let isRepeated =
                stallCount >= Self.stallCountMin || slowIntervalCount >= Self.slowIntervalCountMin
            if isRepeated, interval.end.duration(to: end) >= Self.lastingTime,
                slowCount > sampleCount / 100
            {
                return longestPause
            }
        }
        return nil
    }
}
