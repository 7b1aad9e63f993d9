import EmberCluster

/// Holds observations about shards that the log does not record. Every node keeps them,
/// because any node may be the leader of the next failover.
struct FailoverEvidence: Sendable {
    private var streamEnds: [ShardID: StreamPosition] = [:]
    /// The last open slot of each shard that this process has seen close.
    private(set) var closings: [ShardID: CatchUpRule.Closing] = [:]
    /// When this process last saw a member join the in-sync set of each shard.
    private(set) var joinings: [ShardID: Instant] = [:]
    /// How long a failover waits for each member to restart.
    var restartWaits = RestartWaits()
    /// The newest request of each member about a lease or a failover.
    var requestOrder = RequestOrder()

    /// The witness of the shard's primary reports where the stream ended when the primary died.
    mutating func streamEnded(at end: StreamPosition, in shard: Shard) {
        if shard.primarySince == end.history { streamEnds[shard.id] = end }
    }

    /// Where the shard's stream ended; nil unless the witness of the present primary has reported
    /// it.
    func streamEnd(of shard: Shard) -> StreamPosition? {
        streamEnds[shard.id].flatMap { $0.history == shard.primarySince ? $0 : nil }
    }

    /// The entry at `index` has closed the slot.
    mutating func closed(_ open: OpenSlot, by index: Revision, at now: Instant) {
        let closing = CatchUpRule.Closing(index: index, appliedAt: now)
        closings[open.source] = closing
        closings[open.target] = closing
    }

    /// An entry has changed the in-sync set of a shard.
    mutating func changed(from former: Shard, to shard: Shard, at now: Instant) {
        if !shard.inSync.allSatisfy(former.inSync.contains) { joinings[shard.id] = now }
    }

    /// This node begins another log, in which the indexes of the old one mean nothing.
    mutating func forgetLog() {
        streamEnds = [:]
        closings = [:]
    }
}
