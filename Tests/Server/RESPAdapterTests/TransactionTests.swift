import ClusterEngine
import ClusterService
import DataPath
import EmberCluster
import HostSystem
import Keyspace
import RESPAdapter
import Testing

/// Transactions where `redis-server` gives no example: slots that move, and our own limits.
@Suite struct TransactionTests {
    private static let down = "-CLUSTERDOWN The cluster is down\r\n"
    private static let aborted =
        "-EXECABORT Transaction discarded because of previous errors.\r\n"

    @Test func `a transaction ends with the reason when its slot has gone meanwhile`() async throws
    {
        try await withNode { node, client in
            try await client.expect("MULTI", is: "+OK\r\n")
            try await client.expect("SET", "foo", "1", is: "+QUEUED\r\n")
            var fixture = ClusterFixture()
            fixture.health = [:]
            fixture.revision += 1
            node.publish(fixture)
            try await client.expect("EXEC", is: "-MOVED 12182 127.0.0.1:7003\r\n")
            try await client.expect("EXEC", is: "-ERR EXEC without MULTI\r\n")

            try await client.expect("MULTI", is: "+OK\r\n")
            try await client.expect("GET", "foo", is: "-MOVED 12182 127.0.0.1:7003\r\n")
            try await client.expect("EXEC", is: Self.aborted)
        }
    }

    @Test func `a transaction with FLUSHALL waits for every slot that changes hands`() async throws
    {
        try await withNode { node, client in
            let other = try await node.client()
            try await other.expect("SET", "kept", "1", is: "+OK\r\n")
            try await client.expect("MULTI", is: "+OK\r\n")
            try await client.expect("SET", "foo", "1", is: "+QUEUED\r\n")
            try await client.expect("FLUSHALL", is: "+QUEUED\r\n")
            node.control.published.serving.claim(SlotSet(keySlot("bar")))
            try await client.send(words: ["EXEC"])
            for _ in 0..<50 { try await other.expect("GET", "kept", is: "$1\r\n1\r\n") }
            node.control.published.serving.claim(SlotSet())
            #expect(try await client.reply() == "*2\r\n+OK\r\n+OK\r\n")
            #expect(node.keyspace.totalKeyCount() == 0)
        }
    }

    @Test func `nothing of a transaction is executed without a lease`() async throws {
        try await withNode { node, client in
            try await client.expect("MULTI", is: "+OK\r\n")
            try await client.expect("SET", "foo", "1", is: "+QUEUED\r\n")
            node.control.published.publishLease(until: .zero)
            try await client.expect("EXEC", is: Self.down)
            try await client.expect("MULTI", is: "+OK\r\n")
            try await client.expect("FLUSHALL", is: Self.down)
            try await client.expect("EXEC", is: Self.aborted)
            #expect(node.keyspace.totalKeyCount() == 0)
        }
    }

    @Test func `the commands of a transaction have a limit`() async throws {
        try await withNode(configure: { $0.heldInputLimit = 10_000 }) { node, client in
            let value = String(repeating: "x", count: 6_000)
            try await client.expect("MULTI", is: "+OK\r\n")
            try await client.expect("SET", "k", value, is: "+QUEUED\r\n")
            try await client.expect("SET", "k", value, begins: "-ERR the transaction needs 12")
            try await client.expect("SET", "k", "1", is: "+QUEUED\r\n")
            try await client.expect("EXEC", is: Self.aborted)
            #expect(node.keyspace.totalKeyCount() == 0)
        }
    }

    @Test func `transactions show in CLIENT LIST and take room that is given back`() async throws {
        try await withNode { node, client in
            let other = try await node.client()
            try await other.expect("MULTI", is: "+OK\r\n")
            try await other.expect("SET", "k", "1", is: "+QUEUED\r\n")
            try await client.expect(
                "CLIENT", "LIST", shows: "flags=x db=0 sub=0 psub=0 ssub=0 multi=1 ")
            try await client.expect("INFO", "memory", shows: "mem_clients_normal:")
            #expect(try await !client.ask("INFO", "memory").contains("mem_clients_normal:0\r\n"))
            try await other.close()
            try await client.wait { node.server.connections == 1 }
            try await client.expect("INFO", "memory", shows: "mem_clients_normal:0\r\n")
        }
    }

    @Test func `a transaction may ask for everything that is answered at once`() async throws {
        try await withNode { _, client in
            try await client.send(
                "MULTI\r\nSET k 1\r\nINFO keyspace\r\nDBSIZE\r\nSCAN 0\r\n"
                    + "CLUSTER COUNTKEYSINSLOT 7629\r\n"
                    + "CLIENT LIST\r\nCOMMAND COUNT\r\nROLE\r\nKEYS *\r\nEXEC\r\n")
            try await client.expectReply(is: "+OK\r\n")
            for _ in 0..<9 { try await client.expectReply(is: "+QUEUED\r\n") }
            let reply = try await client.reply()
            #expect(reply.hasPrefix("*9\r\n+OK\r\n$"))
            #expect(reply.hasSuffix("*1\r\n$1\r\nk\r\n"))
        }
    }

    @Test func `a client that goes leaves no watch behind`() async throws {
        try await withNode { node, client in
            let other = try await node.client()
            try await other.expect("WATCH", "k", is: "+OK\r\n")
            #expect(node.watchCount == 1)
            try await other.close()
            try await client.wait { node.server.connections == 1 }
            #expect(node.watchCount == 0)
            try await client.expect("WATCH", "k", is: "+OK\r\n")
            try await client.expect("RESET", is: "+RESET\r\n")
            #expect(node.watchCount == 0)
        }
    }

    @Test func `what redis-cli sends to give a free slot to a node is one entry`() async throws {
        try await withNode(.alone(slots: [(0, 9)])) { node, client in
            try await client.expect("MULTI", is: "+OK\r\n")
            for words in [["DELSLOTS", "10"], ["ADDSLOTS", "10"], ["BUMPEPOCH"]] {
                try await client.send(words: ["CLUSTER"] + words)
                try await client.expectReply(is: "+QUEUED\r\n")
            }
            try await client.expect(
                "EXEC", is: "*3\r\n-ERR Slot 10 is already unassigned\r\n+OK\r\n+STILL 11\r\n")
            #expect(node.control.calls.count == 1)
        }
    }

    @Test func `other changes of the cluster are refused in a transaction`() async throws {
        try await withNode { server, client in
            let node = "\(ClusterFixture.first)"
            for words in [
                ["MEET", "127.0.0.1", "7009"], ["FLUSHSLOTS"], ["RESET"], ["FAILOVER"],
                ["REPLICATE", node],
            ] {
                try await client.expect("MULTI", is: "+OK\r\n")
                try await client.send(words: ["CLUSTER"] + words)
                try await client.expectReply(
                    is: "-ERR CLUSTER \(words[0]) is not allowed inside a transaction\r\n")
                try await client.expect("EXEC", is: Self.aborted)
            }
            try await client.expect("MULTI", is: "+OK\r\n")
            try await client.expect(
                "MIGRATE", "127.0.0.1", "7009", "k", "0", "1000",
                begins: "-ERR MIGRATE is not allowed")
            try await client.expect("EXEC", is: Self.aborted)
            try await client.expect("MULTI", is: "+OK\r\n")
            try await client.expect("GET", "k", is: "+QUEUED\r\n")
            try await client.expect("CLUSTER", "BUMPEPOCH", begins: "-ERR CLUSTER BUMPEPOCH is not")
            try await client.expect("EXEC", is: Self.aborted)
            #expect(server.control.calls.isEmpty)
        }
    }
}
