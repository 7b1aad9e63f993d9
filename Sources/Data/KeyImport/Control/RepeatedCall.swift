import EmberCluster

/// A call that is made about once a second, one at a time.
struct RepeatedCall {
    private var dueAt = Instant.zero
    /// When the open call began; nil if none is open.
    private var startedAt: Instant?
    private var isWanted = false

    /// - Returns: Whether to make the call now.
    mutating func begin(at now: Instant) -> Bool {
        guard startedAt == nil, isWanted || dueAt <= now else { return false }
        startedAt = now
        isWanted = false
        return true
    }

    /// - Returns: When the call began.
    mutating func end(at now: Instant) -> Instant? {
        dueAt = now.advanced(by: .seconds(1))
        return startedAt.take()
    }

    /// The next call does not wait for its time.
    mutating func hurry() { isWanted = true }
}
