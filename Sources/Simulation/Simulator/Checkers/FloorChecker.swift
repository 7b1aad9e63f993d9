import ClusterEngine
import ClusterService
import EmberCluster
import NodeDriver
import RaftConsensus
import ShardReplication

/// The floor of copies holds (see "The floor of copies" in EmberCluster/DESIGN.md).
///
/// - A shard with a floor of two has a replica in its in-sync set.
/// - With a spec of two replicas, a shard with a replica in sync has that floor.
/// - Only an operator or a recovery lowers the floor of a shard with keys.
/// - A shard that should have two replicas gets slots only with a replica in sync.
/// - A write that was executed under a floor of two is acknowledged only when a replica has it.
/// - A shard with two replicas takes writes soon after one of its machines is destroyed.
final class FloorChecker: Checker {
    /// How long writes may stop after the end of a machine, in nanoseconds.
    private static let resumptionLimit: Int64 = 5_000_000_000

    private var replays: [LogName: LogReplay] = [:]
    /// The end of each primary's stream when it learned of its floor of two.
    private var floorStarts: [Origin: UInt64] = [:]
    /// How much of each primary's stream has reached any replica.
    private var replicated: [Origin: UInt64] = [:]
    private var destroyedAt: Int64?
    private var hasResumed = false

    // MARK: The log

    func stepped(_ node: SimNode, in world: World) {
        guard world.storage.hasPromises, !node.isMisled, let process = node.process else { return }
        for entry in replays[process.summary.log, default: LogReplay()].advance(to: process) ?? [] {
            for shard in entry.after.shards {
                guard let fault = fault(of: shard, in: entry) else { continue }
                let moment = "after \(entry.command.name) at \(entry.index)"
                world.fail(
                    .floorBroken, "\(moment), shard \(shard.id.short) \(fault)"
                )
            }
        }
    }

    private func fault(of shard: Shard, in entry: LogReplay.Entry) -> String? {
        let state = entry.after
        if shard.floor.needsReplica, shard.inSync.count < 2 { return "is below its floor" }
        let wantsTwo = state.settings.usesFloors && state.shapingSpec?.replicasPerShard ?? 0 >= 2
        let isRecovering =
            state.processes[shard.primary]?.boot == .replaced
            || !state.hasConfirmedSync(in: shard.id)
        if wantsTwo, shard.inSync.count >= 2, !shard.floor.needsReplica, !isRecovering {
            return "has a replica in sync, and no floor"
        }
        guard let former = entry.before.shards[shard.id] else { return nil }
        if former.floor.needsReplica, !shard.floor.needsReplica, state.holdsKeys(shard.id),
            !mayLowerFloor(of: shard.id, entry)
        {
            return "has lost its floor"
        }
        if wantsTwo, shard.activeInSync.count < 2, getsSlots(shard.id, by: entry) {
            return "gets slots without a replica in sync"
        }
        return nil
    }

    private func mayLowerFloor(of shard: ShardID, _ entry: LogReplay.Entry) -> Bool {
        switch entry.command.action {
        case .batch(let parts):
            parts.contains { part in
                guard case .replicate(let node, _, _) = part.action else { return false }
                return entry.before.nodes[node]?.shard == shard
            }
        case .configure, .automate(.specify), .removeNode, .replicate: true
        case .failOver(let failover): failover.account.mode == .unsafe
        default: false
        }
    }

    private func getsSlots(_ shard: ShardID, by entry: LogReplay.Entry) -> Bool {
        switch entry.command.action {
        case .assignSlots, .formation:
            return entry.after.slots.slots(of: shard) != entry.before.slots.slots(of: shard)
        case .createJob(let job), .openSlot(let job):
            guard case .migration(let plan) = job.kind else { return false }
            // "Shards that already serve slots with a single copy may exchange slots"
            // (`autopilot.md`).
            let before = entry.before
            let isServing = !before.slots.slots(of: shard).isEmpty
            return before.jobs[job.id] == nil && entry.after.jobs[job.id] != nil
                && plan.moves.contains {
                    $0.target == shard && (!isServing || before.requiresReplica(in: $0.source))
                }
        default: return false
        }
    }

    // MARK: Writes

    func moved(_ node: SimNode, in world: World) { dataStepped(node, in: world) }

    func dataStepped(_ node: SimNode, in world: World) {
        guard world.storage.hasPromises, let process = node.process,
            let position = process.replicator.store.position
        else { return }
        let origin = Origin(shard: position.history.shard, since: position.history.since)
        guard process.replicator.assignment?.isPrimary == true else {
            // A former primary is no replica of its own history.
            guard process.replicator.assignment?.since == origin.since else { return }
            replicated[origin] = max(replicated[origin] ?? 0, position.offset)
            return
        }
        let needsReplica = process.member.floor.needsReplica
        floorStarts[origin] = needsReplica ? floorStarts[origin] ?? position.offset : nil
    }

    func acknowledged(_ position: HistoryPosition, by node: SimNode, in world: World) {
        // The step in which an operator's lower floor arrives releases replies before it ends.
        dataStepped(node, in: world)
        let origin = Origin(shard: position.history.shard, since: position.history.since)
        guard let start = floorStarts[origin],
            position.offset > max(start, replicated[origin] ?? 0)
        else { return }
        world.fail(
            .writeBelowFloor,
            "n\(node.index) acknowledges offset \(position.offset), which no replica has")
    }

    // MARK: A destroyed machine

    func judge(_ census: FaultCensus) {
        let world = census.world
        guard !hasResumed, world.nodes.contains(where: \.isDestroyed) else { return }
        let since = destroyedAt ?? world.time
        destroyedAt = since
        hasResumed = world.autopilotRun.service.shards.allSatisfy { $0.servedAt > since }
        guard !hasResumed, world.time - since > Self.resumptionLimit else { return }
        world.fail(.writesNotResumed, "no write since \(seconds(since)): \(census)")
    }
}
