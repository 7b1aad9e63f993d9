// An operator who gives the slots of a lost shard to another one makes the cluster healthy again,
// but without those keys. The audit remembers that, so that the restore is not forgotten.

import EmberCluster

extension ChangeSummary {
    fileprivate static let emptiedSlots = "empty_slots"

    /// Slots have got a new owner, and their keys have stayed with the former one.
    init(emptying slots: SlotSet, of cluster: ClusterID) {
        self.init(Self.emptiedSlots, of: "cluster:\(cluster)", "\(slots)")
    }
}

extension FindingRules {
    var slotsEmptied: [Finding] {
        guard state.archive.isOn else { return [] }
        let prefix = ChangeSummary.emptiedSlots + " "
        let since = wallTime - Self.lossMemory
        let records = state.audit.changes.filter { $0.time > since && $0.detail.hasPrefix(prefix) }
        return records.compactMap { record in
            let ranges = record.detail.dropFirst(prefix.count)
            let slots = SlotSet(ranges.split(separator: " ").compactMap { SlotRange($0) })
            guard !slots.subtracting(state.slotsRestored(afterLossAt: record.time)).isEmpty else {
                return nil
            }
            return Finding(
                .slotsEmptied, of: "loss:\(record.id)", since: record.time,
                "slots \(ranges) were reassigned to another shard without their keys",
                remedy: """
                    to recover the keys, restore these slots to the last restorable time before \
                    they were reassigned, with on_conflict set to keep; to accept the loss, \
                    dismiss this finding
                    """,
                recovery: .request(method: "GET", path: "/v1/archive"))
        }
    }
}
