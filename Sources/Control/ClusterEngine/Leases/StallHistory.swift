import EmberCluster

/// The recent times in which this process did not run (see "Timeouts follow the machines" in
/// ClusterEngine/DESIGN.md).
///
/// A stall is the lateness of a turn. The process may have stopped somewhat earlier, while it was
/// waiting for its timer anyway.
struct StallHistory: Sendable {
    /// A busy scheduler wakes a sleeping thread sooner than this.
    private static let lengthMin = Duration.milliseconds(40)
    /// Older stalls count as time in which the process ran.
    private static let countLimit = 64

    /// Oldest first.
    private var stalls: [Range<Instant>] = []
    private var nextTurn: Instant?

    /// The engine has asked for a tick at this instant.
    mutating func expectTurn(by deadline: Instant) { nextTurn = deadline }

    /// The engine runs.
    ///
    /// - Returns: The length of the stall that ends now; nil if the engine is on time.
    mutating func ran(at now: Instant) -> Duration? {
        guard let due = nextTurn.take(), due < now, due.duration(to: now) >= Self.lengthMin else {
            return nil
        }
        stalls.append(due..<now)
        if stalls.count > Self.countLimit { stalls.removeFirst() }
        return due.duration(to: now)
    }

    /// For how long the process has not run since the instant.
    func stalledTime(since start: Instant) -> Duration {
        stalls.reversed().lazy.prefix { $0.upperBound > start }
            .reduce(.zero) { $0 + max($1.lowerBound, start).duration(to: $1.upperBound) }
    }

    /// For how long it has run since the instant. Only this time is evidence against a silent peer.
    func runningTime(since start: Instant, at now: Instant) -> Duration {
        start.duration(to: now) - stalledTime(since: start)
    }
}
