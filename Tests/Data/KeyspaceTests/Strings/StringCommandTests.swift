import EmberCluster
import Keyspace
import RDBFormat
import RESPCodec
import TestKit
import Testing

/// What the random requests of the grammar do not reach.
@Suite struct StringCommandTests {
    @Test(arguments: [100, 1_000, 100_000])
    func `a string of half the length does not keep the old block`(length: Int) {
        let store = StoreHarness()
        for (key, count) in [("a", length), ("a", length / 2), ("b", length / 2)] {
            _ = store.send("SET", key, String(repeating: "v", count: count))
        }
        #expect(store.send("MEMORY", "USAGE", "a") == store.send("MEMORY", "USAGE", "b"))
    }

    private func expectRepliesOfRedis(to requests: [[String]]) throws {
        let redis = try RedisServer(isCluster: false)
        var store = StoreHarness()
        store.usesOneSlot = true
        for request in requests {
            let expected = try redis.replies(to: [request.map { Array($0.utf8) }])
            #expect(
                store.send(request) == String(decoding: expected, as: UTF8.self),
                "\(request.prefix(6).map { $0.prefix(40) })")
        }
    }

    @Test func `LCS finds the subsequence of Redis, whichever string is longer`() throws {
        var random = SplitMix64(seed: 1)
        var requests: [[String]] = []
        for round in 0..<40 {
            for key in ["a", "b"] {
                let letters = (0..<random.below(200)).map { _ in "\(random.below(2 + round % 8))" }
                requests.append(["SET", key, letters.joined()])
            }
            requests += [["LCS", "a", "b"], ["LCS", "b", "a", "IDX", "WITHMATCHLEN"]]
        }
        requests += [["SETRANGE", "a", "11584", "x"], ["LCS", "a", "a", "LEN"]]
        try expectRepliesOfRedis(to: requests)
    }

    @Test func `bits are found and counted across words`() throws {
        var random = SplitMix64(seed: 2)
        var requests = [["SETBIT", "0", "700", "0"]]
        for _ in 0..<60 {
            requests += [
                ["SETBIT", "0", "\(random.below(700))", "1"], ["BITOP", "NOT", "1", "0"],
            ]
            let range = ["\(random.below(400))", "\(random.below(800))", "BIT"]
            requests += [["BITPOS", "0", "1"] + range, ["BITPOS", "1", "0"] + range]
            requests.append(["BITCOUNT", "1"] + range)
        }
        requests += [["BITOP", "XOR", "2", "0", "1", "0", "1", "1"], ["BITCOUNT", "2"]]
        try expectRepliesOfRedis(to: requests)
    }

    @Test func `fields overflow as in Redis`() throws {
        var requests: [[String]] = []
        for type in ["i1", "u1", "i8", "u8", "i63", "u63", "i64"] {
            for overflow in ["WRAP", "SAT", "FAIL"] {
                let steps = [Int64.max, 1, .min, .min, -1, 200, .min + 127, .min + 128].flatMap {
                    ["INCRBY", type, "5", "\($0)", "SET", type, "5", "\($0)", "GET", type, "5"]
                }
                requests.append(["BITFIELD", "k", "OVERFLOW", overflow] + steps)
            }
        }
        try expectRepliesOfRedis(to: requests)
    }

    @Test func `the key behind the last STORE of SORT must be in the slot`() {
        let store = StoreHarness()
        #expect(store.send(line: "SORT {a} STORE {a}1 STORE {b}").hasPrefix("-CROSSSLOT"))
        #expect(store.send(line: "SORT {a} BY store STORE {b} STORE {a}1") == ":0\r\n")
        #expect(store.send(line: "SORT {a} STORE by STORE {b}").hasPrefix("-CROSSSLOT"))
    }

    @Test(arguments: ["1e400", "1e-400"]) func `SORT refuses a number out of range`(text: String) {
        let store = StoreHarness()
        _ = store.send("RPUSH", "k", "1", text)
        #expect(store.send("SORT", "k").hasPrefix("-ERR One or more scores"))
    }

    @Test(arguments: ["RENAME", "COPY"], [1, 200])
    func `a key and its fields expire under their new name`(command: String, fieldCount: Int) {
        var store = StoreHarness()
        _ = store.send(
            ["HSET", "{k}a", "kept", "v"] + (0..<fieldCount).flatMap { ["f\($0)", "v"] })
        _ = store.send(line: "HPEXPIRE {k}a 100 FIELDS 1 f0")
        _ = store.send(line: "PEXPIRE {k}a 900")
        _ = store.send(command, "{k}a", "{k}b")
        _ = store.send(line: "HSET {k}a f0 again")
        #expect(store.send(line: "PTTL {k}b") == ":900\r\n")
        store.now += 200
        #expect(store.keyspace.expireSome(now: store.now, limit: 9) > 0)
        #expect(store.send(line: "HLEN {k}b") == ":\(fieldCount)\r\n")
        store.checkInvariants()
    }

    @Test func `reads and writes end the idle time of a key, and questions about it do not`() {
        var store = StoreHarness()
        _ = store.send("SET", "k", "v")
        for line in ["EXISTS k", "TYPE k", "TTL k", "EXPIRETIME k", "MEMORY USAGE k"] {
            store.now += 1_000
            _ = store.send(line: line)
        }
        #expect(store.send(line: "OBJECT IDLETIME k") == ":5\r\n")
        for line in ["GET k", "TOUCH k", "APPEND k \(String(repeating: "v", count: 99))"] {
            store.now += 9_000
            _ = store.send(line: line)
            store.now += 2_000
            #expect(store.send(line: "OBJECT IDLETIME k") == ":2\r\n", "\(line)")
        }
        store.now -= 5_000
        #expect(store.send(line: "OBJECT IDLETIME k") == ":0\r\n")

        let payload = Array("v".utf8).withUnsafeBytes { ValuePayload.dump($0) }
        let words = ["RESTORE", "r", "0", "", "IDLETIME", "1000"].map { Array($0.utf8) }
        _ = store.send(bytes: words.map { $0.isEmpty ? payload : $0 })
        #expect(store.send(line: "OBJECT IDLETIME r") == ":1000\r\n")
    }

    @Test func `a key from a primary is idle since its arrival`() throws {
        let primary = StoreHarness()
        let tape = EffectTape()
        primary.keyspace.setSink(tape)
        _ = primary.send("SET", "k", "v")
        for isTickFirst in [true, false] {
            var replica = StoreHarness()
            if isTickFirst { replica.keyspace.tickAccessClock(at: replica.now - 60_000) }
            if isTickFirst { replica.keyspace.tickAccessClock(at: replica.now) }
            var reader = EffectReader()
            _ = try tape.bytes.withUnsafeBytes { try reader.apply($0, to: replica.keyspace) }
            replica.keyspace.tickAccessClock(at: replica.now)
            replica.now += 7_000
            #expect(replica.send(line: "OBJECT IDLETIME k") == ":7\r\n")
        }
    }
}
