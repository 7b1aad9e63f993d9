// The one function that says whether some nodes may stop (see "Maintenances" in
// ClusterEngine/DESIGN.md). It is pure. Dry runs and the leader's grants both call it.
//
// These nodes count as gone: the nodes to stop, nodes that are down or have not answered, and the
// nodes of all maintenances ahead in the queue. So a later maintenance overtakes an earlier one
// only if it cannot delay the earlier one.

@_spi(Mutants) package import EmberCluster
import GossipProtocol
import RaftConsensus

/// What must happen before a maintenance window can be granted, and what blocks it.
package struct MaintenancePlan: Hashable, Sendable {
    /// Moves a shard or the leadership away from one of the nodes.
    package enum Step: Hashable, Sendable {
        case handOver(FailoverRequest)
        case transferLeadership(to: NodeID)
    }

    /// A reason why the nodes must not stop now.
    package struct Blocker: Hashable, Sendable {
        /// The node of the maintenance that is still needed.
        package let node: NodeID
        package let error: ClusterError
        /// Whether the blocker ends once a free spare has become a replica of the node's shard.
        package fileprivate(set) var awaitsSpare = false
    }

    /// The nodes to stop, ascending.
    package private(set) var nodes: [NodeID]
    /// The steps to take now. Empty while there are blockers, so that no client is redirected in
    /// vain.
    package fileprivate(set) var steps: [Step] = []
    /// The steps that the blockers hold back.
    package fileprivate(set) var deferredSteps: [Step] = []
    /// The spares that are alive, may take over, and are in no maintenance.
    package fileprivate(set) var freeSpareCount = 0
    package fileprivate(set) var blockers: [Blocker] = []
    /// The risks that the client has accepted, each as a clause for a message.
    package fileprivate(set) var acceptedRisks: [String] = []
    /// The nodes that stop, and those that must keep running in their stead. All of them are asked
    /// for their state before the window is granted.
    package fileprivate(set) var participants: [NodeID] = []

    package var isGrantable: Bool { steps.isEmpty && blockers.isEmpty }

    /// The plan of an open maintenance.
    package init(
        for maintenance: Maintenance, in view: ClusterView,
        readings: MaintenanceReadings = MaintenanceReadings()
    ) {
        self.init(maintenance.request, maintenance.id, view, readings)
    }

    /// Plans a request that has not been submitted. It counts as last in the queue, unless the same
    /// request is already open.
    package init(
        for request: MaintenanceRequest, in view: ClusterView,
        readings: MaintenanceReadings = MaintenanceReadings()
    ) {
        self.init(request, view.state.openMaintenance(of: request)?.id, view, readings)
    }

    private init(
        _ request: MaintenanceRequest, _ id: JobID?, _ view: ClusterView,
        _ readings: MaintenanceReadings
    ) {
        let grant = id.flatMap { view.state.jobRecords.maintenances[$0]?.grant }
        nodes = grant?.processes.map(\.node) ?? view.state.members(in: request.scope)
        var assessment = Assessment(self, request, id, view, readings)
        assessment.run()
        self = assessment.plan
    }
}

/// What the nodes involved in a maintenance window have reported when they were asked before the
/// grant.
package struct MaintenanceReadings: Sendable {
    /// The process that has answered for each node. A node that is missing counts as down, because
    /// gossip notices a death late. Nil if nobody was asked.
    package var boots: [NodeID: Boot]?
    /// The replicas that are connected to their primary. Any other replica is about to leave the
    /// in-sync set, or has not followed a handover yet. Nil if the primaries were not asked.
    package var linkedReplicas: Set<NodeID>?
    /// The memory use that the nodes have reported. Any node may be missing.
    package var memory: [NodeID: NodeMemory] = [:]
    /// For each node that a restart would leave in a worse state, the reason as a clause.
    package var restartRisks: [NodeID: String] = [:]

    package init() {}
}

private struct Assessment {
    var plan: MaintenancePlan
    private let tolerance: MaintenanceRequest.Tolerance
    private let view: ClusterView
    private let readings: MaintenanceReadings
    /// The granted maintenances, and those that have waited longer.
    private let ahead: [Maintenance]
    /// Nodes that are down, have not answered, or may be stopped already.
    private let absent: Set<NodeID>
    /// The absent nodes, the nodes of the maintenances ahead, and the nodes of this plan.
    private let gone: Set<NodeID>
    /// The nodes of all open maintenances, granted or not.
    private let underMaintenance: Set<NodeID>
    /// For each node, the log index at which it was last granted a maintenance window.
    private var lastGrants: [NodeID: Revision] = [:]

    private var state: ClusterState { view.state }

    init(
        _ plan: MaintenancePlan, _ request: MaintenanceRequest, _ id: JobID?, _ view: ClusterView,
        _ readings: MaintenanceReadings
    ) {
        self.plan = plan
        tolerance = request.tolerance
        self.view = view
        self.readings = readings
        let open = view.state.openMaintenances
        let position = open.firstIndex { $0.id == id } ?? open.count
        ahead =
            open[..<position] + open[position...].filter { $0.state == .granted && $0.id != id }
        underMaintenance = Set(open.flatMap(\.nodes))
        let shards = Set(plan.nodes.compactMap { view.state.nodes[$0]?.shard })
        // Consider only the shards of the nodes to stop, because only their primaries were asked
        // which replicas are connected.
        let unlinked = shards.sorted().filter(view.state.requiresReplica(in:))
            .flatMap { view.state.shards[$0]?.replicas ?? [] }
            .filter { readings.linkedReplicas?.contains($0) == false }
        let silent =
            unlinked
            + view.state.nodes.map(\.id).filter { node in
                view.health(of: node) != .alive
                    || readings.boots.map { $0[node] != view.boot(of: node) } ?? false
            }
        var counted = ahead
        if Mutant.otherGrantsIgnored.isPlanted { counted.removeAll { $0.state == .granted } }
        absent = Set(silent + counted.filter { $0.state == .granted }.flatMap(\.nodes))
        gone = absent.union(counted.flatMap(\.nodes) + plan.nodes)
        for grant in view.state.jobRecords.maintenances.compactMap(\.grant) {
            for node in grant.processes.map(\.node) {
                lastGrants[node] = max(lastGrants[node] ?? 0, grant.revision)
            }
        }
    }

    mutating func run() {
        // Two maintenances must not share a node, or one script could end its maintenance while the
        // other script stops the node. The blocker names the nearest one in the queue, so that the
        // blockers of a long queue do not all change whenever a maintenance ends.
        let own = Set(plan.nodes)
        for other in ahead.reversed() {
            guard let shared = other.nodes.first(where: own.contains) else { continue }
            return addBlocker(shared, .notReady(other.claim(on: shared)))
        }
        for node in plan.nodes {
            if let job = state.runningCopy(on: node) { addBlocker(node, .conflictingJob(job.id)) }
            // A client cannot override this blocker. Restarting a shard without replicas always
            // needs an override, so that override would routinely hide this risk too.
            if let risk = readings.restartRisks[node] {
                addBlocker(node, .notReady("node \(node.short) \(risk)"))
            }
        }
        plan.freeSpareCount = state.nodes.count { !own.contains($0.id) && isFreeSpare($0) }
        let impact = Impact(stopping: gone, in: view)
        // Also compute the impact for when the running migrations have finished, because a shard
        // that is receiving its first slots is missing from the present impact.
        let later =
            state.movesUnderWay.isEmpty
            ? nil : Impact(of: .move(MigrationPlan([])), stopping: gone, in: view)
        var participants = own
        var seen: Set<ShardID> = []
        for node in plan.nodes {
            guard let shard = state.nodes[node].flatMap({ state.shards[$0.shard] }),
                let outcome = impact.shards[shard.id] ?? later?.shards[shard.id],
                seen.insert(shard.id).inserted
            else { continue }
            participants.formUnion(outcome.members)
            judge(shard, outcome, stopping: node)
        }
        let voters = view.voters
        if let voter = voters.first(where: plan.nodes.contains) {
            participants.formUnion(voters)
            judgeQuorum(of: voters, impact, stopping: voter)
        }
        judgeRelays()
        plan.participants = participants.sorted()
        guard !plan.blockers.isEmpty else { return }
        plan.deferredSteps = plan.steps
        plan.steps = []
    }

    private func isFreeSpare(_ node: ClusterNode) -> Bool {
        !underMaintenance.contains(node.id) && !node.isLeaving && node.promotion != .mustNot
            && view.health(of: node.id) == .alive && state.isSpare(node.id)
            && state.ownImpairment(of: node.id) == nil
    }

    // MARK: Shards

    private mutating func judge(
        _ shard: Shard, _ outcome: Impact.ShardState, stopping node: NodeID
    ) {
        let name = "shard \(shard.id.short)"
        let subject = "shard:\(shard.id)"
        if let failover = state.runningFailover(of: shard.id) {
            // Report "not ready" instead of a conflicting operation, which would invite the client
            // to cancel the failover. Usually this maintenance has started it.
            return addBlocker(node, .notReady("\(name) is failing over (operation \(failover.id))"))
        }
        guard !absent.contains(shard.primary), state.outage(of: shard)?.kind != .unserved else {
            let cause = cause(among: [shard.primary])
            return addRisk(
                .outage, node, subject, "\(name) has no working primary", because: cause)
        }
        let heirs = [outcome.primary].compactMap(\.self) + outcome.successors
        let cause = cause(among: outcome.members.filter { !outcome.copies.contains($0) }, in: shard)
        guard let heir = best(of: heirs) else {
            if cause == .awaitsSpare, tolerance < .outage {
                let request = FailoverRequest(shard: shard.id, successor: nil, mode: .graceful)
                plan.steps.append(.handOver(request))
            }
            return addRisk(.outage, node, subject, "\(name) would be unavailable", because: cause)
        }
        if state.requiresReplica(shard), outcome.copies.count < 2 {
            let risk = "\(name) would refuse writes without a replica in sync"
            addRisk(.refusedWrites, node, subject, risk, because: cause)
        }
        guard plan.nodes.contains(shard.primary) else { return awaitLinks(in: shard) }
        if Mutant.grantedBeforeHandover.isPlanted { return }
        let reachable = heirs.filter { view.cutLink(againstPromoting: $0) == nil }
        if reachable.isEmpty, tolerance < .outage, let link = view.cutLink(againstPromoting: heir) {
            return addBlocker(
                shard.primary, .notReady("\(name) cannot fail over, because \(link.clause)"))
        }
        // For a client that accepts an outage, a successor with a cut link is better than none.
        let candidates = reachable.isEmpty ? heirs : reachable
        let fitting = candidates.filter { !isFull($0) || isFull(shard.primary) }
        if fitting.isEmpty {
            let risk = "\(name) would refuse writes, because its replicas are out of memory"
            addRisk(.refusedWrites, node, subject, risk)
        }
        var request = FailoverRequest(
            shard: shard.id, successor: best(of: fitting) ?? best(of: candidates), mode: .graceful)
        request.expectedPrimary = shard.primary
        plan.steps.append(.handOver(request))
    }

    /// Blocks the maintenance until the in-sync replicas that are to stop have connected to their
    /// primary.
    ///
    /// After a handover, the new primary gives each in-sync replica a second to connect, and with
    /// synchronous replication its writes wait meanwhile. Stopping a replica before it has
    /// connected would stall writes for that whole second. The blocker is temporary, because a
    /// replica that never connects leaves the in-sync set.
    private mutating func awaitLinks(in shard: Shard) {
        if Mutant.grantedBeforeLink.isPlanted { return }
        guard tolerance < .outage, let linked = readings.linkedReplicas else { return }
        for node in plan.nodes where shard.isActive(node) && !linked.contains(node) {
            addBlocker(node, .notReady("node \(node.short) has not connected to its primary yet"))
        }
    }

    /// Adds a risk if the maintenance would stop the last relay through which a primary that is cut
    /// off from the leader renews its lease.
    private mutating func judgeRelays() {
        guard let leader = view.leader?.id, !state.cutLinks.isEmpty else { return }
        for shard in state.shards where state.holdsKeys(shard.id) && !gone.contains(shard.primary) {
            guard let link = state.cutLink(from: shard.primary, toAnyOf: [leader]) else { continue }
            let relays = state.nodes.map(\.id).filter {
                state.cutLink(from: $0, toAnyOf: [leader, shard.primary]) == nil
            }
            guard relays.allSatisfy(gone.contains),
                let relay = relays.first(where: plan.nodes.contains)
            else { continue }
            let risk = """
                shard \(shard.id.short) would be cut off from the cluster leader, which it can \
                reach only through a node that would be stopped
                """
            addRisk(.outage, relay, "shard:\(shard.id)", risk, because: Cause(clause: link.clause))
        }
    }

    private func isFull(_ node: NodeID) -> Bool { readings.memory[node]?.isFull == true }

    /// The best successor. Among those of the same rank, it is the one that is likely to run
    /// longest: in a rolling restart, the node that has been restarted most recently.
    private func best(of candidates: [NodeID]) -> NodeID? {
        func order(_ node: NodeID) -> (rank: SuccessorRank, grantAge: Revision, id: NodeID) {
            var rank = SuccessorRank(of: node, in: state)
            if underMaintenance.contains(node) { rank.isLeaving = true }
            return (rank, .max - (lastGrants[node] ?? 0), node)
        }
        return candidates.min { order($0) < order($1) }
    }

    // MARK: Voters

    private mutating func judgeQuorum(of voters: [NodeID], _ impact: Impact, stopping node: NodeID)
    {
        if view.raft.isJoint, tolerance < .outage {
            return addBlocker(node, .notReady("the set of voters is being changed"))
        }
        let left = voters.filter { !gone.contains($0) }
        if !impact.hasQuorum {
            let link = left.compactMap { state.cutLink(from: $0, toAnyOf: left) }.first
            let cause = link.map { Cause(clause: $0.clause) } ?? cause(among: voters)
            let risk = "only \(impact.liveVoterCount) of \(impact.voterCount) voters would be left"
            addRisk(.outage, node, "cluster:\(state.id)", risk, because: cause)
        }
        if Mutant.leaderGranted.isPlanted { return }
        let connected = left.filter { state.reach(of: $0, among: left) * 2 > voters.count }
        guard let leader = view.leader?.id else { return }
        let connectedHeir = best(of: connected.filter { !state.isCut($0, from: leader) })
        let isStopped = plan.nodes.contains(leader)
        let losesMajority = left.contains(leader) && !connected.contains(leader)
        guard isStopped || losesMajority,
            let heir = connectedHeir ?? (isStopped ? best(of: left) : nil)
        else { return }
        plan.steps.append(.transferLeadership(to: heir))
    }

    // MARK: Blockers

    private struct Cause: Equatable {
        static let awaitsSpare = Cause(clause: "a spare must join the shard as a replica first")
        static let noSpare = Cause(clause: "the shard needs a spare, and none is available")

        let clause: String
    }

    /// Explains why the first unavailable one of these members cannot stand in for the stopped
    /// nodes.
    private func cause(among members: [NodeID], in shard: Shard? = nil) -> Cause? {
        for node in members {
            if let other = ahead.last(where: { $0.nodes.contains(node) }) {
                return Cause(clause: other.claim(on: node))
            } else if absent.contains(node) {
                return Cause(clause: "node \(node.short) is not responding")
            } else if shard != nil, !plan.nodes.contains(node) {
                return Cause(clause: "node \(node.short) is not in sync")
            }
        }
        return shard.map(spareCause)
    }

    /// Explains why no spare helps the shard yet. A spare must reach the primary, and also the
    /// leader if it is to take the shard over.
    private func spareCause(for shard: Shard) -> Cause {
        guard !state.cutLinks.isEmpty else {
            return plan.freeSpareCount > 0 ? .awaitsSpare : .noSpare
        }
        var peers = [shard.primary]
        if plan.nodes.contains(shard.primary), let leader = view.leader { peers.append(leader.id) }
        let links = state.nodes.compactMap { node -> CutLink? in
            guard let link = state.cutLink(from: node.id, toAnyOf: peers) else { return nil }
            return !plan.nodes.contains(node.id) && isFreeSpare(node) ? link : nil
        }
        if links.count < plan.freeSpareCount { return .awaitsSpare }
        return links.first.map {
            Cause(
                clause: "the shard needs a spare, but \($0.clause)")
        } ?? .noSpare
    }

    private mutating func addRisk(
        _ risk: MaintenanceRequest.Tolerance, _ node: NodeID, _ subject: String, _ message: String,
        because cause: Cause? = nil
    ) {
        guard risk > tolerance else { return plan.acceptedRisks.append(message) }
        let blocker = risk.blocker(of: subject, message + (cause.map { ": \($0.clause)" } ?? ""))
        plan.blockers.append(
            .init(node: node, error: .blocked([blocker]), awaitsSpare: cause == .awaitsSpare))
    }

    private mutating func addBlocker(_ node: NodeID, _ error: ClusterError) {
        plan.blockers.append(.init(node: node, error: error))
    }
}

extension Maintenance {
    /// A clause that says that the node is in this maintenance or waits for it.
    fileprivate func claim(on node: NodeID) -> String {
        """
        node \(node.short) \(state == .granted ? "is in" : "is waiting for") maintenance window \
        \(id)
        """
    }
}

extension MaintenanceRequest.Tolerance {
    /// A blocker for this risk, which the client can lift with the matching override.
    func blocker(of subject: String, _ message: String) -> Blocker {
        guard let override else { preconditionFailure("no risk has no blocker") }
        return Blocker(code: override, subject: subject, message: message, isOverridable: true)
    }
}

extension ClusterView {
    /// The members that vote, ascending.
    package var voters: [NodeID] {
        let ids = raft.members.filter(\.isVoter).map(\.id.rawValue)
        return state.nodes.filter { ids.contains($0.raftID) }.map(\.id)
    }

    /// Whether each node of a grant has left the cluster, or runs as a later process that has all
    /// data of its shard.
    package func hasRestarted(_ grant: MaintenanceRecord.Grant) -> Bool {
        grant.processes.allSatisfy { former in
            guard let node = state.nodes[former.node], let shard = state.shards[node.shard] else {
                return true
            }
            guard health(of: node.id) == .alive, boot(of: node.id) > former.boot else {
                return false
            }
            // A shard without replicas has no in-sync set, so check that its primary serves.
            let isWhole =
                shard.replicas.isEmpty
                ? state.outage(of: shard)?.kind != .unserved : isInSync(node.id, in: shard)
            return isWhole || !state.holdsKeys(shard.id)
        }
    }
}
