package import EmberCluster

/// One thing that a finding advises the operator to do. A rule only chooses a case. `HTTPAdapter`
/// derives the request, the `curl` line and the `emberctl` command from it, so that they agree.
package enum Remedy: Hashable, Sendable {
    // These change the cluster.

    /// The operator supplies the address of the new node.
    case addNode
    case removeNode(NodeID)
    /// Without a node, the operator supplies the address of the node that was just added.
    case replicate(NodeID?, primary: NodeID)
    case drain(NodeID)
    case markLeaving(NodeID)
    case allowPromotion(NodeID)
    /// Without a target, the cluster chooses the best replica.
    case failOver(ShardID, FailoverAccount.Mode, to: NodeID? = nil)
    case acknowledgeFailover(JobID)
    case cancelOperation(JobID)
    case bootstrap(addresses: [String])
    case assignSlots(SlotSet, to: ShardID)
    case moveSlot(HashSlot, to: ShardID)
    case rebalanceByMemory
    case applyPlan
    case enableFailover
    case writeWithoutReplicas
    /// Sets `lease_ms`, or `max_lease_ms` if `isMaximum`.
    case setLease(Duration, isMaximum: Bool)
    case resumeFailover
    case resumeAutopilot
    case backUp
    /// The dry run of a backup, which tries the archive's location from every node.
    case testArchive
    case resetArchive
    /// Restores the keys as they were at this time, in Unix milliseconds. Keys that were written
    /// since are kept.
    case restore(at: Int64, Database?)
    case recoverShard(ShardID)
    case dismiss(finding: String)

    // These change one node, and need no leader.

    case cancelJoin(NodeID)
    case deleteSetAside(id: String, on: NodeID)

    // These show more about the cause.

    case showStatus
    case showTopology
    case showUsage
    case showLatency
    case showConfig
    case showRaft
    case showFeatureLevel
    case showSpec
    case showPlan
    case showArchive
    case showOperation(JobID)
    case showMaintenance(JobID)
    case showReplication(ShardID)
    case showCandidates(ShardID)
    case showChecks(of: NodeID)
    case listNodes
    case listBackups
    case listSchedules
    case listFlushes
    case listClients(of: NodeID)
    /// The findings that say why this node has not formed its cluster.
    case listUnformed(seenBy: NodeID)

    // These are commands for a shell, and have no request.

    case synchronizeClock
    case replaceCertificate
    case requireCredentials
    case exportSetAside(id: String)

    /// Whether the remedy works only while the cluster can commit changes.
    var needsLeader: Bool {
        switch self {
        case .addNode, .removeNode, .replicate, .drain, .markLeaving, .allowPromotion, .failOver,
            .acknowledgeFailover, .cancelOperation, .bootstrap, .assignSlots, .moveSlot,
            .rebalanceByMemory, .applyPlan, .enableFailover, .writeWithoutReplicas, .setLease,
            .resumeFailover, .resumeAutopilot, .backUp, .testArchive, .resetArchive, .restore,
            .recoverShard, .dismiss:
            true
        case .cancelJoin, .deleteSetAside, .showStatus, .showTopology, .showUsage, .showLatency,
            .showConfig, .showRaft, .showFeatureLevel, .showSpec, .showPlan, .showArchive,
            .showOperation, .showMaintenance, .showReplication, .showCandidates, .showChecks,
            .listNodes, .listBackups, .listSchedules, .listFlushes, .listClients, .listUnformed,
            .synchronizeClock, .replaceCertificate, .requireCredentials, .exportSetAside:
            false
        }
    }
}
