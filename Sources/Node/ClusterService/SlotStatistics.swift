package import ClusterEngine
package import EmberCluster

extension ClusterService {
    /// The statistics of all slots of this node's shard, by number.
    package func slotStatistics(in view: ClusterView) async throws(ClusterError) -> [SlotStatistics]
    {
        let slots = view.selfNode.map { view.state.slots.slots(of: $0.shard) } ?? SlotSet()
        let listed = slots.intersection(view.state.settings.slotsOfKeys)
        return try await readKeys { keys.statistics(of: listed) }
    }

    /// The statistics of the databases in this node's store, by number. Empty in the keyspace
    /// `slots`.
    package func databaseStatistics(
        in view: ClusterView
    ) async throws(ClusterError) -> [SlotStatistics] {
        guard view.state.settings.keyspace == .databases else { return [] }
        let slots = view.state.settings.slotsOfKeys
        return try await readKeys(isShort: true) { keys.statistics(of: slots) }
    }

    /// The statistics of all slots that have an owner, as their primaries report them, unsorted.
    ///
    /// - Returns: The statistics, and the primaries that have not answered.
    package func slotStatisticsOfCluster() async throws(ClusterError) -> (
        slots: [SlotStatistics], silent: [NodeID]
    ) {
        // Remember the primaries now, because one that does not answer may be replaced before the
        // query ends.
        let asked = view.state.shards
        guard
            case .primaries(.statistics(let reports)) = try await control.call(.query(.statistics))
        else {
            throw .internal(
                "unexpected response while collecting slot statistics; please report this bug")
        }
        // A slot that is being migrated is reported by two primaries, so drop the duplicates.
        var reported = SlotSet()
        let slots = reports.filter { report in
            defer { reported.insert(report.slot) }
            return !reported.contains(report.slot)
        }
        let state = view.state
        let runs = state.slots.runs
        let heard = runs.filter { $0.range.slots.contains(where: reported.contains) }.map(\.shard)
        let silent = Set(runs.map(\.shard)).subtracting(heard).sorted()
            .compactMap { (asked[$0] ?? state.shards[$0])?.primary }
        let listed = state.settings.slotsOfKeys
        return (slots.filter { listed.contains($0.slot) }, silent)
    }
}

extension [SlotStatistics] {
    /// The statistics sorted by a metric. Among slots with equal values, the lower number comes
    /// first.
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
