package import EmberCluster
package import RaftConsensus

/// The identity of this node, as its data directory remembers it.
package struct NodeIdentity: Hashable, Sendable {
    package let node: NodeID
    package let cluster: ClusterID
    /// Its member id in the cluster's Raft group; the founder's is 1.
    package let raftID: RaftID
    /// The number of clusters that this node has been in. It names the directory of the log, so
    /// that moving to another cluster is one atomic change of this record.
    package let generation: UInt64
    /// The address of a node that was a member when this node joined. This node asks there while
    /// its own log lists no members.
    package let contact: NodeAddress?

    package init(
        node: NodeID, cluster: ClusterID, raftID: RaftID, generation: UInt64,
        contact: NodeAddress? = nil
    ) {
        self.node = node
        self.cluster = cluster
        self.raftID = raftID
        self.generation = generation
        self.contact = contact
    }

    /// Returns the identity of a node that founds a new cluster, with itself as the only member.
    package static func founder(
        _ node: NodeID, generation: UInt64 = 1, using generator: inout some RandomNumberGenerator
    ) -> NodeIdentity {
        NodeIdentity(
            node: node, cluster: .random(using: &generator),
            raftID: RaftID(ClusterState.founderRaftID), generation: generation)
    }

    /// Whether this node founded its cluster and still has the founder's Raft id. A node that is
    /// readmitted gets a new id.
    package var isFounder: Bool { raftID.rawValue == ClusterState.founderRaftID }

    /// The starting point of a log that has no snapshot. A founder starts as the only voter. A
    /// joiner starts with no members, and learns them from the leader's entries.
    package var origin: SnapshotPoint {
        guard isFounder else { return .origin }
        return SnapshotPoint(
            index: .zero, term: .zero, configuration: RaftConfiguration(voters: [raftID]))
    }
}
