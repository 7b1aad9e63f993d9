import ClusterEngine
import EmberCluster

extension Exchanges {
    static let spec: [Exchange] = {
        let path = "/v1/cluster/spec"
        let plan = "/v1/cluster/plan"
        let body = #"{"shards":3,"replicas_per_shard":1,"modes":{"load":"off"}}"#
        let without: [(String, Int, Request)] = [
            ("setSpec", 200, .put(path, body)), ("setSpec", 200, .put(path + "?dry_run", body)),
            ("getSpec", 404, .get(path)), ("deleteSpec", 404, .delete(path)),
            ("getSpecPlan", 404, .get(plan)), ("applySpecPlan", 422, .post(plan, "")),
            ("updateNode", 200, .patch("/v1/nodes/\(node)", #"{"is_leaving":true}"#)),
            ("addNode", 404, .post("/v1/nodes", #"{"address":"h:1","replica_of":"h:2"}"#)),
            ("deletePause", 200, .delete("/v1/cluster/pauses/autopilot")),
        ]
        let with: [(String, Int, Request)] = [
            ("getSpec", 200, .get(path)), ("getSpec", 304, .get(path, ["If-None-Match": "*"])),
            ("updateSpec", 200, .patch(path, #"{"shards":null,"hold_ms":0}"#)),
            ("updateSpec", 200, .patch(path + "?dry_run", body)),
            ("deleteSpec", 200, .delete(path)), ("getSpecPlan", 200, .get(plan)),
            ("getSpecPlan", 202, .get(plan + "?wait=20ms")),
            ("applySpecPlan", 200, .post(plan + "?dry_run", "")),
        ]
        let running = Exchange("applySpecPlan", 202, .post(plan, "")) { cluster in
            specify(cluster)
            cluster.follow { $0.holdsJobs = true }
        }
        return without.map { Exchange($0, $1, $2) { allowSpec($0) } }
            + with.map { Exchange($0, $1, $2) { specify($0) } } + [running]
    }()

    /// All nodes are alive, all slots are served, and the last node is a spare.
    static func allowSpec(_ cluster: StubCluster) {
        cluster.publish { $0.reviving(StubCluster.nodeIDs[2]).reviving(StubCluster.nodeIDs[3]) }
        cluster.apply(.assignSlots([StubCluster.assignment(2, 16_000, 16_383)]))
    }

    /// Each of the three shards lacks its replica.
    static func specify(_ cluster: StubCluster) {
        allowSpec(cluster)
        cluster.apply(.automate(.specify(ClusterSpec(shardCount: 3, replicasPerShard: 1))))
    }
}
