import DurableLog
import EmberCluster
import KeyStorage
import Keyspace
import Testing

@testable import ShardReplication
@testable import Simulator

/// See "Records overwrite zeros" in KeyStorage/DESIGN.md.
@Suite struct PreparedSpaceTests {
    private let volume = SimVolume()

    private func open(flushesFirst: Bool = true, level: FeatureLevel = .eighth) throws -> KeptStore
    {
        let kept = try KeptStore(volume, flushesFirst: flushesFirst)
        kept.use(level)
        kept.lead(since: 1)
        try kept.flush()
        return kept
    }

    /// A primary whose last segment has flushed records, and room for some more.
    private func prepared() throws -> KeptStore {
        let kept = try open()
        for number in 0..<200 {
            try set(number, in: kept)
            if number >= 40, kept.zeroCount >= 1_200, try end(of: kept).offset >= 300 { break }
        }
        try #require(kept.zeroCount >= 1_200)
        return kept
    }

    private func set(_ number: Int, in kept: KeptStore, byteCount: Int = 20) throws {
        kept.send("SET", "{t0}\(number)", String(repeating: "x", count: byteCount))
        try kept.flush()
    }

    private func end(of kept: KeptStore) throws -> (name: String, offset: Int) {
        let name = try #require(kept.segments.last)
        return (name, try #require(kept.log.recordEnds[name]))
    }

    private func zero(_ range: Range<Int>, of name: String) throws {
        let zeros = [UInt8](repeating: 0, count: range.count)
        try volume.root.write(zeros, to: name, at: range.lowerBound)
    }

    // MARK: Writing

    @Test func `most flushes of a busy node change the size of no file`() throws {
        let kept = try prepared()
        var changeCount = 0
        for number in 0..<100 {
            let before = volume.root.sizes
            try set(number, in: kept)
            if volume.root.sizes != before { changeCount += 1 }
        }
        #expect(changeCount <= 15)
    }

    @Test func `a node never has more zeros than it has written records`() throws {
        let kept = try open()
        #expect(kept.zeroCount == 0)
        for number in 0..<40 {
            try set(number, in: kept)
            #expect(kept.zeroCount <= kept.log.byteCount + 2 * KeptStore.settings.pageByteCount)
        }
    }

    @Test(arguments: [
        (FeatureLevel.seventh, true, 20), (.eighth, false, 20), (.eighth, true, 600),
    ])
    func `level 7, periodic flushes and large batches only append`(
        level: FeatureLevel, flushesFirst: Bool, byteCount: Int
    ) throws {
        let kept = try open(flushesFirst: flushesFirst, level: level)
        for number in 0..<60 {
            try set(number, in: kept, byteCount: byteCount)
            #expect(kept.zeroCount == 0)
        }
    }

    @Test func `a base leaves no zeros in the segment before it, and gets none`() throws {
        let kept = try prepared()
        #expect(kept.store.beginBase())
        for number in 0..<20 {
            try set(number, in: kept)
            #expect(kept.log.isBaseUnderWay && kept.zeroCount == 0)
        }
    }

    @Test func `a node that stops leaves no zeros`() throws {
        let kept = try prepared()
        #expect(kept.flushForStop() == 0)
        #expect(kept.zeroCount == 0)
    }

    // MARK: Full disks

    @Test func `a disk without room for zeros still takes records`() throws {
        let kept = try prepared()
        for number in 0..<60 {
            volume.byteCountLimit = volume.usedByteCount + 200
            try set(number, in: kept)
            #expect(!kept.admission.isStalled)
        }
        let next = try KeptStore(volume.platter())
        #expect(next.repair == nil && next.digest == kept.digest)
    }

    @Test func `a disk that fills gets the zeros back before it refuses writes`() throws {
        let kept = try prepared()
        // The reserves take a fifth of the volume, and the next base needs room too.
        let slack = 16 * KeptStore.settings.preparedByteLimit
        volume.root.capacity = (volume.root.byteCount + kept.keyByteCount + slack) * 5 / 4
        try kept.flush()
        #expect(kept.zeroCount == 0 && !kept.admission.refusesWrites)
    }

    @Test func `an overwrite that finds no room is repeated later`() throws {
        let kept = try prepared()
        volume.root.refusesOverwrites = true
        kept.send("SET", "{t1}late", "1")
        #expect(!kept.writeJournal() && kept.admission.isStalled)
        volume.root.refusesOverwrites = false
        try kept.flush()
        let next = try KeptStore(volume.platter())
        #expect(next.repair == nil && next.digest == kept.digest)
    }

    // MARK: Recovery

    @Test func `a tail of zeros is not torn`() throws {
        let kept = try prepared()
        try set(1_000, in: kept)
        let recovered = try AppendOnlyLog.recover(on: volume.root, into: .ignoring)
        #expect(recovered.repair == nil && recovered.loss == .nothing && recovered.damage == nil)
        #expect(recovered.log.byteCount == kept.log.byteCount)
        #expect(kept.zeroCount == 0 && kept.setAside == [])
        #expect(try KeptStore(volume).digest == kept.digest)
    }

    /// A power cut may undo the truncation of a segment that was closed early.
    @Test func `zeros behind a closed segment hide no later one`() throws {
        let kept = try prepared()
        let first = kept.segments[0]
        let size = try #require(kept.log.recordEnds[first])
        try zero(size..<size + 700, of: first)
        let next = try KeptStore(volume)
        #expect(next.repair == nil && next.digest == kept.digest)
    }

    @Test(arguments: [0, 5], [false, true])
    func `zeros in the place of flushed records are damage`(intactCount: Int, isLast: Bool) throws {
        let kept = try prepared()
        let (name, start) = try end(of: kept)
        try set(1_000, in: kept)
        for number in 0..<40 where !isLast { try set(number, in: kept) }
        try zero(start + intactCount..<#require(kept.log.recordEnds[name]), of: name)
        let before = volume.root.sizes
        let error = #expect(throws: AppendOnlyLogError.self) { try KeptStore(volume) }
        #expect(error?.description.hasPrefix("\(name) is damaged") == true)
        #expect(volume.root.sizes == before)
    }

    @Test func `a long record before zeros proves damage that the checkpoint misses`() throws {
        let kept = try prepared()
        let checkpoint = try volume.root.read("checkpoint", from: 0, count: 100)
        let (name, start) = try end(of: kept)
        try set(1_000, in: kept)
        let flushed = try end(of: kept).offset
        try set(1_001, in: kept, byteCount: 5_000)
        let last = try end(of: kept).offset
        try zero(last..<last + 100, of: name)
        try zero(start..<flushed, of: name)
        try volume.root.write(checkpoint, to: "checkpoint", at: 0)
        let error = #expect(throws: AppendOnlyLogError.self) { try KeptStore(volume) }
        #expect(error?.description.hasPrefix("\(name) is damaged") == true)
    }

    /// The kernel drops the pages of a failed flush, and later reads zeros there.
    @Test func `zeros behind a writer that does not flush first are a torn end`() throws {
        let kept = try open(flushesFirst: false)
        let (name, start) = try end(of: kept)
        kept.send("SET", "{t0}acknowledged", "1")
        try kept.commit()
        try zero(start..<end(of: kept).offset, of: name)
        let next = try KeptStore(volume)
        #expect(next.repair == "\(name) was truncated at byte \(start)")
        #expect(next.store.keptBoot == .none)
    }

    @Test func `a record behind a hole does not return when the hole is filled`() throws {
        let kept = try prepared()
        let (name, start) = try end(of: kept)
        kept.send("SET", "{t1}lost", "1")
        try kept.commit()
        let hole = try start..<end(of: kept).offset
        let lost = try volume.root.read(name, from: start, count: hole.count)
        kept.send("SET", "{t1}stale", "1")
        try kept.commit()
        try zero(hole, of: name)
        try volume.root.flush(name)
        #expect(try KeptStore(volume).repair == "\(name) was truncated at byte \(start)")
        let platter = volume.platter()
        try platter.root.write(lost, to: name, at: start)
        let next = try KeptStore(platter)
        next.lead(since: 2)
        #expect(next.send("EXISTS", "{t1}lost") == ":1\r\n")
        #expect(next.send("EXISTS", "{t1}stale") == ":0\r\n")
    }
}
