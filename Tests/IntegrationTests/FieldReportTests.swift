import Foundation
import TestKit
import Testing

extension RealProcesses {
    /// Failures that users of other clusters have reported.
    @Suite struct FieldReports {
        private func write(_ value: String, at client: NodeClient, replicas: Int) async throws {
            let commands = "SET k \(value)\nWAIT \(replicas) 30000\n"
            let replies = try await run(["redis-cli", "-p", "\(client.port)"], input: commands).line
            #expect(replies == "OK\n\(replicas)")
        }

        /// B8 and B12: valkey-io/valkey 2301, StackExchange.Redis 1938.
        @Test func `a handover shows one primary at a time, and writers are redirected`()
            async throws
        {
            try await withShard { nodes in
                for heir in [1, 2, 0].map({ nodes[$0].client }) {
                    try await Cluster.wait(nodes.map(\.client))
                    #expect(try await heir.redis("CLUSTER", "FAILOVER") == "OK")
                    try await eventually(
                        "all nodes send writers to node \(heir.port)",
                        holds: {
                            var isKnown = true
                            for client in nodes.map(\.client) {
                                let lines = try await client.redis("CLUSTER", "NODES").split(
                                    separator: "\n")
                                #expect(lines.count { $0.contains("master") } == 1)
                                let reply = try await client.redis("SET", "k", "v")
                                #expect(!reply.contains("READONLY"))
                                let last =
                                    client.port == heir.port ? "OK" : "MOVED 7629 \(heir.address)"
                                isKnown = isKnown && reply == last
                            }
                            return isKnown
                        })
                }
            }
        }

        /// B13: valkey-io/valkey 743.
        @Test func `a write that WAIT has counted outlives its primary`() async throws {
            try await withShard { nodes in
                try await nodes[1].kill()
                try await write("counted", at: nodes[0].client, replicas: 1)
                #expect(try await nodes[0].client.redis("WAIT", "2", "200") == "1")
                try await nodes[0].kill()
                try await nodes[1].start()
                let primary = try await currentPrimary(among: nodes[1...])
                #expect(try await primary.client.redis("GET", "k") == "counted")
            }
        }

        /// B14: apache/kvrocks 513.
        @Test func `replication continues while the secret is changed`() async throws {
            let old = "first+secret+first+secret+first"
            let new = "second+secret+second+secret+2nd"
            try await withSecret(old) { options, path in
                try await withShard(options: options) { nodes in
                    for (step, ring) in ["\(old)\n\(new)", "\(new)\n\(old)", new].enumerated() {
                        try ring.write(toFile: path, atomically: false, encoding: .utf8)
                        for node in nodes {
                            node.send(SIGHUP)
                            try await eventually(
                                "the node has read the file",
                                holds: {
                                    node.logText.ranges(of: "secrets reloaded").count > step
                                })
                        }
                        try await write("\(step)", at: nodes[0].client, replicas: 2)
                    }
                    try await eventually(
                        "a link with the old secret is closed",
                        holds: { nodes.contains { $0.logText.contains("no longer in --cluster") } })
                    try await write("reconnected", at: nodes[0].client, replicas: 2)
                    try await nodes[1].kill()
                    try await nodes[1].start()
                    try await write("last", at: nodes[0].client, replicas: 2)
                }
            }
        }

        /// B21: valkey-io/valkey-operator 43.
        @Test func `a dead primary is forgotten only after its failover, and returns alone`()
            async throws
        {
            try await withShard(options: ["--witness", "no"]) { nodes in
                try await write("kept", at: nodes[0].client, replicas: 2)
                let id = try await nodes[0].client.id
                try await nodes[0].kill()
                // The node may refuse now, but if it agrees, the key must survive too.
                _ = try await nodes[1].client.redis("CLUSTER", "FORGET", id)
                try await Cluster.wait(nodes[1...].map(\.client), "--allow-down")
                if try await Cluster.members(seenFrom: nodes[1].client).contains(id) {
                    #expect(try await nodes[1].client.redis("CLUSTER", "FORGET", id) == "OK")
                }
                let primary = try await currentPrimary(among: nodes[1...])
                #expect(try await primary.client.redis("GET", "k") == "kept")
                try await nodes[0].start()
                try await eventually(
                    "the node is alone",
                    holds: {
                        let reply = try await nodes[0].client.redis("GET", "k")
                        #expect(reply != "kept")
                        return try await Cluster.members(seenFrom: nodes[0].client) == [id]
                    })
            }
        }

        /// B23: patroni/patroni 3572.
        @Test func `without a quorum a primary stops, says why, and keeps its keys`() async throws {
            try await withShard { nodes in
                let client = nodes[0].client
                try await write("kept", at: client, replicas: 2)
                for node in nodes[1...] { node.send(SIGSTOP) }
                try await eventually(
                    "the lease ends",
                    holds: { try await client.redis("GET", "k").hasPrefix("CLUSTERDOWN") })
                try await eventually(
                    "the lost quorum is named",
                    holds: {
                        try await client.get("/v1/cluster").json["checks"].description.contains(
                            "too few voters are alive")
                    })
                for node in nodes[1...] { node.send(SIGCONT) }
                #expect(try await currentPrimary(among: nodes).client.redis("GET", "k") == "kept")
            }
        }

        /// B26: valkey-io/valkey 2768.
        @Test func `a primary and its replica come back at each other's port`() async throws {
            try await withShard { nodes in
                try await write("kept", at: nodes[0].client, replicas: 2)
                try await killAtOnce(nodes[..<2])
                let swapped = [0, 1].map {
                    TestNode(port: nodes[1 - $0].client.port, data: nodes[$0].data)
                }
                defer { swapped.forEach { $0.destroy() } }
                for node in swapped { try await node.start() }
                let all = swapped + [nodes[2]]
                let primary = try await currentPrimary(among: all)
                #expect(try await primary.client.redis("GET", "k") == "kept")
                try await write("next", at: primary.client, replicas: 2)
                for node in all where node !== primary {
                    let role = "slave\n127.0.0.1\n\(primary.client.port)\nconnected"
                    #expect(try await node.client.redis("ROLE").hasPrefix(role))
                }
            }
        }

        /// B20: redis/redis 4896.
        @Test func `a primary that loses its last slot stays a primary`() async throws {
            try await withNodes(2) { nodes in
                let source = nodes[0].client
                let target = nodes[1].client
                try await Cluster.bootstrap([source, target])
                let shard = try await Cluster.shard(of: target.id, seenFrom: target)
                let body = #"{"slots":[{"start":0,"end":8191}],"target_shard_id":"\#(shard)"}"#
                let reply = try await source.send("POST", "/v1/migrations", body)
                #expect(reply.status == 202, "\(reply.text)")
                try await Cluster.wait([source, target])
                #expect(try await source.redis("CLUSTER", "NODES").contains(" 0-16383"))
                let job = try #require(try reply.json["id"].string)
                let operation = try await source.get("/v1/operations/\(job)").json
                #expect(operation["state"].string == "succeeded")
                #expect(try await source.redis("ROLE").hasPrefix("master"))
            }
        }
    }
}
