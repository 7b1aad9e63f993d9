extension ClusterError: CustomStringConvertible {
    /// The error as a clause, for logs, and for adapters that have no message of their own.
    public var description: String {
        switch self {
        case .invalidArgument(let pointer, let message):
            pointer.isEmpty ? message : "\(pointer): \(message)"
        case .unknownNode(let id): "there is no node \(id)"
        case .unknownShard(let id): "there is no shard \(id)"
        case .unknownJob(let id):
            "there is no operation \(id); finished operations are kept only for a limited time"
        case .slotBusy(let slot, let owner): "slot \(slot) belongs to shard \(owner)"
        case .slotUnassigned(let slot): "slot \(slot) has no owner; assign it first"
        case .slotQuarantined(let slot, let shard):
            """
            slot \(slot) was just removed from shard \(shard), which may still be serving it; try \
            again shortly
            """
        case .blocked(let blockers): blockers.abridged(\.message).joined(separator: "; ")
        // Both revisions are 0 only when `If-Match: *` was sent for an object that does not exist.
        case .preconditionFailed(expected: 0, actual: 0):
            "the resource does not exist; to create it, omit the header If-Match: *"
        case .preconditionFailed(let expected, let actual):
            "the resource is at revision \(actual), not \(expected); fetch it again and retry"
        case .otherPrimary(let id):
            """
            the shard's primary is now node \(id), not the node that the request expected; check \
            the shard before you retry
            """
        case .idempotencyKeyReused(let key):
            "the idempotency key '\(key)' was already used for a different request"
        case .conflictingJob(let id):
            "operation \(id) is in progress; wait for it to finish, or cancel it"
        case .alreadyFormed(let id):
            "this cluster was already bootstrapped with different parameters, by operation \(id)"
        case .jobEnded(let id): "operation \(id) has already ended"
        case .joinRefused(let refusal): "the node cannot join: \(refusal)"
        case .joining(let target): "this node is joining cluster \(target)"
        case .notJoining:
            "there is no join to cancel, because this node is not joining another cluster"
        case .unreachable(let address): "no response from \(address)"
        case .notReached(let bus, let failure):
            "the node cannot be reached: \(failure.explanation(of: bus))"
        case .noLeader:
            """
            this node knows of no cluster leader, so it cannot accept changes; check that a \
            majority of the voters is reachable
            """
        case .outcomeUnknown:
            "the change was submitted but not confirmed in time; it may still take effect"
        case .overloaded: "too many cluster changes are in progress; try again later"
        case .notReady(let reason): "not ready: \(reason)"
        case .unsupported(let message): message
        case .unauthenticated: "the credentials have been revoked, or have expired"
        case .forbidden(let role): "this request requires the role \(role.name)"
        case .unknownUser(let name): "there is no user '\(name)'"
        case .tokenExists(let name):
            "a token named '\(name)' already exists; delete it, or choose another name"
        case .unknownLibrary(let name): "there is no library '\(name)'"
        case .libraryExists(let name): "a library named '\(name)' already exists"
        case .functionExists(let name):
            "a function named '\(name)' already exists in another library"
        case .internal(let message): "internal error: \(message)"
        }
    }
}
