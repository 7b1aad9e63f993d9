package import EmberCluster

/// From what goes wrong in the service layer to the error line of a RESP reply.
///
/// Redis' own text where Redis knows the case, since tools compare them; elsewhere a sentence that
/// says what to do. The first word is a code: `TRYAGAIN` when the same command may succeed soon,
/// `CLUSTERDOWN` while nothing can be decided, else `ERR`.
package enum RESPErrorTable {
    /// The line without its leading `-` and its line end.
    package static func line(for error: ClusterError, in keyspace: KeyspaceKind = .slots) -> String
    {
        switch error {
        case .invalidArgument(_, let message): "ERR \(message)"
        case .unknownNode(let id): "ERR Unknown node \(id)"
        case .unknownShard(let id): "ERR Unknown shard \(id)"
        case .unknownJob(let id): "ERR Unknown operation \(id)"
        case .slotBusy(let slot, _): "ERR Slot \(slot) is already busy"
        case .slotUnassigned(let slot): "ERR Slot \(slot) is already unassigned"
        case .slotQuarantined(let slot, let shard):
            """
            TRYAGAIN Slot \(slot) was just unassigned from shard \(shard), which may still serve \
            it; try again in a few seconds
            """
        case .blocked(let blockers): line(for: blockers)
        case .preconditionFailed(let expected, let actual):
            """
            ERR The cluster configuration was changed by another request (revision \(actual), \
            expected \(expected)); try again
            """
        case .idempotencyKeyReused(let key):
            """
            ERR The idempotency key '\(key)' was already used for a different request; use a new \
            key
            """
        case .conflictingJob(let id):
            "ERR Operation \(id) conflicts with this change; retry when it has finished"
        case .alreadyFormed(let id):
            """
            ERR Operation \(id) already formed this cluster with a different list of nodes or slots
            """
        case .otherPrimary(let id):
            "ERR The master of the shard is now node \(id); check CLUSTER NODES before you retry"
        case .jobEnded(let id): "ERR Operation \(id) has already ended"
        case .notJoining: "ERR This node is not joining another cluster"
        case .notReached(let bus, let failure):
            "ERR The node cannot be reached: \(failure.explanation(of: bus))"
        case .joinRefused(let refusal): "ERR \(text(of: refusal))"
        case .joining(let target):
            "TRYAGAIN This node is joining cluster \(target); try again when it has joined"
        case .unreachable(let address):
            """
            ERR No response from \(address); check that a node is running there, and that both \
            nodes can reach each other's cluster bus port
            """
        case .noLeader:
            (keyspace == .slots ? "CLUSTERDOWN" : "TRYAGAIN")
                + """
                 No leader is known, so the cluster cannot be changed; try again when a quorum \
                of the voters is up
                """
        case .outcomeUnknown:
            """
            ERR Timed out waiting for the cluster configuration change, which may or may not have \
            been applied; check CLUSTER NODES before you retry
            """
        case .overloaded:
            "TRYAGAIN Too many cluster configuration changes are in progress; try again"
        case .notReady(let reason): "TRYAGAIN The node is not ready: \(reason)"
        case .unsupported(let message): "ERR \(message)"
        case .unauthenticated: "NOAUTH Authentication required."
        case .forbidden(let role): "NOPERM this command needs a user with the role \(role.name)"
        case .unknownUser, .tokenExists: "ERR \(error)"
        case .unknownLibrary: "ERR Library not found"
        case .libraryExists(let name): "ERR Library '\(name)' already exists"
        case .functionExists(let name): "ERR Function \(name) already exists"
        case .internal(let message): "ERR Internal error: \(message)"
        }
    }

    private static func line(for blockers: [Blocker]) -> String {
        guard let first = blockers.first else { return "ERR The change is refused" }
        switch first.code {
        case .holdsKeys:
            return "ERR CLUSTER RESET can't be called with master nodes containing keys"
        case .primaryUnreachable:
            return "ERR Master is down or failed, please use CLUSTER FAILOVER FORCE"
        case .stopsWrites, .stopsServing, .losesKeys:
            return "ERR \(first.message); to do it anyway, use emberctl with --override "
                + first.code.rawValue
        case .servesSlots, .hasReplicas, .lastNode, .olderRelease, .noCandidate, .noMemory,
            .noClusterSecret, .limitReached, .roleTooHigh, .locksOut, .contradictsSpec,
            .damagedArchive, .archiveUnavailable, .hasQuorum, .nodeRunning, .nodeNotNamed,
            .nameTaken, .slotsClosed:
            return "ERR \(blockers.map(\.message).joined(separator: "; "))"
        }
    }

    private static func text(of refusal: JoinRefusal) -> String {
        switch refusal {
        case .overlap(let ranges):
            """
            Both clusters own the slots \(ranges.map(\.description).joined(separator: " ")); \
            unassign them in one of the clusters with CLUSTER DELSLOTSRANGE
            """
        case .bothHaveSeveralNodes:
            """
            Cannot merge two clusters that both have several nodes; run CLUSTER RESET on the nodes \
            of one cluster first
            """
        case .sealed(let target):
            """
            The other node is joining cluster \(target); use CLUSTER MEET with a node of that \
            cluster instead
            """
        case .duplicateNode(let id):
            """
            Node \(id) is already a member at another address; every node needs its own data \
            directory
            """
        case .full(let limit):
            """
            The cluster has reached its limit of \(limit) nodes; remove a node with CLUSTER FORGET \
            first
            """
        case .version(let version):
            """
            The cluster is at feature level \(version), which the joining node does not support; \
            install the cluster's version of ember-node on that node
            """
        case .memberElsewhere(let id, let address):
            """
            Node ID \(id) is already used by the member at \(address); every node needs its own \
            data directory
            """
        case .addressTaken(let id, let address):
            """
            \(address) is already used by member \(id); remove that member with CLUSTER FORGET, or \
            use POST /v1/nodes with take_over_address
            """
        case .apart, .discardsUsers, .discardsFunctions: "The join is refused: \(refusal)"
        case .removed: "The node was removed before it finished joining"
        case .withdrawn: "The join was cancelled by the joining node or by an operator"
        case .leaderless:
            "The cluster to be joined has no leader; try again when a quorum of its voters is up"
        }
    }
}
