import TestKit
import Testing

extension RealProcesses {
    /// Slots that change hands without their keys.
    @Suite struct SlotMoves {
        private static let path = "/v1/slots/assignments?override=stops_writes,loses_keys"

        private func give(_ slot: Int, to client: NodeClient, through entry: NodeClient)
            async throws
            -> Loopback.Reply
        {
            let shard = try await Cluster.shard(of: client.id, seenFrom: entry)
            let body = #"{"assignments":[{"shard_id":"\#(shard)","slots":["\#(slot)"]}]}"#
            return try await entry.send("PUT", Self.path, body)
        }

        @Test func `a deleted key does not come back with its slot`() async throws {
            try await withNodes(2) { nodes in
                let clients = nodes.map(\.client)
                try await Cluster.bootstrap(clients)
                #expect(try await clients[0].redis("set", "bar", "old") == "OK")

                let taken = try await clients[0].send("DELETE", Self.path + "&slots=5061")
                #expect(taken.status == 200, "\(taken.text)")
                #expect(try taken.json["left_behind"][0]["key_count"].int == 1)
                #expect(try await clients[0].redis("dbsize") == "0")
                #expect(try await clients[0].redis("cluster", "countkeysinslot", "5061") == "1")
                let info = try await clients[0].redis("cluster", "info")
                #expect(info.contains("cluster_state:ok"), "\(info)")

                #expect(try await give(5061, to: clients[1], through: clients[0]).status == 200)
                try await Cluster.wait(clients)
                #expect(try await clients[0].redisCluster("set", "bar", "new") == "OK")
                #expect(try await clients[0].redisCluster("del", "bar") == "1")
                #expect(
                    try await clients[1].send("DELETE", Self.path + "&slots=5061").status == 200)
                #expect(try await give(5061, to: clients[0], through: clients[1]).status == 200)
                try await Cluster.wait(clients)
                #expect(try await clients[0].redis("get", "bar") == "")
                #expect(try await clients[0].redis("cluster", "countkeysinslot", "5061") == "0")
            }
        }

        @Test func `a node that joins with its slots keeps its keys`() async throws {
            try await withNodes(3) { nodes in
                let clients = nodes.map(\.client)
                try await Cluster.bootstrap(Array(clients[..<2]))
                #expect(
                    try await clients[1].send("DELETE", Self.path + "&slots=5061").status == 200)
                try await Cluster.wait(Array(clients[..<2]))
                #expect(try await clients[2].redis("cluster", "addslots", "5061", "1") == "OK")
                #expect(try await clients[2].redis("set", "bar", "brought") == "OK")
                // A join that is refused leaves the node as it was.
                let port = "\(clients[0].port)"
                _ = try await clients[2].redis("cluster", "meet", "127.0.0.1", port)
                #expect(try await clients[2].redis("get", "bar") == "brought")
                #expect(try await clients[2].redis("cluster", "delslots", "1") == "OK")
                #expect(try await clients[2].redis("cluster", "meet", "127.0.0.1", port) == "OK")
                try await Cluster.wait(clients, "--healthy")
                #expect(try await clients[0].redisCluster("get", "bar") == "brought")
                #expect(try await clients[2].redis("dbsize") == "1")
            }
        }
    }
}
