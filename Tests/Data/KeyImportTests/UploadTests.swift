import EmberCluster
import KeyImport
import RDBFormat
import TestKit
import Testing

/// An upload into a cluster of one primary. The tests answer in its place.
@Suite struct UploadTests {
    private final class Conversation {
        let session: ImportSession
        private var time = Duration.seconds(1)
        private var file: ImportLink?
        private var target: ImportLink?
        private var sent: [UInt8] = []
        private(set) var end: ImportEnd?
        private(set) var isReading = true

        /// Unix milliseconds.
        static let now: Int64 = 1_000_000

        init(
            _ upload: ImportUpload, merges: Bool = false, isPartial: Bool = false,
            mayEvict: Bool = false, replicas: Int = 0
        ) throws {
            session = ImportSession(
                of: upload, merges: merges, isPartial: isPartial, mayEvict: mayEvict)
            session.follow(ImportRoutes(try Self.cluster(replicas: replicas)))
            tick()
            take(session.opened(try #require(target), at: clock))
            try answer("+OK", ":0")
            sent = []
        }

        static func cluster(replicas: Int) throws -> ClusterState {
            var state = try oneNode()
            guard replicas > 0, let shard = state.shards.first else { return state }
            let id = NodeID(high: 2, middle: 0, low: 0)
            let address = NodeAddress(host: "h", respPort: 4, httpPort: 5, busPort: 6)
            let admission = NodeAdmission(id: id, address: address, slots: SlotSet(), nonce: 1)
            _ = state.apply(.addNode(admission), at: 3)
            _ = state.apply(.replicate(id, shard.id, expecting: nil), at: 5)
            let members = (state.shards[shard.id]?.inSync ?? []) + [InSyncMember(node: id, boot: 1)]
            let command = ClusterCommand.setInSync(
                shard.id, primarySince: shard.primarySince, members)
            #expect(state.apply(command, at: 6) == .changed)
            return state
        }

        private var clock: ImportTime {
            ImportTime(Instant.zero.advanced(by: time), unixMilliseconds: Self.now)
        }

        private func take(_ actions: [ImportAction]) {
            for action in actions {
                switch action {
                case .openFile(let link): file = link
                case .open(let link, _): target = link
                case .send(_, let bytes): sent += bytes
                case .read(_, let isReading): self.isReading = isReading
                case .end(let end): self.end = end
                case .close: break
                }
            }
        }

        func tick(after delay: Duration = .milliseconds(100)) {
            time += delay
            take(session.tick(at: clock))
        }

        func upload(_ bytes: some Sequence<UInt8>) throws {
            take(session.received(Array(bytes), on: try #require(file), at: clock))
        }

        func answer(_ lines: String...) throws {
            let bytes = Array(lines.map { $0 + "\r\n" }.joined().utf8)
            take(session.received(bytes, on: try #require(target), at: clock))
        }

        /// The commands since the last call, with the first argument of those that have one.
        func commands() -> [String] {
            defer { sent = [] }
            let lines = sent.split(separator: 10).map {
                String(decoding: $0.dropLast(), as: UTF8.self)
            }
            return lines.indices.compactMap { index in
                guard ["RESTORE", "WAIT"].contains(lines[index]) else {
                    return lines[index] == "DBSIZE" ? "DBSIZE" : nil
                }
                return "\(lines[index]) \(lines[index + 2])"
            }
        }
    }

    private static func file(_ keys: (name: String, expiry: Int64?)...) -> [UInt8] {
        var sample = RDBSample()
        for key in keys {
            if let expiry = key.expiry {
                sample.add(0xFC, withUnsafeBytes(of: expiry.littleEndian) { Array($0) })
            }
            sample.addKey(key.name, sample.string("value"))
        }
        return sample.file
    }

    /// The key `b` has expired, and the second file is empty.
    private static let files =
        file(("a", nil), ("b", Conversation.now - 1)) + file() + file(("c", Conversation.now + 9))

    private static func upload(keyCount: Int = 3, slots: SlotSet = .all) -> ImportUpload {
        ImportUpload(name: "u", byteCount: files.count, keyCount: keyCount, slots: slots)
    }

    /// All keys are written, and the first confirmation is asked for.
    private func written(merges: Bool = false, replicas: Int = 0) throws -> Conversation {
        let upload = try Conversation(Self.upload(), merges: merges, replicas: replicas)
        try upload.upload(Self.files)
        try upload.answer("+OK", "+OK")
        upload.tick()
        #expect(upload.commands() == ["RESTORE a", "RESTORE c", "WAIT \(replicas)", "DBSIZE"])
        return upload
    }

    @Test(arguments: [false, true])
    func `only a partial upload skips the keys of another database`(isPartial: Bool) throws {
        var sample = RDBSample()
        sample.add(0xFE, [3])
        sample.addKey("other", sample.string("1"))
        let files = sample.file + Self.file(("a", nil))
        let request = ImportUpload(name: "u", byteCount: files.count, keyCount: 1)
        let upload = try Conversation(request, isPartial: isPartial)
        try upload.upload(files)
        #expect(upload.commands() == (isPartial ? ["RESTORE a"] : []))
        #expect((upload.end == nil) == isPartial)
        #expect(upload.session.progress.leftOut.map(\.kind) == (isPartial ? [.database(3)] : []))
    }

    @Test func `files may be cut anywhere, and expired keys are counted`() throws {
        let upload = try Conversation(Self.upload())
        for byte in Self.files { try upload.upload([byte]) }
        #expect(upload.commands() == ["RESTORE a", "RESTORE c"])
        try upload.answer("+OK", "+OK")
        upload.tick()
        #expect(upload.end == nil)
        try upload.answer(":0", ":2")
        upload.tick()
        #expect(upload.end == .finished)
        #expect(upload.session.progress.keyCount == 2)
        #expect(upload.session.progress.expiredKeyCount == 1)
    }

    @Test func `only the keys of the named slots are written`() throws {
        let upload = try Conversation(Self.upload(slots: SlotSet(keySlot("c"))))
        try upload.upload(Self.files)
        #expect(upload.commands() == ["RESTORE c"])
    }

    @Test func `files with another number of keys, or without their end, fail`() throws {
        let upload = try Conversation(Self.upload(keyCount: 4))
        try upload.upload(Self.files)
        #expect(upload.end == .failed(.wrongKeyCount(3, announced: 4)))
        let count = Self.files.count - 1
        let short = try Conversation(ImportUpload(name: "u", byteCount: count, keyCount: 3))
        try short.upload(Self.files.dropLast())
        #expect(short.end == .failed(.rdb(.damaged(offset: count))))
    }

    @Test func `it ends only when the primary serves, and its replica has the keys`() throws {
        let upload = try written(replicas: 1)
        for (replicas, keys) in [(":0", ":2"), (":1", "-CLUSTERDOWN no lease"), (":1", ":2")] {
            #expect(upload.end == nil)
            try upload.answer(replicas, keys)
            upload.tick()
        }
        #expect(upload.end == .finished)
    }

    @Test func `new routes need new confirmations`() throws {
        let upload = try written()
        upload.session.follow(ImportRoutes(try Conversation.cluster(replicas: 1)))
        try upload.answer(":0", ":2")
        upload.tick()
        #expect(upload.end == nil)
        #expect(upload.commands() == ["WAIT 1", "DBSIZE"])
    }

    @Test(arguments: [false, true])
    func `missing keys are no success, unless other clients use the cluster`(merges: Bool) throws {
        let upload = try written(merges: merges)
        try upload.answer(":0", ":0")
        upload.tick()
        upload.tick(after: .seconds(61))
        #expect(upload.end != nil)
        #expect((upload.end == .finished) == merges)
    }

    @Test func `a cache need not keep all keys`() throws {
        let upload = try Conversation(Self.upload(), mayEvict: true)
        try upload.upload(Self.files)
        try upload.answer("+OK", "+OK")
        upload.tick()
        try upload.answer(":0", ":0")
        upload.tick()
        #expect(upload.end == .finished)
    }

    @Test func `a silent client fails the import`() throws {
        let upload = try Conversation(Self.upload())
        try upload.upload(Self.files.prefix(5))
        upload.tick(after: .seconds(59))
        #expect(upload.end == nil)
        upload.tick(after: .seconds(2))
        guard case .failed(.interrupted)? = upload.end else { throw ImportError.protocolBroken }
    }

    @Test func `large keys that are refused hold the client back`() throws {
        var sample = RDBSample()
        let value = [0x80, 0, 0x50, 0, 0] + [UInt8](repeating: 7, count: 5 << 20)
        for name in ["a", "b", "c"] { sample.addKey(name, value) }
        let file = sample.file
        let upload = try Conversation(ImportUpload(name: "u", byteCount: file.count, keyCount: 3))
        try upload.upload(file)
        try upload.answer("-CLUSTERDOWN", "-CLUSTERDOWN")
        #expect(!upload.isReading)
        #expect(upload.session.progress.copiedKeyCount == 2)
    }
}
