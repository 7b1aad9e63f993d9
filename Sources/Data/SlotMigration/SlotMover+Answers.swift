package import EmberCluster
import Keyspace
import ShardReplication

extension SlotMover {
    /// Answers another node's question about `slots`, which this node serves as the primary.
    package func answer(to question: PrimaryQuestion, about slots: SlotSet) -> PrimaryAnswer {
        switch question {
        case .weights(let measure): .weights(store.keyspace.weights(of: slots, by: measure))
        case .statistics: .statistics(store.keyspace.statistics(of: slots))
        case .moves:
            .moves(
                assignment.map {
                    records.statuses(
                        for: $0, sender, end: store.offset, weigh: store.keyspace.memory)
                } ?? [])
        case .room: .rooms(assignment.map { [MemoryRoom(of: $0.shard, byteCount: room)] } ?? [])
        // Other state machines answer these questions, possibly later.
        case .drain, .preview: PrimaryAnswer(to: question)
        }
    }

    /// How many bytes of the replication stream the current migration target lags behind.
    package var backlogByteCount: UInt64 { sender?.lag(behind: store.offset) ?? 0 }

    /// The memory that is free for keys from other shards. Arriving keys are not deducted, because
    /// their sources still count them. Nil without a limit, which includes a node that evicts keys.
    private var room: UInt64? {
        guard !store.keyspace.eviction.policy.evicts else { return nil }
        return store.keyspace.roomForArrivals().map { room in
            let arriving = receivers.reduce(0) { $0 + store.keyspace.memory(of: $1.batch) }
            return UInt64(max(0, room + Int(arriving)))
        }
    }
}

extension EmbeddedKeyspace {
    /// Bytes that the keys of the slots take.
    func memory(of slots: SlotSet) -> UInt64 {
        slots.slots.reduce(0) { $0 + UInt64(load(of: $1).memoryBytes) }
    }
}
