import ClusterService
import DataPath
import EmberCluster
import NodeDriver
import ShardReplication

/// The end of a process loses no acknowledged write of a replica that keeps up.
///
/// - When a write is acknowledged, its effect is on the connection of each such replica. A replica
///   keeps up from when its connection has taken the whole stream until the connection is full.
/// - So is each effect when the primary begins a flush that replies wait for.
/// - The replica of a dead primary executes these effects before it reports to the leader, unless
///   the network loses or delays them.
final class FeedChecker: Checker {
    private struct Follower {
        let id: LinkID
        let link: SimDataLink
        /// Of the connection, when the replica had caught up.
        let fullCount: Int
        /// The offset at which the effects on the connection begin.
        let start: UInt64
        /// The last write that was acknowledged since then.
        var acknowledged: HistoryPosition?

        var way: SimDataLink.Way { link.way(to: .opener) }
        var sent: UInt64 { start + way.effectByteCount }
        var keepsUp: Bool { link.isIntact && way.fullCount == fullCount }
    }

    /// By the number of their primary.
    private var followers: [Int: [Follower]] = [:]
    /// The followers of dead primaries by their own number, with the time of the death.
    private var heirs: [Int: (follower: Follower, since: Int64)] = [:]

    func dataStepped(_ node: SimNode, in world: World) {
        guard let replicator = node.process?.replicator else { return }
        var known = followers[node.index]?.filter(\.keepsUp) ?? []
        for link in replicator.replicas
        where link.phase == .following && !known.contains(where: { $0.id == link.id }) {
            let name = SimDataLink.Name.data(DataLink(.replication, link.id))
            guard link.sent == replicator.store.offset,
                let wire = world.connection(at: .init(process: node.processID, link: name))?.link,
                link.isComplete, wire.way(to: .opener).byteCount < world.plan.connectionRoom
            else { continue }
            let way = wire.way(to: .opener)
            let start = link.sent - way.effectByteCount
            known.append(Follower(id: link.id, link: wire, fullCount: way.fullCount, start: start))
        }
        followers[node.index] = known
    }

    func acknowledged(_ position: HistoryPosition, by node: SimNode, in world: World) {
        guard let replicator = node.process?.replicator else { return }
        for (index, follower) in (followers[node.index] ?? []).enumerated() where follower.keepsUp {
            guard replicator.replicas.contains(where: { $0.id == follower.id }),
                position.history == replicator.store.histories?.current
            else { continue }
            let sent = follower.sent
            if sent < position.offset {
                world.fail(
                    .replicaMissesLastWrites,
                    "n\(node.index) acknowledges the write that ended at \(position.offset), and "
                        + "sent \(sent) bytes to n\(follower.link[.opener].node), which keeps up"
                )
            }
            followers[node.index]?[index].acknowledged = position
        }
    }

    func flushBegan(at node: SimNode, in world: World) {
        guard let process = node.process, process.keyDisk?.flushing == .always else { return }
        let written = process.published.effects.writtenOffset
        for follower in followers[node.index] ?? [] where follower.keepsUp {
            guard follower.sent < written,
                process.replicator.replicas.contains(where: { $0.id == follower.id })
            else { continue }
            world.fail(
                .groupNotSent,
                "n\(node.index) flushes \(written) bytes, and sent \(follower.sent) to "
                    + "n\(follower.link[.opener].node), which keeps up")
        }
    }

    func ended(_ node: SimNode, in world: World) {
        heirs[node.index] = nil
        // The manual: "The network delays the last packets of the crashed process for 50 ms". The
        // replica's clock may run a little fast.
        let timeout: Int64 = 45_000_000
        for follower in followers.removeValue(forKey: node.index) ?? [] {
            let end = follower.link[.opener]
            let way = follower.way
            guard !follower.link.isSilent, !way.isUnread, way.blockedSince == nil,
                way.lastArrival < world.time + timeout,
                world.process(end.process)?.replicator.isPaused == false
            else { continue }
            heirs[end.node] = (follower, world.time)
        }
    }

    func unlinked(_ node: SimNode, in world: World) {
        guard let (follower, since) = heirs.removeValue(forKey: node.index),
            let position = follower.acknowledged, follower.way.disturbedAt < since,
            let replicator = node.process?.replicator, replicator.store.offset < position.offset
        else { return }
        switch replicator.ended.last?.end {
        case .roleChanged? where replicator.isPaused, .disconnected?: break
        default: return
        }
        world.fail(
            .replicaMissesLastWrites,
            "n\(node.index) stops at \(replicator.store.offset), and its dead primary has sent and "
                + "acknowledged the write that ended at \(position.offset)")
    }
}
