package import EmberCluster

/// Whether a node is a full member of a cluster, and so can answer questions about it. Any other
/// node refuses such questions, because it would return empty lists where the true answer is "I do
/// not know".
package enum Membership: Hashable, Sendable {
    case member
    /// It has `--founders`, and has not joined their cluster yet.
    case forming
    /// It is on its way into a cluster, or has not applied its admission yet.
    case joining
    /// It was removed or reset, and has got neither peers nor slots since.
    case removed

    /// The error with which the node answers questions about the cluster; nil for a member.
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
    /// This node's membership. After a restart it is derived from the state on disk.
    package var membership: Membership {
        let known = remembered ?? state
        if condition.awaitsCluster { return .forming }
        if known.nodes[selfID] == nil || known.seal != nil { return .joining }
        let isAlone = known.nodes.count == 1 && known.slots.assignedCount == 0
        return condition.hasLeft && isAlone ? .removed : .member
    }

    /// Why this node cannot say which keys its cluster has; nil if it can.
    ///
    /// A node that knows no assigned slot refuses too. It may be a member that has lost its disk,
    /// which it cannot distinguish from being new.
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
