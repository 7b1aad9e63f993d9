@testable import ClusterEngine
@testable import ClusterService
import EmberCluster
import Testing

/// These tests check which operations of other users each role may see and change.
@Suite(.serialized) struct OperationRoleTests {
    private static let path = "/v1/operations/\(Exchanges.job)"

    @Sendable private static func deleteKeys(_ cluster: StubCluster) {
        Exchanges.start(.keyJob(KeyJobRequest(.delete, matching: Array("a:*".utf8))), cluster)
    }

    @Test(arguments: ["import", "restore", "deletion", "migration", "maintenance", "join"])
    func `an operator cancels everything but imports and operations of the archive`(kind: String)
        async throws
    {
        try await RunningAPI.run { api async throws in
            let cluster = api.cluster
            switch kind {
            case "import": Exchanges.startUpload(in: cluster, at: 1)
            case "restore": Exchanges.runRestore(cluster)
            case "deletion": Self.deleteKeys(cluster)
            case "migration": Exchanges.start(.migration(MigrationPlan([])), cluster)
            case "maintenance": Exchanges.askForMaintenance(cluster)
            default: Exchanges.start(.join(JoinTarget(host: "h", respPort: 1, busPort: 2)), cluster)
            }
            cluster.close()
            let preview = Request.post(Self.path + "/cancel?dry_run", "")
            #expect(try await api.status(preview, as: "admin") == 200)
            let expected = ["import", "restore"].contains(kind) ? 403 : 200
            for request in [preview, .post(Self.path + "/cancel", "")] {
                #expect(try await api.status(request, as: "operator") == expected)
            }
        }
    }

    @Test func `an operator pauses a deletion, but does not resume it, also not in a dry run`()
        async throws
    {
        try await RunningAPI.run { api async throws in
            Self.deleteKeys(api.cluster)
            api.cluster.close()
            let steps = [
                ("pause", "operator", 200), ("resume", "operator", 403), ("resume", "admin", 200),
            ]
            for (action, role, status) in steps {
                for query in ["?dry_run", ""] {
                    let request = Request.post("\(Self.path)/\(action)\(query)", "")
                    #expect(try await api.status(request, as: role) == status, "\(request.target)")
                }
            }
        }
    }

    @Test func `a viewer sees the same of a restore in both lists, and not its pattern`()
        async throws
    {
        try await RunningAPI.run { api in
            Exchanges.runRestore(api.cluster)
            api.cluster.close()
            let own = try await api.send(.get("/v1/restores").with(token: "viewer"))
            let all = try await api.send(.get("/v1/operations?kind=restore").with(token: "viewer"))
            #expect(own.status == 200 && own.body == all.body)
            #expect(own.text.contains("(redacted)") && !own.text.contains("secret"))
        }
    }

    @Test func `only an admin sees the hot keys in the plan, at any node`() async throws {
        try await RunningAPI.runPair { first, second in
            for api in [first, second] {
                Exchanges.specify(api.cluster)
                api.cluster.close()
            }
            var plan = ClusterPlan()
            plan.blockers = [.init(code: .hotSlot, goal: .load, subject: "slot:866", message: "")]
            first.cluster.published.plans.finish(
                SpecReading(plan: plan, view: first.service.view), of: .max,
                at: first.cluster.now().advanced(by: .seconds(3_600)))
            for api in [first, second] {
                for role in ["viewer", "operator", "admin"] {
                    let reply = try await api.send(.get("/v1/cluster/plan").with(token: role))
                    #expect(reply.text.contains("hot_slot"), "\(reply.text)")
                    #expect(reply.text.contains("{hello}0") == (role == "admin"), "\(role)")
                }
            }
        }
    }
}
