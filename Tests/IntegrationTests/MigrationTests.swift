import Foundation
import TestKit
import Testing

extension RealProcesses {
    @Suite struct Migration {
        @Test func `slots move under load, and clients see redirects only`() async throws {
            try await withNodes(3) { nodes in
                let clients = nodes.map(\.client)
                try await Cluster.bootstrap(Array(clients[..<2]))
                let joined = try await clients[0].send(
                    "POST", "/v1/nodes?wait=30s", #"{"address":"\#(clients[2].address)"}"#)
                #expect(try joined.json["state"].string == "succeeded", "\(joined.text)")
                try await Cluster.wait(clients)
                let ports = clients.map(\.port)
                let writers = (0..<2).map { ClusterWriter(number: $0, through: ports) }

                let new = try await Cluster.shard(of: clients[2].id, seenFrom: clients[0])
                try await rebalance(clients[0], "{}")
                try await rebalance(clients[1], #"{"excluded_shard_ids":["\#(new)"]}"#)

                let written = await writers.stopAndCheck(through: ports)
                // No key is counted where it was before.
                let counts = try await count(clients)
                #expect(counts.reduce(0, +) == written)
                #expect(counts[2] == 0)
            }
        }

        private func rebalance(_ client: NodeClient, _ request: String) async throws {
            let reply = try await client.send("POST", "/v1/rebalances?wait=60s", request)
            try #require(try reply.json["state"].string == "succeeded", "\(reply.text)")
            let progress = try reply.json["migration"]
            #expect(progress["slots_moved"].int == progress["slots_total"].int)
            try await Cluster.wait([client])
        }

        private func count(_ clients: [NodeClient]) async throws -> [Int] {
            var counts: [Int] = []
            for client in clients {
                counts.append(Int(try await client.redis("dbsize")) ?? -1)
            }
            return counts
        }

        @Test func `keys are spread by their number or their memory`() async throws {
            try await withNodes(2) { nodes in
                let clients = nodes.map(\.client)
                try await Cluster.bootstrap(clients)
                let connections = ClusterConnections(clients.map(\.port))
                for number in 0..<2_000 {
                    // A tenth of the keys has almost all the memory.
                    let value = String(repeating: "x", count: number % 10 == 0 ? 10_000 : 10)
                    #expect(connections.ask(["SET", "key:\(number)", value], in: "") == "+OK")
                }
                let heavy = try await Cluster.shard(of: clients[1].id, seenFrom: clients[0])
                try await rebalance(
                    clients[1],
                    #"{"strategy":"keys","weights":[{"shard_id":"\#(heavy)","weight":3}]}"#)
                let counts = try await count(clients)
                #expect(
                    (450...550).contains(counts[0]) && counts.reduce(0, +) == 2_000, "\(counts)")
                try await rebalance(clients[0], #"{"strategy":"memory","threshold_percent":0}"#)
                var bytes: [Int] = []
                for client in clients {
                    let slots = try await client.all("slots", of: "/v1/slots/stats?node_id=self")
                    bytes.append(slots.compactMap { $0["memory_bytes"].int }.reduce(0, +))
                }
                #expect(abs(Double(bytes[0]) / Double(bytes[1]) - 1) < 0.1, "\(bytes)")
            }
        }

        @Test func `a move that does not fit is announced, and leaves its target room`()
            async throws
        {
            try await withNodes(2, options: ["--max-memory", "8000000"]) { nodes in
                let clients = nodes.map(\.client)
                try await Cluster.bootstrap(clients)
                let connections = ClusterConnections(clients.map(\.port))
                let value = String(repeating: "x", count: 10_000)
                for number in 0..<900 {
                    #expect(connections.ask(["SET", "key:\(number)", value], in: "") == "+OK")
                }
                let target = try await Cluster.shard(of: clients[1].id, seenFrom: clients[0])
                let all = #"{"slots":["0-8191"],"target_shard_id":"\#(target)"}"#
                let few = #"{"slots":["0-99"],"target_shard_id":"\#(target)"}"#
                for (path, body, codes) in [
                    ("migrations", few, []), ("migrations", all, ["no_memory"]),
                    ("rebalances", #"{"excluded_shard_ids":["\#(target)"]}"#, ["no_memory"]),
                ] as [(String, String, [String])] {
                    let plan = try await clients[0].send("POST", "/v1/\(path)?dry_run", body)
                    #expect(try plan.json["blockers"].list.map { $0["code"].string } == codes)
                    #expect(plan.text.contains("cannot check") == false)
                }
                #expect(try await clients[0].send("POST", "/v1/migrations", all).status == 422)
                let job = try await clients[0].send(
                    "POST", "/v1/migrations?wait=60s&override=no_memory", all)
                #expect(job.status == 424, "\(job.text)")
                try await Cluster.wait(clients)
                // Slot 15495, and most of the tenth that is left.
                for number in 0..<60 {
                    #expect(connections.ask(["SET", "{a}\(number)", value], in: "") == "+OK")
                }
                try await expectFullMemoryIsKnown(clients, connections)
            }
        }

        private func expectFullMemoryIsKnown(
            _ clients: [NodeClient], _ connections: ClusterConnections
        ) async throws {
            let lower = try await clients[0].send(
                "PATCH", "/v1/cluster/config", #"{"parameters":{"maxmemory":"2mb"}}"#)
            #expect(lower.status == 422 && lower.text.contains("stops_writes"), "\(lower.text)")
            let value = String(repeating: "x", count: 10_000)
            let refused = (60..<1_000).first {
                connections.ask(["SET", "{a}\($0)", value], in: "") != "+OK"
            }
            #expect(refused != nil)
            try await eventually(
                "the other node calls the cluster failing",
                holds: {
                    try await clients[0].get("/v1/cluster").json["health"].string == "failing"
                })
        }

        @Test func `the plan of a dry run is carried out once, and metrics count it`() async throws
        {
            try await withNodes(2) { nodes in
                let clients = nodes.map(\.client)
                try await Cluster.bootstrap(clients)
                // Slot 3300.
                #expect(try await clients[0].redis("set", "b", "1") == "OK")
                _ = try await clients[0].get("/metrics")
                let target = try await Cluster.shard(of: clients[1].id, seenFrom: clients[0])
                let dry = try await clients[0].send(
                    "POST", "/v1/migrations?dry_run",
                    #"{"slots":["3300-3309"],"target_shard_id":"\#(target)"}"#)
                let request = try await run(["jq", "{steps, based_on_revision}"], input: dry.text)
                    .text

                let job = try await clients[0].send("POST", "/v1/rebalances?wait=60s", request).json
                #expect(job["state"].string == "succeeded", "\(job)")
                #expect(try await clients[0].send("POST", "/v1/rebalances", request).status == 412)
                let path = "/v1/operations/\(job["id"].string ?? "")/slots"
                let ranges = try await clients[0].get(path).json["ranges"].list
                #expect(ranges.map { [$0["start"].int, $0["end"].int] } == [[3_300, 3_309]])
                #expect(ranges.first?["state"].string == "at_target")
                try await eventually(
                    "the metrics count the move",
                    holds: {
                        let page = try await clients[0].get("/metrics").text
                        return page.contains("\nember_migration_keys_total 1\n")
                            && page.contains(#"_count{kind="rebalance",outcome="succeeded"} 1"#)
                    })
            }
        }
    }
}
