import TestKit
import Testing

extension RealProcesses {
    /// `Tests/System/Clients/test_spec.py` has the long runs.
    @Suite struct Repair {
        @Test func `a spare replaces a primary that is lost for good`() async throws {
            try await withShard(replicaCount: 1) { nodes in
                let lost = nodes[0].client
                let survivor = nodes[1].client
                let spare = nodes[2].client
                for (client, zone) in [(lost, "a"), (survivor, "b"), (spare, "a")] {
                    let path = "/v1/nodes/\(try await client.id)"
                    let reply = try await lost.send("PATCH", path, #"{"zone":"\#(zone)"}"#)
                    #expect(reply.status == 200, "\(reply.text)")
                }
                let spec = #"{"replicas_per_shard":1,"repair_wait_ms":1000}"#
                let reply = try await lost.send("PUT", "/v1/cluster/spec", spec)
                try #require(reply.status < 300, "\(reply.text)")
                let command = ["redis-cli", "-p", "\(lost.port)"]
                #expect(try await run(command, input: "SET kept 1\nWAIT 1 30000\n").line == "OK\n1")
                #expect(try await spare.redis("DBSIZE") == "0")
                let lostID = try await lost.id

                try await nodes[0].kill()
                // Two members would have only one voter, so the lost node stays.
                let remaining = try await [survivor.id, spare.id, lostID].sorted()
                try await Cluster.wait([survivor, spare], "--converged", "--allow-down")
                #expect(try await Cluster.members(seenFrom: survivor) == remaining)
                let plan = try await spare.get("/v1/cluster/plan?wait=10s").json
                #expect(plan["is_converged"].bool == true, "\(plan)")
                #expect(try await survivor.redis("GET", "kept") == "1")
                #expect(try await spare.redis("DBSIZE") == "1")

                // One step has added the spare, and one has released the lost node.
                let steps = try await survivor.all("operations", of: "/v1/operations")
                    .filter { $0["kind"].string == "membership" }
                #expect(steps.count == 2, "\(steps)")
                for step in steps { try await expectRecords(of: step, about: lostID, at: survivor) }
            }
        }

        /// The operation, the events and the audit all have the step.
        private func expectRecords(of step: JSON, about node: String, at client: NodeClient)
            async throws
        {
            #expect(step["state"].string == "succeeded")
            #expect(step["created_by"].string == "autopilot")
            #expect(step["goal"].string == "copies")
            let reason = try #require(step["reason"].string)
            #expect(reason.hasPrefix("node \(node.prefix(6))"))
            #expect(reason.hasSuffix("down for too long"))
            let subject = "operation:\(try #require(step["id"].string))"

            let url =
                "http://127.0.0.1:\(client.httpPort)/v1/events"
                + "?types=operation_changed&tail=1000&duration=200ms"
            try await eventually(
                "the events have \(subject)",
                holds: {
                    try await run(["curl", "-sN", url]).text.split(separator: "\n").contains {
                        $0.contains(subject) && $0.contains(#""new":"succeeded""#)
                    }
                })

            try await eventually(
                "the audit has \(subject)",
                holds: {
                    try await client.all("records", of: "/v1/audit").contains { record in
                        record["subject"].string == subject && record["reason"].string == reason
                            && record["user"].string == "autopilot"
                    }
                })
        }
    }
}
