import ClusterEngine
import ClusterService
import EmberCluster
import Testing
import WireCodec

/// Restores that close their slots by default, and restores of exact keys.
@Suite(.serialized) struct RestoreClosureTests {
    private let latest = #"{"at":"latest"}"#

    private func withEmptyCluster(_ body: (RunningAPI) async throws -> Void) async throws {
        try await RunningAPI.run { api in
            Exchanges.fillArchive(api.cluster)
            api.cluster.follow { $0.hasKeys = false }
            try await body(api)
        }
    }

    private func start(_ body: String, at api: RunningAPI) async throws -> ArchiveJob {
        let reply = try await api.send(.post("/v1/restores", body))
        try #require(reply.status == 202, "\(reply.text)")
        return try #require(api.cluster.published.view.state.archiveJobs.first)
    }

    /// Starts a default restore, which fails after it has written keys.
    private func failHalfway(at api: RunningAPI) async throws -> JobID {
        let id = try await start(latest, at: api).id
        let cluster = api.cluster
        let closure = try #require(cluster.published.view.state.closures[id])
        cluster.apply(.changeClosure(ClosureChange(.confirm(id, revision: closure.revision))))
        cluster.apply(.steerArchiveJob(id, .verified(.all, ArchiveCounts())))
        cluster.apply(.steerArchiveJob(id, .beginWriting))
        cluster.follow { $0.hasKeys = true }
        cluster.apply(.endJob(id, .failed(.noLeader), at: StubCluster.created))
        return id
    }

    @Test(arguments: [
        ("", true), (#","on_conflict":"refuse""#, true), (#","close_slots":false"#, false),
        (#","on_conflict":"keep""#, false), (#","on_conflict":"replace""#, false),
    ])
    func `only a restore that needs empty slots closes them by default`(
        fields: String, closes: Bool
    ) async throws {
        try await withEmptyCluster { api in
            _ = try await start(#"{"at":"latest"\#(fields)}"#, at: api)
            #expect(api.cluster.published.view.state.closedSlots == (closes ? .all : SlotSet()))
        }
    }

    @Test func `a restore resumes only while its slots have stayed closed`() async throws {
        try await withEmptyCluster { api in
            let id = try await failHalfway(at: api)
            let failed = try await api.send(.get("/v1/restores/\(id)")).text
            #expect(failed.contains("left all slots closed") && failed.contains("same restore"))
            let plan = try await api.send(.post("/v1/restores?dry_run", latest)).json()
            #expect(plan["blockers"]?.array?.isEmpty == true)

            #expect(try await api.send(.delete("/v1/slots/closures")).status == 200)
            let refused = try await api.send(.post("/v1/restores", latest))
            #expect(refused.status == 422 && refused.text.contains("clients may have written"))
            let findings = try await api.send(.get("/v1/cluster/findings")).text
            #expect(findings.contains("--on-conflict keep or replace"))
            _ = try await start(#"{"at":"latest","on_conflict":"keep"}"#, at: api)
        }
    }

    @Test(arguments: [false, true])
    func `a repeat counts its keys again only if the slots have been open`(wereOpened: Bool)
        async throws
    {
        try await withEmptyCluster { api in
            api.cluster.apply(.raiseLevel(.eighth, seen: .max))
            _ = try await failHalfway(at: api)
            if wereOpened {
                #expect(try await api.send(.delete("/v1/slots/closures")).status == 200)
                api.cluster.follow { $0.hasKeys = false }
            }
            let job = try await start(latest, at: api)
            #expect(job.request.restore?.startsOver == wereOpened)
            #expect(try ArchiveRequest(wireBytes: job.request.wireBytes) == job.request)
        }
    }

    @Test func `a restore from another source takes over no slots by default`() async throws {
        try await withEmptyCluster { api in
            Exchanges.closeSlots(api.cluster)
            let refused = try await api.send(.post("/v1/restores", latest))
            #expect(refused.status == 422 && refused.text.contains("set close_slots"))
        }
    }

    @Test func `a restore of some keys does not take over closed slots by default`() async throws {
        try await withEmptyCluster { api in
            let id = try await start(latest, at: api).id
            api.cluster.apply(.endJob(id, .cancelled, at: StubCluster.created))
            let some = #"{"at":"latest","pattern":"a*"}"#
            let refused = try await api.send(.post("/v1/restores", some))
            #expect(refused.status == 422 && refused.text.contains("set close_slots"))
            _ = try await start(#"{"point":"deploy"}"#, at: api)
        }
    }

    @Test func `exact keys are binary, need only their slots, and are named in the preview`()
        async throws
    {
        try await withEmptyCluster { api in
            let body =
                #"{"at":"latest","on_conflict":"replace","keys":["AP8="],"keys_encoding":"base64"}"#
            #expect(try await api.send(.post("/v1/restores", body)).text.contains("feature level"))
            api.cluster.apply(.raiseLevel(.eighth, seen: .max))
            let plan = try await api.send(.post("/v1/restores?dry_run", body)).json()
            #expect(plan["replaced_keys"]?.array?.first?["key"]?.string == "AP8=", "\(plan)")
            let job = try await start(body, at: api)
            let name: [UInt8] = [0, 255]
            #expect(job.request.restore?.keys?.names == [name])
            #expect(job.remaining == SlotSet(keySlot(name)) && job.request.level == .eighth)
            #expect(try ArchiveRequest(wireBytes: job.request.wireBytes) == job.request)
        }
    }

    @Test func `exact keys are bounded, and exclude other filters`() async throws {
        let many = (0...ExactKeys.countLimit).map { "\"\($0)\"" }.joined(separator: ",")
        let long = String(repeating: "k", count: ExactKeys.byteLimit + 1)
        let faults = [
            ("[]", "1 to 1000 keys"), ("[\(many)]", "names 1001"), ("[\"\(long)\"]", "32769 bytes"),
            (#"["a"],"pattern":"a""#, "combined"), (#"["a"],"slots":[1]"#, "combined"),
            (#"["?"],"keys_encoding":"base64""#, "base64"),
        ]
        try await withEmptyCluster { api in
            for (keys, hint) in faults {
                let body = #"{"at":"latest","keys":\#(keys)}"#
                let reply = try await api.send(.post("/v1/restores", body))
                #expect(reply.status == 400 && reply.text.contains(hint), "\(reply.text)")
            }
        }
    }
}
