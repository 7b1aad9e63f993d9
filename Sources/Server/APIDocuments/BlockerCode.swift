/// A kind of blocker, in errors, in plans and in operations that failed. Where an error has one
/// reason only, its own code is the same. Each stands in the OpenAPI document.
public enum BlockerCode: String, Hashable, Sendable, CaseIterable {
    /// The node still serves slots. Drain it first.
    case servesSlots = "serves_slots"
    /// The replicas of the node would be left without a primary.
    case hasReplicas = "has_replicas"
    /// No other node is there to take over.
    case lastNode = "last_node"
    /// The node or the cluster holds keys. An import accepts that with `merge`.
    case holdsKeys = "holds_keys"
    /// A member does not know the feature level, or does not answer.
    case olderRelease = "older_release"
    /// The primary does not answer or serves nothing, so it can hand nothing over.
    case primaryUnreachable = "primary_unreachable"
    /// No replica can become the primary.
    case noCandidate = "no_candidate"
    /// The keys do not fit below `--max-memory` of their target.
    case noMemory = "no_memory"
    /// Slots that take writes now would refuse them. The override of this name accepts that.
    case stopsWrites = "stops_writes"
    /// Slots would be unserved, or the quorum lost, during a maintenance. The override of this name
    /// accepts that.
    case stopsServing = "stops_serving"
    /// Keys would be lost for good. The override of this name accepts that.
    case losesKeys = "loses_keys"
    /// The spec has another number of replicas or shards, and the autopilot would undo the change.
    case contradictsSpec = "contradicts_spec"
    /// Users need a bus that is protected by `--cluster-secret-file`.
    case noClusterSecret = "no_cluster_secret"
    /// The cluster has as many users or tokens as it takes, or too few databases.
    case limitReached = "limit_reached"
    /// A token would have a higher role than its user.
    case roleTooHigh = "role_too_high"
    /// The users of a backup would lock out the client that restores them.
    case locksOut = "locks_out"
    /// Another token, library, function or restore point has the name.
    case nameTaken = "name_taken"
    /// The joining node has users of its own, which it would lose.
    case discardsUsers = "discards_users"
    /// The joining node has function libraries of its own, which it would lose.
    case discardsFunctions = "discards_functions"
    /// Another shard owns the slot.
    case slotBusy = "slot_busy"
    /// No shard owns the slot.
    case slotUnassigned = "slot_unassigned"
    /// The former owner of the slot may serve it for another moment.
    case slotQuarantined = "slot_quarantined"
    /// The named operation is in the way.
    case conflictingOperation = "conflicting_operation"
    /// This node takes no changes until it has joined the other cluster.
    case nodeJoining = "node_joining"
    /// Both sides of a join own the same slots.
    case slotsOverlap = "slots_overlap"
    /// Both sides of a join have several nodes.
    case severalNodes = "both_have_several_nodes"
    /// The other node is on its way into a third cluster.
    case peerJoining = "peer_joining_elsewhere"
    /// A member at another address has the same node id.
    case duplicateNode = "duplicate_node"
    /// The cluster has reached its limit of nodes.
    case clusterFull = "cluster_full"
    /// The joining node does not know the cluster's feature level.
    case protocolVersion = "protocol_version"
    /// Another member is listed at that address. Remove it, or join with `take_over_address`.
    case addressTaken = "address_taken"
    /// The other node is in a cluster of several nodes. Reset it first.
    case memberOfAnother = "member_of_another_cluster"
    /// The node was removed before its join had ended.
    case nodeRemoved = "node_removed"
    /// The joining node, or its operator, has taken the join back.
    case joinWithdrawn = "join_withdrawn"
    /// The cluster that is to admit the node has no leader.
    case noQuorum = "no_quorum"
    /// Nothing answers at the address.
    case nodeUnreachable = "node_unreachable"
    /// A maintenance must wait until the cluster can spare its nodes. The message says why.
    case notReady = "not_ready"
    /// The source of an import refuses, or sends data that cannot be read.
    case sourceUnreadable = "source_unreadable"
    /// The source has data that this cluster does not store. `partial` leaves it out.
    case unsupportedData = "unsupported_data"
    /// An import cannot read or write some keys at the moment. It tries again.
    case importStalled = "import_stalled"
    /// An object of the archive is missing or damaged, or needs another key.
    case damagedArchive = "damaged_archive"
    /// A node cannot use the location of the archive. The message says why.
    case archiveUnavailable = "archive_unavailable"
}
