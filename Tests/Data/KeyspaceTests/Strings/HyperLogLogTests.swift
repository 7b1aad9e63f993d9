import EmberCluster
import Keyspace
import RESPCodec
import TestKit
import Testing

@Suite struct HyperLogLogTests {
    private func add(_ numbers: Range<Int>, to key: String) -> [String] {
        ["PFADD", key] + numbers.map { "element \($0)" }
    }

    /// The reply as text may lose bytes, so this reads them as numbers.
    private func readAll(_ key: String, byteCount: Int) -> [String] {
        ["BITFIELD_RO", key] + (0..<(byteCount + 7) / 8).flatMap { ["GET", "i64", "#\($0)"] }
    }

    private func apply(_ tape: EffectTape, to replica: borrowing StoreHarness) throws {
        var reader = EffectReader()
        _ = try tape.bytes.withUnsafeBytes { try reader.apply($0, to: replica.keyspace) }
    }

    @Test func `values and counts are those of Redis, from sparse to dense`() throws {
        var requests: [[String]] = []
        for start in stride(from: 0, to: 2_400, by: 400) {
            requests += [add(start..<start + 400, to: "a"), ["PFCOUNT", "a"], ["STRLEN", "a"]]
            if start == 400 { requests += [add(700..<900, to: "b"), ["PFMERGE", "b", "a"]] }
            requests.append(readAll("a", byteCount: 3_000))
        }
        requests += [
            readAll("b", byteCount: 3_000), ["PFCOUNT", "a", "b"], ["PFMERGE", "b", "a"],
        ]
        requests += [
            add(5_000..<9_000, to: "b"), ["PFCOUNT", "b"], readAll("b", byteCount: 12_304),
        ]
        let redis = try RedisServer(isCluster: false)
        var store = StoreHarness()
        store.usesOneSlot = true
        for request in requests {
            let expected = try redis.replies(to: [request.map { Array($0.utf8) }])
            let isEqual = store.send(request) == String(decoding: expected, as: UTF8.self)
            #expect(isEqual, "\(request.prefix(3))")
        }
        #expect(store.send("PFDEBUG", "ENCODING", "a") == "+dense\r\n")
        #expect(store.send("PFSELFTEST") == "+OK\r\n")
    }

    @Test(arguments: [(100, 3_000), (3_000, 100), (9_000, 100)])
    func `a replica with another limit gets the same bytes`(own: Int, other: Int) throws {
        let primary = StoreHarness()
        let replica = StoreHarness()
        let tape = EffectTape()
        var limits = EncodingLimits()
        limits.hllSparseBytes = own
        primary.keyspace.setEncodingLimits(limits)
        limits.hllSparseBytes = other
        replica.keyspace.setEncodingLimits(limits)
        primary.keyspace.setSink(tape)
        _ = primary.send(add(0..<100, to: "k"))
        _ = primary.send("PFCOUNT", "k")
        try apply(tape, to: replica)
        #expect(
            primary.send(line: "PFDEBUG ENCODING k") == (own == 100 ? "+dense\r\n" : "+sparse\r\n"))
        let read = readAll("k", byteCount: 400)
        #expect(primary.send(read) == replica.send(read))
    }

    @Test func `only a store that takes writes keeps the count`() {
        let store = StoreHarness()
        _ = store.send("PFADD", "k", "a", "b")
        for (role, isStale) in [(StoreRole.replica, 1), (.quiesced, 1), (.primary, 0)] {
            store.keyspace.take(role)
            #expect(store.send("PFCOUNT", "k") == ":2\r\n")
            #expect(store.send("GETBIT", "k", "120") == ":\(isStale)\r\n")
        }
    }

    @Test func `a corrupt value is refused or changed, but never half changed`() {
        var random = SplitMix64(seed: 3)
        let store = StoreHarness()
        // With a sink, the store checks that exactly the changes are propagated.
        store.keyspace.setSink(EffectTape())
        _ = store.send(add(0..<8, to: "{k}good"))
        var refusals = 0
        for round in 0..<60 {
            _ = store.send("COPY", "{k}good", "k", "REPLACE")
            _ = store.send(
                "BITFIELD", "k", "SET", "u8", "#\(16 + random.below(27))", "\(round * 4)")
            let commands = [add(8..<40, to: "k"), ["PFMERGE", "k"], ["PFDEBUG", "TODENSE", "k"]]
            let before = store.send(readAll("k", byteCount: 64))
            guard store.send(commands[round % 3]).hasPrefix("-INVALIDOBJ") else { continue }
            refusals += 1
            #expect(store.send(readAll("k", byteCount: 64)) == before)
            #expect(store.send("PFCOUNT", "k").hasPrefix("-INVALIDOBJ"))
        }
        #expect(refusals > 20)
    }

    @Test func `registers that no elements can give have a count too`() {
        let store = StoreHarness()
        let header = Array("HYLL".utf8) + [0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0x80]
        let value = header + [UInt8](repeating: 0xFF, count: 12_288)
        _ = store.send(bytes: [Array("SET".utf8), Array("k".utf8), value])
        #expect(store.send("PFCOUNT", "k") == ":\(Int64.min)\r\n")
    }
}
