import EmberCluster
import Testing

@testable import Keyspace

/// The loops over bitmaps and registers, beside versions that take one bit at a time.
@Suite struct BitLoopTests {
    private static let lengths = [1, 7, 8, 9, 31, 33, 127, 129, 255, 257, 263, 511, 1_031]

    private func bytes(_ count: Int, _ random: inout SplitMix64) -> [UInt8] {
        (0..<count).map { _ in .random(in: 0...255, using: &random) }
    }

    private func call(_ store: borrowing StoreHarness, _ words: [String], _ value: [UInt8]) {
        _ = store.reply(to: words.map { Array($0.utf8) } + [value])
    }

    private func get(_ store: borrowing StoreHarness, _ key: String) -> [UInt8] {
        let reply = store.reply(to: [Array("GET".utf8), Array(key.utf8)])
        return Array(reply.drop { $0 != 0x0A }.dropFirst().dropLast(2))
    }

    /// A value lies behind its key, so the length of the key changes its alignment.
    @Test(arguments: lengths)
    func `ones are counted and found in any range at any alignment`(length: Int) {
        var random = SplitMix64(seed: UInt64(length))
        let store = StoreHarness()
        for keyLength in 1...9 {
            let key = String(repeating: "k", count: keyLength)
            var value = bytes(length, &random)
            if keyLength % 3 > 0 {
                value = Array(repeating: keyLength % 3 == 1 ? 0 : 255, count: length)
                value[.random(in: 0..<length, using: &random)] ^= 8
            }
            call(store, ["SET", key], value)
            let bits = value.flatMap { byte in (0..<8).map { Int(byte >> (7 - $0) & 1) } }
            let start = Int.random(in: bits.indices, using: &random)
            for range in [0...bits.count - 1, start / 8...start, start...bits.count - 1] {
                let ends = ["\(range.lowerBound)", "\(range.upperBound)", "BIT"]
                #expect(store.send(["BITCOUNT", key] + ends) == ":\(bits[range].reduce(0, +))\r\n")
                for bit in 0...1 {
                    let expected = bits[range].firstIndex(of: bit) ?? -1
                    #expect(store.send(["BITPOS", key, "\(bit)"] + ends) == ":\(expected)\r\n")
                }
            }
        }
    }

    @Test(arguments: ["AND", "OR", "XOR", "NOT"])
    func `sources of any length are combined, also into one of them`(operation: String) {
        var random = SplitMix64(seed: 1)
        var store = StoreHarness()
        store.usesOneSlot = true
        let keys = ["a", "bb", "cccc", "missing"]
        for round in 0..<40 {
            var values = ["missing": [UInt8]()]
            for key in keys.dropLast() {
                values[key] = bytes(Self.lengths.randomElement(using: &random)!, &random)
                call(store, ["SET", key], values[key]!)
            }
            let names = (0...(operation == "NOT" ? 0 : round % 4)).map { _ in
                keys.randomElement(using: &random)!
            }
            let sources = names.map { values[$0]! }
            let expected = (0..<sources.map(\.count).max()!).map { index -> UInt8 in
                let column = sources.map { index < $0.count ? $0[index] : 0 }
                switch operation {
                case "AND": return column.reduce(255, &)
                case "OR": return column.reduce(0, |)
                case "XOR": return column.reduce(0, ^)
                default: return ~column[0]
                }
            }
            #expect(store.send(["BITOP", operation, "a"] + names) == ":\(expected.count)\r\n")
            #expect(get(store, "a") == expected, "\(names)")
        }
        store.checkInvariants()
    }

    @Test(arguments: 0..<3)
    func `dense registers are merged, counted and packed at any alignment`(offset: Int) {
        var random = SplitMix64(seed: UInt64(offset))
        var registers = HyperLogLogRegisters()
        var expected = [UInt8](repeating: 0, count: HyperLogLog.registerCount)
        let header = Array("HYLL".utf8) + [UInt8](repeating: 0, count: 12)
        func values(in dense: [UInt8]) -> [UInt8] {
            (0..<HyperLogLog.registerCount).map { index in
                let pair = [dense[index * 6 / 8], dense[min(index * 6 / 8 + 1, dense.count - 1)]]
                return UInt8((Int(pair[0]) | Int(pair[1]) << 8) >> (index * 6 % 8) & 63)
            }
        }
        for _ in 0..<2 {
            let dense = bytes(HyperLogLog.denseByteCount - header.count, &random)
            expected = zip(expected, values(in: dense)).map { max($0, $1) }
            let isMerged = (bytes(offset, &random) + header + dense).withUnsafeBytes {
                registers.merge(HyperLogLog(UnsafeRawBufferPointer(rebasing: $0[offset...]))!)
            }
            #expect(isMerged)
        }
        let packed = registers.denseBytes(header: header[...])
        #expect(values(in: Array(packed.dropFirst(header.count))) == expected)
        var histogram = [Int](repeating: 0, count: 64)
        for value in expected { histogram[Int(value)] += 1 }
        #expect(registers.count() == HyperLogLog.estimate(histogram))
    }

    @Test func `the runs in any eight bytes add up to those that are read one by one`() {
        var random = SplitMix64(seed: 1)
        var summed = 0
        for _ in 0..<2_000 {
            bytes(8, &random).withUnsafeBytes { bytes in
                let word = bytes.loadUnaligned(as: UInt64.self).littleEndian
                guard let sum = SparseRun.sum(inWord: word) else { return }
                var count = 0
                var offset = 0
                while let run = SparseRun(bytes, at: offset) {
                    count += run.count
                    offset += run.byteCount
                }
                #expect(sum.count == count && sum.byteCount == offset, "\(Array(bytes))")
                summed += 1
            }
        }
        #expect(summed > 1_500)
    }

    /// A new editor searches from the start, and an old one from its last position.
    @Test(arguments: [40, 300, 16_384])
    func `an editor that resumes its search writes the same bytes`(span: Int) throws {
        var random = SplitMix64(seed: UInt64(span))
        var editor = try HyperLogLogEditor(nil, sparseByteLimit: 3_000)
        var expected = HyperLogLog.empty
        let indices = (0..<200).map { _ in Int.random(in: 0..<span, using: &random) }
        for index in indices[..<80] + indices[80...].sorted() {
            let value = UInt8.random(in: 1...2, using: &random)
            var fresh = try expected.withUnsafeBytes {
                try HyperLogLogEditor(HyperLogLog($0), sparseByteLimit: 3_000)
            }
            try fresh.raise(.init(index: index, value: value))
            try editor.raise(.init(index: index, value: value))
            expected = fresh.bytes
        }
        #expect(editor.bytes == expected)
    }
}
