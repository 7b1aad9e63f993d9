import Glibc
import TestKit
import Testing

extension RealProcesses {
    @Suite struct ShortLease {
        /// The cluster's findings as JSON.
        private func problems(at node: TestNode) async throws -> String {
            try await node.client.get("/v1/cluster/problems").text
        }

        private func setLease(_ length: Int, through node: TestNode) async throws {
            let body = #"{"lease_ms":\#(length)}"#
            try await eventually(
                "the lease is \(length) ms",
                holds: {
                    try await node.client.send("PATCH", "/v1/cluster/config", body).status == 200
                })
        }

        @Test func `the timings follow the lease, and a frozen primary is replaced`() async throws {
            try await withShard { nodes in
                #expect(try await nodes[0].client.redis("SET", "kept", "1") == "OK")
                #expect(try await nodes[0].client.redis("WAIT", "2", "30000") == "2")
                // Below the shortest lease, the finding shows the election timeout in force.
                try await setLease(449, through: nodes[1])
                try await eventually(
                    "the election timeout has followed",
                    holds: { try await problems(at: nodes[1]).contains("timeout is 150 ms") })
                try await setLease(450, through: nodes[1])
                try await eventually(
                    "the lease fits the timings of all nodes",
                    holds: { try await !problems(at: nodes[1]).contains("lease_too_short") })
                // On a busy machine the primary may have changed meanwhile.
                let old = try await waitForPrimary(among: nodes)
                old.send(SIGSTOP)
                defer { old.send(SIGCONT) }
                let others = nodes.filter { $0.client.port != old.client.port }
                try await eventually(
                    "another node serves the key",
                    holds: {
                        for node in others where try await node.client.redis("GET", "kept") == "1" {
                            return true
                        }
                        return false
                    })
            }
        }
    }
}
