import TestKit
import Testing

extension RealProcesses {
    @Suite struct Bootstrap {
        @Test func `a manifest makes one cluster of three nodes`() async throws {
            try await withNodes(3) { nodes in
                let clients = nodes.map(\.client)
                try await Cluster.bootstrap(clients)
                for client in clients {
                    let topology = try await client.get("/v1/topology")
                    #expect(topology.status == 200)
                    let json = try topology.json
                    #expect(json["slots_assigned"].int == 16_384)
                    #expect(json["nodes"].list.count == 3)
                    #expect(json["shards"].list.allSatisfy { ($0["slot_count"].int ?? 0) >= 5_461 })
                }
                var seen: Set<String> = []
                for client in clients { seen.insert(try await client.get("/v1/topology").text) }
                #expect(seen.count == 1, "\(seen)")
                #expect(try await clients[0].get("/v1/cluster/spec").status == 404)
                #expect(try await clients[1].redisCluster("set", "foo", "bar") == "OK")
                #expect(try await clients[0].redisCluster("get", "foo") == "bar")
            }
        }

        @Test func `replicas go to other zones, and any node reports a full one`() async throws {
            try await withFolder { folder in
                let base = try Ports.base(for: 4)
                let nodes = ["a", "b", "a", "b"].enumerated().map { position, zone in
                    // An empty store takes half of this limit.
                    let limit = position == 3 ? ["--max-memory", "2097152"] : []
                    return TestNode(
                        port: base + position, in: folder, options: ["--zone", zone] + limit)
                }
                defer { nodes.forEach { $0.destroy() } }
                for node in nodes {
                    try await node.start()
                    try await Cluster.wait([node.client])
                }
                let clients = nodes.map(\.client)
                let manifest = Cluster.manifest(clients, replicas: 1)
                let path = "/v1/cluster/bootstrap"
                let plan = try await clients[0].send("POST", path + "?dry_run=true", manifest)
                let zones = try plan.json["steps"].list.compactMap { $0["zone"].string }
                #expect(zones == ["b", "a", "a", "b"], "\(plan.text)")
                let done = try await clients[0].send("POST", path + "?wait=30s", manifest)
                #expect(try done.json["state"].string == "succeeded", "\(done.text)")
                try await Cluster.wait(clients, "--healthy")
                let list = "/v1/cluster/findings"
                try await eventually(
                    "nothing is wrong with the replicas",
                    holds: { try await !clients[1].get(list).text.contains("replica") })

                // The last node is the second primary, and `foo` is in the second half.
                let fill = "for i in $(seq 400); do printf 'SET {foo}%d %04096d\\n' $i 0; done"
                _ = try await run(["bash", "-c", "\(fill) | redis-cli -p \(clients[3].port)"])
                let id = "memory_nearly_full:node:\(try await clients[3].id)"
                try await eventually(
                    "another node knows of the memory",
                    holds: {
                        try await clients[1].get(list + "?code=memory_nearly_full").text.contains(
                            id)
                    })
                try await eventually(
                    "the refused writes are the only finding of it",
                    holds: {
                        let text = try await clients[1].get(list).text
                        return text.contains("(-OOM)") && !text.contains(id)
                    })
            }
        }

        @Test func `the same manifest again is the same operation`() async throws {
            try await withNodes(3) { nodes in
                let clients = nodes.map(\.client)
                let target = "/v1/cluster/bootstrap?wait=30s"
                let key = ["Idempotency-Key": "first-try"]
                let manifest = Cluster.manifest(clients, hasSpec: true)
                let first = try await clients[0].send("POST", target, manifest, key)
                #expect(first.status == 200, "\(first.text)")
                let id = try #require(try first.json["id"].string)
                #expect(try first.json["state"].string == "succeeded")
                #expect(first.fields["location"] == "/v1/operations/\(id)")

                let replay = try await clients[0].send("POST", target, manifest, key)
                #expect(replay.status == 200)
                #expect(try replay.json["id"].string == id)
                let spec = try await clients[0].get("/v1/cluster/spec")
                #expect(try spec.json["modes"]["shape"].string == "auto", "\(spec.text)")
                #expect(try await clients[0].send("DELETE", "/v1/cluster/spec").status < 300)
                try await Cluster.wait(clients)
                // Without the key, and asked of another node.
                let again = try await clients[2].send("POST", target, manifest)
                #expect(again.status == 200, "\(again.text)")
                #expect(try again.json["id"].string == id)
                #expect(try await clients[0].get("/v1/cluster/spec").status == 404)
                #expect(
                    try await clients[1].get("/v1/operations").json["operations"].list.count == 1)

                let less = Cluster.manifest(Array(clients[..<2]))
                let other = try await clients[0].send("POST", target, less)
                #expect(other.status == 409)
                #expect(try other.json["code"].string == "conflicting_operation")
                let reused = try await clients[0].send("POST", target, less, key)
                #expect(reused.status == 422)
                #expect(try reused.json["code"].string == "idempotency_key_reused")
            }
        }

        @Test func `a dry run shows the plan and changes nothing`() async throws {
            try await withNodes(3) { nodes in
                let clients = nodes.map(\.client)
                let before = try await clients[0].get("/v1/cluster").json["revision"].int
                let plan = try await clients[0].send(
                    "POST", "/v1/cluster/bootstrap?dry_run=true", Cluster.manifest(clients))
                #expect(plan.status == 200, "\(plan.text)")
                #expect(try plan.json["steps"].list.isEmpty == false)
                let after = try await clients[0].get("/v1/cluster").json
                #expect(after["revision"].int == before && after["node_count"].int == 1)
            }
        }
    }
}
