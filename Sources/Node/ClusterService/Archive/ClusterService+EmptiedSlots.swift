// Slots that were assigned to another shard without their keys. The state keeps them until they are
// restored, so that the finding `slots_emptied` outlasts audit records and ended jobs.
//
// Feature level 7 has no such state, and stores the slots as text in audit records. The leader
// converts those records once the level allows it.

import ClusterEngine
import EmberCluster

extension ClusterService {
    /// Records that an assignment has just left these slots without their keys.
    func record(emptied slots: SlotSet) async {
        // Without an archive no leader does this, and the loss could join a dismissed record.
        await updateEmptiedSlots()
        let loss = EmptiedSlots(id: control.randomNumber(), slots: slots, at: wallMilliseconds())
        // The assignment has succeeded, so an error must not reach the client. The audit takes the
        // slots instead, and keeps trying to commit them.
        guard await !commit(loss) else { return }
        for text in AuditedLoss.texts(of: slots) {
            recordChange(ChangeSummary(AuditedLoss.name, of: "cluster:\(view.state.id)", text))
        }
    }

    /// Removes restored slots and dismissed losses from the state, and adds the losses that only
    /// the audit has. The next call repeats a failed commit.
    func updateEmptiedSlots() async {
        let state = view.state
        for var loss in state.unrestoredLosses(at: wallMilliseconds()) {
            if state.archive.dismissed.contains(loss.subject) { loss.slots = SlotSet() }
            let stored = state.emptiedSlots[loss.id]?.slots
            guard loss.slots != stored ?? SlotSet(),
                stored != nil || state.emptiedSlots.count < EmptiedSlots.countLimit
            else { continue }
            guard await commit(loss) else { return }
        }
    }

    /// Returns whether the log has taken the record.
    private func commit(_ loss: EmptiedSlots) async -> Bool {
        let command = ClusterCommand.archive(.recordEmptied(loss))
        guard command.level <= view.state.featureLevel else { return false }
        return (try? await acting(for: .node).commit(command)) != nil
    }
}

extension ClusterState {
    /// The recorded losses, each without the slots that have been restored. That may leave none.
    ///
    /// - Parameter now: In Unix milliseconds.
    func unrestoredLosses(at now: Int64) -> [EmptiedSlots] {
        let audited = audit.changes.filter { $0.time > now - FindingRules.lossMemory }
            .compactMap(AuditedLoss.loss).filter { emptiedSlots[$0.id] == nil }
        return (emptiedSlots.elements + audited).map { loss in
            var rest = loss
            rest.slots = loss.slots.subtracting(slotsRestored(afterLossAt: loss.time))
            return rest
        }
    }
}

/// The form of a loss at feature level 7: an audit record with the ranges of slots as its text.
private enum AuditedLoss {
    static let name = "empty_slots"

    /// So many ranges never reach ``AuditRecord/textByteLimit``.
    private static let rangeLimit = 20
    /// More records for one loss would push other changes out of the audit.
    private static let recordLimit = 32

    /// Splits the slots over several records. The last one takes all that remain, and may be cut.
    static func texts(of slots: SlotSet) -> [String] {
        var rest = Array(slots.ranges)[...]
        var texts: [String] = []
        while !rest.isEmpty {
            let count = texts.count + 1 < recordLimit ? rangeLimit : rest.count
            texts.append("\(SlotSet(Array(rest.prefix(count))))")
            rest = rest.dropFirst(count)
        }
        return texts
    }

    static func loss(in record: AuditRecord) -> EmptiedSlots? {
        guard record.detail.hasPrefix(name + " ") else { return nil }
        let isCut = record.detail.utf8.count >= AuditRecord.textByteLimit
        let words = record.detail.split(separator: " ").dropFirst().dropLast(isCut ? 1 : 0)
        let ranges = words.compactMap { SlotRange($0) }
        var slots = SlotSet(ranges)
        // The ranges ascend, so any slot after a cut may be lost too.
        if isCut, let last = ranges.last {
            slots = slots.union(
                SlotSet(SlotSet.all.slots.filter { $0 > last.end }.map { SlotRange($0) }))
        }
        return EmptiedSlots(id: record.id, slots: slots, at: record.time)
    }
}
