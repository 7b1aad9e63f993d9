import EmberCluster
@testable import RDBFormat
import RDBSpecimens
import RESPCodec
import TestKit
import Testing

@testable import Keyspace

@Suite struct RDBEncodingTests {
    private static let collections =
        RDBSpecimen.lists + RDBSpecimen.sets + RDBSpecimen.sortedSets + RDBSpecimen.hashes

    private static func payload(_ type: UInt8, _ bytes: [UInt8], version: UInt16 = 10) -> [UInt8] {
        bytes.withUnsafeBytes {
            ValuePayload.payload(of: RDBType(rawValue: type)!, $0, version: version)
        }
    }

    private static func payload(_ specimen: RDBSpecimen) -> [UInt8] {
        payload(specimen.type, specimen.bytes, version: specimen.version)
    }

    private func restore(_ payload: [UInt8]) -> [[UInt8]] {
        ["RESTORE", "k", "0"].map { Array($0.utf8) } + [payload, Array("REPLACE".utf8)]
    }

    private func digest(_ store: borrowing StoreHarness) -> SlotDigest {
        store.keyspace.digest(of: keySlot("k")).digest
    }

    /// Executes the pieces of a payload.
    ///
    /// - Returns: The size of the largest one.
    @discardableResult
    private func send(piecesOf payload: [UInt8], to store: borrowing StoreHarness) throws -> Int {
        var pieces = try ValuePieces(of: Array("k".utf8), payload: payload)
        var largest = 0
        while var rest = try pieces.next() {
            largest = max(largest, rest.count)
            var parser = RequestParser()
            while case .request(_, let size) = rest.withUnsafeBytes({ parser.next($0) }) {
                let reply = store.send(raw: Array(rest[..<size]))
                #expect(!reply.hasPrefix("-"))
                rest.removeFirst(size)
            }
        }
        return largest
    }

    @Test func `each encoding gives the value that its commands make, whole and in pieces`() throws
    {
        let made = StoreHarness()
        let store = StoreHarness()
        for specimen in Self.collections {
            _ = made.send("DEL", "k")
            for command in specimen.commands {
                #expect(made.send(line: command).hasPrefix("-") == false)
            }
            #expect(store.send(bytes: restore(Self.payload(specimen))) == "+OK\r\n", "\(specimen)")
            #expect(digest(store) == digest(made), "\(specimen)")
            _ = store.send("DEL", "k")
            try send(piecesOf: Self.payload(specimen), to: store)
            #expect(digest(store) == digest(made), "\(specimen)")
        }
    }

    @Test func `redis-server reads the specimens as this store does`() throws {
        let server = try RedisServer(isCluster: false, options: ["--sanitize-dump-payload", "yes"])
        let store = StoreHarness()
        for specimen in Self.collections + RDBSpecimen.streams {
            #expect(store.send(bytes: restore(Self.payload(specimen))) == "+OK\r\n", "\(specimen)")
            // The first encoding of streams lacks counters, which each server estimates.
            guard specimen.version <= 10, specimen.type != 15 else { continue }
            let expected = digest(store)
            #expect(
                try server.replies(to: [restore(Self.payload(specimen))]) == Array("+OK\r\n".utf8))
            let reply = try server.replies(to: [["DUMP", "k"].map { Array($0.utf8) }])
            let dumped = reply.drop { $0 != 10 }.dropFirst().dropLast(2)
            #expect(store.send(bytes: restore(Array(dumped))) == "+OK\r\n", "\(specimen)")
            #expect(digest(store) == expected, "\(specimen)")
        }
    }

    @Test func `a value that ends early or late is refused`() {
        for specimen in Self.collections + RDBSpecimen.streams {
            let cuts = specimen.bytes.indices.map { Array(specimen.bytes[..<$0]) }
            for bytes in cuts.suffix(100) + [specimen.bytes + [0]] {
                let payload = Self.payload(specimen.type, bytes, version: specimen.version)
                #expect(throws: ValuePayloadError.badFormat, "\(specimen)") {
                    try payload.withUnsafeBytes { try ValuePayload.value(in: $0) }
                }
            }
        }
    }

    @Test func `malformed collections are refused, and the key stays`() {
        let hex = RDBSpecimen.hex
        let listpack = RDBSpecimen.listpack
        func blob(_ text: String) -> [UInt8] { RDBSpecimen.blob(hex(text)) }
        let cases: [(String, UInt8, [UInt8])] = [
            ("no items", 1, [0]), ("no members", 20, listpack("")),
            ("only empty nodes", 18, [1, 2] + listpack("")),
            ("an unknown kind of node", 18, [1, 3] + listpack("01")),
            ("a count without elements", 2, hex("81 7fffffffffffffff 0161")),
            ("a member twice", 2, hex("02 0131 c001")),
            ("a packed member twice", 20, listpack("8131 01")),
            ("a field twice", 16, listpack("8161 01 8161 02")),
            ("a field without a value", 16, listpack("8161 01 8162")),
            ("a scored member twice", 17, listpack("8161 01 8161 02")),
            ("a binary NaN", 5, hex("01 0161 000000000000f87f")),
            ("an old NaN", 3, hex("01 0161 fd")),
            ("a packed NaN", 17, listpack("8161 836e616e")),
            ("no score", 17, listpack("8161 8178")),
            ("an intset out of order", 11, blob("02000000 02000000 0500 0400")),
            ("an intset of another width", 11, blob("03000000 01000000 050000")),
            ("an intset with a wrong count", 11, blob("02000000 ffffffff 0500")),
            ("a wrong count of a listpack", 20, blob("09000000 0200 0101 ff")),
            ("a wrong size of a listpack", 20, blob("0a000000 0100 0101 ff")),
            ("a wrong size of an item", 20, blob("09000000 0100 0102 ff")),
            ("a wrong last item of a ziplist", 10, blob("0d000000 0b000000 0100 00f2 ff")),
            ("a wrong previous item", 10, blob("0f000000 0c000000 0200 00f2 03f2 ff")),
            ("a wrong count of a zipmap", 9, blob("02 0161 01 00 31 ff")),
            ("an expiry that overflows", 24, hex("ffffffffffffff7f 01 05 0161 0161")),
            ("an expiry that is no number", 23, listpack("8161 01 8178")),
        ]
        let store = StoreHarness()
        _ = store.send("SET", "k", "kept")
        for (name, type, bytes) in cases {
            let reply = store.send(bytes: restore(Self.payload(type, bytes)))
            #expect(reply == "-ERR Bad data format\r\n", "\(name)")
        }
        #expect(store.send("GET", "k") == "$4\r\nkept\r\n")
    }

    @Test func `vector sets and arrays are refused by name`() {
        let store = StoreHarness()
        let vectors = Self.payload(7, RDBSpecimen.hex("81bde72da2bb1eb400 00"), version: 14)
        #expect(store.send(bytes: restore(vectors)).contains("module type vectorset,"))
        #expect(
            store.send(bytes: restore(Self.payload(28, [0], version: 14))).contains("type array,"))
    }

    @Test func `compressed elements count with their full size`() {
        // One literal byte, and 264 from one byte back.
        let string = RDBSpecimen.hex("c3 05 4109 0061 e0ff00")
        for (type, head, count) in [(1, [3], 3), (4, [1], 2), (18, [1, 1], 1)]
            as [(UInt8, [UInt8], Int)]
        {
            let payload = Self.payload(type, head + Array(repeating: string, count: count).joined())
            #expect(payload.withUnsafeBytes(ValuePayload.uncompressedByteCount) == 265 * count)
        }
    }

    @Test func `a listpack returns what was written, at the edges of each form`() throws {
        let edges: [Int64] = [0, 127, 4_095, 32_767, 8_388_607, 2_147_483_647, .max - 1]
        var numbers: [[UInt8]] = []
        for edge in edges {
            for number in [edge, edge + 1, ~edge, ~(edge + 1)] {
                numbers.append(Array("\(number)".utf8))
            }
        }
        let sizes = [0, 63, 64, 125, 126, 4_095, 4_096, 16_377, 16_378, 16_379]
        let items = numbers + sizes.map { [UInt8](repeating: 0x78, count: $0) }
        var writer = ListpackWriter()
        for item in items { item.withUnsafeBytes { writer.add($0) } }
        let listpack = writer.finish()
        try listpack.withUnsafeBytes { bytes in
            var reader = try Listpack(bytes)
            #expect(try items.map { _ in try reader.next().array() } == items)
            #expect(reader.isAtEnd)
        }
        var node: [UInt8] = [1, 2]
        listpack.withUnsafeBytes { RDBString.append($0, to: &node) }
        let server = try RedisServer(isCluster: false, options: ["--sanitize-dump-payload", "yes"])
        #expect(try server.replies(to: [restore(Self.payload(18, node))]) == Array("+OK\r\n".utf8))
    }

    @Test(arguments: [
        "APPEND k @", "RPUSH k @", "SADD k @", "ZADD k 1 @", "HSET k @ 1", "XADD k * f @",
    ])
    func `a large value comes in small pieces, and is too large for a small limit`(
        command: String
    ) throws {
        let source = StoreHarness()
        let target = StoreHarness()
        let size = command.hasPrefix("APPEND") ? 6_000 : 2_000
        for number in 0..<100 {
            let element = "\(number)" + String(repeating: "x", count: size)
            _ = source.send(command.split(separator: " ").map { $0 == "@" ? element : String($0) })
        }
        let slot = keySlot("k")
        let taken = source.keyspace.withPartition(of: slot) { $0.detach([0x6B], in: slot, now: 0) }
        let value = try #require(taken).value
        let payload = value.payload()
        #expect(try send(piecesOf: payload, to: target) < payload.count / 2)
        #expect(digest(target) == digest(source))
        guard case .object = value else { return }
        let dumped = DumpedKey([0x6B], payload: value.payload(byteLimit: 50_000), expiry: 0)
        let error = target.keyspace.restore(dumped, in: slot, replaces: true, now: 0)
        #expect(error == "ERR " + DumpedKey.tooLarge)
        #expect(digest(target) == digest(source))
    }
}
