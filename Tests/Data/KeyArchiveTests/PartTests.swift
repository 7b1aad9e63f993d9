import ArchiveKit
import EmberCluster
import KeyArchive
import KeyBackup
import RDBFormat
import Testing

/// The stream of a node's keys, made by hand.
private struct KeyStream {
    var bytes = StreamMark.streamHeader(of: .slots)

    /// Each key is a string with its name as its value.
    mutating func add(_ names: [String], in slot: HashSlot, count: Int? = nil) {
        let records = names.flatMap { name -> [UInt8] in
            let text = [UInt8(name.utf8.count)] + name.utf8
            return [0] + text + text
        }
        let keyCount = count ?? names.count
        bytes +=
            StreamMark.keys(slot: slot.index, keyCount: keyCount, byteCount: records.count).bytes
        bytes += records + StreamMark.offset(UInt64(slot.index), slot: slot.index).bytes
    }

    mutating func confirm(below end: Int) {
        let checksum = bytes.withUnsafeBytes { CRC64(of: $0).value }
        bytes += StreamMark.checkpoint(end: end, checksum: checksum).bytes
    }
}

@Suite struct PartTests {
    private let store = MemoryStore()
    private let folder = BackupFolder("backup/")
    private let low = keySlot("b")
    private let high = keySlot("a")
    private var location: ArchiveLocation { store.location(sizes: tinySizes) }

    private func write(_ stream: KeyStream) async throws -> BackupPart? {
        let part = BackupPart(5, in: TopologyLog.formed.history(of: 0))
        let writer = PartWriter(part, of: .all, to: folder, in: location)
        for start in stride(from: 0, to: stream.bytes.count, by: 5) {
            try stream.bytes[start...].prefix(5).withUnsafeBytes { try writer.receive($0) }
            try await writer.upload()
        }
        return try await writer.finish()
    }

    private func names(in slot: HashSlot, of part: BackupPart) async throws -> [String] {
        var names: [String] = []
        try await PartReader(part, of: folder, in: location).readKeys(of: slot) { keys in
            names += keys.map { String(decoding: $0.name, as: UTF8.self) }
        }
        return names
    }

    @Test func `each slot of a part is read alone, with its offset`() async throws {
        var stream = KeyStream()
        let many = (0..<30).map { "{b}\($0)" }
        stream.add(Array(many[..<10]), in: low)
        stream.add(Array(many[10...]), in: low)
        stream.add(["a"], in: high)
        stream.confirm(below: HashSlot.count)
        let part = try #require(try await write(stream))
        #expect(part.slots == .all && part.keyCount == 31 && part.offset == high.index)
        #expect(part.byteCount == store[folder.part(5)]?.count)
        #expect(try await names(in: high, of: part) == ["a"])
        #expect(try await names(in: low, of: part) == many)
        #expect(try await names(in: keySlot("c"), of: part) == [])
        #expect(try await PartReader(part, of: folder, in: location).offset(of: low) == low.index)
    }

    @Test func `only confirmed slots count, and without any nothing is stored`() async throws {
        var stream = KeyStream()
        stream.add((0..<30).map { "{b}\($0)" }, in: low)
        #expect(try await write(stream) == nil)
        #expect(store.names.isEmpty && store.count(of: .abortUpload) == 1)
        stream.confirm(below: low.index + 1)
        stream.add(["a"], in: high)
        let part = try #require(try await write(stream))
        #expect(part.slots == SlotSet.all.first(low.index + 1) && part.keyCount == 30)
        #expect(try await names(in: high, of: part) == [])
    }

    @Test(arguments: [("a", 1), ("b", 2)])
    func `a key of another slot, or a wrong count, is damage`(name: String, count: Int) async throws
    {
        var stream = KeyStream()
        stream.add([name], in: low, count: count)
        stream.confirm(below: HashSlot.count)
        let part = try #require(try await write(stream))
        let error = await #expect(throws: ArchiveError.self) { try await names(in: low, of: part) }
        #expect(error?.description.contains(folder.part(5)) == true)
    }

    @Test func `the first index of a backup stays`() async throws {
        let state = SavedState(bytes: [1], wasClosed: true)
        var index = BackupIndex(
            JobID(high: 1, low: 1), of: TopologyLog.formed.state.id, state: state)
        let first = try await location.write(index, to: folder)
        index.finishedAt = 9
        #expect(try await location.write(index, to: folder) == first)
    }
}
