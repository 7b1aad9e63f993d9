import ClusterEngine
import ClusterService
import EmberCluster

extension Exchanges {
    static let shardRecoveries: [Exchange] = {
        let start = "startShardRecovery"
        let path = "/v1/shard_recoveries"
        let body = #"{"shard_ids":["\#(StubCluster.shardIDs[2])"],"source":"empty"}"#
        let archived = #"{"shard_ids":["\#(StubCluster.shardIDs[2])"]}"#
        let reads = readsOfJob("ShardRecovery", path, list: "listShardRecoveries") { cluster in
            let state = cluster.published.view.state
            var part = ShardRecoveryRequest.Part(of: StubCluster.shardIDs[2], after: 6, at: 0)
            part.nodes = state.members(of: part.shard)
            part.slots = state.lostSlots(of: part.shard)
            part.receivers = [.init(StubCluster.shardIDs[1], of: part.slots)]
            Self.start(.shardRecovery(ShardRecoveryRequest([part], from: .archive)), cluster)
        }
        return reads + [
            Exchange(start, 202, .post(path, body), setUp: loseThirdShard),
            Exchange(start, 200, .post(path + "?dry_run=true", body), setUp: loseThirdShard),
            Exchange(start, 404, .post(path, #"{"shard_ids":["\#(unknown)"]}"#)),
            Exchange(start, 409, .post(path, body)) {
                loseThirdShard($0)
                $0.follow { $0.refusal = .conflictingJob(job) }
            },
            Exchange(start, 422, .post(path, body)),
            Exchange(start, 412, .post(path, body, ["If-Match": "\"3\""]), setUp: loseThirdShard),
            Exchange(start, 422, .post(path, archived), setUp: loseThirdShard),
            Exchange("listShardRecoveries", 404, .get(path + "?shard_id=eeee")),
        ]
    }()

    @Sendable static func loseThirdShard(_ cluster: StubCluster) {
        cluster.follow { $0.holdsJobs = true }
        cluster.publish { $0.losing(StubCluster.nodeIDs[2]) }
    }
}
