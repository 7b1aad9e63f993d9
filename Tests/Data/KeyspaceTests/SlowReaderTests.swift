import EmberCluster
import Keyspace
import RESPCodec
import Testing

/// What a store keeps for a reader of a slot has a bound, also while that reader does nothing.
@Suite struct SlowReaderTests {
    private let slot = keySlot("{t}")
    private let value = String(repeating: "v", count: 100_000)

    private func makeStore() -> StoreHarness {
        let store = StoreHarness()
        store.keyspace.setSink(EffectTape())
        for number in 0..<100 { _ = store.send("SET", "{t}\(number)", "old") }
        return store
    }

    @Test(arguments: [EvictionPolicy.noEviction, .allKeysLRU])
    func `writes end a copy whose reader has stopped`(policy: EvictionPolicy) {
        let store = makeStore()
        store.keyspace.setEviction(EvictionSettings(policy: policy))
        store.keyspace.limitMemory(to: 8 << 20)
        var cursor = SlotCursor()
        var part: [UInt8] = []
        _ = store.keyspace.copyKeys(of: slot, from: &cursor, byteLimit: 1, into: &part)
        #expect(!store.keyspace.isUrgent(cursor))
        var peak = 0
        for _ in 0..<100 {
            #expect(store.send("SET", "{t}hot", value) == "+OK\r\n")
            peak = max(peak, store.keyspace.memory().snapshots)
        }
        #expect((1 << 20..<3 << 20).contains(peak))
        #expect(store.keyspace.memory().snapshots == 0)
        _ = store.keyspace.copyKeys(of: slot, from: &cursor, byteLimit: 1, into: &part)
        #expect(cursor.outrunByteCount != nil)
    }

    @Test func `a copy for a replica begins its slot again`() throws {
        let store = makeStore()
        let replica = StoreHarness(seed: 2)
        store.keyspace.setUsualCatchUp(byteCount: 1_000)
        replica.keyspace.beginLoading()
        var cursor = SlotCursor()
        var reader = EffectReader()
        for step in 0..<2_000 where !cursor.isAtEnd {
            var part: [UInt8] = []
            _ = store.keyspace.copyKeys(
                of: slot, from: &cursor, byteLimit: 1, withGeneration: true, into: &part)
            _ = try reader.apply(part, to: replica)
            guard step == 10 else { continue }
            for number in 0..<50 { _ = store.send("DEL", "{t}\(number)") }
            _ = store.send("SET", "{t}hot", String(value.prefix(10_000)))
            #expect(store.keyspace.memory().snapshots == 0)
        }
        #expect(cursor.isAtEnd)
        #expect(replica.keyspace.keyCount(in: slot) == 51)
        #expect(replica.keyspace.digest(of: slot).digest == store.keyspace.digest(of: slot).digest)
    }

    @Test func `a base gets more room each time, so it ends under steady writes`() {
        let store = makeStore()
        store.keyspace.setUsualCatchUp(byteCount: 1_000)
        var cursor = SlotCursor()
        for _ in 0..<2_000 where !cursor.isAtEnd {
            store.keyspace.copyKeys(of: slot, from: &cursor, byteLimit: 1) { _, _ in }
            _ = store.send("SET", "{t}hot", String(value.prefix(2_000)))
        }
        #expect(cursor.isAtEnd)
    }

    @Test(arguments: [true, false])
    func `the writes of a script end a copy only if they stay`(isUndone: Bool) {
        let store = makeStore()
        store.keyspace.setUsualCatchUp(byteCount: 1_000)
        var cursor = SlotCursor()
        var part: [UInt8] = []
        _ = store.keyspace.copyKeys(of: slot, from: &cursor, byteLimit: 1, into: &part)
        let unit = ScriptUnit(store.keyspace.partitions)
        let now = store.now
        var reply = ReplyWriter(capacity: 256)
        unit.hold(.slot(slot))
        withCommandFrame(["SET", "{t}hot", value].map { Array($0.utf8) }) { frame in
            guard let id = CommandTable.standard.resolve(frame, into: &reply) else { return }
            unit.execute(KeyspaceCall(id, frame, slot: slot, now: now), into: &reply)
        }
        isUndone ? unit.undo() : unit.commit()
        unit.release()
        _ = store.keyspace.copyKeys(of: slot, from: &cursor, byteLimit: 1, into: &part)
        #expect((cursor.outrunByteCount == nil) == isUndone)
    }

    @Test func `keys that come and go leave nothing in a snapshot`() {
        let store = makeStore()
        let before = store.keyspace.digest(of: slot).digest
        let pending = store.keyspace.beginDigest(of: slot)
        for number in 0..<100 {
            _ = store.send("SET", "{t}new\(number)", "v")
            _ = store.send("DEL", "{t}new\(number)")
        }
        #expect(store.keyspace.memory().snapshots == 0)
        #expect(store.keyspace.advance(pending) == before)
    }
}
