import TestKit
import Testing

extension RealProcesses {
    @Suite struct Replication {
        /// Sets keys in all shards.
        private func load(_ value: String, through client: NodeClient) async throws {
            for tag in 0..<12 {
                let pairs = (0..<50).flatMap { ["{tag\(tag)}\($0)", "\(value)-\($0)"] }
                let command = ["redis-cli", "-c", "-p", "\(client.port)", "MSET"] + pairs
                #expect(try await run(command).line == "OK")
            }
        }

        /// The replicas of this primary have the same keys.
        private func expectEqual(_ client: NodeClient) async throws {
            try await Cluster.wait([client], "--healthy")
            let shard = try await Cluster.shard(of: client.id, seenFrom: client)
            let reply = try await client.send("POST", "/v1/shards/\(shard)/verify")
            #expect(try reply.json["is_equal"].bool == true, "\(reply.text)")
            #expect(try reply.json["replicas"].list.count == 1)
        }

        /// What ``load(_:through:)`` has set.
        private func expectLoaded(_ value: String, through client: NodeClient) async throws {
            for tag in 0..<12 {
                let keys = (0..<50).map { "{tag\(tag)}\($0)" }
                let command = ["redis-cli", "-c", "-p", "\(client.port)", "MGET"] + keys
                let expected = (0..<50).map { "\(value)-\($0)" }.joined(separator: "\n")
                #expect(try await run(command).line == expected)
            }
        }

        @Test(arguments: ["async", "sync"])
        func `a burst waits for the replicas, and costs them no new copy`(
            durability: String
        ) async throws {
            let options = ["--replication-backlog-size", "2mb", "--durability", durability]
            try await withShard(options: options) { nodes in
                let client = nodes[0].client
                let shard = try await Cluster.shard(of: client.id, seenFrom: client)
                let before = try await client.get("/v1/shards/\(shard)/replication").json
                let burst = "redis-benchmark -p \(client.port) -t set -d 1000000 -n 200 -c 1 -P 100"
                let output = try await run(burst.split(separator: " ").map(String.init)).text
                #expect(output.contains("200 requests completed"), "\(output)")
                #expect(try await client.redis("WAIT", "2", "30000") == "2")
                let after = try await client.get("/v1/shards/\(shard)/replication").json
                #expect(after["full_syncs"].int == before["full_syncs"].int)
                try await Cluster.wait(nodes.map(\.client), "--healthy")
            }
        }

        @Test func `shards whose members are all killed go on with all keys`() async throws {
            try await withReplicas { nodes in
                let clients = nodes.map(\.client)
                try await load("kept", through: clients[0])
                try await killAtOnce(nodes)
                // Replicas are back first, and wait for the primaries, which may have more.
                for node in nodes.reversed() { try await node.start() }
                try await Cluster.wait(clients, "--healthy")
                try await expectLoaded("kept", through: clients[0])
                for client in clients[..<3] {
                    try await expectEqual(client)
                    #expect(try await client.redis("ROLE").hasPrefix("master"))
                }
            }
        }

        @Test func `replicas hold what their primaries hold, whichever of them is killed`()
            async throws
        {
            try await withReplicas { nodes in
                let clients = nodes.map(\.client)
                try await load("first", through: clients[0])
                for client in clients[..<3] { try await expectEqual(client) }

                try await nodes[3].kill()
                try await load("second", through: clients[0])
                try await nodes[3].start()
                try await expectEqual(clients[0])
                #expect(try await clients[0].redis("WAIT", "1", "10000") == "1")

                // The replica takes over with all keys, and the old primary follows it.
                let count = try await clients[1].redis("DBSIZE")
                try await nodes[1].kill()
                try await Cluster.wait([clients[4]], "--allow-down")
                #expect(try await clients[4].redis("ROLE").hasPrefix("master"))
                #expect(try await clients[4].redis("DBSIZE") == count)
                try await load("third", through: clients[0])
                try await nodes[1].start()
                try await expectEqual(clients[4])
                #expect(try await clients[1].redis("ROLE").hasPrefix("slave"))
            }
        }
    }
}
