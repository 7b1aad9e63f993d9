// The census's own reading of "A lost zone" in `autopilot.md`.

import ClusterEngine
import EmberCluster

extension SpecCensus {
    /// The zones of which "more than two thirds of the nodes are down".
    var lostZones: [String] { zones.filter { isMost(absentNodes(in: $0).count, of: $0) } }

    /// The lost zones, and those whose nodes were down together and are still coming back.
    var zonesInOutage: [String] {
        zones.filter { isMost(absentNodes(in: $0).count, of: $0) || isReturning($0) }
    }

    func absentNodes(in zone: String) -> [NodeID] { nodes(in: zone).filter { !isPresent($0) } }

    private var zones: [String] {
        let names = Set(state.nodes.map(\.zone))
        return names.count > 1 ? names.subtracting([""]).sorted() : []
    }

    private func nodes(in zone: String) -> [NodeID] {
        state.nodes.filter { $0.zone == zone && !$0.isLeaving && !isCovered($0.id) }.map(\.id)
    }

    private func isMost(_ count: Int, of zone: String) -> Bool {
        count > 1 && count * 3 > nodes(in: zone).count * 2
    }

    private func isReturning(_ zone: String) -> Bool {
        let records = nodes(in: zone).compactMap { state.failures[$0] }
        // A failure that follows another one within the wait continues it.
        func start(of record: FailureRecord) -> Int64 {
            record.beganAt - (record.earlierLength > .zero ? spec.repairWait.wholeMilliseconds : 0)
        }
        return records.map(start).contains { time in
            let together = records.filter { start(of: $0) <= time && time <= $0.endedAt ?? .max }
            return isMost(together.count, of: zone) && together.contains(where: isJustBack)
        }
    }

    private func isJustBack(_ record: FailureRecord) -> Bool {
        let now = view.wallMilliseconds
        let since = state.impairments[record.id]?.noticedAt ?? record.endedAt ?? now
        return isPresent(record.id) && Duration(between: since, and: now) < spec.repairWait
    }
}
