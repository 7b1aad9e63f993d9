/// The revision that a change is based on (`If-Match` of a request). The change is made only if the
/// revision is still current when the entry is applied. So only one of two changes with the same
/// condition succeeds.
public struct Precondition: Hashable, Sendable {
    /// The object that the revision belongs to.
    public enum Subject: Hashable, Sendable {
        /// Nodes, shards and slots together: ``ClusterState/revision``.
        case topology
        /// One member's record: ``ClusterNode/revision``.
        case node(NodeID)
    }

    /// Revisions of another cluster never match.
    public let cluster: ClusterID
    /// What the caller has read.
    public let subject: Subject
    /// The condition holds if any of these revisions is current.
    public let revisions: [Revision]

    /// Maximum number of entity tags in one request.
    public static let revisionLimit = 64

    /// Creates a condition for ``ClusterCommand/expecting(_:)``. Without revisions it never holds.
    public init(cluster: ClusterID, subject: Subject, revisions: [Revision]) {
        self.cluster = cluster
        self.subject = subject
        self.revisions = revisions
    }
}

extension ClusterState {
    /// Why the condition does not hold; nil when it does.
    public func refusal(of condition: Precondition) -> ClusterError? {
        let actual: Revision
        switch condition.subject {
        case .topology: actual = revision
        case .node(let id):
            guard let node = nodes[id] else { return .unknownNode(id) }
            actual = node.revision
        }
        if condition.cluster == id, condition.revisions.contains(actual) { return nil }
        return .preconditionFailed(expected: condition.revisions.last ?? 0, actual: actual)
    }
}

extension ClusterCommand {
    /// Adds the condition to the command; nil adds none.
    public func expecting(_ condition: Precondition?) -> ClusterCommand {
        condition.map { .guarded($0, self) } ?? self
    }
}
