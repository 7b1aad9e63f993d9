import TestKit
import Testing

extension RealProcesses {
    @Suite struct SlowScripts {
        private func withPrimary(
            _ options: [String], _ body: (TestNode) async throws -> Void
        ) async throws {
            try await withNodes(1, options: options) { nodes in
                let client = nodes[0].client
                #expect(try await client.redis("CLUSTER", "ADDSLOTSRANGE", "0", "16383") == "OK")
                #expect(try await client.redis("SET", "k", "old") == "OK")
                try await body(nodes[0])
            }
        }

        @Test func `requests for keys give up behind a script, and hold up no others`() async throws
        {
            let options = ["--busy-reply-threshold-ms", "0", "--script-time-limit-ms", "600000"]
            try await withPrimary(options) { node in
                let client = node.client
                let failing = [
                    "/v1/keys", "/v1/slots/7629", "/v1/slots/7629/keys",
                    "/v1/slots/stats?node_id=self",
                ].flatMap { [$0, $0, $0] }
                try await withThrowingTaskGroup(of: Void.self) { group in
                    defer { node.destroy() }
                    group.addTask {
                        _ = try? await client.redis("EVAL", "while 1 do end", "1", "k")
                    }
                    try await eventually(
                        "the script is slow",
                        holds: { try await !metrics(client).contains("ember_keyspace_keys") })
                    let urls = failing.map { "http://127.0.0.1:\(client.httpPort)\($0)" }
                    async let replies = run(["curl", "-s", "-Z", "--parallel-immediate"] + urls)
                    for path in [
                        "/livez", "/readyz", "/v1/topology", "/v1/nodes/stats", "/v1/keys/hot",
                        "/v1/cluster?consistency=linearizable", "/v1/slow_commands",
                    ] {
                        #expect(try await client.get(path).status == 200, "\(path)")
                    }
                    let refusals = try await replies.text.ranges(of: "busy running a slow")
                    #expect(refusals.count == failing.count)
                }
            }
        }

        @Test func `a failover stops the script of a replica`() async throws {
            let options = ["--busy-reply-threshold-ms", "0", "--script-time-limit-ms", "600000"]
            try await withShard(replicaCount: 1, options: options) { nodes in
                let replica = nodes[1].client
                #expect(try await nodes[0].client.redis("SET", "k", "v") == "OK")
                try await Cluster.wait(nodes.map(\.client))
                async let reply = replica.redis("EVAL_RO", "while 1 do pcall(type) end", "0")
                try await eventually(
                    "the script is slow",
                    holds: { try await !metrics(replica).contains("ember_keyspace_keys") })
                try await nodes[0].kill()
                #expect(try await reply.contains("TRYAGAIN"))
                try await Cluster.wait([replica], "--allow-down")
                #expect(try await replica.redis("GET", "k") == "v")
                let slow = "for i = 1, 1e8 do end return 1"
                #expect(try await replica.redis("EVAL_RO", slow, "0") == "1")
            }
        }

        private func metrics(_ client: NodeClient) async throws -> String {
            try await client.get("/metrics").text
        }
    }
}
