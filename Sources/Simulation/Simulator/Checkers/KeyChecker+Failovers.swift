import ClusterEngine
import EmberCluster
import NodeDriver
import ShardReplication

extension KeyChecker {
    /// Whether the record names the loss of a primary that did not answer. In `sync` a 0 only says
    /// that no acknowledged write is lost.
    private func namesLossOfDead(_ failover: Failover, in world: World) -> Bool {
        let states = world.nodes.compactMap { $0.process?.engine.state }
        let primary = states.compactMap { $0.shards[failover.shard] }.first {
            $0.primarySince == failover.primarySince
        }?.primary
        let isSilent = failover.account.candidates.contains {
            $0.node == primary && $0.verdict == .silent
        }
        guard isSilent, let lost = failover.account.lostBytes else { return false }
        return lost > 0
            || states.allSatisfy {
                $0.settings.durability == .async && $0.settings.revision < failover.primarySince
            }
    }

    /// Whether a later process of the primary hands the shard over. A power cut may have taken its
    /// last writes before that.
    private func hasRestarted(_ failover: Failover, in world: World) -> Bool {
        let processes = world.nodes.compactMap { $0.process }
        return processes.contains { process in
            let state = process.engine.state
            guard let shard = state.shards[failover.shard],
                shard.primarySince == failover.primarySince
            else { return false }
            let named = state.processes[shard.primary]?.boot
            return processes.contains {
                $0.replicator.node == shard.primary && $0.replicator.boot != named
            }
        }
    }

    /// Whether an operator forces the shard onto a replica that only the floor keeps listed. The
    /// primary may have executed writes that still wait for that replica.
    private func isForcedOntoAbsent(_ failover: Failover, in world: World) -> Bool {
        guard failover.account.mode != .graceful else { return false }
        let shards = world.nodes.compactMap { $0.process?.engine.state.shards[failover.shard] }
        let successor = failover.successor.id
        return shards.contains {
            $0.primarySince == failover.primarySince && $0.isInSync(anyOf: [successor])
                && !$0.isActive(successor)
        }
    }

    /// A handover loses nothing, and a failover loses no more than its record says.
    ///
    /// The offsets are those of the former primary's part of the stream.
    func judge(_ failover: Failover, ofWritesFrom start: UInt64, to end: UInt64, in world: World) {
        let mayBeAhead =
            hasRestarted(failover, in: world) || isForcedOntoAbsent(failover, in: world)
        // The manual: with `sync`, `lost_bytes` "is 0 if the new primary has every acknowledged
        // write". The primary may have executed more. ``KeptWriteChecker`` checks the acknowledged
        // ones.
        let mayHaveMore = mayBeAhead && world.storage.hasPromises && failover.account.lostBytes == 0
        guard
            failover.account.fence == .released && !mayHaveMore
                || namesLossOfDead(failover, in: world)
        else { return }
        let fork = failover.account.candidates.first?.position
        let kept = fork?.history == failover.primarySince ? fork?.offset ?? 0 : start
        let lost = end - min(end, kept)
        let limit = failover.account.mode == .graceful ? 0 : failover.account.lostBytes ?? .max
        guard lost > limit else { return }
        world.fail(
            .successorLacksData,
            "\(lost) bytes of \(failover.shard) are lost by a failover that names "
                + "\(failover.account.lostBytes.map { "\($0)" } ?? "no number")")
    }
}
