import ClusterEngine
import ClusterService
import DataPath
import EmberCluster
import HostSystem
import KeyImport
import Keyspace
import Testing

/// The commands by which an export reads a primary (see "One copier, in both directions" in
/// KeyImport/DESIGN.md).
@Suite struct ChangedKeysCommandTests {
    /// Has a backlog for the position `p`.
    private struct OneReply: ShardReplicas {
        var status: ReplicationStatus? { nil }
        func compare() async -> ReplicaComparison? { nil }
        func wait(for count: Int, until deadline: Instant) async -> Int { 0 }

        func changedKeys(after position: String) -> ChangedKeys? {
            var changes = ChangedKeys()
            changes.origin = "o"
            changes.position = "q"
            changes.state = .isAtEnd
            changes.emptied = SlotSet([SlotRange(start: 1, end: 2)!, SlotRange(HashSlot(99)!)])
            changes.names = [.zero: [Array("k".utf8)]]
            return position == "p" ? changes : nil
        }
    }

    private let ok = "+OK\r\n"
    private let head = "*6\r\n$1\r\no\r\n$1\r\nq\r\n:1\r\n"
    private let names = "*1\r\n*2\r\n:0\r\n*1\r\n$1\r\nk\r\n"

    private func withFeed(
        _ fixture: ClusterFixture = .alone(), _ body: (TestNode, RESPClient) async throws -> Void
    ) async throws {
        let node = try await TestNode.start(fixture, replicas: OneReply())
        do {
            try await body(node, try await node.client())
        } catch {
            await node.stop()
            throw error
        }
        await node.stop()
    }

    @Test func `removed keys are slot ranges in one keyspace, and databases in the other`()
        async throws
    {
        try await withFeed { _, client in
            try await client.expect("CHANGEDKEYS", "p", is: head + "$6\r\n1-2,99\r\n*0\r\n" + names)
        }
        try await withFeed(.databases()) { _, client in
            let rest = "$0\r\n\r\n*2\r\n:1\r\n:2\r\n"
            try await client.expect("CHANGEDKEYS", "p", is: head + rest + names)
        }
    }

    @Test(arguments: [FeatureLevel.seventh, .eighth])
    func `a primary with a full disk says so, unless 0.8.0 may ask`(level: FeatureLevel)
        async throws
    {
        var fixture = ClusterFixture.alone()
        fixture.level = level
        try await withFeed(fixture) { node, client in
            node.control.published.effects.admit(.stalled)
            let parts = head.dropFirst(2) + "$6\r\n1-2,99\r\n*0\r\n" + names
            let reply = level == .eighth ? "*7\(parts):1\r\n" : "*6\(parts)"
            try await client.expect("CHANGEDKEYS", "p", is: reply)
        }
    }

    @Test func `a node answers only with a lease and a backlog`() async throws {
        try await withFeed { node, client in
            try await client.expect("CHANGEDKEYS", "-", begins: "-TRYAGAIN This node keeps no")
            node.control.published.publishLease(until: .zero)
            try await client.expect("CHANGEDKEYS", "p", begins: "-TRYAGAIN This node is not")
        }
    }

    @Test func `the user of an export reads slots that are closed to writes`() async throws {
        try await withFeed { node, client in
            try await client.expect("SET", "k", "v", is: ok)
            node.publish(ClusterFixture.alone().closing(keySlot("k"), to: .writes))
            node.control.published.access.setImportPasswords(["secret"])
            try await client.expect("AUTH", User.importName, "secret", is: ok)
            try await client.expect("CLIENT", "SETNAME", exportConnectionName, is: ok)
            try await client.expect("CHANGEDKEYS", "p", begins: head)
            try await client.expect("SELECT", "0", is: ok)
            try await client.expect("SCAN", "0", shows: "$1\r\nk\r\n")
            try await client.expect("ASKING", is: ok)
            try await client.expect("DUMP", "k", begins: "$13\r\n")
            try await client.expect("PEXPIRETIME", "k", is: ":-1\r\n")
        }
    }

    @Test func `the reads of an export are no hits, no accesses, and make no key hot`()
        async throws
    {
        try await withNode { node, client in
            let export = try await node.client()
            try await export.expect("CLIENT", "SETNAME", exportConnectionName, is: ok)
            try await client.expect("CONFIG", "SET", "maxmemory-policy", "allkeys-lfu", is: ok)
            try await client.expect("SET", "k", "v", is: ok)
            #expect(node.keyspace.beginSampling(1))
            for key in ["k", "absent"] {
                try await export.expect("DUMP", key, begins: "$")
                try await export.expect("PEXPIRETIME", key, begins: ":-")
            }
            #expect(node.keyspace.endSampling(1, limit: 10).commandCount == 0)
            try await client.expect("INFO", "stats", shows: "_hits:0\r\nkeyspace_misses:0\r\n")
            try await client.expect("OBJECT", "FREQ", "k", is: ":5\r\n")
            try await client.expect("DUMP", "k", begins: "$")
            try await client.expect("OBJECT", "FREQ", "k", is: ":6\r\n")
        }
    }

    @Test func `the scan of an export sees slots that the node does not serve`() async throws {
        try await withNode { node, client in
            try await client.expect("SET", "k", "v", is: ok)
            node.publish(ClusterFixture.alone(slots: [(0, 0)]).reopened)
            try await client.expect("SCAN", "0", is: "*2\r\n$1\r\n0\r\n*0\r\n")
            try await client.expect("CLIENT", "SETNAME", exportConnectionName, is: ok)
            try await client.expect("SCAN", "0", shows: "$1\r\nk\r\n")
        }
    }
}
