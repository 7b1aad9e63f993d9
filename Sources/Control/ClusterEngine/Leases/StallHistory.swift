import EmberCluster

/// The recent times in which this process did not run (see "Timeouts follow the machines" in
/// ClusterEngine/DESIGN.md).
///
/// A stall is measured as the time by which the engine wakes up later than its timer was due. The
/// process may have stopped somewhat earlier, while it was waiting for that timer anyway.
struct StallHistory: Sendable {
    /// The shortest delay that counts as a stall. Even a busy scheduler wakes a thread sooner.
    private static let lengthMin = Duration.milliseconds(40)
    /// The most stalls that are kept. Older ones count as time in which the process ran.
    private static let countLimit = 64

    /// The recent stalls, oldest first.
    private var stalls: [Range<Instant>] = []
    private var nextTurn: Instant?

    /// Records when the engine's timer is due. Waking up much later counts as a stall.
    mutating func expectTurn(by deadline: Instant) { nextTurn = deadline }

    /// Notes that the engine has woken up, and records a stall if its timer is overdue.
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

    /// For how long the process has run since the instant. Only this time counts as silence of a
    /// peer.
    func runningTime(since start: Instant, at now: Instant) -> Duration {
        start.duration(to: now) - stalledTime(since: start)
    }
}
