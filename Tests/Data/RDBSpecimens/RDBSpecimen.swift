/// One value in one of the encodings that servers write, for tests and fuzzers.
package struct RDBSpecimen: Sendable, CustomStringConvertible {
    /// The name of the encoding.
    package let description: String
    package let type: UInt8
    package let version: UInt16
    /// The value, without its type.
    package let bytes: [UInt8]
    /// Commands that make the same value in the key `k`.
    package let commands: [String]

    init(
        _ name: String, type: UInt8, version: UInt16 = 9, _ parts: [UInt8]...,
        is commands: String...
    ) {
        description = name
        self.type = type
        self.version = version
        bytes = Array(parts.joined())
        self.commands = commands
    }
}

extension RDBSpecimen {
    private static let long = String(repeating: "x", count: 300)
    /// A number of each width.
    private static let numbers = "7 -100 1000 -70000 20000000 -5000000000"
    private static let year2100 = "00d8c32cbb030000"
    private static let expiringFields = "HPEXPIREAT k 4102444800000 FIELDS 1 a"

    package static let lists = [
        RDBSpecimen(
            "list", type: 1, [3], string("a"), hex("c1 3930 c3 04 09 0061c000"),
            is: "RPUSH k a 12345 aaaaaaaaa"),
        RDBSpecimen(
            "ziplist", type: 10, ziplist([string("a"), string(long)] + ziplistNumbers),
            is: "RPUSH k a \(long) \(numbers)"),
        RDBSpecimen(
            "quicklist", type: 14, [3], ziplist([string("a"), string("a")]), ziplist([]),
            ziplist([string("b")]), is: "RPUSH k a a b"),
        RDBSpecimen(
            "quicklist 2", type: 18, version: 10, [2, 1], string("plain"), [2],
            listpack("07 df9c c3e8 f290eefe f3002d3101 f4000efad5feffffff f1204e 8161"),
            is: "RPUSH k plain \(numbers) 20000 a"),
    ]

    package static let sets = [
        RDBSpecimen("set", type: 2, [2], string(""), hex("c0 ff"), is: "SADD k \"\" -1"),
        RDBSpecimen(
            "intset of 16 bits", type: 11, blob(hex("02000000 02000000 feff 0500")),
            is: "SADD k -2 5"),
        RDBSpecimen(
            "intset of 32 bits", type: 11, blob(hex("04000000 01000000 90eefeff")),
            is: "SADD k -70000"),
        RDBSpecimen(
            "intset of 64 bits", type: 11, blob(hex("08000000 01000000 0000000000000080")),
            is: "SADD k -9223372036854775808"),
        RDBSpecimen(
            "listpack of a set", type: 20, version: 11, listpack("8161 07"), is: "SADD k a 7"),
    ]

    package static let sortedSets = [
        RDBSpecimen(
            "sorted set", type: 3, [3], string("a"), string("1.5"), string("b"), [254], string("c"),
            [255], is: "ZADD k 1.5 a inf b -inf c"),
        RDBSpecimen(
            "sorted set 2", type: 5, [2], string("a"), hex("000000000000f83f"), string(long),
            hex("000000000000f0ff"), is: "ZADD k 1.5 a -inf \(long)"),
        RDBSpecimen(
            "ziplist of a sorted set", type: 12,
            ziplist([
                string("a"), string("1.5"), string("b"), hex("f8"), string("c"), string("inf"),
            ]),
            is: "ZADD k 1.5 a 7 b inf c"),
        RDBSpecimen(
            "listpack of a sorted set", type: 17, version: 10, listpack("8161 83312e35 05 07"),
            is: "ZADD k 1.5 a 7 5"),
    ]

    /// Those of the types 24, 25 and 22 of Valkey are recorded from Redis 8.8 and Valkey 9.1.
    package static let hashes = [
        RDBSpecimen(
            "hash", type: 4, [2], string("a"), hex("c0 01"), string("b"), string(long),
            is: "HSET k a 1 b \(long)"),
        RDBSpecimen(
            "zipmap", type: 9,
            blob(hex("02 0161 01 02 31 0000 0162 fe2c010000 00") + long.utf8 + [0xFF]),
            is: "HSET k a 1 b \(long)"),
        RDBSpecimen(
            "ziplist of a hash", type: 13,
            ziplist([string("a"), hex("f2"), hex("f8"), string("x")]),
            is: "HSET k a 1 7 x"),
        RDBSpecimen(
            "listpack of a hash", type: 16, version: 10, listpack("8161 01 8162 8178"),
            is: "HSET k a 1 b x"),
        RDBSpecimen(
            "expiring fields of Redis 7.4-rc", type: 22, version: 12,
            hex("02 81000003bb2cc3d800 0161 c001 00 0162 0178"), is: "HSET k a 1 b x",
            expiringFields),
        RDBSpecimen(
            "expiring listpack of Redis 7.4-rc", type: 23, version: 12,
            listpack("8161 01 f4\(year2100) 8162 8178 00"), is: "HSET k a 1 b x", expiringFields),
        RDBSpecimen(
            "expiring fields of Redis", type: 24, version: 14,
            hex("\(year2100) 03 06 0162 0178 00 0163 0179 01 0161 c001"), is: "HSET k a 1 b x c y",
            expiringFields, "HPEXPIREAT k 4102444800005 FIELDS 1 b"),
        RDBSpecimen(
            "expiring listpack of Redis", type: 25, version: 14,
            hex("\(year2100) 1e 1e000000 0600 816102 0101 f4\(year2100)09 816202 817802 0001 ff"),
            is: "HSET k a 1 b x", expiringFields),
        RDBSpecimen(
            "expiring fields of Valkey", type: 22, version: 80,
            hex("02 0161 c001 \(year2100) 0162 0178 ffffffffffffffff"), is: "HSET k a 1 b x",
            expiringFields),
    ]

    /// Two entries, and a group whose consumer has read the first. No commands give their times.
    package static let streams: [RDBSpecimen] = {
        let id = hex("0000000000000001 0000000000000001")
        let node = listpack("02 00 01 8166 00 02 00 00 8176 04 00 01 00 01 8167 8177 06")
        let entries = [[1], blob(id), node, [2, 2, 1]].flatMap(\.self)
        let time = hex("0068e5cf8b010000")
        let counters: [UInt8] = [1, 1, 0, 0, 2]
        let name: [UInt8] = [1, 1, 0x67, 1, 1]
        let pending = [[1], id, time, [1, 1], string("c"), time].flatMap(\.self)
        let third = [entries, counters, name, [1], pending, time, [1], id].flatMap(\.self)
        let producers = hex("4064 4064 00 00 00")
        return [
            RDBSpecimen("stream", type: 15, entries, name, pending, [1], id, is: ""),
            RDBSpecimen(
                "stream 2", type: 19, version: 10, entries, counters, name, [1], pending, [1], id,
                is: ""),
            RDBSpecimen("stream 3", type: 21, version: 11, third, is: ""),
            RDBSpecimen("stream 4", type: 26, version: 13, third, producers, is: ""),
            RDBSpecimen("stream 5", type: 27, version: 14, third, [0], producers, is: ""),
        ]
    }()
}

// MARK: Layouts

extension RDBSpecimen {
    private static let ziplistNumbers = "f8 fe9c c0e803 f090eefe d0002d3101 e0000efad5feffffff"
        .split(separator: " ").map { hex(String($0)) }

    /// Blanks are ignored.
    package static func hex(_ text: String) -> [UInt8] {
        let digits = text.compactMap(\.hexDigitValue)
        return stride(from: 0, to: digits.count, by: 2).map {
            UInt8(digits[$0] << 4 | digits[$0 + 1])
        }
    }

    /// A string of a file, of up to 16,383 bytes.
    package static func blob(_ bytes: [UInt8]) -> [UInt8] {
        let high = UInt8(bytes.count >> 8)
        let low = UInt8(bytes.count & 0xFF)
        return (bytes.count < 64 ? [low] : [0x40 | high, low]) + bytes
    }

    private static func string(_ text: String) -> [UInt8] { blob(Array(text.utf8)) }

    private static func number(_ value: Int, byteCount: Int) -> [UInt8] {
        (0..<byteCount).map { UInt8(truncatingIfNeeded: value >> (8 * $0)) }
    }

    package static func ziplist(_ items: [[UInt8]]) -> [UInt8] {
        var body: [UInt8] = []
        var previous = 0
        for item in items {
            let size = previous < 254 ? [UInt8(previous)] : [254] + number(previous, byteCount: 4)
            body += size + item
            previous = size.count + item.count
        }
        let head =
            number(body.count + 11, byteCount: 4) + number(body.count + 10 - previous, byteCount: 4)
        return blob(head + number(items.count, byteCount: 2) + body + [0xFF])
    }

    /// - Parameter items: Short ones without their sizes, with blanks between them.
    package static func listpack(_ items: String) -> [UInt8] {
        let items = items.split(separator: " ").map { hex(String($0)) }
        let body = items.flatMap { $0 + [UInt8($0.count)] }
        let head = number(body.count + 7, byteCount: 4) + number(items.count, byteCount: 2)
        return blob(head + body + [0xFF])
    }
}
