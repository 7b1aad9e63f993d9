package import EmberCluster
package import GossipProtocol

/// One change that this node has seen.
package struct ClusterEvent: Hashable, Sendable {
    package enum Change: Hashable, Sendable {
        /// The node is in another cluster now. What it knew of the old one no longer counts, and
        /// the nodes and slots of the new one are not listed.
        case clusterChanged(from: ClusterID, to: ClusterID)
        case nodeAdded(NodeID, at: NodeAddress)
        case nodeRemoved(NodeID, at: NodeAddress)
        case addressChanged(NodeID, from: NodeAddress, to: NodeAddress)
        /// The node belongs to another shard.
        case shardChanged(NodeID, from: ShardID, to: ShardID)
        case primaryChanged(ShardID, from: NodeID, to: NodeID)
        /// Nil stands for "no owner".
        case slotsChanged(SlotSet, from: ShardID?, to: ShardID?)
        /// As far as this node knows; nil while no leader is known.
        case leaderChanged(from: NodeID?, to: NodeID?)
        /// As this node observes it.
        case healthChanged(NodeID, from: MemberHealth, to: MemberHealth)
        /// Nil stands for a job that has just been created.
        case jobChanged(JobID, from: Job.Status?, to: Job.Status)
        case jobProgressed(JobID, from: String, to: String)
    }

    /// Events of one process are numbered from 1.
    package let number: UInt64
    /// Milliseconds since 1970.
    package let time: Int64
    /// The topology that showed the change.
    package let revision: Revision
    package let change: Change
}
