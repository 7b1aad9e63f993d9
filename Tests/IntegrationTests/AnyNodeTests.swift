import Foundation
import TestKit
import Testing

extension RealProcesses {
    @Suite struct AnyNode {
        @Test func `a replica answers for its primary, and resumes its events`() async throws {
            try await withShard(replicaCount: 1) { nodes in
                let primary = nodes[0].client
                let replica = nodes[1].client
                #expect(try await primary.redis("SET", "bar", "1") == "OK")
                try await Cluster.wait(nodes.map(\.client))
                let shard = try await Cluster.shard(of: primary.id, seenFrom: primary)
                let link = try await replica.get("/v1/shards/\(shard)/replication").json
                #expect(link["replicas"].list.count == 1)
                let verified = try await replica.send("POST", "/v1/shards/\(shard)/verify")
                #expect(try verified.json["is_equal"].bool == true, "\(verified.text)")
                #expect(try await replica.get("/v1/slots/5061/keys").text.contains(#""bar""#))
                let busiest = try await nodes[2].client.get("/v1/slots/stats?page_size=1").json
                #expect(busiest["slots"].list.first?["slot"].int == 5_061)
                let raft = try await replica.get("/v1/raft?node_id=\(primary.address)").json
                #expect(try await raft["node_id"].string == primary.id)

                /// The ids of the events of slots, and of the markers of the stream.
                func ids(at client: NodeClient, after id: String?) async throws -> [String] {
                    let url =
                        "http://127.0.0.1:\(client.port + 1_000)/v1/events"
                        + "?duration=500ms&types=slots_changed"
                    let header = id.map { ["-H", "Last-Event-ID: \($0)"] } ?? []
                    return try await run(["curl", "-sN", url] + header).text.split(separator: "\n")
                        .filter { $0.hasPrefix("id: ") }.map { String($0.dropFirst(4)) }
                }
                // A stream may end before a stalled node has written to it.
                let start = try await eventually("the stream begins") { () -> String? in
                    try await ids(at: primary, after: nil).first
                }
                #expect(try await primary.redis("CLUSTER", "DELSLOTS", "7") == "OK")
                #expect(try await primary.redis("CLUSTER", "ADDSLOTS", "7") == "OK")
                let own = try await eventually("the primary has both events") { () -> [String]? in
                    let found = try await ids(at: primary, after: start)
                    return found.count >= 2 ? found : nil
                }
                try #require(own.count == 2)
                try await eventually(
                    "the replica has the rest",
                    holds: { try await ids(at: replica, after: own[0]) == [own[1]] })
            }
        }
    }
}
