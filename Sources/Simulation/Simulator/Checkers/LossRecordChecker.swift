import ClusterEngine
import EmberCluster
import ShardReplication

/// A failover whose record has an exact loss of 0 keeps every write that the former primary has
/// acknowledged (`failover.md`). Nodes rely on that when they drop the rest of its stream.
final class LossRecordChecker: Checker {
    /// The end of the last write that each primary has acknowledged.
    private var acknowledgedEnds: [Origin: UInt64] = [:]
    /// For the primaries that such a failover has replaced, the end of the writes that it kept.
    private var keptEnds: [Origin: UInt64] = [:]
    /// The primaries that have survived the last quorum recovery.
    private var survivors: Set<Origin> = []

    func acknowledged(_ position: HistoryPosition, by node: SimNode, in world: World) {
        let origin = Origin(shard: position.history.shard, since: position.history.since)
        acknowledgedEnds[origin] = max(position.offset, acknowledgedEnds[origin] ?? 0)
        check(origin, in: world)
    }

    func decided(_ action: EngineAction, by node: SimNode, in world: World) {
        guard case .failOver(let failover)? = action.change?.command,
            failover.account.lostBytes == 0
        else { return }
        let origin = Origin(shard: failover.shard, since: failover.primarySince)
        // `lost-quorum.md`: "If a node that you name as lost is still running, a shard can have two
        // primaries". The abandoned side cannot know what the surviving one acknowledges.
        if survivors.contains(origin), world.recovery.isLeftBehind(node) { return }
        let fork = failover.account.candidates.first?.position
        keptEnds[origin] = fork?.history == failover.primarySince ? fork?.offset : 0
        check(origin, in: world)
    }

    /// A recovery abandons a log, whose last failovers then never took place.
    func forced(_ force: Force, by node: SimNode, in world: World) {
        keptEnds = [:]
        let lost = force.lost.compactMap { world.nodes[$0].identity?.node }
        let shards = node.process?.engine.state.shards.filter { !lost.contains($0.primary) } ?? []
        survivors = Set(shards.map { Origin(shard: $0.id, since: $0.primarySince) })
    }

    private func check(_ origin: Origin, in world: World) {
        guard let kept = keptEnds[origin], let end = acknowledgedEnds[origin], end > kept else {
            return
        }
        world.fail(
            .lossDenied,
            "a failover of \(origin.shard) names no loss, but keeps \(kept) of \(end) bytes")
    }
}
