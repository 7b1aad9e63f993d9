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
    /// The reports of the members, this node's included. Nil if they were not asked.
    package var answers: [ReportAnswer]?
    /// The measurements of the slow members that have answered.
    package var latencies: [NodeID: NodeLatency] = [:]
    /// The client that has asked for the findings. If nil, they show only what the role `viewer`
    /// may see.
    package var reader: Principal?
    /// The autopilot's plan, made without querying other nodes. Nil if there is no spec, or if
    /// planning was skipped.
    package var plan: ClusterPlan?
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
    }

    package var all: [Finding] { Finding.Code.allCases.flatMap(findings) }

    package func findings(_ code: Finding.Code) -> [Finding] {
        let found = code.isDismissible ? undismissed(observed(code)) : observed(code)
        return acceptsChanges ? found : found.map(withoutChanges)
    }

    private var acceptsChanges: Bool { view.raft.leader != nil && state.seal == nil }

    /// Returns the finding without the suggested commands that would change the cluster. It is used
    /// while no change can be committed.
    private func withoutChanges(_ finding: Finding) -> Finding {
        var finding = finding
        finding.commands.removeAll { command in
            switch command {
            case .request(let method, _, _, let node): method != "GET" && node == nil
            case .restore: true
            case .shell: false
            }
        }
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
        case .domainDown: domainsDown
        case .underMaintenance: underMaintenance
        case .maintenanceExpired: maintenancesExpired
        case .lowFailureTolerance: lowFailureTolerance
        case .votersConcentrated: votersConcentrated
        case .replicasMissing: replicasMissing
        case .noPromotableReplica: noPromotableReplica
        case .replicaBehind: summary.replicasBehind.compactMap(replicaBehind)
        case .copiesOnOneHost: summary.shardsOnOneHost.compactMap(copiesOnOneHost)
        case .replicaInPrimaryZone: state.shards.flatMap(replicasInPrimaryZone)
        case .specBlocked: specBlocked
        case .stepsAdvised: stepsAdvised
        case .openSlot: state.openSlots.map(openSlot)
        case .restoreUnfinished: restoreUnfinished
        case .archiveDiverged, .archiveUnavailable, .archiveBehind, .archiveDamaged,
            .archiveMaintenanceFailed, .backupFailed, .backupOverdue:
            archiveFindings(code)
        case .fsyncDisabled: fsyncDisabled
        case .failoverDisabled: failoverDisabled
        case .keysFlushed: keysFlushed
        case .slotsEmptied: slotsEmptied
        case .shardRestartedEmpty: shardsRestartedEmpty
        case .writeLoss: writeLosses
        case .dataSetAside, .certificateRejected, .clientsRejected: failedChecks(code)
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

    var servingShards: [Shard] {
        let owners = Set(state.slots.runs.map(\.shard))
        return state.shards.filter { owners.contains($0.id) }
    }

    func name(_ node: NodeID) -> String {
        "node \(node.short)" + (state.address(of: node).map { " at \($0)" } ?? "")
    }

    /// When gossip last changed the node's health, in Unix milliseconds; nil if that is unknown.
    func healthChange(of node: NodeID) -> Int64? {
        guard let instant, let report = view.members[node] else { return nil }
        return wallTime - report.since.duration(to: instant).wholeMilliseconds
    }

    static let addNode = Finding.Command.request(
        method: "POST", path: "/v1/nodes?wait=60s", body: #"{"address": "HOST:PORT"}"#)

    /// The remedy of last resort for a shard that is short of memory.
    ///
    /// - Parameter keys: The words for the keys in the remedy, such as "the keys" or "them".
    func relief(of keys: String) -> (remedy: String, commands: Finding.Commands) {
        let usage = Finding.Command.request(method: "GET", path: "/v1/nodes/stats")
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
        let rebalance = Finding.Command.request(
            method: "POST", path: "/v1/rebalances", body: #"{"strategy": "memory"}"#)
        return ("rebalance \(keys) by memory usage", .only(rebalance))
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
    private var foundersAwaited: [Finding.Whole] {
        let isWaiting = view.condition.notFormed != nil && state.slots.assignedCount == 0
        return isWaiting ? [(.notFormed, "node:\(view.selfID)")] : []
    }

    // MARK: Leader and members

    private var noLeader: [Finding] {
        guard view.raft.leader == nil else { return [] }
        let missing = -view.raft.voterStatus.failureTolerance
        var evidence = "no leader is known"
        let down = state.nodes.filter { !view.health(of: $0.id).isPresent && $0.id != view.selfID }
        // If the list of nodes is unreliable or too long, suggest a dry run, which names them.
        let lost = view.isStale || down.count > 8 ? ["--dry-run"] : down.map(\.id.short)
        let recovery = """
            if they are permanently lost, run 'emberctl recover quorum \
            \(lost.joined(separator: " "))'
            """
        var remedy = "check that the voters can reach each other"
        if !down.isEmpty { remedy += ", and start the nodes that are down; \(recovery)" }
        if view.isStale {
            evidence = """
                this node has restarted and is waiting for a leader; it is showing the last \
                cluster state saved on its disk
                """
            remedy = """
                start the other voters; if they are running at new addresses, list those in \
                --founders, or send this node a CLUSTER MEET for each of them; \(recovery)
                """
        } else if missing > 0 {
            evidence = "no leader is known, because too few voters are alive to form a quorum"
            remedy = """
                start \(missing) of the voters that are down; \(recovery)
                """
        }
        let raft = Finding.Command.request(method: "GET", path: "/v1/raft")
        return [Finding(.noLeader, of: cluster, evidence, remedy: remedy, .only(raft))]
    }

    private var secondLeader: [Finding] {
        guard let other = view.condition.secondLeader else { return [] }
        return [
            Finding(
                .secondLeader, of: "node:\(other)",
                """
                split brain: \(name(other)) is also acting as leader of this cluster, with a \
                separate Raft log
                """,
                remedy: ClusterEngine.secondLeaderRemedy)
        ]
    }

    private var notFormed: [Finding] {
        let own = view.condition.notFormed
        var waiting = state.waitingNewcomers.filter { own == nil || $0 != view.selfID }
            .map {
                (node: $0, evidence: "\(name($0)) has joined and is waiting to be assigned a role")
            }
        if let own { waiting.insert((view.selfID, own), at: 0) }
        return waiting.map { node, evidence in
            Finding(
                .notFormed, of: "node:\(node)", evidence,
                remedy:
                    "cluster formation continues automatically once the reported cause is resolved",
                .only(.request(method: "GET", path: "/readyz?verbose", to: node))
            ).lowered(to: .warning, if: state.slots.assignedCount > 0)
        }
    }

    private var lowFailureTolerance: [Finding] {
        // Skip this if the view shows a state that the node could not apply because its disk hangs
        // (`preview`). Its list of voters may then be out of date.
        guard summary.failureTolerance == 0, view.preview == nil else { return [] }
        let voters = view.raft.members.count(where: \.isVoter)
        let isSmall = state.nodes.count < 3
        let down = state.nodes.filter { node in
            !view.health(of: node.id).isPresent
                && view.raft.members.contains { $0.isVoter && $0.id.rawValue == node.raftID }
        }
        let cuts: [Finding.Whole] =
            down.isEmpty && !state.cutLinks.isEmpty ? [(.linkCut, cluster)] : []
        var causes: [Finding.Whole] = [(.noLeader, cluster)] + cuts + foundersAwaited
        causes += down.map { (.nodeDown, "node:\($0.id)") }
        let clause =
            down.isEmpty && cuts.isEmpty || view.raft.leader == nil
            ? nil : "losing another voter would break the quorum"
        return [
            Finding(
                .lowFailureTolerance, of: cluster,
                """
                losing a voter would break the quorum; nodes: \(state.nodes.count), alive: \
                \(summary.nodeCount(.alive)), voters: \(voters)
                """,
                remedy: isSmall
                    ? "add nodes until the cluster has at least three"
                    : "start the voters that are down, or add nodes that can replace them",
                .only(Self.addNode)
            ).part(of: causes, adding: clause)
        ]
    }

    private var mixedTLS: [Finding] {
        let nodes = state.nodes.filter { $0.address != .none }
        let kinds: [(name: String, lacking: [ClusterNode])] = [
            ("TLS port", nodes.filter { $0.tls == nil }),
            (
                "plaintext port for Redis clients",
                nodes.filter { $0.tls?.resp == $0.address.respPort }
            ),
        ]
        let clauses = kinds.filter { !$0.lacking.isEmpty && $0.lacking.count < nodes.count }
            .map { "there is no \($0.name) on \(names($0.lacking.map(\.id)))" }
        guard !clauses.isEmpty else { return [] }
        return [
            Finding(
                .mixedTLS, of: cluster,
                clauses.joined(separator: ", and ")
                    + "; clients that use the missing type of port cannot follow redirects to "
                    + "those nodes",
                remedy: """
                    restart these nodes with the same TLS and plaintext ports enabled as on the \
                    other nodes
                    """,
                .only(.request(method: "GET", path: "/v1/nodes")))
        ]
    }

    private var joining: [Finding] {
        guard let seal = state.seal else { return [] }
        return [
            Finding(
                .joining, of: "node:\(view.selfID)",
                "this node is joining cluster \(seal.target)",
                remedy: "wait for the join to finish, or cancel it",
                .only(.request(method: "DELETE", path: "/v1/cluster/join", to: view.selfID)))
        ]
    }

    // MARK: Slots

    private var slotsUnassigned: [Finding] {
        let free = state.slots.unassigned
        guard !free.isEmpty else { return [] }
        if let fenced = fencedSlots(free) { return [fenced] }
        let evidence = "\(free.count) slots have no owner"
        if !foundersAwaited.isEmpty {
            let listing = Finding.Command.request(
                method: "GET", path: "/v1/cluster/findings?code=not_formed", to: view.selfID)
            let remedy = """
                start all founding nodes; the slots are assigned automatically when all of them \
                have joined
                """
            return [
                Finding(.slotsUnassigned, of: cluster, evidence, remedy: remedy, .only(listing))
                    .part(
                        of: foundersAwaited,
                        adding: "no slot is served until the cluster has formed")
            ]
        }
        if view.membership == .removed {
            let evidence =
                "this node was removed from its cluster or was reset, and is now standalone"
            let remedy = """
                send your requests to a current member of the cluster; stop this node, or add it \
                to a cluster again
                """
            let checks = Finding.Command.request(
                method: "GET", path: "/readyz?verbose", to: view.selfID)
            return [Finding(.slotsUnassigned, of: cluster, evidence, remedy: remedy, .only(checks))]
        }
        let sizes = servingShards.map { (id: $0.id, count: state.slots.slots(of: $0.id).count) }
        guard let smallest = sizes.min(by: { $0.count < $1.count }) else {
            let nodes = state.nodes.map { "\"\($0.address.respAuthority)\"" }
            let bootstrap = Finding.Command.request(
                method: "POST", path: "/v1/cluster/bootstrap?wait=60s",
                body: #"{"addresses": [\#(nodes.joined(separator: ", "))]}"#)
            let remedy = "bootstrap the cluster with a list of all its nodes"
            return [
                Finding(.slotsUnassigned, of: cluster, evidence, remedy: remedy, .only(bootstrap))
            ]
        }
        // Prefer a former owner that still has the keys of these slots. Assigning them to another
        // shard would lose the keys, and is refused.
        let held = state.generations.formerOwners(besides: state.slots).filter { run in
            state.shards[run.shard].map { view.health(of: $0.primary).isPresent } ?? false
        }
        let target = held.first?.shard ?? smallest.id
        let slots = held.isEmpty ? free : SlotSet(held.filter { $0.shard == target }.map(\.range))
        let ranges = slots.ranges.map {
            #"{"start": \#($0.start.rawValue), "end": \#($0.end.rawValue)}"#
        }.joined(separator: ", ")
        let assignment = Finding.Command.request(
            method: "PUT", path: "/v1/slots/assignments",
            body: #"{"assignments": [{"shard_id": "\#(target)", "slots": [\#(ranges)]}]}"#)
        let remedy = """
            assign the unassigned slots to the shard that still holds their keys; if no shard \
            does, choose the shard with the fewest slots
            """
        return [Finding(.slotsUnassigned, of: cluster, evidence, remedy: remedy, .only(assignment))]
    }

    private func slotsUnserved(_ shard: Shard) -> Finding? {
        let service = view.service(of: shard)
        guard service != .alive else { return nil }
        let owned =
            state.hasDatabases ? "the databases" : "\(state.slots.slots(of: shard.id).count) slots"
        let slots = "\(owned) of shard \(shard.id.short)"
        let subject = "shard:\(shard.id)"
        let primary = name(shard.primary)
        let preview = Finding.Command.request(
            method: "GET", path: "/v1/shards/\(shard.id)/failover_preview")
        let members = Finding.Command.request(method: "GET", path: "/v1/nodes")
        let hasSuccessor = FailoverPreview(shard, in: view).successor != nil
        let canFailOver = hasSuccessor && acceptsChanges
        if service == .suspect {
            return Finding(
                .slotsUnserved, of: subject,
                "\(slots) may not be served: "
                    + (view.raft.leader == nil
                        ? "there is no leader to renew the lease of \(primary)"
                        : "\(primary) is suspected to be down"),
                remedy: "check the network between the shard's primary and the Raft voters",
                .only(canFailOver ? preview : members)
            ).lowered(to: .warning, if: true)
                .part(of: view.health(of: shard.primary) == .alive ? [(.noLeader, cluster)] : [])
        }
        let isAlive = view.health(of: shard.primary).isPresent
        let lost = view.isLost(shard.id) && acceptsChanges ? recovery(ofLost: shard.id) : nil
        let isDamaged = isAlive && state.awaitsDamagedPrimary(of: shard)
        let needsUnsafe =
            (!isAlive || isDamaged) && !hasSuccessor && acceptsChanges
            && shard.replicas.contains { view.health(of: $0).isPresent }
        let absentRemedy = shard.absentReplicas.first { !view.health(of: $0).isPresent }
            .map { "; or start \(name($0)), which has every acknowledged write" }
        let unsafeRemedy = """
            if the primary\(isDamaged ? "'s append-only log" : "") is permanently lost, accept the \
            loss of the writes that the replicas lack with 'emberctl failover \(shard.id.short) \
            --mode unsafe'
            """
        let failover = Finding.Command.request(
            method: "POST", path: "/v1/failovers?wait=60s",
            body: #"{"shard_id": "\#(shard.id)", "mode": "forced"}"#)
        return Finding(
            .slotsUnserved, of: subject,
            since: isAlive ? state.outage(of: shard)?.noticedAt : healthChange(of: shard.primary),
            isAlive
                ? "\(slots) are not served: \(primary) is alive but not serving requests"
                : "\(slots) are not served: \(primary) is down",
            remedy: (isAlive ? "check /readyz?verbose on that node" : "start that node")
                + (hasSuccessor ? ", or fail over to a replica" : "; no replica can take over")
                + (absentRemedy ?? "")
                + (needsUnsafe ? "; \(unsafeRemedy)" : "")
                + (lost.map { "; \($0.remedy)" } ?? ""),
            lost?.commands ?? .only(canFailOver ? failover : members))
    }

    private func writesRefused(_ id: ShardID) -> Finding? {
        guard let shard = state.shards[id], let refusal = state.writeRefusal(of: shard) else {
            return nil
        }
        let evidence = "shard \(id.short) refuses writes, because \(refusal.reason)"
        let members: [NodeID] = [shard.primary] + shard.replicas
        guard members.contains(where: { view.health(of: $0).isPresent }) else {
            // While all nodes are down, changing a setting would not help. Still create the
            // finding, merged into the one about the outage, so that the check `writes_accepted`
            // fails.
            return Finding(
                .writesRefused, of: "shard:\(id)",
                "shard \(id.short) cannot accept writes, because all of its nodes are down",
                remedy: "start the nodes of the shard",
                .only(.request(method: "GET", path: "/v1/nodes"))
            ).part(of: [(.slotsUnserved, "shard:\(id)")])
        }
        switch refusal {
        case .noReplica:
            if shard.floor == .unmet { return floorUnmet(in: shard, evidence) }
            if shard.replicas.isEmpty {
                let offer = replicaOffer(to: shard, among: spareOffers)
                return Finding(
                    .writesRefused, of: "shard:\(id)", evidence,
                    remedy: "\(offer.remedy), or set sync_without_replicas to degrade",
                    offer.commands)
            }
            let body = #"{"sync_without_replicas": "degrade"}"#
            return Finding(
                .writesRefused, of: "shard:\(id)", evidence,
                remedy: """
                    bring a replica back in sync, or set sync_without_replicas to degrade to \
                    accept writes without a replica
                    """,
                .only(.request(method: "PATCH", path: "/v1/cluster/config", body: body)))
        case .memoryFull:
            let (remedy, commands) = relief(of: "them")
            return Finding(
                .writesRefused, of: "shard:\(id)", since: state.outage(of: shard)?.noticedAt,
                evidence,
                remedy: "raise maxmemory of \(name(shard.primary)), delete keys, or \(remedy)",
                commands)
        case .diskFull:
            let canDrain = !shard.replicas.isEmpty || servingShards.count > 1
            return Finding(
                .writesRefused, of: "shard:\(id)", since: state.outage(of: shard)?.noticedAt,
                evidence,
                remedy: "free up disk space on \(name(shard.primary))"
                    + (canDrain ? ", or drain it" : ""),
                .only(canDrain ? Self.drain(shard.primary) : Self.showChecks(of: shard.primary)))
        }
    }

    static func drain(_ node: NodeID) -> Finding.Command {
        .request(method: "POST", path: "/v1/drains?wait=60s", body: #"{"node_id": "\#(node)"}"#)
    }
}
