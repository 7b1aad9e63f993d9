package import EmberCluster
import Keyspace
import ShardReplication

extension SlotMover {
    /// The answer of this node, which has these slots as the primary of its shard.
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
        // Other machines answer these, and may take time for it.
        case .drain, .preview: PrimaryAnswer(to: question)
        }
    }

    /// Bytes of the stream that the present target has not been sent.
    package var backlogByteCount: UInt64 { sender?.lag(behind: store.offset) ?? 0 }

    /// Keys that are arriving count as free: their sources still weigh them. A cache takes any
    /// number of keys, because it evicts the earlier ones for the later ones.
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
