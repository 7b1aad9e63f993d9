import ClusterService
import EmberCluster
import HostSystem
import RESPAdapter
import Testing

/// The replies are those of Valkey 9.1.
@Suite struct ClusterScanTests {
    private static func page(_ cursor: String, _ keys: String...) -> String {
        let bulks = ([cursor] + keys).map { "$\($0.utf8.count)\r\n\($0)\r\n" }
        return "*2\r\n\(bulks[0])*\(keys.count)\r\n" + bulks.dropFirst().joined()
    }

    @Test func `a node that knows of no slot does not say that there are no keys`() async throws {
        try await withNode(.alone(slots: [])) { _, client in
            try await client.expectInline(
                "CLUSTERSCAN 0", is: "-CLUSTERDOWN The cluster is down\r\n")
        }
    }

    @Test func `a node on its way into a cluster lists neither functions nor users`() async throws {
        var fixture = ClusterFixture.alone()
        fixture.seal = ClusterSeal(
            target: ClusterID(high: 9, middle: 9, low: 9), contact: .none, nonce: 1)
        let refusal =
            "-TRYAGAIN The node is not ready: the node is joining a cluster and has not "
            + "received the cluster state yet\r\n"
        try await withNode(fixture) { _, client in
            for request in ["FUNCTION LIST", "FUNCTION DUMP", "ACL USERS", "ACL GETUSER a"] {
                try await client.expectInline(request, is: refusal)
            }
        }
    }

    @Test func `a page ends with the slots of its node, and the next one is redirected`()
        async throws
    {
        var fixture = ClusterFixture()
        fixture.slots = [(ClusterFixture.first, 0, 9_000), (ClusterFixture.second, 9_001, 11_999)]
        try await withNode(fixture) { node, client in
            // Slots: b 3300, bar 5061.
            try await client.expectInline("SET bar 1", is: "+OK\r\n")
            try await client.expectInline("SADD b 1", is: ":1\r\n")
            for (request, reply) in [
                ("0", Self.page("0-{06S}-0")),
                ("0-{06S}-0", Self.page("0-{0Ct}-0", "b", "bar")),
                ("0-{06S}-0 TYPE Set COUNT 9223372036854775807", Self.page("0-{0Ct}-0", "b")),
                ("0-{06S}-0 MATCH b?r", Self.page("0-{0Ct}-0", "bar")),
                ("other-{b}-77 SLOT 3300", Self.page("0", "b")),
                ("0 SLOT 12000", Self.page("0-{73t}-0")),
                ("0 MATCH {b}*", Self.page("0-{b}-0")),
                ("0 MATCH {b}* SLOT 5", Self.page("0")),
                ("0-{bar}-0 MATCH {b}*", Self.page("0")),
                ("0-{0Ct}-0", "-MOVED 9001 127.0.0.1:7002\r\n"),
                ("0-{73t}-0", "-CLUSTERDOWN Hash slot not served\r\n"),
            ] {
                try await client.expectInline("CLUSTERSCAN \(request)", is: reply)
            }
            try await client.expectInline("MULTI", is: "+OK\r\n")
            try await client.expectInline("CLUSTERSCAN 0-{b}-0 SLOT 3300", is: "+QUEUED\r\n")
            try await client.expectInline("EXEC", is: "*1\r\n" + Self.page("0", "b"))
            node.control.published.publishLease(until: NodeClock.now())
            try await client.expectInline(
                "CLUSTERSCAN 0-{b}-0", is: "-CLUSTERDOWN The cluster is down\r\n")
        }
    }

    @Test func `wrong arguments are refused, and the cursor is no key`() async throws {
        try await withNode { _, client in
            for (request, error) in [
                ("1", "Invalid cursor"), ("0-{b}-", "Invalid cursor"),
                ("0-{b}--1", "Invalid cursor"), ("0-{b}-18446744073709551616", "Invalid cursor"),
                ("0 SLOT 16384", "Invalid or out of range slot"),
                ("0 SLOT 1 SLOT 2", "SLOT option can only be specified once"),
                ("0-{b}-0 SLOT 3", "Cursor slot mismatch with SLOT argument"),
                ("0 TYPE foo", "unknown type name 'foo'"), ("0 COUNT 0", "syntax error"),
                ("0 COUNT x", "value is not an integer or out of range"),
                ("0 MATCH", "syntax error"), ("0 FOO 1", "syntax error"),
            ] {
                try await client.expectInline("CLUSTERSCAN \(request)", is: "-ERR \(error)\r\n")
            }
            try await client.expectInline(
                "COMMAND GETKEYS CLUSTERSCAN 0", is: "-ERR The command has no key arguments\r\n")
            try await client.expectInline("COMMAND INFO CLUSTERSCAN", shows: "+not_key\r\n")
        }
    }
}
