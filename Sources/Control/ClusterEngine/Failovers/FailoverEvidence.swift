import EmberCluster

/// Holds observations about shards that the log does not record. Every node keeps them,
/// because any node may be the leader of the next failover.
struct FailoverEvidence: Sendable {
    /// How far a process has loaded its keys.
    private struct Load {
        let boot: Boot
        /// How many processes of its node have begun to load in quick succession.
        let attemptCount: Int
        var byteCount: UInt64 = 0
        var reportedAt: Instant
        var advancedAt: Instant?
    }

    /// Later attempts do not count as progress, so that a node that crashes during each load holds
    /// no failover up for ever.
    private static let loadAttemptLimit = 3
    /// A load that begins this long after the node's last one is a first attempt again.
    private static let loadAttemptGap = Duration.seconds(60)

    private var loads: [NodeID: Load] = [:]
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

    /// Records how many bytes of its key files a process has read.
    mutating func loaded(_ byteCount: UInt64, by node: NodeID, _ boot: Boot, at now: Instant) {
        var load = loads[node] ?? Load(boot: boot, attemptCount: 1, reportedAt: now)
        if load.boot != boot {
            let isRetry = load.reportedAt.duration(to: now) < Self.loadAttemptGap
            load = Load(
                boot: boot, attemptCount: isRetry ? load.attemptCount + 1 : 1, reportedAt: now,
                advancedAt: load.advancedAt)
        }
        if byteCount > load.byteCount, load.attemptCount <= Self.loadAttemptLimit {
            load.byteCount = byteCount
            load.advancedAt = now
        }
        load.reportedAt = now
        loads[node] = load
    }

    /// When one of these nodes last made progress in loading its keys.
    func lastLoadAdvance(of nodes: [NodeID]) -> Instant? {
        nodes.compactMap { loads[$0]?.advancedAt }.max()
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
