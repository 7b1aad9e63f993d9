import ClusterEngine
import ClusterService
import EmberCluster
import RESPCodec
import Testing

@testable import RESPAdapter

/// What clients hear of the replication of a shard.
@Suite struct ReplicationReplyTests {
    /// The first node with its replica, or the replica with its primary.
    private struct Links: ShardReplicas {
        var isPrimary = true

        var status: ReplicationStatus? {
            var status = ReplicationStatus(
                shard: ShardID(ofFirstPrimary: ClusterFixture.first), offset: 500)
            status.historyID = String(repeating: "a", count: 40)
            if isPrimary {
                status.replicas = [
                    .init(
                        node: ClusterFixture.replica, link: .connected, offset: 480, lagBytes: 20,
                        lag: .milliseconds(5), silence: .milliseconds(2_500))
                ]
            } else {
                status.primary = .init(
                    node: ClusterFixture.first, link: .synchronizing, lagBytes: 9, lag: nil,
                    silence: .seconds(1))
            }
            return status
        }

        func wait(for count: Int, until deadline: Instant) async -> Int { min(count, 1) }
        func compare() async -> ReplicaComparison? { nil }
    }

    private func ask(
        _ node: NodeID, _ body: (RESPClient) async throws -> Void
    ) async throws {
        var fixture = ClusterFixture()
        fixture.selfID = node
        let links = Links(isPrimary: node == ClusterFixture.first)
        let node = try await TestNode.start(fixture, replicas: links)
        let result: Result<Void, any Error>
        do { result = .success(try await body(node.client())) } catch { result = .failure(error) }
        await node.stop()
        try result.get()
    }

    @Test func `a primary reports how far its replicas are, and waits for them`() async throws {
        try await ask(ClusterFixture.first) { client in
            try await client.expect(
                "ROLE",
                is: "*3\r\n$6\r\nmaster\r\n:500\r\n*1\r\n*3\r\n$9\r\n127.0.0.1\r\n$4\r\n7004\r\n"
                    + "$3\r\n480\r\n")
            for line in [
                "connected_slaves:1\r\n",
                "slave0:ip=127.0.0.1,port=7004,state=online,offset=480,lag=2\r\n",
                "master_repl_offset:500\r\n",
            ] {
                try await client.expect("INFO", "replication", shows: line)
            }
            try await client.expect("WAIT", "2", "10", is: ":1\r\n")
            try await client.expect("WAIT", "x", "10", begins: "-ERR value is not an integer")
            try await client.expect("WAIT", "1", "-1", is: "-ERR timeout is negative\r\n")
            try await client.expect("MULTI", is: "+OK\r\n")
            try await client.expect("WAIT", "1", "0", is: "+QUEUED\r\n")
            try await client.expect("EXEC", is: "*1\r\n:0\r\n")
        }
    }

    @Test(arguments: [(ClusterFixture.first, "7104"), (ClusterFixture.replica, "7101")])
    func `a client with TLS hears of the ports with TLS`(node: NodeID, port: String) {
        var fixture = ClusterFixture()
        fixture.selfID = node
        fixture.tls[ClusterFixture.first] = TLSPorts(resp: 7_101, http: 8_101)
        fixture.tls[ClusterFixture.replica] = TLSPorts(resp: 7_104, http: 8_104)
        let status = Links(isPrimary: node == ClusterFixture.first).status
        for isTLS in [false, true] {
            let shard = OwnShard(fixture.view(of: fixture.state))
            let picture = ReplicationPicture(shard, status, isTLS: isTLS)
            var role = ReplyWriter(capacity: 64)
            var info = InfoText()
            picture.writeRole(into: &role)
            picture.writeInfo(to: &info)
            #expect(String(decoding: info.bytes, as: UTF8.self).contains(port) == isTLS)
            let text = String(decoding: role.bytes, as: UTF8.self)
            #expect(text.contains(port) == isTLS)
        }
    }

    @Test func `a replica reports its link, and cannot wait`() async throws {
        try await ask(ClusterFixture.replica) { client in
            try await client.expect(
                "ROLE",
                is: "*5\r\n$5\r\nslave\r\n$9\r\n127.0.0.1\r\n:7001\r\n$4\r\nsync\r\n:500\r\n")
            for line in [
                "master_link_status:down\r\n", "master_sync_in_progress:1\r\n",
                "slave_repl_offset:500\r\n",
            ] {
                try await client.expect("INFO", "replication", shows: line)
            }
            try await client.expect("WAIT", "1", "0", begins: "-ERR WAIT cannot be used")
        }
    }
}
