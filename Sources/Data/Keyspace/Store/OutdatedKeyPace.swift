package import EmberCluster

/// How much of an I/O thread's time is spent on freeing outdated and flushed keys.
package enum OutdatedKeyPace {
    /// Keys that are freed under one lock of a partition: about ten microseconds.
    private static let keyLimit = 128
    /// The time of one step. Ten steps a second free about 100,000 keys.
    private static let timeLimit = Duration.milliseconds(2)
    /// The pause between two steps for a flushed database, which may have all memory of the node.
    /// It leaves three quarters of the time to clients.
    private static let databasePause = Duration.milliseconds(6)

    /// Drops the keys that have been outdated for `lifetime`, and frees dropped keys for one step.
    ///
    /// - Returns: The pause before a further step; nil if the caller's next regular one will do.
    package static func step<Partitions>(
        in keyspace: EmbeddedKeyspace<Partitions>, of kind: KeyspaceKind, lifetime: Duration,
        clock: () -> Instant
    ) -> Duration? {
        let start = clock()
        let limit = start.advanced(by: .zero - lifetime)
        let end = start.advanced(by: timeLimit)
        while keyspace.dropOutdated(since: limit, count: keyLimit) > 0 {
            if clock() >= end { return kind == .databases ? databasePause : nil }
        }
        return nil
    }
}
