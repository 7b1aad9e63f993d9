import ClusterService
import EmberCluster
import GossipProtocol
import Keyspace
import Testing

/// What clients of a replica get, and how a node becomes one.
@Suite struct ReplicaTests {
    /// Slots: bar 5061, of the replica's shard; foo 12182, of another one.
    @Test func `a replica answers reads of its shard after READONLY, once its copy is whole`()
        async throws
    {
        var fixture = ClusterFixture()
        fixture.selfID = ClusterFixture.replica
        fixture.selfAddress = ClusterFixture.address(3)
        fixture.health = [:]
        let node = try await TestNode.start(fixture)
        node.keyspace.take(.loading)
        let client = try await node.client()
        let moved = "-MOVED 5061 127.0.0.1:7001\r\n"
        try await client.expect("GET", "bar", is: moved)
        try await client.expect("READONLY", is: "+OK\r\n")
        try await client.expect("GET", "bar", is: moved)
        node.keyspace.take(.replica)
        try await client.expect("GET", "bar", is: "$-1\r\n")
        try await client.expect("SET", "bar", "1", is: moved)
        try await client.expect("GET", "foo", is: "-MOVED 12182 127.0.0.1:7003\r\n")
        try await client.expect("READWRITE", is: "+OK\r\n")
        try await client.expect("GET", "bar", is: moved)
        await node.stop()
    }

    @Test func `READONLY covers transactions and watched keys, and a copy is read without a lease`()
        async throws
    {
        var fixture = ClusterFixture()
        fixture.selfID = ClusterFixture.replica
        fixture.selfAddress = ClusterFixture.address(3)
        fixture.health = [:]
        let node = try await TestNode.start(fixture)
        node.control.published.publishLease(until: .zero)
        node.keyspace.take(.replica)
        let client = try await node.client()
        let moved = "-MOVED 5061 127.0.0.1:7001\r\n"
        try await client.expect("WATCH", "bar", is: moved)
        try await client.expect("READONLY", is: "+OK\r\n")
        try await client.expect("WATCH", "bar", is: "+OK\r\n")
        try await client.expect("MULTI", is: "+OK\r\n")
        try await client.expect("GET", "bar", is: "+QUEUED\r\n")
        try await client.expect("PING", is: "+QUEUED\r\n")
        try await client.expect("EXEC", is: "*2\r\n$-1\r\n+PONG\r\n")
        // A transaction with a write is redirected to the primary as a whole.
        try await client.expect("MULTI", is: "+OK\r\n")
        try await client.expect("GET", "bar", is: "+QUEUED\r\n")
        try await client.expect("SET", "bar", "1", is: moved)
        try await client.expect("EXEC", begins: "-EXECABORT")
        // While the copy is renewed there is nothing to read.
        try await client.expect("MULTI", is: "+OK\r\n")
        try await client.expect("GET", "bar", is: "+QUEUED\r\n")
        node.keyspace.take(.loading)
        try await client.expect("EXEC", is: moved)
        await node.stop()
    }

    @Test func `a replica answers commands that read all keys`() async throws {
        var fixture = ClusterFixture()
        fixture.selfID = ClusterFixture.replica
        fixture.selfAddress = ClusterFixture.address(3)
        let node = try await TestNode.start(fixture)
        node.control.published.publishLease(until: .zero)
        node.keyspace.take(.replica)
        let client = try await node.client()
        let down = "-CLUSTERDOWN The cluster is down\r\n"
        try await client.expect("SCAN", "0", is: "*2\r\n$1\r\n0\r\n*0\r\n")
        try await client.expect("KEYS", "*", is: "*0\r\n")
        try await client.expect("FLUSHALL", begins: "-READONLY")
        node.keyspace.take(.loading)
        try await client.expect("SCAN", "0", is: down)
        await node.stop()
    }

    @Test func `FAILOVER is refused when it cannot succeed`() async throws {
        var fixture = ClusterFixture()
        fixture.selfID = ClusterFixture.replica
        fixture.selfAddress = ClusterFixture.address(3)
        fixture.health = [ClusterFixture.first: .dead]
        fixture.isInSync = true
        let node = try await TestNode.start(fixture)
        let client = try await node.client()
        try await client.expect(
            "CLUSTER", "FAILOVER",
            is: "-ERR Master is down or failed, please use CLUSTER FAILOVER FORCE\r\n")
        fixture.isInSync = false
        node.publish(fixture)
        try await client.expect(
            "CLUSTER", "FAILOVER", "FORCE", shows: "CLUSTER FAILOVER TAKEOVER")
        #expect(node.control.calls.isEmpty)
        await node.stop()
    }

    @Test func `REPLICATE and FAILOVER refuse with the texts of Redis`() async throws {
        try await withNode(ClusterFixture()) { node, client in
            let unknown = String(repeating: "9", count: 40)
            let cases = [
                ("REPLICATE \(unknown)", "Unknown node \(unknown)"),
                ("REPLICATE \(ClusterFixture.first)", "Can't replicate myself"),
                (
                    "REPLICATE \(ClusterFixture.replica)",
                    "I can only replicate a master, not a replica."
                ),
                (
                    "REPLICATE \(ClusterFixture.second)",
                    "To set a master the node must be empty and without assigned slots."
                ),
                ("FAILOVER", "You should send CLUSTER FAILOVER to a replica"),
                ("FAILOVER NOW", "syntax error"),
            ]
            for (line, text) in cases {
                try await client.expectInline("CLUSTER \(line)", is: "-ERR \(text)\r\n")
            }
            #expect(node.control.calls.isEmpty)
        }
    }
}
