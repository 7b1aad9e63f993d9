import Keyspace
import RESPAdapter
import Testing

/// `CLIENT KILL`, `CLIENT PAUSE` and `CLIENT UNPAUSE`.
@Suite struct ClientControlTests {
    private func field(_ name: String, of client: RESPClient) async throws -> String {
        let words = try await client.askInline("CLIENT INFO").split(whereSeparator: \.isWhitespace)
        return String(
            try #require(words.first { $0.hasPrefix(name + "=") }).dropFirst(name.count + 1))
    }

    // MARK: KILL

    @Test(arguments: ["id", "addr", "laddr", "user"])
    func `a filter closes the other connections that it names`(name: String) async throws {
        try await withNode(configure: { $0.threads = 2 }) { node, client in
            let other = try await node.client()
            let filter = "\(name) \(try await field(name, of: other))"
            try await client.expectInline("CLIENT KILL \(filter) TYPE pubsub", is: ":0\r\n")
            try await client.expectInline("CLIENT KILL \(filter) MAXAGE 3600", is: ":0\r\n")
            try await client.expectInline("CLIENT KILL \(filter) TYPE Normal", is: ":1\r\n")
            #expect(node.server.connections == 1)
            try await other.waitForClose()
            try await client.expectInline("CLIENT KILL \(filter)", is: ":0\r\n")
        }
    }

    @Test func `MAXAGE closes a connection when it is so old`() async throws {
        try await withNode { node, client in
            let other = try await node.client()
            try await other.run("PING")
            let deadline = ContinuousClock.now.advanced(by: .seconds(60))
            while try await field("age", of: other) == "0", ContinuousClock.now < deadline {}
            try await client.expectInline("CLIENT KILL MAXAGE 1", is: ":1\r\n")
        }
    }

    @Test func `a client that kills itself gets its reply, and no further one`() async throws {
        try await withNode { node, client in
            let first = try await node.client()
            let second = try await node.client()
            try await client.expectInline("CLIENT KILL 1.2.3.4:5", is: "-ERR No such client\r\n")
            try await first.send("CLIENT KILL \(try await field("addr", of: first))\r\nSET k v\r\n")
            try await first.expectReply(is: "+OK\r\n")
            try await first.waitForClose()
            try await client.expectInline("GET k", is: "$-1\r\n")
            let id = try await field("id", of: second)
            try await second.expectInline("CLIENT KILL ID \(id) SKIPME no", is: ":1\r\n")
            try await second.waitForClose()
        }
    }

    @Test func `KILL works in a transaction`() async throws {
        try await withNode { node, client in
            let other = try await node.client()
            try await client.run("MULTI", "CLIENT KILL \(try await field("addr", of: other))")
            try await client.expectInline("EXEC", is: "*1\r\n+OK\r\n")
            try await other.waitForClose()
        }
    }

    /// Recorded from Redis 7.0.15; `MAXAGE` is of 7.4.
    @Test(arguments: [
        ("KILL ID 0", "client-id should be greater than 0"), ("KILL ID 1 ADDR", "syntax error"),
        ("KILL TYPE x", "Unknown client type 'x'"), ("KILL USER x", "No such user 'x'"),
        ("KILL SKIPME x", "syntax error"), ("KILL x y", "syntax error"),
        ("KILL MAXAGE 0", "maxage should be greater than 0"), ("PAUSE -1", "timeout is negative"),
        ("PAUSE x", "timeout is not an integer or out of range"),
        ("PAUSE 1 x", "CLIENT PAUSE mode must be WRITE or ALL"),
    ])
    func `wrong arguments get the errors of Redis`(request: String, error: String) async throws {
        try await withNode { _, client in
            try await client.expectInline("CLIENT \(request)", is: "-ERR \(error)\r\n")
        }
    }

    // MARK: PAUSE

    @Test(arguments: [1, 3])
    func `writes wait for UNPAUSE, while reads go on`(threads: Int) async throws {
        try await withNode(configure: { $0.threads = threads }) { node, client in
            let writer = try await node.client()
            let transaction = try await node.client()
            try await transaction.run("MULTI", "SET t 1")
            try await client.expectInline("CLIENT PAUSE 9223372036854775807 WRITE", is: "+OK\r\n")
            try await writer.send("SET k v\r\nGET k\r\n")
            try await transaction.send("EXEC\r\n")
            try await client.waitForInfo("blocked_clients", toBe: "2")
            #expect(try await client.askInline("CLIENT LIST").contains(" flags=b "))
            // A shorter pause does not end the longer one.
            try await client.run("CLIENT PAUSE 0 WRITE", "MULTI", "GET k")
            try await client.expectInline("EXEC", is: "*1\r\n$-1\r\n")
            try await client.expectInline("DBSIZE", is: ":0\r\n")
            #expect(node.server.isPaused)
            try await client.expectInline("CLIENT UNPAUSE", is: "+OK\r\n")
            try await writer.expectReply(is: "+OK\r\n")
            try await writer.expectReply(is: "$1\r\nv\r\n")
            try await transaction.expectReply(is: "*1\r\n+OK\r\n")
            #expect(try await field("flags", of: writer) == "N")
            let fields = try await client.info("all")
            #expect(fields["blocked_clients"] == "0" && fields["paused_actions"] == "none")
            #expect(fields["cmdstat_set"]?.hasPrefix("calls=2,") == true)
        }
    }

    @Test func `all commands wait until the time is over, or UNPAUSE comes`() async throws {
        try await withNode { node, client in
            let start = ContinuousClock.now
            try await client.send("CLIENT PAUSE 100\r\nPING\r\n")
            try await client.expectReply(is: "+OK\r\n")
            try await client.expectReply(is: "+PONG\r\n")
            #expect(ContinuousClock.now - start >= .milliseconds(99))
            try await client.expectInline("CLIENT PAUSE 3600000 ALL", is: "+OK\r\n")
            try await client.send("GET k\r\n")
            let other = try await node.client()
            try await other.expectInline("HELLO 2", shows: "proto")
            #expect(!node.server.commands.contains { $0.name == "get" })
            try await other.expectInline("CLIENT UNPAUSE", is: "+OK\r\n")
            try await client.expectReply(is: "$-1\r\n")
        }
    }

    @Test func `expired keys are hidden during a pause, and removed after it`() async throws {
        try await withNode { node, client in
            try await client.run("MULTI", "SET k v PX 1", "CLIENT PAUSE 3600000 WRITE", "EXEC")
            try await client.waitForInfo("expired_stale_perc", toBe: "100.00")
            try await client.expectInline("GET k", is: "$-1\r\n")
            try await client.expectInline("RANDOMKEY", is: "$-1\r\n")
            #expect(node.keyspace.expireSome(now: .max, limit: 10) == 0)
            try await client.expectInline("DBSIZE", is: ":1\r\n")
            try await client.run("CLIENT UNPAUSE")
            try await client.waitForInfo("expired_keys", toBe: "1")
            // The same when the pause ends by itself.
            try await client.run("MULTI", "SET k v PX 1", "CLIENT PAUSE 20 WRITE", "EXEC")
            try await client.waitForInfo("expired_keys", toBe: "2")
        }
    }

    @Test func `a paused write is redirected when its slot has gone elsewhere`() async throws {
        var fixture = ClusterFixture()
        try await withNode(fixture) { node, client in
            let writer = try await node.client()
            try await client.run("CLIENT PAUSE 3600000 WRITE")
            try await writer.expectInline("SET c v", begins: "-MOVED 7365 ")
            try await writer.send("SET b v\r\n")
            try await client.waitForInfo("blocked_clients", toBe: "1")
            fixture.slots[0].0 = ClusterFixture.second
            fixture.revision += 1
            fixture.applied += 1
            node.publish(fixture)
            try await writer.expectReply(is: "-MOVED 3300 127.0.0.1:7002\r\n")
        }
    }

    @Test func `a paused client that is killed has nothing executed`() async throws {
        try await withNode { node, client in
            let writer = try await node.client()
            try await client.run("CLIENT PAUSE 3600000 WRITE")
            try await writer.send("SET k v\r\n")
            try await client.waitForInfo("blocked_clients", toBe: "1")
            try await client.expectInline("CLIENT KILL TYPE normal", is: ":1\r\n")
            try await client.waitForInfo("blocked_clients", toBe: "0")
            try await client.run("CLIENT UNPAUSE")
            try await client.expectInline("GET k", is: "$-1\r\n")
        }
    }
}
