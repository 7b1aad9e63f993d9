import TestKit
import Testing

extension RealProcesses {
    /// Upper bounds on real time, which hold only on an idle machine.
    @Suite(.defaultTimings) struct ProcessTimingTests {
        @Test func `a node answers PING within a second of its start`() async throws {
            try await withFolder { folder in
                let node = TestNode(port: try Ports.base(for: 1), in: folder)
                defer { node.destroy() }
                let start = ContinuousClock.now
                try node.launch()
                try await eventually("PONG") {
                    try await Loopback.resp("PING", port: node.client.port) == "+PONG"
                }
                #expect(start.duration(to: .now) < .seconds(1))
            }
        }

        @Test func `all nodes see a death within ten seconds`() async throws {
            try await withShard { nodes in
                for node in nodes {
                    let id = try await node.client.id
                    let start = ContinuousClock.now
                    try await node.kill()
                    for other in nodes where other !== node {
                        try await eventually("node \(other.client.port) sees the death") {
                            try await Cluster.health(of: id, seenFrom: other.client) == "dead"
                        }
                    }
                    #expect(start.duration(to: .now) < .seconds(10))
                    try await node.start()
                    try await Cluster.wait(nodes.map(\.client), "--healthy")
                }
            }
        }
    }
}
