package import EmberCluster

/// The migration work that the Raft log currently asks of a shard's primary.
package struct MigrationAssignment: Hashable, Sendable {
    /// Slots that go to another shard.
    package struct Move: Hashable, Sendable {
        package let job: JobID
        /// The slots that have not moved yet.
        package let slots: SlotSet
        package let target: ShardID
        /// The revision at which the target shard got its current primary.
        package let targetSince: Revision
        /// The target's primary, and where clients reach it.
        package let node: NodeID
        package let address: String
        package let options: MigrationOptions
        /// Whether the job's record lists a blocker.
        package let isObstructed: Bool
    }

    package let shard: ShardID
    /// Revision at which this node became the primary of the shard.
    package let since: Revision
    /// All slots of the shard.
    package let slots: SlotSet
    /// The moves from this shard, in the order in which they run.
    package let moves: [Move]
    /// The slots of this shard whose commands are paused for a cutover.
    package let pauses: [SlotPause]
    /// Slots that migrations have taken from this shard, or have failed to bring. Keys that are
    /// still here are of no use.
    package let abandoned: SlotSet
    /// The slots that move key by key (`CLUSTER SETSLOT`) from or to this shard, in ascending
    /// order.
    package let openSlots: [OpenSlotAssignment]

    /// The revision of the last Raft log entry that paused or opened slots. All I/O threads must
    /// have seen it before keys may leave or arrive.
    package var barrier: Revision? { (pauses.map(\.id) + openSlots.map(\.entry.opening)).max() }

    /// Derives the assignment of a node from the applied state. Nil while it leads no shard, and
    /// for a new process of a primary, until the log says that it is the primary.
    package init?(of node: NodeID, _ boot: Boot, in state: ClusterState) {
        guard let shard = state.nodes[node].flatMap({ state.shards[$0.shard] }),
            shard.primary == node, state.processes[node]?.boot == boot
        else { return nil }
        moves = state.migrationQueue.flatMap { job, plan in
            plan.moves.compactMap {
                Move($0, of: job, state.options(of: job, plan), from: shard.id, in: state)
            }
        }
        self.shard = shard.id
        since = shard.primarySince
        slots = state.slots.slots(of: shard.id)
        pauses = state.pausedSlots.filter { $0.move.source == shard.id }
        abandoned = state.migratedSlots(of: shard.id).subtracting(slots)
        openSlots = OpenSlotAssignment.all(of: shard.id, in: state)
    }
}

extension ClusterState {
    /// The slots that recorded migrations take from the shard, and those that aborted migrations
    /// would have brought to it.
    fileprivate func migratedSlots(of shard: ShardID) -> SlotSet {
        var slots = SlotSet()
        for job in jobs {
            guard case .migration(let plan) = job.kind else { continue }
            let isAborted = job.status.isEnded && job.status != .succeeded
            for move in plan.moves where move.source == shard || move.target == shard && isAborted {
                slots = slots.union(move.slots)
            }
        }
        return slots
    }
}

extension MigrationAssignment.Move {
    /// Describes the unfinished part of `move`. Fails if no slots are left to move.
    fileprivate init?(
        _ move: SlotMove, of job: JobID, _ options: MigrationOptions, from shard: ShardID,
        in state: ClusterState
    ) {
        guard move.source == shard, let target = state.shards[move.target] else { return nil }
        // The keys of an open slot move one by one.
        let open = state.openSlots.reduce(into: SlotSet()) { $0.insert($1.slot) }
        let rest = state.remaining(of: move).subtracting(open)
        guard !rest.isEmpty else { return nil }
        self.init(
            job: job, slots: rest, target: target.id, targetSince: target.primarySince,
            node: target.primary, address: state.nodes[target.primary]?.address.resp ?? "",
            options: options, isObstructed: state.jobs[job]?.blockers.isEmpty == false)
    }
}

/// Timeouts and limits of the moves of whole slots.
package struct MigrationSettings: Sendable {
    /// How long clients may wait for slots that change owner. After that the source asks the log to
    /// resume the slots, and tries again later.
    package var pauseLimit = Duration.seconds(1)
    /// How often the proposal to resume paused slots is repeated.
    package var repetitionInterval = Duration.milliseconds(500)
    /// The cutover begins when the target lacks at most this many bytes. Lower: more catch-up
    /// rounds under load. Higher: clients wait longer.
    package var lagLimit: UInt64 = 256 << 10
    /// The cutover begins after this many catch-up rounds, however far the target lags. Otherwise a
    /// migration would never end while clients write as fast as the link carries.
    package var roundLimit = 8
    /// The first pause before a link is opened again; doubled with each failure in a row.
    package var retryDelay = Duration.milliseconds(20)
    package var retryDelayMax = Duration.seconds(5)
    /// After this many consecutive failures, the job's record gets a blocker with the reason.
    package var reportedFailureCount = 4
    /// The job's record also gets a blocker if the target has received the keys, but has not
    /// replicated or persisted them within this time.
    package var reportedWait = Duration.seconds(5)
    package var heartbeatInterval = Duration.seconds(1)
    package var silenceLimit = Duration.seconds(10)
    /// How long the source keeps moved keys. Its replicas learn of the move a little later, and
    /// clients may read the keys there meanwhile.
    package var keepTime = Duration.seconds(1)
    /// A job fails when its target has had no room for so long. It is longer than ``keepTime``,
    /// because the target may be about to drop keys that it has given away.
    package var memoryTimeout = Duration.seconds(2)
    /// The maximum number of slots that change owner together if their keys take at most
    /// ``lightByteLimit`` bytes; otherwise ``SlotPause/slotLimit`` applies. Lower: more entries in
    /// the log. Higher: clients of more slots wait at the same time.
    package var lightSlotLimit = 1_024
    package var lightByteLimit: UInt64 = 256 << 10

    package init() {}
}
