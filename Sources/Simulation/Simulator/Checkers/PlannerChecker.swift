import ClusterEngine
import ClusterService
import DurableLog
import EmberCluster
import GossipProtocol
import RaftConsensus

/// Judges each step of the planner that the log accepts (see "Planner and impact" in
/// ClusterEngine/DESIGN.md), without calling the planner.
///
/// A leader plans on one view, and then asks the nodes for their memory. So a step is right if one
/// of the views since the last change of the topology allows it. A node that is down counts as
/// such once gossip has said so, or has had the time to.
///
/// - No step leaves keys with fewer copies in sync than the spec has, or lowers the number of
///   voters. The exception is one `async` shard at a time whose copies share a host. A failover is
///   forced only if an impaired primary has failed to hand over twice.
/// - A member is replaced or removed only after the wait, and not under a maintenance.
/// - No step is taken in a pause, for a spec that was replaced, without the mode for it, or while
///   more than a third of the nodes are down, not counting one lost zone.
/// - While a zone is down or coming back, no node is removed, and no shard drops a lost member.
/// - A primary that an operator has chosen stays for the hold, and no other shard evens it out in
///   the first minutes.
/// - A repair takes a spare in a failure domain that the shard lacks, if there is one.
/// - A cluster that is converged, or at rest, takes no step.
final class PlannerChecker: Checker {
    private typealias Objection = (rule: Rule, text: String)

    /// A leader's knowledge when it proposed a step.
    private struct Decision {
        /// The latest one last.
        let views: [ClusterView]
        let now: Instant
        /// Its wall clock has shown no later time.
        let wallTime: Int64
        let longDown: Set<NodeID>
    }

    /// Gossip finds a death in this time, if nothing else is wrong (`deathNotDetected`). In
    /// nanoseconds.
    private static let detectionTime: Int64 = 10_000_000_000
    /// The wall time of a view is an estimate. In milliseconds.
    private static let wallTolerance: Int64 = 100
    /// In milliseconds.
    private static let quietTime: Int64 = 300_000 - wallTolerance

    /// Of each leader, by the number of the node: its views of the present topology.
    private var views: [Int: [ClusterView]] = [:]
    private var generations: [Int: UInt64] = [:]
    private var decisions: [JobID: Decision] = [:]
    private var logs: [Timeline: LogReplay] = [:]
    /// When the last process of each node has ended.
    private var ends: [Int: Int64] = [:]
    /// When gossip was last held up.
    private var troubledAt: Int64 = 0
    private var isAtRest = false

    /// No step may follow, until a process ends or a primary fails.
    func expectRest() { isAtRest = true }

    func started(_ node: SimNode, from recovered: RecoveredLog<ClusterCommand>, in world: World) {
        troubledAt = world.time
    }

    func ended(_ node: SimNode, in world: World) {
        views[node.index] = nil
        generations[node.index] = nil
        ends[node.index] = world.time
        isAtRest = false
    }

    func stepped(_ node: SimNode, in world: World) {
        guard world.plan.autopilot != nil, let process = node.process,
            process.summary.identity.cluster == world.cluster
        else { return }
        if world.network.isLossy || !world.network.isWhole
            || world.nodes.contains(where: \.isPaused)
        {
            troubledAt = world.time
        }
        keepView(of: node, process.published)
        for entry in logs[process.summary.timeline, default: LogReplay()].advance(to: process) ?? []
        {
            if case .failOver = entry.command.action { isAtRest = false }
            guard let step = entry.command.step, entry.outcome == .job(step.id),
                let decision = decisions.removeValue(forKey: step.id)
            else { continue }
            judge(step, decision, after: entry.before, at: entry.index, in: world)
        }
    }

    func planned(_ step: Job, by node: SimNode, in world: World) {
        guard let published = node.process?.published else { return }
        let present = published.view
        let longDown = world.nodes.filter {
            !$0.isUp && max(ends[$0.index] ?? 0, troubledAt) + Self.detectionTime < world.time
        }
        // A plan is outdated once a node has gone or come back.
        let earlier = views[node.index, default: []].filter { $0.hasSameAbsentMembers(as: present) }
        decisions[step.id] = Decision(
            views: earlier + [present], now: node.clock.now(at: world.time),
            wallTime: node.clock.latestWallMilliseconds(at: world.time),
            longDown: Set(longDown.compactMap(\.identity?.node)))
    }

    private func keepView(of node: SimNode, _ published: PublishedState) {
        let generation = published.content.generation
        guard generations.updateValue(generation, forKey: node.index) != generation else { return }
        let view = published.view
        guard view.raft.role == .leader else { return }
        if views[node.index]?.last?.state.revision != view.state.revision { views[node.index] = [] }
        views[node.index]?.append(view)
    }

    // MARK: The log

    private func judge(
        _ step: Job, _ decision: Decision, after state: ClusterState, at index: LogIndex,
        in world: World
    ) {
        let censuses = decision.views.compactMap { view in
            view.state.automation.spec.map {
                SpecCensus(view: view, spec: $0, now: decision.now, longDown: decision.longDown)
            }
        }
        guard let latest = censuses.last, case .step(let goal, _)? = step.purpose else {
            return world.fail(
                .stepNotAllowed, "\(world.describe(step: step)) has no spec, or no goal")
        }
        var found = objection(to: step, goal, decision, by: latest, after: state, in: world)
        if found == nil, censuses.allSatisfy({ objection(to: step, goal, by: $0) != nil }) {
            found = objection(to: step, goal, by: latest)
        }
        guard let found else { return }
        world.fail(
            found.rule,
            "entry \(index) (\(world.describe(step: step))) \(found.text); "
                + latest.layout(in: world))
    }

    /// The objection to the step in the state that its entry meets.
    private func objection(
        to step: Job, _ goal: ClusterSpec.Goal, _ decision: Decision, by census: SpecCensus,
        after state: ClusterState, in world: World
    ) -> Objection? {
        if isAtRest { return (.needlessStep, "comes after the cluster was at rest") }
        if state.automation.specRevision != census.state.automation.specRevision {
            return (
                .stepNotAllowed,
                "is for the spec that entry \(state.automation.specRevision) replaced"
            )
        }
        if state.pause(of: .autopilot, at: decision.wallTime + Self.wallTolerance) != nil {
            return (.stepNotAllowed, "is taken in a pause")
        }
        switch step.kind {
        case .membership(let change) where change.action != .add && state.holdsKeys(change.shard):
            guard let shard = state.shards[change.shard] else { return nil }
            let count = shard.inSync.count { $0.node != change.node && census.isPresent($0.node) }
            let needed = census.neededCopyCount(of: shard, without: change.node, for: goal)
            return count < needed
                ? (Rule.stepReducesSafety, "leaves \(count) copies in the log") : nil
        case .failover(let request) where request.mode != .graceful:
            // "After two failed handovers the autopilot uses a `forced` failover" (`spec.md`).
            let failedCount = state.jobs.count { job in
                guard case .failover(let tried) = job.kind, case .failed = job.status else {
                    return false
                }
                return tried.expectedPrimary == request.expectedPrimary
            }
            let isAllowed =
                request.mode == .forced && failedCount >= 2 && isRelief(request, in: state)
            return isAllowed ? nil : (Rule.stepReducesSafety, "may lose writes")
        case .failover(let request) where goal == .primaries:
            // "An impaired primary immediately hands its shard over to a healthy replica that is in
            // sync" (`spec.md`).
            if isRelief(request, in: state) { return nil }
            // The manual: "A hold is measured by the clocks of the nodes, so it can end early if
            // the leader's clock is wrong at its start, or jumps later."
            guard world.nodes.allSatisfy({ $0.clock.wallError == 0 }) else { return nil }
            let hold = census.spec.holdTime.wholeMilliseconds - Self.wallTolerance
            // It spreads no primaries "for five minutes after a manual failover" (`autopilot.md`).
            let quietTime = census.spec.preferredZones.isEmpty ? min(hold, Self.quietTime) : 0
            let choice = state.jobs.first { job in
                guard case .failover(let chosen) = job.kind, let end = job.endedAt else {
                    return false
                }
                return job.createdBy == world.operatorName && job.status == .succeeded
                    && abs(step.createdAt - end)
                        < (chosen.shard == request.shard ? hold : quietTime)
            }
            return choice.map {
                (Rule.operatorOverruled, "overrules operation \($0.id) within its hold")
            }
        default: return nil
        }
    }

    private func isRelief(_ request: FailoverRequest, in state: ClusterState) -> Bool {
        request.expectedPrimary.flatMap { state.impairments[$0] } != nil
    }

    // MARK: The leader's knowledge

    /// The objection to the step in one view of the leader.
    private func objection(
        to step: Job, _ goal: ClusterSpec.Goal, by census: SpecCensus
    ) -> Objection? {
        let running = census.state.jobs.filter { $0.status == .running }
        let applying = Job.Kind.plan(
            PlanRequest(specRevision: census.state.automation.specRevision))
        let mode = census.spec.mode(of: goal)
        if mode == .off || mode == .advise && !running.contains(where: { $0.kind == applying }) {
            return (.stepNotAllowed, "is taken in the mode \(mode)")
        }
        if census.isMassFailure {
            return (.stepNotAllowed, "is taken with \(census.downCount) nodes down")
        }
        if census.needsCutLink(step.kind) {
            return (.stepReducesSafety, "needs a link that is cut")
        }
        // "Slots move when a shard is this many percent above the mean" (`autopilot.md`). The
        // census knows no load; `World.balanceLoad()` judges these steps.
        if goal != .load, running.allSatisfy({ $0.kind == applying }), census.isConverged {
            return (.needlessStep, "changes a cluster that is converged")
        }
        switch step.kind {
        case .membership(let change): return objection(to: change, goal, by: census)
        case .migration(let migration):
            for move in migration.moves {
                let counts = [move.source, move.target].map { id in
                    census.state.shards[id].map { census.copies(of: $0).count } ?? 0
                }
                guard counts[1] < min(counts[0], census.copyCount) else { continue }
                return (
                    .stepReducesSafety,
                    "takes keys with \(counts[0]) copies to a shard with \(counts[1])"
                )
            }
            return nil
        default: return nil
        }
    }

    private func objection(
        to change: MemberChange, _ goal: ClusterSpec.Goal, by census: SpecCensus
    ) -> Objection? {
        guard let node = census.state.nodes[change.node],
            let shard = census.state.shards[change.shard]
        else { return (.stepNotAllowed, "is for another topology") }
        if change.action == .remove, !census.isLost(node) {
            return (.memberReplacedEarly, "removes a node that was not down for the wait")
        }
        if let zone = census.zonesInOutage.first, !census.view.health(of: node.id).isPresent,
            change.action == .remove
                || change.action == .release && census.state.holdsKeys(shard.id)
        {
            return (.memberReplacedEarly, "drops a member during the outage of zone \(zone)")
        }
        if change.action == .remove, [3, 5].contains(census.state.nodes.count) {
            return (.stepReducesSafety, "lowers the number of voters")
        }
        guard census.state.holdsKeys(shard.id) else { return nil }
        guard change.action == .add else {
            let count = census.copies(of: shard).count { $0 != node.id }
            let needed = census.neededCopyCount(of: shard, without: node.id, for: goal)
            return count < needed ? (Rule.stepReducesSafety, "leaves \(count) copies") : nil
        }
        // For a maintenance, "the autopilot makes the spare an extra replica" (`maintenance.md`).
        guard goal == .copies, !census.lacksCopyForMaintenance(shard) else { return nil }
        // "An impaired replica is replaced after the `--repair-wait`" (`spec.md`), and "if a
        // replica never stays healthy for a whole repair wait, its downtime adds up, and it is
        // replaced when the total reaches the repair wait" (`autopilot.md`). Only unit tests check
        // the length of these two waits.
        func lack(_ shard: Shard) -> Int {
            let reliable = census.staying(in: shard).count {
                $0.id == shard.primary || !census.isUnreliable($0.id)
            }
            return max(0, census.copyCount - reliable)
        }
        if lack(shard) == 0, !census.lacksFollower(shard) {
            return (.memberReplacedEarly, "replaces a member that was not down for the wait")
        }
        // "A replica that is being replaced does not count for the failure domains of its shard"
        // (`autopilot.md`), and the census does not know whether its wait is over.
        if shard.replicas.contains(where: census.isUnreliable) { return nil }
        // Steps that are not ready yet may have taken the better spares.
        let better = census.separatingSpares(for: shard).map(\.id)
        guard lack(shard) == 1, !better.contains(node.id),
            better.count >= census.serving.map(lack).reduce(0, +)
        else { return nil }
        return (
            .failureDomainIgnored, "passes over \(better.map(\.short)) in another failure domain"
        )
    }
}
