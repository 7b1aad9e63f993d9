import EmberCluster
import Keyspace
import Testing

@testable import RESPAdapter

@Suite struct ServerCommandTests {
    @Test func `INFO shows a database only when there are keys`() async throws {
        try await withNode { node, client in
            let blank = try await client.ask("INFO")
            for line in [
                "# Server\r\n", "redis_version:7.4.0\r\n", "cluster_enabled:1\r\n",
                "role:master\r\n", "tcp_port:\(node.server.port)\r\n", "connected_clients:1\r\n",
                "loading:0\r\n",
            ] {
                #expect(blank.contains(line), "\(line)")
            }
            #expect(!blank.contains("db0:"))
            try await client.expect("SET", "k", "v", "EX", "100", is: "+OK\r\n")
            let database = try #require(await client.info("keyspace")["db0"])
            let ttl = database.wholeMatch(of: /keys=1,expires=1,avg_ttl=(\d+),subexpiry=0/)
            #expect((1...100_000).contains(ttl.flatMap { Int($0.1) } ?? 0))
            try await client.expect(
                "INFO", "cluster", is: "$30\r\n# Cluster\r\ncluster_enabled:1\r\n\r\n")
        }
    }

    @Test func `INFO describes the machine, and counts refusals and awaited keys`() async throws {
        try await withNode { node, client in
            _ = try await client.ask("AUTH", "nobody", "wrong")
            let waiter = try await RESPClient.connect(port: node.server.port)
            try await waiter.send(words: ["BLPOP", "{t}a", "{t}b", "0"])
            try await client.waitForInfo("total_blocking_keys", toBe: "2")
            #expect(try await client.ask("ACL", "LOG").contains("entry-id\r\n:0\r\n"))
            let fields = try await client.info("default")
            #expect(fields["os"]?.hasPrefix("Linux ") == true)
            #expect(fields["executable"]?.hasPrefix("/") == true)
            #expect(fields["total_system_memory"].flatMap { Int($0) } ?? 0 > 1 << 26)
            #expect(fields["hz"] == "10" && fields["used_memory_peak_perc"]?.last == "%")
            #expect(
                fields["acl_access_denied_auth"] == "1" && fields["acl_access_denied_key"] == "0")
        }
    }

    @Test func `CONFIG GET matches patterns`() async throws {
        try await withNode { _, client in
            try await client.expectInline(
                "CONFIG GET CLUSTER-REQ* save nosuch",
                is: "*4\r\n$29\r\ncluster-require-full-coverage\r\n$2\r\nno\r\n"
                    + "$4\r\nsave\r\n$0\r\n\r\n")
            try await client.expectInline("CONFIG GET nosuch", is: "*0\r\n")
            try await client.expect("CONFIG", "SET", "save", "", is: "+OK\r\n")
            try await client.expect(
                "CONFIG", "GET", "cluster-allow-replica-migration", shows: "\r\nno\r\n")
            try await client.expect(
                "CONFIG", "SET", "cluster-node-timeout", "2000", shows: "PATCH /v1/cluster/config"
            )
            try await client.expectInline(
                "CONFIG SET tcp-backlog 100",
                begins: "-ERR CONFIG SET failed (possibly related to argument 'tcp-backlog')")
            try await client.expectInline(
                "CONFIG SET foo bar",
                is: "-ERR Unknown option or number of arguments for CONFIG SET - 'foo'\r\n")
            try await client.expectInline(
                "CONFIG REWRITE", is: "-ERR The server is running without a config file\r\n")
            try await client.expectInline("CONFIG RESETSTAT", is: "+OK\r\n")
        }
    }

    @Test func `a server of Redis is refused as a replica`() async throws {
        try await withNode { _, client in
            let refusal = "-ERR Redis replication is not supported, except for snapshots"
            try await client.expectInline("REPLCONF listening-port", is: "-ERR syntax error\r\n")
            try await client.expectInline("REPLCONF listening-port 1", is: "+OK\r\n")
            try await client.expectInline("PSYNC ? -1", begins: refusal)
            try await client.expectInline("SYNC", begins: refusal)
            try await client.expectInline("BGSAVE now", is: "-ERR syntax error\r\n")
            try await client.expectInline("MULTI", is: "+OK\r\n")
            try await client.expectInline(
                "SAVE", is: "-ERR Command not allowed inside a transaction\r\n")
        }
    }

    @Test func `COMMAND describes every command`() async throws {
        try await withNode { _, client in
            let count = ServerCommand.table.topLevel.count
            try await client.expectInline("COMMAND COUNT", is: ":\(count)\r\n")
            try await client.expectInline("COMMAND", begins: "*\(count)\r\n*10\r\n$4\r\nping\r\n")
            try await client.expectInline("COMMAND INFO nosuch", is: "*1\r\n$-1\r\n")
            try await client.expectInline(
                "COMMAND INFO cluster|nodes", begins: "*1\r\n*10\r\n$13\r\ncluster|nodes\r\n:2\r\n")
            try await client.expectInline(
                "COMMAND GETKEYS mset a 1 b 2", is: "*2\r\n$1\r\na\r\n$1\r\nb\r\n")
            try await client.expectInline("COMMAND GETKEYS memory usage a", is: "*1\r\n$1\r\na\r\n")
            try await client.expectInline(
                "COMMAND GETKEYS ping a", is: "-ERR The command has no key arguments\r\n")
            try await client.expectInline(
                "COMMAND LIST FILTERBY PATTERN *keyslot*", is: "*1\r\n$15\r\ncluster|keyslot\r\n")
        }
    }

    @Test func `every command of the table is executed`() async throws {
        try await withNode { _, client in
            let closing = ["quit", "shutdown"]
            for spec in ServerCommand.table.topLevel where !closing.contains(spec.fullName) {
                let subcommands = ServerCommand.table.subcommands(of: spec.id)
                for target in subcommands.isEmpty ? [spec] : subcommands {
                    let name = target.fullName.split(separator: "|").map(String.init)
                    let given = target.container == nil ? 1 : 2
                    let words = name + Array(repeating: "1", count: abs(target.arity) - given)
                    try await client.send(words: words)
                    let reply = try await client.reply()
                    #expect(!reply.contains(/unknown (sub)?command/), "\(words): \(reply)")
                    #expect(!reply.contains("wrong number"), "\(words): \(reply)")
                }
            }
        }
    }

    @Test func `AUTH aborts a transaction, and CLIENT NO-TOUCH is queued`() async throws {
        try await withNode { _, client in
            try await client.expectInline("COMMAND INFO client|no-touch", begins: "*1\r\n*10\r\n")
            try await client.expectInline("MULTI", is: "+OK\r\n")
            try await client.expectInline("CLIENT NO-TOUCH ON", is: "+QUEUED\r\n")
            try await client.expectInline("AUTH x", begins: "-ERR AUTH is no")
            try await client.expectInline("EXEC", begins: "-EXECABORT")
        }
    }

    @Test func `WAITAOF checks its arguments, and a node without a disk cannot flush`() async throws
    {
        try await withNode { _, client in
            try await client.expectInline("WAITAOF 2 0 0", shows: "must between 0 and 1")
            try await client.expectInline("WAITAOF 0 -1 0", shows: "must be positive")
            try await client.expectInline("WAITAOF 0 0 -1", shows: "timeout is negative")
            try await client.expectInline("WAITAOF 1 0 0", shows: "appendonly is disabled")
            try await client.expectInline("WAITAOF 0 0 0", is: "*2\r\n:0\r\n:0\r\n")
        }
    }

    @Test func `keys whose time has come go away unasked`() async throws {
        try await withNode { node, client in
            try await client.expect("SET", "k", "v", "PX", "1", is: "+OK\r\n")
            try await client.wait { node.keyspace.totalKeyCount() == 0 }
            try await client.expect("DBSIZE", is: ":0\r\n")
        }
    }

    @Test func `TIME and ROLE have the shape of Redis`() async throws {
        try await withNode { _, client in
            try await client.expect("ROLE", is: "*3\r\n$6\r\nmaster\r\n:0\r\n*0\r\n")
            try await client.expect("TIME", begins: "*2\r\n$10\r\n")
        }
        var fixture = ClusterFixture()
        fixture.selfID = ClusterFixture.replica
        try await withNode(fixture) { _, client in
            try await client.expect(
                "ROLE",
                is: "*5\r\n$5\r\nslave\r\n$9\r\n127.0.0.1\r\n:7001\r\n$7\r\nconnect\r\n:0\r\n")
            try await client.expectInline("INFO replication", shows: "role:slave\r\n")
        }
    }
}

@Suite struct RESPErrorTableTests {
    @Test func `every error begins with a code and ends on its line`() {
        let slot = HashSlot(1)!
        let shard = ShardID(ofFirstPrimary: ClusterFixture.first)
        let job = JobID(high: 1, low: 2)
        let cases: [(ClusterError, String)] = [
            (.invalidArgument(pointer: "/x", message: "bad"), "ERR bad"),
            (.unknownNode(ClusterFixture.first), "ERR Unknown node \(ClusterFixture.first)"),
            (.unknownShard(shard), "ERR Unknown shard \(shard)"),
            (.slotBusy(slot, owner: shard), "ERR Slot 1 is already busy"),
            (.slotUnassigned(slot), "ERR Slot 1 is already unassigned"),
            (.slotQuarantined(slot, shard: shard), "TRYAGAIN Slot 1 was just unassigned"),
            (.noLeader, "CLUSTERDOWN "),
            (.overloaded, "TRYAGAIN "),
            (.joining(target: ClusterID(high: 1, middle: 1, low: 1)), "TRYAGAIN "),
            (.notReady("starting"), "TRYAGAIN The node is not ready: starting"),
            (.outcomeUnknown, "ERR Timed out waiting for the cluster configuration change"),
            (.conflictingJob(job), "ERR Operation \(job)"),
            (.joinRefused(.bothHaveSeveralNodes), "ERR Cannot merge two clusters"),
            (.joinRefused(.overlap([.all])), "ERR Both clusters own the slots 0-16383"),
            (.internal("x"), "ERR Internal error: x"),
        ]
        for (error, prefix) in cases {
            let line = RESPErrorTable.line(for: error)
            #expect(line.hasPrefix(prefix), "\(line)")
            #expect(!line.contains("\n"))
        }
    }
}
