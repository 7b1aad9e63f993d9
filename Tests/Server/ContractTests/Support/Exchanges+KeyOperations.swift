import ClusterEngine
import ClusterService
import EmberCluster

extension Exchanges {
    static let keyOperations: [Exchange] = {
        let path = "/v1/key_operations"
        let one = "/v1/key_operations/\(job)"
        let operation = "/v1/operations/\(job)"
        let body = #"{"action":"delete","pattern":"a:*"}"#
        let rate = #"{"keys_per_second":5}"#
        return readsOfJob("KeyOperation", path, runKeyJob) + [
            Exchange("startKeyOperation", 202, .post(path, body), setUp: allowKeyJobs),
            Exchange(
                "startKeyOperation", 200, .post(path + "?dry_run=true", body), setUp: allowKeyJobs),
            Exchange("startKeyOperation", 409, .post(path, body)) {
                allowKeyJobs($0)
                $0.follow { $0.refusal = .conflictingJob(job) }
            },
            Exchange("startKeyOperation", 422, .post(path, body)) {
                allowKeyJobs($0)
                $0.follow { $0.refusal = .idempotencyKeyReused("k") }
            },
            Exchange("startKeyOperation", 400, .post(path, #"{"action":"count","database":1}"#)),
            Exchange("listKeyOperations", 404, .get(path + "?shard_id=eeee")),
            Exchange("updateOperation", 200, .patch(operation, rate), setUp: runKeyJob),
            Exchange("updateOperation", 404, .patch(operation, rate)),
            Exchange("updateOperation", 409, .patch(operation, rate)) {
                runKeyJob($0)
                $0.apply(.endJob(job, .cancelled, at: StubCluster.created))
            },
            Exchange("getKeyOperationResult", 200, .get(one + "/result"), setUp: runKeyJob),
            Exchange(
                "getKeyOperationResult", 304, .get(one + "/result", ["If-None-Match": "*"]),
                setUp: runKeyJob),
            Exchange("getKeyOperationResult", 404, .get(one + "/result")),
        ]
    }()

    @Sendable static func allowKeyJobs(_ cluster: StubCluster) {
        cluster.follow { $0.holdsJobs = true }
    }

    /// An analysis, of which the first shard has reported one slot.
    @Sendable private static func runKeyJob(_ cluster: StubCluster) {
        allowKeyJobs(cluster)
        let request = KeyJobRequest(.analyze(AnalysisOptions()), matching: [0xFF, 0x2A])
        cluster.apply(
            .createJob(
                Job(
                    id: job, kind: .keyJob(request), createdAt: StubCluster.created,
                    createdBy: "rest:127.0.0.1")))
        var found = StubCluster.preview
        found.result.analysis = KeyAnalysis(AnalysisOptions())
        let shard = StubCluster.shardIDs[0]
        let since = cluster.published.view.state.shards[shard]?.primarySince ?? 0
        cluster.apply(
            .steerKeyJob(
                job, .report(KeyJobReport(by: shard, since: since, found.slots, found.result))))
    }
}

extension StubCluster {
    /// The primaries have found two keys in the first slot.
    static var preview: KeyJobPreview {
        var result = KeyJobResult()
        result.visitedCount = 5
        result.matchedCount = 2
        result.memoryBytes = 128
        result.samples = [Array("a:1".utf8), [0xFF]]
        return KeyJobPreview(SlotSet.all.first(1), result)
    }
}
