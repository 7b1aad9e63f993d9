// The rules that make findings. They are pure functions of what this node knows. The checks of
// `/v1/cluster` are made from the same findings.

package import ClusterEngine
package import EmberCluster
import GossipProtocol
import RaftConsensus

/// The rules that produce findings, together with the inputs that they examine.
package struct FindingRules: Sendable {
    let view: ClusterView
    let summary: ClusterSummary
    /// The current time, in wall-clock milliseconds since 1970.
    let wallTime: Int64
    /// The current time on the monotonic clock that the view uses; nil if the caller does not need
    /// the start times of findings.
    let instant: Instant?
    /// The granted maintenance of each node that has one.
    let grants: [NodeID: JobID]
    let downtimes: [ClusterView.Downtime]
    let lostZones: [LostZone]
    /// The shards that have slots.
    let servingShards: [Shard]
    /// A spare node for each shard that needs a replica, while spares are available.
    private(set) var spareOffers: [ShardID: NodeID] = [:]
    /// The reports of the members, this node's included. Nil if they were not asked.
    package var answers: [ReportAnswer]?
    /// The measurements of the slow members that have answered.
    package var latencies: [NodeID: NodeLatency] = [:]
    /// The client that has asked for the findings. If nil, they show only what the role `viewer`
    /// may see.
    package var reader: Principal?
    /// The autopilot's plan, made without querying other nodes. Nil if there is no spec, or if
    /// planning was skipped.
    package var plan: ClusterPlan? {
        didSet { blockersBySubject = Dictionary(grouping: plan?.blockers ?? [], by: \.subject) }
    }
    /// The blockers of ``plan``. Each node that is down looks up its own.
    private(set) var blockersBySubject: [String: [ClusterPlan.Blocker]] = [:]
    /// Since when this node has seen the archive without a restorable window; nil if it has one.
    package var windowMissingSince: Int64?

    /// For how many milliseconds a loss of keys is reported. The finding then ends by itself,
    /// because the operator may have accepted the loss.
    static let lossMemory: Int64 = 86_400_000

    package init(
        _ view: ClusterView, _ summary: ClusterSummary, wallTime: Int64, instant: Instant? = nil
    ) {
        self.view = view
        self.summary = summary
        self.wallTime = wallTime
        self.instant = instant
        grants = view.state.nodesUnderMaintenance
        downtimes = view.downtimes(at: wallTime)
        lostZones = summary.nodeCount(.alive) < view.state.nodes.count ? LostZone.all(in: view) : []
        servingShards = view.state.shards.filter { view.state.slots.hasSlots($0.id) }
        spareOffers = offerSpares()
    }

    package var all: [Finding] { Finding.Code.allCases.flatMap(findings) }

    package func findings(_ code: Finding.Code) -> [Finding] {
        var found = code.isDismissible ? undismissed(observed(code)) : observed(code)
        if !lostZones.isEmpty { found = found.map(attributedToZone) }
        return acceptsChanges ? found : found.map(withoutChanges)
    }

    var acceptsChanges: Bool { view.raft.leader != nil && state.seal == nil }

    /// Returns the finding without the suggested commands that would change the cluster. It is used
    /// while no change can be committed.
    private func withoutChanges(_ finding: Finding) -> Finding {
        var finding = finding
        finding.commands.removeAll(where: \.needsLeader)
        return finding
    }

    private func observed(_ code: Finding.Code) -> [Finding] {
        switch code {
        case .noLeader: noLeader
        case .secondLeader: secondLeader
        case .notFormed: notFormed
        case .slotsUnassigned: slotsUnassigned
        case .slotsUnserved: servingShards.compactMap(slotsUnserved)
        case .slotsClosed: state.closures.map { unfinishedRecovery(closing: $0) ?? slotsClosed($0) }
        case .writesRefused: summary.readOnlyShards.compactMap(writesRefused)
        case .failoverBlocked: state.shards.compactMap(failoverBlocked)
        case .nodeDown: state.nodes.compactMap(nodeDown)
        case .nodeImpaired: view.impairments.map(nodeImpaired)
        case .nodeSlow: state.nodes(with: .slow).map(nodeSlow)
        case .linkCut: linksCut
        case .nodeMissing: state.missingNodes.map(nodeMissing)
        case .domainDown: zonesDown + hostsDown
        case .underMaintenance: underMaintenance
        case .maintenanceExpired: maintenancesExpired
        case .lowFailureTolerance: lowFailureTolerance
        case .votersConcentrated: votersConcentrated
        case .replicasMissing: replicasMissing
        case .noPromotableReplica: noPromotableReplica
        case .replicaBehind: summary.replicasBehind.compactMap(replicaBehind)
        case .copiesOnOneHost: summary.shardsOnOneHost.compactMap(copiesOnOneHost)
        case .replicaInPrimaryZone: replicasInPrimaryZones
        case .specBlocked: specBlocked
        case .stepsAdvised: stepsAdvised
        case .openSlot: state.openSlots.map(openSlot)
        case .restoreUnfinished: restoreUnfinished
        case .exportHalted: exportHalted
        case .exportFailed: exportFailed
        case .archiveDiverged, .archiveUnavailable, .archiveBehind, .archiveDamaged,
            .archiveMaintenanceFailed, .backupFailed, .backupOverdue:
            archiveFindings(code)
        case .fsyncDisabled: fsyncDisabled
        case .failoverDisabled: failoverDisabled
        case .keysFlushed: keysFlushed
        case .slotsEmptied: slotsEmptied + shardsRecoveredEmpty
        case .shardRestartedEmpty: shardsRestartedEmpty
        case .writeLoss: writeLosses
        case .dataSetAside, .certificateRejected, .clientsRejected, .exportStalled:
            failedChecks(code)
        case .failoverPaused: failoverPaused
        case .joining: joining
        case .diskNearlyFull, .memoryNearlyFull, .certificateExpiring, .nodeCheckFailed:
            failedChecks(code)
        case .mixedTLS: mixedTLS
        case .clientAddressShared: clientAddressShared
        case .leaseTooShort: leaseTooShort
        case .leaseAtRisk: leaseAtRisk
        case .leaseRaised: leaseRaised
        case .noCredentials: noCredentials
        case .clockSkew: state.clockSkews.compactMap(clockSkew)
        case .mixedVersions: mixedVersions
        case .reportsMissing: reportsMissing
        }
    }

    // MARK: Words

    var state: ClusterState { view.state }
    var cluster: String { "cluster:\(state.id)" }

    func name(_ node: NodeID) -> String {
        "node \(node.short)" + (state.address(of: node).map { " at \($0)" } ?? "")
    }

    /// When gossip last changed the node's health, in Unix milliseconds; nil if that is unknown.
    func healthChange(of node: NodeID) -> Int64? {
        guard let instant, let report = view.members[node] else { return nil }
        return wallTime - report.since.duration(to: instant).wholeMilliseconds
    }

    /// The remedy of last resort for a shard that is short of memory.
    ///
    /// - Parameter keys: The words for the keys in the remedy, such as "the keys" or "them".
    func relief(of keys: String) -> (remedy: String, commands: Finding.Commands) {
        let usage = Remedy.showUsage
        guard !state.hasDatabases else {
            return (
                """
                create a sharded cluster (keyspace 'slots') and restore a backup of database 0 \
                into it
                """,
                .only(usage)
            )
        }
        guard servingShards.count > 1 else {
            return ("add a shard to hold some of \(keys)", .only(usage))
        }
        return ("rebalance \(keys) by memory usage", .only(.rebalanceByMemory))
    }

    // MARK: Causes

    /// The finding that the shard refuses writes, if it does so for this reason.
    func refusal(_ reason: WriteRefusal, in shard: ShardID?) -> [Finding.Whole] {
        guard let shard = shard.flatMap({ state.shards[$0] }),
            state.writeRefusal(of: shard) == reason
        else { return [] }
        return [(.writesRefused, "shard:\(shard.id)")]
    }

    /// Identifies the finding `not_formed`, if this node is still waiting for the nodes in
    /// `--founders`. Other findings can then be merged into it.
    var foundersAwaited: [Finding.Whole] {
        let isWaiting = view.condition.notFormed != nil && state.slots.assignedCount == 0
        return isWaiting ? [(.notFormed, "node:\(view.selfID)")] : []
    }
}
