package import EmberCluster

/// The role of a node in the API and in the metrics.
///
/// In the log and for Redis clients, a spare is the primary of an empty shard of its own.
package enum MemberRole: String, CaseIterable, Sendable {
    case primary, replica, spare

    /// - Parameter spares: Those of the state. A list gets them once for all its rows.
    package init(of node: NodeID, in state: ClusterState, spares: Set<NodeID>) {
        if state.role(of: node) == .primary {
            self = spares.contains(node) ? .spare : .primary
        } else {
            self = .replica
        }
    }
}
