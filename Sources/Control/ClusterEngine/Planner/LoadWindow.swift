package import EmberCluster

/// A sliding window of reports on the load of each slot (see "Planner and impact" in
/// ClusterEngine/DESIGN.md). Only the leader keeps it, in memory.
///
/// A slot keeps its reports when it moves, so a move takes effect at once and its load is never
/// counted twice. A report omits slots whose primary has changed or restarted since the previous
/// report, because their clients were away or have come back all at once.
package struct LoadWindow: Sendable {
    private struct Report {
        let at: Instant
        let weights: SlotWeights
    }

    /// The owners of the slots at the time of a report.
    private struct Owners {
        let slots: SlotMap
        let shards: OrderedTable<Shard>

        func changes(since former: Owners) -> SlotSet {
            shards.filter { $0.primarySince != former.shards[$0.id]?.primarySince }
                .reduce(slots.slots(ownedOtherwiseIn: former.slots)) {
                    $0.union(slots.slots(of: $1.id))
                }
        }
    }

    /// The number of intervals into which the measuring window is divided. That gives 13 load
    /// reports, and all of them must show an overload before a slot moves. With noise of ±20 %, 13
    /// reports do so by chance about once a year, whereas 5 would do so every day.
    private static let intervalCount = 12

    package let measure: ClusterSpec.Measure
    package let length: Duration
    /// The reports, oldest first. Only the first one may be older than ``length``.
    private var history: [Report] = []
    private var owners: Owners?

    /// An empty window for the measure and the length of the spec.
    package init(for spec: ClusterSpec) {
        measure = spec.measure
        length = spec.loadWindow
    }

    /// The time between two reports.
    package var interval: Duration { max(length / Self.intervalCount, .seconds(1)) }

    /// Whether it is time for the next report.
    package func isDue(at now: Instant) -> Bool {
        history.last.map { $0.at.duration(to: now) >= interval } ?? true
    }

    /// Adds a report of the load per slot. It need not cover all slots.
    ///
    /// - Parameter state: The cluster state at the time when the report arrived.
    package mutating func record(_ weights: SlotWeights, in state: ClusterState, at now: Instant) {
        if isStale(at: now) { history = [] }
        let present = Owners(slots: state.slots, shards: state.shards)
        let changed = owners.map(present.changes) ?? SlotSet()
        owners = present
        history.append(Report(at: now, weights: weights.removing(changed)))
        while history.count > 1, history[1].at.duration(to: now) >= length { history.removeFirst() }
    }

    /// Stores the median load of each slot, and the individual reports, in `readings`. Stores
    /// nothing until a whole window has been measured, or while some slot is missing from half of
    /// the reports.
    package func fill(_ readings: inout PlannerReadings, at now: Instant) {
        guard let first = history.first, let last = history.last,
            first.at.duration(to: last.at) >= length, !isStale(at: now)
        else { return }
        let reports = history.map(\.weights)
        let gaps = reports.reduce(SlotSet.all) { $0.intersection($1.slots) }
            .symmetricDifference(.all)
        var load = SlotWeights(zeroFor: .all)
        var values: [UInt64] = []
        for slot in reports.reduce(gaps, { $0.union($1.loaded) }).slots {
            values.removeAll(keepingCapacity: true)
            for report in reports where report.slots.contains(slot) { values.append(report[slot]) }
            guard values.count * 2 > reports.count else { return }
            values.sort()
            load[slot] = values[(values.count - 1) / 2]
        }
        readings.load = load
        readings.loadReports = reports
    }

    /// Whether no report has arrived for a long time. The limit is generous, because collecting one
    /// report may take seconds.
    private func isStale(at now: Instant) -> Bool {
        history.last.map { $0.at.duration(to: now) > max(length / 2, .seconds(10)) } ?? false
    }
}

extension SlotWeights {
    fileprivate func removing(_ others: SlotSet) -> SlotWeights {
        guard !others.isEmpty else { return self }
        var rest = SlotWeights(zeroFor: slots.subtracting(others))
        for slot in loaded.subtracting(others).slots { rest[slot] = self[slot] }
        return rest
    }
}
