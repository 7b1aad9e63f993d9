import Foundation
import TestKit
import Testing

/// One scan by `GET /v1/keys` and one by `CLUSTERSCAN`, side by side.
private struct Scans {
    let client: NodeClient
    private(set) var keys: [Set<String>] = [[], []]
    /// Nil at the end.
    private(set) var token: String? = ""
    private(set) var cursor: String? = "0"

    init(through client: NodeClient) { self.client = client }

    /// Reads the next page of each.
    mutating func read(_ count: Int) async throws {
        if let token {
            let reply = try await client.get("/v1/keys?page_size=\(count)&page_token=\(token)")
            try #require(reply.status == 200, "\(reply.text)")
            let page = try reply.json
            keys[0].formUnion(page["keys"].list.compactMap { $0["name"]["key"].string })
            self.token = page["next_page_token"].string
        }
        guard let cursor else { return }
        let lines = try await client.redisCluster("CLUSTERSCAN", cursor, "COUNT", "\(count)")
            .split(separator: "\n").map(String.init)
        try #require(lines.first == "0" || lines.first?.contains("-{") == true, "\(lines)")
        keys[1].formUnion(lines.dropFirst())
        self.cursor = lines[0] == "0" ? nil : lines[0]
    }
}

extension RealProcesses {
    @Suite struct ClusterScan {
        /// Slot 5061 has 60 keys. The others are in higher slots.
        private static let inOneSlot = (0..<60).map { "{bar}\($0)" }
        private static let all = inOneSlot + ["foo", "a", "c", "d", "x"]

        @Test func `a scan finds every key through an open slot, a failover, a kill and a move`()
            async throws
        {
            try await withShard(replicaCount: 1) { nodes in
                let source = nodes[0].client
                let replica = nodes[1].client
                let target = nodes[2].client
                _ = try await run(
                    ["redis-cli", "-p", "\(source.port)"],
                    input: Self.all.map { "SET \($0) v\n" }.joined() + "WAIT 1 30000\n")
                var scans = Scans(through: replica)
                for _ in 0..<2 { try await scans.read(10) }

                try await moveHalf(from: source, to: target)
                try await Cluster.wait(nodes.map(\.client), "--allow-operations")
                try await scans.read(10)
                #expect(try await replica.redis("CLUSTER", "FAILOVER") == "OK")
                try await Cluster.wait(nodes.map(\.client), "--allow-operations")
                #expect(try await replica.redis("ROLE").hasPrefix("master"))
                // The source's 30 keys begin again, and then the target's half follows.
                for _ in 0..<3 { try await scans.read(16) }
                #expect(scans.cursor?.contains(".") == true, "\(scans.cursor ?? "")")

                try await nodes[2].kill()
                try await nodes[2].start()
                try await Cluster.wait(nodes.map(\.client), "--allow-operations")
                try await scans.read(10)
                let shard = try await Cluster.shard(of: target.id, seenFrom: replica)
                let move = #"{"slots":["12182"],"target_shard_id":"\#(shard)"}"#
                let moved = try await replica.send("POST", "/v1/migrations?wait=30s", move)
                #expect(moved.status == 200, "\(moved.text)")
                try await Cluster.wait(nodes.map(\.client), "--allow-operations")

                for _ in 0..<20 { try await scans.read(10) }
                #expect(scans.token == nil && scans.cursor == nil)
                #expect(scans.keys == [Set(Self.all), Set(Self.all)])
                try await expectHotKey(readAt: source, askedAt: target)
            }
        }

        private func moveHalf(from source: NodeClient, to target: NodeClient) async throws {
            let targetID = try await target.id
            let opened = try await source.redis("CLUSTER", "SETSLOT", "5061", "MIGRATING", targetID)
            #expect(opened == "OK")
            let migrate = ["MIGRATE", "127.0.0.1", "\(target.port)", "", "0", "30000", "KEYS"]
            let moved = try await run(
                ["redis-cli", "-p", "\(source.port)"] + migrate + Self.inOneSlot.prefix(30))
            #expect(moved.line == "OK")
        }

        /// The former primary is a replica now, and its reads count too.
        private func expectHotKey(readAt replica: NodeClient, askedAt other: NodeClient)
            async throws
        {
            let reads = "READONLY\n" + String(repeating: "GET x\n", count: 200)
            try await eventually(
                "the key is hot",
                holds: {
                    async let reply = other.get("/v1/keys/hot?window=200ms")
                    _ = try await run(["redis-cli", "-p", "\(replica.port)"], input: reads)
                    return try await reply.json["keys"][0]["name"]["key"].string == "x"
                })
        }
    }
}
