import EmberCluster

/// Debounces the outages of shards. During handovers and restarts, and on a nearly full disk, the
/// observed state changes often, and each recorded change costs a log entry.
struct OutageWatch: Sendable {
    /// How long a change must last before it is recorded. Only a shard that is served again is
    /// recorded without this delay.
    static let delay = Duration.seconds(3)

    private struct Change {
        let primarySince: Revision
        let kind: Outage.Kind?
        let since: Instant
    }

    private var changes: [ShardID: Change] = [:]

    /// The outage of the shard, as the log should have it.
    ///
    /// - Parameters:
    ///   - observed: What is wrong at this moment.
    ///   - known: The outage in the log.
    mutating func kind(
        of shard: Shard, observed: Outage.Kind?, known: Outage.Kind?, at now: Instant
    ) -> Outage.Kind? {
        let isServedAgain = known == .unserved && observed == nil
        guard observed != known, !isServedAgain else {
            changes[shard.id] = nil
            return observed
        }
        if let change = changes[shard.id], change.kind == observed,
            change.primarySince == shard.primarySince
        {
            return change.since.advanced(by: Self.delay) <= now ? observed : known
        }
        changes[shard.id] = Change(
            primarySince: shard.primarySince, kind: observed, since: now)
        return known
    }

    mutating func forget(where isGone: (ShardID) -> Bool) {
        changes = changes.filter { !isGone($0.key) }
    }
}
