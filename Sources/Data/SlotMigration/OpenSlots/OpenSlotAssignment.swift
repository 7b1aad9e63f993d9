package import EmberCluster

/// An open slot, whose keys move one by one after `CLUSTER SETSLOT`, as the primary of its source
/// or target shard sees it.
package struct OpenSlotAssignment: Identifiable, Hashable, Sendable {
    /// The primary of the other shard.
    package struct Peer: Hashable, Sendable {
        package let shard: ShardID
        /// The revision at which that node became the primary.
        package let since: Revision
        package let node: NodeID
        /// Where clients reach it.
        package let address: String
    }

    package let entry: OpenSlot
    package let peer: Peer
    /// The migration that wants the slot at the target. The source then sends the remaining keys
    /// and closes the slot by itself.
    package let finishingJob: JobID?
    /// Whether the job's record lists a blocker.
    package let isObstructed: Bool

    package var id: HashSlot { entry.slot }
    package var isSource: Bool { peer.shard == entry.target }
    var isFinishing: Bool { finishingJob != nil }

    /// The open slots that involve the shard.
    static func all(of shard: ShardID, in state: ClusterState) -> [OpenSlotAssignment] {
        let entries = state.openSlots.filter { $0.involves(shard) }
        guard !entries.isEmpty else { return [] }
        let due = state.migrationQueue.filter { state.options(of: $0.job, $0.plan).allowsCutOver }
        return entries.compactMap { entry in
            let other = entry.source == shard ? entry.target : entry.source
            guard let peer = state.shards[other] else { return nil }
            return OpenSlotAssignment(
                entry: entry,
                peer: Peer(
                    shard: other, since: peer.primarySince, node: peer.primary,
                    address: state.nodes[peer.primary]?.address.resp ?? ""),
                finishingJob: due.first { _, plan in
                    plan.moves.contains {
                        $0.source == entry.source && $0.target == entry.target
                            && $0.slots.contains(entry.slot)
                    }
                }?.job, isObstructed: state.jobs[entry.job]?.blockers.isEmpty == false)
        }
    }
}

/// Timeouts and limits of the moves of single keys in open slots.
package struct KeyMoverSettings: Sendable {
    /// A batch of keys ends after so many bytes. Lower: more flushes. Higher: clients of its keys
    /// wait longer.
    package var batchByteLimit = 1 << 20
    /// A batch also ends after so many keys.
    package var batchKeyLimit = 1_024
    /// How long clients wait for one step before they get `TRYAGAIN`. It is longer than the two
    /// seconds after which a silent replica leaves the in-sync set.
    package var stallTimeout = Duration.milliseconds(2_500)
    /// The pause before a link is opened again, or a refused step is repeated.
    package var retryDelay = Duration.milliseconds(100)
    /// How long a link stays open without an open slot. Tools usually open the next slot at once.
    package var idleTimeout = Duration.seconds(2)
    package var heartbeatInterval = Duration.seconds(1)
    package var silenceTimeout = Duration.seconds(10)

    package init() {}
}
