/// A kind of blocker, in errors, in plans and in operations that failed. Where an error has one
/// reason only, its own code is the same. Each stands in the OpenAPI document.
public enum BlockerCode: String, Hashable, Sendable, CaseIterable {
    /// The node still serves slots. Drain it first.
    case servesSlots = "serves_slots"
    /// The replicas of the node would be left without a primary.
    case hasReplicas = "has_replicas"
    /// No other node is available to take over.
    case lastNode = "last_node"
    /// The node or cluster contains keys. To import anyway, set `merge`.
    case holdsKeys = "holds_keys"
    /// A member does not support the feature level, or is not responding.
    case olderRelease = "older_release"
    /// The primary is not responding or not serving, so a planned failover is impossible.
    case primaryUnreachable = "primary_unreachable"
    /// No replica can become the primary.
    case noCandidate = "no_candidate"
    /// The keys would exceed the target's `--max-memory`.
    case noMemory = "no_memory"
    /// Some slots would stop accepting writes. Override this code to accept the risk.
    case stopsWrites = "stops_writes"
    /// Slots would be unavailable, or quorum lost, during a maintenance window. Override this code
    /// to accept the risk.
    case stopsServing = "stops_serving"
    /// Keys would be permanently lost. Override this code to accept the risk.
    case losesKeys = "loses_keys"
    /// The spec requires a different number of replicas or shards, so the autopilot would undo the
    /// change.
    case contradictsSpec = "contradicts_spec"
    /// Creating users requires an encrypted cluster bus. Set `--cluster-secret-file`.
    case noClusterSecret = "no_cluster_secret"
    /// The cluster has reached its limit of users or tokens, or has too few databases.
    case limitReached = "limit_reached"
    /// A token would have a higher role than its user.
    case roleTooHigh = "role_too_high"
    /// A restore of users would lock out its client, or a user would lose its last password.
    case locksOut = "locks_out"
    /// A token, library, function or restore point with this name already exists.
    case nameTaken = "name_taken"
    /// The cluster has a quorum or a leader, so there is no quorum to recover.
    case hasQuorum = "has_quorum"
    /// A node that the request names as lost is running. Stop it, or leave it out.
    case nodeRunning = "node_running"
    /// A node does not respond. Start it, or name it as lost.
    case nodeNotNamed = "node_not_named"
    /// The joining node has users of its own, which it would lose.
    case discardsUsers = "discards_users"
    /// The joining node has function libraries of its own, which it would lose.
    case discardsFunctions = "discards_functions"
    /// Another shard owns the slot.
    case slotBusy = "slot_busy"
    /// No shard owns the slot.
    case slotUnassigned = "slot_unassigned"
    /// The slot's previous owner may still be serving it. Retry shortly.
    case slotQuarantined = "slot_quarantined"
    /// The operation in `subject` has closed the slots to clients.
    case slotsClosed = "slots_closed"
    /// The request conflicts with the operation in `subject`.
    case conflictingOperation = "conflicting_operation"
    /// This node accepts no changes until it has joined the other cluster.
    case nodeJoining = "node_joining"
    /// Both sides of a join own the same slots.
    case slotsOverlap = "slots_overlap"
    /// Both sides of a join have several nodes.
    case severalNodes = "both_have_several_nodes"
    /// The other node is joining a third cluster.
    case peerJoining = "peer_joining_elsewhere"
    /// A member at another address has the same node ID.
    case duplicateNode = "duplicate_node"
    /// The cluster has reached its limit of nodes.
    case clusterFull = "cluster_full"
    /// The joining node does not support the cluster's feature level.
    case protocolVersion = "protocol_version"
    /// Another member is listed at that address. Remove it, or join with `take_over_address`.
    case addressTaken = "address_taken"
    /// The other node is in a cluster of several nodes. Reset it first.
    case memberOfAnother = "member_of_another_cluster"
    /// The node was removed before it finished joining.
    case nodeRemoved = "node_removed"
    /// The joining node or its operator cancelled the join.
    case joinWithdrawn = "join_withdrawn"
    /// The cluster has no Raft leader.
    case noQuorum = "no_quorum"
    /// No node responds at the address.
    case nodeUnreachable = "node_unreachable"
    /// An operation or a maintenance window has to wait. The message says why.
    case notReady = "not_ready"
    /// The import source rejected a command or sent unreadable data.
    case sourceUnreadable = "source_unreadable"
    /// The receiving side of an import or an export cannot store some of the data. For an import,
    /// set `partial` to skip that data.
    case unsupportedData = "unsupported_data"
    /// The import temporarily cannot copy some keys, or its cutover waits for them.
    case importStalled = "import_stalled"
    /// The export temporarily cannot copy some keys, or its cutover waits for them.
    case exportStalled = "export_stalled"
    /// The export's target rejected a command, is paused, or is this cluster.
    case targetUnusable = "target_unusable"
    /// An archive object is missing, damaged, or encrypted with a different key.
    case damagedArchive = "damaged_archive"
    /// A node cannot access the archive. The message gives the reason.
    case archiveUnavailable = "archive_unavailable"
}
