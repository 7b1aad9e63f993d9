import EmberCluster

/// Notices shards that stay without a primary, so that operators find out why (see
/// "Replicas and failover" in ShardReplication/DESIGN.md).
struct SkipWatch: Sendable {
    private struct Gap {
        let primarySince: Revision
        let reason: SkippedFailover.Reason
        let since: Instant
        var reportedAt: Instant?
    }

    /// How long a shard must be without a primary before that is recorded. A failover takes less
    /// time, and a primary that was cut off for a moment comes back by itself.
    static let delay = Duration.seconds(3)
    /// How often the record is proposed again, because a proposal may get lost.
    private static let retryInterval = Duration.seconds(1)

    private var gaps: [ShardID: Gap] = [:]

    /// Returns whether to record in the log now that the shard is without a primary.
    ///
    /// - Parameter reason: Why the shard has no serving primary; nil while it has one.
    mutating func isDue(
        _ shard: Shard, _ reason: SkippedFailover.Reason?, at now: Instant
    ) -> Bool {
        guard let reason else {
            gaps[shard.id] = nil
            return false
        }
        let known = gaps[shard.id].flatMap {
            $0.primarySince == shard.primarySince && $0.reason == reason ? $0 : nil
        }
        var gap = known ?? Gap(primarySince: shard.primarySince, reason: reason, since: now)
        let next = gap.reportedAt?.advanced(by: Self.retryInterval)
        let isDue = (next ?? gap.since.advanced(by: Self.delay)) <= now
        if isDue { gap.reportedAt = now }
        gaps[shard.id] = gap
        return isDue
    }

    mutating func forget(where isGone: (ShardID) -> Bool) {
        gaps = gaps.filter { !isGone($0.key) }
    }
}
