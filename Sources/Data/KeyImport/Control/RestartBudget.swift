import EmberCluster

/// Limits how often a copy starts over, and how long it waits for its source.
struct RestartBudget {
    var lastReason: ImportError?
    /// Copies that have broken one after the other.
    private var failureCount = 0
    private var followsSince: Instant?
    /// Since when no copy has brought a key.
    private var idleSince: Instant?

    private static let failureLimit = 5
    /// A source that no longer answers may be restarting. A copy that has followed its source for
    /// so long makes up for earlier failures.
    private static let timeout = Duration.seconds(600)

    mutating func noteFollowing(at now: Instant) { followsSince = followsSince ?? now }

    mutating func allowsRestart(hasCopied: Bool, at now: Instant) -> Bool {
        let isSteady = followsSince.take().map { $0.duration(to: now) >= Self.timeout } ?? false
        if hasCopied || isSteady {
            failureCount = isSteady ? 1 : failureCount + 1
            idleSince = nil
        }
        return failureCount < Self.failureLimit && allowsWaiting(at: now)
    }

    mutating func allowsWaiting(at now: Instant) -> Bool {
        let since = idleSince ?? now
        idleSince = since
        return since.duration(to: now) < Self.timeout
    }
}
