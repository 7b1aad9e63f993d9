import ClusterService
import DataPath
import EmberCluster
import HostSystem
import Keyspace
import RDBFormat
import RESPAdapter
import Testing

/// The disk takes no more effects. The error texts are those of `redis-server`.
@Suite struct FullDiskTests {
    private static let refusal =
        "-MISCONF Errors writing to the AOF file: No space left on device\r\n"

    @Test func `writes are refused, reads go on, and all is well when there is room`() async throws
    {
        try await withNode { node, client in
            try await client.expect("SET", "k", "1", is: "+OK\r\n")
            try await client.expect("MULTI", is: "+OK\r\n")
            try await client.expect("SET", "k", "2", is: "+QUEUED\r\n")
            let effects = node.control.published.effects
            effects.admit(.stalled)
            try await client.expect("EXEC", is: Self.refusal)
            try await client.expect("SET", "k", "3", is: Self.refusal)
            try await client.expect("FLUSHALL", is: Self.refusal)
            try await client.expect("GET", "k", is: "$1\r\n1\r\n")
            try await client.expect("KEYS", "*", is: "*1\r\n$1\r\nk\r\n")
            try await client.expect("MULTI", is: "+OK\r\n")
            try await client.expect("GET", "k", is: "+QUEUED\r\n")
            try await client.expect("EXEC", is: "*1\r\n$1\r\n1\r\n")
            effects.admit(.unlimited)
            try await client.expect("SET", "k", "4", is: "+OK\r\n")
        }
    }

    @Test func `deletions pass when other writes have no room`() async throws {
        try await withNode { node, client in
            try await client.expect("MSET", "{k}1", "1", "{k}2", "2", is: "+OK\r\n")
            node.control.published.effects.admit(
                DiskAdmission(requestByteLimit: 0, admitsDeletions: true))
            try await client.expect("SET", "k", "3", is: Self.refusal)
            try await client.expect("EXPIRE", "{k}1", "100", is: Self.refusal)
            try await client.expect("DEL", "{k}1", is: ":1\r\n")
            for (last, reply) in [("INCR", Self.refusal), ("UNLINK", "*2\r\n:0\r\n:1\r\n")] {
                try await client.expect("MULTI", is: "+OK\r\n")
                try await client.expect("DEL", "{k}1", is: "+QUEUED\r\n")
                try await client.expect(last, "{k}2", is: "+QUEUED\r\n")
                try await client.expect("EXEC", is: reply)
            }
            try await client.expect("FLUSHALL", is: "+OK\r\n")
        }
    }

    @Test func `consumers drain their queues while they have room`() async throws {
        try await withNode { node, client in
            let effects = node.control.published.effects
            try await client.expectInline("RPUSH {q}todo a b c", is: ":3\r\n")
            try await client.expectInline("XGROUP CREATE s g 0 MKSTREAM", is: "+OK\r\n")
            try await client.expectInline("XADD s 1-1 f v", is: "$3\r\n1-1\r\n")
            effects.admit(
                DiskAdmission(requestByteLimit: 0, consumerByteLimit: 1_000, admitsDeletions: true))
            try await client.expectInline("XREADGROUP GROUP g c STREAMS s >", shows: "1-1")
            try await client.expectInline("XCLAIM s g d 0 1-1 JUSTID", shows: "1-1")
            try await client.expectInline("BLMOVE {q}todo {q}busy LEFT LEFT 0", is: "$1\r\na\r\n")
            let long = "{q}" + String(repeating: "x", count: 1_000)
            try await client.expect("RPOPLPUSH", "{q}todo", long, is: Self.refusal)
            try await client.expect("MULTI", is: "+OK\r\n")
            try await client.expectInline("LREM {q}busy 1 a", is: "+QUEUED\r\n")
            try await client.expectInline("RPOPLPUSH {q}todo {q}busy", is: "+QUEUED\r\n")
            try await client.expect("EXEC", is: "*2\r\n:1\r\n$1\r\nc\r\n")
            effects.admit(DiskAdmission(requestByteLimit: 0, admitsDeletions: true))
            try await client.expectInline("RPOPLPUSH {q}todo {q}busy", is: Self.refusal)
            try await client.expectInline("XACK s g 1-1", is: ":1\r\n")
        }
    }

    @Test(arguments: ["", "#!lua\n"])
    func `a script may remove keys, and is undone if it goes on to add some`(
        shebang: String
    ) async throws {
        let remove = shebang + "return redis.call('DEL', KEYS[1])"
        let replace = shebang + "redis.call('DEL', KEYS[1]) redis.pcall('SET', KEYS[1], 2)"
        let add = shebang + "redis.pcall('SET', KEYS[1], 2)"
        let circle = shebang + "for i = 1, 999 do redis.call('RPOPLPUSH', KEYS[1], KEYS[1]) end"
        try await withNode { node, client in
            try await client.expect("MSET", "{k}1", "1", "{k}2", "1", is: "+OK\r\n")
            try await client.expect("RPUSH", "q", "a", is: ":1\r\n")
            node.control.published.effects.admit(
                DiskAdmission(requestByteLimit: 0, consumerByteLimit: 1_000, admitsDeletions: true))
            try await client.expect("EVAL", replace, "1", "{k}1", is: Self.refusal)
            try await client.expect("EVAL", circle, "1", "q", is: Self.refusal)
            try await client.expect("EVAL", remove, "1", "{k}1", is: ":1\r\n")
            try await client.expect("MULTI", is: "+OK\r\n")
            try await client.expect("DEL", "{k}2", is: "+QUEUED\r\n")
            try await client.expect("EVAL", add, "1", "{k}1", is: "+QUEUED\r\n")
            try await client.expect("EXEC", begins: "-EXECABORT")
            try await client.expect("MULTI", is: "+OK\r\n")
            try await client.expect("DEL", "{k}1", is: "+QUEUED\r\n")
            try await client.expect("EVAL", remove, "1", "{k}2", is: "+QUEUED\r\n")
            try await client.expect("EXEC", is: "*2\r\n:0\r\n:1\r\n")
        }
    }

    @Test func `a short script removes many keys when only deletions have room`() async throws {
        try await withNode { node, client in
            let each = "for i = 1, 2000 do redis.call(ARGV[1], KEYS[1] .. i, i) end"
            try await client.expect("EVAL", each, "1", "{k}", "SADD", is: "$-1\r\n")
            node.control.published.effects.admit(
                DiskAdmission(requestByteLimit: 0, admitsDeletions: true))
            try await client.expect("EVAL", each, "1", "{k}", "SREM", is: "$-1\r\n")
            try await client.expect("DBSIZE", is: ":0\r\n")
        }
    }

    @Test func `a write that is too large is refused, or waits for a rewrite`() async throws {
        try await withNode { node, client in
            let effects = node.control.published.effects
            let large = String(repeating: "x", count: 200)
            effects.admit(DiskAdmission(requestByteLimit: 100, admitsDeletions: true))
            try await client.expect("SET", "k", "1", is: "+OK\r\n")
            try await client.expect("SET", "k", large, is: Self.refusal)
            effects.admit(
                DiskAdmission(requestByteLimit: 100, admitsDeletions: true, isRewriting: true))
            try await client.send("PING\r\nSET k \(large)\r\n")
            try await client.expectReply(is: "+PONG\r\n")
            let other = try await RESPClient.connect(port: node.server.port)
            try await other.expect("STRLEN", "k", is: ":1\r\n")
            effects.admit(.unlimited)
            try await client.expectReply(is: "+OK\r\n")
        }
    }

    @Test func `a compressed value needs room for its full size`() async throws {
        // One literal byte, and 10,000 times 264 more: 2,640,001 bytes from 30,002.
        let head: [UInt8] = [0xC3, 0x80, 0, 0, 0x75, 0x32, 0x80, 0, 0x28, 0x48, 0x81, 0, 0x61]
        let encoded = head + (0..<10_000).flatMap { _ -> [UInt8] in [0xE0, 255, 0] }
        let payload = encoded.withUnsafeBytes { ValuePayload.payload(of: .string, $0, version: 10) }
        let start = "*4\r\n$7\r\nRESTORE\r\n$1\r\nk\r\n$1\r\n0\r\n$\(payload.count)\r\n"
        let restore = Array(start.utf8) + payload + Array("\r\n".utf8)
        try await withNode { node, client in
            let effects = node.control.published.effects
            effects.admit(DiskAdmission(requestByteLimit: 1 << 20, admitsDeletions: true))
            try await client.send(restore)
            try await client.expectReply(is: Self.refusal)
            try await client.expect("MULTI", is: "+OK\r\n")
            try await client.send(restore)
            try await client.expectReply(is: "+QUEUED\r\n")
            try await client.expect("EXEC", is: Self.refusal)
            effects.admit(DiskAdmission(requestByteLimit: 4 << 20, admitsDeletions: true))
            try await client.send(restore)
            try await client.expectReply(is: "+OK\r\n")
        }
    }

    /// A disk whose kernel takes nothing.
    private struct RefusingDisk: KeyPersistence {
        var status: PersistenceStatus { PersistenceStatus(.everysec) }
        var isDamaged: Bool { false }
        func commit() -> Bool { false }
        func requestBase() {}
        var hasUnsavedOrphans: Bool { false }
        var knownSetAside: [SetAsideData] { [] }
        func listSetAside() async throws(ClusterError) -> [SetAsideData] { [] }
        func removeSetAside(_ id: String) async throws(ClusterError) -> Bool { false }
    }

    @Test(arguments: [
        "SET k 1", "SET k 1\r\nQUIT", "GET k\r\nINCR k\r\nGET k", "EXEC", "FLUSHALL",
        "SET k 1\r\nWAIT 0 0",
    ])
    func `no reply leaves for a write that the kernel has not taken`(requests: String) async throws
    {
        let node = try await TestNode.start(persistence: RefusingDisk())
        let client = try await RESPClient.connect(port: node.server.port)
        try await client.expect("GET", "other", is: "$-1\r\n")
        // In one batch with `EXEC`, these replies would leave whenever the turn ends before it.
        if requests == "EXEC" {
            try await client.expect("MULTI", is: "+OK\r\n")
            try await client.expect("SET", "k", "1", is: "+QUEUED\r\n")
        }
        try await client.send(requests + "\r\n")
        await #expect(throws: (any Error).self) { try await client.reply() }
        await node.server.stop(draining: .seconds(1))
    }

    @Test func `a write that waits for a stalled disk loses its connection`() async throws {
        try await withNode { node, client in
            let effects = node.control.published.effects
            effects.flush(through: 0)
            effects.write(through: 1)
            try await client.send("SET k 1\r\n")
            let reader = try await RESPClient.connect(port: node.server.port)
            try await reader.wait { effects.hasWaiting }
            effects.admit(.stalled)
            await #expect(throws: (any Error).self) { try await client.reply() }
            try await reader.expect("PING", is: "+PONG\r\n")
        }
    }

    @Test func `a reply waits for the disk as it waits for replicas`() async throws {
        try await withNode { node, client in
            let effects = node.control.published.effects
            effects.flush(through: 0)
            effects.write(through: 1)
            try await client.send("SET k 1\r\n")
            effects.release(through: 1)
            #expect(effects.safeOffset == 0)
            effects.flush(through: 1)
            try await client.expectReply(is: "+OK\r\n")
        }
    }

    @Test func `while the keys are being read, clients hear that`() async throws {
        try await withNode { node, client in
            let published = node.control.published
            published.effects.load(true)
            published.publishLease(until: .zero)
            let refusal = "-LOADING Redis is loading the dataset in memory\r\n"
            try await client.expect("GET", "k", is: refusal)
            try await client.expect("FLUSHALL", is: refusal)
            try await client.expect(
                "INFO", "persistence", shows: "loading:1\r\nloading_start_time:")
            published.effects.expectLoad(8_000)
            published.effects.noteLoaded(1_004)
            let progress = """
                loading_total_bytes:8000\r\nloading_loaded_bytes:1004\r\n\
                loading_loaded_perc:12.55\r\nloading_eta_seconds:
                """
            try await client.expect("INFO", "persistence", shows: progress)
            published.effects.load(false)
            published.publishLease(until: .distantFuture)
            try await client.expect("GET", "k", is: "$-1\r\n")
        }
    }
}
