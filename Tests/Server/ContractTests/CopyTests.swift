import ClusterEngine
import ClusterService
import EmberCluster
import KeyImport
import Synchronization
import Testing

/// What the API says about imports from servers, about exports, and about their cutovers.
@Suite(.serialized) struct CopyTests {
    private let job = Exchanges.job
    private let path = "/v1/operations/\(Exchanges.job)"

    private func fillTarget(of api: RunningAPI) {
        Exchanges.prepare(api.cluster)
        api.cluster.follow { $0.holdsJobs = true }
        var survey = ExportSurvey()
        survey.targets = ["10.0.0.5:6379"]
        survey.targetKeyCount = 10
        survey.deletedKeyCount = 7
        survey.replacedKeyCount = 2
        survey.keptKeyCount = 1
        api.uploads.target.withLock { $0 = survey }
    }

    @Test func `an export to a target with keys needs an override, and hides its password`()
        async throws
    {
        try await RunningAPI.run { api in
            fillTarget(of: api)
            let body = Exchanges.exportBody
            let plan = try await api.send(.post("/v1/exports?dry_run", body)).text
            #expect(plan.contains(#""keys_deleted":7,"keys_replaced":2,"keys_kept":1"#))
            #expect(plan.contains("export_keys") && plan.contains(#""override":"loses_keys""#))
            let refused = try await api.send(.post("/v1/exports", body))
            #expect(refused.status == 422 && refused.text.contains("loses_keys"))
            #expect(api.cluster.published.view.state.jobs.allSatisfy { $0.exportRequest == nil })

            let started = try await api.send(.post("/v1/exports?override=loses_keys", body))
            #expect(started.status == 202)
            let state = api.cluster.published.view.state
            #expect(state.jobs.compactMap(\.exportRequest).map(\.overwrites) == [true])
            for path in ["/v1/exports", "/v1/audit"] {
                let text = try await api.send(.get(path)).text
                #expect(text.contains("10.0.0.5:6379") && !text.contains("secret"), "\(text)")
            }
            #expect(!String(reflecting: state).contains("secret"))
        }
    }

    @Test(arguments: [
        (ImportError.cannotHold(.expiringFields), "unsupported_data"),
        (.targetPaused(ImportAddress(host: "10.0.0.5", port: 6379)), "target_unusable"),
        (.refused("NOAUTH"), "target_unusable"),
    ])
    func `no override lifts a blocker of the target`(error: ImportError, code: String)
        async throws
    {
        try await RunningAPI.run { api in
            fillTarget(of: api)
            api.uploads.target.withLock { $0?.blockers = [error] }
            let path = "/v1/exports?override=loses_keys"
            let plan = try await api.send(.post(path + "&dry_run", Exchanges.exportBody)).text
            #expect(plan.contains(#""code":"\#(code)""#) && !plan.contains("source"))
            #expect(try await api.send(.post(path, Exchanges.exportBody)).status == 422)
            #expect(api.cluster.published.view.state.jobs.allSatisfy { $0.exportRequest == nil })
        }
    }

    @Test func `a source that cannot be paused needs writers_stopped`() async throws {
        try await RunningAPI.run { api in
            Exchanges.follow(Exchanges.serverImport, in: api.cluster)
            let abilities = SourceAbilities(feed: .tracking, allowsPause: false)
            api.cluster.apply(.updateCopy(job, .describeSource(abilities)))
            let shown = try await api.send(.get(path)).text
            #expect(shown.contains(#""feed":"tracking","is_pausable":false"#))
            let refused = try await api.send(.post(path + "/cutover", ""))
            #expect(refused.status == 422 && refused.text.contains("writers_stopped"))

            let body = #"{"writers_stopped":true,"verify":true}"#
            #expect(try await api.send(.post(path + "/cutover", body)).status == 202)
            let record = api.cluster.published.view.state.copyRecord(of: job)
            #expect(record.cutover == CutoverOptions(areWritersStopped: true, verifies: true))
            #expect(try await api.send(.get("/v1/audit")).text.contains("writers_stopped"))
            let result = ValueComparison(keyCount: 5, differenceCount: 1)
            api.cluster.apply(.updateCopy(job, .compared(result)))
            let compared = try await api.send(.get(path)).text
            #expect(compared.contains(#""comparison":{"keys":5,"differences":1}"#))
        }
    }

    @Test(arguments: [Job.Status.cancelled, .failed(.notReady("its node is down"))])
    func `an import that has ended after the long pause says how to end that`(status: Job.Status)
        async throws
    {
        try await RunningAPI.run { api in
            Exchanges.follow(Exchanges.serverImport, in: api.cluster)
            Exchanges.finish(api.cluster)
            api.cluster.apply(.endJob(job, status, at: StubCluster.created))
            for path in [path, path + "?wait=0s", "/v1/imports"] {
                let text = try await api.send(.get(path)).text
                #expect(text.contains("CLIENT UNPAUSE") && text.contains("is_closed_to_writes"))
            }
        }
    }

    /// The finding for the closed slots, and the dry run of opening them.
    private func expectClosure(
        _ api: RunningAPI, severity: String, says evidence: String, risk: String? = nil
    ) async throws {
        api.cluster.publish { $0.reviving(StubCluster.nodeIDs[2]).reviving(StubCluster.nodeIDs[3]) }
        let findings = try await api.send(.get("/v1/cluster/findings?code=slots_closed")).text
        #expect(findings.contains(#""severity":"\#(severity)""#) && findings.contains(evidence))
        #expect(try await api.send(.get("/v1/cluster")).text.contains(#""health":"degraded""#))
        let metrics = try await api.send(.get("/metrics")).text
        #expect(metrics.contains(#"ember_cluster_slots{state="closed"} 0"#))
        guard let risk else { return }
        let plan = try await api.send(.delete("/v1/slots/closures?dry_run")).text
        #expect(plan.contains(risk) && plan.contains("missing") == risk.contains("missing"))
    }

    @Test func `slots that an import has closed alarm nobody while it runs`() async throws {
        try await RunningAPI.run { api in
            Exchanges.follow(Exchanges.serverImport, in: api.cluster)
            try await expectClosure(api, severity: "info", says: "until it has succeeded")
            api.cluster.apply(.endJob(job, .cancelled, at: StubCluster.created))
            try await expectClosure(
                api, severity: "warning", says: "import again to continue",
                risk: "keys may be missing or out of date")
        }
    }

    @Test func `slots that an export has closed are intended, and lack no keys`() async throws {
        try await RunningAPI.run { api in
            Exchanges.follow(Exchanges.export, in: api.cluster)
            Exchanges.finish(api.cluster)
            try await expectClosure(api, severity: "info", says: "the cutover of export")
            Exchanges.succeed(api.cluster)
            try await expectClosure(
                api, severity: "info", says: "emberctl slots open", risk: "copies no more writes")
            #expect(try await api.send(.delete("/v1/slots/closures")).status == 200)
            #expect(try await !api.send(.get(path)).text.contains("is_closed_to_writes"))
        }
    }
}
