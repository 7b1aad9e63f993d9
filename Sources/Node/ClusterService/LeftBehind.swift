// A slot assignment does not move keys. They stay on the node that served the slots before.

package import ClusterEngine
package import EmberCluster

/// Slots that leave a shard, or have left it, while their keys stay there.
package struct LeftBehind: Hashable, Sendable {
    /// The shard that served the slots last.
    package let shard: ShardID
    /// The node that has the keys.
    package let node: NodeID
    package let slots: SlotSet
    /// Only the node itself knows the number; nil when another node answers.
    package let keyCount: Int?
}

extension ClusterService {
    /// Keys that stay behind when slots without an owner go to a new shard. They are never served
    /// again.
    package func leftBehind(
        by assignments: [SlotAssignment], in view: ClusterView
    ) -> [LeftBehind] {
        let former = view.state.generations.formerOwners(besides: view.state.slots)
        return assignments.flatMap { assignment in
            leftBehind(
                assignment.slots, of: former.filter { $0.shard != assignment.shard }, in: view)
        }
    }

    /// Keys that stay behind when slots lose their owner. They are served again when the same shard
    /// gets the slots back.
    package func leftBehind(
        byTaking slots: SlotSet, from shard: ShardID?, in view: ClusterView
    ) -> [LeftBehind] {
        let runs = view.state.slots.runs.filter { shard == nil || $0.shard == shard }
        return leftBehind(slots, of: runs, in: view)
    }

    private func leftBehind(
        _ slots: SlotSet, of runs: [(range: SlotRange, shard: ShardID)], in view: ClusterView
    ) -> [LeftBehind] {
        view.state.shards.compactMap { shard in
            let held = SlotSet(runs.filter { $0.shard == shard.id }.map(\.range))
            let left = held.intersection(slots)
            guard !left.isEmpty else { return nil }
            let count =
                shard.primary == view.selfID
                ? left.slots.reduce(0) { $0 + keys.keyCount(in: $1) } : nil
            return count == 0
                ? nil
                : LeftBehind(shard: shard.id, node: shard.primary, slots: left, keyCount: count)
        }
    }
}
