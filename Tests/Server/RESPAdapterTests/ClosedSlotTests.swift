import ClusterEngine
import ClusterService
import DataPath
import EmberCluster
import Keyspace
import RESPAdapter
import Testing

private let job = JobID(high: 0x7000, low: 1 << 63)

extension ClusterFixture {
    /// The next revision, in which one slot is closed.
    func closing(_ slot: HashSlot, to mode: SlotClosure.Mode = .all) -> ClusterFixture {
        var fixture = reopened
        fixture.closures = [SlotClosure(SlotSet(slot), to: mode, by: job, at: fixture.revision)]
        return fixture
    }

    var reopened: ClusterFixture {
        var fixture = self
        fixture.revision += 1
        fixture.health = [:]
        fixture.closures = []
        return fixture
    }

    /// The job that closes slots is an import.
    fileprivate var importing: ClusterFixture {
        let request = ImportRequest(from: .file("a"), by: Self.first, boot: 6)
        var fixture = self
        fixture.jobs = [Job(id: job, kind: .keyImport(request), createdAt: 0, createdBy: "test")]
        return fixture
    }
}

/// What clients get in slots that an operation has closed (see
/// "An operation can close slots to clients" in DataPath/DESIGN.md). The key `k` is in such a slot,
/// and `free` is not.
@Suite struct ClosedSlotTests {
    private let ok = "+OK\r\n"
    private let queued = "+QUEUED\r\n"
    private let refusal = "-TRYAGAIN The slot is closed by operation \(job)\r\n"
    private let writeRefusal = "-TRYAGAIN The slot is closed to writes by operation \(job)\r\n"
    private let closed = ClusterFixture.alone().closing(keySlot("k"))
    private let readOnly = ClusterFixture.alone().closing(keySlot("k"), to: .writes)

    @Test func `every command that touches a closed slot is refused, until it opens`() async throws
    {
        try await withNode { node, client in
            try await client.expectInline("SET k 1", is: ok)
            node.publish(closed)
            for line in [
                "GET k", "INCR k", "BLPOP k 1", "WATCH k", "KEYS *", "SCAN 0", "RANDOMKEY",
                "FLUSHALL", "FLUSHDB", "MIGRATE 127.0.0.1 1 k 0 10",
            ] {
                try await client.expectInline(line, is: refusal)
            }
            try await client.expectInline("SET free 1", is: ok)
            try await client.expectInline("DBSIZE", is: ":2\r\n")
            try await client.expectInline("SPUBLISH k hello", is: ":0\r\n")
            node.publish(closed.reopened)
            try await client.expectInline("INCR k", is: ":2\r\n")
        }
    }

    @Test func `a slot that is closed to writes is still read`() async throws {
        try await withNode(readOnly) { _, client in
            try await client.expectInline("GET k", is: "$-1\r\n")
            try await client.expectInline("KEYS *", is: "*0\r\n")
            try await client.expectInline("SET k 1", is: writeRefusal)
            try await client.expectInline("FLUSHALL", is: writeRefusal)
            try await client.expect("EVAL", "return redis.call('exists', 'k')", "0", is: ":0\r\n")
            let script = "redis.call('get', 'k') return redis.pcall('set', 'k', 1)"
            try await client.expect("EVAL", script, "1", "k", is: writeRefusal)
        }
    }

    @Test(arguments: ["SET k 1", "FLUSHALL"])
    func `a transaction that was queued before is refused as a whole`(line: String) async throws {
        try await withNode { node, client in
            try await client.expectInline("MULTI", is: ok)
            try await client.expectInline(line, is: queued)
            node.publish(closed)
            try await client.expectInline("EXEC", is: refusal)
            try await client.expectInline("DBSIZE", is: ":0\r\n")
        }
    }

    @Test func `a script is refused whether or not it declares the key, and is undone`()
        async throws
    {
        try await withNode(closed) { _, client in
            try await client.expect("EVAL", "return 1", "1", "k", is: refusal)
            try await client.expect("EVAL", "return redis.pcall('get', 'k')", "0", is: refusal)
            try await client.expect("EVAL", "return redis.pcall('flushall')", "0", is: refusal)
            let script = """
                #!lua flags=allow-cross-slot-keys
                redis.call('set', 'free', 1) redis.pcall('set', 'k', 1)
                """
            try await client.expect("EVAL", script, "0", is: refusal)
            try await client.expectInline("DBSIZE", is: ":0\r\n")
        }
    }

    @Test(arguments: SlotClosure.Mode.allCases)
    func `a blocked client is refused, and takes nothing from an import`(mode: SlotClosure.Mode)
        async throws
    {
        try await withNode { node, client in
            let worker = try await node.client()
            try await worker.send("BLPOP k 600\r\n")
            try await client.waitForInfo("blocked_clients", toBe: "1")
            try await client.expectInline("CLIENT SETNAME ember-import", is: ok)
            node.publish((mode == .all ? closed : readOnly).importing)
            try await client.expectInline("RPUSH k a", is: ":1\r\n")
            try await worker.expectReply(is: mode == .all ? refusal : writeRefusal)
            try await client.expectInline("LLEN k", is: ":1\r\n")
        }
    }

    @Test func `an import passes only the slots that an import has closed`() async throws {
        try await withNode(closed) { node, client in
            try await client.expectInline("CLIENT SETNAME ember-import", is: ok)
            try await client.expectInline("SET k 1", is: refusal)
            node.publish(closed.closing(keySlot("k")).importing)
            try await client.expectInline("MULTI", is: ok)
            try await client.expectInline("SET k 1", is: queued)
            try await client.expectInline("EXEC", is: "*1\r\n+OK\r\n")
            try await client.expectInline("CLIENT SETNAME other", is: ok)
            try await client.expectInline("GET k", is: refusal)
        }
    }

    @Test func `a replica refuses reads, and other shards redirect`() async throws {
        var fixture = ClusterFixture().closing(keySlot("bar"))
        fixture.selfID = ClusterFixture.replica
        fixture.selfAddress = ClusterFixture.address(3)
        try await withNode(fixture) { node, client in
            node.keyspace.take(.replica)
            try await client.expectInline("READONLY", is: ok)
            try await client.expectInline("GET bar", is: refusal)
            try await client.expectInline("SCAN 0", is: refusal)
            node.publish(fixture.closing(keySlot("foo")))
            try await client.expectInline("GET foo", begins: "-MOVED 12182")
            try await client.expectInline("KEYS *", is: "*0\r\n")
        }
    }

    @Test func `a scan of the cluster stops at a closed slot`() async throws {
        try await withNode(closed) { _, client in
            let slot = "\(keySlot("k"))"
            let first = try await client.ask("CLUSTERSCAN", "0", "SLOT", slot)
            let cursor = String(first.split(separator: "\r\n")[2])
            try await client.expect("CLUSTERSCAN", cursor, "SLOT", slot, is: refusal)
        }
    }

    @Test func `a closed database is loading, and the others are served`() async throws {
        let loading = "-LOADING The database is closed by operation \(job)\r\n"
        try await withNode(.databases().closing(Database.zero.slot)) { _, client in
            for line in ["GET k", "KEYS *", "FLUSHDB"] {
                try await client.expectInline(line, is: loading)
            }
            try await client.expectInline("INFO replication", shows: "role:master")
            try await client.expectInline("SELECT 1", is: ok)
            try await client.expectInline("FLUSHDB", is: ok)
            try await client.expectInline("FLUSHALL", is: loading)
            let script = "redis.call('select', 0) return redis.pcall('get', 'k')"
            try await client.expect("EVAL", script, "0", is: loading)
            try await client.expect("EVAL", "return redis.call('keys', '*')", "0", is: "*0\r\n")
            try await client.expectInline("MULTI", is: ok)
            try await client.expectInline("SELECT 0", is: queued)
            try await client.expectInline("SET k 1", is: queued)
            try await client.expectInline("EXEC", is: loading)
            try await client.expectInline("SET k 1", is: ok)
        }
    }
}
