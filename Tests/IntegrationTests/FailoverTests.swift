import TestKit
import Testing

extension RealProcesses {
    /// The one failover test that runs with the timeouts that users get.
    @Suite(.defaultTimings) struct FailoverAtDefaultTimings {
        @Test func `a replica whose link is up takes over at once`() async throws {
            try await withShard(replicaCount: 1) { nodes in
                #expect(try await nodes[0].client.redis("SET", "a", "1") == "OK")
                #expect(try await nodes[0].client.redis("WAIT", "1", "30000") != "0")
                #expect(try await nodes[0].client.redis("WAITAOF", "1", "1", "30000") == "1\n1")
                for (primary, replica) in [(0, 1), (1, 0), (0, 1)] {
                    try await eventually(
                        "the link of node \(replica) is up",
                        holds: {
                            try await nodes[replica].client.redis("INFO", "replication")
                                .contains("master_link_status:up")
                        })
                    try await nodes[primary].kill()
                    try await Cluster.wait([nodes[replica].client], "--allow-down")
                    #expect(try await nodes[replica].client.redis("GET", "a") == "1")
                    try await nodes[primary].start()
                }
            }
        }
    }
}
