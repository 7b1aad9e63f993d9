import ClusterEngine
import ClusterService
import EmberCluster
import NodeDriver
import RaftConsensus
import ShardReplication
import WireCodec

/// The recovery of a lost quorum (see "Recovering a lost quorum is a request" in
/// ClusterEngine/DESIGN.md). ``LeaseChecker`` follows the primaries of all logs, and
/// ``KeptWriteChecker`` and ``KeyFileChecker`` follow their writes.
///
/// - The survivors never have two logs with a leader.
/// - The new log has every entry that a survivor has applied before its promise.
/// - The new log continues the newest log that a survivor had at its promise.
/// - While the quorum lives, no node promises a recovery or forces one.
/// - Within 10 s plus `max_lease_ms` of a request that no fault disturbs, each shard with a
///   surviving member in sync is served.
/// - A node that was named as lost serves for at most 2 s after it reaches a survivor again.
final class RecoveryChecker: Checker {
    /// The shards that a recovery has not served yet.
    private struct Outage {
        let timeline: Timeline
        let requestedAt: Int64
        let deadline: Int64
        var shards: [ShardID]
    }

    /// In nanoseconds, as are the next two.
    private static let recoveryLimit: Int64 = 10_000_000_000
    private static let fenceLimit: Int64 = 2_000_000_000
    /// A node that has returned is in sync again after this time.
    private static let resyncTime: Int64 = 5_000_000_000

    /// The highest entry that each node has applied, in any of its processes.
    private var applied: [Int: (log: LogName, index: LogIndex)] = [:]
    /// The end of each node's log, without the entries that it got after a promise.
    private var ends: [Int: (log: LogName, position: LogPosition)] = [:]
    /// The first request since the last loss.
    private var request: (lossCount: Int, time: Int64)?
    private var outage: Outage?
    /// Since when each node that is left behind has been able to reach a survivor.
    private var contacts: [Int: Int64] = [:]
    /// The last later timeline that a process of each node has heard of.
    private var informed: [Int: (process: ProcessID, timeline: Timeline)] = [:]

    /// Whether a shard is not served yet, and its time has not run out.
    var awaitsShards: Bool { outage?.shards.isEmpty == false }

    func asked(in world: World) {
        guard request?.lossCount != world.recovery.lossCount else { return }
        request = (world.recovery.lossCount, world.time)
    }

    func forced(_ force: Force, by node: SimNode, in world: World) {
        for other in world.nodes where !force.lost.contains(other.index) {
            guard let known = applied[other.index],
                !world.recovery.isLeftBehind(other, in: known.log.timeline),
                !world.recovery.keeps(known.index, of: known.log.timeline, in: force.timeline)
            else { continue }
            world.fail(
                .recoveryLosesEntry,
                "n\(node.index) forces a log that ends at \(force.lastKept), and n\(other.index) "
                    + "has applied \(known.index)")
        }
        compareEnds(with: force, by: node, in: world)
        guard let request, let state = node.process?.engine.state else { return }
        let limit = Self.recoveryLimit + state.settings.leaseLengthMax.wholeNanoseconds
        let copies = world.nodes.filter { !force.lost.contains($0.index) }
            .compactMap { $0.process?.replicator }
        let shards = state.shards.filter { shard in
            // `lost-quorum.md` leaves replicas to the operator if they "have restarted, or have
            // data from a failover that only the lost nodes have made".
            let survivors =
                copies
                .filter { ($0.store.position?.history.since ?? 0) <= shard.primarySince }
                .map { InSyncMember(node: $0.node, boot: $0.boot) }
            return state.holdsKeys(shard.id)
                && survivors.contains {
                    shard.inSync.contains($0)
                        || $0.node == shard.primary && state.processes[$0.node]?.boot == $0.boot
                }
        }
        outage = Outage(
            timeline: force.timeline, requestedAt: request.time, deadline: request.time + limit,
            shards: shards.map(\.id))
    }

    /// `lost-quorum.md` gives up the latest changes only "if they had reached only the lost nodes".
    /// A survivor may have a committed entry without knowing that it is committed.
    private func compareEnds(with force: Force, by node: SimNode, in world: World) {
        for other in world.nodes where other !== node && !force.lost.contains(other.index) {
            guard let end = ends[other.index], end.log.timeline == force.parent,
                world.recovery.standings[other.index]?.isFenced == true,
                force.last.isOlder(than: end.position)
            else { continue }
            world.fail(
                .recoveryLosesEntry,
                "n\(node.index) forces a log that ends at \(force.last), and that of "
                    + "n\(other.index) ends at \(end.position)")
        }
    }

    /// A node that has promised can still lose entries that it has not flushed.
    private func noteEnd(of node: SimNode, _ process: SimProcess) {
        let log = process.summary.log
        let position = process.engine.lastPosition
        let hasShrunk = ends[node.index].map {
            $0.log == log && position.isOlder(than: $0.position)
        }
        if !process.summary.isFenced || hasShrunk == true { ends[node.index] = (log, position) }
    }

    func stepped(_ node: SimNode, in world: World) {
        guard world.recovery.isOn, let process = node.process,
            case let summary = process.summary, summary.identity.cluster == world.cluster
        else { return }
        let known = applied[node.index].flatMap { $0.log == summary.log ? $0.index : nil }
        // After its promise, a node can hear more only from nodes that are named as lost.
        if summary.applied > known ?? .zero, !summary.isFenced {
            applied[node.index] = (summary.log, summary.applied)
        }
        noteEnd(of: node, process)
        if world.recovery.lossCount == 0, summary.isFenced || !world.recovery.forces.isEmpty {
            world.fail(
                .recoveryDespiteQuorum,
                "n\(node.index) begins a recovery while the cluster has its quorum")
        }
        if summary.isLeader { compareLeaders(with: node, summary, in: world) }
        checkOutage(at: node, process, in: world)
        if !world.recovery.forces.isEmpty { checkReturns(in: world) }
    }

    private func compareLeaders(with node: SimNode, _ summary: EngineSummary, in world: World) {
        guard !world.recovery.isLeftBehind(node) else { return }
        for other in world.nodes where !world.recovery.isLeftBehind(other) {
            guard let theirs = other.process?.summary, theirs.isLeader,
                theirs.identity.cluster == world.cluster, theirs.timeline != summary.timeline
            else { continue }
            world.fail(
                .survivorsSplit,
                "the survivors n\(node.index) and n\(other.index) lead different logs")
        }
    }

    private func checkOutage(at node: SimNode, _ process: SimProcess, in world: World) {
        guard let outage else { return }
        if process.summary.timeline == outage.timeline, let shard = servedShard(of: node, in: world)
        {
            self.outage?.shards.removeAll { $0 == shard }
        }
        guard world.time > outage.deadline else { return }
        self.outage = nil
        guard world.recovery.disturbedUntil < outage.requestedAt - Self.resyncTime,
            let shard = outage.shards.first,
            request?.lossCount == world.recovery.lossCount, request?.time == outage.requestedAt
        else { return }
        world.fail(
            .recoveryIncomplete,
            "nobody serves \(shard) after the request of \(seconds(outage.requestedAt)) s")
    }

    private func servedShard(of node: SimNode, in world: World) -> ShardID? {
        guard let process = node.process, let assignment = process.replicator.assignment,
            assignment.isPrimary, process.published.leaseDeadline > node.clock.now(at: world.time)
        else { return nil }
        return assignment.shard
    }

    func received(
        _ message: BusMessage, from peer: PeerIdentity, by node: SimNode, in world: World
    ) {
        guard let summary = node.process?.summary, peer.cluster == summary.identity.cluster,
            peer.timeline.descends(from: summary.timeline)
        else { return }
        informed[node.index] = (node.processID, peer.timeline)
    }

    /// Contact is a message of a later log, or an open link to its leader, which calls its members.
    private func hasContact(_ node: SimNode, in world: World) -> Bool {
        guard let own = node.process?.summary, own.identity.cluster == world.cluster, !node.isPaused
        else { return false }
        if let (process, timeline) = informed[node.index], process == node.processID,
            timeline.descends(from: own.timeline)
        {
            return true
        }
        return world.nodes.contains { other in
            guard let process = other.process, process.summary.isLeader, !other.isPaused else {
                return false
            }
            return process.summary.timeline.descends(from: own.timeline)
                && process.published.view.state.nodes[own.identity.node] != nil
                && !world.network.isBlockedEitherWay(node.index, other.index)
        }
    }

    private func checkReturns(in world: World) {
        for node in world.nodes {
            guard hasContact(node, in: world) else {
                contacts[node.index] = nil
                continue
            }
            let since = contacts[node.index] ?? world.time
            contacts[node.index] = since
            guard world.time - since > Self.fenceLimit, servedShard(of: node, in: world) != nil
            else { continue }
            world.fail(
                .lostNodeServesOn,
                "n\(node.index) serves, and has been back since \(seconds(since)) s")
        }
    }
}

extension LogPosition {
    /// Whether a log that ends here is less up to date (Raft, section 5.4.1).
    fileprivate func isOlder(than other: LogPosition) -> Bool {
        (term, index) < (other.term, other.index)
    }
}
