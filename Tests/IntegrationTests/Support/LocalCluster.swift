import Foundation
import TestKit

/// The home of a cluster of `emberctl dev`: a folder and ports of its own.
struct LocalCluster {
    let base: Int
    /// For `XDG_STATE_HOME`.
    let state: String

    /// Ends what is left of it. Its nodes are in no process group of the test.
    fileprivate func destroy() async throws {
        let programs = URL(fileURLWithPath: try Environment.node).deletingLastPathComponent()
        let output = try await run(
            [programs.path + "/emberctl", "dev", "down", "--clean"],
            environment: ["XDG_STATE_HOME": state, "XDG_CONFIG_HOME": state])
        guard output.succeeded else { throw TestFailure("\(output)") }
    }
}

/// Runs the body with a local cluster, and removes the cluster afterwards, also after an error.
func withLocalCluster(ports count: Int, _ body: (LocalCluster) async throws -> Void) async throws {
    try await withFolder { folder in
        let cluster = LocalCluster(base: try Ports.base(for: count), state: folder)
        do {
            try await body(cluster)
        } catch {
            try? await cluster.destroy()
            throw error
        }
        try await cluster.destroy()
    }
}
