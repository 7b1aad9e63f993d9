import ClusterEngine
import ClusterService
import EmberCluster
import RaftConsensus
import ShardReplication
import WireCodec

/// A member without the data of a shard becomes its primary only if nobody has the data. Each
/// history has one primary, and epochs do not go back. (``LeaseChecker`` checks that a former
/// primary stops serving.)
final class FailoverChecker: Checker {
    private struct History: Hashable {
        let log: LogName
        let shard: ShardID
        let since: Revision
    }

    private var primaries: [History: NodeID] = [:]
    private var epochs: [Int: (log: LogName, revision: Revision, epochs: [ShardID: ShardEpoch])] =
        [:]
    private var judged: Set<UInt64> = []

    func ended(_ node: SimNode, in world: World) { epochs[node.index] = nil }

    func decided(_ action: EngineAction, by node: SimNode, in world: World) {
        guard world.plan.replicaCount > 0 else { return }
        // Only the first node that applies an entry has the state of that time. Others catch up.
        if case .log(.applied(.admitProcess(let process, let last), .changed, let index)) = action,
            judged.insert(index.rawValue).inserted, last != .none
        {
            judge(process.id, of: node, in: world)
        }
        guard case .log(.applied(.failOver(let failover), .changed, let index)) = action,
            judged.insert(index.rawValue).inserted, failover.account.mode != .unsafe,
            hasMost(failover, in: world),
            isRunning(failover.successor, in: world),
            !isWhole(failover.successor.id, failover, for: node, in: world)
        else { return }
        // A primary that came back is a candidate. Without one, somebody else must be whole.
        let former = node.process?.engine.state.failovers[index.rawValue]?.formerPrimary
        let candidates = failover.account.candidates.map(\.node)
        if let former, !candidates.contains(former) {
            return world.fail(
                .successorLacksData, "\(failover.successor.id.short) gets a shard without its data")
        }
        let fork = node.process?.engine.state.failovers[failover.primarySince]?.fork
        let chosen = failover.account.candidates.first?.position
        let isBeyondFork = fork.map { chosen?.contains($0) == true } ?? false
        for member in failover.account.candidates where member.node != failover.successor.id {
            guard isWhole(member.node, failover, for: node, in: world) else { continue }
            // A successor beyond the fork lacks only what the last primary has written.
            if isBeyondFork, member.position?.history != failover.primarySince { continue }
            if hasStream(failover.successor.id, upTo: member.position, in: world) { continue }
            world.fail(
                .successorLacksData,
                "\(failover.successor.id.short) gets a shard whose data \(member.node.short) has")
        }
    }

    /// Whether the node has that part of an earlier history, although its data bears a later name.
    /// Among replicas out of sync, the cluster promotes the one "that has the most data"
    /// (`reference/backups.md`).
    private func hasStream(_ id: NodeID, upTo position: StreamPosition?, in world: World) -> Bool {
        let process = world.nodes.first { $0.identity?.node == id }?.process
        guard let position, let store = process?.replicator.store, store.offset >= position.offset
        else { return false }
        return store.histories?.former.contains {
            $0.history.since == position.history && $0.end >= position.offset
        } == true
    }

    /// A process that comes back has no data, so it gets the shard only if no replica has some.
    private func judge(_ id: NodeID, of node: SimNode, in world: World) {
        guard let state = node.process?.engine.state,
            let shard = state.nodes[id].flatMap({ state.shards[$0.shard] }), shard.primary == id
        else { return }
        for member in shard.inSync where member.node != id {
            let process = world.nodes.lazy.compactMap(\.process).first {
                $0.published.view.selfID == member.node && $0.published.view.boot == member.boot
            }
            if process?.replicator.store.histories != nil {
                world.fail(
                    .successorLacksData,
                    "\(id.short) comes back to a shard that \(member.node.short) has")
            }
        }
    }

    /// Of those who are fit, the one with the most data gets the shard.
    private func hasMost(_ failover: Failover, in world: World) -> Bool {
        let candidates = failover.account.candidates
        guard let chosen = candidates.first?.position else { return true }
        for other in candidates.dropFirst() where other.verdict == .fit {
            guard let position = other.position, position.history == chosen.history,
                position.offset > chosen.offset
            else { continue }
            world.fail(
                .successorLacksData,
                "\(failover.successor.id.short) gets a shard, and \(other.node.short) has more")
            return false
        }
        return true
    }

    /// The entry may be applied after a restart of everything. The successor's data is gone then,
    /// and the shard is decided anew.
    private func isRunning(_ process: NodeProcess, in world: World) -> Bool {
        world.nodes.contains {
            $0.process?.published.view.selfID == process.id
                && $0.process?.published.view.boot == process.boot
        }
    }

    /// By what the process reported when it paused its data. A process that follows another log
    /// than the node has reported to another leader.
    private func isWhole(_ id: NodeID, _ failover: Failover, for node: SimNode, in world: World)
        -> Bool
    {
        let process = world.nodes.lazy.compactMap(\.process).first {
            $0.published.view.selfID == id && $0.summary.timeline == node.process?.summary.timeline
        }
        guard let process, let report = process.dataThread.reported, report.isComplete,
            let position = report.position
        else { return false }
        let fork = process.engine.state.failovers[failover.primarySince]?.fork
        // The lost nodes of a recovery may have gone on to a later history.
        if position.history > failover.primarySince, !world.recovery.forces.isEmpty {
            let isContinued = process.replicator.store.histories?.former.contains {
                $0.history.since == failover.primarySince
                    || $0.history.since == fork?.history && $0.end >= fork?.offset ?? 0
            }
            return id == failover.successor.id && isContinued == true
        }
        // A member that has not reached the last primary yet has a part of its data.
        return position.history == failover.primarySince || fork?.contains(position) == true
    }

    func stepped(_ node: SimNode, in world: World) {
        guard world.plan.replicaCount > 0, let state = node.process?.published.view.state,
            case let log = LogName(cluster: state.id, timeline: state.timeline),
            epochs[node.index]?.revision != state.revision
        else { return }
        // `lost-quorum.md`: "You also lose the latest changes of the topology".
        let last = epochs[node.index].flatMap {
            world.recovery.keeps(LogIndex($0.revision), of: $0.log.timeline, in: log.timeline)
                ? $0 : nil
        }
        let before = last?.epochs ?? [:]
        var after: [ShardID: ShardEpoch] = [:]
        for shard in state.shards {
            after[shard.id] = shard.epoch
            if let last = before[shard.id], shard.epoch < last {
                world.fail(
                    .primariesOutOfOrder,
                    "the epoch of \(shard.id) goes back to \(shard.epoch.rawValue)")
            }
            let history = History(log: log, shard: shard.id, since: shard.primarySince)
            if primaries[history, default: shard.primary] != shard.primary {
                world.fail(
                    .primariesOutOfOrder, "two primaries of \(shard.id) since \(shard.primarySince)"
                )
            }
            primaries[history] = shard.primary
        }
        epochs[node.index] = (log, state.revision, after)
    }
}
