import Foundation
import TestKit
import Testing

extension RealProcesses {
    @Suite struct Sentinels {
        private func sentinel(of node: TestNode) throws -> NodeClient {
            let ports = try JSON(Data(contentsOf: URL(fileURLWithPath: node.data + "/ports.json")))
            return NodeClient(port: try #require(ports["sentinel_port"].int))
        }

        /// The values of a field in the reply to a subcommand of `SENTINEL`, sorted.
        private func values(
            _ field: String, of subcommand: String, at node: TestNode
        ) async throws -> [String] {
            let text = try await sentinel(of: node).redis("SENTINEL", subcommand, "mymaster")
            let lines = text.components(separatedBy: "\n")
            return zip(lines, lines.dropFirst()).filter { $0.0 == field }.map(\.1).sorted()
        }

        /// The one among the nodes that all of them name.
        private func namedPrimary(among nodes: [TestNode]) async throws -> TestNode {
            try await eventually("all sentinels name the same primary") { () -> TestNode? in
                var named: Set<[String]> = []
                for node in nodes { named.insert(try await values("port", of: "MASTER", at: node)) }
                return nodes.first { named == [["\($0.client.port)"]] }
            }
        }

        @Test func `sentinels know each other, and follow a handover and a failover`() async throws
        {
            try await withDatabases(options: ["--sentinel-port", "0"]) { nodes in
                let ports = try nodes.dropFirst().map { "\(try sentinel(of: $0).port)" }.sorted()
                try await eventually(
                    "the first node knows the other sentinels",
                    holds: { try await values("port", of: "SENTINELS", at: nodes[0]) == ports })
                #expect(try await namedPrimary(among: nodes) === nodes[0])

                let third = try sentinel(of: nodes[2])
                #expect(try await third.redis("SENTINEL", "FAILOVER", "mymaster") == "OK")
                let successor = try await namedPrimary(among: Array(nodes[1...]))
                let audit = try await successor.client.get("/v1/audit").text
                #expect(audit.contains("SENTINEL FAILOVER"), "\(audit)")
                try await eventually(
                    "both replicas are in sync",
                    holds: {
                        try await values("flags", of: "REPLICAS", at: successor) == [
                            "slave", "slave",
                        ]
                    })

                try await Cluster.wait(nodes.map(\.client), "--healthy")
                try await successor.kill()
                let rest = nodes.filter { $0 !== successor }
                let last = try await namedPrimary(among: rest)
                try await Cluster.wait(rest.map(\.client), "--allow-down")
                #expect(try await last.client.redis("SET", "k", "v") == "OK")
                try await eventually(
                    "the killed node is down",
                    holds: {
                        try await values("flags", of: "REPLICAS", at: last)
                            .contains { $0.hasPrefix("s_down") }
                    })

                try await rest.first { $0 !== last }?.kill()
                let alone = try sentinel(of: last)
                try await eventually(
                    "the last node knows that it has no quorum",
                    holds: {
                        try await alone.redis("SENTINEL", "CKQUORUM", "mymaster")
                            .contains("NOQUORUM")
                    })
            }
        }
    }
}
