import ClusterEngine
import EmberCluster
import RaftConsensus
import ShardReplication

/// F7: an acknowledged write is lost only if every member that had to have it has lost its keys of
/// that time.
///
/// In `sync` these are the members that were in sync when the next primary was chosen. In `async`
/// it is the primary, if nobody else was. None is lost while nodes stop only under a maintenance.
final class KeptWriteChecker: Checker {
    private struct Write {
        let offset: UInt64
        let time: Int64
    }

    /// Ascending.
    private var writes: [Origin: [Write]] = [:]
    /// How the stream of each node has grown, by the node's index.
    private var arrivals: [Int: [(histories: HistoryChain, end: Write)]] = [:]
    /// By the last entry of the log that anybody has applied.
    private var inSync: [ShardID: [NodeID]] = [:]
    /// The in-sync set when this primary was chosen.
    private var guards: [Origin: [NodeID]] = [:]
    private var seenEntries: Set<LogIndex> = []
    private var judged: Set<Origin> = []

    func acknowledged(_ position: HistoryPosition, by node: SimNode, in world: World) {
        let origin = Origin(shard: position.history.shard, since: position.history.since)
        if position.offset > writes[origin]?.last?.offset ?? 0 {
            writes[origin, default: []].append(Write(offset: position.offset, time: world.time))
        }
    }

    // MARK: The log

    func decided(_ action: EngineAction, by node: SimNode, in world: World) {
        guard world.plan.replicaCount > 0,
            let (command, index) = action.change,
            let state = node.process?.engine.state, seenEntries.insert(index).inserted
        else { return }
        switch command {
        case .setInSync(let shard, _, let members): inSync[shard] = members.map(\.node)
        case .failOver(let failover):
            var members = inSync[failover.shard]
            // In `async` a replica that has caught up counts as in sync before it is listed.
            if !world.storage.hasPromises, members?.contains(failover.successor.id) == false,
                failover.account.candidates.first?.verdict == .fit
            {
                members?.append(failover.successor.id)
            }
            guards[Origin(shard: failover.shard, since: index.rawValue)] = members
            inSync[failover.shard] = failover.inSync.map(\.node)
        case .admitProcess(let process, _):
            guard let shard = state.nodes[process.id]?.shard else { return }
            guards[Origin(shard: shard, since: index.rawValue)] = inSync[shard] ?? [process.id]
        case .moveSlots:
            // The manual: "Each slot is always on one shard with all its keys". So a shard that has
            // given all its slots away holds no write any more.
            writes = writes.filter { !state.slots.slots(of: $0.key.shard).isEmpty }
        case .replicate(let moved, _, _), .removeNode(let moved): forget(moved)
        default: if let change = command.memberChange { forget(change.node) }
        }
    }

    /// The node has left its shard.
    private func forget(_ node: NodeID) {
        for shard in inSync.keys { inSync[shard]?.removeAll { $0 == node } }
    }

    // MARK: The next primary

    func stepped(_ node: SimNode, in world: World) {
        guard world.plan.replicaCount > 0, let replicator = node.process?.replicator,
            let histories = replicator.store.histories
        else { return }
        let current = Origin(shard: histories.current.shard, since: histories.current.since)
        let offset = replicator.store.offset
        let last = arrivals[node.index]?.last
        if last?.histories.current != histories.current || last?.end.offset != offset {
            let end = Write(offset: offset, time: world.time)
            arrivals[node.index, default: []].append((histories, end))
        }
        guard case .primary? = replicator.assignment?.role, !judged.contains(current) else {
            return
        }
        // A primary can die before it is judged. What its choice has lost shows only now.
        let skipped = guards.keys.filter {
            $0.shard == current.shard && $0.since < current.since && !judged.contains($0)
        }
        judged.formUnion(skipped + [current])
        let former = writes.keys.filter { $0.shard == current.shard && $0.since < current.since }
        for origin in former.sorted(by: { $0.since < $1.since }) {
            let end = histories.former.last { $0.history.since == origin.since }?.end ?? 0
            let lost = writes[origin]?.first { $0.offset > end }
            writes[origin]?.removeAll { $0.offset > end }
            if let lost, world.autopilotRun.hasOnlyMaintenances {
                world.fail("F7", "\(current.shard) loses a write of \(seconds(lost.time)) s")
            }
            guard let lost else { continue }
            let intact = world.nodes.filter { !mayHaveLost(lost, of: origin, at: $0) }
            guard let holder = requiredHolder(among: intact, before: current, in: world),
                skipped.allSatisfy({
                    $0.since <= origin.since
                        || requiredHolder(among: intact, before: $0, in: world) != nil
                })
            else { continue }
            world.fail(
                "F7",
                "n\(node.index) leads \(current.shard) since \(current.since) without the write "
                    + "that ended at \(lost.offset) since \(origin.since); the primary has up to "
                    + "\(end), and n\(holder.index) had it")
        }
    }

    /// The manual says that a machine which loses power loses "about the last second" of its own
    /// files. A replica that was away has written an older write in the second in which it came.
    private func mayHaveLost(_ write: Write, of origin: Origin, at node: SimNode) -> Bool {
        let arrival = arrivals[node.index]?.first { histories, end in
            let fork = histories.former.last { $0.history.since == origin.since }?.end ?? 0
            let common = histories.current.since == origin.since ? .max : fork
            return histories.current.shard == origin.shard
                && min(common, end.offset) >= write.offset
        }
        let times = [write.time, max(write.time, arrival?.end.time ?? 0)]
        return node.keyLosses.contains { times.contains(where: $0.contains) }
    }

    /// One of these nodes that had to have all writes when the primary was chosen.
    private func requiredHolder(
        among nodes: [SimNode], before origin: Origin, in world: World
    ) -> SimNode? {
        guard let members = guards[origin], world.storage.hasPromises || members.count == 1
        else { return nil }
        return nodes.first { node in members.contains { $0 == node.identity?.node } }
    }
}
