import TestKit
import Testing

extension RealProcesses {
    /// Keys outlive the processes that hold them.
    @Suite struct Persistence {
        private static let tags = 0..<12
        private static let keyCount = 50

        private func set(_ value: String, through client: NodeClient) async throws {
            for tag in Self.tags {
                let pairs = (0..<Self.keyCount).flatMap { ["{tag\(tag)}\($0)", "\(value)-\($0)"] }
                let command = ["redis-cli", "-c", "-p", "\(client.port)", "MSET"] + pairs
                #expect(try await run(command).line == "OK")
            }
        }

        private func expect(_ value: String, through client: NodeClient) async throws {
            try await Cluster.wait([client], "--healthy")
            let expected = (0..<Self.keyCount).map { "\(value)-\($0)" }
            for tag in Self.tags {
                let keys = (0..<Self.keyCount).map { "{tag\(tag)}\($0)" }
                let command = ["redis-cli", "-c", "-p", "\(client.port)", "MGET"] + keys
                let found = try await run(command).line.split(separator: "\n").map(String.init)
                #expect(found == expected)
            }
        }

        private func stopAll(_ nodes: [TestNode]) async throws {
            for node in nodes { node.beginStop() }
            for node in nodes {
                let ending = try await node.terminate()
                #expect(ending == .exited(0), "\(node.logText)")
            }
        }

        @Test func `no key is lost when all nodes are killed, or stopped`() async throws {
            try await withNodes(3) { nodes in
                let clients = nodes.map(\.client)
                try await Cluster.bootstrap(clients)
                try await set("first", through: clients[0])
                try await killAtOnce(nodes)
                for node in nodes { try await node.start() }
                try await expect("first", through: clients[1])

                try await set("second", through: clients[1])
                try await stopAll(nodes)
                for node in nodes { try await node.start() }
                try await expect("second", through: clients[2])
                let info = try await clients[0].redis("INFO", "persistence")
                #expect(info.contains("aof_enabled:1"))
            }
        }

        @Test func `a node without an option follows the durability, and shows it`() async throws {
            try await withNodes(1) { nodes in
                let client = nodes[0].client
                func expect(_ mode: String, guarantee: String) async throws {
                    try await eventually(
                        "the node has switched to \(mode)",
                        holds: {
                            let info = try await client.redis("INFO", "persistence", "replication")
                            return info.contains("ember_appendfsync:\(mode)")
                                && info.contains("ember_guarantee:\(guarantee)")
                        })
                    #expect(try await client.redis("CONFIG", "GET", "appendfsync").hasSuffix(mode))
                    let page = try await client.get("/metrics").text
                    #expect(page.contains("ember_aof_fsync_always \(mode == "always" ? 1 : 0)"))
                    #expect(page.contains("guarantee=\"\(guarantee)\"} 1"))
                    #expect(try await client.redis("SET", "key", mode) == "OK")
                }
                func choose(_ durability: String) async throws {
                    let path = "/v1/cluster/config?override=loses_keys"
                    let body = #"{"durability": "\#(durability)"}"#
                    #expect(try await client.send("PATCH", path, body).status == 200)
                }
                try await Cluster.bootstrap([client])
                try await expect("always", guarantee: "durable")
                try await choose("async")
                try await expect("everysec", guarantee: "async")
                try await nodes[0].kill()
                try await nodes[0].start()
                try await Cluster.wait([client], "--healthy")
                try await expect("everysec", guarantee: "async")
                try await choose("sync")
                try await expect("always", guarantee: "durable")
            }
        }

        @Test func `a write is flushed before its reply if that is asked for`() async throws {
            try await withNodes(1, options: ["--persistence", "always"]) { nodes in
                let client = nodes[0].client
                try await Cluster.bootstrap([client])
                try await set("flushed", through: client)
                #expect(try await client.redis("CONFIG", "GET", "appendfsync").hasSuffix("always"))
                try await nodes[0].kill()
                try await nodes[0].start()
                try await expect("flushed", through: client)
            }
        }
    }
}
