import ClusterEngine
import ClusterService
import EmberCluster
import KeyImport
import Synchronization
import Testing

/// What protects the target of an export: the resumption of a halted export, and the refusal after
/// the cluster has lost keys.
@Suite(.serialized) struct ExportGuardTests {
    private let job = Exchanges.job
    private let path = "/v1/operations/\(Exchanges.job)"

    private func fillTarget(of api: RunningAPI) {
        var survey = ExportSurvey()
        survey.targets = ["10.0.0.5:6379"]
        survey.targetKeyCount = 10
        survey.deletedKeyCount = 7
        api.uploads.target.withLock { $0 = survey }
    }

    private func startExport(in api: RunningAPI) -> Provocation {
        let provocation = Provocation(api.cluster)
        let created = StubCluster.created
        api.cluster.apply(
            .createJob(Job(id: job, kind: Exchanges.export, createdAt: created, createdBy: "test")))
        fillTarget(of: api)
        return provocation
    }

    @Test func `resuming an export shows what it overwrites, and needs the override`() async throws
    {
        try await RunningAPI.run { api in
            _ = startExport(in: api)
            api.cluster.apply(.advanceJob(job, phase: .halted))
            #expect(try await api.send(.get("/metrics")).text.contains("\nember_export_halted 1\n"))
            #expect(try await api.send(.post(path + "/cutover", "{}")).text.contains("is halted"))
            let plan = try await api.send(.post(path + "/resume?dry_run", "")).text
            #expect(plan.contains(#""keys_deleted":7"#) && plan.contains("loses_keys"))
            #expect(try await api.send(.post(path + "/resume", "")).status == 422)
            for _ in 0..<2 {
                let reply = try await api.send(.post(path + "/resume?override=loses_keys", ""))
                #expect(reply.status == 200 && reply.text.contains(#""phase":"queued""#))
            }
        }
    }

    @Test(arguments: [Job.Status.failed(.notReady("its node has restarted")), .cancelled])
    func `an empty restart is reported for more than a day after an export has failed`(
        status: Job.Status
    ) async throws {
        try await RunningAPI.run { api in
            _ = startExport(in: api).provoke(.shardRestartedEmpty)
            api.cluster.apply(.endJob(job, status, at: StubCluster.created))
            let view = api.cluster.published.view
            let rules = FindingRules(
                view, ClusterSummary(view), wallTime: StubCluster.created + 3 * 86_400_000)
            #expect(rules.findings(.shardRestartedEmpty).isEmpty == (status == .cancelled))
        }
    }

    @Test(arguments: [Finding.Code.shardRestartedEmpty, .slotsEmptied], [false, true])
    func `after a loss of keys, the override overwrites no target until the loss is accepted`(
        code: Finding.Code, isHalted: Bool
    ) async throws {
        try await RunningAPI.run { api in
            let subject = startExport(in: api).provoke(code).subject
            let failure = Job.Status.failed(.notReady("its node has restarted"))
            api.cluster.apply(
                isHalted
                    ? .advanceJob(job, phase: .halted)
                    : .endJob(job, failure, at: StubCluster.created))
            let request: Request =
                isHalted
                ? .post(path + "/resume?override=loses_keys", "")
                : .post("/v1/exports?override=loses_keys", Exchanges.exportBody)
            let refusal = try await api.send(request)
            #expect(refusal.status == 422 && refusal.text.contains("only copy"), "\(refusal.text)")
            #expect(try await api.send(.get(path)).text.contains("only copy") == !isHalted)

            _ = try await api.send(.delete("/v1/cluster/findings/\(code.rawValue):\(subject)"))
            let reply = try await api.send(request)
            #expect(reply.status == (isHalted ? 200 : 202), "\(reply.text)")
            #expect(try await !api.send(.get("/v1/cluster/findings")).text.contains("export_"))
        }
    }
}
