import EmberCluster
import Keyspace
import Testing

/// A command that answers with the data that it removes loses nothing if its reply is too large.
@Suite struct LargePopTests {
    private static let refusal = "-ERR the command was not executed"

    /// A list, a set, a sorted set and a hash, each with so many elements of 20 bytes.
    private func makeStore(count: Int) -> StoreHarness {
        var store = StoreHarness(partitionCount: 1)
        store.usesOneSlot = true
        let names = (0..<count).map { "\($0 + 1_000)" + String(repeating: "x", count: 16) }
        _ = store.send(["RPUSH", "list"] + names)
        _ = store.send(["SADD", "set"] + names)
        _ = store.send(["ZADD", "sorted"] + names.flatMap { ["1", $0] })
        _ = store.send(["HSET", "hash"] + names.enumerated().flatMap { ["\($0.0)", $0.1] })
        _ = store.send("SET", "string", "v")
        return store
    }

    private func expectRefusal(of lines: [String], count: Int, byteLimit: Int) {
        var store = makeStore(count: count)
        let tape = EffectTape()
        let digest = store.keyspace.digest(of: HashSlot(0)!).digest
        store.keyspace.setSink(tape)
        store.replyByteLimit = byteLimit
        for line in lines {
            let reply = store.send(line.split(separator: " ").map(String.init))
            #expect(reply.hasPrefix(Self.refusal), "\(line)")
            #expect(store.keyspace.digest(of: HashSlot(0)!).digest == digest, "\(line)")
            store.checkInvariants()
        }
        #expect(tape.bytes.isEmpty)
    }

    /// Ten elements are packed, and 600 are an object.
    @Test(arguments: [10, 600])
    func `a pop of too many elements removes none`(count: Int) {
        let lines = [
            "LPOP list 9", "RPOP list 999", "LMPOP 1 list RIGHT COUNT 9",
            "BLMPOP 0 1 list LEFT COUNT 9", "SPOP set 9", "SPOP set 999", "ZPOPMIN sorted 9",
            "ZPOPMAX sorted 999", "ZMPOP 1 sorted MIN COUNT 9", "BZMPOP 0 1 sorted MAX COUNT 9",
            "HGETDEL hash FIELDS 6 0 1 2 3 4 5", "HGETEX hash PXAT 1 FIELDS 6 0 1 2 3 4 5",
        ]
        expectRefusal(of: lines, count: count, byteLimit: 100)
    }

    /// So it is in a transaction whose earlier replies have reached the limit.
    @Test(arguments: [10, 600])
    func `nothing is removed for a reply that is full`(count: Int) {
        let lines = [
            "LPOP list", "BRPOP list 0", "SPOP set", "ZPOPMIN sorted", "BZPOPMAX sorted 0",
            "GETDEL string", "GETSET string w", "SET string w GET", "HGETDEL hash FIELDS 1 0",
        ]
        expectRefusal(of: lines, count: count, byteLimit: -1)
    }

    @Test func `one element of any size can be popped`() {
        var store = makeStore(count: 1)
        store.replyByteLimit = 20
        for line in ["LPOP list 5", "SPOP set 5", "ZPOPMIN sorted 5", "HGETDEL hash FIELDS 1 0"] {
            let reply = store.send(line.split(separator: " ").map(String.init))
            #expect(bulks(reply).first?.hasPrefix("1000x") == true, "\(line)")
        }
        #expect(store.send("DBSIZE") == ":1\r\n")
    }
}
