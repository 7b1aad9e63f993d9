import EmberCluster
import Keyspace
import RDBFormat
import TestKit
import Testing

@Suite struct PayloadTests {
    /// What redis-server 7.0.15 answers to DUMP.
    private static let recorded: [(value: String, payload: [UInt8])] = [
        (
            "",
            [
                0x00, 0x00, 0x0A, 0x00, 0x5D, 0x9B, 0x5C, 0x40, 0x0F, 0x7F, 0xA2, 0xDA,
            ]
        ),
        (
            "a",
            [
                0x00, 0x01, 0x61, 0x0A, 0x00, 0xBF, 0xFE, 0xEF, 0x9B, 0x8F, 0x36, 0x7D, 0xB4,
            ]
        ),
        (
            "0",
            [
                0x00, 0xC0, 0x00, 0x0A, 0x00, 0x98, 0x40, 0xA7, 0x78, 0xF8, 0x50, 0x03, 0x08,
            ]
        ),
        (
            "12",
            [
                0x00, 0xC0, 0x0C, 0x0A, 0x00, 0x3C, 0x2A, 0xF8, 0x51, 0x5C, 0x04, 0xBC, 0xD5,
            ]
        ),
        (
            "128",
            [
                0x00, 0xC1, 0x80, 0x00, 0x0A, 0x00, 0xEB, 0x7A, 0xB3, 0xB5, 0x10, 0xCF, 0x4B, 0x65,
            ]
        ),
        (
            "-129",
            [
                0x00, 0xC1, 0x7F, 0xFF, 0x0A, 0x00, 0x17, 0x60, 0x82, 0x28, 0x54, 0x80, 0x84, 0x80,
            ]
        ),
        (
            "70000",
            [
                0x00, 0xC2, 0x70, 0x11, 0x01, 0x00, 0x0A, 0x00, 0x01, 0xA4, 0x08, 0xFE, 0x95, 0x30,
                0x95, 0xA5,
            ]
        ),
        (
            "2147483648",
            [
                0x00, 0x0A, 0x32, 0x31, 0x34, 0x37, 0x34, 0x38, 0x33, 0x36, 0x34, 0x38, 0x0A, 0x00,
                0xE7, 0xB1, 0x29, 0xA3, 0x4C, 0x1D, 0x76, 0xEE,
            ]
        ),
        (
            "0012",
            [
                0x00, 0x04, 0x30, 0x30, 0x31, 0x32, 0x0A, 0x00, 0xCB, 0x37, 0xF6, 0x0B, 0xCB, 0x11,
                0x08, 0x5D,
            ]
        ),
        (
            "-0",
            [
                0x00, 0x02, 0x2D, 0x30, 0x0A, 0x00, 0xD5, 0x41, 0x1F, 0xD9, 0xD6, 0xD0, 0x50, 0xCC,
            ]
        ),
        (
            "12345678901",
            [
                0x00, 0x0B, 0x31, 0x32, 0x33, 0x34, 0x35, 0x36, 0x37, 0x38, 0x39, 0x30, 0x31, 0x0A,
                0x00, 0x30, 0x4E, 0x52, 0xD7, 0x27, 0x17, 0x65, 0x10,
            ]
        ),
        (
            "hello world, twenty!",
            [
                0x00, 0x14, 0x68, 0x65, 0x6C, 0x6C, 0x6F, 0x20, 0x77, 0x6F, 0x72, 0x6C, 0x64, 0x2C,
                0x20, 0x74, 0x77, 0x65, 0x6E, 0x74, 0x79, 0x21, 0x0A, 0x00, 0x91, 0xF5, 0x26, 0x67,
                0xD3, 0xDB, 0xD5, 0xFB,
            ]
        ),
        (
            "abababababababababababababababababababababababababababababababababababababababab",
            [
                0x00, 0xC3, 0x0A, 0x40, 0x50, 0x02, 0x61, 0x62, 0x61, 0xE0, 0x42, 0x01, 0x01, 0x61,
                0x62, 0x0A, 0x00, 0x94, 0x9D, 0x5F, 0x0E, 0xB1, 0xDE, 0xA4, 0x45,
            ]
        ),
    ]

    @Test func `the checksum is the one of Redis`() {
        let digits = Array("123456789".utf8)
        #expect(digits.withUnsafeBytes { CRC64(of: $0).value } == 0xE9C6_D914_C4B8_D9CA)
        let long = (0..<1_000).map { UInt8(truncatingIfNeeded: $0 * 31) }
        for cut in [0, 1, 7, 8, 9, 500, 1_000] {
            var parts = CRC64()
            long[..<cut].withUnsafeBytes { parts.update(with: $0) }
            long[cut...].withUnsafeBytes { parts.update(with: $0) }
            #expect(parts.value == long.withUnsafeBytes { CRC64(of: $0).value }, "cut at \(cut)")
        }
    }

    @Test(arguments: recorded.indices)
    func `a payload of Redis gives the value back`(index: Int) throws {
        let (value, payload) = Self.recorded[index]
        #expect(try string(in: payload) == Array(value.utf8))
    }

    /// Redis compresses what is longer than 20 bytes; we do not.
    @Test(arguments: recorded.indices.filter { recorded[$0].value.utf8.count <= 20 })
    func `a short value has the payload that Redis gives it`(index: Int) {
        let (value, payload) = Self.recorded[index]
        #expect(Array(value.utf8).withUnsafeBytes { ValuePayload.dump($0) } == payload)
    }

    @Test func `values of any length come back`() throws {
        for count in [0, 1, 11, 12, 63, 64, 16_383, 16_384, 70_000] {
            let value = (0..<count).map { UInt8(truncatingIfNeeded: $0) }
            #expect(try string(in: value.withUnsafeBytes { ValuePayload.dump($0) }) == value)
        }
    }

    @Test func `every damaged byte is noticed`() {
        for (_, payload) in Self.recorded {
            for index in payload.indices {
                var damaged = payload
                damaged[index] ^= 0x10
                #expect(throws: ValuePayloadError.self) { try string(in: damaged) }
                #expect(throws: ValuePayloadError.self) { try string(in: Array(payload[..<index])) }
            }
        }
    }

    @Test func `a value that passes its checksum may be nonsense all the same`() {
        let bodies: [[UInt8]] = [
            [], [0], [0, 5, 1], [0, 0x81, 0xFF, 0, 0, 0, 0, 0, 0, 0], [0, 0xC4], [0, 1, 2, 3],
            [0, 0xC3, 2, 5, 0xE0, 0], [0, 0xC3, 3, 40, 0x20, 9, 9], [0, 0xC3, 1, 0x80], [99, 0],
        ]
        for body in bodies {
            #expect(throws: ValuePayloadError.badFormat, "\(body)") { try string(in: sealed(body)) }
        }
        #expect(throws: ValuePayloadError.unsupportedType(.array)) {
            try string(in: sealed([28, 0]))
        }
    }

    @Test func `RESTORE takes the newest versions, and names their new types`() {
        let store = StoreHarness()
        func restore(_ body: [UInt8], version: UInt16) -> String {
            var payload = body
            ValuePayload.seal(&payload, version)
            let words = ["RESTORE", "k", "0"].map { Array($0.utf8) }
            return store.send(bytes: words + [payload, Array("REPLACE".utf8)])
        }
        for version: UInt16 in [15, 81] {
            #expect(restore([0, 1, 0x61], version: version) == "+OK\r\n")
            #expect(restore([0, 1, 0x61], version: version + 1).contains("version or checksum"))
        }
        // A hash with one field that does not expire, in the layout of Valkey.
        let hash: [UInt8] = [22, 1, 1, 0x66, 1, 0x76] + [UInt8](repeating: 0xFF, count: 8)
        #expect(restore(hash, version: 81) == "+OK\r\n")
        #expect(restore([31, 0], version: 15).contains("template hash (Redis 8.10)"))
        #expect(restore([23, 0], version: 81).contains("path hash (Valkey 9.2)"))
        #expect(store.send("HGET", "k", "f") == "$1\r\nv\r\n")
    }

    @Test(arguments: [15, 81] as [UInt16])
    func `function dumps of the newest versions are read`(version: UInt16) throws {
        var payload: [UInt8] = [0xF5, 1, 0x61]
        ValuePayload.seal(&payload, version)
        #expect(try payload.withUnsafeBytes { try FunctionPayload.sources(in: $0) } == [[0x61]])
    }

    @Test func `RESTORE puts back what DUMP has taken, with the time that it is given`() {
        let store = StoreHarness()
        _ = store.send("SET", "a", "12")
        let payload = Array("12".utf8).withUnsafeBytes { ValuePayload.dump($0) }
        func restore(_ key: String, _ time: String, _ options: String...) -> String {
            store.send(
                bytes: [Array("RESTORE".utf8), Array(key.utf8), Array(time.utf8), payload]
                    + options.map { Array($0.utf8) })
        }
        #expect(restore("a", "0") == "-BUSYKEY Target key name already exists.\r\n")
        #expect(restore("b", "1000") == "+OK\r\n")
        #expect(store.send("PTTL", "b") == ":1000\r\n")
        #expect(restore("b", "0", "replace") == "+OK\r\n")
        #expect(store.send("PTTL", "b") == ":-1\r\n")
        #expect(restore("b", "5", "REPLACE", "ABSTTL") == "+OK\r\n")
        #expect(store.send("EXISTS", "b") == ":0\r\n")
        #expect(restore("b", "\(store.now)", "ABSTTL") == "+OK\r\n")
        #expect(store.send("EXISTS", "b") == ":0\r\n")
        #expect(restore("c", "-1") == "-ERR Invalid TTL value, must be >= 0\r\n")
        #expect(restore("c", "0", "IDLETIME", "1", "FREQ", "3") == "-ERR syntax error\r\n")
        #expect(restore("c", "0", "FREQ", "300").hasPrefix("-ERR Invalid FREQ value"))
        #expect(store.send("RESTORE", "c", "0", "x").hasPrefix("-ERR DUMP payload version"))
    }

    @Test func `random strings go to redis-server and come back`() throws {
        let redis = try RedisServer(isCluster: false)
        let store = StoreHarness()
        var generator = SplitMix64(seed: 0xD09)
        for _ in 0..<300 {
            let value = randomValue(&generator)
            let key = Array("k".utf8)
            _ = store.send(bytes: [Array("SET".utf8), key, value])
            let own = value.withUnsafeBytes { ValuePayload.dump($0) }
            let replies = try redis.replies(to: [
                [Array("RESTORE".utf8), key, [0x30], own, Array("REPLACE".utf8)],
                [Array("GET".utf8), key],
            ])
            #expect(replies == Array("+OK\r\n$\(value.count)\r\n".utf8) + value + [0x0D, 0x0A])
            let dumped = try redis.replies(to: [[Array("DUMP".utf8), key]])
            let payload = Array(dumped[(dumped.firstIndex(of: 0x0A)! + 1)...].dropLast(2))
            #expect(try string(in: payload) == value)
        }
    }

    /// Digits, bytes of all kinds, and repetitions, which Redis compresses.
    private func randomValue(_ generator: inout SplitMix64) -> [UInt8] {
        switch generator.below(3) {
        case 0:
            return Array(
                "\(Int64(truncatingIfNeeded: generator.next() >> (generator.next() % 64)))".utf8)
        case 1: return (0..<generator.below(300)).map { _ in UInt8(generator.below(256)) }
        default:
            let part = (0...generator.below(9)).map { _ in UInt8(generator.below(256)) }
            return Array(repeatElement(part, count: generator.below(2_000)).joined())
        }
    }

    private func string(in payload: [UInt8]) throws -> [UInt8] {
        try payload.withUnsafeBytes { try ValuePayload.value(in: $0).bytes }
    }

    /// A payload with a right checksum around any body.
    private func sealed(_ body: [UInt8]) -> [UInt8] {
        let bytes = body + [10, 0]
        let checksum = bytes.withUnsafeBytes { CRC64(of: $0).value }
        return bytes + withUnsafeBytes(of: checksum.littleEndian, Array.init)
    }
}
