import ClusterEngine
import ClusterService
import EmberCluster

extension Exchanges {
    private static let importBody = #"{"source":"10.0.0.5:6379","password":"secret"}"#

    static let imports =
        readsOfJob("Import", "/v1/imports", { follow(serverImport, in: $0) }) + [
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
            Exchange("cutOverOperation", 202, .post("/v1/operations/\(job)/cutover", "{}")) {
                follow(serverImport, in: $0)
            },
            Exchange("cutOverOperation", 200, .post("/v1/operations/\(job)/cutover?wait=10s", "{}"))
            {
                follow(serverImport, in: $0)
                succeed($0)
            },
            Exchange("cutOverOperation", 404, .post("/v1/operations/\(job)/cutover", "{}")),
            Exchange("cutOverOperation", 409, .post("/v1/operations/\(job)/cutover", "{}")) {
                follow(serverImport, in: $0)
                $0.apply(.endJob(job, .cancelled, at: StubCluster.created))
            },
        ]

    static let exportBody = #"{"target":"10.0.0.5:6379","password":"secret"}"#

    static let exports =
        readsOfJob("Export", "/v1/exports", { follow(export, in: $0) }) + [
            Exchange("startExport", 202, .post("/v1/exports", exportBody)) {
                prepare($0)
                $0.follow { $0.holdsJobs = true }
            },
            Exchange(
                "startExport", 200, .post("/v1/exports?dry_run=true", exportBody), setUp: prepare),
            Exchange("startExport", 409, .post("/v1/exports", exportBody)),
            Exchange("startExport", 422, .post("/v1/exports", exportBody)) {
                prepare($0)
                $0.follow { $0.refusal = .idempotencyKeyReused("k") }
            },
        ]

    static let serverImport = Job.Kind.keyImport(
        ImportRequest(
            from: .server(host: "10.0.0.5", port: 6379), by: StubCluster.nodeIDs[0], boot: 3))
    static let export = Job.Kind.keyExport(
        ExportRequest(toHost: "10.0.0.5", port: 6379, by: StubCluster.nodeIDs[0], boot: 3))

    /// The first node runs the import or the export, which has copied the keys.
    static func follow(_ kind: Job.Kind, in cluster: StubCluster) {
        prepare(cluster)
        cluster.follow { $0.holdsJobs = true }
        let created = StubCluster.created
        cluster.apply(
            .createJob(Job(id: job, kind: kind, createdAt: created, createdBy: "rest:127.0.0.1")))
        for phase in [CopyPhase.closingSlots, .copying, .following] {
            cluster.apply(.updateCopy(job, .advance(to: phase)))
        }
    }

    /// The import or the export that follows enters the last phase of its cutover.
    static func finish(_ cluster: StubCluster) {
        cluster.apply(.updateCopy(job, .cutOver(CutoverOptions())))
        cluster.apply(.updateCopy(job, .advance(to: .finishing)))
    }

    static func succeed(_ cluster: StubCluster) {
        finish(cluster)
        let revision = cluster.published.view.state.closures[job]?.revision ?? 0
        cluster.apply(.changeClosure(ClosureChange(.confirm(job, revision: revision))))
        cluster.apply(.updateCopy(job, .succeed(at: StubCluster.created)))
    }

    /// Every slot has an owner.
    @Sendable static func prepare(_ cluster: StubCluster) {
        cluster.apply(.releaseSlots(StubCluster.shardIDs[2], upTo: 6))
        cluster.apply(.assignSlots([StubCluster.assignment(3, 16_000, 16_383)]))
    }
}
