import ClusterEngine
import EmberCluster
import RaftConsensus
import ShardReplication

/// Judges maintenances by the log and by the processes that run (DESIGN D27), without their rules.
///
/// These hold among all faults:
/// - N1: two granted maintenances share no node.
/// - N2: by the log, a grant leaves each shard a primary, and a replica in sync if its writes need
///   one, unless the client has accepted less.
/// - N3: no job adds, releases or removes a covered node, or brings its shard slots.
/// - N4: no maintenance expires before its time.
///
/// These hold while nodes stop only under a maintenance:
/// - N5: each shard has a live primary that is not covered, and a live replica with all data if its
///   writes need one. Most voters live. (That no write is lost is part of F7.)
/// - N6: no node leads when it is granted.
/// - N7: a single node is not refused if its shard can do without it.
final class MaintenanceChecker: Checker {
    private struct Copy: Hashable {
        let shard: ShardID
        let node: NodeID
        let boot: Boot
    }

    /// No clock of the simulator is faster than this, in percent of the true one.
    private static let clockRateLimit: Int64 = 105

    private var log = LogReplay()
    /// When the time to live of each maintenance began last, in true time.
    private var renewals: [JobID: Int64] = [:]
    /// The processes that the log has listed in their present shards. One that lags for a moment
    /// is taken off that list, which no maintenance can prevent.
    private var copies: Set<Copy> = []

    func stepped(_ node: SimNode, in world: World) {
        guard world.plan.maintenances != nil, let process = node.process,
            process.summary.identity.cluster == world.cluster,
            let entries = log.advance(to: process)
        else { return }
        for entry in entries {
            noteCopies(in: entry.after)
            judge(entry, in: world)
        }
        noteCopies(in: process.engine.state)
        checkService(in: world)
    }

    func ended(_ node: SimNode, in world: World) { checkService(in: world) }

    /// A script has heard that waiting cannot help.
    func refused(_ order: MaintenanceOrder, _ blockers: [Blocker], in world: World) {
        guard world.autopilotRun.hasOnlyMaintenances, case .nodes(let ids) = order.scope,
            ids.count == 1, let spec = world.plan.autopilot?.spec,
            spec.replicasPerShard >= (world.storage.hasPromises ? 2 : 1)
        else { return }
        world.fail("N7", "\(world.describe(ids[0])) is refused: \(blockers.map(\.message))")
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
        where entry.after.maintenance(maintenance.id)?.status == .expired {
            let age = world.time - renewals[maintenance.id, default: 0]
            if age * Self.clockRateLimit / 100 < maintenance.order.timeToLive.wholeNanoseconds {
                world.fail("N4", "maintenance \(maintenance.id) expires after \(seconds(age)) s")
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
        let tolerance = maintenance.order.tolerance
        let covered = state.nodesUnderMaintenance
        for id in maintenance.nodes {
            func fail(_ rule: String, _ problem: String) {
                world.fail(rule, "entry \(entry.index) grants \(world.describe(id)), \(problem)")
            }
            if entry.before.nodesUnderMaintenance[id] != nil { fail("N1", "which is granted") }
            if world.autopilotRun.hasOnlyMaintenances, world.leader?.identity?.node == id {
                fail("N6", "which leads")
            }
            guard tolerance < .outage,
                let shard = state.nodes[id].flatMap({ state.shards[$0.shard] }),
                state.holdsKeys(shard.id)
            else { continue }
            if covered[shard.primary] != nil { fail("N2", "and its primary is covered") }
            if state.runningFailover(of: shard.id) != nil { fail("N2", "during a handover") }
            // A migration may have begun since the leader's plan. It waits for a replica.
            if tolerance == .none, state.settings.requiresReplicas, state.hasSlots(shard),
                !copies.contains(where: {
                    $0.shard == shard.id && $0.node != shard.primary && covered[$0.node] == nil
                })
            {
                fail("N2", "and leaves its shard no replica in sync")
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
        world.fail("N3", "\(world.describe(id)) is covered: \(world.describe(step: job))")
    }

    // MARK: The processes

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
                return world.fail("N5", "\(name) is down")
            }
            if covered[shard.primary] != nil { world.fail("N5", "\(name) is covered") }
            // It has all data after a handover too, before its successor lists it.
            copies.insert(Copy(shard: shard.id, node: shard.primary, boot: boot))
            let hasReplica = shard.replicas.contains { id in
                boots[id].map { copies.contains(Copy(shard: shard.id, node: id, boot: $0)) } == true
            }
            if state.settings.requiresReplicas, !hasReplica {
                world.fail("N5", "\(name) has no live replica with its data")
            }
        }
        guard let group = world.leader?.process?.summary.raftConfiguration else { return }
        let live = world.members.compactMap(\.identity?.raftID)
        for voters in [group.voters, group.outgoingVoters] where !voters.isEmpty {
            let count = voters.count(where: live.contains)
            if count <= voters.count / 2 {
                world.fail("N5", "only \(count) of \(voters.count) voters live")
            }
        }
    }
}

extension ClusterState {
    fileprivate func hasSlots(_ shard: Shard) -> Bool { !slots.slots(of: shard.id).isEmpty }
}
