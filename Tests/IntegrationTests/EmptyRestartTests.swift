import Foundation
import TestKit
import Testing

extension RealProcesses {
    /// Shards that come back without their keys.
    @Suite struct EmptyRestarts {
        private let code = "shard_restarted_empty"
        private let inMemory = ["--persistence", "none"]

        /// Returns when the cluster knows that the shard has keys.
        private func writeKey(at node: TestNode) async throws {
            func reportCount() -> Int { node.logText.ranges(of: "report_keys").count }
            let before = reportCount()
            #expect(try await node.client.redis("SET", "k", "v") == "OK")
            try await eventually("the primary has reported its key") { reportCount() > before }
        }

        private func restart(_ node: TestNode, with options: [String] = []) async throws {
            try await node.kill()
            try await node.start(with: options)
            try await Cluster.wait([node.client])
        }

        private func waitForFinding(at node: TestNode) async throws -> JSON {
            try await eventually("the node shows the loss") {
                try await finding(code, at: node.client)
            }
        }

        @Test func `a primary without replicas says so on all nodes, until an admin dismisses it`()
            async throws
        {
            try await withNodes(3, options: inMemory) { nodes in
                let clients = nodes.map(\.client)
                try await Cluster.bootstrap(clients)
                // The key belongs to the second shard. The third one never has any.
                try await writeKey(at: nodes[1])
                try await restart(nodes[2])
                try await restart(nodes[1])
                for node in nodes { _ = try await waitForFinding(at: node) }
                let path = "/v1/cluster/findings"
                let found = try await clients[0].all("findings", of: "\(path)?code=\(code)")
                let shard = try await Cluster.shard(of: clients[1].id, seenFrom: clients[0])
                #expect(found.count == 1)
                #expect(found[0].description.contains("shard \(shard.prefix(6))"))
                #expect(
                    nodes.map { $0.logText.contains("restarted empty") } == [false, true, false])

                let id = try #require(found[0]["id"].string)
                #expect(try await clients[0].send("DELETE", "\(path)/\(id)").status == 200)
                for client in clients {
                    try await eventually("it ends") { try await finding(code, at: client) == nil }
                }
                try await writeKey(at: nodes[1])
                try await restart(nodes[1])
                #expect(try await waitForFinding(at: nodes[0])["id"].string != id)
            }
        }

        @Test func `a failover that keeps the keys is no loss, and one without them is`()
            async throws
        {
            try await withShard(options: inMemory) { nodes in
                func records() async throws -> [Bool?] {
                    try await nodes[0].client.all("operations", of: "/v1/failovers")
                        .filter { $0["failover"]["primary_id"].string != nil }
                        .map { $0["failover"]["is_restarted_empty"].bool }
                }
                try await writeKey(at: nodes[0])
                try await restart(nodes[0])
                try await Cluster.wait(nodes.map(\.client), "--healthy")
                #expect(try await records() == [false])
                #expect(try await finding(code, at: nodes[0].client) == nil)

                try await killAtOnce(nodes)
                for node in nodes { try await node.start() }
                for node in nodes { _ = try await waitForFinding(at: node) }
                #expect(try await records().contains(true))
            }
        }

        @Test func `keys on a disk are lost only with their files`() async throws {
            try await withNodes(1) { nodes in
                let node = nodes[0]
                try await Cluster.bootstrap([node.client])
                try await writeKey(at: node)
                #expect(try await node.client.redis("FLUSHALL") == "OK")
                try await restart(node)
                #expect(try await node.client.redis("SET", "k", "v") == "OK")
                try await restart(node)
                try await node.kill()
                try FileManager.default.removeItem(atPath: node.data + "/keys")
                try await node.start(with: ["--repair-keys"])
                _ = try await waitForFinding(at: node)
                #expect(node.logText.ranges(of: "restarted empty").count == 1)
            }
        }
    }
}
