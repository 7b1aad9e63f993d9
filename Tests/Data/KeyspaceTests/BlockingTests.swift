import EmberCluster
import Keyspace
import RESPCodec
import Testing

/// A client that can wait, with all its keys in slot 0, which may be database 0.
final class BlockedClient: @unchecked Sendable {
    private let keyspace: EmbeddedKeyspace<UnguardedPartitions>
    private let now: Int64
    private let replyByteLimit: Int
    private(set) var waiter: Waiter!
    var isConnected = true
    private(set) var isWoken = false
    /// The reply to the last request; empty if it has blocked.
    private(set) var reply = ""

    init(_ store: borrowing StoreHarness, _ line: String, byteLimit: Int = .max) {
        keyspace = store.keyspace
        now = store.now
        replyByteLimit = store.replyByteLimit
        waiter = Waiter(isConnected: { self.isConnected }, wake: { self.isWoken = true })
        waiter.byteLimit = byteLimit
        withCommandFrame(line.split(separator: " ").map { Array($0.utf8) }, execute)
    }

    /// The words that a write has answered; nil if it has not.
    var served: [String]? { servedText.map(bulks) }

    var servedText: String? {
        guard isWoken else { return nil }
        return keyspace.suspend(waiter).map { String(decoding: $0, as: UTF8.self) }
    }

    func retry() {
        isWoken = false
        waiter.request?.withFrame(execute)
        if !reply.isEmpty { keyspace.release(waiter) }
    }

    private func execute(_ frame: CommandFrame) {
        var writer = ReplyWriter()
        writer.byteLimit = replyByteLimit
        let command = CommandTable.standard.resolve(frame, into: &writer)!
        var call = KeyspaceCall(command, frame, slot: HashSlot(0)!, now: now)
        call.waiter = .passUnretained(waiter)
        keyspace.execute(call, into: &writer)
        reply = String(decoding: writer.bytes, as: UTF8.self)
    }
}

/// Clients that wait for keys (see "Blocked clients" in Keyspace/DESIGN.md).
@Suite struct BlockingTests {
    private let slot = HashSlot(0)!

    private func makeStore() -> StoreHarness {
        var store = StoreHarness(partitionCount: 1)
        store.usesOneSlot = true
        return store
    }

    private func waiterCount(_ store: borrowing StoreHarness) -> Int {
        store.keyspace.partitions.withPartition(0) { $0.waiterCount }
    }

    @Test func `a push serves the waiters in order, in its own unit`() {
        let store = makeStore()
        let tape = EffectTape()
        store.keyspace.setSink(tape)
        let clients = ["BLPOP x k k 0", "BLMPOP 0 1 k RIGHT COUNT 2", "BRPOP k 0", "BLPOP k 0"]
            .map { BlockedClient(store, $0) }
        #expect(store.send("RPUSH", "k", "a", "b", "c", "d") == ":4\r\n")
        #expect(clients.map(\.served) == [["k", "a"], ["k", "d", "c"], ["k", "b"], nil])
        var text = TapeText()
        #expect(text.next(tape) == ["0: RPUSH k a b c d; LPOP k; RPOP k 2; RPOP k"])
        #expect(waiterCount(store) == 1)
    }

    @Test func `waiters see only the end of a transaction, key by key`() {
        let store = makeStore()
        let tape = EffectTape()
        store.keyspace.setSink(tape)
        let clients = ["BLPOP a 0", "BLPOP a b 0", "BLPOP c 0"].map { BlockedClient(store, $0) }
        let replies = store.unit(
            .slot(slot), ["RPUSH", "b", "1"], ["RPUSH", "a", "2"], ["LPUSH", "c", "3"],
            ["DEL", "c"], ["SET", "c", "4"], ["LLEN", "a"], ["BLPOP", "d", "0"])
        #expect(replies == ":1\r\n:1\r\n:1\r\n:1\r\n+OK\r\n:1\r\n*-1\r\n")
        #expect(clients.map(\.served) == [["a", "2"], ["b", "1"], nil])
        #expect(tape.unitCount == 1)
    }

    @Test func `an item passes through a chain of moves, and a ring of them ends`() {
        let store = makeStore()
        let clients = ["BLMOVE c a LEFT LEFT 0", "BRPOPLPUSH b c 0", "BLMOVE a b LEFT RIGHT 0"]
            .map { BlockedClient(store, $0) }
        _ = store.send("LPUSH", "a", "1")
        #expect(clients.map(\.served) == [["1"], ["1"], ["1"]])
        #expect(store.send("LLEN", "a") == ":1\r\n")
        #expect(store.send("EXISTS", "b", "c") == ":0\r\n")
    }

    @Test func `a waiter whose reply is too large leaves the items to the next one`() {
        var store = makeStore()
        store.replyByteLimit = 30
        let clients = ["BLMPOP 0 1 k LEFT COUNT 9", "BLPOP k 0"].map { BlockedClient(store, $0) }
        _ = store.send("RPUSH", "k", "1", "2", "3", "4", "5", "6")
        #expect(clients[0].servedText?.hasPrefix("-ERR the command was not executed") == true)
        #expect(clients[1].served == ["k", "1"])
        #expect(store.send("LLEN", "k") == ":5\r\n")
    }

    @Test(arguments: ["BLMOVE k k LEFT RIGHT 0", "BRPOPLPUSH k k 0", "BLMPOP 0 1 k LEFT COUNT 2"])
    func `one write copies a large item for few waiters, and the others come by themselves`(
        line: String
    ) {
        var store = makeStore()
        store.replyByteLimit = 100
        let clients = (0..<4).map { _ in BlockedClient(store, line) }
        let item = [UInt8](repeating: 120, count: 9 << 20)
        _ = store.reply(to: [Array("RPUSH".utf8), Array("k".utf8), item, item])
        #expect(clients.allSatisfy { $0.isWoken })
        #expect(
            clients.map { store.keyspace.suspend($0.waiter) != nil } == [true, true, false, false])
        clients[2].retry()
        #expect(clients[2].waiter.request == nil)
        #expect(store.send("LLEN", "k") == ":2\r\n")
    }

    @Test func `large items that leave their list are popped in the order of the waiters`() {
        let store = makeStore()
        let clients = (0..<4).map { _ in BlockedClient(store, "BLPOP k 0") }
        let item = [UInt8](repeating: 120, count: 9 << 20)
        _ = store.reply(to: [Array("RPUSH".utf8), Array("k".utf8), item, item, item])
        #expect(clients.map(\.isWoken) == [true, true, true, false])
        #expect(store.send("LLEN", "k") == ":0\r\n")
    }

    @Test func `a move to another type fails, and leaves the item to the next waiter`() {
        let store = makeStore()
        let clients = ["BRPOPLPUSH k s 0", "BLPOP k 0"].map { BlockedClient(store, $0) }
        _ = store.send("SET", "s", "v")
        _ = store.send("LPUSH", "k", "1")
        #expect(clients[0].servedText?.hasPrefix("-WRONGTYPE") == true)
        #expect(clients[1].served == ["k", "1"])
    }

    @Test func `nothing is popped for a client that has gone`() {
        let store = makeStore()
        let clients = (0..<40).map { _ in BlockedClient(store, "BLPOP k 0") }
        for client in clients[..<37].reversed() { store.keyspace.release(client.waiter) }
        clients[37].isConnected = false
        _ = store.send("LPUSH", "k", "1")
        #expect(clients.indices.filter { clients[$0].isWoken } == [37, 38])
        #expect(clients[37].served == nil && clients[38].served == ["k", "1"])
        for client in clients { store.keyspace.release(client.waiter) }
        #expect(waiterCount(store) == 0)
    }

    @Test func `a new role suspends the waiters, and they keep their positions`() {
        let store = makeStore()
        let clients = (0..<3).map { _ in BlockedClient(store, "BLPOP k 0") }
        store.keyspace.take(.quiesced)
        #expect(!clients.contains { $0.isWoken })
        store.keyspace.take(.replica)
        #expect(clients.allSatisfy { $0.isWoken && $0.served == nil })
        store.keyspace.take(.primary)
        for client in clients.reversed() { client.retry() }
        _ = store.send("RPUSH", "k", "1", "2")
        #expect(clients.map(\.served) == [["k", "1"], ["k", "2"], nil])
    }

    @Test func `in an open slot a write pops for nobody else`() {
        let store = makeStore()
        let client = BlockedClient(store, "BLPOP k 0")
        store.keyspace.setRules(OpenSlotRules(opening: 1, mode: .importing), of: slot)
        _ = store.send("RPUSH", "k", "1")
        #expect(client.isWoken && client.served == nil)
        client.retry()
        #expect(bulks(client.reply) == ["k", "1"])
        #expect(waiterCount(store) == 0)
    }

    @Test func `a reader of a stream is woken by the effects of a primary`() throws {
        let primary = StoreHarness()
        let replica = StoreHarness()
        let tape = EffectTape()
        primary.keyspace.setSink(tape)
        replica.keyspace.take(.replica)
        // The tag is that of slot 0.
        let client = BlockedClient(replica, "XREAD BLOCK 0 STREAMS {06S}s $")
        #expect(client.reply.isEmpty)
        _ = primary.send("XADD", "{06S}s", "1-1", "f", "v")
        var reader = EffectReader()
        _ = try reader.apply(tape.bytes, to: replica)
        #expect(client.isWoken)
        client.retry()
        #expect(bulks(client.reply) == ["{06S}s", "1-1", "f", "v"])
    }

    @Test(arguments: ["FLUSHALL", "PEXPIRE s 1"])
    func `the reader of a group is told when its stream ends without a write`(line: String) {
        let store = makeStore()
        _ = store.send(line: "XGROUP CREATE s g $ MKSTREAM")
        let client = BlockedClient(store, "XREADGROUP GROUP g c BLOCK 0 STREAMS s >")
        _ = store.send(line: line)
        _ = store.keyspace.expireSome(now: store.now + 2, limit: 1)
        #expect(client.isWoken)
        client.retry()
        #expect(client.reply.hasPrefix("-NOGROUP No such key 's' or consumer group 'g'"))
    }

    @Test func `a large entry is not copied for all groups at once`() {
        let store = makeStore()
        for group in 0..<3 { _ = store.send(line: "XGROUP CREATE s g\(group) $ MKSTREAM") }
        let clients = (0..<3).map { (group: Int) in
            BlockedClient(store, "XREADGROUP GROUP g\(group) c BLOCK 0 STREAMS s >")
        }
        _ = store.send("XADD", "s", "1-1", "f", String(repeating: "v", count: 8 << 20))
        let areServed = clients.map { $0.servedText != nil }
        #expect(areServed == [true, true, false])
        #expect(clients[2].isWoken)
        clients[2].retry()
        let byteCount = clients[2].reply.utf8.count
        #expect(byteCount > 8 << 20)
    }

    @Test func `the deadline is rounded up, and memory is limited`() {
        let store = makeStore()
        let deadlines = ["0", "0.0001", "2", "1e15"].map {
            BlockedClient(store, "BLPOP k \($0)").waiter.request?.deadline
        }
        #expect(deadlines == [.max, store.now + 1, store.now + 2_000, store.now + Int64(1e18)])
        let client = BlockedClient(store, "BLPOP a b c d 0", byteLimit: 1_000)
        #expect(client.reply.contains("bytes of memory, but the limit is 1000;"))
        #expect(waiterCount(store) == 4)
    }
}
