import EmberCluster
import Keyspace
import RDBFormat
import TestKit
import Testing

@Suite struct RDBStreamTests {
    @Test func `strings come with their expiry, however they are written`() throws {
        var sample = RDBSample()
        sample.add(0xFB, [3, 1])
        sample.addKey("plain", sample.string("value"))
        sample.add(0xFC, [0, 0x10, 0, 0, 0, 0, 0, 0])
        sample.add(0xF8, [5])
        sample.addKey("number", [0xC1, 0x39, 0x30])
        sample.add(0xFD, [7, 0, 0, 0])
        // "a" nine times: one literal byte, and eight from one byte back.
        sample.addKey("packed", [0xC3, 4, 9, 0, 0x61, 0xC0, 0])
        let items = try items(in: sample.file, pieces: [])
        #expect(items.first == .keyCount(3))
        #expect(items.last == .end)
        let keys = items.compactMap(\.key)
        #expect(
            keys.map { String(decoding: $0.name, as: UTF8.self) } == ["plain", "number", "packed"])
        #expect(keys.map(\.text) == ["value", "12345", "aaaaaaaaa"])
        #expect(keys.map(\.expiry) == [0, 4_096, 7_000])
    }

    /// Returns the payload that redis-server writes for a value of each type.
    private func valuesOfAllTypes() throws -> [(type: ValueType, payload: [UInt8])] {
        let server = try RedisServer(isCluster: false)
        func send(_ text: String) throws -> [UInt8] {
            try server.replies(to: [text.split(separator: " ").map { Array($0.utf8) }])
        }
        let small = (0..<5).map { "\($0)" }
        let large = (0..<600).map { "member-\($0)" }
        var found: [(ValueType, [UInt8])] = []
        func add(_ type: ValueType, _ commands: String...) throws {
            for command in commands { _ = try send(command) }
            let reply = try send("DUMP k")
            let start = try #require(reply.firstIndex(of: 10)) + 1
            found.append((type, reply[start...].dropLast(2)))
            _ = try send("DEL k")
        }
        for members in [small, large] {
            let pairs = members.flatMap { [$0, "1\($0.utf8.count)"] }.joined(separator: " ")
            let scores = members.enumerated().map { "\($0).5 \($1)" }.joined(separator: " ")
            try add(.list, "RPUSH k " + members.joined(separator: " "))
            try add(.set, "SADD k " + members.joined(separator: " "))
            try add(.hash, "HSET k " + pairs)
            try add(.sortedSet, "ZADD k " + scores)
        }
        try add(.list, "RPUSH k " + String(repeating: "x", count: 20_000))
        try add(
            .stream, "XADD k 1-1 a b", "XADD k 2-1 a b", "XGROUP CREATE k g 0",
            "XREADGROUP GROUP g c STREAMS k >", "XGROUP CREATE k h 2-1", "XDEL k 1-1")
        return found
    }

    @Test func `values of all types are found, wherever the bytes are cut`() throws {
        var sample = RDBSample()
        let values = try valuesOfAllTypes()
        for (number, value) in values.enumerated() {
            let content = value.payload.dropFirst().dropLast(10)
            sample.addKey("k\(number)", type: value.payload[0], Array(content))
            sample.addKey("after\(number)", sample.string("\(number)"))
        }
        let whole = try items(in: sample.file, pieces: [])
        let payloads = whole.compactMap(\.key?.payload)
        for (number, value) in values.enumerated() {
            #expect(payloads[2 * number].dropLast(10) == value.payload.dropLast(10))
            let type = try payloads[2 * number].withUnsafeBytes { try ValuePayload.value(in: $0) }
                .type
            #expect(type == value.type)
        }
        #expect(payloads.count == 2 * values.count)
        var random = SplitMix64(seed: 3)
        for _ in 0..<20 {
            let pieces = (0..<sample.bytes.count).map { _ in Int.random(in: 1...999, using: &random)
            }
            #expect(try items(in: sample.file, pieces: pieces) == whole)
        }
    }

    /// No server that writes these is installed where tests run.
    @Test func `types and records of newer servers are found`() throws {
        var redis = RDBSample("REDIS0012")
        let time: [UInt8] = Array(repeating: 9, count: 8)
        let fields = redis.string("field") + redis.string("value")
        redis.addKey("expiring", type: 24, time + [2] + [0] + fields + [3] + fields)
        redis.addKey("packed", type: 25, time + redis.string("listpack"))
        redis.add(0xF4, [1, 2, 3])
        redis.add(0xF5, redis.string("library"))
        redis.addKey("k", redis.string("1"))
        let items = try items(in: redis.file, pieces: [])
        #expect(items.contains(.library(Array("library".utf8))))
        #expect(items.compactMap(\.key?.payload?.first) == [24, 25, 0])

        var valkey = RDBSample("VALKEY080")
        valkey.addKey("expiring", type: 22, [1] + fields + time)
        valkey.add(0xF3, valkey.string("job") + [1, 4, 5])
        valkey.addKey("k", valkey.string("2"))
        let keys = try KeyImportTests.items(in: valkey.file, pieces: []).compactMap(\.key)
        #expect(keys.map(\.payload?.first) == [22, 0])
    }

    @Test func `keys of other databases are named`() throws {
        var sample = RDBSample()
        sample.addKey("a", sample.string("1"))
        sample.add(0xFE, [3])
        sample.addKey("b", sample.string("1"))
        let items = try items(in: sample.file, pieces: [])
        #expect(items.compactMap(\.leftOut) == [LeftOut(.database(3), example: Array("b".utf8))])
        #expect(items.compactMap(\.key).count == 1)
    }

    @Test func `what is no RDB file, too new or damaged is refused`() throws {
        func expect(_ error: RDBError, _ file: [UInt8]) {
            #expect(throws: error) { try items(in: file, pieces: [3, 3]) }
        }
        expect(.notRDB, Array("GIF89a and more".utf8))
        expect(.notRDB, RDBSample("REDIS-012").file)
        expect(.unknownVersion(42), RDBSample("REDIS0042").file)
        var sample = RDBSample()
        sample.addKey("a", sample.string("1"))
        expect(.wrongChecksum, sample.bytes + [0xFF, 1, 2, 3, 4, 5, 6, 7, 8])
        expect(.damaged(offset: sample.bytes.count + 1), sample.bytes + [0, 0x90])
        expect(.tooLarge(offset: sample.bytes.count + 1), sample.bytes + [0, 0x80, 0x7F, 0, 0, 0])
        // Modules and functions of release candidates, a record of Dragonfly, a later type.
        for code: UInt8 in [6, 0xF6, 0xDC, 0x40] {
            expect(.unknownRecord(code, offset: sample.bytes.count), sample.bytes + [code])
        }
        let valkey = RDBSample("VALKEY080").bytes
        expect(.unknownRecord(26, offset: valkey.count), valkey + [26])
    }

    @Test(arguments: ["REDIS0015", "VALKEY081"])
    func `the newest versions are read`(header: String) throws {
        var sample = RDBSample(header)
        sample.add(0xF5, sample.string("library"))
        sample.addKey("k", sample.string("1"))
        let items = try items(in: sample.file, pieces: [])
        #expect(items.first == .library(Array("library".utf8)))
        #expect(items.compactMap(\.key).map(\.text) == ["1"])
    }

    @Test func `new types are refused by name, and each version keeps its own numbers`() {
        func expect(_ error: RDBError, _ header: String, _ code: UInt8) {
            #expect(throws: error) { try items(in: RDBSample(header).bytes + [code], pieces: []) }
        }
        let start = RDBSample().bytes.count
        for code: UInt8 in [29, 30, 31, 32, 0xF2] {
            expect(.unreadableType(.templateHash), "REDIS0015", code)
            expect(.unknownRecord(code, offset: start), "REDIS0014", code)
            expect(.unknownRecord(code, offset: start), "VALKEY081", code)
        }
        // Redis has hashes with expiring fields at 23 to 25.
        expect(.unreadableType(.pathHash), "VALKEY081", 23)
        expect(.unknownRecord(24, offset: start), "VALKEY081", 24)
        expect(.unknownVersion(16), "REDIS0016", 0)
        expect(.unknownVersion(82), "VALKEY082", 0)
    }

    @Test func `a dump of a new type is left out under its name`() {
        func name(_ code: UInt8, _ version: UInt16) -> String? {
            var payload = [code, 0]
            ValuePayload.seal(&payload, version)
            return ImportedKey([1], payload: payload).leftOut?.description
        }
        #expect(name(29, 15) == "keys of type template hash (Redis 8.10)")
        #expect(name(23, 81) == "keys of type path hash (Valkey 9.2)")
        #expect(name(23, 15) == nil)
    }

    @Test func `arrays, vector sets and metadata of Redis 8.8 are skipped, and streams are not`()
        throws
    {
        var sample = RDBSample("REDIS0014")
        let eight = [UInt8](repeating: 9, count: 8)
        let id = [UInt8](repeating: 7, count: 16)
        let text = sample.string("text")
        func join(_ parts: [UInt8]...) -> [UInt8] { parts.flatMap { $0 } }
        sample.addKey(
            "a", type: 28, join([3, 0, 0, 3], text, [1, 1], eight, [0x43, 0xE8, 0], text))
        sample.addKey("b", type: 28, join([1, 1, 5, 0, 2], eight))
        let head = join([1], text, text, [1, 1, 1, 1, 1, 0, 0, 1])
        let group = join([1], text, [1, 1, 1, 1], id, eight, [1, 1], text, id, [1], id)
        let producers = join([0x40, 100, 0x40, 100, 1], text, [1], text, [1, 1, 1, 0])
        sample.addKey("c", type: 26, join(head, group, producers))
        sample.addKey("d", type: 27, join(head, group, [1], id, producers))
        sample.addKey("v", type: 7, [0x81, 0xBD, 0xE7, 0x2D, 0xA2, 0xBB, 0x1E, 0xB4, 0, 0])
        sample.add(0xF3, [1, 107, 109, 101, 116, 2, 5, 0])
        sample.addKey("k", sample.string("1"))
        for pieces in [[], [Int](repeating: 1, count: sample.file.count)] {
            let items = try items(in: sample.file, pieces: pieces)
            #expect(
                items.compactMap(\.leftOut?.kind)
                    == [.type(.array), .type(.array), .otherType("vectorset"), .moduleData])
            #expect(items.compactMap(\.key?.payload?.first) == [26, 27, 0])
        }
    }

    @Test func `a key that expired in 1970 or before does not live for ever`() throws {
        var sample = RDBSample()
        for time: Int64 in [0, -5, -1] {
            sample.add(0xFC, withUnsafeBytes(of: time.littleEndian) { Array($0) })
            sample.addKey("k", sample.string("1"))
        }
        #expect(try items(in: sample.file, pieces: []).compactMap(\.key?.expiry) == [1, 1, 0])
    }
}
