import DurableLog
import EmberCluster
import Keyspace
import ShardReplication

/// Two stores at one place of a shard's stream have the same keys, whatever way they took to it:
/// step by step, through a copy, from a disk, or over a failover. So no replica ever meets an
/// effect that it cannot execute.
final class CopyChecker: Checker {
    /// Each watched slot has its own digest, so a key in the wrong database shows.
    private var digests: [HistoryPosition: (slots: [SlotDigest], node: Int)] = [:]

    func started(_ node: SimNode, from recovered: RecoveredLog<ClusterCommand>, in world: World) {
        moved(node, in: world)
    }

    func moved(_ node: SimNode, in world: World) {
        guard let replicator = node.process?.replicator, let histories = replicator.store.histories,
            world.storage.persistence != nil
                || replicator.assignment?.role != .primary(isFollowed: false)
        else { return }
        // Later histories share the stream up to the fork with this one.
        let offset = replicator.store.offset
        // What damage has left of a base is at no position of the stream.
        guard offset > 0 else { return }
        let history = histories.former.first { $0.end >= offset }?.history ?? histories.current
        let position = HistoryPosition(history: history, offset: offset)
        let slots = world.plan.keyspace.watchedSlots.map {
            replicator.store.keyspace.digest(of: $0).digest
        }
        guard let known = digests[position] else {
            digests[position] = (slots, node.index)
            return
        }
        guard known.slots != slots else { return }
        world.fail(
            .replicaDiffers,
            "n\(node.index) and n\(known.node) have different keys at \(offset) since "
                + "\(history.since)")
    }

    func unlinked(_ node: SimNode, in world: World) {
        for link in node.process?.replicator.ended ?? [] {
            switch link.end {
            case .malformed, .storesDiffer:
                world.fail(.replicaDiffers, "n\(node.index): \(link.end)")
            default: break
            }
        }
    }
}
