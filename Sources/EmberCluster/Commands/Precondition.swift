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
        /// One shard's record: ``Shard/revision``.
        case shard(ShardID)
        /// One job's record: ``Job/revision``.
        case job(JobID)
        /// One user's record: ``User/revision``. It is 0 for a user that is not in the log.
        case user(String)
        /// One token's record: ``Token/revision``. It is 0 for a token that does not exist.
        case token(String)
        /// One library's record: ``FunctionLibrary/revision``. It is 0 for one that does not exist.
        case library(String)
        /// The spec: ``AutomationState/specRevision``. It is 0 for a cluster without one.
        case spec

        /// Whether ``ClusterState/revision`` moves with each change of the subject.
        package var isInTopology: Bool {
            switch self {
            case .topology, .node, .shard: true
            case .job, .user, .token, .library, .spec: false
            }
        }
    }

    /// The cluster that the revisions belong to. Revisions of another cluster never match.
    public let cluster: ClusterID
    /// The object whose revision the caller has read.
    public let subject: Subject
    /// The condition holds if any of these revisions is current.
    public let revisions: [Revision]

    /// The maximum number of ``revisions`` that one request may list in its `If-Match` header.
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
        do { actual = try revision(of: condition.subject) } catch { return error }
        if condition.cluster == id, condition.revisions.contains(actual) { return nil }
        return .preconditionFailed(expected: condition.revisions.last ?? 0, actual: actual)
    }

    /// The index of the last entry that changed the subject.
    ///
    /// - Throws: The error for an unknown node, shard or job.
    public func revision(of subject: Precondition.Subject) throws(ClusterError) -> Revision {
        switch subject {
        case .topology: return revision
        case .node(let id):
            guard let node = nodes[id] else { throw .unknownNode(id) }
            return node.revision
        case .shard(let id):
            guard let shard = shards[id] else { throw .unknownShard(id) }
            return shard.revision
        case .job(let id):
            guard let job = operation(id) else { throw .unknownJob(id.description) }
            return job.revision
        case .user(let name): return access.users[name]?.revision ?? 0
        case .token(let name): return access.tokens[name]?.revision ?? 0
        case .library(let name): return functions.libraries[name]?.revision ?? 0
        case .spec: return automation.spec == nil ? 0 : automation.specRevision
        }
    }
}

extension ClusterCommand {
    /// Adds the condition to the command; nil adds none.
    public func expecting(_ condition: Precondition?) -> ClusterCommand {
        condition.map { .guarded($0, self) } ?? self
    }
}
