import TestKit
import Testing

extension RealProcesses {
    @Suite struct RollingRestart {
        /// Stop, start, wait for `/readyz`: the manual promises that this loop is enough.
        private func restart(_ node: TestNode) async throws {
            #expect(try await node.terminate() == .exited(0))
            try await node.start()
            try await eventually("the node is ready") {
                try await node.client.get("/readyz").status == 200
            }
        }

        @Test(arguments: ["async", "sync"])
        func `it loses no write, and clients see redirects only`(durability: String) async throws {
            try await withReplicas(options: ["--durability", durability]) { nodes in
                let ports = nodes.map(\.client.port)
                let writers = (0..<3).map { ClusterWriter(number: $0, through: ports) }
                // A primary that leads the log, the replica that takes over from it and hands back,
                // and the primary of another shard.
                for index in [0, 3, 1] { try await restart(nodes[index]) }
                await writers.stopAndCheck(through: ports)
            }
        }
    }
}
