import ClusterEngine
import ClusterService
import EmberCluster
import HostSystem
import Testing

/// The spec, its plan and its steps in JSON.
@Suite(.serialized) struct SpecTests {
    private let path = "/v1/cluster/spec"
    private let plan = "/v1/cluster/plan"

    @Test func `every field comes back as it was sent, and a reply is a request`() async throws {
        let body = """
            {"shards":null,"replicas_per_shard":2,"failure_domain":"host","preferred_zones":["b"],\
            "repair_wait_ms":2000,"hold_ms":0,"object":"spec",\
            "balance":{"measure":"memory","threshold_percent":20,"window_ms":5000},\
            "modes":{"shape":"advise","primaries":"off","load":"auto"}}
            """
        try await RunningAPI.run { api in
            Exchanges.allowSpec(api.cluster)
            #expect(try await api.send(.put(path, body)).status == 200)
            let read = try await api.send(.get(path))
            #expect(try read.json() == JSONValue(parsing: body.utf8))
            let tag = try #require(read.fields["etag"])
            let again = try await api.send(.put(path, read.text, ["If-Match": tag]))
            #expect(again.fields["etag"] == tag, "\(again.text)")
            let least = try await api.send(.put(path, #"{"replicas_per_shard":1}"#)).json()
            #expect(least["repair_wait_ms"]?.integer == 60_000)
        }
    }

    @Test(arguments: [
        ("spec", #"{"replicas_per_shard":null}"#, "/replicas_per_shard"),
        ("spec", #"{"shards":null,"modes":{"load":null}}"#, "/modes/load"),
        ("config", #"{"parameters":null}"#, "/parameters"),
    ])
    func `a patch refuses a null without a meaning`(resource: String, body: String, pointer: String)
        async throws
    {
        try await RunningAPI.run { api in
            Exchanges.allowSpec(api.cluster)
            let reply = try await api.send(.patch("/v1/cluster/\(resource)", body))
            #expect(reply.status == 400 && reply.text.contains("must not be null"))
            #expect(reply.text.contains(pointer))
        }
    }

    @Test func `a patch keeps the other fields, and a dry run lists those that change`()
        async throws
    {
        try await RunningAPI.run { api in
            Exchanges.allowSpec(api.cluster)
            let early = try await api.send(.patch(path, #"{"shards":3}"#))
            #expect(early.status == 400 && early.text.contains("/replicas_per_shard"))
            let first = #"{"shards":3,"replicas_per_shard":1,"modes":{"shape":"advise"}}"#
            #expect(try await api.send(.patch(path, first)).status == 200)
            let kept = try await api.send(.patch(path, #"{"modes":{"load":"off"}}"#)).json()
            #expect(kept["shards"]?.integer == 3 && kept["modes"]?["shape"]?.string == "advise")

            func changes(_ request: Request) async throws -> [[String]] {
                let fields = try await api.send(request).json()["changed_fields"]?.array ?? []
                return fields.map { field in
                    ["name", "old_value", "new_value"].compactMap { field[$0]?.string }
                }
            }
            let patched = try await changes(.patch(path + "?dry_run", #"{"shards":null}"#))
            #expect(patched == [["shards", "3", "null"]])
            let reset = try await changes(.put(path + "?dry_run", first))
            #expect(reset == [["modes.load", "off", "advise"]])
        }
    }

    @Test func `a spare has that role everywhere, and is no shard`() async throws {
        try await RunningAPI.run(over: StubCluster(as: 3)) { api in
            func read(_ path: String) async throws -> JSONValue {
                try await api.send(.get(path)).json()
            }
            let spares = try await read("/v1/nodes?role=spare")["nodes"]?.array ?? []
            #expect(spares.map { $0["role"]?.string } == ["spare"])
            #expect(try await read("/v1/nodes?role=primary")["nodes"]?.array?.count == 3)
            let topology = try await read("/v1/topology")
            #expect(topology["nodes"]?[3]?["role"]?.string == "spare")
            #expect(topology["nodes"]?[3]?["address"]?.string == "127.0.0.1:7004")
            #expect(topology["shards"]?.array?.count == 3, "a spare is no shard")
            let labels = try await read("/v1/discovery/prometheus")[3]?["labels"]
            #expect(labels?["__meta_ember_role"]?.string == "spare")
            #expect(try await api.send(.get("/metrics")).text.contains(#"role="spare""#))
            #expect(try await read("/v1/cluster")["shard_count"]?.integer == 3)
            #expect(try await read("/v1/shards")["shards"]?.array?.count == 3)
            #expect(try await read("/v1/shards?include_spares")["shards"]?.array?.count == 4)
        }
    }

    @Test(arguments: [
        (#""shards":0"#, "/shards"), (#""hold_ms":9223372036854775807"#, "/hold_ms"),
        (#""modes":{"load":"on"}"#, "/modes/load"),
        (#""preferred_zones":["a","a"]"#, "/preferred_zones"),
        (#""balance":{"threshold_percent":1}"#, "/balance/threshold_percent"),
    ])
    func `a wrong field is named`(field: String, pointer: String) async throws {
        try await RunningAPI.run { api in
            Exchanges.allowSpec(api.cluster)
            let reply = try await api.send(.put(path, "{\"replicas_per_shard\":1,\(field)}"))
            #expect(reply.status == 400 && reply.text.contains(pointer), "\(reply.text)")
        }
    }

    @Test func `the plan and the dry run show the same step`() async throws {
        try await RunningAPI.run { api in
            Exchanges.specify(api.cluster)
            let found = try await api.send(.get(plan)).json()
            #expect(found["is_converged"] == .bool(false))
            let blockers = found["blockers"]?.array ?? []
            #expect(blockers.contains { $0["code"]?.string == "needs_nodes" })
            let step = try #require(found["steps"]?[0])
            #expect(step["action"]?.string == "add_replica")
            #expect(step["node_id"]?.string == Exchanges.emptyNode)
            let shown = try await api.send(.post(plan + "?dry_run", "")).json()["steps"]?[0]
            #expect(shown?["subject"]?.string == "node:\(Exchanges.emptyNode)")
            for field in ["action", "shard_id", "goal", "reason"] {
                #expect(shown?[field] == step[field], "\(field)")
            }
        }
    }

    @Test func `a wait ends when the cluster is converged, or the time is over`() async throws {
        try await RunningAPI.run { [plan] api in
            Exchanges.specify(api.cluster)
            let start = ContinuousClock.now
            let late = try await api.send(.get(plan + "?wait=50ms"))
            #expect(late.status == 202 && late.fields["x-converged"] == "false")
            #expect(start.duration(to: .now) >= .milliseconds(50))
            api.cluster.follow { $0.refusal = .noLeader }
            #expect(try await api.send(.get(plan + "?wait=20ms")).status == 503)
            async let waiting = api.send(.get(plan + "?wait=60s"))
            var spec = ClusterSpec(replicasPerShard: 0)
            spec.primariesMode = .off
            spec.loadMode = .off
            api.cluster.apply(.automate(.specify(spec)))
            api.cluster.follow { $0.refusal = nil }
            let reply = try await waiting
            #expect(reply.status == 200)
            #expect(try reply.json()["is_converged"] == .bool(true), "\(reply.text)")
        }
    }

    @Test func `a step of the autopilot shows its goal and its reason`() async throws {
        let contract = try Contract.load()
        try await RunningAPI.run { api in
            Exchanges.specify(api.cluster)
            let change = MemberChange(.add, StubCluster.nodeIDs[3], shard: StubCluster.shardIDs[0])
            var job = Job(
                id: Exchanges.job, kind: .membership(change), createdAt: StubCluster.created,
                createdBy: Job.Creator.autopilot.text)
            job.purpose = .step(.failureDomains, reason: "two share a zone")
            api.cluster.apply(.createJob(job))
            let reply = try await api.send(.get("/v1/operations/\(job.id)"))
            #expect(
                contract.issues(reply, to: try #require(contract.operation("getOperation"))) == [])
            let read = try reply.json()
            #expect(read["kind"]?.string == "membership")
            #expect(read["goal"]?.string == "failure_domains")
            #expect(read["reason"]?.string == "two share a zone")
            #expect(read["request"]?["membership"]?["action"]?.string == "add_replica")
            #expect(reply.fields["location"] == "/v1/operations/\(job.id)")
        }
    }

    @Test func `a node shows its host, and is leaving until that is taken back`() async throws {
        try await RunningAPI.run { api in
            Exchanges.allowSpec(api.cluster)
            for (body, isLeaving) in [
                (#"{"is_leaving":true}"#, true), (#"{"zone":"a"}"#, true),
                (#"{"is_leaving":false}"#, false),
            ] {
                let node = try await api.send(.patch("/v1/nodes/self", body)).json()
                #expect(node["is_leaving"] == .bool(isLeaving), "\(body)")
                #expect(node["host_label"]?.string == "127.0.0.1")
            }
        }
    }

    @Test func `a pause of the autopilot is no pause of failovers`() async throws {
        try await RunningAPI.run { api in
            Exchanges.specify(api.cluster)
            let end = RFC3339.string(milliseconds: StubCluster.created + 3_600_000)
            let body = "{\"reason\":\"work\",\"expires_at\":\"\(end)\"}"
            let pause = try await api.send(.put("/v1/cluster/pauses/autopilot", body)).json()
            #expect(pause["scope"]?.string == "autopilot")
            #expect(try await api.send(.get("/v1/cluster/pauses/failover")).status == 404)
            let findings = try await api.send(.get("/v1/cluster/findings")).text
            #expect(!findings.contains("failover_paused"))
            let blockers = try await api.send(.get(plan)).json()["blockers"]?.array ?? []
            #expect(blockers.contains { $0["code"]?.string == "paused" })
        }
    }

    @Test func `the contract has the words of the planner`() throws {
        let contract = try Contract.load()
        #expect(contract.enumeration("SpecGoal") == Set(ClusterSpec.Goal.allCases.map(\.name)))
        #expect(contract.enumeration("SpecMode") == Set(ClusterSpec.Mode.allCases.map(\.name)))
        let code = contract.resolved(contract.schema("SpecBlocker"))["properties"]?["code"]
        #expect(code?.knownValues?.strings == ClusterPlan.Blocker.Code.allCases.map(\.rawValue))
    }
}
