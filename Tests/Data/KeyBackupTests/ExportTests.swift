@testable import EmberCluster
import BackupExport
import KeyArchive
import KeyBackup
import Keyspace
import RDBFormat
import Testing

/// The first shard has two slots. Each case of the rule stands here alone; `InterleavingTests`
/// mixes them.
struct ExportTests {
    private static let large = String(repeating: "0123456789", count: 100)
    private let low = keySlot("{b}")
    private let high = keySlot("{a}")
    private let store = Store(seed: 1)
    private var log = Log()

    init() {
        for slot in [low, high] {
            log.assign(slot, to: log.shards[0])
            store.apply(.empty(slot, generation: log.state.generations[slot]))
        }
        store.execute("SET", "{b}small", "7", "PXAT", "4000000000000")
        store.execute("SET", "{a}large", Self.large, "PXAT", "4000000000001")
    }

    private var both: SlotSet { SlotSet(low).union(SlotSet(high)) }

    private func export() throws -> RDBExport {
        let claim = try SlotClaim(nil, of: log.shards[0], in: log.state, at: log.index)
        return RDBExport(claim, loadCount: store.loadCount, pieceByteCount: tinyPiece)
    }

    /// Runs the export to its end, or for so many pieces.
    private func run(
        _ export: inout RDBExport, on other: Store? = nil, pieces: Int = 10_000
    ) -> (pieces: [[UInt8]], isWhole: Bool) {
        var sent: [[UInt8]] = []
        while sent.count < pieces {
            switch export.next(from: other ?? store) {
            case .send(let bytes): sent.append(bytes)
            case .confirm: export.confirm(with: log.state)
            case .end(let isWhole): return (sent, isWhole)
            }
        }
        return (sent, false)
    }

    /// The file that a client makes of a stream.
    ///
    /// - Parameter cut: The client gets so many bytes at a time.
    private func file(
        of stream: [UInt8], cut: Int = 1 << 20
    ) async throws -> (slots: SlotSet, bytes: [UInt8]) {
        var plan = BackupPlan(slots: both)
        let node = NodeID(high: 1, middle: 0, low: 0)
        let shard = BackupPlan.Shard(log.shards[0], slots: both, primary: node, replicas: [])
        let fetch = plan.start(in: [shard], openings: [], limit: 1)[0]
        let location = ArchiveLocation.tiny()
        let writer = FetchWriter(fetch, id: 1, to: BackupFolder(), in: location)
        try? stream.withUnsafeBytes { bytes in
            for start in stride(from: 0, to: bytes.count, by: cut) {
                try writer.stream.receive(.init(rebasing: bytes[start...].prefix(cut)))
            }
        }
        #expect(try await !writer.endStream())
        return (writer.parts.slots, try await location.file(of: writer.parts).bytes)
    }

    private func wholeStream() throws -> [UInt8] {
        var export = try self.export()
        return Array(run(&export).pieces.joined())
    }

    @Test func `a stream is an RDB file, with the expiry times`() async throws {
        let stream = try wholeStream()
        for bytes in [stream, try await file(of: stream).bytes] {
            let records = try keys(inFile: bytes)
            #expect(records.map(\.value) == ["7", Self.large])
            #expect(records.map(\.expiry) == [4_000_000_000_000, 4_000_000_000_001])
        }
    }

    @Test func `no piece is large, whatever the size of a slot or a value`() throws {
        for number in 0..<500 { store.execute("SET", "{b}\(number)", "value") }
        store.execute("SET", "{b}large", Self.large)
        var export = try self.export()
        let pieces = run(&export).pieces
        #expect(pieces.allSatisfy { $0.count < 300 })
        #expect(try keys(inFile: Array(pieces.joined())).count == 503)
    }

    @Test(arguments: [
        Effect.set("{a}large", String(repeating: "x", count: 1_000)), .append("{a}large", "y"),
        .append("{a}large", String(repeating: "y", count: 5_000)), .delete("{a}large"),
    ])
    func `a large value is sent as it was, although it changes meanwhile`(change: Effect) throws {
        var export = try self.export()
        let first = run(&export, pieces: 3).pieces
        store.apply(change)
        // This would take the memory of the old value, if that were free.
        store.execute("SET", "{a}other", String(repeating: "z", count: 1_000))
        let stream = Array((first + run(&export).pieces).joined())
        #expect(try keys(inFile: stream).first { $0.name == "{a}large" }?.value == Self.large)
    }

    @Test func `a slot that is emptied within a value is not confirmed`() async throws {
        var export = try self.export()
        let first = run(&export, pieces: 3).pieces
        store.apply(.empty(high, generation: log.state.generations[high]))
        let rest = run(&export)
        #expect(!rest.isWhole)
        #expect(try await !file(of: Array((first + rest.pieces).joined())).slots.contains(high))
    }

    @Test(arguments: [1, 7, 5_000])
    func `a large collection is sent as it was, and its end is found`(cut: Int) async throws {
        for number in 0..<20 { store.execute("RPUSH", "{b}list", "\(number)" + Self.large) }
        store.execute("PEXPIREAT", "{b}list", "4000000000002")
        let expected = store.dump([Array("{b}list".utf8)], in: low, byteLimit: .max, now: 0).keys[0]
        var export = try self.export()
        let first = run(&export, pieces: 1).pieces
        store.execute("RPOP", "{b}list")
        let pieces = first + run(&export).pieces
        #expect(pieces.allSatisfy { $0.count < 15_000 })
        let (slots, bytes) = try await self.file(of: Array(pieces.joined()), cut: cut)
        #expect(slots == both)
        var check = FileCheck(slots: both, keyCount: 3)
        var found: [ImportedKey] = []
        try check.read(bytes) { found.append($0) }
        try check.finish()
        #expect(
            found.contains(
                ImportedKey(expected.key, payload: expected.payload, expiry: expected.expiry)))
    }

    @Test func `a stream breaks off when its store is loaded anew`() async throws {
        store.execute("DEL", "{a}large")
        for number in 0..<50 { store.execute("SET", "{a}\(number)", "value") }
        var export = try self.export()
        let first = run(&export, pieces: 2).pieces
        store.apply(.beginLoading)
        // A store that has restarted takes the generations of the topology for its own.
        store.apply(.empty(high, generation: log.state.generations[high]))
        store.apply(.endLoading)
        let rest = run(&export)
        #expect(!rest.isWhole)
        let (slots, bytes) = try await self.file(of: Array((first + rest.pieces).joined()))
        #expect(slots == SlotSet(low))
        #expect(try keys(inFile: bytes).map(\.name) == ["{b}small"])
    }

    @Test mutating func `a slot that was open meanwhile is not confirmed`() async throws {
        var export = try self.export()
        log.open(high, from: log.shards[0], to: log.shards[1])
        #expect((try? self.export()) == nil)
        log.apply(.endJob(try #require(log.state.openSlots[high]).job, .cancelled, at: 0))
        log.close(try #require(log.state.openSlots[high]))
        #expect(try await file(of: Array(run(&export).pieces.joined())).slots == SlotSet(low))
        #expect(try await file(of: wholeStream()).slots == both)
    }

    @Test mutating func `half an open slot counts only while its keys move one way`() throws {
        log.open(high, from: log.shards[0], to: log.shards[1])
        let revision = try #require(log.state.revision(ofOpen: high))
        let claim = try SlotClaim(
            SlotSet(high), of: log.shards[1], openRevision: revision, in: log.state, at: log.index)
        #expect(claim.doubted(in: log.state).isEmpty)
        var failedOver = log.state
        failedOver.shards[log.shards[0]]?.primarySince = log.index + 1
        #expect(claim.doubted(in: failedOver) == SlotSet(high))
        log.apply(.endJob(try #require(log.state.openSlots[high]).job, .cancelled, at: 0))
        #expect(claim.doubted(in: log.state) == SlotSet(high))
    }

    @Test func `a stream that is cut or damaged anywhere brings no wrong key`() async throws {
        let stream = try wholeStream()
        // The end of the file follows the last checkpoint.
        for position in stride(from: 0, to: stream.count - 9, by: 7) {
            var flipped = stream
            flipped[position] ^= 0x10
            for bad in [Array(stream[..<position]), flipped] {
                let (slots, bytes) = try await self.file(of: bad)
                let expected = [(low, "7"), (high, Self.large)].filter { slots.contains($0.0) }
                #expect(try keys(inFile: bytes).map(\.value) == expected.map(\.1), "\(position)")
                #expect(slots != both || position > stream.count - 9 - 15, "\(position)")
            }
        }
    }

    @Test mutating func `a key in both halves of an open slot comes once, from the source`()
        async throws
    {
        log.open(low, from: log.shards[0], to: log.shards[1])
        let target = Store(seed: 2)
        target.apply(.empty(low, generation: log.index))
        target.execute("SET", "{b}small", "a copy")
        target.execute("RPUSH", "{b}list", "a", Self.large)
        target.execute("SET", "{b}moved", Self.large)
        let revision = log.state.revision(ofOpen: low)
        let node = NodeID(high: 1, middle: 0, low: 0)
        let shards = [(log.shards[0], both), (log.shards[1], SlotSet())].map {
            BackupPlan.Shard($0, slots: $1, primary: node, replicas: [])
        }
        var plan = BackupPlan(slots: SlotSet(low))
        let opening = BackupPlan.Opening(of: low, to: log.shards[1], revision: revision)
        let fetch = plan.start(in: shards, openings: [opening], limit: 1)[0]
        let location = ArchiveLocation.tiny()
        let writer = FetchWriter(fetch, id: 1, to: BackupFolder(), in: location)
        for (source, store) in zip(fetch.sources, [store, target]) {
            let claim = try SlotClaim(
                fetch.slots, of: source.shard, openRevision: revision, in: log.state, at: log.index)
            var export = RDBExport(claim, loadCount: store.loadCount, pieceByteCount: tinyPiece)
            for piece in run(&export, on: store).pieces {
                try piece.withUnsafeBytes { try writer.stream.receive($0) }
            }
            #expect(try await writer.endStream() == (source.shard == fetch.shard))
        }
        let file = try await location.file(of: writer.parts)
        var check = FileCheck(slots: SlotSet(low), keyCount: 3)
        var found = Set<ImportedKey>()
        try check.read(file.bytes) { found.insert($0) }
        try check.finish()
        let expected = [(store, "{b}small"), (target, "{b}list"), (target, "{b}moved")].map {
            let key = $0.dump([Array($1.utf8)], in: low, byteLimit: .max, now: 0).keys[0]
            return ImportedKey(key.key, payload: key.payload, expiry: key.expiry)
        }
        #expect(found == Set(expected) && file.keyCount == 3)
    }

    @Test func `a check finds a wrong byte, end, count and slot`() async throws {
        let good = try await file(of: wholeStream()).bytes
        func fault(_ bytes: [UInt8], slots: SlotSet, keyCount: Int = 2) -> String? {
            var check = FileCheck(slots: slots, keyCount: keyCount)
            do {
                try check.read(bytes) { _ in }
                try check.finish()
                return nil
            } catch {
                return "\(error)"
            }
        }
        var flipped = good
        flipped[500] ^= 1
        #expect(fault(good, slots: both) == nil)
        #expect(fault(flipped, slots: both)?.contains("checksum") == true)
        #expect(fault(good.dropLast(), slots: both) == "is truncated")
        #expect(fault(good + [0], slots: both) == "contains unexpected trailing data")
        #expect(fault(good, slots: both, keyCount: 3) == "contains 2 keys instead of 3")
        #expect(fault(good, slots: SlotSet(low))?.contains("slot \(high)") == true)
    }
}
