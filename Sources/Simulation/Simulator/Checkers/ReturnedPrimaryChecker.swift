import ClusterEngine
import ClusterService
import DataPath
import DurableLog
import EmberCluster
import RaftConsensus
import WireCodec

/// A shard waits for a primary that has come back and may have the only copy of some writes
/// (`durability.md`): while it loads its keys, and in `sync` also while its files are damaged.
final class ReturnedPrimaryChecker: Checker {
    /// A process needs some time to find the leader, in nanoseconds.
    private static let contactTime: Int64 = 2_000_000_000

    private var startTimes: [Int: Int64] = [:]
    private var judged: Set<UInt64> = []

    func started(_ node: SimNode, from recovered: RecoveredLog<ClusterCommand>, in world: World) {
        startTimes[node.index] = world.time
    }

    func decided(_ action: EngineAction, by node: SimNode, in world: World) {
        // Only the first node that applies an entry sees the members as they were chosen.
        guard case .log(.applied(.failOver(let failover), .changed, let index)) = action,
            judged.insert(index.rawValue).inserted, failover.account.cause != .requested,
            let state = node.process?.engine.state,
            let id = state.failovers[index.rawValue]?.formerPrimary, id != failover.successor.id,
            let former = world.nodes.first(where: { $0.isUp && $0.identity?.node == id })
        else { return }
        let successor = failover.successor.id.short
        let candidates = failover.account.candidates
        if state.settings.durability == .sync {
            guard !candidates.contains(where: { $0.verdict == .fit }),
                former.process?.dataThread.reported?.isDamaged == true
            else { return }
            world.fail(.staleReplicaPromoted, "\(successor) replaces the damaged n\(former.index)")
        } else if isLoadingForLong(former, in: world), hasRestarted(failover.successor, in: world) {
            world.fail(.loadingPrimaryReplaced, "\(successor) replaces n\(former.index)")
        }
    }

    /// Loads are long only in plans whose nodes can always reach each other.
    private func isLoadingForLong(_ node: SimNode, in world: World) -> Bool {
        world.plan.disk.loadTimeMax > 0 && node.process?.published.effects.isLoading == true
            && world.time - startTimes[node.index, default: world.time] > Self.contactTime
    }

    private func hasRestarted(_ process: NodeProcess, in world: World) -> Bool {
        world.nodes.first { $0.identity?.node == process.id }?.process?.dataThread.reported?
            .isRecovered == true
    }
}
