import EmberCluster

/// Holds observations about shards that the log does not record. Every node keeps them,
/// because any node may be the leader of the next failover.
struct FailoverEvidence: Sendable {
    private var streamEnds: [ShardID: StreamPosition] = [:]
    /// For each shard, the last end of a manual slot migration (`CLUSTER SETSLOT`) that this
    /// process has seen.
    private(set) var closings: [ShardID: CatchUpRule.Closing] = [:]
    /// When this process last saw a member join the in-sync set of each shard.
    private(set) var joinings: [ShardID: Instant] = [:]
    /// How long a failover waits for each member to restart.
    var restartWaits = RestartWaits()
    /// The newest request of each member about a lease or a failover.
    var requestOrder = RequestOrder()

    /// Records the final replication position of the shard's dead primary, as reported by its
    /// witness.
    mutating func streamEnded(at end: StreamPosition, in shard: Shard) {
        if shard.primarySince == end.history { streamEnds[shard.id] = end }
    }

    /// Returns the final replication position of the shard's dead primary; nil unless its witness
    /// has reported it.
    func streamEnd(of shard: Shard) -> StreamPosition? {
        streamEnds[shard.id].flatMap { $0.history == shard.primarySince ? $0 : nil }
    }

    /// Records that the log entry at `index` has ended the manual migration of the slot.
    mutating func closed(_ open: OpenSlot, by index: Revision, at now: Instant) {
        let closing = CatchUpRule.Closing(index: index, appliedAt: now)
        closings[open.source] = closing
        closings[open.target] = closing
    }

    /// Records the time if a log entry has added a member to the shard's in-sync set.
    mutating func changed(from former: Shard, to shard: Shard, at now: Instant) {
        if !shard.inSync.allSatisfy(former.inSync.contains) { joinings[shard.id] = now }
    }

    /// Drops the observations that refer to Raft log indexes, because this node starts a new log.
    mutating func forgetLog() {
        streamEnds = [:]
        closings = [:]
    }
}
