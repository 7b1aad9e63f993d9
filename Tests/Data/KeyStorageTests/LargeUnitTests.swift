import EmberCluster
import KeyStorage
import Keyspace
import Testing

@testable import ShardReplication
@testable import Simulator

/// Units that the backlog and the journal share, and that reach the disk in several writes.
@Suite struct LargeUnitTests {
    private let volume = SimVolume()
    private let value = (0..<400_000).map(String.init).joined()

    private func primary() throws -> KeptStore {
        let kept = try KeptStore(volume, backlogByteLimit: 32 << 20)
        kept.lead(since: 1, isFollowed: true)
        try kept.fill(10)
        return kept
    }

    /// Effects that are the request, that are composed, and that are gathered argument by argument.
    private func writeLargeAndSmall(to kept: KeptStore) {
        kept.send("SET", "{t0}a", value)
        kept.send("INCR", "{t0}n")
        kept.send("SET", "{t1}b", value, "EX", "100")
        kept.send("XADD", "{t2}c", "*", "field", value)
        kept.send("APPEND", "{t0}a", "x")
    }

    @Test func `the journal and the backlog have a large unit in the same memory`() throws {
        let kept = try primary()
        kept.send("SET", "k", value)
        var batch = StoreJournal.Batch()
        _ = kept.journal.takeJournal(&batch)
        var journaled: UnsafeRawPointer?
        batch.forEach { _, payload in journaled = payload.baseAddress! + payload.count - 1 }
        let last = try #require(kept.journal.withBacklog { $0.read(from: $0.end - 1) })
        #expect(last.withUnsafeBytes { $0.baseAddress } == journaled)
        #expect(batch.byteCount > value.utf8.count)
    }

    @Test func `large units among small ones reach the disk and a replica's disk`() throws {
        let kept = try primary()
        let replica = try KeptStore(SimVolume())
        replica.store.follow(primaryOf: KeptStore.shard)
        var offset = kept.journal.withBacklog { $0.start }
        replica.store.beginCopy(at: offset)
        replica.store.endCopy(try #require(kept.store.histories))
        writeLargeAndSmall(to: kept)
        var unit: [UInt8] = []
        while let slice = kept.journal.withBacklog({ [offset] in $0.read(from: offset) }),
            slice.count > 0
        {
            let bytes = slice.withUnsafeBytes { Array($0.prefix(100_000)) }
            try bytes.withUnsafeBytes {
                try unit.feed($0) { units throws(LinkEnd) in try replica.store.apply(effects: units)
                }
            }
            offset += UInt64(bytes.count)
        }
        #expect(unit.capacity < EffectBlock.byteCountMin)
        for store in [kept, replica] {
            store.store.checkInvariants()
            try store.flush()
            let next = try KeptStore(store.volume)
            #expect(next.digest == kept.digest)
            #expect(next.store.offset == kept.store.offset)
        }
    }

    private func primaryWithLargeElements() throws -> KeptStore {
        let kept = try primary()
        kept.send("HSET", "{h}", "field", value)
        kept.send("RPUSH", "{l}", "first", value, value, "last")
        kept.send("XADD", "{s}", "*", "field", value)
        kept.send("EXPIRE", "{s}", "1000")
        return kept
    }

    @Test(arguments: [false, true])
    func `a base has large elements of collections`(isWritten: Bool) throws {
        let kept = try primaryWithLargeElements()
        #expect(kept.store.beginBase())
        while kept.store.copyNext(byteLimit: 16 << 10) {
            guard kept.journal.withBacklog({ $0.journal?.waitingByteCount ?? 0 }) > 1 << 20
            else { continue }
            if isWritten { for key in ["{h}n", "{l}n", "{s}n"] { kept.send("INCR", key) } }
            try kept.flush()
            #expect(try KeptStore(volume.platter()).digest == kept.digest)
        }
        try kept.flush()
        #expect(try KeptStore(volume).digest == kept.digest)
    }

    @Test(arguments: [false, true])
    func `a copy of a slot has large elements of collections`(withGeneration: Bool) throws {
        let kept = try primaryWithLargeElements()
        let other = try KeptStore(SimVolume())
        other.store.follow(primaryOf: KeptStore.shard)
        other.store.beginCopy(at: 0)
        for slot in ["h", "l", "s"].map({ keySlot($0) }) {
            var cursor = SlotCursor()
            for _ in 0..<100 where !cursor.isAtEnd {
                var part: [UInt8] = []
                _ = kept.store.keyspace.copyKeys(
                    of: slot, from: &cursor, byteLimit: 16 << 10, withGeneration: withGeneration,
                    into: &part)
                _ = try part.withUnsafeBytes { try other.store.apply(copy: $0) }
            }
            #expect(cursor.isAtEnd)
            let digests = [kept, other].map { $0.store.keyspace.digest(of: slot).digest }
            #expect(digests[0] == digests[1])
        }
    }

    @Test func `a disk that fills within a large unit takes it when there is room`() throws {
        let kept = try primary()
        let before = volume.usedByteCount
        volume.byteCountLimit = before + (3 << 20)
        writeLargeAndSmall(to: kept)
        #expect(!kept.writeJournal())
        #expect(volume.usedByteCount < before + 100)
        volume.byteCountLimit = nil
        try kept.flush()
        #expect(try KeptStore(volume).digest == kept.digest)
    }

    @Test func `a process that ends between the writes of a unit leaves none of it`() throws {
        let kept = try primary()
        let digest = kept.digest
        kept.send("SET", "{t0}a", value)
        let before = volume.usedByteCount
        volume.operationsUntilCrash = 2
        #expect(!kept.writeJournal())
        #expect(volume.usedByteCount > before + (1 << 19))
        volume.operationsUntilCrash = nil
        #expect(try KeptStore(volume).digest == digest)
    }
}
