import ClusterEngine
import EmberCluster
import RaftConsensus
import ShardReplication

/// An acknowledged write is lost only if every member that had to have it has lost its keys of that
/// time.
///
/// In `sync` these are the members that were in sync when the next primary was chosen. In `async`
/// it is the primary, if nobody else was. None is lost while nodes stop only under a maintenance.
///
/// A node that returns after a recovery takes no write away that a survivor has acknowledged since,
/// in any durability.
final class KeptWriteChecker: Checker {
    private struct Write {
        let offset: UInt64
        let time: Int64
        /// A primary that survives a recovery goes on with its history in the next log.
        var timeline = Timeline.original
    }

    /// Ascending.
    private var writes: [Origin: [Write]] = [:]
    private var writers: [Origin: SimNode] = [:]
    /// How the stream of each node has grown, by the node's index.
    private var arrivals: [Int: [(histories: HistoryChain, end: Write)]] = [:]
    /// By the last entry of each log that anybody has applied.
    private var inSyncSets: [Timeline: [ShardID: [NodeID]]] = [:]
    /// The in-sync set when this primary was chosen.
    private var guards: [Origin: [NodeID]] = [:]
    /// The log in which each failover has chosen its primary.
    private var choices: [Origin: Timeline] = [:]
    private var seenChanges: [LogIndex: Set<ClusterCommand>] = [:]
    private var judged: Set<Origin> = []

    func acknowledged(_ position: HistoryPosition, by node: SimNode, in world: World) {
        let origin = Origin(shard: position.history.shard, since: position.history.since)
        guard position.offset > writes[origin]?.last?.offset ?? 0,
            let timeline = node.process?.summary.timeline
        else { return }
        writers[origin] = node
        writes[origin, default: []].append(
            Write(offset: position.offset, time: world.time, timeline: timeline))
    }

    // MARK: The log

    func forced(_ force: Force, by node: SimNode, in world: World) {
        for shard in node.process?.engine.state.shards ?? OrderedTable() {
            inSyncSets[force.timeline, default: [:]][shard.id] = shard.inSync.map(\.node)
        }
    }

    func decided(_ action: EngineAction, by node: SimNode, in world: World) {
        guard world.plan.replicaCount > 0,
            let (command, index) = action.change,
            let state = node.process?.engine.state,
            seenChanges[index, default: []].insert(command).inserted
        else { return }
        var inSync = inSyncSets[state.timeline] ?? [:]
        defer { inSyncSets[state.timeline] = inSync }
        func forget(_ node: NodeID) { inSync = inSync.mapValues { $0.filter { $0 != node } } }
        switch command {
        case .setInSync(let shard, _, let members):
            // The floor keeps the last replica listed. "That replica has every acknowledged write,
            // so it is promoted if the primary fails" (`autopilot.md`).
            inSync[shard] = members.map(\.node) + (state.shards[shard]?.absentReplicas ?? [])
        case .failOver(let failover):
            var members = inSync[failover.shard]
            // In `async` a replica that has caught up counts as in sync before it is listed.
            if !world.storage.hasPromises, members?.contains(failover.successor.id) == false,
                failover.account.candidates.first?.verdict == .fit
            {
                members?.append(failover.successor.id)
            }
            guards[Origin(shard: failover.shard, since: index.rawValue)] = members
            choices[Origin(shard: failover.shard, since: index.rawValue)] = state.timeline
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
        guard let timeline = node.process?.summary.timeline else { return }
        let skipped = guards.keys.filter {
            $0.shard == current.shard && $0.since < current.since && !judged.contains($0)
                && world.recovery.keeps(
                    LogIndex($0.since), of: choices[$0] ?? timeline, in: timeline)
        }
        judged.formUnion(skipped + [current])
        let former = writes.keys.filter { $0.shard == current.shard && $0.since < current.since }
        for origin in former.sorted(by: { $0.since < $1.since }) {
            let end = histories.former.last { $0.history.since == origin.since }?.end ?? 0
            func isLost(_ write: Write) -> Bool {
                write.offset > end && timeline.includes(write.timeline)
            }
            let lost = writes[origin]?.first(where: isLost)
            let firstRecovered = writes[origin]?.first { isLost($0) && $0.timeline == timeline }
            writes[origin]?.removeAll(where: isLost)
            if let firstRecovered {
                checkReturned(node, with: histories, lacking: firstRecovered, of: origin, in: world)
            }
            if let lost, world.autopilotRun.hasOnlyMaintenances {
                world.fail(
                    .acknowledgedWriteLost,
                    "\(current.shard) loses a write of \(seconds(lost.time)) s")
            }
            guard let lost else { continue }
            var intact = world.nodes.filter { !mayHaveLost(lost, of: origin, at: $0) }
            if timeline != lost.timeline {
                // `lost-quorum.md`: "Writes that only the lost nodes have are lost".
                intact.removeAll {
                    world.recovery.isLeftBehind($0, in: lost.timeline)
                        || arrival(of: lost, of: origin, at: $0) == nil
                }
            }
            guard let holder = requiredHolder(among: intact, before: current, in: world),
                skipped.allSatisfy({
                    $0.since <= origin.since
                        || requiredHolder(among: intact, before: $0, in: world) != nil
                })
            else { continue }
            world.fail(
                .acknowledgedWriteLost,
                "n\(node.index) leads \(current.shard) since \(current.since) without the write "
                    + "that ended at \(lost.offset) since \(origin.since); the primary has up to "
                    + "\(end), and n\(holder.index) had it")
        }
    }

    /// The node leads without a write of the present log. Its data must not be that of a lost log,
    /// unless the writer has lost its own.
    private func checkReturned(
        _ node: SimNode, with histories: HistoryChain, lacking write: Write, of origin: Origin,
        in world: World
    ) {
        guard let force = world.recovery.forces.first(where: { $0.timeline == write.timeline }),
            force.lost.contains(node.index), let writer = writers[origin],
            !world.recovery.isLeftBehind(writer, in: write.timeline),
            !mayHaveLost(write, of: origin, at: writer)
        else { return }
        // Once the node has followed a history of the present log, the usual rules hold.
        if let last = histories.former.last?.history.since,
            last > force.lastKept.rawValue || last == origin.since
        {
            let choice = choices[Origin(shard: origin.shard, since: last)] ?? write.timeline
            if world.recovery.keeps(LogIndex(last), of: choice, in: write.timeline) { return }
        }
        world.fail(
            .returnLosesWrite,
            "n\(node.index) has returned, and leads \(origin.shard) without the writes of "
                + "n\(writer.index) from \(seconds(write.time)) s on")
    }

    /// The manual says that a machine which loses power loses "about the last second" of its own
    /// files. A replica that was away has written an older write in the second in which it came.
    private func mayHaveLost(_ write: Write, of origin: Origin, at node: SimNode) -> Bool {
        let arrival = arrival(of: write, of: origin, at: node)
        let times = [write.time, max(write.time, arrival ?? 0)]
        return node.keyLosses.contains { times.contains(where: $0.contains) }
    }

    /// When the node has got the write; nil if it never has.
    private func arrival(of write: Write, of origin: Origin, at node: SimNode) -> Int64? {
        arrivals[node.index]?.first { histories, end in
            let fork = histories.former.last { $0.history.since == origin.since }?.end ?? 0
            let common = histories.current.since == origin.since ? .max : fork
            return histories.current.shard == origin.shard
                && min(common, end.offset) >= write.offset
        }?.end.time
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
