import APIDocuments
import ClusterEngine
import EmberCluster
@testable import HTTPAdapter
import HTTPServer
import HostSystem
import JSONCoding

/// One request, and the status that its reply must have.
struct Exchange: Sendable {
    let operation: String
    let status: Int
    let request: Request
    let setUp: @Sendable (StubCluster) -> Void

    init(
        _ operation: String, _ status: Int, _ request: Request,
        setUp: @escaping @Sendable (StubCluster) -> Void = { _ in }
    ) {
        self.operation = operation
        self.status = status
        self.request = request
        self.setUp = setUp
    }
}

/// At least one request for every operation and every status that is its own: what the tests call
/// covers the contract. Each runs against a fresh cluster.
enum Exchanges {
    static let node = StubCluster.nodeIDs[0].description
    static let emptyNode = StubCluster.nodeIDs[3].description
    static let servingNode = StubCluster.nodeIDs[1].description
    static let primary = "{\"primary_id\":\"\(node)\"}"
    static let sync = #"{"durability":"sync","sync_without_replicas":"degrade"}"#
    static let shard = StubCluster.shardIDs[0].description
    static let otherShard = StubCluster.shardIDs[1].description
    static let unknown = String(repeating: "e", count: 40)
    static let job = JobID(high: 0x0199_A2C4_7D10_7C3E, low: 0x9B52_1F0C_6B0D_5E11)
    /// Of the automatic failover that some exchanges record.
    static let failover = JobID(high: UInt64(StubCluster.created) << 16 | 0x7000, low: 1 << 63 | 8)
    static let raise = #"{"level":8,"durability":"async"}"#
    static let joinBody = #"{"address":"127.0.0.1:7005"}"#
    static let manifest =
        #"{"addresses":["127.0.0.1:7001","127.0.0.1:7002@17002"]}"#

    static func assignment(_ ranges: String, shard: String = shard, epoch: Int? = nil) -> String {
        let epoch = epoch.map { ",\"expected_shard_epoch\":\($0)" } ?? ""
        return "{\"assignments\":[{\"shard_id\":\"\(shard)\",\"slots\":\(ranges)\(epoch)}]}"
    }

    static let all =
        [reads, slots, nodes, operations, probes, steering, filters, access, functions].flatMap(
            \.self)
        + starts("addNode", "/v1/nodes", joinBody)
        + starts("bootstrapCluster", "/v1/cluster/bootstrap", manifest)
        + failovers + automation + migrations + imports + keyOperations + restores + setAside
        + closures + clients + audit + tagged + spec + maintenances + quorumRecoveries + archive
        + shardRecoveries + exports

    /// The replies that every operation with a job has.
    private static func starts(
        _ operation: String, _ path: String, _ body: String
    ) -> [Exchange] {
        [
            Exchange(operation, 202, .post(path, body)) { $0.follow { $0.holdsJobs = true } },
            Exchange(operation, 200, .post(path + "?wait=10s", body)),
            Exchange(operation, 200, .post(path + "?dry_run=true", body)),
            Exchange(operation, 409, .post(path, body)) {
                $0.follow { $0.refusal = .conflictingJob(job) }
            },
            Exchange(operation, 422, .post(path, body)) {
                $0.follow { $0.refusal = .idempotencyKeyReused("k") }
            },
        ]
    }

    /// The fourth node comes back, and is a replica of the first.
    static func replicate(_ cluster: StubCluster) {
        cluster.publish { $0.reviving(StubCluster.nodeIDs[3]) }
        cluster.apply(
            .replicate(StubCluster.nodeIDs[3], StubCluster.shardIDs[0], expecting: nil))
    }

    /// The second entry after the initial ones.
    static func failOver(_ cluster: StubCluster) {
        replicate(cluster)
        let replica = StubCluster.nodeIDs[3]
        let process = NodeProcess(id: replica, boot: 2, place: .unknown)
        cluster.apply(
            .failOver(
                Failover(
                    shard: StubCluster.shardIDs[0], primarySince: 1, successor: process,
                    inSync: [InSyncMember(node: replica, boot: 2)],
                    account: FailoverAccount(
                        mode: .forced, cause: .leaseExpired, fence: .expired,
                        candidates: [
                            FailoverCandidate(
                                node: replica, position: StreamPosition(history: 1, offset: 7),
                                verdict: .fit)
                        ], beganAt: StubCluster.created, lostBytes: 0))))
    }

    private static let failovers: [Exchange] = {
        let path = "/v1/failovers"
        let request = "{\"shard_id\":\"\(shard)\"}"
        let running: @Sendable (StubCluster) -> Void = { cluster in
            replicate(cluster)
            start(
                .failover(FailoverRequest(shard: StubCluster.shardIDs[0], mode: .forced)), cluster)
        }
        let successor =
            "{\"shard_id\":\"\(shard)\",\"target_node_id\":\"\(emptyNode)\",\"mode\":\"forced\"}"
        return readsOfJob("Failover", path, running) + [
            Exchange("startFailover", 202, .post(path, request)) {
                replicate($0)
                $0.follow { $0.holdsJobs = true }
            },
            Exchange("startFailover", 200, .post(path + "?wait=10s", successor)) { replicate($0) },
            Exchange("startFailover", 200, .post(path + "?dry_run=true", request)) {
                replicate($0)
            },
            Exchange("startFailover", 404, .post(path, "{\"shard_id\":\"\(unknown)\"}")) {
                replicate($0)
            },
            Exchange("startFailover", 409, .post(path, request)) {
                replicate($0)
                $0.follow { $0.refusal = .conflictingJob(job) }
            },
            Exchange("startFailover", 422, .post(path, request)) {
                replicate($0)
                $0.follow { $0.refusal = .idempotencyKeyReused("k") }
            },
            Exchange("startFailover", 422, .post(path, request)) { cluster in
                replicate(cluster)
                cluster.publish { $0.losing(StubCluster.nodeIDs[3]) }
            },
            Exchange("listFailovers", 200, .get("/v1/failovers")) { failOver($0) },
            Exchange("getOperation", 200, .get("/v1/operations/\(failover)")) { failOver($0) },
            Exchange("getOperation", 404, .get("/v1/operations/\(job)")) { failOver($0) },
            Exchange("getOperation", 200, .get("/v1/operations/\(failover)")) { skip($0) },
            Exchange("acknowledgeFailover", 200, .post("/v1/failovers/\(failover)/acknowledge", ""))
            {
                failOver($0)
            },
            Exchange("acknowledgeFailover", 200, .post("/v1/failovers/\(failover)/acknowledge", ""))
            {
                skip($0)
            },
            Exchange("acknowledgeFailover", 404, .post("/v1/failovers/\(job)/acknowledge", "")) {
                failOver($0)
            },
            Exchange("getFailoverPreview", 200, .get("/v1/shards/\(shard)/failover_preview")) {
                replicate($0)
            },
            Exchange("getFailoverPreview", 404, .get("/v1/shards/\(unknown)/failover_preview")),
            Exchange("getReplicaRole", 200, .get("/role/replica?max_lag_ms=10")) { failOver($0) },
            Exchange("getReplicaRole", 503, .get("/role/replica?max_lag_ms=2")) { failOver($0) },
            Exchange("getPrimaryRole", 200, .get("/role/primary")),
            Exchange("getPrimaryRole", 503, .get("/role/primary")) { failOver($0) },
            Exchange("getLeaderRole", 200, .get("/role/leader")),
            Exchange("getLeaderRole", 503, .get("/role/leader")) { cluster in
                cluster.publish { $0.with { $0.quorumDeadline = nil } }
            },
        ]
    }()

    /// The second entry after the initial ones, too.
    static func skip(_ cluster: StubCluster) {
        replicate(cluster)
        cluster.apply(
            .automate(
                .skip(
                    SkippedFailover(
                        shard: StubCluster.shardIDs[0], primary: StubCluster.nodeIDs[0],
                        primarySince: 1, reason: .noCandidate,
                        candidates: [
                            FailoverCandidate(
                                node: StubCluster.nodeIDs[3], position: nil, verdict: .notInSync)
                        ], at: StubCluster.created))))
    }

    private static let automation: [Exchange] = {
        let path = "/v1/cluster/pauses/failover"
        let end = RFC3339.string(milliseconds: StubCluster.created + 3_600_000)
        let pause = "{\"reason\":\"a new switch\",\"expires_at\":\"\(end)\"}"
        let rule = #"{"zone":"rack-7","promotion_rule":"must_not"}"#
        let paused: @Sendable (StubCluster) -> Void = { cluster in
            cluster.apply(
                .automate(
                    .pause(
                        AutomationPause(
                            .failover, reason: "r", createdBy: "rest:test",
                            createdAt: StubCluster.created, expiresAt: StubCluster.created + 1))))
        }
        return [
            Exchange("listPauses", 200, .get("/v1/cluster/pauses"), setUp: paused),
            Exchange("getPause", 200, .get(path), setUp: paused),
            Exchange("getPause", 304, .get(path, ["If-None-Match": "*"]), setUp: paused),
            Exchange("getPause", 404, .get(path)),
            Exchange(
                "setPause", 412, .put(path, pause, ["If-Match": "\"3\""])),
            Exchange(
                "deletePause", 412, .delete(path, ["If-Match": "\"3\""])),
            Exchange("setPause", 200, .put(path, pause)),
            Exchange("setPause", 200, .put(path + "?dry_run", pause)),
            Exchange("setPause", 404, .put("/v1/cluster/pauses/sleep", pause)),
            Exchange("deletePause", 200, .delete(path)),
            Exchange("deletePause", 200, .delete(path + "?dry_run")),
            Exchange("deletePause", 404, .delete("/v1/cluster/pauses/sleep")),
            Exchange("updateNode", 200, .patch("/v1/nodes/\(node)", rule)),
            Exchange("updateNode", 200, .patch("/v1/nodes/\(node)?dry_run", rule)),
            Exchange("updateNode", 404, .patch("/v1/nodes/\(unknown)", rule)),
            Exchange(
                "updateNode", 412, .patch("/v1/nodes/\(node)", rule, ["If-Match": "\"3\""])),
        ]
    }()

    private static let reads: [Exchange] = [
        Exchange("getCluster", 200, .get("/v1/cluster")),
        Exchange("getCluster", 200, .get("/v1/cluster?consistency=linearizable")),
        Exchange("getCluster", 503, .get("/v1/cluster?consistency=linearizable")) {
            $0.follow { $0.refusal = .noLeader }
        },
        Exchange("getTopology", 200, .get("/v1/topology")),
        Exchange("getTopology", 200, .get("/v1/topology?consistency=linearizable")),
        Exchange("getTopology", 503, .get("/v1/topology?consistency=linearizable")) {
            $0.follow { $0.refusal = .noLeader }
        },
        Exchange("getTopology", 304, .get("/v1/topology", ["If-None-Match": "*"])),
        Exchange("listShards", 200, .get("/v1/shards")),
        Exchange("getShard", 200, .get("/v1/shards/\(shard)")),
        Exchange("getShard", 304, .get("/v1/shards/\(shard)", ["If-None-Match": "*"])),
        Exchange("getShard", 404, .get("/v1/shards/\(unknown)")),
        Exchange("getShardReplication", 200, .get("/v1/shards/\(shard)/replication")),
        Exchange("getShardReplication", 404, .get("/v1/shards/\(unknown)/replication")),
        Exchange("listNodeStatistics", 200, .get("/v1/nodes/stats?shard_id=\(shard)")),
        Exchange("listNodeStatistics", 200, .get("/v1/nodes/stats?include_history=true")),
        Exchange("listNodeStatistics", 404, .get("/v1/nodes/stats?shard_id=eeee")),
        Exchange("getLatency", 200, .get("/v1/latency")),
        Exchange("getSlotWeights", 200, .get("/v1/slots/weights?measure=keys")),
        Exchange("getNodeHealth", 200, .get("/v1/nodes/self/health")),
        Exchange("getNodeHealth", 404, .get("/v1/nodes/\(unknown)/health")),
        Exchange("getNodeVersion", 200, .get("/v1/nodes/self/version")),
        Exchange("getNodeVersion", 404, .get("/v1/nodes/\(unknown)/version")),
        Exchange("getNodeMetrics", 200, .get("/v1/nodes/self/metrics")),
        Exchange("getNodeMetrics", 404, .get("/v1/nodes/\(unknown)/metrics")),
        Exchange("listNodeLogs", 200, .get("/v1/nodes/self/logs")),
        Exchange("listNodeLogs", 404, .get("/v1/nodes/\(unknown)/logs")),
        Exchange("verifyShard", 200, .post("/v1/shards/\(shard)/verify", "")),
        Exchange("verifyShard", 404, .post("/v1/shards/\(unknown)/verify", "")),
        Exchange("getRaft", 200, .get("/v1/raft")),
        Exchange("getRaft", 200, .get("/v1/raft")) { cluster in
            cluster.publish { $0.with { $0.leader = nil } }
        },
        Exchange("listRaftMembers", 200, .get("/v1/raft/members")),
        Exchange("getSnapshot", 200, .get("/v1/raft/snapshot")),
        Exchange("getSnapshot", 304, .get("/v1/raft/snapshot", ["If-None-Match": "*"])),
        Exchange("listGossipMembers", 200, .get("/v1/gossip/members")),
        Exchange("watchEvents", 200, .get("/v1/events?duration=20ms")),
        Exchange(
            "watchEvents", 200,
            .get("/v1/events?duration=20ms", ["Accept": "application/x-ndjson"])),
        Exchange("watchEvents", 406, .get("/v1/events", ["Accept": "image/png, text/*;q=0"])),
    ]

    private static let slots: [Exchange] = [
        Exchange("listSlots", 200, .get("/v1/slots")),
        Exchange("listSlots", 200, .get("/v1/slots?state=unassigned")),
        Exchange("getSlot", 200, .get("/v1/slots/5061")),
        Exchange("getSlot", 200, .get("/v1/slots/16383")),
        Exchange("listSlotStatistics", 200, .get("/v1/slots/stats?page_size=2")),
        Exchange("getShardRDB", 200, .get("/v1/shards/\(shard)/rdb?slots=0-9")),
        Exchange("getShardRDB", 307, .get("/v1/shards/\(otherShard)/rdb")),
        Exchange("getShardRDB", 404, .get("/v1/shards/\(unknown)/rdb")),
        Exchange("getShardRDB", 409, .get("/v1/shards/\(shard)/rdb?slots=5461")),
        Exchange("listSlotKeys", 200, .get("/v1/slots/5061/keys?page_size=2")),
        Exchange("listSlotKeys", 504, .get("/v1/slots/5461/keys")),
        Exchange("listSlotStatistics", 404, .get("/v1/slots/stats?node_id=\(unknown)")),
        Exchange("listSlotKeys", 409, .get("/v1/slots/16383/keys")),
        Exchange("listKeys", 200, .get("/v1/keys?page_size=2&pattern=*&type=string")),
        Exchange("listKeys", 400, .get("/v1/keys?database=1")),
        Exchange("listDatabases", 200, .get("/v1/databases")),
        Exchange("getHotKeys", 400, .get("/v1/keys/hot?window=10ms&database=1")),
        Exchange("getHotKeys", 200, .get("/v1/keys/hot?window=10ms")),
        Exchange("getSlowCommands", 200, .get("/v1/slow_commands")),
        Exchange("getSlowCommands", 404, .get("/v1/slow_commands?node_id=\(unknown)")),
        Exchange("getKeySlot", 200, .get("/v1/keyslot?key=bar")),
        Exchange("getKeySlot", 200, .get("/v1/keyslot?key=%FF%00&database=0")),
        Exchange("getKeySlot", 400, .get("/v1/keyslot?key=bar&database=1")),
        Exchange(
            "assignSlots", 200,
            .put("/v1/slots/assignments", assignment(#"[{"start":16000,"end":16099}]"#))),
        Exchange(
            "assignSlots", 200,
            .put(
                "/v1/slots/assignments?dry_run=true", assignment(#"["16000-16099","16100",16101]"#))
        ),
        Exchange(
            "assignSlots", 404,
            .put("/v1/slots/assignments", assignment(#"["16000"]"#, shard: unknown))),
        Exchange(
            "assignSlots", 409, .put("/v1/slots/assignments", assignment(#"["5461-5470"]"#))),
        Exchange(
            "assignSlots", 412,
            .put("/v1/slots/assignments", assignment(#"["16000"]"#, epoch: 9))),
        Exchange(
            "assignSlots", 412,
            .put("/v1/slots/assignments", assignment(#"["16000"]"#), ["If-Match": "\"5\""])),
        Exchange(
            "unassignSlots", 200,
            .delete("/v1/slots/assignments?slots=5061&override=stops_writes")),
        Exchange("unassignSlots", 422, .delete("/v1/slots/assignments?slots=5061")),
        Exchange("unassignSlots", 400, .delete("/v1/slots/assignments?slots=5061&override=all")),
        Exchange(
            "unassignSlots", 200, .delete("/v1/slots/assignments?slots=5061,6000-6001&dry_run")),
        Exchange("unassignSlots", 400, .delete("/v1/slots/assignments")),
        Exchange("unassignSlots", 400, .delete("/v1/slots/assignments?slots=5-1")),
        Exchange("unassignSlots", 404, .delete("/v1/slots/assignments?shard_id=\(unknown)")),
        Exchange(
            "unassignSlots", 412,
            .delete("/v1/slots/assignments?slots=5061", ["If-Match": "\"5\""])),
    ]

    private static let nodes: [Exchange] = [
        Exchange(
            "setVoting", 200,
            .put("/v1/nodes/\(node)/voting", #"{"voting":"prefer"}"#)),
        Exchange(
            "setVoting", 200,
            .put("/v1/nodes/\(node)/voting?dry_run=true", #"{"voting":"never"}"#)),
        Exchange(
            "setVoting", 404,
            .put("/v1/nodes/\(unknown)/voting", #"{"voting":"auto"}"#)),
        Exchange(
            "setVoting", 422, .put("/v1/nodes/\(node)/voting", #"{"voting":"never"}"#)
        ) { cluster in
            for id in StubCluster.nodeIDs.dropFirst() { cluster.apply(.preferVoting(id, .never)) }
        },
        Exchange(
            "setVoting", 412,
            .put(
                "/v1/nodes/\(node)/voting", #"{"voting":"auto"}"#,
                ["If-Match": "\"3\""])),
        Exchange("setReplication", 200, .put("/v1/nodes/\(emptyNode)/replication", primary)),
        Exchange(
            "setReplication", 200,
            .put("/v1/nodes/\(emptyNode)/replication?dry_run=true", primary)
        ),
        Exchange("setReplication", 404, .put("/v1/nodes/\(unknown)/replication", primary)),
        Exchange(
            "setReplication", 412,
            .put("/v1/nodes/\(emptyNode)/replication", primary, ["If-Match": "\"3\""])
        ),
        Exchange("setReplication", 422, .put("/v1/nodes/\(servingNode)/replication", primary)),
        Exchange("transferLeadership", 200, .post("/v1/raft/transfer_leadership", "{}")),
        Exchange(
            "transferLeadership", 404,
            .post("/v1/raft/transfer_leadership", "{\"target_node_id\":\"\(unknown)\"}")
        ) {
            $0.follow { $0.refusal = .unknownNode(StubCluster.nodeIDs[3]) }
        },
        Exchange("transferLeadership", 422, .post("/v1/raft/transfer_leadership", "{}")) {
            $0.follow { $0.refusal = .blocked([]) }
        },
        Exchange("listNodes", 200, .get("/v1/nodes")),
        Exchange("getNode", 200, .get("/v1/nodes/\(node)")),
        Exchange("getNode", 304, .get("/v1/nodes/\(node)", ["If-None-Match": "*"])),
        Exchange("getNode", 404, .get("/v1/nodes/\(unknown)")),
        Exchange("getFeatureLevel", 200, .get("/v1/cluster/feature_level")),
        Exchange("setFeatureLevel", 200, .put("/v1/cluster/feature_level", raise)),
        Exchange("setFeatureLevel", 200, .put("/v1/cluster/feature_level?dry_run=true", raise)),
        Exchange("setFeatureLevel", 422, .put("/v1/cluster/feature_level", raise)) {
            $0.follow { $0.refusal = .blocked([]) }
        },
        Exchange("getConfig", 200, .get("/v1/cluster/config")),
        Exchange("getConfig", 304, .get("/v1/cluster/config", ["If-None-Match": "*"])),
        Exchange("setConfig", 200, .put("/v1/cluster/config", sync)),
        Exchange("setConfig", 412, .put("/v1/cluster/config", sync, ["If-Match": "\"3\""])),
        Exchange("setConfig", 422, .put("/v1/cluster/config", sync)) {
            $0.follow { $0.refusal = .needs(.highest) }
        },
        Exchange("updateConfig", 200, .patch("/v1/cluster/config", sync)),
        Exchange("updateConfig", 200, .patch("/v1/cluster/config?dry_run=true", sync)),
        Exchange("updateConfig", 422, .patch("/v1/cluster/config", sync)) {
            $0.follow { $0.refusal = .needs(.highest) }
        },
        Exchange(
            "updateConfig", 412,
            .patch("/v1/cluster/config", sync, ["If-Match": "\"3\""])
        ),
        Exchange("cancelJoin", 200, .delete("/v1/cluster/join")) { cluster in
            var state = ClusterState(id: StubCluster.initialState.id)
            let address = StubCluster.address(0)
            _ = state.apply(
                .found(founder: StubCluster.nodeIDs[0], address: address, at: .highest), at: 1)
            let target = ClusterID(high: 9, middle: 9, low: 9)
            _ = state.apply(.seal(ClusterSeal(target: target, contact: address, nonce: 1)), at: 2)
            cluster.publish { [state] _ in StubCluster.view(state) }
        },
        Exchange("cancelJoin", 404, .delete("/v1/cluster/join")) {
            $0.follow { $0.refusal = .notJoining }
        },
        Exchange("removeNode", 200, .delete("/v1/nodes/\(emptyNode)")),
        Exchange("removeNode", 200, .delete("/v1/nodes/\(node)?dry_run=true")),
        Exchange("removeNode", 404, .delete("/v1/nodes/\(unknown)")),
        Exchange("removeNode", 412, .delete("/v1/nodes/\(emptyNode)", ["If-Match": "\"3\""])),
        Exchange("removeNode", 422, .delete("/v1/nodes/\(node)")),
    ]

    private static let operations: [Exchange] = [
        Exchange("listOperations", 200, .get("/v1/operations?kind=join")) {
            add(.succeeded, to: $0)
        },
        Exchange("getOperation", 202, .get("/v1/operations/\(job)?wait=20ms")) {
            $0.follow { $0.holdsJobs = true }
            add(.running, to: $0)
        },
        Exchange("getOperation", 200, .get("/v1/operations/\(job)")) { cluster in
            add(.failed(.joinRefused(.overlap([StubCluster.range(0, 99)]))), to: cluster)
        },
        Exchange("getOperation", 304, .get("/v1/operations/\(job)", ["If-None-Match": "*"])) {
            add(.succeeded, to: $0)
        },
        Exchange("getOperation", 404, .get("/v1/operations/\(job)")),
        Exchange("cancelOperation", 200, cancellation) {
            $0.follow { $0.holdsJobs = true }
            add(.running, to: $0)
        },
        Exchange("cancelOperation", 409, cancellation) {
            add(.succeeded, to: $0)
        },
        Exchange("cancelOperation", 404, cancellation),
    ]

    private static let cancellation = Request(
        method: "POST", target: "/v1/operations/\(job)/cancel")

    private static let probes: [Exchange] = [
        Exchange("getLiveness", 200, .get("/livez")),
        Exchange("getReadiness", 200, .get("/readyz?verbose")),
        Exchange("getReadiness", 503, .get("/readyz")) { cluster in
            cluster.publish { $0.with { $0.leader = nil } }
        },
        Exchange("listFindings", 200, .get("/v1/cluster/findings")),
        Exchange("getScrapeTargets", 200, .get("/v1/discovery/prometheus")),
        Exchange("getIndex", 200, .get("/")),
        Exchange("getIndex", 200, .get("/", ["Accept": "text/html,*/*;q=0.8"])),
        Exchange("getIndex", 304, .get("/", ["Accept": "text/html", "If-None-Match": "*"])),
        Exchange("getConsoleFile", 200, .get("/console/icon.svg")),
        Exchange("getConsoleFile", 304, .get("/console/icon.svg", ["If-None-Match": "*"])),
        Exchange("getConsoleFile", 404, .get("/console/..%2Fopenapi.json")),
        Exchange("getDocs", 200, .get("/docs")),
        Exchange("getDocs", 304, .get("/docs", ["If-None-Match": "*"])),
        Exchange("getDocsFile", 200, .get("/docs/main.js")),
        Exchange("getDocsFile", 304, .get("/docs/main.js", ["If-None-Match": "*"])),
        Exchange("getDocsFile", 404, .get("/docs/..%2Fopenapi.json")),
        Exchange("getVersion", 200, .get("/version")),
        Exchange("getMetrics", 200, .get("/metrics")),
        Exchange("getOpenAPI", 200, .get("/openapi.json")),
        Exchange("getOpenAPI", 304, .get("/openapi.json", ["If-None-Match": "*"])),
    ]

    private static func add(_ status: Job.Status, to cluster: StubCluster) {
        let target = JoinTarget(host: "127.0.0.1", respPort: 7_005, busPort: 17_005)
        cluster.apply(
            .createJob(
                Job(
                    id: job, kind: .join(target), createdAt: StubCluster.created,
                    createdBy: "rest:127.0.0.1", idempotencyKey: "k")))
        if status.isEnded {
            cluster.apply(.endJob(job, status, at: StubCluster.created + 250))
        }
    }
}
