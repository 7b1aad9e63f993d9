import ClusterService
import EmberCluster

/// The replication of the stub's own shard: one replica is a little behind, and differs.
struct StubReplicas: ShardReplicas {
    var status: ReplicationStatus? {
        var status = ReplicationStatus(shard: StubCluster.shardIDs[0], offset: 1_000)
        status.historyID = String(repeating: "a", count: 40)
        status.replicas = [
            ReplicationStatus.Replica(
                node: StubCluster.nodeIDs[3], link: .connected, offset: 900, lagBytes: 100,
                lag: .milliseconds(3), silence: .milliseconds(40))
        ]
        // For when the node is a replica.
        status.primary = ReplicationStatus.Primary(
            node: StubCluster.nodeIDs[3], link: .connected, lagBytes: 0, lag: .milliseconds(3),
            silence: .milliseconds(40))
        return status
    }

    func position() async -> ReplicationPosition? {
        ReplicationPosition(historyID: String(repeating: "a", count: 40), offset: 1_000)
    }

    func wait(for count: Int, until deadline: Instant) async -> Int { min(count, 1) }

    func compare() async -> ReplicaComparison? {
        ReplicaComparison(
            offset: 1_000, keyCount: 3,
            replicas: [
                ReplicaComparison.Replica(
                    node: StubCluster.nodeIDs[3], keyCount: 2, different: [HashSlot(5)!],
                    failure: nil)
            ])
    }
}
