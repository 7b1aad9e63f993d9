import ClusterEngine
import ClusterService
import EmberCluster
import Testing
import WireCodec

/// Restores of some slots, repeated restores, and verifications of a moment.
@Suite(.serialized) struct RestoreOptionTests {
    private let latest = #"{"at":"latest"}"#

    private func start(
        _ body: String, to path: String = "/v1/restores", at api: RunningAPI
    ) async throws -> ArchiveJob {
        let reply = try await api.send(.post(path, body))
        try #require(reply.status == 202, "\(reply.text)")
        return try #require(api.cluster.published.view.state.archiveJobs.first)
    }

    private func beginWriting(_ job: ArchiveJob, in cluster: StubCluster) {
        if let closure = cluster.published.view.state.closures[job.id] {
            let change = ClosureChange(.confirm(job.id, revision: closure.revision))
            cluster.apply(.changeClosure(change))
        }
        cluster.apply(.steerArchiveJob(job.id, .verified(job.remaining, ArchiveCounts())))
        cluster.apply(.steerArchiveJob(job.id, .beginWriting))
    }

    private func findingCount(at api: RunningAPI) async throws -> Int? {
        let reply = try await api.send(.get("/v1/cluster/findings?code=restore_unfinished"))
        return try reply.json()["findings"]?.array?.count
    }

    @Test func `a restore of some slots needs only those empty, and works only on those`()
        async throws
    {
        try await RunningAPI.run { api in
            Exchanges.fillArchive(api.cluster)
            let job = try await start(#"{"at":"latest-per-shard","slots":["0-9"]}"#, at: api)
            let slots = SlotSet([StubCluster.range(0, 9)])
            #expect(job.remaining == slots)
            #expect(try ArchiveRequest(wireBytes: job.request.wireBytes) == job.request)
            beginWriting(job, in: api.cluster)
            let writing = api.cluster.published.view.state.archiveJob(job.id)
            #expect(writing?.record.isWriting == true && writing?.remaining == slots)
        }
    }

    @Test func `an interrupted restore is a finding, and only the same one may go on`() async throws
    {
        try await RunningAPI.run { api in
            Exchanges.fillArchive(api.cluster)
            api.cluster.follow { $0.hasKeys = false }
            let job = try await start(latest, at: api)
            beginWriting(job, in: api.cluster)
            api.cluster.follow { $0.hasKeys = true }
            api.cluster.apply(.endJob(job.id, .cancelled, at: StubCluster.created))
            #expect(try await findingCount(at: api) == 1)
            let other = try await api.send(.post("/v1/restores", #"{"point":"deploy"}"#))
            #expect(other.status == 422 && other.text.contains("to resume operation \(job.id)"))

            // A repeat that ends before it writes does not use the permission up.
            let second = try await start(latest, at: api)
            api.cluster.apply(.endJob(second.id, .cancelled, at: StubCluster.created))
            #expect(try await findingCount(at: api) == 1)
            _ = try await start(latest, at: api)
            #expect(try await findingCount(at: api) == 0)
        }
    }

    @Test(arguments: [false, true])
    func `a cancelled restore shows counts only if it has written nothing`(hasWritten: Bool)
        async throws
    {
        try await RunningAPI.run { api in
            Exchanges.fillArchive(api.cluster)
            api.cluster.follow { $0.hasKeys = false }
            let job = try await start(latest, at: api)
            if hasWritten { beginWriting(job, in: api.cluster) }
            api.cluster.apply(.endJob(job.id, .cancelled, at: StubCluster.created))
            let details = try await api.send(.get("/v1/restores/\(job.id)")).json()["archive"]
            #expect(details?["slots_left"]?.integer == 16_384)
            #expect(details?["keys_created"]?.integer == (hasWritten ? nil : 0))
        }
    }

    @Test func `a preview that times out shows no counts`() async throws {
        try await RunningAPI.run { api in
            Exchanges.fillArchive(api.cluster)
            api.cluster.archive.follow { $0.previewedSlots = SlotSet([StubCluster.range(0, 9)]) }
            let plan = try await api.send(.post("/v1/restores?dry_run", latest))
            let preview = try plan.json()["restore"]
            #expect(preview?["slots_counted"]?.integer == 10)
            #expect(!plan.text.contains("keys_created") && !plan.text.contains("key_count"))
        }
    }

    @Test func `a recovery needs another cluster in the archive`() async throws {
        try await RunningAPI.run { api in
            Exchanges.fillArchive(api.cluster)
            let own = #","cluster_id":"\#(StubCluster.initialState.id)""#
            for (member, hint) in [("", "no other cluster"), (own, "not the ID of this cluster")] {
                let body = #"{"recover_cluster":true\#(member)}"#
                let reply = try await api.send(.post("/v1/restores", body))
                #expect(reply.status == 400 && reply.text.contains(hint), "\(reply.text)")
            }
        }
    }

    @Test func `a restore from another source does not finish an interrupted one`() async throws {
        try await RunningAPI.run { api in
            Exchanges.fillArchive(api.cluster)
            api.cluster.follow { $0.hasKeys = false }
            let id = JobID(high: 0x7100, low: 1 << 63)
            let old = try #require(ClusterID(hex: String(repeating: "c", count: 40)))
            let request = ArchiveRequest(
                .restore(RestoreRequest(ArchiveReading(id, of: old, at: 0))))
            api.cluster.apply(
                .createJob(Job(id: id, kind: .archive(request), createdAt: 1, createdBy: "test")))
            api.cluster.apply(.endJob(id, .cancelled, at: StubCluster.created))
            _ = try await start(latest, at: api)
            #expect(try await findingCount(at: api) == 1)
        }
    }

    @Test func `emptied slots are reported until all are restored as of before the loss`() {
        let cluster = StubCluster()
        Exchanges.emptySlots(cluster)
        let loss = StubCluster.created
        for (number, start, end, time, count) in [
            (1, 0, 9, loss + 1, 1), (2, 0, 0, loss - 1, 1), (3, 9, 9, loss - 1, 1),
            (4, 0, 9, loss - 1, 1), (5, 1, 8, loss - 1, 0),
        ] {
            var view = cluster.published.view
            let id = JobID(high: 0x7100 + UInt64(number), low: 1 << 63)
            var request = RestoreRequest(ArchiveReading(id, of: view.state.id, at: time))
            request.slots = SlotSet([StubCluster.range(start, end)])
            request.isOfPartialBackup = number == 4
            let kind = Job.Kind.archive(ArchiveRequest(.restore(request)))
            cluster.apply(.createJob(Job(id: id, kind: kind, createdAt: loss, createdBy: "test")))
            cluster.apply(.steerArchiveJob(id, .verified(request.slots, ArchiveCounts())))
            cluster.apply(.steerArchiveJob(id, .beginWriting))
            let shard = StubCluster.shardIDs[1]
            let history = History(
                shard: shard, since: view.state.shards[shard]?.primarySince ?? 0, boot: 2)
            cluster.apply(
                .steerArchiveJob(id, .written(request.slots, StubArchive.counts, by: history)))
            cluster.apply(.endJob(id, .succeeded, at: loss))
            view = cluster.published.view
            let rules = FindingRules(view, ClusterSummary(view), wallTime: loss)
            #expect(rules.findings(.slotsEmptied).count == count, "after restore \(number)")
        }
    }

    @Test func `an upload restores emptied slots only from an earlier backup of this cluster`()
        throws
    {
        let cluster = StubCluster()
        Exchanges.emptySlots(cluster)
        let loss = StubCluster.created
        let own = cluster.published.view.state.id
        let foreign = try #require(ClusterID(hex: String(repeating: "c", count: 40)))
        let others = SlotSet([StubCluster.range(10, 16_383)])
        let uploads: [(origin: ImportUpload.Origin?, findingCount: Int)] = [
            (nil, 1),
            (.init(cluster: foreign, time: loss - 1, completeSlots: .all), 1),
            (.init(cluster: own, time: loss + 1, completeSlots: .all), 1),
            (.init(cluster: own, time: loss - 1, completeSlots: others), 1),
            (.init(cluster: own, time: loss - 1, completeSlots: .all), 0),
        ]
        for (number, (origin, count)) in uploads.enumerated() {
            let id = JobID(high: 0x7100 + UInt64(number), low: 1 << 63)
            let upload = ImportUpload(name: "monday", byteCount: 10, keyCount: 1, origin: origin)
            let request = ImportRequest(
                from: .upload(upload), by: StubCluster.nodeIDs[0], boot: 3, merges: true)
            cluster.apply(
                .createJob(
                    Job(id: id, kind: .keyImport(request), createdAt: loss, createdBy: "test"))
            )
            cluster.apply(.endJob(id, .succeeded, at: loss))
            let view = cluster.published.view
            let rules = FindingRules(view, ClusterSummary(view), wallTime: loss)
            #expect(rules.findings(.slotsEmptied).count == count, "after upload \(number)")
        }
    }

    @Test func `a plan warns of a recent flush only if it concerns the slots`() async throws {
        try await RunningAPI.run { api in
            Exchanges.fillArchive(api.cluster)
            for (slots, warns) in [("0-9", true), ("16000-16009", false)] {
                let body = #"{"point":"deploy","on_conflict":"keep","slots":["\#(slots)"]}"#
                let plan = try await api.send(.post("/v1/restores?dry_run", body))
                #expect(plan.status == 200 && plan.text.contains("was flushed") == warns)
            }
        }
    }

    @Test func `the permission to evict is part of the request`() async throws {
        try await RunningAPI.run { api in
            Exchanges.fillArchive(api.cluster)
            api.cluster.follow { $0.hasKeys = false }
            let job = try await start(#"{"at":"latest","allow_eviction":true}"#, at: api)
            #expect(job.request.restore?.allowsEviction == true)
            #expect(try ArchiveRequest(wireBytes: job.request.wireBytes) == job.request)
        }
    }

    @Test func `the verification of a moment is none of its base`() async throws {
        try await RunningAPI.run { api in
            Exchanges.fillArchive(api.cluster)
            let job = try await start(latest, to: "/v1/archive/verify", at: api)
            #expect(job.request.reading?.cuts.count == 2 && job.request.verifiedBackup == nil)
        }
    }
}
