import ClusterEngine
import ClusterService
import EmberCluster
import Keyspace
import NodeDriver
import RaftConsensus
import ShardReplication
import SlotMigration

/// Watches slots that change hands. ``KeyChecker`` follows their keys.
///
/// The next primary of a target has the moved keys, if a node that had to keep them could be
/// chosen. A target never finds other keys than its source has; the product would only try again. A
/// primary has arriving keys only while a link brings them. Slots move only between the primaries
/// that have copied them. A target sends no client back to the source.
final class MoveChecker: Checker {
    /// A target has asked the log for slots.
    private struct Claim: Identifiable {
        /// Of the pause.
        let id: Revision
        let slots: SlotSet
        let history: EmberCluster.History
        /// The keys are in the target's stream up to here.
        let offset: UInt64
        let time: Int64
        /// The target's primary, if it has a disk for its keys.
        let disk: NodeID?
        /// Its only replica in sync. Of several, nobody knows which one has the keys.
        let replica: InSyncMember?
        /// The entry that has moved the slots, and its log.
        var grant: (index: LogIndex, timeline: Timeline)?
    }

    /// A target lets clients wait for a second at most, by its own clock. In nanoseconds.
    private static let claimTime: Int64 = 900_000_000

    private var claims = OrderedTable<Claim>()
    private var pauses: [Revision: SlotPause] = [:]
    private var lastFailovers: [Timeline: [ShardID: Revision]] = [:]
    private var seenEntries: Set<LogIndex> = []

    func secured(_ pause: Revision, by node: SimNode, in world: World) {
        guard claims[pause] == nil, let process = node.process,
            let takeover = process.mover.takeovers.open[pause],
            let history = process.replicator.store.histories?.current
        else { return }
        let inSync = process.member.inSync.committed
        claims[pause] = Claim(
            id: pause, slots: takeover.slots, history: history, offset: takeover.offset,
            time: world.time, disk: process.keyDisk == nil ? nil : process.mover.node,
            replica: inSync.count == 1 ? inSync.first : nil)
    }

    // MARK: The log

    func decided(_ action: EngineAction, by node: SimNode, in world: World) {
        guard world.threads.hasMigrations, let (command, index) = action.change,
            let timeline = node.process?.summary.timeline, seenEntries.insert(index).inserted
        else { return }
        switch command {
        case .pauseSlots(let pause): pauses[index.rawValue] = pause
        case .failOver(let failover):
            lastFailovers[timeline, default: [:]][failover.shard] = index.rawValue
        case .moveSlots(let id):
            claims.update(id) { $0.grant = (index, timeline) }
            guard let move = pauses[id]?.move else { return }
            for shard in [move.source, move.target] where lastFailovers[timeline]?[shard] ?? 0 > id
            {
                world.fail(
                    .moveAfterFailover, "the slots of pause \(id) move after a failover of \(shard)"
                )
            }
        default: break
        }
    }

    // MARK: Primaries

    func stepped(_ node: SimNode, in world: World) {
        guard world.threads.hasMigrations, let process = node.process,
            case .primary? = process.replicator.assignment?.role,
            let histories = process.replicator.store.histories
        else { return }
        checkStaging(at: node, process, in: world)
        if process.mover.totals.mismatchCount > 0 {
            world.fail(.movedKeysDiffer, "n\(node.index) has got other keys than their source has")
        }
        for claim in claims where claim.history.shard == histories.current.shard {
            // `lost-quorum.md`: "You also lose the latest changes of the topology".
            guard let (index, timeline) = claim.grant,
                world.recovery.keeps(index, of: timeline, in: process.summary.timeline)
            else { continue }
            if claim.history == histories.current {
                checkRedirects(of: claim, at: node, process, in: world)
            } else if claim.history.since < histories.current.since {
                claims[claim.id] = nil
                checkKeys(of: claim, in: histories, at: node, process, in: world)
            }
        }
    }

    private func checkStaging(at node: SimNode, _ process: SimProcess, in world: World) {
        for slot in History.watchedSlots where process.keyspace.isArriving(slot) {
            if process.mover.receivers.contains(where: { $0.batch.contains(slot) }) { continue }
            world.fail(
                .stagedKeysAbandoned,
                "n\(node.index) waits for keys of slot \(slot), and nobody sends any")
        }
    }

    private func checkRedirects(
        of claim: Claim, at node: SimNode, _ process: SimProcess, in world: World
    ) {
        guard world.time < claim.time + Self.claimTime, let slot = claim.slots.ranges.first?.start
        else { return }
        let routing = process.published.routing
        guard routing.owned.generations[slot] < claim.id, case .moved = routing.route(slot),
            !routing.isClaimed(slot)
        else { return }
        world.fail(
            .targetRedirects, "n\(node.index) has got slot \(slot), and sends its clients away")
    }

    private func checkKeys(
        of claim: Claim, in histories: HistoryChain, at node: SimNode, _ process: SimProcess,
        in world: World
    ) {
        let end = histories.former.last { $0.history == claim.history }?.end ?? 0
        // The manual says of `--repair-keys` after the loss of `keys/`: "The shard then starts
        // empty". It also says that a replica "never serves a partial copy".
        let record = process.engine.state.failovers[histories.current.since]
        let candidates = record?.account.candidates ?? []
        let startsEmpty =
            candidates.allSatisfy { $0.node == process.mover.node || $0.verdict == .incomplete }
            && world.plan.schedule.faults.contains { $0.action == .loseKeys(node.index) }
            && node.keyLosses.contains { $0.contains(claim.time) }
        guard end < claim.offset, !startsEmpty else { return }
        let fit = candidates.filter { $0.verdict == .fit }.map(\.node)
        let successor = InSyncMember(node: process.mover.node, boot: process.replicator.boot)
        let hasDisk = (fit + [successor.node]).contains { $0 == claim.disk }
        guard hasDisk || successor == claim.replica && fit.contains(successor.node) else { return }
        world.fail(
            .movedKeysLost,
            "n\(node.index) leads without the keys of pause \(claim.id): it has \(end) bytes of "
                + "\(claim.offset)")
    }
}
