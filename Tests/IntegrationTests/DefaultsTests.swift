import TestKit
import Testing

extension RealProcesses {
    /// Each way to form a cluster gives it the safe settings, unless one option asks for a cache.
    @Suite struct Defaults {
        private func expect(_ durability: String, at nodes: some Sequence<TestNode>) async throws {
            for node in nodes {
                let config = try await node.client.get("/v1/cluster/config").json
                #expect(config["durability"].string == durability)
                #expect(config["sync_without_replicas"].string == "auto")
            }
        }

        /// The roles of all members in alphabetical order, once the cluster is healthy.
        private func roles(of nodes: [TestNode]) async throws -> [String] {
            try await Cluster.wait(nodes.map(\.client), "--healthy")
            return try await nodes[0].client.get("/v1/nodes").json["nodes"].list
                .compactMap(\.["role"].string).sorted()
        }

        @Test(arguments: [
            ([], "sync"), (["--durability", "async"], "async"),
            (["--persistence", "none"], "async"),
            (["--persistence", "none", "--durability", "sync"], "sync"),
        ])
        func `a lone node founds its cluster once`(options: [String], durability: String)
            async throws
        {
            try await withFolder { folder in
                let node = TestNode(port: try Ports.base(for: 1), in: folder)
                defer { node.destroy() }
                let opposite = ["--durability", durability == "sync" ? "async" : "sync"]
                for given in [options, opposite] {
                    try await node.start(with: given)
                    try await Cluster.wait([node.client])
                    try await expect(durability, at: [node])
                    if given == opposite {
                        try await eventually(
                            "the node says that it ignores the option",
                            holds: { node.logText.contains("applies only at its first start") })
                    }
                    try await node.kill()
                }
            }
        }

        @Test(arguments: [nil, "async"] as [String?])
        func `a bootstrap makes a shard of three and a spare`(durability: String?) async throws {
            try await withNodes(4) { nodes in
                let addresses = nodes.map { "\"\($0.client.address)\"" }.joined(separator: ",")
                let option = durability.map { #","durability":"\#($0)""# } ?? ""
                let body = #"{"addresses":[\#(addresses)]\#(option)}"#
                let client = nodes[0].client
                let reply = try await client.send("POST", "/v1/cluster/bootstrap?wait=30s", body)
                try #require(try reply.json["state"].string == "succeeded", "\(reply.text)")
                #expect(try await roles(of: nodes) == ["primary", "replica", "replica", "spare"])
                try await expect(durability ?? "sync", at: nodes)
                #expect(try await client.redisCluster("SET", "key", "value") == "OK")
            }
        }

        @Test func `cluster create gives two nodes one replica, and can make a cache`() async throws
        {
            try await withNodes(2) { nodes in
                let command = [Tool.built("emberctl"), "cluster", "create", "--yes"]
                let output = try await run(
                    command + nodes.map(\.client.address)
                        + ["--durability", "async", "--endpoints", nodes[0].client.url])
                try #require(output.succeeded, "\(output)")
                #expect(try await roles(of: nodes) == ["primary", "replica"])
                try await expect("async", at: nodes)
            }
        }

        @Test func `redis-cli forms a sync cluster with CLUSTER MEET`() async throws {
            try await withNodes(3) { nodes in
                let command = ["redis-cli", "--cluster", "create"] + nodes.map(\.client.address)
                let output = try await run(command + ["--cluster-yes"])
                try #require(output.succeeded, "\(output)")
                #expect(try await roles(of: nodes) == ["primary", "primary", "primary"])
                try await expect("sync", at: nodes)
                #expect(try await nodes[0].client.redisCluster("SET", "key", "value") == "OK")
            }
        }

        @Test func `a node with the default says that it has joined a cache`() async throws {
            try await withFolder { folder in
                let base = try Ports.base(for: 2)
                let nodes = (base..<base + 2).map { TestNode(port: $0, in: folder) }
                defer { nodes.forEach { $0.destroy() } }
                try await nodes[0].start(with: ["--durability", "async"])
                try await nodes[1].start()
                let body = #"{"address":"\#(nodes[1].client.address)"}"#
                let reply = try await nodes[0].client.send("POST", "/v1/nodes?wait=30s", body)
                try await eventually(
                    "the node warns after \(reply.text)",
                    holds: { nodes[1].logText.contains("joined a cluster with async durability") })
                try await expect("async", at: nodes)
            }
        }

        @Test func `founders wait until they agree, and then make a shard of three`() async throws {
            try await withFolder { folder in
                let base = try Ports.base(for: 4)
                let list = (base..<base + 4).map { "127.0.0.1:\($0)" }.joined(separator: ",")
                let nodes = (base..<base + 4).map {
                    TestNode(port: $0, in: folder, options: ["--founders", list])
                }
                defer { nodes.forEach { $0.destroy() } }
                try await nodes[0].start(with: ["--persistence", "none"])
                for node in nodes[1...] { try await node.start() }
                try await eventually(
                    "a founder names the difference",
                    holds: { nodes[1].logText.contains("different --durability (async there") })
                try await nodes[0].kill()
                try await nodes[0].start()
                #expect(try await roles(of: nodes) == ["primary", "replica", "replica", "spare"])
                try await expect("sync", at: nodes)
            }
        }
    }
}
