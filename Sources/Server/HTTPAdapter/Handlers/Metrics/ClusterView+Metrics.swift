// If every node exported every shard, the series would grow with the square of the cluster.

import ClusterEngine
import EmberCluster

extension ClusterView {
    /// Whether this node is in the Raft group, whose size is bounded. Its members export all
    /// shards, so that alerts still see a shard when all of its nodes and the leader are dead.
    var exportsAllShards: Bool { raft.role != .observer }

    /// Whether this node has series about the shard, its members and its migrations.
    func exports(_ shard: ShardID) -> Bool {
        exportsAllShards || state.nodes[selfID]?.shard == shard
    }

    var exportedShards: [Shard] { state.shards.filter { exports($0.id) } }
}
