import Foundation
import Glibc
import TestKit
import Testing

extension RealProcesses {
    /// Processes on copies of a data directory (see "Shards, epochs, slots" in
    /// EmberCluster/DESIGN.md).
    @Suite struct Copies {
        @Test func `a process on a copy of a running node's directory stops with a sentence`()
            async throws
        {
            try await withNodes(3) { nodes in
                try await Cluster.bootstrap(nodes.map(\.client))
                let original = nodes[2]
                let before = try await original.client.get("/v1/nodes").json["nodes"].list
                    .compactMap(\.["address"].string)
                let copy = TestNode(port: try Ports.base(for: 1), data: original.data + "-copy")
                defer { copy.destroy() }
                // A running node could rename a file while it is copied.
                try await original.suspend()
                try FileManager.default.copyItem(atPath: original.data, toPath: copy.data)
                original.send(SIGCONT)
                try copy.launch()
                let ending = try await eventually("the end of the copy") {
                    // At most one of the two serves.
                    let reply = try? await copy.client.redis("set", "foo", "copy")
                    #expect(reply != "OK")
                    return copy.ending
                }
                #expect(ending == .exited(78), "\(copy.logText)")
                #expect(copy.logText.contains("another process is running with this node's ID"))
                let warning = "another process was started on a copy of this node's"
                try await eventually(
                    "the original warns",
                    holds: { original.logText.contains(warning) })
                #expect(!nodes.contains { $0.logText.contains("readmit_node") })
                let after = try await original.client.get("/v1/nodes").json["nodes"].list
                    .compactMap(\.["address"].string)
                #expect(after == before)
                #expect(try await original.client.redisCluster("set", "foo", "bar") == "OK")
            }
        }
    }
}
