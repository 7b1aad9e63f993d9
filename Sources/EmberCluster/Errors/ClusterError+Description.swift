extension ClusterError: CustomStringConvertible {
    /// The error as a clause, for logs, and for adapters that have no message of their own.
    public var description: String {
        switch self {
        case .invalidArgument(let pointer, let message):
            pointer.isEmpty ? message : "\(pointer): \(message)"
        case .unknownNode(let id): "there is no node \(id)"
        case .unknownShard(let id): "there is no shard \(id)"
        case .unknownJob(let id): "there is no operation \(id); ended ones are kept for a while"
        case .slotBusy(let slot, let owner): "slot \(slot) belongs to shard \(owner)"
        case .slotUnassigned(let slot): "slot \(slot) has no owner; assign it first"
        case .slotQuarantined(let slot, let shard):
            "slot \(slot) was just taken from shard \(shard), which may still serve it"
        case .blocked(let blockers): blockers.map(\.message).joined(separator: "; ")
        // Only `If-Match: *` fails with equal revisions.
        case .preconditionFailed(expected: 0, actual: 0):
            "it does not exist, and If-Match: * asks that it does; to create it, leave that out"
        case .preconditionFailed(let expected, let actual):
            "it was expected to be at \(expected) and is at \(actual); read it again"
        case .otherPrimary(let id): "the shard's primary is node \(id), not the expected one"
        case .idempotencyKeyReused(let key):
            "the key '\(key)' was used before with another request"
        case .conflictingJob(let id): "operation \(id) is under way; wait for it, or cancel it"
        case .alreadyFormed(let id):
            "operation \(id) has formed this cluster from another manifest"
        case .jobEnded(let id): "operation \(id) has ended"
        case .joinRefused(let refusal): "the join is refused: \(refusal)"
        case .joining(let target): "this node is on its way into cluster \(target)"
        case .notJoining: "this node is not on its way into another cluster"
        case .unreachable(let address): "there is no answer from \(address)"
        case .notReached(let bus, let failure):
            "the node cannot be reached: \(failure.explanation(of: bus))"
        case .noLeader: "no leader is known here, so nothing can be decided now"
        case .outcomeUnknown:
            "the change was handed in, but not confirmed in time; it may still take effect"
        case .overloaded: "more changes are under way than the log takes"
        case .notReady(let reason): "not ready: \(reason)"
        case .unsupported(let message): message
        case .unauthenticated: "the credentials have been revoked, or have expired"
        case .forbidden(let role): "this needs the role \(role.name)"
        case .unknownUser(let name): "there is no user '\(name)'"
        case .tokenExists(let name):
            "there is another token with the name '\(name)'; delete it, or choose another name"
        case .unknownLibrary(let name): "there is no library '\(name)'"
        case .libraryExists(let name): "there is another library with the name '\(name)'"
        case .functionExists(let name): "another library has a function with the name '\(name)'"
        case .internal(let message): "internal error: \(message)"
        }
    }
}
