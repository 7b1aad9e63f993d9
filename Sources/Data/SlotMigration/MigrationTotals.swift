/// Counters of a node's migrations since the process started.
package struct MigrationTotals: Hashable, Sendable {
    /// Slots that this node has handed over.
    package internal(set) var slotCount = 0
    /// Keys of these slots.
    package internal(set) var keyCount = 0
    /// Bytes that this node has sent to targets, including failed attempts.
    package internal(set) var byteCount = 0
    /// Links to targets that have ended for another reason than a change of role or plan.
    package internal(set) var failureCount = 0
    /// How often the keys that had arrived here differed from their source's. Only a bug does that.
    package internal(set) var mismatchCount = 0
    package private(set) var pauseCount = 0
    /// For how long clients had to wait for paused slots.
    package private(set) var pauseTime = Duration.zero
    package private(set) var longestPause = Duration.zero

    package init() {}

    mutating func note(pause: Duration) {
        pauseCount += 1
        pauseTime += pause
        longestPause = max(longestPause, pause)
    }
}
