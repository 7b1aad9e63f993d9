import EmberCluster

/// Decides when a shard has an outage. Handovers, restarts and disks that are nearly full change
/// their state all the time, and each change of an outage is an entry of the log.
struct OutageWatch: Sendable {
    /// An outage that lasts for less is none. So is the end of a full disk.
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
