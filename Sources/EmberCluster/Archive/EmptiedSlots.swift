/// Records that slots were assigned to another shard without their keys. The record stays until all
/// of them have been restored, or an operator has dismissed its finding.
package struct EmptiedSlots: Identifiable, Hashable, Sendable {
    package let id: UInt64
    /// The slots that have not been restored yet.
    package var slots: SlotSet
    /// When the slots were assigned, in Unix milliseconds.
    package let time: Int64

    /// The number of records that the log keeps. Further losses join the oldest record.
    package static let countLimit = 64

    package init(id: UInt64, slots: SlotSet, at time: Int64) {
        self.id = id
        self.slots = slots
        self.time = time
    }

    /// The subject of its finding.
    package var subject: String { "loss:\(id)" }
}

extension ClusterState {
    /// The slots that have lost their keys by an assignment, and still await a restore.
    package var emptiedSlots: OrderedTable<EmptiedSlots> { automation.emptiedSlots }

    /// Adds or replaces the record. A record without slots is removed.
    mutating func put(_ loss: EmptiedSlots) -> ApplyOutcome {
        let before = emptiedSlots
        if loss.slots.isEmpty {
            automation.emptiedSlots[loss.id] = nil
        } else if before[loss.id] == nil, before.count >= EmptiedSlots.countLimit,
            let oldest = before.min(by: { $0.time < $1.time })
        {
            automation.emptiedSlots.update(oldest.id) { $0.slots = $0.slots.union(loss.slots) }
        } else {
            automation.emptiedSlots[loss.id] = loss
        }
        return emptiedSlots == before ? .unchanged : .changed
    }
}
