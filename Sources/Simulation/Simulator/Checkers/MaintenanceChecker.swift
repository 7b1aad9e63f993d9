import ClusterEngine
import ClusterService
import EmberCluster
import RaftConsensus
import ShardReplication

/// Judges maintenances by the log and by the processes that run (see "Maintenances" in
/// ClusterEngine/DESIGN.md), without their rules.
///
/// These hold among all faults:
/// - Two granted maintenances share no node.
/// - A grant leaves each shard a primary, and a connected replica in sync if its writes need one,
///   unless the client has accepted less.
/// - No job adds, releases or removes a covered node, or brings its shard slots.
/// - No maintenance expires before its time.
///
/// These hold while nodes stop only under a maintenance:
/// - Each shard has a live primary that is not covered, and a live replica with all data if its
///   writes need one. Most voters live. (That no write is lost is part of `acknowledgedWriteLost`.)
/// - No node leads when it is granted.
/// - A single node is not refused if its shard can do without it.
/// - With `sync`, an in-sync replica is granted only after it has connected to its primary.
final class MaintenanceChecker: Checker {
    private struct Copy: Hashable {
        let shard: ShardID
        let node: NodeID
        let boot: Boot
    }

    private struct Proposal: Hashable {
        let maintenance: JobID
        let wallTime: Int64
    }

    /// The manual: "Just before granting a window, the leader contacts each node that must keep
    /// running". It asks for links and then for processes, and waits up to a second for each. In
    /// nanoseconds.
    private static let answerAgeLimit: Int64 = 2_500_000_000
    /// No clock of the simulator is faster than this, in percent of the true one.
    private static let clockRateLimit: Int64 = 105

    private var log = LogReplay()
    /// When the time to live of each maintenance began last, in true time.
    private var renewals: [JobID: Int64] = [:]
    /// For `maintenanceCausesOutage`: the processes that have got all data of their present shards.
    private var copies: Set<Copy> = []
    /// When each replica last ran with a link to its primary, by ``unpausedTime``.
    private var connectedAt: [InSyncMember: Int64] = [:]
    /// For `grantedBeforeLink`: the assignments of all primaries that each node has had a link to.
    private var followed: [NodeID: Set<ReplicationAssignment>] = [:]
    /// The replicas that were in sync and connected when a leader proposed a grant.
    private var reliableReplicas: [Proposal: Set<NodeID>] = [:]
    /// True time without the pauses of leaders, which may come between an answer and a grant.
    private var unpausedTime: Int64 = 0
    private var lastStep: Int64 = 0

    func stepped(_ node: SimNode, in world: World) {
        guard world.plan.maintenances != nil, let process = node.process,
            process.summary.identity.cluster == world.cluster
        else { return }
        noteLinks(of: process, in: world)
        guard let entries = log.advance(to: process) else { return }
        for entry in entries {
            noteCopies(in: entry.after)
            judge(entry, in: world)
        }
        noteCopies(in: process.engine.state)
        checkService(in: world)
    }

    /// The manual: "A window does not protect you from other failures." A replica may fail or fall
    /// behind while the grant is being committed, so `grantEndangersShard` counts the replicas at
    /// the moment of the proposal.
    func proposed(_ command: ClusterCommand, by process: SimProcess) {
        guard case .updateJob(let id, .maintenance(.grant(_, let time))) = command.action else {
            return
        }
        let inSync = process.published.view.state.shards.flatMap(\.inSync)
        let connected = inSync.filter { member in
            connectedAt[member].map { unpausedTime - $0 <= Self.answerAgeLimit } ?? false
        }
        reliableReplicas[Proposal(maintenance: id, wallTime: time)] = Set(connected.map(\.node))
    }

    func ended(_ node: SimNode, in world: World) { checkService(in: world) }

    /// A script has heard that waiting cannot help.
    func refused(_ request: MaintenanceRequest, _ blockers: [Blocker], in world: World) {
        guard world.autopilotRun.hasOnlyMaintenances, case .nodes(let ids) = request.scope,
            ids.count == 1, let spec = world.plan.autopilot?.spec,
            spec.replicasPerShard >= (world.storage.hasPromises ? 2 : 1)
        else { return }
        world.fail(
            .needlessRefusal, "\(world.describe(ids[0])) is refused: \(blockers.map(\.message))")
    }

    // MARK: The log

    private func judge(_ entry: LogReplay.Entry, in world: World) {
        for maintenance in entry.after.openMaintenances
        where maintenance.record.renewalRevision == entry.index.rawValue {
            renewals[maintenance.id] = world.time
            if maintenance.record.grant?.revision == entry.index.rawValue {
                judge(grantOf: maintenance, entry, in: world)
            }
        }
        for maintenance in entry.before.openMaintenances
        where entry.after.maintenance(maintenance.id)?.state == .expired {
            let age = world.time - renewals[maintenance.id, default: 0]
            if age * Self.clockRateLimit / 100 < maintenance.request.timeToLive.wholeNanoseconds {
                world.fail(
                    .maintenanceExpiresEarly,
                    "maintenance \(maintenance.id) expires after \(seconds(age)) s")
            }
        }
        if case .createJob(let job) = entry.command.action, entry.outcome == .job(job.id),
            entry.before.jobs[job.id] == nil
        {
            judge(job, after: entry.before, in: world)
        }
    }

    private func judge(grantOf maintenance: Maintenance, _ entry: LogReplay.Entry, in world: World)
    {
        let state = entry.after
        let tolerance = maintenance.request.tolerance
        let covered = state.nodesUnderMaintenance
        let wallTime = maintenance.record.grant?.time ?? 0
        let reliable = reliableReplicas[Proposal(maintenance: maintenance.id, wallTime: wallTime)]
        for id in maintenance.nodes {
            func fail(_ rule: Rule, _ problem: String) {
                world.fail(rule, "entry \(entry.index) grants \(world.describe(id)), \(problem)")
            }
            if entry.before.nodesUnderMaintenance[id] != nil {
                fail(.grantsOverlap, "which is granted")
            }
            if world.autopilotRun.hasOnlyMaintenances, world.leader?.identity?.node == id {
                fail(.leaderGranted, "which leads")
            }
            guard tolerance < .outage,
                let shard = state.nodes[id].flatMap({ state.shards[$0.shard] }),
                state.holdsKeys(shard.id)
            else { continue }
            if covered[shard.primary] != nil {
                fail(.grantEndangersShard, "and its primary is covered")
            }
            if state.runningFailover(of: shard.id) != nil {
                fail(.grantEndangersShard, "during a handover")
            }
            // The manual: with `sync`, a shard "has a second in-sync member that is connected to
            // the primary, so that it accepts writes". A shard without slots takes no writes.
            if tolerance == .none, state.requiresReplica(shard), state.hasSlots(shard),
                !shard.replicas.contains(where: {
                    reliable?.contains($0) == true && covered[$0] == nil
                })
            {
                fail(.grantEndangersShard, "and leaves its shard no connected replica in sync")
            }
            let hasConnected = followed[id, default: []].contains {
                $0.shard == shard.id && $0.since == shard.primarySince
            }
            if world.autopilotRun.hasOnlyMaintenances, state.settings.durability == .sync,
                state.hasSlots(shard), shard.isInSync(anyOf: [id]), !hasConnected
            {
                fail(.grantedBeforeLink, "which has not connected to its primary")
            }
        }
    }

    private func judge(_ job: Job, after state: ClusterState, in world: World) {
        let affected: [NodeID]
        switch job.kind {
        case .membership(let change): affected = [change.node]
        case .migration(let plan):
            affected = state.nodes.filter { plan.moves.map(\.target).contains($0.shard) }.map(\.id)
        default: return
        }
        let covered = state.nodesUnderMaintenance
        guard let id = affected.first(where: { covered[$0] != nil }) else { return }
        world.fail(
            .coveredNodeChanged, "\(world.describe(id)) is covered: \(world.describe(step: job))")
    }

    // MARK: The processes

    private func noteLinks(of process: SimProcess, in world: World) {
        if !world.nodes.contains(where: { $0.isPaused && $0.process?.summary.isLeader == true }) {
            unpausedTime += world.time - lastStep
        }
        lastStep = world.time
        for link in process.replicator.replicas where link.isComplete {
            guard let member = link.member else { continue }
            if let primary = process.replicator.assignment {
                followed[member.node, default: []].insert(primary)
            }
            let isRunning = world.nodes.contains {
                $0.identity?.node == member.node && $0.process?.replicator.boot == member.boot
            }
            if isRunning { connectedAt[member] = unpausedTime }
        }
    }

    private func noteCopies(in state: ClusterState) {
        copies = copies.filter { state.nodes[$0.node]?.shard == $0.shard }
        for shard in state.shards {
            copies.formUnion(
                shard.inSync.map { Copy(shard: shard.id, node: $0.node, boot: $0.boot) })
        }
    }

    private func checkService(in world: World) {
        guard world.autopilotRun.hasOnlyMaintenances, let state = log.state else { return }
        var boots: [NodeID: Boot] = [:]
        for process in world.members.compactMap(\.process) {
            boots[process.summary.identity.node] = process.replicator.boot
        }
        let covered = state.nodesUnderMaintenance
        for shard in state.shards where state.hasSlots(shard) {
            let name = "\(world.describe(shard.primary)), the primary of shard \(shard.id.short),"
            guard let boot = boots[shard.primary] else {
                return world.fail(.maintenanceCausesOutage, "\(name) is down")
            }
            if covered[shard.primary] != nil {
                world.fail(.maintenanceCausesOutage, "\(name) is covered")
            }
            // It has all data after a handover too, before its successor lists it.
            copies.insert(Copy(shard: shard.id, node: shard.primary, boot: boot))
            let hasReplica = shard.replicas.contains { id in
                boots[id].map { copies.contains(Copy(shard: shard.id, node: id, boot: $0)) } == true
            }
            if state.requiresReplica(shard), !hasReplica {
                world.fail(.maintenanceCausesOutage, "\(name) has no live replica with its data")
            }
        }
        guard let group = world.leader?.process?.summary.raftConfiguration else { return }
        let live = world.members.compactMap(\.identity?.raftID)
        for voters in [group.voters, group.outgoingVoters] where !voters.isEmpty {
            let count = voters.count(where: live.contains)
            if count <= voters.count / 2 {
                world.fail(.maintenanceCausesOutage, "only \(count) of \(voters.count) voters live")
            }
        }
    }
}

extension ClusterState {
    fileprivate func hasSlots(_ shard: Shard) -> Bool { !slots.slots(of: shard.id).isEmpty }
}
