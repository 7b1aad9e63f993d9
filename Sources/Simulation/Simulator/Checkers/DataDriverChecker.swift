import ClusterEngine
import ClusterService
import DataPath
import EmberCluster
import Keyspace
import NodeDriver
import ShardReplication
import WireCodec

/// Checks the rules between the threads of a node, and the data plane's own invariants.
///
/// - A command is admitted only when the data thread knows that it is the primary, and has
///   not stopped the data for a failover.
/// - A primary reports its data only when its replies have left.
/// - Writers wait for a replica that replies wait for, and never outrun it.
/// - A replica that takes over unlisted has the keys of all slots of its shard.
/// - `WAIT` counts only replicas that have had the write.
final class DataDriverChecker: Checker {
    private var steps = 0
    /// The linked replicas after the last step, by the number of their primary.
    private var members: [Int: [InSyncMember]] = [:]
    /// The furthest offset of each history that a whole copy has had, by the number of the node.
    private var reached: [EmberCluster.History: [Int: UInt64]] = [:]

    func dataStepped(_ node: SimNode, in world: World) {
        guard let driver = node.process?.driver else { return }
        noteOffset(of: node)
        members[node.index] = driver.replicator.replicas.compactMap(\.member)
        steps += 1
        if steps % world.plan.invariantInterval == 0 { driver.checkInvariants() }
    }

    private func noteOffset(of node: SimNode) {
        guard let replicator = node.process?.replicator, replicator.primary != nil,
            let position = replicator.store.position
        else { return }
        reached[position.history, default: [:]][node.index] = position.offset
    }

    func admitted(isWrite: Bool, by node: SimNode, in world: World) {
        guard world.plan.replicaCount > 0, let process = node.process else { return }
        if process.replicator.assignment?.isPrimary != true {
            world.fail(
                .threadsOutOfOrder, "n\(node.index) admits a command before its data has the role")
        }
        if process.replicator.isPaused {
            world.fail(
                .threadsOutOfOrder, "n\(node.index) admits a command while its data is stopped")
        }
        // A long command has passed the gate earlier.
        guard isWrite, process.gate.refreshedAt == node.clock.now(at: world.time) else { return }
        // Marks are no writes of clients, and pass no gate. So only effects count.
        let end = process.replicator.store.log.effectsEnd
        for link in process.replicator.replicas where isAwaited(link.member, by: process) {
            let sent = process.replicator.store.log.fedOffset(of: link.id) ?? link.sent
            let unsent = end - min(end, sent)
            guard unsent > process.backlogByteLimit else { continue }
            world.fail(
                .writersOutrunReplica, "n\(node.index) admits a write with \(unsent) bytes unsent")
        }
    }

    func unlinked(_ node: SimNode, in world: World) {
        guard let process = node.process, let last = process.replicator.ended.last,
            case .outrun(_, duringCopy: false) = last.end,
            let member = members[node.index]?.first(where: { $0.node == last.node }),
            isAwaited(member, by: process)
        else { return }
        world.fail(
            .writersOutrunReplica, "the writers of n\(node.index) have outrun a replica in sync")
    }

    private func isAwaited(_ member: InSyncMember?, by process: SimProcess) -> Bool {
        process.member.awaitsReplicas
            && process.member.inSync.awaited.contains { $0 == member }
    }

    func reported(_ report: StreamReport, by node: SimNode, in world: World) {
        guard let process = node.process, report != .empty, !process.held.isEmpty
        else { return }
        world.fail(.threadsOutOfOrder, "n\(node.index) reports its data while replies wait")
    }

    /// The leader's published state still shows the state before the entry.
    func decided(_ action: EngineAction, by node: SimNode, in world: World) {
        guard case .log(.applied(.failOver(let failover), .changed, _)) = action,
            node.process?.present.isLeader == true, let state = node.process?.published.view.state,
            let shard = state.shards[failover.shard], shard.primarySince == failover.primarySince,
            failover.account.candidates.first?.verdict == .fit,
            !shard.isInSync(anyOf: [failover.successor.id]),
            let replicator = world.nodes.lazy.compactMap(\.process?.replicator).first(where: {
                $0.node == failover.successor.id && $0.boot == failover.successor.boot
            }), replicator.isPaused
        else { return }
        for slot in world.plan.keyspace.watchedSlots where state.slots.owner(of: slot) == shard.id {
            guard replicator.store.keyspace.generation(of: slot) != state.generations[slot] else {
                continue
            }
            world.fail(
                .successorLacksSlot,
                "\(replicator.node.short) takes over without the keys of slot \(slot)")
        }
    }

    func waited(_ count: Int, through offset: UInt64, at node: SimNode, in world: World) {
        guard let histories = node.process?.replicator.store.histories else { return }
        // A primary that a recovery chooses again has callers of its former history.
        let containing =
            [histories.current] + histories.former.filter { $0.end >= offset }.map(\.history)
        let holders = containing.flatMap { reached[$0, default: [:]].filter { $1 >= offset }.keys }
        let known = Set(holders).count
        guard count > known else { return }
        world.fail(
            .waitCountsTooMany,
            "WAIT at n\(node.index) counts \(count) replicas, and \(known) have had it")
    }
}
