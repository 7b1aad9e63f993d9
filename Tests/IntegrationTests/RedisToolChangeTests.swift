import Foundation
import TestKit
import Testing

extension RealProcesses {
    /// `redis-cli --cluster` changes a cluster that has keys.
    @Suite struct RedisToolChanges {
        @Test func `it adds a shard, gives it slots by weight, and removes it under load`()
            async throws
        {
            try await withNodes(3) { nodes in
                let clients = nodes.map(\.client)
                let entry = clients[0].address
                try await Cluster.bootstrap(Array(clients[..<2]))
                let ports = clients[..<2].map(\.port)
                let writers = [ClusterWriter(number: 0, through: ports)]
                try await tool("add-node", clients[2].address, entry)
                try await Cluster.wait(clients, "--healthy")
                let new = try await clients[2].id

                try await tool(
                    "rebalance", entry, "--cluster-use-empty-masters", "--cluster-weight",
                    "\(new)=0.013")
                #expect((103...108).contains(try await slotCount(of: clients[2])))
                try await Cluster.wait(clients)
                try await tool("check", entry)
                try await tool("rebalance", entry, "--cluster-weight", "\(new)=0")
                try await tool("del-node", entry, new)

                let count = await writers.stopAndCheck(through: ports)
                #expect(try await tool("check", entry).contains("\(count) keys in 2 masters"))
            }
        }

        @Test func `it removes a primary that has a replica and no slots`() async throws {
            try await withNodes(3) { nodes in
                let clients = nodes.map(\.client)
                let entry = clients[0].address
                let empty = try await clients[1].id
                try await Cluster.bootstrap([clients[0]])
                try await tool("add-node", clients[1].address, entry)
                try await tool(
                    "add-node", clients[2].address, entry, "--cluster-slave", "--cluster-master-id",
                    empty)
                try await Cluster.wait(clients)

                // The shard keeps its replica while slots are on their way to it.
                let shard = try await Cluster.shard(of: empty, seenFrom: clients[0])
                let body =
                    #"{"slots":["0-9"],"target_shard_id":"\#(shard)","#
                    + #""options":{"cutover":"manual"}}"#
                let started = try await clients[0].send("POST", "/v1/migrations", body).json
                let job = try #require(started["id"].string)
                #expect(try await clients[0].redis("CLUSTER", "FORGET", empty).hasPrefix("ERR"))
                #expect(try await Cluster.shard(of: clients[2].id, seenFrom: clients[0]) == shard)
                _ = try await clients[0].send("POST", "/v1/operations/\(job)/cancel")
                let ended = try await clients[0].get("/v1/operations/\(job)?wait=30s").json
                #expect(ended["code"].string == "operation_cancelled")

                try await tool("del-node", entry, empty)
                #expect(try await !Cluster.members(seenFrom: clients[0]).contains(empty))
            }
        }

        @Test(arguments: 1...3)
        func `it fixes a cluster after a script died at a step`(stepCount: Int) async throws {
            try await withNodes(2) { nodes in
                let source = nodes[0].client
                let target = nodes[1].client
                try await Cluster.bootstrap([source, target])
                // Slot 3300.
                #expect(try await source.redis("set", "b", "kept") == "OK")
                let steps = [
                    (target, "importing", source), (source, "migrating", target),
                    (target, "node", target),
                ]
                for (client, word, other) in steps.prefix(stepCount) {
                    if word == "node" {
                        let port = "\(target.port)"
                        _ = try await source.redis("migrate", "127.0.0.1", port, "b", "0", "30000")
                    }
                    let reply = try await client.redis("cluster", "setslot", "3300", word, other.id)
                    #expect(reply == "OK")
                }
                // And a slot has lost its owner.
                #expect(try await source.redis("cluster", "delslots", "7") == "OK")
                try await Cluster.wait([source, target], "--allow-operations")

                try await tool("fix", source.address)
                try await Cluster.wait([source, target])
                let check = try await tool("check", source.address)
                #expect(check.contains("1 keys in 2 masters"), "\(check)")
                #expect(try await source.redisCluster("get", "b") == "kept")
            }
        }

        @Test func `it imports the keys of a redis-server`() async throws {
            let redis = try RedisServer(isCluster: false)
            let source = ClusterConnections([Int(redis.port)])
            for number in 0..<200 {
                #expect(
                    source.ask(["SET", "k\(number)", "\(number)", "EX", "999"], in: "") == "+OK")
            }
            try await withNodes(2) { nodes in
                let client = nodes[0].client
                try await Cluster.bootstrap(nodes.map(\.client))
                try await tool(
                    "import", client.address, "--cluster-from", "127.0.0.1:\(redis.port)")
                #expect(try await tool("check", client.address).contains("200 keys in 2 masters"))
                #expect(try await client.redisCluster("get", "k7") == "7")
                #expect(Int(try await client.redisCluster("ttl", "k7")) ?? 0 > 0)
            }
        }

        @Test func `it creates a cluster with replicas, and adds another one`() async throws {
            try await withNodes(7) { nodes in
                let clients = nodes.map(\.client)
                try await tool(
                    ["create"] + clients[..<6].map(\.address) + ["--cluster-replicas", "1"])
                try await Cluster.wait(Array(clients[..<6]), "--healthy")
                #expect(try await clients[0].redis("set", "b", "1") == "OK")
                try await tool(
                    "add-node", clients[6].address, clients[0].address, "--cluster-slave",
                    "--cluster-master-id", clients[0].id)
                try await Cluster.wait(clients, "--healthy")
                #expect(try await clients[6].redis("dbsize") == "1")
                let check = try await tool("check", clients[6].address)
                #expect(check.components(separatedBy: "   replicates ").count == 5, "\(check)")
            }
        }

        private func slotCount(of client: NodeClient) async throws -> Int {
            // This waits for the slots that the script was promised.
            _ = try await client.redis("cluster", "nodes")
            return try await client.get("/v1/nodes/\(client.id)").json["slot_count"].int ?? 0
        }

        @discardableResult
        private func tool(_ arguments: String...) async throws -> String {
            try await tool(arguments)
        }

        /// Agrees to all questions, and throws if the tool fails.
        @discardableResult
        private func tool(_ arguments: [String]) async throws -> String {
            let output = try await run(
                ["redis-cli", "--cluster"] + arguments, input: "yes\nyes\n")
            guard output.succeeded else { throw TestFailure("\(output)") }
            return output.text
        }
    }
}
