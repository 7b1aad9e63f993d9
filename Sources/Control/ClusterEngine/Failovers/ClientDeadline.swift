import EmberCluster

/// How long clients wait for the next primary of their shard. The leader tries again and again to
/// find one, but nobody waits through all attempts.
struct ClientDeadline: Sendable {
    /// Twice as long as a failover takes.
    private static let length = Duration.seconds(3)

    /// When the first attempt began.
    private var since = Instant.zero
    /// When the last attempt ended; zero if it has found a primary.
    private var lastEnd = Instant.zero

    mutating func attemptBegan(at now: Instant) {
        if lastEnd == .zero || lastEnd.advanced(by: Self.length) <= now { since = now }
    }

    mutating func attemptEnded(at now: Instant) { lastEnd = now }

    /// The shard has a primary. If this node is it, clients wait for its lease.
    mutating func primaryFound(at now: Instant) { (since, lastEnd) = (now, .zero) }

    func deadline(_ latest: Instant) -> Instant {
        min(latest, since.advanced(by: Self.length))
    }
}
