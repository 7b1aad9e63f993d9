import EmberCluster
import Keyspace
import RESPCodec
import Testing

/// What the comparison with `redis-server` cannot see: order, chance, cursors and encodings.
@Suite struct HashAndSetTests {
    private func store(members: [String]) -> StoreHarness {
        var store = StoreHarness()
        store.usesOneSlot = true
        _ = store.send(["SADD", "s"] + members)
        _ = store.send(["HSET", "h"] + members.flatMap { [$0, "v\($0)"] })
        return store
    }

    /// Integers, packed strings, and a table.
    private static let memberLists = [
        (0..<30).map { "\($0)" }, (0..<30).map { "m\($0)" }, (0..<600).map { "m\($0)" },
    ]

    @Test func `integers ascend, and fields keep the order in which they came`() {
        let members = ["5", "-40000", "\(Int64.max)", "0", "\(Int64.min)", "70000"]
        let store = store(members: members)
        let ascending = members.sorted { Int64($0)! < Int64($1)! }
        #expect(bulks(store.send("SMEMBERS", "s")) == ascending)
        #expect(bulks(store.send("SUNION", "s", "missing")) == ascending)
        _ = store.send("HSET", "h", "0", "a longer value")
        #expect(bulks(store.send("HKEYS", "h")) == members)
    }

    @Test func `values change their encoding at the limits of Redis`() {
        let store = store(members: (0..<512).map { "\($0)" })
        _ = store.send("SADD", "strings", "1", "01")
        _ = store.send("HSET", "long", "a", String(repeating: "x", count: 65))
        let before = ["s", "h", "strings", "long"].flatMap {
            bulks(store.send("OBJECT", "ENCODING", $0))
        }
        #expect(before == ["intset", "listpack", "listpack", "hashtable"])
        _ = store.send("SADD", "s", "512")
        _ = store.send("HSET", "h", "512", "v")
        let after = ["s", "h"].flatMap { bulks(store.send("OBJECT", "ENCODING", $0)) }
        #expect(after == ["hashtable", "hashtable"])
    }

    @Test(arguments: memberLists)
    func `random elements are members, and differ if the count is positive`(members: [String]) {
        let store = store(members: members)
        for count in [1, 7, 25, 1_000] {
            let drawn = bulks(store.send("SRANDMEMBER", "s", "\(count)"))
            #expect(Set(drawn).intersection(members).count == min(count, members.count))
            let pairs = bulks(store.send("HRANDFIELD", "h", "\(count)", "WITHVALUES"))
            let names = stride(from: 0, to: pairs.count, by: 2).map { pairs[$0] }
            #expect(Set(names).count == drawn.count)
            #expect(pairs == names.flatMap { [$0, "v\($0)"] })
        }
        let repeated = Set(bulks(store.send("SRANDMEMBER", "s", "-400")))
        #expect(repeated.isSubset(of: members) && repeated.count >= 30)
        let popped = [["SPOP", "s"], ["SPOP", "s", "20"], ["SPOP", "s", "999"]]
            .flatMap { bulks(store.send($0)) }
        #expect(popped.sorted() == members.sorted())
    }

    @Test(arguments: [["SRANDMEMBER", "s"], ["HRANDFIELD", "h"]])
    func `a huge negative count ends when the reply is full`(words: [String]) {
        let store = store(members: ["a"])
        var reply = ReplyWriter()
        reply.byteLimit = 1_000
        withCommandFrame((words + ["-1000000"]).map { Array($0.utf8) }) { frame in
            let id = CommandTable.standard.resolve(frame, into: &reply)!
            store.keyspace.execute(
                KeyspaceCall(id, frame, slot: HashSlot(0)!, now: 0), into: &reply)
        }
        let hasOverflowed = reply.hasOverflowed
        #expect(hasOverflowed)
    }

    @Test(arguments: [["SSCAN", "s"], ["HSCAN", "h"]])
    func `a scan of a large value goes in steps`(words: [String]) {
        let members = Self.memberLists[2]
        let store = store(members: members)
        var cursor = "0"
        var found: [String] = []
        repeat {
            let reply = bulks(store.send(words + [cursor, "COUNT", "20"]))
            #expect(reply.count < 100)
            cursor = reply[0]
            found += reply.filter { $0.hasPrefix("m") }
        } while cursor != "0"
        #expect(found.sorted() == members.sorted())
    }

    @Test func `a pop of many long members propagates commands of a bounded size`() {
        let store = store(members: (0..<9).map { "\($0)" + String(repeating: "x", count: 100_000) })
        let tape = EffectTape()
        store.keyspace.setSink(tape)
        let popped = bulks(store.send("SPOP", "s", "7"))
        let parts = [popped[..<3], popped[3..<6], popped[6...]]
        var text = TapeText()
        let expected = parts.map { "SREM s " + $0.joined(separator: " ") }.joined(separator: "; ")
        let isExpected = text.next(tape) == ["0: " + expected]
        #expect(isExpected)
    }
}
