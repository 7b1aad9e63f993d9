import TestKit
import Testing

extension RealProcesses {
    @Suite struct MaintenanceWindows {
        @Test func `a waiting window is cancelled only by a later restart`() async throws {
            try await withShard { nodes in
                let client = nodes[0].client
                func request(
                    for node: TestNode, endsOnRestart: Bool, at contact: TestNode? = nil
                ) async throws -> String {
                    let body = """
                        {"node_ids":["\(node.client.address)"],"end_on_restart":\(endsOnRestart)}
                        """
                    let contact = contact?.client ?? client
                    return try await eventually("the node takes the request") { () -> String? in
                        try await contact.send("POST", "/v1/maintenance_windows", body)
                            .json["id"].string
                    }
                }
                func state(of id: String) async throws -> String? {
                    try await client.get("/v1/maintenance_windows/\(id)").json["state"].string
                }
                // Only one of three voters may be away, so the later windows must wait.
                let first = try await request(for: nodes[1], endsOnRestart: false)
                try await eventually("it is granted") { try await state(of: first) == "granted" }
                let kept = try await request(for: nodes[2], endsOnRestart: false)
                let outdated = try await request(for: nodes[2], endsOnRestart: true)
                #expect(try await state(of: outdated) == "waiting")

                try await nodes[2].kill()
                try await nodes[2].start()
                try await eventually("it is cancelled") {
                    try await state(of: outdated) == "cancelled"
                }
                #expect(try await state(of: kept) == "waiting")

                // The node may not be in sync yet, and then the log still has its former process.
                try await nodes[2].kill()
                try await nodes[2].start()
                let own = try await request(for: nodes[2], endsOnRestart: true, at: nodes[2])
                for id in [kept, first] {
                    _ = try await client.send("DELETE", "/v1/maintenance_windows/\(id)")
                }
                try await eventually("it is granted") { try await state(of: own) == "granted" }
            }
        }
    }
}
