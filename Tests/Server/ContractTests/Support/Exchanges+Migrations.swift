import ClusterEngine
import EmberCluster

extension Exchanges {
    static let migrations =
        moves(
            "startMigration", "/v1/migrations",
            "{\"slots\":[\"0-9\"],\"target_shard_id\":\"\(otherShard)\"}",
            missing: .post(
                "/v1/migrations", "{\"slots\":[\"0-9\"],\"target_shard_id\":\"\(unknown)\"}"))
        + moves(
            "startRebalance", "/v1/rebalances", "{\"excluded_shard_ids\":[\"\(shard)\"]}",
            missing: .post("/v1/rebalances", "{\"excluded_shard_ids\":[\"\(unknown)\"]}"))
        + moves(
            "startDrain", "/v1/drains", "{\"node_id\":\"\(node)\"}",
            missing: .post("/v1/drains", "{\"node_id\":\"\(unknown)\"}"))
        + [
            Exchange(
                "startMigration", 412,
                .post(
                    "/v1/migrations",
                    "{\"slots\":[\"0-9\"],\"target_shard_id\":\"\(otherShard)\"}",
                    ["If-Match": "\"3\""])),
            Exchange(
                "startRebalance", 412, .post("/v1/rebalances", "{}", ["If-Match": "\"3\""])),
            Exchange(
                "startRebalance", 200,
                .post("/v1/rebalances?dry_run=true", "{\"strategy\":\"memory\"}")
            ),
            Exchange(
                "listOperationSlots", 200, .get("/v1/operations/\(job)/slots"), setUp: migrate),
            Exchange("listOperationSlots", 404, .get("/v1/operations/\(job)/slots")),
            Exchange(
                "cutOverOperation", 202, .post("/v1/operations/\(job)/cutover", "{}"),
                setUp: migrate),
        ]

    static let steering =
        readsOfJob("Migration", "/v1/migrations", migrate)
        + readsOfJob("Drain", "/v1/drains", serving(.drain(StubCluster.nodeIDs[0])))
        + readsOfJob("Rebalance", "/v1/rebalances", serving(.migration(.reviewed([:], basedOn: 6))))
        + steers("pauseOperation", .post("/v1/operations/\(job)/pause", ""))
        + steers("resumeOperation", .post("/v1/operations/\(job)/resume", ""))
        + steers(
            "updateOperation",
            .patch("/v1/operations/\(job)", #"{"bytes_per_second":1000,"priority":9}"#))

    private static func steers(_ operation: String, _ request: Request) -> [Exchange] {
        [
            Exchange(operation, 200, request, setUp: migrate), Exchange(operation, 404, request),
            Exchange(operation, 409, request) {
                migrate($0)
                $0.apply(.endJob(job, .cancelled, at: StubCluster.created))
            },
            Exchange(operation, 422, request) {
                start(.join(JoinTarget(host: "h", respPort: 1, busPort: 2)), $0)
            },
        ]
    }

    /// The replies that every operation has that moves slots.
    private static func moves(
        _ operation: String, _ path: String, _ body: String, missing: Request
    ) -> [Exchange] {
        [
            Exchange(operation, 202, .post(path, body)) {
                $0.follow { $0.holdsJobs = true }
            },
            Exchange(operation, 200, .post(path + "?wait=10s", body)),
            Exchange(operation, 200, .post(path + "?dry_run=true", body)),
            Exchange(operation, 404, missing),
            Exchange(operation, 409, .post(path, body)) {
                $0.follow { $0.refusal = .conflictingJob(job) }
            },
            Exchange(operation, 422, .post(path, body)) {
                $0.follow { $0.refusal = .idempotencyKeyReused("k") }
            },
        ]
    }

    /// The job runs for ever.
    static func start(_ kind: Job.Kind, for purpose: Job.Purpose? = nil, _ cluster: StubCluster) {
        cluster.follow { $0.holdsJobs = true }
        var record = Job(
            id: job, kind: kind, createdAt: StubCluster.created, createdBy: "rest:127.0.0.1")
        record.purpose = purpose
        cluster.apply(.createJob(record))
    }

    /// A migration with this purpose is under way.
    private static func serving(_ purpose: Job.Purpose) -> @Sendable (StubCluster) -> Void {
        { cluster in
            start(.migration(MigrationPlan([])), for: purpose, cluster)
        }
    }

    /// A migration is under way.
    @Sendable private static func migrate(_ cluster: StubCluster) {
        let move = SlotMove(
            SlotSet([StubCluster.range(0, 9)]), from: StubCluster.shardIDs[0],
            to: StubCluster.shardIDs[1])
        start(.migration(MigrationPlan([move])), cluster)
    }
}

extension Exchanges {
    /// A filter names a shard or a node that does not exist.
    static let filters =
        [
            ("listNodes", "nodes"), ("listSlots", "slots"), ("listOperations", "operations"),
            ("listFailovers", "failovers"),
            ("listMigrations", "migrations"), ("listImports", "imports"), ("listDrains", "drains"),
            ("listExports", "exports"),
            ("listRebalances", "rebalances"),
        ].map { Exchange($0.0, 404, .get("/v1/\($0.1)?shard_id=eeee")) }
        + [Exchange("listShards", 404, .get("/v1/shards?node_id=eeee"))]

    /// The replies to reads of the one operation that `setUp` has started.
    static func readsOfJob(
        _ name: String, _ path: String, list: String? = nil,
        _ setUp: @escaping @Sendable (StubCluster) -> Void
    ) -> [Exchange] {
        let reads = [("getOperation", "/v1/operations/\(job)"), ("get\(name)", "\(path)/\(job)")]
        return [Exchange(list ?? "list\(name)s", 200, .get(path + "?state=running"), setUp: setUp)]
            + reads.flatMap { get, one in
                [
                    Exchange(get, 200, .get(one), setUp: setUp),
                    Exchange(get, 200, .get(one, ["Accept": "text/plain"]), setUp: setUp),
                    Exchange(get, 202, .get(one + "?wait=10ms"), setUp: setUp),
                    Exchange(get, 304, .get(one, ["If-None-Match": "*"]), setUp: setUp),
                    Exchange(get, 404, .get(one)),
                ]
            }
    }
}
