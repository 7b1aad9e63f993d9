import ClusterEngine
import EmberCluster
import NodeDriver
import ShardReplication

/// The slots of a lost shard that have got new owners, for the ``KeyChecker``.
struct RecoveredSlots {
    struct Recovery {
        /// The entry that has given the slot away.
        let arrival: Revision
        /// The slot's arrival at the lost shard.
        let former: Revision
        var isClosed = true
        /// The primary when the slot opened, and an offset from which on its stream has the keys.
        var opening: (origin: Origin, offset: UInt64)?
        /// Where the keys come from; nil if that is not known.
        var cut: StreamCut?
    }

    /// The entries that have given slots of the lost shard away.
    private(set) var assignments: Set<Revision> = []
    private var recoveries: [HashSlot: Recovery] = [:]

    /// Nil unless a recovery has brought the slot to its owner with that entry.
    subscript(slot: HashSlot, arrival: Revision) -> Recovery? {
        recoveries[slot].flatMap { $0.arrival == arrival ? $0 : nil }
    }

    /// Follows an entry that the node is the first to have applied.
    ///
    /// - Parameter arrivals: The last arrival of each slot.
    /// - Returns: The slots that the entry has given away.
    mutating func note(
        _ command: ClusterCommand, at index: Revision, after arrivals: [HashSlot: Revision],
        _ node: SimNode, _ world: World
    ) -> SlotSet {
        guard let lost = world.storage.archive?.lostShard?.id,
            let state = node.process?.engine.state
        else { return SlotSet() }
        var given = SlotSet()
        // An operator has given up the keys of these slots.
        var emptied = SlotSet()
        switch command {
        case .assignSlots(let all):
            given = SlotSet(all.filter { $0.shard != lost }.flatMap(\.slots.ranges))
            emptied = given.subtracting(state.closedSlots)
        case .updateJob(let id, .shardRecovery):
            let request = state.jobs[id]?.recoveryRequest
            given = request?.movingSlots ?? SlotSet()
            if let request, request.source == .empty { emptied = request.slots }
        case .endJob(let id, .succeeded, _) where state.jobs[id]?.isStepOfRecovery == true:
            guard let request = state.jobs[id]?.restoreRequest else { break }
            open(request.slots, from: request.reading.cuts.first { $0.shard == lost }, state, world)
            // With a short window, only a backup from before the saved keys may be left.
            if request.reading.cuts.isEmpty,
                request.reading.time <= (world.storage.archive?.savedAt ?? 0)
                    + world.largestWallError
            {
                let time = world.wallMilliseconds
                world.storage.archive?.lostShard?.noteEmptying(of: request.slots, at: time)
            }
        default: break
        }
        if !given.isEmpty { assignments.insert(index) }
        for slot in given.slots {
            let former = recoveries[slot]?.former ?? arrivals[slot] ?? 0
            recoveries[slot] =
                emptied.contains(slot) ? nil : Recovery(arrival: index, former: former)
        }
        // Slots that an earlier attempt has assigned may have some keys.
        if !emptied.isEmpty { open(emptied, from: nil, state, world) }
        let time = world.wallMilliseconds
        world.storage.archive?.lostShard?.noteEmptying(of: emptied, at: time)
        return given
    }

    private mutating func open(
        _ slots: SlotSet, from cut: StreamCut?, _ state: ClusterState, _ world: World
    ) {
        for shard in state.shards {
            let primary = world.nodes.compactMap(\.process).first {
                $0.replicator.store.position?.history.since == shard.primarySince
                    && $0.replicator.node == shard.primary
            }
            let origin = Origin(shard: shard.id, since: shard.primarySince)
            for slot in state.slots.slots(of: shard.id).intersection(slots).slots {
                recoveries[slot]?.isClosed = false
                recoveries[slot]?.opening = (origin, primary?.replicator.store.offset ?? .max)
                recoveries[slot]?.cut = cut
            }
        }
    }
}
