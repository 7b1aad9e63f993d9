// The leader records in the log which members are impaired, whose clocks are wrong, which links are
// cut, and which members clients cannot use (see "Impaired members" in ClusterEngine/DESIGN.md and
// "A second route" in ClusterEngine/DESIGN.md and "Health is what clients experience" in
// RESPAdapter/DESIGN.md).

import EmberCluster
import GossipProtocol
import RaftConsensus
import WireCodec

extension ClusterEngine {
    /// Takes a member's health report. A node that no longer leads drops it, and the member sends
    /// its next report to the new leader.
    mutating func healthReported(_ report: HealthReport, by peer: PeerIdentity, at now: Instant) {
        guard raft.isLeader, state.nodes[peer.node] != nil else { return }
        controllers.health.heard(report, from: peer.node, boot: peer.boot, at: now)
    }

    /// Sends all members the impairments that the leader has not been able to commit. Nothing
    /// commits while the disks of most voters hang, so without this message the nodes with good
    /// disks would go on calling the cluster healthy.
    mutating func announcePendingImpairments() {
        let pending = controllers.pendingImpairments.filter { state.impairments[$0.id] == nil }
        guard raft.isLeader, !pending.isEmpty else { return }
        for node in state.nodes where node.id != local.id && isAlive(node.id) {
            outbox.ask(.pendingImpairments(pending), as: 0, to: node.address)
        }
    }

    mutating func impairmentsAnnounced(
        _ impairments: [Impairment], by peer: PeerIdentity, at now: Instant
    ) {
        guard let leader, addresses.node(of: leader) == peer.node else { return }
        guide.announced(impairments, until: now.advanced(by: healthLimits.window))
        outbox.invalidateView()
    }

    /// Judges the health of the members, and proposes an entry if the result differs from the log.
    /// It judges even while another entry of the engine is pending, because impaired voters may be
    /// what holds that entry up.
    ///
    /// - Returns: Whether an entry was proposed.
    mutating func diagnoseMembers(at now: Instant) -> Bool {
        var impairments = state.impairments
        var links = state.cutLinks
        var clients = state.clientProblems
        if controllers.health.hasReports || state.hasDiagnoses {
            let situation = healthSituation(at: now)
            impairments = controllers.health.judge(situation, at: now)
            links = controllers.health.cutLinks(situation, leader: local.id, at: now)
            clients = controllers.health.clientProblems(situation)
        }
        controllers.pendingImpairments =
            impairments == state.impairments ? OrderedTable() : impairments
        guard !calls.hasEngineChange else { return false }
        surveyClocks(at: now)
        let clocks = controllers.clocks.judge(state)
        guard
            impairments != state.impairments || clocks != state.clockSkews
                || links != state.cutLinks || clients != state.clientProblems
        else { return false }
        let change = AutomationChange.diagnose(
            impairments.elements, clocks: clocks.elements, links: links.elements,
            clients: clients.elements)
        proposeInternally(.automate(change), at: now)
        return true
    }

    private func healthSituation(at now: Instant) -> HealthJudge.Situation {
        var situation = HealthJudge.Situation(
            state: state, limits: healthLimits, wallTime: clock.wallTime(at: now))
        for node in state.nodes {
            guard let report = gossip.report(of: node.id), !report.health.isPresent else {
                continue
            }
            situation.downSince[node.id] = report.since
        }
        for shard in state.shards
        where !isAlive(shard.primary) || observedOutage(of: shard, at: now) == .unserved {
            situation.unserved.insert(shard.id)
        }
        return situation
    }

    private mutating func surveyClocks(at now: Instant) {
        guard state.nodes.count > 1 || !state.clockSkews.isEmpty,
            controllers.clocks.isDue(nodeCount: state.nodes.count, at: now)
        else { return }
        let id = local.nextRequestID()
        let others = state.nodes.filter { $0.id != local.id && isAlive($0.id) }
        for node in others { outbox.ask(.report, as: id, to: node.address) }
        gather.begin(
            Gather.Round(
                id: id, tally: .clocks([local.id: 0...0]),
                awaited: Set(others.map { .member($0.id) }), callers: [], begunAt: now,
                timeout: ClockSurvey.timeout))
        endRounds(at: now)
    }

    /// Transfers leadership to a healthy voter if this leader is impaired, because all leases
    /// depend on it. It also does so if its clock is so far off that the autopilot's waiting
    /// periods would be misdated. An attempt blocks proposals for an election timeout, so there is
    /// at most one per health window.
    mutating func resignIfImpaired(at now: Instant) {
        let own = state.impairments[local.id]
        // A leader that cannot reach its own primary must resign too, because that primary would
        // have to renew its lease through a relay.
        let isUrgent = own?.slowsConsensus == true || own?.cause == .outOfSync
        guard isUrgent || state.misleadsPlanner(local.id), raft.transferTarget == nil,
            controllers.nextResignation <= now
        else { return }
        let heirs = state.nodes.filter { node in
            let id = RaftID(node.raftID)
            return raft.configuration.isVoter(id) && state.impairments[node.id] == nil
                && isAlive(node.id) && state.nodesUnderMaintenance[node.id] == nil
                && (isUrgent || state.clockSkews[node.id] == nil)
                && raft.peerStatus(of: id)?.match == raft.lastIndex
        }
        guard let heir = heirs.randomElement(using: &random) else { return }
        controllers.nextResignation = now.advanced(by: healthLimits.window)
        outbox.log(.handingOver(to: heir.id))
        try? raft.transferLeadership(to: RaftID(heir.raftID), at: now)
    }

    /// Emits an event for each impairment that an entry has added, changed or removed.
    mutating func logImpairments(after former: OrderedTable<Impairment>) {
        for change in state.impairments.changes(since: former) {
            if let impairment = change.new {
                outbox.log(.memberImpaired(impairment))
            } else if let ended = change.old {
                outbox.log(.impairmentEnded(ended.id))
            }
        }
    }
}

extension ClusterState {
    /// The clock skew, in milliseconds, from which a node should not run the autopilot. A smaller
    /// skew is negligible against the autopilot's waiting periods, such as the wait before a
    /// repair.
    private static let plannerSkewLimit: UInt64 = 10_000

    fileprivate func misleadsPlanner(_ node: NodeID) -> Bool {
        guard let skew = clockSkews[node], automation.spec != nil else { return false }
        return skew.milliseconds.magnitude >= Self.plannerSkewLimit
    }
}

extension Impairment {
    /// Whether this impairment slows down Raft, so that another node would be a better voter. A
    /// full disk does not count: the log has reserved space, and Raft itself reacts when that is
    /// used up.
    var slowsConsensus: Bool {
        !isWidespread && cause != .outOfSync && cause != .primaryLostKeys && cause != .diskFull
    }
}
