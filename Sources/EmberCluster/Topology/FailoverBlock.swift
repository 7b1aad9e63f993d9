/// Stops unplanned failovers of a shard that has had too many (see "Replicas and failover" in
/// ShardReplication/DESIGN.md, "Flapping").
///
/// Such a shard loses its last writes with each failover, and the fault is probably not in its
/// primary. The block is computed from the failovers on record, so every leader decides the same.
package struct FailoverBlock: Hashable, Sendable {
    package let shard: ShardID
    /// The last failover that counts towards the block. Acknowledging it, or a later record, lifts
    /// the block.
    package let failover: Revision
    /// When the block ends, in wall-clock milliseconds since 1970.
    package let until: Int64

    /// The number of unplanned failovers within ``window`` that starts a block.
    package static let countLimit = 5
    /// The time over which failovers are counted, in milliseconds. `length` is how long a block
    /// lasts, in the same unit.
    static let window: Int64 = 300_000
    static let length: Int64 = 60_000
}

extension ClusterState {
    /// The block on unplanned failovers of the shard; nil if there is none.
    package func failoverBlock(of shard: ShardID, at now: Int64) -> FailoverBlock? {
        let own = failovers.filter { $0.shard == shard }
        let skipped = skippedFailovers.last { $0.shard == shard && $0.isAcknowledged }
        let acknowledged = max(own.last(where: \.isAcknowledged)?.id ?? 0, skipped?.id ?? 0)
        let recent = own.filter {
            $0.id > acknowledged && $0.isUnproven
                && $0.endedAt.later(by: FailoverBlock.window) > now
        }
        guard recent.count >= FailoverBlock.countLimit, let last = recent.last else { return nil }
        let until = last.endedAt.later(by: FailoverBlock.length)
        return until > now ? FailoverBlock(shard: shard, failover: last.id, until: until) : nil
    }

    /// Why the leader would not fail the shard over automatically; nil if it would.
    package func restraint(on shard: ShardID, at now: Int64) -> SkippedFailover.Reason? {
        if !settings.failsOver { return .turnedOff }
        if pause(of: .failover, at: now) != nil { return .paused }
        return failoverBlock(of: shard, at: now) == nil ? nil : .blocked
    }
}

extension FailoverRecord {
    /// Whether the failover was caused only by an expired lease, so that the primary may still have
    /// been alive.
    fileprivate var isUnproven: Bool { account.cause == .leaseExpired && account.fence == .expired }

    fileprivate var endedAt: Int64 {
        account.beganAt.later(by: Int64(clamping: account.fencingMilliseconds))
            .later(by: Int64(clamping: account.collectingMilliseconds))
    }
}
