import DurableLog
import EmberCluster
import KeyStorage
import Testing

@testable import ShardReplication
@testable import Simulator

/// A start reads the log once, and says how far it is. A failover gives up on a member whose load
/// seems to stand still.
@Suite struct LoadProgressTests {
    private struct Load {
        /// Bytes of the segments that the disk has returned.
        var read = 0
        var announced = 0
        var reported = 0
        var discardCount = 0
        /// Bytes of the records that the sink has in the end.
        var payload = 0
    }

    private func load(from volume: SimVolume) throws -> Load {
        var load = Load()
        let disk = CountingDisk(volume.root)
        let sink = AppendOnlyLogSink { _, body in
            load.payload += body.count
        } discard: {
            load.discardCount += 1
            load.payload = 0
        }
        let progress = AppendOnlyLogProgress(
            willRead: { load.announced += $0 }, didRead: { load.reported += $0 })
        _ = try AppendOnlyLog.recover(on: disk, into: sink, progress: progress)
        load.read = disk.segmentByteCount
        return load
    }

    private func primary(valueByteCount: Int = 50) throws -> KeptStore {
        let own = try KeptStore(SimVolume())
        own.lead(since: 1)
        for number in 0..<8 {
            own.send("SET", "{t0}\(number)", String(repeating: "v", count: valueByteCount))
            try own.commit()
        }
        try own.flush()
        return own
    }

    private func expectOnePass(over own: KeptStore) throws {
        let size = own.log.byteCount
        let load = try load(from: own.volume)
        #expect(load.read == size)
        #expect(load.announced == size)
        #expect(load.reported == size)
        #expect(try KeptStore(own.volume).digest == own.digest)
    }

    /// The larger records cross the end of the reader's window.
    @Test(arguments: [50, 1_100_000])
    func `each byte of the log is read once`(valueByteCount: Int) throws {
        let own = try primary(valueByteCount: valueByteCount)
        try expectOnePass(over: own)
        try own.rewrite()
        try own.fill(10, tag: "t1")
        try expectOnePass(over: own)
    }

    @Test func `a log with an unfinished rewrite is read once`() throws {
        let own = try primary()
        try #require(own.store.beginBase())
        try own.fill(10, tag: "t1")
        try #require(own.log.isBaseUnderWay)
        try expectOnePass(over: own)
    }

    /// Its base is whole, and the segments before it are still there.
    private func primaryAfterRewrite() throws -> KeptStore {
        let own = try primary(valueByteCount: 1_000)
        try #require(own.store.beginBase())
        for _ in 0..<20_000 where own.store.isRewriting {
            _ = own.store.copyNext(byteLimit: 10_000)
        }
        try own.commit()
        return own
    }

    @Test func `a record that fails counts only if it is part of the store`() throws {
        let disk = try primaryAfterRewrite().disk
        func recover(refusing isRefused: @escaping (Int, StoreJournal.Kind) -> Bool) throws {
            var count = 0
            let sink = AppendOnlyLogSink(
                take: { kind, _ throws(LinkEnd) in
                    count += 1
                    if isRefused(count, kind) { throw .malformed("refused") }
                }, discard: {})
            _ = try AppendOnlyLog.recover(on: disk, into: sink)
        }
        // The first record is in a replaced segment.
        try recover { count, _ in count == 1 }
        #expect(throws: AppendOnlyLogError.self) { try recover { _, kind in kind == .copy } }
    }

    @Test func `segments that a whole base has replaced leave nothing in the store`() throws {
        let own = try primaryAfterRewrite()
        let before = try load(from: own.volume)
        #expect(try KeptStore(own.volume).digest == own.digest)
        // The flush removes the old segments.
        try own.flush()
        let after = try load(from: own.volume)
        #expect(before.discardCount == 1)
        #expect(after.discardCount == 0)
        #expect(before.payload == after.payload)
        // The second pass counts too.
        #expect(before.reported == before.announced)
    }

    @Test func `records that were never flushed count again when they are written anew`() throws {
        let volume = SimVolume()
        var log = try AppendOnlyLog.recover(on: volume.root, into: .ignoring).log
        for _ in 0..<100 {
            var journal = StoreJournal()
            journal.note(.position, JournalPosition(), in: nil)
            var batch = StoreJournal.Batch()
            journal.take(&batch, end: 0)
            try log.write(batch)
        }
        let load = try load(from: volume)
        #expect(load.reported == 2 * log.byteCount)
        #expect(load.announced == load.reported)
    }

    @Test func `the rest of a load is estimated from its speed so far`() {
        let begun = LoadProgress(loadedByteCount: 0, totalByteCount: 0, elapsedMilliseconds: 5)
        #expect(begun.basisPoints == 0)
        #expect(begun.remainingSeconds == nil)
        let later = LoadProgress(loadedByteCount: 1, totalByteCount: 3, elapsedMilliseconds: 4_200)
        #expect(later.basisPoints == 3_333)
        #expect(later.remainingSeconds == 9)
    }
}

/// Counts the bytes that are read from segments.
private final class CountingDisk: Disk {
    private let disk: SimDisk
    private(set) var segmentByteCount = 0

    init(_ disk: SimDisk) { self.disk = disk }

    func read(_ name: String, from offset: Int, count: Int) throws(DiskError) -> [UInt8] {
        let bytes = try disk.read(name, from: offset, count: count)
        if name.hasPrefix("keys-") { segmentByteCount += bytes.count }
        return bytes
    }

    func list() throws(DiskError) -> [String] { try disk.list() }
    func byteCount(of name: String) throws(DiskError) -> Int? { try disk.byteCount(of: name) }
    func create(_ name: String) throws(DiskError) { try disk.create(name) }
    func flush(_ name: String) throws(DiskError) { try disk.flush(name) }
    func remove(_ name: String) throws(DiskError) { try disk.remove(name) }
    func flushDirectory() throws(DiskError) { try disk.flushDirectory() }

    func write(_ bytes: [UInt8], to name: String, at offset: Int) throws(DiskError) {
        try disk.write(bytes, to: name, at: offset)
    }

    func truncate(_ name: String, to byteCount: Int) throws(DiskError) {
        try disk.truncate(name, to: byteCount)
    }

    func rename(_ name: String, to newName: String) throws(DiskError) {
        try disk.rename(name, to: newName)
    }
}
