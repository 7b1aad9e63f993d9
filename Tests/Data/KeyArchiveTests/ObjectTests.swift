import ArchiveKit
import EmberCluster
import KeyArchive
import Testing

/// Frames of 16 plain bytes, so that a few bytes make several frames, parts and reads.
let tinySizes = {
    var sizes = ObjectSizes()
    sizes.frameByteCount = 16
    sizes.partByteCount = 100
    sizes.readByteCount = 30
    return sizes
}()

@Suite struct ObjectTests {
    private let store = MemoryStore()
    private let name = "folder/object"
    /// With its head and its checksum.
    private let frameByteCount = 46

    private func write(_ count: Int, key: UInt64 = 0) async throws -> [UInt8] {
        let writer = ObjectWriter(name, in: store.location(key: key, sizes: tinySizes))
        writer.append(Array(0..<UInt8(count)))
        try await writer.finish()
        return try #require(store[name])
    }

    private func read(_ other: String? = nil, key: UInt64 = 0) async throws(ArchiveError) -> [UInt8]
    {
        let reader = ObjectReader(other ?? name, in: store.location(key: key, sizes: tinySizes))
        var bytes: [UInt8] = []
        while case let piece = try await reader.read(upTo: 7), !piece.isEmpty { bytes += piece }
        return bytes
    }

    private func expectRefusal(
        of bytes: some Sequence<UInt8>, _ comment: Comment,
        at location: SourceLocation = #_sourceLocation
    ) async {
        store[name] = Array(bytes)
        let error = await #expect(throws: ArchiveError.self, comment, sourceLocation: location) {
            try await read()
        }
        #expect(error?.description.contains(name) == true, comment, sourceLocation: location)
        #expect(error?.isRetryable == false, comment, sourceLocation: location)
    }

    @Test(arguments: [0, 1, 15, 16, 17, 32, 200])
    func `an object is read as it was written`(count: Int) async throws {
        _ = try await write(count)
        #expect(try await read() == Array(0..<UInt8(count)))
    }

    @Test func `a frame keeps its bytes`() async throws {
        let head: [UInt8] = [69, 77, 66, 65, 3, 1, 9, 0, 0, 0, 0, 0, 0, 0, 2, 0, 0, 0, 2, 0, 0, 0]
        let rest: [UInt8] = [0, 1, 115, 32, 33, 98, 39, 59, 127, 190]
        #expect(try await write(2, key: 9) == head + rest)
    }

    @Test func `a later version is written only from its level on, and is no damage`() async throws
    {
        let next = FeatureLevel(number: FeatureLevel.highest.number + 1, release: "next")
        var newer = store.location(sizes: tinySizes)
        newer.versions = FormatVersions.archive.adding(from: next)
        for (level, name) in [(FeatureLevel.highest, "before"), (next, "after")] {
            let writer = ObjectWriter(name, in: newer.writing(at: level))
            writer.append([1, 2])
            try await writer.finish()
            #expect(try await ObjectReader(name, in: newer).read() == [1, 2])
        }
        #expect(try await read("before") == [1, 2])
        let error = try await #require(throws: ArchiveError.self) { try await read("after") }
        #expect(error.damagedObject == nil)
        #expect(error.description.contains("has a format that this version cannot read"))
    }

    @Test func `each cut, changed byte and added byte is refused with the name`() async throws {
        let bytes = try await write(40)
        for offset in bytes.indices {
            await expectRefusal(of: bytes[..<offset], "cut at \(offset)")
            var changed = bytes
            changed[offset] ^= 1
            await expectRefusal(of: changed, "byte \(offset)")
        }
        await expectRefusal(of: bytes + [0], "one more")
    }

    @Test func `frames that are swapped, left out or repeated are refused`() async throws {
        let bytes = try await write(40)
        let frames = (0..<3).map { bytes.dropFirst($0 * frameByteCount).prefix(frameByteCount) }
        #expect(Array(frames.joined()) == bytes)
        for order in [[1, 0, 2], [0, 2], [1, 2], [0, 0, 2], [0, 1, 2, 2]] {
            await expectRefusal(of: order.flatMap { frames[$0] }, "\(order)")
        }
    }

    @Test func `an object may change its folder, but not its name`() async throws {
        let bytes = try await write(3)
        store["copy/object"] = bytes
        store["folder/other"] = bytes
        #expect(try await read("copy/object") == [0, 1, 2])
        await #expect(
            throws: ArchiveError.damaged("folder/other", "has changed since it was written")
        ) { try await read("folder/other") }
        await #expect(throws: ArchiveError.missing("nothing")) { try await read("nothing") }
    }

    @Test(arguments: [(1, 2), (1, 0), (0, 1)] as [(UInt64, UInt64)])
    func `a wrong key is no damage`(written: UInt64, held: UInt64) async throws {
        _ = try await write(3, key: written)
        await #expect(throws: ArchiveError.wrongKey(name, isEncrypted: written != 0)) {
            try await read(key: held)
        }
    }

    @Test func `all parts of an upload but the last have one size`() async throws {
        let bytes = try await write(200)
        #expect(store.partSizes(of: name) == [100, 100, 100, 100, 100, bytes.count - 500])
        #expect(store.count(of: .create) == 0)
    }

    @Test func `a small object is never replaced`() async throws {
        _ = try await write(3)
        await #expect(throws: ArchiveError.exists(name)) { try await write(4) }
        #expect(try await read() == [0, 1, 2])
    }

    @Test func `the error of a talkative server fits into the log`() {
        let error = ArchiveError.unavailable(String(repeating: "\u{1F525}", count: 5_000))
        guard case .notReady(let text) = error.clusterError else { return #expect(Bool(false)) }
        #expect((1...4_096).contains(text.utf8.count))
    }
}
