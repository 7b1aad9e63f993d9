import Foundation
import TestKit
import Testing

extension RealProcesses {
    /// Data directories as releases wrote them (DESIGN D14). `Fixtures/VERSION.tar.xz` holds
    ///
    ///     alone/6          a founder with slots 0-99 and 200-16383 and keys of six types, stopped
    ///     cluster/1 to 3   three members, killed; slot 16001 had just lost its owner
    ///
    /// Node N listened on 127.0.0.1:746N.
    @Suite struct OldData {
        private static let versions = ["0.6.0"]

        @Test(arguments: versions)
        func `a founder finds its slots and keys`(version: String) async throws {
            try await withOldNodes(version, "alone", [6]) { nodes in
                let cluster = try await nodes[0].client.get("/v1/cluster").json
                #expect(cluster["slots_assigned"].int == 16_284)
                try await eventually(
                    "it serves them",
                    holds: { try await nodes[0].client.redis("set", "foo", "bar") == "OK" })
                #expect(cluster["feature_level"].int == 6)
                #expect(try await nodes[0].client.redis("dbsize") == "7")
                #expect(try await nodes[0].client.redis("hget", "h", "f") == "v")
            }
        }

        @Test(arguments: versions)
        func `a cluster finds itself`(version: String) async throws {
            try await withOldNodes(version, "cluster", [1, 2, 3]) { nodes in
                for node in nodes {
                    try await eventually(
                        "node \(node.client.port) sees three nodes alive",
                        holds: {
                            let cluster = try await node.client.get("/v1/cluster").json
                            return cluster["nodes"]["alive"].int == 3
                                && cluster["slots_assigned"].int == 16_383
                        })
                }
                try await eventually(
                    "they serve their slots",
                    holds: { try await nodes[0].client.redisCluster("set", "foo", "bar") == "OK" })
                #expect(try await nodes[1].client.redisCluster("get", "foo") == "bar")
                try await eventually(
                    "the old key is served",
                    holds: { try await nodes[1].client.redisCluster("get", "kept") == "1" })
                // Entries of this version follow the old ones.
                #expect(try await nodes[1].client.redis("cluster", "addslots", "16001") == "OK")
            }
        }

        /// Starts nodes of a fixture where they listened before: one that is alone elsewhere would
        /// find nobody.
        private func withOldNodes(
            _ version: String, _ part: String, _ numbers: [Int],
            _ body: ([TestNode]) async throws -> Void
        ) async throws {
            try await withFolder { folder in
                let archive =
                    Repository.root
                    + "/Tests/IntegrationTests/Fixtures/\(version).tar.xz"
                let python = try Environment.python
                let unpacked = try await run([python, "-m", "tarfile", "-e", archive, folder])
                #expect(unpacked.succeeded, "\(unpacked)")
                let nodes = numbers.map {
                    TestNode(port: 7460 + $0, data: "\(folder)/\(part)/\($0)")
                }
                defer { nodes.forEach { $0.destroy() } }
                for node in nodes { try await node.start() }
                for node in nodes { try await Cluster.waitUntilLed(node.client) }
                try await body(nodes)
            }
        }
    }
}
