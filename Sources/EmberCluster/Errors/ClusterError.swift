/// Everything that can go wrong in the service layer, free of any transport.
///
/// Each adapter owns one exhaustive table from this enum to its own protocol: HTTP status and
/// problem code, or a RESP error line.
public enum ClusterError: Error, Hashable, Sendable {
    /// The caller's input is wrong; `pointer` is where (a JSON pointer or an argument name).
    case invalidArgument(pointer: String, message: String)
    /// No member has this id.
    case unknownNode(NodeID)
    /// No shard has this id.
    case unknownShard(ShardID)
    /// No job has this id. It may have ended long ago; see ``ClusterState/endedJobLimit``.
    case unknownJob(String)
    /// The slot already has an owner.
    case slotBusy(HashSlot, owner: ShardID)
    /// The slot has no owner, so it cannot be served or moved.
    case slotUnassigned(HashSlot)
    /// The slot was just taken from `shard`, which may still serve it. Goes away within a lease.
    case slotQuarantined(HashSlot, shard: ShardID)
    /// Safety checks refuse the change. Each blocker says why, and how to lift it.
    case blocked([Blocker])
    /// The object has changed since the caller read it: its revision is `actual`, not `expected`.
    case preconditionFailed(expected: Revision, actual: Revision)
    /// The shard's primary is not the one that the caller expected. The value is the actual
    /// primary.
    case otherPrimary(NodeID)
    /// The idempotency key was already used for a different request.
    case idempotencyKeyReused(String)
    /// This running job needs the same slots, shard or nodes. Wait for it, or cancel it.
    case conflictingJob(JobID)
    /// The cluster was already formed by this operation, with a different list of nodes or options.
    case alreadyFormed(JobID)
    /// The operation has ended, so it cannot be cancelled.
    case jobEnded(JobID)
    /// A join was refused, either by the cluster or by the joining node.
    case joinRefused(JoinRefusal)
    /// This node is on its way into another cluster and takes no changes.
    case joining(target: ClusterID)
    /// This node is not joining another cluster, so there is nothing to cancel.
    case notJoining
    /// No answer from an address that the caller named. The text is only shown. An import or an
    /// export appends the cause to it, because the stored form has no field for that.
    case unreachable(address: String)
    /// A stream to the bus address could not be opened, for this reason.
    case notReached(bus: String, ReachFailure)
    /// No leader is known, so nothing can be decided now.
    case noLeader
    /// The change was proposed, but its outcome was not known in time. It may have been applied.
    case outcomeUnknown
    /// Too many changes are waiting to be committed.
    case overloaded
    /// The node is starting or stopping.
    case notReady(String)
    /// A command that this version refuses, with what to do instead.
    case unsupported(String)
    /// The caller's credentials have been revoked, or have expired.
    case unauthenticated
    /// The caller lacks this role.
    case forbidden(needs: AccessRole)
    /// No user has this name.
    case unknownUser(String)
    /// A token with this name exists, with another user, role or expiry.
    case tokenExists(String)
    /// No function library has this name.
    case unknownLibrary(String)
    /// A function library with this name exists, and is not to be replaced.
    case libraryExists(String)
    /// Another library has a function with this name.
    case functionExists(String)
    /// Our own mistake; the message is for the log and the bug report.
    case `internal`(String)

    /// The refusal of any change while the leader's disk is full, because the leader must store
    /// every log entry. Only the message distinguishes this error from other ``notReady(_:)``
    /// errors.
    package static let leaderDiskFull = ClusterError.notReady("the disk of the leader is full")

    /// Whether the same request may succeed later, unchanged.
    public var isRetryable: Bool {
        switch self {
        case .joinRefused(let refusal): refusal == .leaderless
        case .otherPrimary: false
        case .unknownLibrary, .libraryExists, .functionExists: false
        case .slotQuarantined, .joining, .unreachable, .notReached, .noLeader, .outcomeUnknown,
            .overloaded,
            .notReady:
            true
        case .invalidArgument, .unknownNode, .unknownShard, .unknownJob, .slotBusy,
            .slotUnassigned, .blocked, .preconditionFailed, .idempotencyKeyReused,
            .conflictingJob, .alreadyFormed, .jobEnded, .notJoining, .unsupported, .internal,
            .unauthenticated, .forbidden, .unknownUser, .tokenExists:
            false
        }
    }
}

/// One reason why a safety check refuses a change.
public struct Blocker: Hashable, Sendable {
    /// The kind of blocker. The raw value is its name in the REST API.
    public enum Code: String, Hashable, Sendable, CaseIterable {
        /// The node still serves slots as primary.
        case servesSlots = "serves_slots"
        /// The node's shard has replicas that would be left without a primary.
        case hasReplicas = "has_replicas"
        /// Removing the node would leave no node.
        case lastNode = "last_node"
        /// The node holds keys.
        case holdsKeys = "holds_keys"
        /// The node's binary does not know a feature level, or the node does not answer.
        case olderRelease = "older_release"
        /// The primary does not answer, so it cannot hand its shard over.
        case primaryUnreachable = "primary_unreachable"
        /// No replica can become the primary.
        case noCandidate = "no_candidate"
        /// Keys do not fit into the memory that a node may use.
        case noMemory = "no_memory"
        /// The node has no cluster secret, which is required before users can be defined.
        case noClusterSecret = "no_cluster_secret"
        /// The cluster has reached its limit of users or tokens, or has too few databases.
        case limitReached = "limit_reached"
        /// A token would have a higher role than its user.
        case roleTooHigh = "role_too_high"
        /// Restoring the backup's users would take the `admin` role from the client that asks for
        /// the restore, or a user would lose its last password.
        case locksOut = "locks_out"
        /// Slots that take writes now would refuse them.
        case stopsWrites = "stops_writes"
        /// Keys would be lost for good.
        case losesKeys = "loses_keys"
        /// The change contradicts a count in the spec, so the autopilot would undo it. This code
        /// never enters the log.
        case contradictsSpec = "contradicts_spec"
        /// While the nodes of a maintenance are down, slots would not be served at all.
        case stopsServing = "stops_serving"
        /// An object of the archive is missing or damaged, or needs another key.
        case damagedArchive = "damaged_archive"
        /// A node cannot use the location of the archive. It never enters the log.
        case archiveUnavailable = "archive_unavailable"
        /// A restore point with this name already exists. It never enters the log.
        case nameTaken = "name_taken"
        /// An operation has closed the slots to clients.
        case slotsClosed = "slots_closed"
        /// The cluster has a quorum or a leader, so it needs no recovery. It never enters the log.
        case hasQuorum = "has_quorum"
        /// A node that is named as lost is running. It never enters the log.
        case nodeRunning = "node_running"
        /// A node does not answer, and is not named as lost. It never enters the log.
        case nodeNotNamed = "node_not_named"

        /// The codes that a client can override to make a change in spite of its risk.
        public static let overrides: [Code] = [.stopsWrites, .losesKeys, .noMemory, .stopsServing]
    }

    /// The machine-readable kind of the blocker. It does not change between releases.
    public let code: Code
    /// The object that blocks the change, as `node:<id>` or `shard:<id>`.
    public let subject: String
    /// For people: what is in the way, and often the request that removes it.
    public let message: String
    /// Whether the client can override the blocker by naming its code. Such a blocker is never
    /// stored in the log.
    public let isOverridable: Bool

    /// Creates an entry for ``ClusterError/blocked(_:)``.
    public init(code: Code, subject: String, message: String, isOverridable: Bool = false) {
        self.isOverridable = isOverridable
        self.code = code
        self.subject = subject
        self.message = message
    }
}
