package import EmberCluster

/// The role of a node in the API and in the metrics.
///
/// In the log and for Redis clients, a spare is the primary of an empty shard of its own.
package enum MemberRole: String, CaseIterable, Sendable {
    case primary, replica, spare

    package init(of node: NodeID, in state: ClusterState) {
        if state.role(of: node) == .primary {
            self = state.isSpare(node) ? .spare : .primary
        } else {
            self = .replica
        }
    }
}
