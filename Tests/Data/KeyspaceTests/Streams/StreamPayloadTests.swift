import EmberCluster
import Keyspace
import RDBFormat
import RESPCodec
import TestKit
import Testing

/// A stream as a payload, as commands and as a digest.
@Suite struct StreamPayloadTests {
    // Parts of payloads that Redis 7.0.15, Redis 8.8 and Valkey 9.1 have made for these commands:
    //
    //     XADD s 1-1 f a, XADD s 2-0 f 12, XADD s 3-0 g x h y, XADD s 4-0 f z,
    //     XGROUP CREATE s g 0, XREADGROUP GROUP g al COUNT 3 STREAMS s >,
    //     XGROUP CREATECONSUMER s g bo, XDEL s 2-0
    private static let node = """
        01 10 \(id(1, 1)) 404b 4b000000 1d00 0301 0101 0101 816602 0001
        0201 0001 0001 816102 0401   0301 0101 dfff02 0c01 0401
        0001 0201 dfff02 0201 816702 817802 816802 817902 0801   0201 0301 dfff02 817a02 0401 ff
        """
    private static let time = "57fbd9b2a2010000"
    private static let counters = "03 0400 0101 0200 04"
    private static let pending = "03 \(id(1, 1))\(time)01 \(id(2))\(time)01 \(id(3))\(time)01"
    private static let owned = "03 \(id(1, 1)) \(id(2)) \(id(3))"
    private static let consumers = "02 02616c \(time) \(owned) 02626f \(time) 00"
    private static let version2 = "\(node) \(counters) 01 0167 0300 03 \(pending) \(consumers)"
    private static let version3 = """
        \(node) \(counters) 01 0167 0300 03 \(pending)
        02 02616c \(time)\(time) \(owned) 02626f \(time)ffffffffffffffff 00
        """
    private static let producers = "4064 4064 01 027031 01 026931 0400 01 00"
    /// After `XNACK s g FAIL IDS 1 1-1`.
    private static let version5 = """
        \(node) \(counters) 01 0167 0300 03 \(pending)
        02 02616c \(time)\(time) 02 \(id(2)) \(id(3)) 02626f \(time)ffffffffffffffff 00
        01 \(id(1, 1)) \(producers)
        """

    private let ok = "+OK\r\n"
    private let refusal = "-ERR Bad data format\r\n"

    private static func id(_ milliseconds: Int, _ sequence: Int = 0) -> String {
        "000000000000000\(milliseconds)000000000000000\(sequence)"
    }

    private func bytes(_ hex: String) -> [UInt8] {
        let digits = hex.compactMap(\.hexDigitValue)
        return stride(from: 0, to: digits.count, by: 2).map {
            UInt8(digits[$0] << 4 | digits[$0 + 1])
        }
    }

    private func restore(_ value: [UInt8], as type: RDBType, into store: borrowing StoreHarness)
        -> String
    {
        let payload = value.withUnsafeBytes { ValuePayload.payload(of: type, $0, version: 14) }
        let words =
            ["RESTORE", "s", "0"].map { Array($0.utf8) } + [payload, Array("REPLACE".utf8)]
        return store.send(bytes: words)
    }

    private func dump(_ store: borrowing StoreHarness) -> [UInt8] {
        let reply = store.reply(to: [Array("DUMP".utf8), Array("s".utf8)])
        return Array(reply.drop { $0 != 0x0A }.dropFirst().dropLast(2))
    }

    private func digest(_ store: borrowing StoreHarness) -> SlotDigest {
        store.keyspace.digest(of: Array("s".utf8).withUnsafeBytes { keySlot($0) }).digest
    }

    @Test func `every version of the layout is read`() {
        let store = StoreHarness()
        var made = StoreHarness()
        made.now = 0x1a2_b2d9_fb57
        for line in [
            "XADD s 1-1 f a", "XADD s 2-0 f 12", "XADD s 3-0 g x h y", "XADD s 4-0 f z",
            "XGROUP CREATE s g 0", "XREADGROUP GROUP g al COUNT 3 STREAMS s >",
            "XGROUP CREATECONSUMER s g bo", "XDEL s 2-0",
        ] { _ = made.send(line: line) }
        let expected = made.send(line: "XINFO STREAM s FULL")
        for (type, hex) in [
            (RDBType.stream2, Self.version2), (.stream3, Self.version3),
            (.stream4, Self.version3 + Self.producers),
            (.stream5, Self.version3 + "00" + Self.producers),
        ] {
            #expect(restore(bytes(hex), as: type, into: store) == ok)
            // The second version has no active times, so each consumer counts as active.
            #expect((store.send(line: "XINFO STREAM s FULL") == expected) == (type != .stream2))
            #expect(contents(store) == contents(made), "\(type)")
        }
        #expect(restore(bytes(Self.version5), as: .stream5, into: store) == ok)
        #expect(bulks(store.send(line: "XPENDING s g")) == ["1-1", "3-0", "", "1", "al", "2"])

        // Redis 5 and 6 have no counters. The group has read all entries.
        let version1 = "\(Self.node) 03 0400 01 0167 0400 \(Self.pending) \(Self.consumers)"
        #expect(restore(bytes(version1), as: .stream, into: store) == ok)
        #expect(store.send(line: "XRANGE s - +") == made.send(line: "XRANGE s - +"))
        #expect(store.send(line: "XINFO GROUPS s").hasSuffix("read\r\n:3\r\n$3\r\nlag\r\n:0\r\n"))
    }

    @Test(arguments: [
        ("1d00 0301", "1d00 0201"),  // the number of live entries
        ("0301 0101 0101", "0301 0001 0101"),  // of deleted ones
        ("0201 0301 dfff02", "0201 0201 dfff02"),  // an id occurs twice
        ("817a02 0401", "817a02 0501"),  // the number of an entry's items
        (counters, "04 0400 0101 0200 04"),  // the length
        (counters, "03 0300 0101 0200 04"),  // the last id is below an entry
        (counters, "03 0400 0101 0200 02"),  // fewer entries were added than are there
        ("\(id(2))\(time)01", "\(id(1, 1))\(time)01"),  // an entry is pending twice
        (owned, "02 \(id(2)) \(id(3))"),  // it has no owner
        ("02626f \(time) 00", "02626f \(time) 01 \(id(3))"),  // it has two
        ("02626f \(time) 00", "02626f \(time) 01 \(id(4))"),  // an owned entry is not pending
        ("02626f", "02616c"),  // a consumer occurs twice
        ("01 0167 0300 03", "02 0167 0000 00 00 00 0167 0300 03"),  // a group does
        (owned, "81 7fffffffffffffff"),  // a count that no payload can hold
    ])
    func `an inconsistent payload is refused`(part: String, replacement: String) {
        let store = StoreHarness()
        let hex = Self.version2.replacing(part, with: replacement)
        #expect(restore(bytes(hex), as: .stream2, into: store) == refusal)
    }

    @Test func `a damaged payload is refused, or is a stream that works and travels`() throws {
        let store = StoreHarness()
        let valid = bytes(Self.version5)
        var random = SplitMix64(seed: 3)
        var acceptedCount = 0
        for index in valid.indices {
            #expect(restore(Array(valid[..<index]), as: .stream5, into: store) == refusal)
            var damaged = valid
            damaged[index] ^= 1 << random.below(8)
            guard restore(damaged, as: .stream5, into: store) == ok else { continue }
            acceptedCount += 1
            for line in [
                "XADD s * f v", "XREADGROUP GROUP g al STREAMS s s 0 >", "XAUTOCLAIM s g bo 1 -",
                "XGROUP DELCONSUMER s g al", "XTRIM s MINID 3", "XGROUP SETID s g 3 ENTRIESREAD 3",
            ] { _ = store.send(line: line) }
            try expectPiecesRebuild(store)
        }
        #expect(acceptedCount > 50)
    }

    @Test(arguments: [
        ["XGROUP CREATE s g 1 ENTRIESREAD 3", "XREADGROUP GROUP g c STREAMS s >"],
        ["XGROUP CREATE s g $ ENTRIESREAD 3", "XTRIM s MAXLEN 1", "XSETID s 3 ENTRIESADDED 1"],
    ])
    func `no group of a payload has read more than its stream ever had`(lines: [String]) throws {
        let store = StoreHarness()
        for line in ["XADD s 1 f v", "XADD s 2 f v", "XADD s 3 f v"] + lines {
            #expect(store.send(line: line).first != "-")
        }
        func number(_ name: Substring) throws -> Int {
            let value = contents(store).drop { $0 != name }.dropFirst().first
            return try #require(value.flatMap { Int($0.dropFirst()) })
        }
        let added = try number("entries-added")
        #expect(try number("entries-read") > added)
        let words =
            ["RESTORE", "s", "0"].map { Array($0.utf8) } + [dump(store), Array("REPLACE".utf8)]
        #expect(store.send(bytes: words) == ok)
        #expect(try number("entries-read") == added)
    }

    @Test func `a node with very many entries is split, or refused if its names are long`() {
        let store = StoreHarness()
        func payload(nameByteCount: Int) -> [UInt8] {
            var node = ListpackWriter()
            func add(_ numbers: Int64...) { for number in numbers { node.add(number) } }
            func add(textOf count: Int) {
                [UInt8](repeating: 120, count: count).withUnsafeBytes { node.add($0) }
            }
            add(5_000, 0, 1)
            add(textOf: nameByteCount)
            add(0)
            for sequence: Int64 in 1...5_000 {
                add(2, 0, sequence)
                // The large value keeps a copy in proportion to the stream.
                add(textOf: sequence == 5_000 ? 1 << 20 : 0)
                add(4)
            }
            var value = bytes("01 10 \(Self.id(1))")
            node.finish().withUnsafeBytes { RDBString.append($0, to: &value) }
            return value + bytes("5388 01 5388 00")
        }
        #expect(restore(payload(nameByteCount: 1), as: .stream, into: store) == ok)
        #expect(store.send(line: "XINFO STREAM s").contains("tree-keys\r\n:3\r\n"))
        let reply = restore(payload(nameByteCount: 40_000), as: .stream, into: store)
        #expect(reply.hasPrefix("-ERR the stream in the payload cannot be restored"))
    }

    @Test func `commands rebuild what the commands of Redis cannot`() throws {
        let store = StoreHarness()
        for number in 1...600 {
            _ = store.send("XADD", "s", "\(number)", "f\(number % 3 / 2)", "v")
        }
        for line in [
            "XGROUP CREATE s g 0", "XGROUP CREATE s idle $", "XGROUP CREATECONSUMER s g idle",
            "XREADGROUP GROUP g a COUNT 512 STREAMS s >", "XCLAIM s g b 0 7 9 TIME 5",
            "XDEL s 7 600",
        ] { #expect(store.send(line: line).first != "-") }
        try expectPiecesRebuild(store)
        for line in [
            "XTRIM s MAXLEN 0", "XSETID s 0-0 STATE 600 600", "XGROUP DESTROY s g",
            "XGROUP DESTROY s idle",
        ] {
            #expect(store.send(line: line).first != "-")
        }
        try expectPiecesRebuild(store)
    }

    /// The copy has other chunks than the original.
    private func expectPiecesRebuild(_ store: borrowing StoreHarness) throws {
        let copy = StoreHarness(partitionCount: 1)
        var limits = EncodingLimits()
        limits.streamNodeEntries = 7
        copy.keyspace.setEncodingLimits(limits)
        var pieces = try ValuePieces(of: Array("s".utf8), payload: dump(store))
        while let piece = try pieces.next() {
            var parser = RequestParser()
            var reply = ReplyWriter()
            var position = 0
            piece.withUnsafeBytes { input in
                while case .request(let frame, let consumed) = parser.next(
                    UnsafeRawBufferPointer(rebasing: input[position...]))
                {
                    let command = CommandTable.standard.resolve(frame, into: &reply)!
                    let call = KeyspaceCall(command, frame, slot: keySlot(frame[1]), now: 1)
                    copy.keyspace.execute(call, into: &reply)
                    position += consumed
                }
            }
        }
        let found = contents(copy)
        let expected = contents(store)
        #expect(found == expected)
        let digests = (digest(copy), digest(store))
        #expect(digests.0 == digests.1)
    }

    /// Without the three first pairs, two of which count chunks.
    /// Without the active times, which a payload lacks.
    private func contents(_ store: borrowing StoreHarness) -> [Substring] {
        let lines = store.send(line: "XINFO STREAM s FULL COUNT 0").split(separator: "\r\n")
        return zip(lines, lines.dropFirst()).dropFirst(9).filter { $0.0 != "active-time" }.map(\.1)
    }

    @Test func `every part of a stream changes its digest`() {
        var store = StoreHarness()
        var digests: Set<SlotDigest> = []
        for line in [
            "XADD s 1 f v", "XADD s 2 f v", "XSETID s 3", "XSETID s 3 ENTRIESADDED 9",
            "XSETID s 3 MAXDELETEDID 1", "XGROUP CREATE s g 0", "XGROUP SETID s g 1",
            "XGROUP SETID s g 1 ENTRIESREAD 1", "XGROUP CREATECONSUMER s g c",
            "XREADGROUP GROUP g c STREAMS s 0", "XSETID s 1 GROUP g 1 c 5 2-0 1 1",
            "XSETID s 1 GROUP g 1 c 5 2-0 2 1", "XSETID s 1 GROUP g 1 c 5 2-0 2 2",
            "XSETID s 1 GROUP g 1 d 5", "XSETID s 1 GROUP g 1 d 5 2-0 2 2", "XTRIM s MAXLEN 1",
        ] {
            store.now += 1
            _ = store.send(line: line)
            let isNew = digests.insert(digest(store)).inserted
            #expect(isNew, "\(line)")
        }
    }
}
