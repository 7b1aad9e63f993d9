package import ClusterEngine
package import EmberCluster

/// Keys, memory and traffic of one slot on this node.
package struct SlotStatistics: Hashable, Sendable {
    /// A value that slots can be ordered by.
    package enum Metric: Hashable, Sendable {
        case keyCount
        case memoryBytes
        case receivedBytes
        case sentBytes
        case bytesPerSecond
    }

    package let slot: HashSlot
    package let load: SlotLoad

    /// The statistics of the slots, by number.
    package static func list(
        _ slots: SlotSet, load: (HashSlot) -> SlotLoad
    ) -> [SlotStatistics] {
        slots.slots.map { SlotStatistics(slot: $0, load: load($0)) }
    }
}

extension ClusterService {
    /// The statistics of all slots of this node's shard, by number.
    package func slotStatistics(in view: ClusterView) -> [SlotStatistics] {
        let slots = view.selfNode.map { view.state.slots.slots(of: $0.shard) } ?? SlotSet()
        return SlotStatistics.list(slots) { keys.load(of: $0) }
    }
}

extension [SlotStatistics] {
    /// Of slots with equal values, the lower number comes first.
    package func ordered(
        by metric: SlotStatistics.Metric, ascending: Bool = false
    ) -> [SlotStatistics] {
        ascending
            ? sorted { ($0.load[metric], $0.slot) < ($1.load[metric], $1.slot) }
            : sorted { ($1.load[metric], $0.slot) < ($0.load[metric], $1.slot) }
    }
}

extension SlotLoad {
    package subscript(metric: SlotStatistics.Metric) -> UInt64 {
        switch metric {
        case .keyCount: UInt64(keyCount)
        case .memoryBytes: UInt64(memoryBytes)
        case .receivedBytes: receivedBytes
        case .sentBytes: sentBytes
        case .bytesPerSecond: bytesPerSecond
        }
    }
}
