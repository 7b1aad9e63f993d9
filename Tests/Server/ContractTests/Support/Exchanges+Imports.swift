import ClusterEngine
import EmberCluster

extension Exchanges {
    private static let importBody = #"{"source":"10.0.0.5:6379","password":"secret"}"#

    static let imports =
        readsOfJob("Import", "/v1/imports", { run($0, "following") }) + [
            Exchange("startImport", 202, .post("/v1/imports", importBody)) {
                prepare($0)
                $0.follow { $0.holdsJobs = true }
            },
            Exchange(
                "startImport", 200, .post("/v1/imports?wait=10s", #"{"file":"dump.rdb"}"#),
                setUp: prepare),
            Exchange(
                "startImport", 200, .post("/v1/imports?dry_run=true", importBody),
                setUp: prepare),
            Exchange("startImport", 409, .post("/v1/imports", importBody)),
            Exchange("startImport", 422, .post("/v1/imports", importBody)) {
                prepare($0)
                $0.follow { $0.refusal = .idempotencyKeyReused("k") }
            },
            Exchange("cutOverOperation", 202, .post("/v1/operations/\(job)/cutover", "")) {
                run($0, "following")
            },
            Exchange("cutOverOperation", 200, .post("/v1/operations/\(job)/cutover?wait=10s", "")) {
                run($0, "following")
                $0.apply(.endJob(job, .succeeded, at: StubCluster.created))
            },
            Exchange("cutOverOperation", 404, .post("/v1/operations/\(job)/cutover", "")),
            Exchange("cutOverOperation", 409, .post("/v1/operations/\(job)/cutover", "")) {
                run($0, "following")
                $0.apply(.endJob(job, .cancelled, at: StubCluster.created))
            },
        ]

    /// Every slot has an owner.
    @Sendable static func prepare(_ cluster: StubCluster) {
        cluster.apply(.releaseSlots(StubCluster.shardIDs[2], upTo: 6))
        cluster.apply(.assignSlots([StubCluster.assignment(3, 16_000, 16_383)]))
    }

    @Sendable private static func run(_ cluster: StubCluster, _ phase: String) {
        prepare(cluster)
        cluster.follow { $0.holdsJobs = true }
        let request = ImportRequest(
            from: .server(host: "10.0.0.5", port: 6379), by: StubCluster.nodeIDs[0], boot: 3)
        cluster.apply(
            .createJob(
                Job(
                    id: job, kind: .keyImport(request), createdAt: StubCluster.created,
                    createdBy: "rest:127.0.0.1")))
        cluster.apply(.advanceJob(job, phase: phase))
    }
}
