import ClusterEngine
import EmberCluster
import Testing

/// A client with only curl needs few requests, familiar names, and answers that explain.
@Suite(.serialized) struct ConvenienceTests {
    private let replica = #"{"address":"127.0.0.1:7005","replica_of":"127.0.0.1:7001"}"#

    @Test func `a shard goes by the name of any of its nodes`() async throws {
        try await RunningAPI.run { api in
            Exchanges.replicate(api.cluster)
            for name in ["self", "127.0.0.1:7001", "127.0.0.1:7004", "4000", Exchanges.emptyNode] {
                let shard = try await api.send(.get("/v1/shards/\(name)")).json()
                #expect(shard["id"]?.string == Exchanges.shard, "\(name)")
            }
            #expect(try await api.send(.get("/v1/shards/127.0.0.1:1")).status == 404)
            #expect(try await api.send(.get("/v1/shards/mine")).status == 400)
        }
    }

    @Test func `one operation adds a node and makes it a replica`() async throws {
        try await RunningAPI.run { [replica] api in
            Exchanges.allowSpec(api.cluster)
            let plan = try await api.send(.post("/v1/nodes?dry_run", replica)).json()["steps"]
            #expect(plan?.array?.map { $0["action"]?.string } == ["add_node", "replicate"])
            #expect(plan?[1]?["primary_address"]?.string == "127.0.0.1:7001")
            let made = try await api.send(.post("/v1/nodes?wait=10s", replica)).json()
            #expect(made["request"]?["join"]?["replica_of"]?.string == Exchanges.shard)
        }
    }

    @Test(arguments: ["7004", "7005"])
    func `a replica that the spec does not want is refused, member or not`(port: String)
        async throws
    {
        let body = replica.replacing("7005", with: port)
        try await RunningAPI.run { api in
            Exchanges.allowSpec(api.cluster)
            api.cluster.apply(.automate(.specify(ClusterSpec(replicasPerShard: 0))))
            for (query, status) in [("?dry_run", 200), ("", 422)] {
                let reply = try await api.send(.post("/v1/nodes" + query, body))
                #expect(reply.status == status, "\(reply.text)")
                #expect(try reply.json()["blockers"]?[0]?["code"]?.string == "contradicts_spec")
            }
        }
    }

    @Test func `a condition on any version of a missing spec says that it is missing`() async throws
    {
        try await RunningAPI.run { api in
            Exchanges.allowSpec(api.cluster)
            let body = #"{"replicas_per_shard":1}"#
            let request = Request.put("/v1/cluster/spec", body, ["If-Match": "*"])
            let refusal = try await api.send(request)
            #expect(refusal.status == 412 && refusal.text.contains("does not exist"))
            Exchanges.specify(api.cluster)
            #expect(try await api.send(request).status == 200)
        }
    }

    @Test(arguments: [
        ("/v1/nodes/127.0.0.1:7002", #"{"is_leaving":true}"#, "update_node"),
        ("/v1/cluster/config", #"{"durability":"sync"}"#, "configure"),
    ])
    func `a dry run shows the steps of the planner that would follow`(
        path: String, body: String, action: String
    ) async throws {
        try await RunningAPI.run { api in
            Exchanges.allowSpec(api.cluster)
            func actions() async throws -> [String] {
                let plan = try await api.send(.patch(path + "?dry_run", body)).json()["steps"]
                return plan?.array?.compactMap { $0["action"]?.string } ?? []
            }
            let alone = try await actions()
            #expect(alone == [action])
            api.cluster.apply(.automate(.specify(ClusterSpec(replicasPerShard: 0))))
            let followed = try await actions()
            #expect(Array(followed.prefix(2)) == [action, "add_replica"])
        }
    }
}
