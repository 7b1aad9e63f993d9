/// An admin states that some nodes are stopped, so that the others go on without a quorum (see
/// "Recovering a lost quorum is a request" in ClusterEngine/DESIGN.md).
///
/// No log entry creates this job, because there is no leader. It is written into the snapshot from
/// which the survivors restart Raft, and ends when the surviving shards have chosen their
/// primaries.
public struct QuorumRecoveryRequest: Hashable, Sendable {
    /// The lost nodes, in ascending order and without duplicates. They stay members, so that they
    /// can return.
    public let lostNodes: [NodeID]

    /// Creates the request for ``Job/Kind/quorumRecovery(_:)``. The order does not matter.
    public init(lostNodes: some Sequence<NodeID>) { self.lostNodes = Set(lostNodes).sorted() }
}

extension QuorumRecoveryRequest: JobRequest {
    package var level: FeatureLevel { .seventh }
    package var requiredRole: AccessRole { .admin }

    package var auditFields: AuditFields {
        [("lost_node_ids", lostNodes.map(\.short).joined(separator: ","))]
    }
}
