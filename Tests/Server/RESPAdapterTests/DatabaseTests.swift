import ClusterEngine
import ClusterService
import DataPath
import EmberCluster
import Keyspace
import RESPAdapter
import RaftConsensus
import Synchronization
import Testing

extension ClusterFixture {
    /// The keyspace `databases`: the first node is the primary, and the second is a spare.
    static func databases(seenBy node: NodeID = first) -> ClusterFixture {
        var fixture = ClusterFixture.alone()
        fixture.nodes = [first, second]
        fixture.hasReplica = true
        fixture.keyspace = .databases
        fixture.selfID = node
        return fixture
    }
}

extension RESPClient {
    /// Sends inline requests, and compares each reply without its last line end.
    fileprivate func converse(
        _ steps: KeyValuePairs<String, String>, sourceLocation: SourceLocation = #_sourceLocation
    ) async throws {
        for (line, expected) in steps {
            let reply = try await askInline(line)
            #expect(reply == expected + "\r\n", "\(line)", sourceLocation: sourceLocation)
        }
    }

    /// Queues the commands, and returns the reply to `EXEC`.
    fileprivate func transact(_ lines: String...) async throws -> String {
        try await expect("MULTI", is: "+OK\r\n")
        for line in lines { try await expectInline(line, is: "+QUEUED\r\n") }
        return try await ask("EXEC")
    }

    func expectCloseWithoutReply() async throws {
        try await waitForClose()
        #expect(unreadByteCount == 0)
    }
}

/// A node of the keyspace `databases` answers as a standalone Redis (see "Databases" in
/// Keyspace/DESIGN.md).
@Suite struct DatabaseTests {
    private let twoDatabases =
        "ERR a transaction or script can write to only one database, and this one writes to 0 "
        + "and 1; nothing was changed\r\n"

    @Test func `each database has its own keys, and they work together`() async throws {
        try await withNode(.databases()) { node, client in
            try await client.converse([
                "MSET a 1 b 2": "+OK", "SELECT 15": "+OK", "EXISTS a b": ":0", "SET a 15": "+OK",
                "RENAME a c": "+OK", "DBSIZE": ":1", "KEYS *": "*1\r\n$1\r\nc",
                "SELECT 16": "-ERR DB index is out of range",
                "SELECT -1": "-ERR DB index is out of range",
                "SELECT x": "-ERR value is not an integer or out of range",
                "OBJECT ENCODING c": "$3\r\nint", "SPUBLISH channel m": ":0",
                "MIGRATE 127.0.0.1 1 \"\" 0 10 KEYS a b": "+NOKEY",
            ])
            #expect(node.keyspace.keyCount(in: HashSlot(15)!) == 1)
            try await client.expect("CLIENT", "INFO", shows: " db=15 ")
            try await client.expect(
                "INFO", "keyspace",
                shows: "db0:keys=2,expires=0,avg_ttl=0,subexpiry=0\r\n"
                    + "db15:keys=1,expires=0,avg_ttl=0,subexpiry=0\r\n")
            try await client.converse(["FLUSHDB": "+OK", "RESET": "+RESET", "EXISTS a b": ":2"])
            try await client.expect("CLIENT", "INFO", shows: " db=0 ")
        }
    }

    @Test func `the node describes itself as a standalone one`() async throws {
        try await withNode(.databases()) { _, client in
            try await client.expect("INFO", "server", shows: "redis_mode:standalone\r\n")
            try await client.expect("INFO", "cluster", shows: "cluster_enabled:0\r\n")
            try await client.expect("INFO", "replication", shows: "role:master\r\n")
            try await client.expect("HELLO", "2", shows: "standalone\r\n$4\r\nrole\r\n$6\r\nmaster")
            let refusal = "-ERR This instance has cluster support disabled"
            try await client.converse([
                "CONFIG GET databases": "*2\r\n$9\r\ndatabases\r\n$2\r\n16",
                "CONFIG GET cluster-enabled": "*2\r\n$15\r\ncluster-enabled\r\n$2\r\nno",
                "CLUSTER SLOTS": refusal, "CLUSTER RESET": refusal, "ASKING": refusal,
                "CLUSTER COUNTKEYSINSLOT 0": refusal, "CLUSTER GETKEYSINSLOT 0 1": refusal,
                "CLUSTERSCAN 0": refusal, "READONLY": "+OK", "READWRITE": "+OK",
            ])
            #expect(try await client.transact("CLUSTER DELSLOTS 1").hasSuffix("disabled\r\n"))
            for line in ["SWAPDB 0 1", "REPLICAOF NO ONE", "FAILOVER", "MOVE a 1"] {
                try await client.expectInline(line, shows: " is not supported")
            }
            for rule in ["db=0,1", "(~a db=0 +get)", "resetdbs"] {
                try await client.expect("ACL", "SETUSER", "u", rule, shows: "are supported only")
            }
        }
    }

    @Test func `a transaction reads several databases, and writes to one`() async throws {
        try await withNode(.databases()) { _, client in
            try await client.converse(["SET a 0": "+OK", "WATCH a b": "+OK"])
            var reply = try await client.transact(
                "GET a", "SELECT 1", "MSET a 1 b 1", "SELECT 99", "DBSIZE")
            #expect(
                reply == "*5\r\n$1\r\n0\r\n+OK\r\n+OK\r\n-ERR DB index is out of range\r\n:2\r\n")
            try await client.converse(["GET a": "$1\r\n1", "SELECT 0": "+OK"])
            for write in ["DEL a", "FLUSHDB", "EVAL \"redis.call('DEL', 'a')\" 0"] {
                reply = try await client.transact("INCR a", "SELECT 1", write)
                #expect(reply == "-EXECABORT Transaction discarded because of: " + twoDatabases)
                try await client.converse(["GET a": "$1\r\n0"])
            }
            reply = try await client.transact("SET c 0", "SELECT 1", "FLUSHALL")
            #expect(reply == "*3\r\n+OK\r\n+OK\r\n+OK\r\n")
        }
    }

    @Test func `a watch stays with the database in which it began`() async throws {
        try await withNode(.databases()) { node, client in
            let other = try await node.client()
            try await client.converse(["SELECT 2": "+OK", "WATCH a b": "+OK"])
            try await other.converse(["SET a 1": "+OK"])
            #expect(try await client.transact("INCR a", "INCR b") == "*2\r\n:1\r\n:1\r\n")
            try await client.converse(["WATCH a b": "+OK", "SELECT 3": "+OK"])
            try await other.converse(["SELECT 2": "+OK", "INCR b": ":2"])
            #expect(try await client.transact("INCR a") == "*-1\r\n")
        }
    }

    @Test func `a flush that is undone leaves no record in the audit`() async throws {
        try await withNode(.databases()) { node, client in
            let flushes = Mutex(0)
            node.audit.observe { record in
                if record.flush != nil { flushes.withLock { $0 += 1 } }
            }
            try await client.converse(["SET a 1": "+OK"])
            let reply = try await client.transact("FLUSHDB", "SELECT 1", "SET b 1")
            #expect(reply.hasPrefix("-EXECABORT"))
            let script = "redis.call('FLUSHDB') redis.call('SELECT', 1) redis.call('SET', 'b', 1)"
            try await client.expect("EVAL", script, "0", is: "-" + twoDatabases)
            try await client.converse(["EXISTS a": ":1"])
            #expect(flushes.withLock { $0 } == 0)
            #expect(try await client.transact("FLUSHDB") == "*1\r\n+OK\r\n")
            #expect(flushes.withLock { $0 } == 1)
        }
    }

    @Test func `a script uses any keys, and its SELECT ends with it`() async throws {
        try await withNode(.databases()) { _, client in
            try await client.converse(["SELECT 1": "+OK", "SET a 7": "+OK", "SELECT 0": "+OK"])
            let undeclared = "#!lua flags=no-cluster\nredis.call('SET', 'x', 1) "
            try await client.expect(
                "EVAL", undeclared + "return redis.call('INCR', 'y')", "0", is: ":1\r\n")
            // Its first try holds only database 0, and is undone.
            let crossing = "redis.call('INCR', KEYS[1]) redis.call('SELECT', 1) "
            try await client.expect(
                "EVAL", crossing + "return redis.call('GET', 'a')", "1", "y", is: "$1\r\n7\r\n")
            try await client.expect(
                "EVAL", crossing + "redis.pcall('DEL', 'a')", "1", "y", is: "-" + twoDatabases)
            try await client.converse(["GET y": "$1\r\n2"])
            let reply = try await client.transact(
                "EVAL \"redis.call('SELECT', 1) return redis.call('GET', 'a')\" 1 y", "GET a")
            #expect(reply == "*2\r\n$1\r\n7\r\n$-1\r\n")
            try await client.expect(
                "EVAL", "redis.call('FLUSHDB') return redis.call('DBSIZE')", "1", "y", is: ":0\r\n")
            try await client.converse(["SELECT 1": "+OK", "GET a": "$1\r\n7"])
        }
    }

    @Test func `waiters, monitors, notifications and caches know the database`() async throws {
        try await withNode(.databases()) { node, client in
            let blocked = try await node.client()
            let monitor = try await node.client()
            let listener = try await node.client()
            let cache = try await node.client()
            try await client.converse(["CONFIG SET notify-keyspace-events El": "+OK"])
            try await listener.expect("SUBSCRIBE", "__keyevent@4__:rpop", begins: "*3")
            try await cache.expect("HELLO", "3", begins: "%")
            try await cache.converse(["SELECT 4": "+OK", "CLIENT TRACKING on": "+OK", "GET c": "_"])
            try await blocked.converse(["SELECT 4": "+OK"])
            try await blocked.send("BRPOP a b 0\r\n")
            try await client.wait { node.server.blockedConnections == 1 }
            try await client.converse(["LPUSH b other": ":1", "SELECT 4": "+OK"])
            try await monitor.converse(["MONITOR": "+OK"])
            try await client.converse(["LPUSH b job": ":1", "SET c 1": "+OK"])
            try await blocked.expectReply(is: "*2\r\n$1\r\nb\r\n$3\r\njob\r\n")
            #expect(try await monitor.reply().contains(" [4 127.0.0.1:"))
            #expect(try await listener.reply().hasSuffix("__keyevent@4__:rpop\r\n$1\r\nb\r\n"))
            try await cache.expectReply(is: ">2\r\n$10\r\ninvalidate\r\n*1\r\n$1\r\nc\r\n")
        }
    }

    @Test func `a replica serves reads without READONLY, and refuses writes`() async throws {
        try await withNode(.databases(seenBy: ClusterFixture.replica)) { node, client in
            node.control.published.publishLease(until: .zero)
            try await client.expect("GET", "a", begins: "-LOADING")
            node.keyspace.take(.replica)
            let refusal = "-READONLY You can't write against a read only replica."
            try await client.converse([
                "SELECT 1": "+OK", "EXISTS a b": ":0", "SET a 1": refusal, "BRPOP a b 0": refusal,
                "FLUSHDB": refusal, "EVAL \"return redis.call('EXISTS', 'a')\" 0": ":0",
                "EVAL \"redis.call('DEL', 'a')\" 1 a": refusal,
            ])
            try await client.expect("ROLE", shows: "slave\r\n$9\r\n127.0.0.1\r\n:7001\r\n")
        }
    }

    @Test func `a spare is no master, and sends its clients away`() async throws {
        try await withNode(.databases(seenBy: ClusterFixture.second)) { node, client in
            func expectRefusal(of line: String, _ text: String) async throws {
                let refused = try await node.client()
                try await refused.expectInline(line, begins: "-READONLY This node \(text)")
                try await refused.expectCloseWithoutReply()
            }
            for line in [
                "GET a", "SET a 1", "WATCH a", "EVAL \"redis.call('GET', 'a')\" 0", "FLUSHDB",
                "FLUSHALL", "KEYS *", "SCAN 0", "DBSIZE", "EVAL \"redis.call('DBSIZE')\" 0",
            ] {
                try await expectRefusal(of: line, "is not an active primary")
            }
            for line in ["SAVE", "BGSAVE", "SYNC"] {
                try await expectRefusal(of: line, "is a spare and serves no databases")
            }
            let pipeline = try await node.client()
            try await pipeline.send("MULTI\r\nDBSIZE\r\nEXEC\r\n")
            for start in ["+OK", "-READONLY ", "-EXECABORT "] {
                #expect(try await pipeline.reply().hasPrefix(start))
            }
            try await pipeline.expectCloseWithoutReply()
            try await client.expect("ROLE", shows: "slave\r\n$9\r\n127.0.0.1\r\n:7001\r\n")
            try await client.expect("HELLO", "2", shows: "role\r\n$7\r\nreplica")
            try await client.expect("SSUBSCRIBE", "a", "b", begins: "*3\r\n$10\r\nssubscribe")
        }
    }

    @Test(arguments: [false, true])
    func `a primary closes all clients when its role or its lease ends`(isDemoted: Bool)
        async throws
    {
        try await withNode(.databases()) { node, idle in
            let blocked = try await node.client()
            let subscriber = try await node.client()
            let writer = try await node.client()
            let published = node.control.published
            try await subscriber.expect("SUBSCRIBE", "news", begins: "*3")
            try await blocked.send("BRPOP a b 0\r\n")
            try await idle.wait { node.server.blockedConnections == 1 }
            // A handover that is given up closes nobody.
            published.publishLease(until: .zero, orWaitUntil: .distantFuture)
            try await writer.send("PING\r\nINCR n\r\n")
            try await writer.expectReply(is: "+PONG\r\n")
            try await idle.expect("ROLE", shows: "master")
            published.publishLease(until: .distantFuture)
            try await writer.expectReply(is: ":1\r\n")

            published.publishLease(until: .zero, orWaitUntil: .distantFuture)
            try await writer.send("PING\r\nINCR n\r\n")
            try await writer.expectReply(is: "+PONG\r\n")
            if isDemoted {
                var fixture = ClusterFixture.databases()
                fixture.revision += 1
                fixture.slots = [(ClusterFixture.second, 0, 16_383)]
                node.publish(fixture)
            }
            published.publishLease(until: .zero)
            for client in [idle, blocked, subscriber, writer] {
                try await client.expectCloseWithoutReply()
            }
            let late = try await node.client()
            try await late.expect("INFO", "replication", shows: "role:slave\r\n")
            try await late.expect("INCR", "n", begins: "-READONLY ")
            try await late.expectCloseWithoutReply()
            guard !isDemoted else { return }
            let publisher = try await node.client()
            try await publisher.expect("PUBLISH", "news", "late", begins: ":")
            try await publisher.expectCloseWithoutReply()
        }
    }

    @Test func `a replica that becomes a spare closes its readers`() {
        #expect(StandaloneRole.replica.closesClients(before: .spare))
        #expect(!StandaloneRole.spare.closesClients(before: .replica))
    }

    @Test func `a former primary closes its writers, however late they come`() {
        var roles = RoleHistory()
        for role in [StandaloneRole.primary, .replica] { _ = roles.change(to: role, at: .zero) }
        let late = Instant.zero.advanced(by: .seconds(3_600))
        #expect(roles.closesRefusedClient(connectedAt: late, lease: .seconds(1)))
    }

    @Test(arguments: [StandaloneRole.replica, nil])
    func `a new replica and a removed node close the writers that came soon after`(
        role: StandaloneRole?
    ) {
        var roles = RoleHistory()
        _ = roles.change(to: .spare, at: .zero)
        _ = roles.change(to: role, at: Instant.zero.advanced(by: .seconds(100)))
        func closes(connectedAt seconds: Int, lease: Int = 1) -> Bool {
            roles.closesRefusedClient(
                connectedAt: Instant.zero.advanced(by: .seconds(seconds)), lease: .seconds(lease))
        }
        #expect(closes(connectedAt: 109))
        #expect(!closes(connectedAt: 111))
        #expect(closes(connectedAt: 111, lease: 30))
    }

    @Test func `a connection from before the forming goes on, unless it has lost a SELECT`()
        async throws
    {
        try await withNode(.alone(slots: [])) { node, client in
            let misled = try await node.client()
            try await misled.expect("SELECT", "1", begins: "-ERR")
            try await client.expect("ACL", "SETUSER", "u", "db=0", shows: "are supported only")
            var fixture = ClusterFixture.databases()
            fixture.revision += 1
            node.publish(fixture)
            try await misled.expectCloseWithoutReply()
            try await client.converse(["MSET a 1 b 2": "+OK", "SELECT 1": "+OK", "GET a": "$-1"])
            #expect(node.keyspace.keyCount(in: Database.zero.slot) == 2)
        }
    }

    @Test func `a restarted node knows its keyspace before its log is applied`() {
        let routing = RoutingSnapshot(
            state: ClusterFixture.alone(slots: []).state, selfID: ClusterFixture.first,
            member: RaftID(1), remembered: ClusterFixture.databases().state.settings)
        #expect(routing.keyspace == .databases)
        #expect(routing.databaseCount == 16)
    }
}
