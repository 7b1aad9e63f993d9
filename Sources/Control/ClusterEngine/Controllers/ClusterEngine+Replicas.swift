// The leader gives a shard without replicas one that another shard can spare.

import EmberCluster
import GossipProtocol

extension ClusterEngine {
    /// - Returns: Whether a replica moves.
    mutating func migrateReplica(at now: Instant) -> Bool {
        let barrier = state.settings.replicaMigrationBarrier
        guard controllers.replicas.isCheckDue(at: now), state.settings.migratesReplicas,
            state.shapingSpec == nil,
            state.pause(of: .failover, at: clock.wallTime(at: now)) == nil,
            state.shards.contains(where: { $0.replicas.count > barrier })
        else { return false }
        let serving = Set(state.slots.runs.map(\.shard))
        // A node under maintenance may be gone at any moment, and is expected back.
        let granted = state.nodesUnderMaintenance
        let views = state.shards.map { shard in
            ReplicaMigration.View(
                shard: shard, hasSlots: serving.contains(shard.id),
                isSteady: isSteady(shard, at: now),
                hasReplica: shard.replicas.contains { !isLost($0) || granted[$0] != nil },
                ready: shard.replicas.contains { granted[$0] != nil }
                    ? [] : readySuccessors(of: shard))
        }
        guard
            let move = controllers.replicas.nextMove(
                among: views, keeping: barrier, of: state.nodes, at: now)
        else { return false }
        outbox.log(.replicaMigrates(move.node, to: move.target))
        proposeInternally(.replicate(move.node, move.target, expecting: move.epoch), at: now)
        return true
    }

    private func isSteady(_ shard: Shard, at now: Instant) -> Bool {
        granter.report(of: shard.id)?.isGranted == true && granter.latestEnd(of: shard.id) > now
            && !controllers.failovers.isDeciding(shard.id, since: shard.primarySince)
            && openFailover(of: shard.id) == nil
    }

    /// A suspected node may well be there.
    private func isLost(_ node: NodeID) -> Bool {
        if node == local.id { return false }
        switch gossip.report(of: node)?.health {
        case .alive, .suspect: return false
        case .dead, .left, nil: return true
        }
    }
}
