import Glibc
import TestKit
import Testing

extension RealProcesses {
    /// A node comes back after the autopilot or an operator has taken it out of its shard.
    @Suite struct LateReturns {
        /// A primary, its replica and a spare. Both members of the shard have the key `kept`.
        private func withSpare(_ body: ([TestNode]) async throws -> Void) async throws {
            try await withShard(replicaCount: 1) { nodes in
                let command = ["redis-cli", "-p", "\(nodes[0].client.port)"]
                #expect(try await run(command, input: "SET kept 1\nWAIT 1 30000\n").line == "OK\n1")
                try await body(nodes)
            }
        }

        /// Turns the autopilot on, and waits until it has replaced the node that is down.
        private func replace(_ id: String, at primary: NodeClient) async throws {
            let shard = try await Cluster.shard(of: primary.id, seenFrom: primary)
            let spec = #"{"replicas_per_shard":1,"repair_wait_ms":1000}"#
            let reply = try await primary.send("PUT", "/v1/cluster/spec", spec)
            try #require(reply.status < 300, "\(reply.text)")
            try await eventually(
                "the node has left its shard",
                holds: { try await primary.get("/v1/nodes/\(id)").json["shard_id"].string != shard }
            )
        }

        private func findings(at client: NodeClient) async throws -> [JSON] {
            try await client.get("/v1/cluster/findings?code=data_set_aside").json["findings"].list
        }

        /// Runs the commands of the node's finding, which are those of the manual.
        private func restore(from node: TestNode, to primary: NodeClient) async throws {
            let finding = try await eventually("the data is a finding") {
                try await findings(at: primary).first
            }
            for command in finding["commands"].list.compactMap(\.string) {
                let line = command.replacing("ember-node", with: Tool.built("ember-node"))
                    .replacing("HOST -p PORT", with: "127.0.0.1 -p \(primary.port)")
                    .replacing("DIRECTORY", with: node.data)
                let output = try await run(["bash", "-o", "pipefail", "-c", line])
                #expect(output.succeeded, "\(line): \(output)")
            }
            try await eventually(
                "the finding ends", holds: { try await findings(at: primary).isEmpty })
        }

        @Test(arguments: [false, true])
        func `the lost writes of a former primary can be restored`(isFrozen: Bool) async throws {
            try await withSpare { nodes in
                let successor = nodes[1].client
                let id = try await nodes[0].client.id
                let shard = try await Cluster.shard(of: id, seenFrom: successor)
                _ = try await nodes[1].terminate()
                try await Cluster.wait([nodes[0].client, nodes[2].client], "--allow-down")
                #expect(try await nodes[0].client.redis("RPUSH", "orders", "1042") == "1")
                if isFrozen { try await nodes[0].suspend() } else { try await nodes[0].kill() }
                try await nodes[1].start()
                try await promote(successor, in: shard)
                try await replace(id, at: successor)
                #expect(try await successor.redis("EXISTS", "orders") == "0")
                #expect(try await successor.redis("DEL", "kept") == "1")

                if isFrozen { nodes[0].send(SIGCONT) } else { try await nodes[0].start() }
                try await restore(from: nodes[0], to: successor)
                #expect(try await successor.redis("LRANGE", "orders", "0", "-1") == "1042")
                #expect(try await successor.redis("EXISTS", "kept") == "0")
            }
        }

        @Test(arguments: [0, 1], [false, true])
        func `a node that is removed while it is down sets its keys aside`(
            index: Int, isFrozen: Bool
        ) async throws {
            try await withSpare { nodes in
                let node = nodes[index]
                let survivor = nodes[1 - index].client
                let spare = nodes[2].client
                let id = try await node.client.id
                let shard = try await Cluster.shard(of: id, seenFrom: survivor)
                if isFrozen { try await node.suspend() } else { try await node.kill() }
                try await promote(survivor, in: shard)
                try await eventually(
                    "the node is dead",
                    holds: {
                        try await survivor.get("/v1/nodes/\(id)").json["health"].string == "dead"
                    })
                try await eventually(
                    "the node is removed",
                    holds: { try await spare.send("DELETE", "/v1/nodes/\(id)").status < 300 })

                // Otherwise a replica could catch up before it hears of its removal.
                try await nodes[1 - index].kill()
                if isFrozen { node.send(SIGCONT) } else { try await node.start() }
                #expect(try await exportSetAside(of: node).contains("kept"))
            }
        }

        /// A node finds such files if it gets slots and restarts before it has read its old keys.
        @Test func `a removed node that has slots again sets the keys from before aside`()
            async throws
        {
            try await withSpare { nodes in
                let node = nodes[1]
                let keys = node.data + "/keys"
                try #require(try await run(["cp", "-a", keys, keys + ".old"]).succeeded)
                let id = try await node.client.id
                try #require(try await node.client.send("DELETE", "/v1/nodes/\(id)").status < 300)
                try await eventually(
                    "the node serves slots of its own",
                    holds: {
                        _ = try? await node.client.redis("CLUSTER", "ADDSLOTSRANGE", "0", "16383")
                        return (try? await node.client.redis("EXISTS", "kept")) == "0"
                    })
                try await node.kill()
                try #require(try await run(["rm", "-r", keys]).succeeded)
                try #require(try await run(["mv", keys + ".old", keys]).succeeded)
                try await node.start()
                #expect(try await exportSetAside(of: node).contains("kept"))
            }
        }

        private func exportSetAside(of node: TestNode) async throws -> String {
            let entry = try await eventually("the keys are set aside") {
                try await node.client.get("/v1/set_aside").json["set_aside"].list.first?["id"]
                    .string
            }
            let export = ["--data-dir", node.data, "--export-set-aside", entry]
            return try await run([Tool.built("ember-node")] + export).line
        }

        /// The cluster does that by itself only if the replica still counts as in sync.
        private func promote(_ replica: NodeClient, in shard: String) async throws {
            let failover = [Tool.built("emberctl"), "failover", shard, "--mode", "unsafe", "--yes"]
            try await eventually(
                "the replica has taken over",
                holds: {
                    if try await replica.get("/role/primary").status == 200 { return true }
                    _ = try await run(failover + ["--endpoints", replica.url])
                    return false
                })
        }

        @Test func `a replica whose shard has all its writes keeps no copy`() async throws {
            try await withSpare { nodes in
                let id = try await nodes[1].client.id
                _ = try await nodes[1].terminate()
                try await Cluster.wait([nodes[0].client, nodes[2].client], "--allow-down")
                try await replace(id, at: nodes[0].client)
                try await nodes[1].start()
                let search = ["grep", "-rq", "kept", nodes[1].data + "/keys"]
                try await eventually(
                    "no file has the key", holds: { try await !run(search).succeeded })
                #expect(
                    try await nodes[1].client.get("/v1/set_aside").json["set_aside"].list.isEmpty)
            }
        }
    }
}
