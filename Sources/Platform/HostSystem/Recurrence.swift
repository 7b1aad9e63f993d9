package import EmberCluster

/// Limits the log lines for an event that may happen many times a second: one line per interval.
package struct Recurrence: Sendable {
    private let interval: Duration
    private var next = Instant.zero
    private var count = 0

    package init(every interval: Duration = .seconds(60)) { self.interval = interval }

    /// Counts one occurrence.
    ///
    /// - Returns: The number of occurrences since the last log line, including this one; nil when
    ///   no line should be written now.
    package mutating func happened(at now: Instant) -> Int? {
        count += 1
        guard next <= now else { return nil }
        next = now.advanced(by: interval)
        defer { count = 0 }
        return count
    }

    /// The next occurrence gets a log line at once.
    package mutating func reset() { next = .zero }
}
