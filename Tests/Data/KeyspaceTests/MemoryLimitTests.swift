import EmberCluster
import Keyspace
import RDBFormat
import RESPCodec
import Testing

/// `maxmemory` with `noeviction`.
@Suite struct MemoryLimitTests {
    private let refusal = "-OOM command not allowed when used memory > 'maxmemory'.\r\n"

    /// Sets keys until one is refused, and returns how many there are. `{a}` is one slot.
    private func fill(_ store: borrowing StoreHarness, tag: (Int) -> String) -> Int {
        let value = String(repeating: "v", count: 10_000)
        for number in 0..<1_000 where store.send("SET", "\(tag(number))\(number)", value) == refusal
        {
            return number
        }
        return 1_000
    }

    @Test(arguments: [true, false])
    func `the limit holds for the store, however the keys are spread`(isOneSlot: Bool) {
        let store = StoreHarness()
        let limit = store.keyspace.bytesUsed() + 1 << 20
        store.keyspace.limitMemory(to: limit)
        let count = fill(store) { isOneSlot ? "{a}" : "{\($0)}" }
        #expect((95...105).contains(count), "\(count)")
        #expect(store.keyspace.bytesUsed() <= limit)
        store.checkInvariants()
    }

    @Test func `a full store answers reads and deletes, and has room again after them`() {
        let store = StoreHarness()
        store.keyspace.limitMemory(to: store.keyspace.bytesUsed() + 1 << 20)
        let count = fill(store) { "{\($0)}" }
        let value = String(repeating: "v", count: 10_000)
        #expect(store.send("STRLEN", "{0}0") == ":10000\r\n")
        #expect(store.send("PEXPIRE", "{0}0", "100000") == ":1\r\n")
        #expect(store.send("APPEND", "{0}0", value) == refusal)
        #expect(store.send("DEL", "{0}0") == ":1\r\n")
        // Another partition may use what this one has given back.
        #expect(store.send("SET", "{a}", value) == "+OK\r\n")
        #expect(store.send("FLUSHALL") == "+OK\r\n")
        #expect(fill(store) { "{\($0)}" } >= count - 1)
    }

    @Test func `a primary's effects are executed, and so is an admitted transaction`() throws {
        let primary = StoreHarness()
        let tape = EffectTape()
        primary.keyspace.setSink(tape)
        let value = String(repeating: "v", count: 100_000)
        for number in 0..<20 { _ = primary.send("SET", "k\(number)", value) }

        let replica = StoreHarness()
        replica.keyspace.limitMemory(to: replica.keyspace.bytesUsed())
        #expect(replica.send("SET", "k", "v") == refusal)
        #expect(replica.unit(.slot(keySlot("k")), ["SET", "k", "v"]) == "+OK\r\n")
        var reader = EffectReader()
        _ = try tape.bytes.withUnsafeBytes { try reader.apply($0, to: replica.keyspace) }
        #expect(replica.keyspace.storedKeyCount() == 21)
    }

    @Test func `a replica that takes over counts the memory of its primary's effects`() throws {
        let primary = StoreHarness()
        let tape = EffectTape()
        primary.keyspace.setSink(tape)
        _ = primary.send("SET", "{a}", String(repeating: "v", count: 1 << 20))

        let replica = StoreHarness()
        replica.keyspace.limitMemory(to: replica.keyspace.bytesUsed() + 1 << 20)
        replica.keyspace.take(.replica)
        var reader = EffectReader()
        _ = try tape.bytes.withUnsafeBytes { try reader.apply($0, to: replica.keyspace) }
        replica.keyspace.take(.primary)
        let layout = replica.keyspace.layout
        let other = try #require(
            (0..<100).first {
                layout.partition(of: keySlot("\($0)")) != layout.partition(of: keySlot("a"))
            })
        #expect(fill(replica) { _ in "{\(other)}" } == 0)
    }

    @Test(arguments: ["XREADGROUP GROUP g # STREAMS s 0", "XCLAIM s g # 0 1-1 FORCE JUSTID"])
    func `the readers of a stream pass the limit by a tenth`(command: String) {
        let store = StoreHarness()
        _ = store.send(line: "XADD s 1-1 f v")
        _ = store.send(line: "XGROUP CREATE s g 0")
        let limit = store.keyspace.bytesUsed()
        store.keyspace.limitMemory(to: limit)
        var replies: [String] = []
        for number in 0..<300 {
            let consumer = "\(number)" + String(repeating: "c", count: 1_000)
            replies.append(store.send(line: command.replacing("#", with: consumer)))
        }
        #expect(replies.first != refusal && replies.last == refusal)
        #expect((limit / 10...limit / 10 + 11_000).contains(store.keyspace.bytesUsed() - limit))
        #expect(store.send(line: "XGROUP DESTROY s g") == ":1\r\n")
    }

    /// Each stores about a megabyte, if `{a}` has that size.
    private static let growing = [
        "SETRANGE {a}new 1000000 x", "SETBIT {a}new 8000000 1", "BITOP NOT {a}new {a}",
        "BITFIELD {a}new SET u8 8000000 1", "COPY {a} {a}new",
    ]

    @Test(arguments: growing, [900_000, 1_200_000])
    func `a short request with a large result counts with that`(line: String, room: Int) {
        for isInUnit in [false, true] {
            let store = StoreHarness()
            _ = store.send(line: "SETRANGE {a} 1000000 x")
            let limit = store.keyspace.bytesUsed() + room
            store.keyspace.limitMemory(to: limit)
            let words = line.split(separator: " ").map(String.init)
            let reply = isInUnit ? store.unit(.slot(keySlot("a")), words) : store.send(words)
            #expect((reply == refusal) == (room < 1_000_000), "\(reply)")
            #expect(!reply.dropFirst().contains("OOM ") || reply == refusal)
            #expect(store.send("EXISTS", "{a}new") == (room < 1_000_000 ? ":0\r\n" : ":1\r\n"))
            #expect(store.keyspace.bytesUsed() <= limit)
            #expect(store.send(line: "SETBIT {a} 8000000 1") == ":0\r\n")
            store.keyspace.limitMemory(to: nil)
            #expect(store.send(line: "SETBIT {a} 80000000 1") == ":0\r\n")
        }
    }

    @Test(arguments: growing) func `such a result must fit on the disk too`(line: String) {
        let store = StoreHarness()
        _ = store.send(line: "SETRANGE {a} 1000000 x")
        var reply = ReplyWriter()
        withCommandFrame(line.split(separator: " ").map { Array($0.utf8) }) { frame in
            let id = CommandTable.standard.resolve(frame, into: &reply)!
            #expect(id.mayOutgrowRequest)
            let call = KeyspaceCall(id, frame, slot: keySlot("a"), now: 1, diskByteLimit: 900_000)
            store.keyspace.execute(call, into: &reply)
        }
        #expect(String(decoding: reply.bytes, as: UTF8.self).hasPrefix("-MISCONF"))
        #expect(store.send("EXISTS", "{a}new") == ":0\r\n")
    }

    @Test(arguments: [
        "SUNIONSTORE {a}new {a}set", "ZUNIONSTORE {a}new 1 {a}set", "ZRANGESTORE {a}new {a}z 0 -1",
        "SORT {a}set ALPHA STORE {a}new", "COPY {a}z {a}new REPLACE",
        "GEOSEARCHSTORE {a}new {a}z FROMLONLAT 1 1 BYRADIUS 9 km",
    ])
    func `a stored collection counts with its own size, not with that of its source`(line: String) {
        let store = StoreHarness()
        let names = (0..<100).map { "\($0)" + String(repeating: "m", count: 1_000) }
        _ = store.send(["SADD", "{a}set"] + names)
        _ = store.send(["GEOADD", "{a}z"] + names.flatMap { ["1", "1", $0] })
        _ = store.send("SET", "{a}new", "old")
        store.keyspace.limitMemory(to: store.keyspace.bytesUsed() + 50_000)
        #expect(store.send(line: line) == refusal)
        #expect(store.send("GET", "{a}new") == "$3\r\nold\r\n")
        #expect(store.send(line: "ZRANGESTORE {a}few {a}z 0 2") == ":3\r\n")
        #expect(store.send(line: "RENAME {a}z {a}y") == "+OK\r\n")
        _ = store.send(line: "RENAME {a}y {a}z")
        store.keyspace.limitMemory(to: store.keyspace.bytesUsed() + 300_000)
        #expect(store.send(line: line).hasPrefix(":1"))
        store.checkInvariants()
    }

    @Test func `commands that only remove are deletions, which a full disk admits`() {
        func names(_ use: DiskUse) -> Set<String> {
            Set(CommandTable.standard.all.filter { $0.id.diskUse == use }.map(\.fullName))
        }
        let deletions = names(.deletes)
        let expected = """
            del unlink getdel flushall lpop rpop blpop brpop lmpop blmpop lrem ltrim hdel srem \
            spop zrem zpopmin zpopmax bzpopmin bzpopmax zmpop bzmpop zremrangebyrank \
            zremrangebyscore zremrangebylex xdel xtrim xack delex delifeq
            """
        #expect(expected.split(separator: " ").filter { !deletions.contains(String($0)) } == [])
        #expect(deletions.isDisjoint(with: ["rename", "smove", "lmove", "sort", "getex"]))
        let consumers = "lmove blmove rpoplpush brpoplpush smove xreadgroup xclaim xautoclaim"
        #expect(names(.consumes) == Set(consumers.split(separator: " ").map(String.init)))
    }

    @Test func `a store without a limit has none`() {
        let store = StoreHarness()
        #expect(store.keyspace.makeRoom(for: .max) == .enough)
        #expect(fill(store) { "{\($0)}" } == 1_000)
    }

    @Test func `a compressed value of Redis 8.8 counts with its full size`() {
        // One literal byte, and 10,000 times 264 more: 2,640,001 bytes from 30,002.
        let head: [UInt8] = [0xC3, 0x80, 0, 0, 0x75, 0x32, 0x80, 0, 0x28, 0x48, 0x81, 0, 0x61]
        let encoded = head + (0..<10_000).flatMap { _ -> [UInt8] in [0xE0, 255, 0] }
        let payload = encoded.withUnsafeBytes { ValuePayload.payload(of: .string, $0, version: 14) }
        for (room, reply) in [(1 << 20, refusal), (4 << 20, "+OK\r\n")] {
            let store = StoreHarness()
            store.keyspace.limitMemory(to: store.keyspace.bytesUsed() + room)
            let words = ["RESTORE", "k", "0"].map { Array($0.utf8) } + [payload]
            #expect(store.send(bytes: words) == reply)
        }
    }
}
