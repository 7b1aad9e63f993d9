import ClusterEngine
import EmberCluster
import RaftConsensus
import ShardReplication

/// A node that never had all keys of a shard is not in its in-sync set. Only the latest primary
/// changes that set.
final class InSyncChecker: Checker {
    private struct Scope: Hashable {
        let cluster: ClusterID
        let shard: ShardID
    }

    private struct Copy: Hashable {
        let scope: Scope
        let member: InSyncMember
    }

    /// Processes that have had all keys of a shard.
    private var complete: Set<Copy> = []
    /// When each shard got another primary.
    private var successions: [Scope: [Revision: Timeline]] = [:]

    func moved(_ node: SimNode, in world: World) {
        guard let process = node.process, let histories = process.replicator.store.histories else {
            return
        }
        let replicator = process.replicator
        complete.insert(
            Copy(
                scope: Scope(
                    cluster: process.identity.cluster, shard: histories.current.shard),
                member: InSyncMember(node: replicator.node, boot: replicator.boot)))
    }

    func stepped(_ node: SimNode, in world: World) {
        if world.plan.replicaCount > 0 { moved(node, in: world) }
    }

    func decided(_ action: EngineAction, by node: SimNode, in world: World) {
        guard world.plan.replicaCount > 0,
            case .log(.applied(let change, .changed, let index)) = action,
            let log = node.process?.summary.log
        else { return }
        switch change {
        case .failOver(let failover):
            let scope = Scope(cluster: log.cluster, shard: failover.shard)
            successions[scope, default: [:]][index.rawValue] = log.timeline
        case .setInSync(let shard, let since, let members):
            let scope = Scope(cluster: log.cluster, shard: shard)
            judge(members, of: scope, since: since, at: index, of: log.timeline, in: world)
        default: break
        }
    }

    private func judge(
        _ members: [InSyncMember], of scope: Scope, since: Revision, at index: LogIndex,
        of timeline: Timeline, in world: World
    ) {
        let later = successions[scope, default: [:]].filter {
            $0 > since && $0 < index.rawValue
                && world.recovery.keeps(LogIndex($0), of: $1, in: timeline)
        }
        if let next = later.keys.min() {
            world.fail(
                .primariesOutOfOrder,
                "the primary since \(since) of \(scope.shard) is heard after \(next)")
        }
        for member in members where !complete.contains(Copy(scope: scope, member: member)) {
            world.fail(
                .successorLacksData, "\(member.node.short) is in sync, and has never had all keys")
        }
    }
}
