import ClusterEngine
import ClusterService
import EmberCluster
import Testing

/// What the API says about slots that are closed to clients (see
/// "An operation can close slots to clients" in DataPath/DESIGN.md).
@Suite(.serialized) struct ClosedSlotTests {
    @Test func `the cluster is failing until an admin has opened the slots`() async throws {
        try await RunningAPI.run { api in
            _ = Provocation(api.cluster)
            let before = try await api.send(.get("/v1/cluster"))
            #expect(!before.text.contains("failing"))
            Exchanges.closeSlots(api.cluster)
            let closed = try await api.send(.get("/v1/cluster"))
            #expect(closed.text.contains("failing") && closed.text.contains("slots 0-9 closed"))
            #expect(closed.text.contains(#""slots_served":16374"#))
            let metrics = try await api.send(.get("/metrics")).text
            #expect(metrics.contains(#"ember_cluster_slots{state="closed"} 10"#))
            #expect(metrics.contains(#"ember_cluster_slots{state="served"} 16374"#))

            let plan = try await api.send(.delete("/v1/slots/closures?slots=5-20&dry_run"))
            #expect(plan.text.contains("keys may be missing in slots 5-9"))
            #expect(api.cluster.published.view.state.closedSlots.count == 10)
            #expect(try await api.send(.delete("/v1/slots/closures?slots=5-20")).status == 200)
            #expect(api.cluster.published.view.state.closedSlots.count == 5)
            #expect(try await api.send(.delete("/v1/slots/closures")).status == 200)
            #expect(try await api.send(.get("/v1/cluster")).text.contains("failing") == false)
        }
    }

    @Test(arguments: ["/v1/keys", "/v1/slots/3/keys"])
    func `keys of closed slots cannot be listed`(path: String) async throws {
        try await RunningAPI.run { api in
            Exchanges.closeSlots(api.cluster)
            let reply = try await api.send(.get(path))
            #expect(reply.status == 503)
            #expect(reply.text.contains("is closed by operation \(Exchanges.job)"))
        }
    }

    @Test func `the finding for a cancelled cluster recovery names that command`() async throws {
        try await RunningAPI.run { api in
            Exchanges.fillArchive(api.cluster)
            let cluster = api.cluster.published.view.state.id
            var restore = RestoreRequest(ArchiveReading(Exchanges.job, of: cluster, at: 0))
            restore.closesSlots = true
            restore.isClusterRecovery = true
            let id = JobID(high: 77, low: 77)
            let kind = Job.Kind.archive(ArchiveRequest(.restore(restore)))
            api.cluster.apply(.createJob(Job(id: id, kind: kind, createdAt: 0, createdBy: "test")))
            api.cluster.apply(.endJob(id, .cancelled, at: 0))
            let findings = try await api.send(.get("/v1/cluster/findings")).text
            #expect(findings.contains("run the same 'emberctl recover cluster' command again"))
            #expect(findings.contains("/v1/operations/\(id)") && !findings.contains("/closures"))
        }
    }

    @Test func `a restore needs close_slots to take closed slots over`() async throws {
        try await RunningAPI.run { api in
            Exchanges.fillArchive(api.cluster)
            Exchanges.closeSlots(api.cluster)
            let body = #"{"at":"latest","slots":["0-9"],"on_conflict":"keep""#
            let refused = try await api.send(.post("/v1/restores", body + "}"))
            #expect(refused.status == 422 && refused.text.contains("slots_closed"))
            let closing = body + #","close_slots":true}"#
            let plan = try await api.send(.post("/v1/restores?dry_run", closing))
            #expect(plan.text.contains("close_to_clients"))
            let started = try await api.send(.post("/v1/restores", closing))
            #expect(started.status == 202 && started.text.contains(#""close_slots":true"#))
            let state = api.cluster.published.view.state
            #expect(state.closures.map(\.id) == state.archiveJobs.map(\.id))
        }
    }
}

extension Exchanges {
    static let closures = [
        Exchange("reopenSlots", 200, .delete("/v1/slots/closures")) { closeSlots($0) },
        Exchange("reopenSlots", 200, .delete("/v1/slots/closures?dry_run")) { closeSlots($0) },
        Exchange("reopenSlots", 400, .delete("/v1/slots/closures?slots=5-1")),
        Exchange("reopenSlots", 409, .delete("/v1/slots/closures")) {
            closeSlots($0, isEnded: false)
        },
    ]

    /// An upload closes the slots 0 to 9, and is cancelled.
    ///
    /// - Returns: The subject of the finding.
    @discardableResult
    static func closeSlots(_ cluster: StubCluster, isEnded: Bool = true) -> String {
        let slots = SlotSet([StubCluster.range(0, 9)])
        var request = ImportRequest(
            from: .upload(ImportUpload(name: "monday", byteCount: 10, keyCount: 1, slots: slots)),
            by: StubCluster.nodeIDs[0], boot: 3)
        request.closesSlots = true
        let created = StubCluster.created
        cluster.apply(
            .createJob(
                Job(id: job, kind: .keyImport(request), createdAt: created, createdBy: "test")))
        if isEnded { cluster.apply(.endJob(job, .cancelled, at: created)) }
        return "operation:\(job)"
    }
}
