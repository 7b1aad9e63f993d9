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
            "drainNode", "/v1/nodes/\(StubCluster.nodeIDs[0])/drain", "",
            missing: .post("/v1/nodes/\(unknown)/drain", ""))
        + [
            Exchange(
                "startMigration", 412,
                .post(
                    "/v1/migrations",
                    "{\"slots\":[\"0-9\"],\"target_shard_id\":\"\(otherShard)\"}",
                    ["If-Match": "\"3\""]), setUp: raiseLevel),
            Exchange(
                "startRebalance", 412, .post("/v1/rebalances", "{}", ["If-Match": "\"3\""]),
                setUp: raiseLevel),
            Exchange(
                "startRebalance", 200,
                .post("/v1/rebalances?dry_run=true", "{\"strategy\":\"memory\"}"), setUp: raiseLevel
            ),
            Exchange("getMigration", 200, .get("/v1/migrations/\(job)"), setUp: migrate),
            Exchange(
                "getMigration", 200, .get("/v1/migrations/\(job)", ["Accept": "text/plain"]),
                setUp: migrate),
            Exchange("getMigration", 404, .get("/v1/migrations/\(job)")),
            Exchange("getMigrationSlots", 200, .get("/v1/migrations/\(job)/slots"), setUp: migrate),
            Exchange("getMigrationSlots", 404, .get("/v1/migrations/\(job)/slots")),
            Exchange("listMigrations", 200, .get("/v1/migrations?state=running"), setUp: migrate),
            Exchange(
                "updateMigration", 200,
                .patch("/v1/migrations/\(job)", "{\"bytes_per_second\":1000,\"priority\":9}"),
                setUp: keepMigrating),
            Exchange("updateMigration", 404, .patch("/v1/migrations/\(job)", "{}")),
            Exchange("updateMigration", 409, .patch("/v1/migrations/\(job)", "{\"priority\":9}")) {
                migrate($0)
                $0.apply(.endJob(job, .cancelled, at: StubCluster.created))
            },
            Exchange(
                "controlMigration", 200, .post("/v1/migrations/\(job)/pause", ""),
                setUp: keepMigrating),
            Exchange(
                "controlMigration", 200, .post("/v1/migrations/\(job)/cancel", ""),
                setUp: keepMigrating),
            Exchange("controlMigration", 404, .post("/v1/migrations/\(job)/pause", "")),
            Exchange("controlMigration", 409, .post("/v1/migrations/\(job)/pause", "")) {
                migrate($0)
                $0.apply(.endJob(job, .cancelled, at: StubCluster.created))
            },
        ]

    /// The replies that every operation has that moves slots.
    private static func moves(
        _ operation: String, _ path: String, _ body: String, missing: Request
    ) -> [Exchange] {
        [
            Exchange(operation, 202, .post(path, body)) {
                raiseLevel($0)
                $0.follow { $0.holdsJobs = true }
            },
            Exchange(operation, 200, .post(path + "?wait=10s", body), setUp: raiseLevel),
            Exchange(operation, 200, .post(path + "?dry_run=true", body), setUp: raiseLevel),
            Exchange(operation, 404, missing, setUp: raiseLevel),
            Exchange(operation, 409, .post(path, body)) {
                $0.follow { $0.refusal = .conflictingJob(job) }
            },
            Exchange(operation, 422, .post(path, body)) {
                $0.follow { $0.refusal = .idempotencyKeyReused("k") }
            },
        ]
    }

    @Sendable private static func raiseLevel(_ cluster: StubCluster) {
        cluster.apply(.raiseLevel(.second, seen: 6))
    }

    @Sendable private static func keepMigrating(_ cluster: StubCluster) {
        cluster.follow { $0.holdsJobs = true }
        migrate(cluster)
    }

    /// A migration is under way.
    @Sendable private static func migrate(_ cluster: StubCluster) {
        raiseLevel(cluster)
        let move = SlotMove(
            SlotSet([StubCluster.range(0, 9)]), from: StubCluster.shardIDs[0],
            to: StubCluster.shardIDs[1])
        cluster.apply(
            .createJob(
                Job(
                    id: job, kind: .migration(MigrationPlan([move])),
                    createdAt: StubCluster.created, createdBy: "rest:127.0.0.1")))
    }
}
