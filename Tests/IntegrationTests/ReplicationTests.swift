import TestKit
import Testing

extension RealProcesses {
    @Suite struct Replication {
        /// Sets keys in all shards.
        private func load(_ value: String, through client: NodeClient) async throws {
            for tag in 0..<12 {
                let pairs = (0..<50).flatMap { ["{tag\(tag)}\($0)", "\(value)-\($0)"] }
                let command = ["redis-cli", "-c", "-p", "\(client.port)", "MSET"] + pairs
                try await eventually(
                    "keys are set", holds: { try await run(command).line == "OK" })
            }
        }

        /// The replicas of this primary have the same keys.
        private func expectEqual(_ client: NodeClient) async throws {
            let shard = try await Cluster.shard(of: client.id, seenFrom: client)
            try await eventually(
                "the replica of \(client.port) is equal",
                holds: {
                    let reply = try await client.send("POST", "/v1/shards/\(shard)/verify")
                    guard try reply.json["is_equal"].bool == true else {
                        throw TestFailure(reply.text)
                    }
                    return try reply.json["replicas"].list.count == 1
                })
        }

        /// What ``load(_:through:)`` has set.
        private func expectLoaded(_ value: String, through client: NodeClient) async throws {
            for tag in 0..<12 {
                let keys = (0..<50).map { "{tag\(tag)}\($0)" }
                let command = ["redis-cli", "-c", "-p", "\(client.port)", "MGET"] + keys
                try await eventually(
                    "all keys of tag \(tag) are there",
                    holds: {
                        try await run(command).line
                            == (0..<50).map { "\(value)-\($0)" }.joined(separator: "\n")
                    })
            }
        }

        @Test(arguments: ["async", "sync"])
        func `a burst waits for the replicas, and costs them no new copy`(
            durability: String
        ) async throws {
            let options = ["--replication-backlog-mb", "2", "--lease-ms", "10000"]
            try await withShard(options: options) { nodes in
                let client = nodes[0].client
                let change = #"{"durability":"\#(durability)"}"#
                #expect(try await client.send("PATCH", "/v1/cluster/config", change).status == 200)
                let shard = try await Cluster.shard(of: client.id, seenFrom: client)
                let before = try await client.get("/v1/shards/\(shard)/replication").json
                let burst = "redis-benchmark -p \(client.port) -t set -d 1000000 -n 200 -c 1 -P 100"
                let output = try await run(burst.split(separator: " ").map(String.init)).text
                #expect(output.contains("200 requests completed"), "\(output)")
                #expect(try await client.redis("WAIT", "2", "30000") == "2")
                let after = try await client.get("/v1/shards/\(shard)/replication").json
                #expect(after["full_syncs"].int == before["full_syncs"].int)
                try await eventually(
                    "both replicas are in sync",
                    holds: {
                        try await client.get("/v1/shards/\(shard)").json["in_sync_replica_ids"]
                            .list.count == 2
                    })
            }
        }

        @Test func `a replica whose link is up takes over at once`() async throws {
            try await withShard(replicaCount: 1) { nodes in
                #expect(try await nodes[0].client.redis("SET", "a", "1") == "OK")
                #expect(try await nodes[0].client.redis("WAIT", "1", "30000") != "0")
                #expect(try await nodes[0].client.redis("WAITAOF", "1", "1", "30000") == "1\n1")
                for (primary, replica) in [(0, 1), (1, 0), (0, 1)] {
                    try await eventually(
                        "the link of node \(replica) is up",
                        holds: {
                            try await nodes[replica].client.redis("INFO", "replication")
                                .contains("master_link_status:up")
                        })
                    try await nodes[primary].kill()
                    try await waitForPrimary(among: [nodes[replica]])
                    #expect(try await nodes[replica].client.redis("GET", "a") == "1")
                    try await nodes[primary].start()
                }
            }
        }

        @Test func `shards whose members are all killed go on with all keys`() async throws {
            try await withReplicas { nodes in
                let clients = nodes.map(\.client)
                try await load("kept", through: clients[0])
                try await killAtOnce(nodes)
                // Replicas are back first, and wait for the primaries, which may have more.
                for node in nodes.reversed() { try await node.start() }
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
                try await eventually(
                    "the replica is promoted",
                    holds: { try await clients[4].redis("ROLE").hasPrefix("master") })
                let kept = try await eventually("the new primary has its lease") { () -> Int? in
                    Int(try await clients[4].redis("DBSIZE"))
                }
                #expect("\(kept)" == count)
                try await load("third", through: clients[0])
                try await nodes[1].start()
                try await expectEqual(clients[4])
                #expect(try await clients[1].redis("ROLE").hasPrefix("slave"))
            }
        }
    }
}
