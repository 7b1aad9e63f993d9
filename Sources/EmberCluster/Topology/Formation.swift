// What the log stores when nodes form a cluster without an operator (see "Forming by itself" in
// ClusterEngine/DESIGN.md). `ClusterEngine+Forming` describes the protocol.

/// One attempt of a coordinator to found a cluster. Attempts are ordered like ballots in Paxos.
public struct FoundingAttempt: Hashable, Comparable, Sendable {
    /// The number of the attempt. It is higher than every round that the coordinator has heard of.
    public let round: UInt64
    /// The id of the coordinator's single-node cluster, which the other initial nodes are to join.
    public let cluster: ClusterID

    /// Creates an attempt without validating it.
    public init(round: UInt64, cluster: ClusterID) {
        self.round = round
        self.cluster = cluster
    }

    /// Orders by round, then by cluster.
    public static func < (left: FoundingAttempt, right: FoundingAttempt) -> Bool {
        (left.round, left.cluster) < (right.round, right.cluster)
    }
}

/// A new, empty node that joins without an operator. The record lasts from its first request until
/// it has its role.
public struct Newcomer: Identifiable, Hashable, Sendable {
    /// The node's id. The node may not be a member yet.
    public let id: NodeID
    /// The address that it announces.
    public let address: NodeAddress
    /// The wanted number of replicas per shard. The node becomes a replica of a shard that has
    /// fewer than this.
    public let replicasPerShard: Int
    /// The dead members that had its address, oldest first; at most ``predecessorLimit``.
    public var predecessors: [NodeID]

    /// The maximum number of ``predecessors``. A node has several predecessors only if it loses its
    /// disk again before it has its role.
    public static let predecessorLimit = 16
    /// The maximum number of newcomers at a time. Beyond this number, those that have not joined
    /// are forgotten.
    public static let countLimit = 1_024

    /// Creates a newcomer without validating it.
    public init(
        id: NodeID, address: NodeAddress, replicasPerShard: Int, predecessors: [NodeID] = []
    ) {
        self.id = id
        self.address = address
        self.replicasPerShard = replicasPerShard
        self.predecessors = predecessors
    }
}

/// An entry of the log by which nodes form or join their cluster without an operator.
public enum FormationStep: Hashable, Sendable {
    /// Records this node's promise to take part in no earlier attempt to form the cluster, like a
    /// promise in Paxos.
    case promise(FoundingAttempt)
    /// Records that all initial nodes have promised to follow this node's attempt, so they may now
    /// join its cluster.
    case decide(FoundingAttempt)
    /// Makes one shard of each group, whose first node is the primary, and assigns all slots.
    case layOut([[NodeID]])
    /// Makes one shard of these nodes, of which the first is the primary, gives it all slots, and
    /// chooses ``KeyspaceKind/databases``. A bootstrap does that too. Refused if the cluster has
    /// ever had slots.
    case layOutDatabases([NodeID])
    /// Allows the node to join, and to take over its address from dead members that had it.
    case enroll(Newcomer)
    /// Records that a node which joined by itself has got its role, which ends its join.
    case finish(NodeID)

    /// The maximum number of founders. Each one polls all others until the cluster is formed.
    public static let founderLimit = 128
}

/// Holds the decisions of ``FormationStep``s.
package struct Formation: Hashable, Sendable {
    package var promise: FoundingAttempt?
    /// The last attempt that was decided; nil until the first decision. A later promise does not
    /// clear it, because founders may already be joining.
    package var decision: FoundingAttempt?
    package var isLaidOut = false
    package var newcomers = OrderedTable<Newcomer>()
    /// Whether all members read ``ClusterCommand/batch(_:)`` and ``NodeProfile``. Earlier builds of
    /// level 8 do not, and never set this, so their clusters can be upgraded one by one.
    package var sharesEntries = false

    package init() {}
}
