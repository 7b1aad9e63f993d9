package import EmberCluster

/// Whether a node speaks for a cluster. One that does not is a cluster of its own, or shows a state
/// that is incomplete. Its lists would be empty, where the truth is "I do not know".
package enum Membership: Hashable, Sendable {
    case member
    /// It has `--founders`, and has not joined their cluster yet.
    case forming
    /// It is on its way into a cluster, or has not applied its admission yet.
    case joining
    /// It was removed or reset, and has got neither peers nor slots since.
    case removed

    /// The answer to a question about the cluster; nil for a member.
    package var refusal: ClusterError? {
        switch self {
        case .member: nil
        case .forming: .notReady("the node is waiting for its --founders to form the cluster")
        case .joining:
            .notReady("the node is joining a cluster and has not received the cluster state yet")
        case .removed:
            .notReady(
                """
                the node was removed from its cluster, or reset; connect to a member, or add this \
                node to a cluster again
                """)
        }
    }
}

extension ClusterView {
    /// After a restart it follows the state on the disk.
    package var membership: Membership {
        let known = remembered ?? state
        if condition.awaitsCluster { return .forming }
        if known.nodes[selfID] == nil || known.seal != nil { return .joining }
        let isAlone = known.nodes.count == 1 && known.slots.assignedCount == 0
        return condition.hasLeft && isAlone ? .removed : .member
    }

    /// Why this node cannot say which keys its cluster has; nil if it can.
    ///
    /// A node that has lost its disk cannot tell itself from a new one. Neither knows of any slot.
    package var refusalOfKeys: ClusterError? {
        if let refusal = membership.refusal { return refusal }
        guard (remembered ?? state).slots.assignedCount == 0 else { return nil }
        return .notReady(
            """
            no slots are assigned in this node's cluster; bootstrap the cluster, or connect to \
            another node
            """)
    }
}
