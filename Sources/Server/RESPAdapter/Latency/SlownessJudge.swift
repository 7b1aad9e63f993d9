import EmberCluster

/// Decides whether a node *stays* slow (DESIGN D38).
///
///     normal → slow    over at least `lastingTime`, more than 1 % of the samples were too slow
///     slow → normal    that has not been so for `recoveryTime`
///
/// A fixed window would not do. A short one misses a command that stalls the node every 15 seconds,
/// and a long one keeps showing a single stall. So the judge tries each period that begins and ends
/// with slow samples.
struct SlownessJudge: Sendable {
    /// The samples between two checks.
    struct Interval: Sendable {
        let end: Instant
        let sampleCount: Double
        /// Those above the threshold.
        let slowCount: Double
    }

    /// Lower: a burst makes the cluster `degraded`. Higher: the operator is told later.
    static let lastingTime = Duration.seconds(15)
    static let recoveryTime = Duration.seconds(30)
    /// The longest period that is tried.
    private static let memory = Duration.seconds(60)
    /// Two stalls can be a coincidence.
    private static let slowIntervalCountMin = 3

    private var intervals: [Interval] = []
    /// When the node was last found slow; nil while it is not.
    private var slowAt: Instant?

    var isSlow: Bool { slowAt != nil }

    mutating func add(_ interval: Interval) {
        intervals.removeAll { $0.end.duration(to: interval.end) > Self.memory }
        intervals.append(interval)
        if interval.slowCount > 0, hasSlowPeriod(until: interval.end) {
            slowAt = interval.end
        } else if let slowAt, slowAt.duration(to: interval.end) >= Self.recoveryTime {
            // Otherwise the next slow sample would prolong the incident that has just ended.
            self = SlownessJudge()
        }
    }

    private func hasSlowPeriod(until end: Instant) -> Bool {
        var sampleCount = 0.0
        var slowCount = 0.0
        var slowIntervalCount = 0
        for interval in intervals.reversed() {
            sampleCount += interval.sampleCount
            slowCount += interval.slowCount
            guard interval.slowCount > 0 else { continue }
            slowIntervalCount += 1
            if slowIntervalCount >= Self.slowIntervalCountMin, slowCount > sampleCount / 100,
                interval.end.duration(to: end) >= Self.lastingTime
            {
                return true
            }
        }
        return false
    }
}
