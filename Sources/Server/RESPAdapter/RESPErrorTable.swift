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
            "TRYAGAIN Slot \(slot) was just taken from shard \(shard), which may still serve it; "
                + "try again in a few seconds"
        case .blocked(let blockers): line(for: blockers)
        case .preconditionFailed(let expected, let actual):
            "ERR The cluster is at revision \(actual), not at \(expected); look again and repeat"
        case .idempotencyKeyReused(let key):
            "ERR The key '\(key)' was used for another request; take a new one"
        case .conflictingJob(let id): "ERR Operation \(id) is in the way; wait until it has ended"
        case .alreadyFormed(let id):
            "ERR This cluster was formed from another manifest, by operation \(id)"
        case .otherPrimary(let id): "ERR The master of the shard is \(id)"
        case .jobEnded(let id): "ERR Operation \(id) has ended"
        case .notJoining: "ERR This node is not on its way into another cluster"
        case .notReached(let bus, let failure):
            "ERR The node cannot be reached: \(failure.explanation(of: bus))"
        case .joinRefused(let refusal): "ERR \(text(of: refusal))"
        case .joining(let target):
            "TRYAGAIN This node is joining cluster \(target); try again when it is in"
        case .unreachable(let address):
            "ERR No answer from \(address); check that a node runs there, and that its bus port "
                + "and that of this node can be reached from each other"
        case .noLeader:
            (keyspace == .slots ? "CLUSTERDOWN" : "TRYAGAIN")
                + " No leader is known, so nothing can be changed; try again when a majority of "
                + "the voters is up"
        case .outcomeUnknown:
            "ERR The change was handed in, but its outcome did not become known in time; look at "
                + "CLUSTER NODES before you repeat it"
        case .overloaded: "TRYAGAIN Too many changes are under way; try again"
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
            .damagedArchive, .archiveUnavailable, .nameTaken:
            return "ERR \(blockers.map(\.message).joined(separator: "; "))"
        }
    }

    private static func text(of refusal: JoinRefusal) -> String {
        switch refusal {
        case .overlap(let ranges):
            "Both clusters own the slots \(ranges.map(\.description).joined(separator: " ")); "
                + "remove them on one side with CLUSTER DELSLOTSRANGE"
        case .bothHaveSeveralNodes:
            "Both clusters have several nodes, and such clusters are never merged; "
                + "reset the nodes of one of them first"
        case .sealed(let target):
            "The other node is on its way into cluster \(target); meet that cluster instead"
        case .duplicateNode(let id):
            "Node \(id) is a member already, at another address; every node needs a data "
                + "directory of its own"
        case .full(let limit): "The cluster has \(limit) nodes, as many as it takes"
        case .version(let version):
            "The cluster has feature level \(version), which the joining node does not know; "
                + "install the cluster's release of ember-node there"
        case .memberElsewhere(let id, let address):
            "The id \(id) is that of the member at \(address); every node needs a data "
                + "directory of its own"
        case .addressTaken(let id, let address):
            "\(address) is the address of member \(id); CLUSTER FORGET that one first, or join "
                + "with take_over_address by POST /v1/nodes"
        case .apart, .discardsUsers, .discardsFunctions: "The join is refused: \(refusal)"
        case .removed: "The node was removed again before it was in"
        case .withdrawn: "The joining node, or its operator, has taken the join back"
        case .leaderless:
            "The cluster that is to take the node in has no leader now; try again when a majority "
                + "of its voters is up"
        }
    }
}
