import EmberCluster
import KeyStorage
import Keyspace
import ShardReplication
import Testing

@testable import Simulator

/// The effects that wait for the copy of a database go to the disk (see "Databases" in
/// Keyspace/DESIGN.md).
@Suite struct SpillTests {
    private static let slot = HashSlot(0)!
    /// With parts of this size, 2 KiB of effects stay in memory.
    private static let partByteLimit = 8
    private let volume = SimVolume()

    private func start(since: Revision = 1) throws -> KeptStore {
        let kept = try KeptStore(volume)
        kept.use(.databases)
        kept.lead(since: since)
        for number in 0..<200 { kept.send("SET", "key\(number)", "old") }
        try kept.flush()
        #expect(kept.store.beginBase())
        return kept
    }

    /// Copies so many parts of the base. A write before each one shows the order of the effects.
    ///
    /// - Returns: The most memory that the copy has taken, in bytes.
    @discardableResult
    private func copy(parts: Int, of kept: KeptStore) -> Int {
        var peak = 0
        for number in 0..<parts {
            kept.send("APPEND", "log", "\(number) " + String(repeating: "x", count: 200))
            _ = kept.store.copyNext(byteLimit: Self.partByteLimit)
            peak = max(peak, kept.store.keyspace.memory().snapshots)
        }
        return peak
    }

    /// Ends the base. The next process must find the same keys in it.
    private func finish(_ kept: KeptStore) throws {
        while kept.store.copyNext(byteLimit: Self.partByteLimit) {}
        try kept.flush()
        #expect(kept.spillFiles == [])
        let next = try KeptStore(volume)
        let digests = [kept, next].map { $0.store.keyspace.digest(of: Self.slot).digest }
        #expect(digests[0] == digests[1])
    }

    @Test func `a copy keeps little in memory, and its effects stay in order`() throws {
        let kept = try start()
        var peak = copy(parts: 80, of: kept)
        try kept.flush()
        #expect(kept.spillFiles.count == 1)
        peak = max(peak, copy(parts: 400, of: kept))
        #expect(peak < 4_000)
        try finish(kept)
    }

    @Test func `the effects stay in memory when clients need the disk`() throws {
        let kept = try start()
        kept.disk.capacity = kept.disk.byteCount + 10_000
        try kept.flush()
        #expect(copy(parts: 80, of: kept) > 15_000)
        #expect(kept.spillFiles == [])
        kept.disk.capacity = nil
        try finish(kept)
    }

    @Test(arguments: [0, 8, 30, nil])
    func `a copy begins again if its file is damaged or gone`(offset: Int?) throws {
        let kept = try start()
        copy(parts: 80, of: kept)
        let name = try #require(kept.spillFiles.first)
        if let offset {
            try kept.disk.write([0xFF, 0xFF, 0xFF], to: name, at: offset)
        } else {
            try kept.disk.remove(name)
        }
        try finish(kept)
    }

    @Test(arguments: [false, true])
    func `a copy that stands still spills too, and its receiver gets every effect`(isDamaged: Bool)
        throws
    {
        let kept = try start()
        let target = try KeptStore(SimVolume())
        target.use(.databases)
        target.lead(since: 1)
        let keyspace = kept.store.keyspace
        var cursor = SlotCursor()
        var parts: [UInt8] = []
        func copyNext() {
            _ = keyspace.copyKeys(
                of: Self.slot, from: &cursor, byteLimit: Self.partByteLimit, spillingTo: kept,
                into: &parts)
        }
        copyNext()
        for number in 0..<80 {
            kept.send("APPEND", "log", "\(number) " + String(repeating: "x", count: 200))
            keyspace.spill(&cursor, to: kept)
        }
        #expect(keyspace.memory().snapshots < 4_000)
        if isDamaged { try kept.disk.truncate(#require(kept.spillFiles.first), to: 5_000) }
        for _ in 0..<1_000 where !cursor.isAtEnd && cursor.outrunByteCount == nil { copyNext() }
        #expect(cursor.isAtEnd != isDamaged && (cursor.outrunByteCount != nil) == isDamaged)
        var reader = EffectReader()
        _ = try parts.withUnsafeBytes { try reader.apply($0, to: target.store.keyspace) }
        #expect((target.send("GET", "log") == kept.send("GET", "log")) != isDamaged)
    }

    @Test func `the file goes with a flush of the database, and with its process`() throws {
        let kept = try start()
        copy(parts: 80, of: kept)
        kept.send("FLUSHDB")
        try finish(kept)

        let killed = try start(since: 2)
        copy(parts: 80, of: killed)
        #expect(killed.spillFiles.count == 1)
        #expect(try KeptStore(volume).spillFiles == [])
    }
}
