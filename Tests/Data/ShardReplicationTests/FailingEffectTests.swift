import EmberCluster
import Testing

@testable import Keyspace
@testable import ShardReplication

/// An effect that fails shows that two stores differ, unless a copy has yet to bring its keys.
@Suite struct FailingEffectTests {
    private let node = TestNode(0, boot: 1, backlog: 1 << 20)
    private var store: ReplicatedStore<UnguardedPartitions, UnguardedBacklog> {
        node.replicator.store
    }

    /// The unit of a command. The slots of the keys `b`, `c` and `a` are in this order.
    private func unit(_ words: String...) -> [UInt8] {
        let body = "*\(words.count)\r\n" + words.map { "$\($0.count)\r\n\($0)\r\n" }.joined()
        let head = UInt64(body.utf8.count) | UInt64(keySlot(words[1]).index) << 40
        return withUnsafeBytes(of: head.littleEndian) { $0 + Array(body.utf8) }
    }

    private func fails(_ unit: [UInt8], isOfCopy: Bool = false) -> Bool {
        unit.withUnsafeBytes {
            (try? isOfCopy ? store.apply(copy: $0) : store.apply(effects: $0)) == nil
        }
    }

    @Test func `a copy ends if an effect fails on a slot that it has brought`() {
        store.beginCopy(at: 1)
        #expect(!fails(unit("LSET", "b", "0", "x")))
        #expect(!fails(unit("SET", "b", "1") + unit("SET", "c", "1"), isOfCopy: true))
        #expect(!fails(unit("LSET", "a", "0", "x")))
        #expect(fails(unit("LSET", "b", "0", "x")))
    }

    @Test func `a copy ends if one of its values is refused`() {
        store.beginCopy(at: 1)
        #expect(fails(unit("RESTORE", "a", "0", "damaged"), isOfCopy: true))
    }

    @Test func `an arriving unit that fails goes to no replica and no disk`() {
        node.keyspace.setSink(store.log)
        let slots = SlotSet(keySlot("a"))
        node.keyspace.withPartition(of: keySlot("a")) {
            $0.apply(generation: SlotKeeping.arriving, of: keySlot("a"), isEmptied: true)
        }
        let offset = store.offset
        let error = #expect(throws: LinkEnd.self) {
            try unit("LSET", "a", "0", "x").withUnsafeBytes {
                try store.apply(arriving: $0, in: slots)
            }
        }
        #expect("\(String(describing: error))".contains("no such key"))
        #expect(store.offset == offset)
    }
}
