import Foundation
import TestKit
import Testing

extension RealProcesses {
    /// No request ends or stalls a node.
    @Suite struct Liveness {
        @Test func `a node survives every command of its table, in and out of MULTI`()
            async throws
        {
            try await withNodes(1, options: ["--max-memory", "16000000"]) { nodes in
                let result = try await runPython(
                    "fuzz_commands", ["--port", "\(nodes[0].client.port)"])
                #expect(result.succeeded, "\(result)\(nodes[0].logText)")
            }
        }
    }
}
