package import EmberCluster
import Keyspace
import ShardReplication

extension SlotMover {
    /// The answer of this node, which has these slots as the primary of its shard.
    package func answer(to question: PrimaryQuestion, about slots: SlotSet) -> PrimaryAnswer {
        switch question {
        case .weights(let measure): .weights(store.keyspace.weights(of: slots, by: measure))
        case .moves:
            .moves(
                duty.map { records.statuses(for: $0, sender, end: store.offset, weigh: memory) }
                    ?? [])
        }
    }

    /// Bytes of the stream that the present target has not been sent.
    package var backlogByteCount: UInt64 { sender?.lag(behind: store.offset) ?? 0 }

    private func memory(of slots: SlotSet) -> UInt64 {
        slots.slots.reduce(0) { $0 + UInt64(store.keyspace.load(of: $1).memoryBytes) }
    }
}
