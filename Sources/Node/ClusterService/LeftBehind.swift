// Changes of slot ownership that move no keys. The keys stay on the node that served the slots
// before, and the client gets a warning about them.

import ClusterEngine
package import EmberCluster

/// Slots that leave a shard, or have left it, while their keys stay there.
package struct LeftBehind: Hashable, Sendable {
    /// The shard that served the slots last.
    package let shard: ShardID
    /// The node that has the keys.
    package let node: NodeID
    package let slots: SlotSet
    /// The number of keys, which only their node knows; nil if another node answers, or if a slow
    /// script blocks the count.
    package let keyCount: Int?

    /// Says which keys stay where.
    package var clause: String {
        let keys = keyCount?.keys ?? "any keys"
        let slotsText = slots.count == 1 ? "slot \(slots)" : "\(slots.count) slots"
        return "\(keys) of \(slotsText) will remain on node \(node.short)"
    }
}

/// The result of a change of slot owners.
package struct SlotReport: Sendable {
    /// The shards that have gained or lost slots.
    package let shards: [ShardID]
    package let leftBehind: [LeftBehind]
}

extension ClusterService {
    /// Gives unowned slots to shards, all or none. Keys of these slots that a former owner still
    /// has are never served again.
    ///
    /// - Throws: What ``assign(_:)`` throws.
    package func assignSlots(
        _ assignments: [SlotAssignment]
    ) async throws(ClusterError) -> PlannedChange<SlotReport> {
        if receipt != nil {
            return .unchanged(SlotReport(shards: assignments.map(\.shard), leftBehind: []))
        }
        let view = try await viewToPlanOn()
        let left = leftBehind(by: assignments, in: view)
        return reviewed(in: view) { view throws(ClusterError) in
            try Self.planAssignment(assignments, leaving: left, in: view)
        } commit: { () throws(ClusterError) in
            try await assignWithoutKeys(assignments, in: view)
            return SlotReport(shards: assignments.map(\.shard), leftBehind: left)
        }
    }

    /// Like ``assign(_:)``, but also records the slots that lose their keys by it.
    ///
    /// - Parameter view: A view from before the assignment.
    func assignWithoutKeys(
        _ assignments: [SlotAssignment], in view: ClusterView
    ) async throws(ClusterError) {
        let left = leftBehind(by: assignments, in: view)
        try await assign(assignments)
        guard view.state.archive.isOn || view.state.hasCopyElsewhere else { return }
        // Also count slots whose former shard has been removed, because their keys are gone too.
        let generations = view.state.generations
        let orphans = assignments.flatMap(\.slots.slots).filter {
            generations[$0] != 0 && generations.holder(of: $0) == nil
        }
        let emptied = SlotSet(left.flatMap(\.slots.ranges) + orphans.map { SlotRange($0) })
        if !emptied.isEmpty { await record(emptied: emptied) }
    }

    /// Takes slots from all owners, or from one only. Slots without an owner do not change.
    /// The keys are served again when the same shard gets the slots back.
    package func unassignSlots(
        _ slots: SlotSet, from shard: ShardID?
    ) async throws(ClusterError) -> PlannedChange<SlotReport> {
        let view = try await viewToPlanOn()
        let runs = view.state.slots.runs.filter { shard == nil || $0.shard == shard }
        let left = leftBehind(slots, of: runs, in: view)
        let owners = view.state.shards.map(\.id).filter { owner in
            (shard == nil || shard == owner)
                && !view.state.slots.slots(of: owner).intersection(slots).isEmpty
        }
        return reviewed(in: view) { view throws(ClusterError) in
            try Self.planUnassignment(of: slots, from: shard, leaving: left, in: view)
        } commit: { () throws(ClusterError) in
            try await commit(.unassignSlots(slots, from: shard))
            return SlotReport(shards: owners, leftBehind: left)
        }
    }

    private func leftBehind(by assignments: [SlotAssignment], in view: ClusterView) -> [LeftBehind]
    {
        let former = view.state.generations.formerOwners(besides: view.state.slots)
        return assignments.flatMap { assignment in
            leftBehind(
                assignment.slots, of: former.filter { $0.shard != assignment.shard }, in: view)
        }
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
                ? keys.unlessStalled { left.slots.reduce(0) { $0 + keys.keyCount(in: $1) } } : nil
            return count == 0
                ? nil
                : LeftBehind(shard: shard.id, node: shard.primary, slots: left, keyCount: count)
        }
    }
}
