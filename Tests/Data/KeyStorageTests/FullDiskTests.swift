import DurableLog
import EmberCluster
import HostSystem
import Keyspace
import Testing

@testable import KeyStorage
@testable import ShardReplication
@testable import Simulator

/// The append-only log on a disk of 16 MiB (see "What is on disk" in KeyStorage/DESIGN.md).
@Suite struct FullDiskTests {
    private let volume = SimVolume()
    private let value = String(repeating: "x", count: 50_000)

    private func primary(since: Revision = 1) throws -> KeptStore {
        volume.root.capacity = 16 << 20
        let kept = try KeptStore(volume)
        kept.lead(since: since)
        try kept.flush()
        return kept
    }

    /// Writes as a client would: it waits for a rewrite.
    ///
    /// - Returns: False if the write is refused.
    private func set(_ number: Int, in kept: KeptStore) throws -> Bool {
        if kept.admission.delaysWrites { try kept.rewrite() }
        guard kept.admission.requestByteLimit > value.utf8.count else { return false }
        kept.send("SET", "key\(number)", value)
        try kept.commit()
        #expect(volume.root.space()?.isShort == false)
        return true
    }

    @Test func `keys of a third of the disk are overwritten for ever`() throws {
        let kept = try primary()
        for round in 0..<1_000 { try #require(try set(round % 110, in: kept), "write \(round)") }
    }

    /// Amazon EFS reports 8 EiB, and counts new files only after hours.
    @Test func `a volume of 8 EiB whose usage lags takes writes`() throws {
        let kept = try primary()
        let blocks: UInt = 1 << 43 - 1
        let space = VolumeSpace(availableBlocks: blocks, totalBlocks: blocks, blockSize: 1 << 20)
        volume.root.capacity = try #require(space).total
        // The budget adds the log to the free space. That overflowed when the usage lagged by more
        // than the reserve, and writing so much would take long.
        volume.root.foreignByteCount = -(100 << 20)
        for round in 0..<10 {
            try kept.flush()
            try #require(try set(round, in: kept), "write \(round)")
        }
    }

    @Test func `keys that grow during a rewrite leave room for the next one`() throws {
        let kept = try primary()
        for number in 0..<10 { try #require(try set(number, in: kept)) }
        #expect(kept.store.beginBase())
        try kept.commit()
        for round in 10..<1_000 { try #require(try set(round % 110, in: kept), "write \(round)") }
    }

    @Test func `writes end while deletions still pass, and those bring them back`() throws {
        let kept = try primary()
        var count = 0
        while count < 1_000, try set(count, in: kept) { count += 1 }
        #expect((110..<160).contains(count))
        #expect(kept.admission.refusesWrites && kept.admission.admitsDeletions)
        for number in 0..<count / 2 { kept.send("DEL", "key\(number)") }
        try kept.rewrite()
        for number in 0..<count / 3 { try #require(try set(number, in: kept)) }
    }

    @Test func `consumers go on after other writes, and leave room for deletions`() throws {
        let kept = try primary()
        kept.send("RPUSH", "queue", "job")
        var count = 0
        while count < 1_000, try set(count, in: kept) { count += 1 }
        #expect(kept.admission.refusesWrites && kept.admission.consumerByteLimit > 1_000)
        // The records of this consumer are large, and no rewrite frees them.
        let other = String(repeating: "q", count: 1_000)
        for _ in 0..<10_000 where kept.admission.consumerByteLimit > 1_000 {
            kept.send("RPOPLPUSH", "queue", "{queue}" + other)
            kept.send("RPOPLPUSH", "{queue}" + other, "queue")
            try kept.commit()
        }
        #expect(kept.admission.consumerByteLimit <= 1_000 && kept.admission.admitsDeletions)
        #expect(volume.root.space()?.isShort == false)
    }

    @Test func `the next process goes on with a rewrite, for which no second one has room`() throws
    {
        let first = try primary()
        var round = 0
        while round < 1_000, !first.admission.delaysWrites, try set(round % 110, in: first) {
            round += 1
        }
        #expect(first.store.beginBase())
        for _ in 0..<12_000 where first.store.copyNext(byteLimit: 10_000) {}
        try first.commit()
        #expect(!first.hasRoom(for: first.keyByteCount))
        let second = try primary(since: 2)
        try second.rewrite()
        #expect(second.log.byteCount < 6 << 20)
        let third = try KeptStore(volume)
        #expect(third.store.keyspace.storedKeyCount() == 110)
    }

    @Test(arguments: [0, 1_234_567])
    func `a migration target accepts the room that the planner sees`(keyByteCount: Int) throws {
        let kept = try primary()
        let measured = try #require(volume.root.space())
        let space = ArrivalSpace(keyByteCount: keyByteCount)
        let room = space.room(in: measured.availableForKeys)
        #expect(kept.hasRoom(for: space.neededByteCount(for: room)))
        #expect(!kept.hasRoom(for: space.neededByteCount(for: room + 10)))
        #expect(space.room(in: -1) == 0)
    }

    @Test func `a base replaces a batch that can never fit`() throws {
        let kept = try primary()
        try #require(try set(0, in: kept))
        let before = kept.kept
        let offset = kept.store.offset
        for number in 0..<400 { kept.send("SET", "{t0}large", "\(number)" + value) }
        #expect(!kept.writeJournal())
        try kept.flush()
        #expect(kept.writer.state.mayRewrite && kept.store.beginBase())
        for _ in 0..<12_000 where kept.store.copyNext(byteLimit: 10_000) {}
        // Nothing counts as written before the base is whole.
        #expect(!kept.writeJournal() && kept.admission == .stalled && kept.kept == before)
        try kept.flush()
        #expect(kept.writer.state.flushedOffset == offset)
        while kept.store.copyNext(byteLimit: 10_000) {}
        try kept.commit()
        try kept.flush()
        try #require(try set(1, in: kept))
        let next = try KeptStore(volume)
        #expect(next.digest == kept.digest && next.store.offset == kept.store.offset)
        #expect(next.store.keyspace.storedKeyCount() == 3)
    }

    @Test func `a base replaces the batch of a stall that would leave no room for one`() throws {
        let kept = try primary()
        volume.root.foreignByteCount = 16 << 20
        for number in 0..<260 { kept.send("SET", "{t0}large", "\(number)" + value) }
        #expect(!kept.writeJournal())
        try kept.flush()
        volume.root.foreignByteCount = 0
        #expect(!kept.writeJournal())
        try kept.flush()
        try #require(kept.mayRewrite && kept.store.beginBase())
        while kept.store.copyNext(byteLimit: 10_000) {}
        try kept.commit()
        try kept.flush()
        #expect(try set(0, in: kept))
        #expect(try KeptStore(volume).digest == kept.digest)
    }

    /// The keys take 5 MB. The disk is full during these overwrites, and then has 4.5 MB free.
    private func freedInPart(after count: Int) throws -> KeptStore {
        let kept = try primary()
        for number in 0..<100 { try #require(try set(number, in: kept)) }
        try kept.flush()
        volume.root.foreignByteCount = 16 << 20
        try kept.flush()
        for number in 0..<count {
            kept.send("SET", "key\(number)", value)
            #expect(!kept.writeJournal())
        }
        volume.root.foreignByteCount = 0
        let free = KeyDiskBudget.freeByteCount(of: try #require(volume.root.space()))
        volume.root.foreignByteCount = free - 4_500_000
        return kept
    }

    @Test func `a disk that is freed in two steps keeps its room for a rewrite`() throws {
        let kept = try freedInPart(after: 85)
        try kept.flush()
        #expect(kept.admission == .stalled && !kept.mayRewrite)
        volume.root.foreignByteCount = 0
        try kept.flush()
        try #require(kept.mayRewrite && kept.store.beginBase())
        while kept.store.copyNext(byteLimit: 10_000) {}
        try kept.commit()
        try kept.flush()
        #expect(try set(0, in: kept))
        #expect(try KeptStore(volume).store.offset == kept.store.offset)
    }

    @Test func `a stop between the two steps keeps that room too`() throws {
        #expect(try freedInPart(after: 85).flushForStop() > 0)
        volume.root.foreignByteCount = 0
        let next = try primary(since: 2)
        for round in 0..<200 { try #require(try set(round % 100, in: next), "write \(round)") }
    }

    @Test func `a batch that will leave room for a rewrite is written after the first step`() throws
    {
        let kept = try freedInPart(after: 10)
        try kept.flush()
        #expect(kept.writeJournal() && kept.admission.admitsDeletions)
    }

    @Test func `a stall that waits for a base ends when the store gives up its keys`() throws {
        let kept = try primary()
        for number in 0..<400 { kept.send("SET", "{t0}large", "\(number)" + value) }
        #expect(!kept.writeJournal())
        try kept.flush()
        try #require(kept.admission == .stalled && kept.mayRewrite)
        kept.store.forget()
        kept.store.abandonCopy(in: KeptStore.shard)
        #expect(kept.writeJournal() && !kept.admission.isStalled)
    }

    @Test func `the reserve of the Raft log is left, and a stop says what is lost`() throws {
        let kept = try primary()
        volume.root.foreignByteCount = 14 << 20
        try kept.flush()
        #expect(kept.flushForStop() == 0)
        let before = kept.store.offset
        kept.send("SET", "late", value)
        #expect(!kept.writeJournal())
        #expect(kept.admission == .stalled)
        #expect(kept.flushForStop() == kept.store.offset - before)
    }
}
