import ClusterEngine
import ClusterService
import EmberCluster
import RaftConsensus
import Testing

/// One status for one kind of outcome, and one document for an operation wherever it is read.
@Suite(.serialized) struct StatusTests {
    private let contract: Contract

    init() throws { contract = try Contract.load() }

    /// The request of each operation of the contract that leaves a job running.
    private var running: [Exchange] {
        Exchanges.all.filter { $0.status == 202 && $0.operation != "getSpecPlan" }
    }

    @Test func `what can be waited for documents all three outcomes`() {
        for operation in contract.operations {
            let statuses = contract.statuses(of: operation)
            // A wait for convergence has no operation that could fail.
            let canFail = statuses.contains(202) && operation.id != "getSpecPlan"
            #expect(canFail == statuses.contains(424), "\(operation.id)")
            if statuses.contains(202) { #expect(contract.takes("wait", operation)) }
        }
    }

    @Test func `whoever waits for an operation that fails gets 424, with the operation`()
        async throws
    {
        for exchange in running {
            let operation = try #require(contract.operation(exchange.operation))
            var request = exchange.request
            request.target = request.target.prefix { $0 != "?" } + "?wait=10s"
            try await RunningAPI.run { [request] api in
                exchange.setUp(api.cluster)
                let before = api.cluster.published.view.raft.applied
                async let answer = api.send(request)
                // A change must find the job running.
                if request.method != "GET" {
                    _ = await api.cluster.published.view(
                        by: api.cluster.now().advanced(by: .seconds(10))
                    ) { $0.raft.applied > before }
                }
                api.cluster.follow {
                    $0.holdsJobs = false
                    $0.jobError = .noLeader
                }
                let reply = try await answer
                #expect(reply.status == 424, "\(exchange.operation): \(reply.text)")
                #expect(contract.issues(reply, to: operation) == [])
                let problem = try reply.json()
                #expect(problem["code"]?.string == "operation_failed")
                #expect(problem["retryable"] == .bool(false))
                #expect(problem["operation"]?["error"]?["code"]?.string == "no_quorum")
                let id = problem["operation"]?["id"]?.string ?? ""
                let read = try await api.send(.get("/v1/operations/\(id)"))
                #expect(read.status == 200)
                #expect(try read.json() == problem["operation"])
            }
        }
    }

    @Test func `an operation has its kind and its request, and is listed where it was made`()
        async throws
    {
        let kinds = [
            "bootstrapCluster": "bootstrap", "addNode": "join",
            "startFailover": "failover", "startMigration": "migration", "startDrain": "drain",
            "startRebalance": "rebalance", "startImport": "import", "startExport": "export",
            "startQuorumRecovery": "quorum_recovery", "startShardRecovery": "shard_recovery",
            "startKeyOperation": "key_operation", "applySpecPlan": "plan",
            "startBackup": "backup", "verifyBackup": "verification", "startRestore": "restore",
        ]
        // Only the autopilot changes a membership; see `SpecTests`. A maintenance has a document of
        // its own; see `MaintenanceTests`.
        let others = ["membership", "maintenance"]
        #expect(Set(kinds.values + others) == contract.enumeration("OperationKind"))
        for (name, kind) in kinds {
            let exchange = try #require(running.first { $0.operation == name })
            let body = exchange.request.body ?? ""
            let sent = body.isEmpty ? [:] : try JSONValue(parsing: body.utf8).object ?? [:]
            try await RunningAPI.run { api in
                exchange.setUp(api.cluster)
                let reply = try await api.send(exchange.request)
                let made = try reply.json()
                #expect(made["kind"]?.string == kind, "\(reply.text)")
                for (field, value) in sent {
                    let kept = made["request"]?[kind]?[field]
                    switch field {
                    case "password": #expect(kept == nil)
                    // The record names the bus port of each.
                    case "addresses": #expect(kept?.array?.count == value.array?.count)
                    case "slots":
                        #expect(kept == (try JSONValue(parsing: #"[{"start":0,"end":9}]"#.utf8)))
                    default: #expect(kept == value, "\(name) \(field)")
                    }
                }
                #expect(
                    made.object?.filter { $0.value == .null }.keys.sorted() == [
                        "ended_at", "error",
                    ])
                let plural = kind.hasSuffix("y") ? kind.dropLast() + "ies" : kind + "s"
                let hasCollection = exchange.request.target == "/v1/\(plural)"
                let collection = hasCollection ? exchange.request.target : "/v1/operations"
                let own = "\(collection)/\(made["id"]?.string ?? "")"
                #expect(reply.fields["location"] == own)
                // `/v1/backups` has the results of operations; see `ArchiveTests`.
                guard hasCollection, kind != "backup" else { return }
                let read = try await api.send(.get(own)).json()
                for field in ["id", "kind", "phase", "subject", "request"] {
                    #expect(read[field] == made[field], "\(own) \(field)")
                }
                for list in [exchange.request.target, "/v1/operations?kind=\(kind)"] {
                    #expect(try await api.send(.get(list)).json()["operations"] == .array([made]))
                }
            }
        }
    }

    @Test func `an operation is not found in another kind's collection, but the error says where`()
        async throws
    {
        try await RunningAPI.run { api in
            Exchanges.failOver(api.cluster)
            let own = "/v1/failovers/\(Exchanges.failover)"
            #expect(try await api.send(.get(own)).status == 200)
            let reply = try await api.send(.get("/v1/migrations/\(Exchanges.failover)"))
            #expect(reply.status == 404 && reply.text.contains(own), "\(reply.text)")
        }
    }

    @Test func `the location of whatever is created can be read`() async throws {
        let odd = Exchange("setUser", 201, .put("/v1/users/a%3Fb%25c", "{}")) { $0.addUsers() }
        for exchange in Exchanges.all.filter({ $0.status == 201 }) + [odd] {
            try await RunningAPI.run { api in
                exchange.setUp(api.cluster)
                let made = try await api.send(exchange.request)
                let location = try #require(made.fields["location"], "\(made.text)")
                #expect(location.hasPrefix(exchange.request.target.prefix { $0 != "?" }))
                var read = exchange.request
                read.method = "GET"
                read.target = location
                read.body = nil
                let found = try await api.send(read).json()
                for field in ["object", "id", "name"] {
                    #expect(found[field] == (try made.json()[field]), "\(location)")
                }
                guard exchange.request.method == "PUT" else { return }
                var repeated = exchange.request
                repeated.body = made.text
                #expect(try await api.send(repeated).status == 200, "the reply can be sent back")
            }
        }
    }

    @Test(arguments: ["migrations", "operations"])
    func `a node that lags finds what another node has just created`(collection: String)
        async throws
    {
        try await RunningAPI.run { api in
            let path = "/v1/\(collection)/\(Exchanges.job)"
            let unknown = try await api.send(.get(path))
            #expect(unknown.status == 404)
            let job = Job(
                id: Exchanges.job, kind: .migration(MigrationPlan([])),
                createdAt: StubCluster.created, createdBy: "rest:127.0.0.1")
            api.cluster.follow {
                $0.holdsJobs = true
                $0.unapplied = .createJob(job)
            }
            #expect(try await api.send(.get(path)).status == 200)
        }
    }

    @Test func `a drain is one also if a replica takes over`() async throws {
        try await RunningAPI.run { api in
            Exchanges.replicate(api.cluster)
            let reply = try await api.send(.post("/v1/drains", #"{"node_id":"self"}"#))
            #expect(try reply.json()["kind"]?.string == "drain", "\(reply.text)")
            #expect(try reply.json()["subject"]?.string?.hasPrefix("node") == true)
            #expect(try await api.send(.get(reply.fields["location"] ?? "")).status == 200)
        }
    }

    @Test func `an operation names the user who has asked for it`() async throws {
        try await RunningAPI.run { api in
            api.cluster.addUsers()
            let request = Request.post(
                "/v1/nodes", Exchanges.joinBody, ["Authorization": "Bearer admin"])
            let made = try await api.send(request).json()
            #expect(made["created_by"]?.string == "rest:admin@127.0.0.1")
        }
    }

    @Test func `a cancelled operation is no success`() async throws {
        try await RunningAPI.run { api in
            Exchanges.start(.join(JoinTarget(host: "h", respPort: 1, busPort: 2)), api.cluster)
            let path = "/v1/operations/\(Exchanges.job)"
            #expect(try await api.send(.post(path + "/cancel", "")).status == 200)
            let reply = try await api.send(.get(path + "?wait=1s"))
            #expect(try reply.json()["code"]?.string == "operation_cancelled")
        }
    }

    @Test func `an automatic failover is an operation, also when it was skipped`() async throws {
        for (setUp, state) in [(Exchanges.failOver, "succeeded"), (Exchanges.skip, "failed")] {
            try await RunningAPI.run { api in
                setUp(api.cluster)
                let listed = try await api.send(.get("/v1/failovers")).json()["operations"]?[0]
                #expect(listed?["id"]?.string == "\(Exchanges.failover)")
                #expect(listed?["state"]?.string == state)
                #expect(listed?["request"] == .null)
                let path = "/v1/operations/\(Exchanges.failover)"
                #expect(try await api.send(.get(path)).json() == listed)
                let refusal = try await api.send(.post(path + "/cancel", "")).json()
                #expect(refusal["code"]?.string == "operation_ended")
            }
        }
    }

    @Test(arguments: ["", #","target_node_id":"2000""#])
    func `a failover without its replica is refused by a guard`(rest: String) async throws {
        try await RunningAPI.run { api in
            let body = #"{"shard_id":"efff"\#(rest)}"#
            for (query, status) in [("", 422), ("?dry_run", 200)] {
                let reply = try await api.send(.post("/v1/failovers" + query, body))
                #expect(reply.status == status)
                #expect(try reply.json()["blockers"]?[0]?["code"]?.string == "no_candidate")
            }
        }
    }
}
