import EmberCluster
import RESPCodec
import Testing

@testable import Keyspace

/// A short request does not become large effects, a large copy, or long work.
@Suite struct BudgetTests {
    private let longKey = "{a}" + String(repeating: "k", count: 100_000)
    private let slot = keySlot("a")

    private func makeStore(_ template: String, count: Int) -> StoreHarness {
        let store = StoreHarness()
        for number in 1...count {
            let words = template.split(separator: " ").map { $0.replacing("#", with: "\(number)") }
            #expect(!store.send(words.map { String($0) }).hasPrefix("-"))
        }
        return store
    }

    private func send(
        _ words: [String], to store: borrowing StoreHarness, diskByteLimit: Int
    ) -> String {
        var reply = ReplyWriter()
        withCommandFrame(words.map { Array($0.utf8) }) { frame in
            guard let id = CommandTable.standard.resolve(frame, into: &reply) else { return }
            let call = KeyspaceCall(id, frame, slot: slot, now: 1, diskByteLimit: diskByteLimit)
            store.keyspace.execute(call, into: &reply)
        }
        return String(decoding: reply.bytes, as: UTF8.self)
    }

    // MARK: Long keys

    @Test(arguments: [
        "XADD {a} #-1 f v", "HSETEX {a} PX 9999# FIELDS 1 f# v", "SADD {a} member#",
        "XGROUP CREATE {a} g# 0 MKSTREAM", "SETRANGE {a} #000 x",
    ])
    func `a copy names a long key once`(template: String) throws {
        let store = makeStore(template, count: 500)
        let target = StoreHarness().keyspace
        #expect(store.send("EXPIRE", "{a}", "1000") == ":1\r\n")
        let small = store.keyspace.copyByteCount
        #expect(store.send("RENAME", "{a}", longKey) == "+OK\r\n")
        #expect(store.keyspace.copyByteCount < small + 4 * longKey.count)
        var cursor = SlotCursor()
        var copy: [UInt8] = []
        while !cursor.isAtEnd {
            _ = store.keyspace.copyKeys(of: slot, from: &cursor, byteLimit: 1_024, into: &copy)
        }
        #expect(copy.count < store.keyspace.load(of: slot).memoryBytes + longKey.count)
        var reader = EffectReader()
        _ = try copy.withUnsafeBytes { try reader.apply($0, to: target) }
        #expect(target.digest(of: slot).digest == store.keyspace.digest(of: slot).digest)
    }

    @Test func `the fields of a long key expire in batches`() {
        let harness = makeStore("HSETEX {a} PX # FIELDS 1 f# v", count: 500)
        #expect(harness.send("RENAME", "{a}", longKey) == "+OK\r\n")
        let store = harness.keyspace
        let tape = EffectTape()
        store.setSink(tape)
        for time: Int64 in 1...502 { _ = store.expireSome(now: 1_700_000_000_000 + time, limit: 9) }
        #expect(store.totalKeyCount() == 0)
        #expect(tape.bytes.count < 8 * longKey.count)
    }

    @Test func `a longer name needs memory`() {
        let store = makeStore("SADD {a} #", count: 2)
        store.keyspace.limitMemory(to: store.keyspace.bytesUsed() + 10_000)
        #expect(store.send("RENAME", "{a}", longKey).hasPrefix("-OOM"))
        #expect(store.send("SMOVE", "{a}", longKey, "1").hasPrefix("-OOM"))
        #expect(store.send("RENAME", "{a}", "{a}other") == "+OK\r\n")
    }

    @Test func `the disk needs room for the commands that copy a stream`() {
        let store = makeStore("XADD {a} #-1 \(String(repeating: "f", count: 1_000)) v", count: 500)
        #expect(store.keyspace.load(of: slot).memoryBytes < 50_000)
        let copy = ["COPY", "{a}", "{a}copy"]
        let refused = send(copy, to: store, diskByteLimit: 200_000)
        let admitted = send(copy, to: store, diskByteLimit: 2_000_000)
        #expect(refused.hasPrefix("-MISCONF") && admitted == ":1\r\n")
    }

    // MARK: Consumer groups

    @Test(arguments: [
        "XREADGROUP GROUP g NAME STREAMS {a} >", "XGROUP CREATE {a} NAME 0",
        "XGROUP CREATECONSUMER {a} g NAME", "XCLAIM {a} g NAME 0 1-1 FORCE",
        "XAUTOCLAIM {a} g NAME 0 0", "XSETID {a} 0 GROUP NAME 0", "XSETID {a} 0 GROUP g 0 NAME 1",
    ])
    func `groups and consumers have short names`(line: String) {
        let store = makeStore("XADD {a} #-1 f v", count: 1)
        _ = store.send("XGROUP", "CREATE", "{a}", "g", "0")
        for count in [1_025, 1_024] {
            let name = String(repeating: "n", count: count)
            let reply = store.send(
                line.split(separator: " ").map { $0 == "NAME" ? name : String($0) })
            #expect(reply.hasPrefix("-ERR a group or consumer name") == (count > 1_024))
        }
    }

    @Test func `a group delivers as many entries as the disk has room for`() {
        let store = makeStore("XADD {a} #-1 f v", count: 3_000)
        let tape = EffectTape()
        _ = store.send("XGROUP", "CREATE", "{a}", "g", "0")
        store.keyspace.setSink(tape)
        let read = ["XREADGROUP", "GROUP", "g", "c", "STREAMS", "{a}", ">"]
        let reply = send(read, to: store, diskByteLimit: 50_000)
        #expect(reply.hasPrefix("*1"))
        #expect((1_000...50_000).contains(tape.bytes.count))
    }

    @Test func `an entry whose values exceed the limit of the reply is delivered whole`() {
        var store = makeStore("XADD {a} #-1 f 0123456789 g last", count: 1)
        _ = store.send("XGROUP", "CREATE", "{a}", "g", "0")
        store.replyByteLimit = 20
        let reply = store.send("XREADGROUP", "GROUP", "g", "c", "NOACK", "STREAMS", "{a}", ">")
        #expect(bulks(reply).last == "last")
    }

    // MARK: Counts

    @Test(arguments: [
        ("ZADD {a} 1.2345678912345e-300 m", "ZRANDMEMBER {a} -2305843009213693952 WITHSCORES"),
        ("ZADD {a} 1 m", "ZRANDMEMBER {a} -524289 WITHSCORES"),
        ("SADD {a} m", "SRANDMEMBER {a} -1048577"), ("HSET {a} f v", "HRANDFIELD {a} -1048577"),
    ])
    func `too many random elements are refused at once`(write: String, read: String) {
        var store = makeStore(write, count: 1)
        store.replyByteLimit = 1_000
        #expect(store.send(line: read).hasPrefix("-ERR value is out of range; request at most"))
    }

    @Test func `a long member or a long stream is not read once for each mention`() {
        let value = String(repeating: "v", count: 100_000)
        let keys = Array(repeating: "{a}", count: 1_000)
        let union = makeStore("ZADD {a} 1 \(value)", count: 1).send(["ZUNION", "1000"] + keys)
        #expect(union.hasPrefix("-ERR large input keys are listed"))
        let read = ["XREAD", "STREAMS"] + keys + keys.map { _ in "0" }
        let entries = makeStore("XADD {a} #-1 f \(value)", count: 1).send(read)
        #expect(entries.hasPrefix("-ERR large streams are listed"))
    }

    // MARK: Undoing

    @Test(arguments: [
        "SETRANGE {a} 5 new, SETBIT {a} 41 1, APPEND {a} tail, SETRANGE {a} 6 again",
        "PERSIST {a}", "DEL {a}", "SETBIT {a} 0 1, SET {a} short, APPEND {a} tail",
        "SETBIT {a} 0 1, RENAME {a} {a}b, DEL {a}b",
        "SETRANGE {a} 0 x, SETRANGE {a} 900000 grown, SETRANGE {a} 1 y",
    ])
    func `the writes to a large string are undone without a copy`(lines: String) {
        let store = makeStore("SETRANGE {a} 99999 x", count: 1)
        #expect(store.send("EXPIRE", "{a}", "1000") == ":1\r\n")
        let before = (store.keyspace.digest(of: slot).digest, address(of: "{a}", in: store))
        execute(lines, in: .slot(slot), of: store, undoing: true)
        #expect((store.keyspace.digest(of: slot).digest, address(of: "{a}", in: store)) == before)
        store.checkInvariants()
    }

    @Test(arguments: [
        "FLUSHALL", "FLUSHALL, SET {a}1 new, SET {a}other 1, FLUSHALL, RPUSH {a}2 x",
        "SETRANGE {a} 5 new, DEL {a}1, APPEND {a}2 x, FLUSHALL, SET {a} short",
    ])
    func `a flush is undone, and a running copy goes on`(lines: String) throws {
        let store = makeStore("SET {a}# # EX 1000", count: 200)
        #expect(store.send("SETRANGE", "{a}", "99999", "x") == ":100000\r\n")
        let digest = store.keyspace.digest(of: slot).digest
        let tape = EffectTape()
        store.keyspace.setSink(tape)
        var cursor = SlotCursor()
        var copy: [UInt8] = []
        _ = store.keyspace.copyKeys(of: slot, from: &cursor, byteLimit: 1_024, into: &copy)
        try #require(!cursor.isAtEnd)
        execute(lines, in: .allSlots, of: store, undoing: true)
        #expect(store.keyspace.digest(of: slot).digest == digest && tape.bytes.isEmpty)
        store.checkInvariants()
        while !cursor.isAtEnd {
            _ = store.keyspace.copyKeys(of: slot, from: &cursor, byteLimit: 1_024, into: &copy)
        }
        var reader = EffectReader()
        let target = StoreHarness().keyspace
        _ = try copy.withUnsafeBytes { try reader.apply($0, to: target) }
        #expect(target.digest(of: slot).digest == digest)
    }

    @Test func `a flush that is committed ends a running copy`() {
        let store = makeStore("SETRANGE {a}# 99999 x", count: 3)
        let snapshot = store.keyspace.withPartition(of: slot) {
            $0.snapshot(of: slot, as: .commands, byteLimit: 1_024)
        }
        execute("DEL {a}1, FLUSHALL, SET {a} 1", in: .allSlots, of: store, undoing: false)
        #expect(snapshot.state == .emptied && store.keyspace.storedKeyCount() == 1)
        store.checkInvariants()
    }

    private func execute(
        _ lines: String, in scope: UnitScope, of store: borrowing StoreHarness, undoing: Bool
    ) {
        let savepoint = Savepoint()
        var reply = ReplyWriter()
        let now = store.now
        store.keyspace.withUnit(scope) { unit in
            for line in lines.split(separator: ", ") {
                withCommandFrame(line.split(separator: " ").map { Array($0.utf8) }) { frame in
                    guard let id = CommandTable.standard.resolve(frame, into: &reply) else {
                        return
                    }
                    savepoint.execute(
                        KeyspaceCall(id, frame, slot: slot, now: now), in: unit, into: &reply)
                }
            }
            if undoing { savepoint.undo(in: unit) } else { savepoint.commit(in: unit) }
        }
        let replies = String(decoding: reply.bytes, as: UTF8.self)
        #expect(!replies.contains("-"))
    }

    private func address(of key: String, in store: borrowing StoreHarness) -> Int {
        store.keyspace.withPartition(of: slot) { partition in
            Array(key.utf8).withUnsafeBytes {
                Int(bitPattern: partition.find($0, in: slot, now: 1, isRead: true).entry?.base)
            }
        }
    }
}
