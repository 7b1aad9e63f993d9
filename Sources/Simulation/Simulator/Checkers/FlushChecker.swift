import ClusterEngine
import ClusterService
import DataPath
import DurableLog
import EmberCluster
import NodeDriver
import ShardReplication

/// Checks the flushes of nodes that follow the cluster's durability while it changes (see "The
/// cluster decides about fsync" in KeyStorage/DESIGN.md).
///
/// - Files that claim to have all that a process has acknowledged do have it, after any power cut.
/// - While a shard reports `durable`, each in-sync member has flushed every acknowledged write.
/// - A member soon flushes as the setting says.
/// - In any run, no reply waits for the disk while the thread that flushes sleeps without a limit.
final class FlushChecker: Checker {
    /// A switch takes two flushes, in nanoseconds. The runs have no disk that hangs.
    private static let switchTime: Int64 = 5_000_000_000

    /// The last write that each process has acknowledged, to a client or to its primary.
    private var promises: [InSyncMember: HistoryPosition] = [:]
    /// The end of the writes that clients have heard of.
    private var ends: [EmberCluster.History: UInt64] = [:]
    /// Since when a node has not flushed as this durability says, by the node's index.
    private var mismatches: [Int: (durability: ClusterSettings.Durability, since: Int64)] = [:]

    func acknowledged(_ position: HistoryPosition, by node: SimNode, in world: World) {
        guard world.plan.disk.switchesDurability, let process = node.process,
            position.offset > ends[position.history] ?? 0
        else { return }
        ends[position.history] = position.offset
        let replicator = process.replicator
        promises[InSyncMember(node: replicator.node, boot: replicator.boot)] = position
        checkGuarantee(of: process, in: world)
    }

    func dataStepped(_ node: SimNode, in world: World) {
        guard world.plan.disk.switchesDurability, let process = node.process else { return }
        if let history = process.replicator.store.histories?.current {
            for link in process.replicator.replicas where link.isComplete {
                guard let member = link.member else { continue }
                promises[member] = HistoryPosition(history: history, offset: link.acknowledged)
            }
        }
        checkGuarantee(of: process, in: world)
        checkMode(of: node, process, in: world)
    }

    func started(_ node: SimNode, from recovered: RecoveredLog<ClusterCommand>, in world: World) {
        mismatches[node.index] = nil
        guard let replicator = node.process?.replicator, let found = replicator.store.position,
            let promise = promises[
                InSyncMember(node: replicator.node, boot: replicator.store.keptBoot)],
            promise.history == found.history, promise.offset > found.offset
        else { return }
        world.fail(
            .filesOverstate,
            "n\(node.index) has acknowledged offset \(promise.offset), and its files claim to "
                + "have everything with \(found.offset)")
    }

    /// Called when the flush thread sleeps with no pending wake-up and no deadline.
    func flushThreadSleeps(at node: SimNode, in world: World) {
        guard let process = node.process, let (reply, condition) = process.held.first,
            let assignment = process.replicator.assignment, assignment.isPrimary,
            assignment.since == reply.primarySince
        else { return }
        let effects = process.published.effects
        guard condition.offset > effects.flushedOffset, !effects.diskAdmission.isStalled else {
            return
        }
        world.fail(
            .writeNeverFlushed,
            "a reply of n\(node.index) waits for \(condition.offset) bytes, and no flush follows "
                + "that of \(effects.flushedOffset)")
    }

    private func checkGuarantee(of primary: SimProcess, in world: World) {
        guard primary.member.guarantee == .durable,
            let history = primary.replicator.store.histories?.current, let end = ends[history]
        else { return }
        for node in world.nodes {
            guard let process = node.process, let flushed = process.keyDisk?.flushedOffset,
                process.replicator.store.histories?.current == history, flushed < end
            else { continue }
            let member = InSyncMember(node: process.replicator.node, boot: process.replicator.boot)
            guard process === primary || primary.member.inSync.committed.contains(member) else {
                continue
            }
            world.fail(
                .guaranteeOverstated,
                "\(history.shard) reports durable, and n\(node.index) has flushed \(flushed) of "
                    + "\(end) acknowledged bytes")
        }
    }

    private func checkMode(of node: SimNode, _ process: SimProcess, in world: World) {
        let store = process.replicator.store
        let durability = process.engine.state.settings.durability
        // Without a leader, a restarted node cannot know whether its setting is current.
        guard process.keyDisk?.followsCluster == true, process.replicator.assignment != nil,
            store.histories != nil, process.published.view.condition.knowsPast,
            store.persistence != (durability == .sync ? .always : .everysec)
        else {
            mismatches[node.index] = nil
            return
        }
        if mismatches[node.index]?.durability != durability {
            mismatches[node.index] = (durability, world.time)
        }
        guard let since = mismatches[node.index]?.since, world.time - since > Self.switchTime else {
            return
        }
        world.fail(
            .durabilityIgnored, "n\(node.index) stays at \(store.persistence) under \(durability)")
    }
}
