import Glibc
import TestKit
import Testing

extension RealProcesses {
    /// A lease of 450 ms holds only on an idle machine.
    @Suite(.defaultTimings) struct ShortLeaseTimingTests {
        /// The cluster's findings as JSON.
        private func findings(at node: TestNode) async throws -> String {
            try await node.client.get("/v1/cluster/findings").text
        }

        private func setLease(_ length: Int, through node: TestNode) async throws {
            let body = #"{"lease_ms":\#(length)}"#
            let reply = try await node.client.send("PATCH", "/v1/cluster/config", body)
            #expect(reply.status == 200, "\(reply.text)")
        }

        @Test func `the timings follow the lease, and a frozen primary is replaced`() async throws {
            try await withShard { nodes in
                #expect(try await nodes[0].client.redis("SET", "kept", "1") == "OK")
                #expect(try await nodes[0].client.redis("WAIT", "2", "30000") == "2")
                // Below the shortest lease, the finding shows the election timeout in force.
                try await setLease(449, through: nodes[1])
                try await eventually(
                    "the election timeout has followed",
                    holds: { try await findings(at: nodes[1]).contains("timeout is 150 ms") })
                try await eventually(
                    "the finding offers the shortest lease",
                    holds: { try await findings(at: nodes[1]).contains("set lease_ms=450") })
                try await setLease(450, through: nodes[1])
                try await eventually(
                    "the lease fits the timings of all nodes",
                    holds: { try await !findings(at: nodes[1]).contains("lease_too_short") })
                let old = try await currentPrimary(among: nodes)
                try await old.suspend()
                defer { old.send(SIGCONT) }
                let others = nodes.filter { $0.client.port != old.client.port }
                let successor = try await currentPrimary(among: others)
                #expect(try await successor.client.redis("GET", "kept") == "1")
            }
        }
    }
}
