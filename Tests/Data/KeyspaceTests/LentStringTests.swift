import EmberCluster
import Keyspace
import RESPCodec
import TestKit
import Testing

/// Replies that send a large string from the block of its entry.
@Suite struct LentStringTests {
    private static let value = String(repeating: "0123456789", count: 10_000)
    private static let other = String(repeating: "x", count: 100_000)

    private func makeStore() -> StoreHarness {
        var store = StoreHarness(partitionCount: 1)
        store.usesOneSlot = true
        #expect(store.send("SET", "k", Self.value) == "+OK\r\n")
        return store
    }

    private func makeWriter() -> ReplyWriter {
        var reply = ReplyWriter()
        reply.acceptsLoans = true
        return reply
    }

    private func run(_ line: String, in store: borrowing StoreHarness, _ reply: inout ReplyWriter) {
        let keyspace = store.keyspace
        let now = store.now
        withCommandFrame(line.split(separator: " ").map { Array($0.utf8) }) { frame in
            guard let id = CommandTable.standard.resolve(frame, into: &reply) else { return }
            let call = KeyspaceCall(id, frame, slot: HashSlot(0)!, in: nil, now: now)
            keyspace.execute(call, into: &reply)
        }
    }

    /// - Returns: What the client would get, and how many of its parts were not copied.
    private func drain(_ reply: inout ReplyWriter) -> (text: String, lentCount: Int) {
        var bytes: [UInt8] = []
        var lentCount = 0
        reply.takeParts { part in
            switch part {
            case .transient(let transient): bytes += transient
            case .lent(let lent):
                bytes += UnsafeRawBufferPointer(
                    start: lent.block + lent.range.lowerBound, count: lent.range.count)
                lent.release(lent.block)
                lentCount += 1
            }
        }
        return (String(decoding: bytes, as: UTF8.self), lentCount)
    }

    @Test(arguments: [
        "SET k OTHER", "SETRANGE k 0 OTHER", "SETBIT k 7 1", "BITFIELD k SET u8 8 0",
        "BITOP NOT k k", "APPEND k x", "APPEND k OTHER", "DEL k", "PEXPIREAT k 1", "RENAME k j",
        "FLUSHALL",
    ])
    func `a reply keeps the string that it has read`(change: String) {
        let store = makeStore()
        let untouched = makeStore()
        var reply = makeWriter()
        run("GET k", in: store, &reply)
        let words = change.split(separator: " ").map { $0 == "OTHER" ? Self.other : String($0) }
        #expect(store.send(words) == untouched.send(words))
        // This would take a block that was freed too early.
        #expect(store.send("SET", "next", Self.other) == "+OK\r\n")
        let (text, lentCount) = drain(&reply)
        #expect(lentCount == 1)
        let isWhole = text == "$100000\r\n\(Self.value)\r\n"
        let isChanged = store.send("GET", "k") == untouched.send("GET", "k")
        #expect(isWhole && isChanged)
        store.checkInvariants()
    }

    @Test func `a reply outlives a move of the entry, and the store`() {
        var reply = makeWriter()
        do {
            let store = makeStore()
            run("GET k", in: store, &reply)
            var cursor = DefragmentationCursor()
            for _ in 0..<100_000 where !cursor.isAtEnd {
                store.defragment(0, from: &cursor, workLimit: 1_000)
            }
            run("GET k", in: store, &reply)
        }
        let (text, lentCount) = drain(&reply)
        let isWhole = text == String(repeating: "$100000\r\n\(Self.value)\r\n", count: 2)
        #expect(isWhole && lentCount == 2)
    }

    @Test(arguments: [
        ("MGET k none k k", 3), ("GETRANGE k 5 -5", 1), ("GETRANGE k 0 40000", 0), ("GETDEL k", 1),
        ("SET k v GET", 1), ("GETEX k PERSIST", 1),
    ])
    func `lent and copied replies are equal`(line: String, expectedCount: Int) {
        let store = makeStore()
        // So large that the writer keeps its block.
        var reply = ReplyWriter(capacity: expectedCount == 0 ? 200_000 : 16)
        reply.acceptsLoans = true
        run(line, in: store, &reply)
        let count = reply.count
        let (text, lentCount) = drain(&reply)
        let isEqual = text == makeStore().send(line: line)
        #expect(isEqual && count == text.utf8.count)
        #expect(lentCount == expectedCount)
    }

    @Test func `a reply that is taken back leaves the earlier ones`() {
        let store = makeStore()
        var reply = makeWriter()
        run("GET k", in: store, &reply)
        let mark = reply.count
        reply.byteLimit = 250_000
        run("MGET k k k k", in: store, &reply)
        let hasOverflowed = reply.hasOverflowed
        reply.replaceOverflow(since: mark, isOfWrite: false)
        let (text, lentCount) = drain(&reply)
        let isWhole = text.utf8.starts(with: "$100000\r\n\(Self.value)\r\n-ERR the reply".utf8)
        #expect(hasOverflowed && isWhole && lentCount == 1)
    }

    /// The number of holders lies behind the last byte that the block has room for.
    @Test func `strings around the smallest lent size fill their blocks`() {
        let store = makeStore()
        for count in Array(32_730...32_772) + Array(40_920...40_936) {
            let value = String(Self.value.prefix(count))
            _ = store.send("DEL", "k")
            _ = store.send("SET", "k", value)
            var reply = makeWriter()
            run("GET k", in: store, &reply)
            _ = store.send("APPEND", "k", "xyz")
            _ = store.send("SETRANGE", "k", "0", "xyz")
            let isWhole = drain(&reply).text == "$\(count)\r\n\(value)\r\n"
            #expect(isWhole, "\(count) bytes")
        }
        store.checkInvariants()
    }
}
