import EmberCluster
import RDBFormat
import Testing

@testable import KeyImport

/// Files that are only part of the data, or that mean more than their keys.
@Suite struct IncompleteFileTests {
    private func leftOut(in stream: SourceStream, _ bytes: [UInt8]) throws -> [LeftOut.Kind] {
        var found: [LeftOut.Kind] = []
        for start in stride(from: 0, to: bytes.count, by: 7) {
            stream.receive(Array(bytes[start..<min(start + 7, bytes.count)]))
            while let event = try stream.next() {
                if case .leftOut(let thing) = event { found.append(thing.kind) }
            }
        }
        #expect(stream.hasCopied)
        return found
    }

    private func leftOut(in file: [UInt8]) throws -> [LeftOut.Kind] {
        try leftOut(in: SourceStream(file: file.count), file)
    }

    private func file(field name: String, _ value: [UInt8]) -> [UInt8] {
        var sample = RDBSample()
        sample.add(0xFA, sample.string(name) + value)
        return sample.file
    }

    /// The file of the node that owns these slots, in a cluster with so many keys.
    private func shard(_ slots: Range<Int>, keyCount: Int, isMarked: Bool = true) -> [UInt8] {
        var sample = RDBSample()
        if isMarked { sample.add(0xF4, [1, 1, 0]) }
        for number in 0..<keyCount where slots.contains(keySlot("key:\(number)").index) {
            sample.addKey("key:\(number)", sample.string("1"))
        }
        return sample.file
    }

    @Test(arguments: ["aof-base", "aof-preamble"])
    func `the base of an append-only log lacks the later writes`(name: String) throws {
        #expect(try leftOut(in: file(field: name, [0xC0, 1])) == [.laterWrites])
        #expect(try leftOut(in: file(field: name, [0xC0, 0])) == [])
        let text = "\(ImportError.leavesOut(LeftOut(.laterWrites)))"
        #expect(text.contains("append-only log") && text.contains("SAVE"))
    }

    @Test func `fields with data are named, and hints are skipped`() throws {
        #expect(try leftOut(in: file(field: "keydb-subexpire-key", [1, 65])) == [.memberExpiry])
        #expect(try leftOut(in: file(field: "search-index", [1, 65])) == [.searchIndexes])
        for name in ["lua", "mvcc-tstamp", "repl-id", "unheard-of"] {
            #expect(try leftOut(in: file(field: name, [1, 65])) == [])
        }
        var sample = RDBSample()
        sample.add(107, [0x41, 0])
        sample.add(121, [5])
        sample.addKey("k", sample.string("1"))
        #expect(try items(in: sample.file, pieces: []).map(\.key?.text) == ["1", nil])
    }

    @Test func `an unfinished slot import counts in a file, but not in a live snapshot`() throws {
        var sample = RDBSample("VALKEY080")
        sample.add(0xF3, sample.string("job") + [1, 4, 5])
        #expect(try leftOut(in: sample.file) == [.slotImport])
        let stream = SourceStream()
        _ = stream.greeting(nil, at: .zero)
        let head = "+OK\r\n+FULLRESYNC h 1\r\n$\(sample.file.count)\r\n"
        #expect(try leftOut(in: stream, Array(head.utf8) + sample.file) == [])
    }

    @Test(arguments: [0..<5_461, 5_461..<10_923, 10_923..<16_384])
    func `one shard's file is not the whole cluster`(slots: Range<Int>) throws {
        #expect(try leftOut(in: shard(slots, keyCount: 10)).count == 1)
        // Redis 7.0 does not mark its files, so only many keys show it.
        #expect(try leftOut(in: shard(slots, keyCount: 1_000, isMarked: false)).count == 1)
        #expect(try leftOut(in: shard(slots, keyCount: 10, isMarked: false)) == [])
    }

    @Test func `the files of all shards are whole, and so is the file of a lone shard`() throws {
        let files = [0..<5_461, 5_461..<10_923, 10_923..<16_384].map { shard($0, keyCount: 200) }
        let all = Array(files.joined())
        #expect(try leftOut(in: SourceStream(files: all.count), all) == [])
        let two = files[0] + files[2]
        #expect(try leftOut(in: SourceStream(files: two.count), two).count == 1)
        #expect(try leftOut(in: shard(0..<16_384, keyCount: 200)) == [])
    }

    @Test func `one missing shard of ten shows in unmarked files with many keys`() {
        var coverage = SlotCoverage()
        for number in 0..<2_000 {
            let key = ImportedKey(Array("key:\(number)".utf8), payload: nil)
            if key.slot.index >= 1_638 { coverage.add(key) }
        }
        coverage.endFile(isOfClusterNode: false)
        #expect(coverage.missingShards != nil)
    }

    @Test func `a restore may upload some slots only`() throws {
        let file = shard(0..<5_461, keyCount: 1_000, isMarked: false)
        #expect(try leftOut(in: SourceStream(files: file.count), file) == [])
    }

    @Test func `our files name what keeps another server from loading them`() {
        var needs = LoadRequirements()
        needs.add(ImportedKey([1], in: Database(15), payload: [RDBType.hash.rawValue]))
        #expect(needs.warnings.isEmpty)
        needs.add(ImportedKey([1], in: Database(16), payload: [RDBType.hashExpiring2.rawValue]))
        #expect(needs.warnings.first?.contains("emberctl export-to") == true)
        #expect(needs.warnings.last?.contains("'databases 17'") == true)
    }
}
