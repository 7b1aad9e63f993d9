import DurableLog
import EmberCluster
import KeyStorage
import Keyspace
import Testing

@testable import ShardReplication
@testable import Simulator

/// The archiver's reading of the append-only log, and the segments that are kept for it (see
/// "The archive" in KeyArchive/DESIGN.md).
@Suite struct StreamReadingTests {
    private let volume = SimVolume()

    /// A primary whose backlog has the whole stream, with a first mark.
    private func primary() throws -> KeptStore {
        let kept = try KeptStore(volume, backlogByteLimit: 64 << 20)
        kept.lead(since: 1, isFollowed: true)
        archive(through: 0, of: kept)
        _ = kept.journal.withBacklog { $0.mark(.empty, at: 5_000, revision: 1) }
        try kept.flush()
        return kept
    }

    private func archive(through offset: UInt64, of kept: KeptStore) {
        kept.journal.withBacklog { $0.marks.keptFrom = offset }
    }

    private func rewrite(_ kept: KeptStore) throws {
        #expect(kept.store.beginBase())
        while kept.store.copyNext(byteLimit: 10_000) {}
        try kept.flush()
    }

    private func backlog(of kept: KeptStore, from start: UInt64 = 1) -> [UInt8] {
        var bytes: [UInt8] = []
        while case let next = start + UInt64(bytes.count),
            let slice = kept.journal.withBacklog({ $0.read(from: next) }), slice.count > 0
        {
            slice.withUnsafeBytes { bytes += $0 }
        }
        return bytes
    }

    /// Up to the first read that gives nothing.
    private func read(_ kept: KeptStore, from start: UInt64 = 1, step: Int = 777) -> [UInt8] {
        var bytes: [UInt8] = []
        var cursor = AppendOnlyLogCursor()
        while let history = kept.store.histories?.current,
            let piece = kept.readStream(
                of: history, from: start + UInt64(bytes.count), byteLimit: step, &cursor)
        {
            #expect((1...step).contains(piece.count))
            bytes += piece
        }
        return bytes
    }

    private func keptFiles(of kept: KeptStore) throws -> [String] {
        try kept.disk.list().filter { $0.hasPrefix("kept-") }
    }

    @Test func `the stream is read from any offset, over segments, bases and a restart`() throws {
        let kept = try primary()
        try kept.fill(60)
        #expect(kept.store.beginBase())
        for _ in 0..<40 {
            for _ in 0..<500 { _ = kept.store.copyNext(byteLimit: 500) }
            try kept.fill(1)
        }
        try kept.flush()
        let stream = backlog(of: kept)
        #expect(try keptFiles(of: kept).count > 2 && read(kept) == stream)
        let next = try KeptStore(volume)
        try next.flush()
        next.lead(since: 2)
        try next.flush()
        for skipped in stride(from: 0, to: stream.count, by: 1_111) {
            #expect(read(next, from: 1 + UInt64(skipped)) == Array(stream[skipped...]))
        }
        var cursor = AppendOnlyLogCursor()
        let former = try #require(kept.store.histories?.current)
        #expect(next.readStream(of: former, from: 1, byteLimit: 1, &cursor) == nil)
    }

    @Test func `a base has the last mark for the next process`() throws {
        let kept = try primary()
        archive(through: .max, of: kept)
        try rewrite(kept)
        #expect(try keptFiles(of: kept).isEmpty && read(kept).isEmpty)
        #expect(try KeptStore(volume).journal.withBacklog { $0.marks.last?.time } == 5_000)
    }

    @Test func `segments go when the archive has them`() throws {
        let kept = try primary()
        try kept.fill(60)
        let middle = kept.store.offset
        try kept.fill(60)
        try rewrite(kept)
        archive(through: middle, of: kept)
        try kept.flush()
        #expect(read(kept).isEmpty && read(kept, from: middle) == backlog(of: kept, from: middle))
        archive(through: kept.store.offset, of: kept)
        try kept.flush()
        #expect(try keptFiles(of: kept).isEmpty && kept.log.keptByteCount == 0)
    }

    @Test(arguments: [100, 900_000])
    func `no byte of a damaged record is returned, and the stream goes on behind it`(
        valueByteCount: Int
    ) throws {
        let kept = try primary()
        let start = kept.store.offset
        kept.send("SET", "a", String(repeating: "v", count: valueByteCount))
        try kept.commit()
        #expect(read(kept, step: 100_000) == backlog(of: kept))
        let name = try #require(kept.segments.last)
        try kept.disk.write([0], to: name, at: try #require(try kept.disk.byteCount(of: name)) - 9)
        #expect(read(kept, from: start).isEmpty && read(kept).isEmpty)
        let end = kept.store.offset
        try kept.fill(1)
        #expect(read(kept, from: end) == backlog(of: kept, from: end))
    }

    @Test func `damage to a kept segment costs no keys`() throws {
        let kept = try primary()
        try kept.fill(60)
        try rewrite(kept)
        try kept.disk.write([0xFF], to: try #require(try keptFiles(of: kept).last), at: 100)
        let next = try KeptStore(volume)
        #expect(next.digest == kept.digest && !next.store.isDamaged)
        #expect(read(next).count < backlog(of: kept).count)
    }

    @Test(arguments: [false, true])
    func `a copy voids the stream before it, unless it breaks off`(isWhole: Bool) throws {
        let kept = try primary()
        try kept.fill(30)
        let stream = backlog(of: kept)
        let histories = try #require(kept.store.histories)
        kept.store.follow(primaryOf: KeptStore.shard)
        // Another store may have other effects up to the same offset.
        kept.store.beginCopy(at: kept.store.offset)
        try kept.flush()
        if isWhole { kept.store.endCopy(histories) } else { kept.reload() }
        try kept.flush()
        #expect(read(kept) == (isWhole ? [] : stream))
        #expect(try read(KeptStore(volume)) == (isWhole ? [] : stream))
    }

    @Test func `kept segments give way before a write is refused`() throws {
        volume.root.capacity = 16 << 20
        let kept = try primary()
        let value = String(repeating: "x", count: 50_000)
        var largest = 0
        for round in 0..<400 {
            // The segments that a rewrite has replaced may go with the flush after it.
            for _ in 0..<3 where kept.admission.delaysWrites { try kept.rewrite() }
            try #require(kept.admission.requestByteLimit > value.utf8.count, "write \(round)")
            kept.send("SET", "key\(round % 110)", value)
            try kept.flush()
            if round == 20 { try rewrite(kept) }
            largest = max(largest, kept.log.keptByteCount)
        }
        #expect(largest > 1 << 20 && read(kept).isEmpty)
    }

    @Test(arguments: [false, true])
    func `a tail that the backlog has lost is set aside for a flush, and not for marks`(
        isFlushed: Bool
    ) throws {
        let kept = try primary()
        try kept.fill(3)
        var histories = try #require(kept.store.histories)
        histories.fork(
            to: History(shard: KeptStore.shard, since: 7, boot: 9), at: kept.store.offset)
        kept.journal.withBacklog { backlog in
            backlog.isKept = false
            for time: Int64 in 6_000..<6_003 { _ = backlog.mark(.periodic, at: time, revision: 1) }
        }
        if isFlushed { kept.send("FLUSHALL") }
        kept.store.follow(primaryOf: KeptStore.shard)
        try kept.store.prepareCopy(from: histories, byteCount: 1_000)
        kept.store.beginCopy(at: 1_000_000)
        kept.store.endCopy(histories)
        try kept.flush()
        #expect(kept.setAside.isEmpty != isFlushed)
    }
}
