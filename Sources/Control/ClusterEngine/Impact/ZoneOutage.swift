// The one rule that says whether a zone is lost (see "A lost zone is one event" in
// ClusterEngine/DESIGN.md). The planner, the findings and the metrics all use it.

package import EmberCluster
import GossipProtocol

/// More than two thirds of the nodes of a zone are down, or have failed together a short while
/// ago.
///
/// Nodes in a granted maintenance window and leaving nodes are expected to stop, so they count
/// neither as down nor for the size of the zone. A zone of one node has no outages.
package struct ZoneOutage: Sendable {
    ///     down → returning → over
    ///     returning, over → down      the zone fails again
    package enum Phase: Sendable {
        case down
        /// Enough nodes are back, but the last of them has not been up for the repair wait. More
        /// may follow, and the zone may fail again.
        case returning
        /// Nodes that are still down are ordinary failures now. Shards may still have the spares
        /// that stood in for the others.
        case over
    }

    package let zone: String
    package let phase: Phase
    package let nodeCount: Int
    /// The nodes of the zone that are down now, ascending.
    package let down: [NodeID]
    /// The failures of the nodes that have come back. The log has them only if there is a spec.
    let returned: [FailureRecord]

    /// For how long an outage is remembered after the repair wait. That is enough for the returned
    /// nodes to sync, and for their shards to release the spares.
    private static let memory = Duration.seconds(3_600)

    /// Nil if the zone has no outage.
    fileprivate init?(of zone: String, _ tally: ZoneTally, in view: ClusterView) {
        func isMost(_ count: Int) -> Bool { count > 1 && tally.isMost(count) }
        guard isMost(tally.down.count + tally.recovered.count) else { return nil }
        let now = view.wallMilliseconds
        let wait = view.state.automation.spec?.repairWait ?? .zero
        // A node often fails once more right after its return, for example because it cannot sync
        // yet. Its record then has only that failure, but the one before ended within the wait.
        func start(of record: FailureRecord) -> Int64 {
            record.beganAt &- (record.earlierLength > .zero ? wait.wholeMilliseconds : 0)
        }
        let open = tally.down.map { node in
            let record = view.state.failures[node].flatMap { $0.isFailing ? $0 : nil }
            return (record.map(start) ?? now)...Int64.max
        }
        let ended = tally.recovered.map { start(of: $0)...max(start(of: $0), $0.endedAt ?? now) }
        guard let worst = (open + ended).mostSharedTime, isMost(worst.count) else { return nil }
        self.zone = zone
        nodeCount = tally.nodeCount
        down = tally.down
        returned = zip(tally.recovered, ended).filter { $1.contains(worst.time) }.map(\.0)
        if isMost(down.count) {
            phase = .down
        } else if let sinceReturn = returned.map(view.timeSinceReturn).min(),
            sinceReturn < wait + Self.memory
        {
            phase = sinceReturn < wait ? .returning : .over
        } else {
            return nil
        }
    }
}

private struct ZoneTally {
    var nodeCount = 0
    var down: [NodeID] = []
    /// The last failures of the nodes that are up.
    var recovered: [FailureRecord] = []

    func isMost(_ count: Int) -> Bool { count * 3 > nodeCount * 2 }
}

extension ClusterView {
    /// The outages of zones, by the names of the zones. O(n log n) in the nodes.
    ///
    /// - Parameter countsSuspects: Whether a node that gossip only suspects counts as down.
    package func zoneOutages(countsSuspects: Bool = false) -> [ZoneOutage] {
        // If the cluster has nothing but this zone, there is no other place to repair it from.
        zoneTallies(countsSuspects: countsSuspects)
            .compactMap { ZoneOutage(of: $0.key, $0.value, in: self) }
            .filter { hasNodes(outside: $0.zone) }
    }

    /// The zones that are down now, by name. Unlike an outage, that can be a zone of one node.
    package var downZones: [String] {
        zoneTallies(countsSuspects: false)
            .filter { $1.isMost($1.down.count) && hasNodes(outside: $0) }.map(\.key)
    }

    private func hasNodes(outside zone: String) -> Bool { state.nodes.contains { $0.zone != zone } }

    private func zoneTallies(countsSuspects: Bool) -> [(key: String, value: ZoneTally)] {
        let granted = state.nodesUnderMaintenance
        var tallies: [String: ZoneTally] = [:]
        for node in state.nodes
        where !node.zone.isEmpty && !node.isLeaving && granted[node.id] == nil
            && node.address != .none
        {
            let health = health(of: node.id)
            tallies[node.zone, default: ZoneTally()].nodeCount += 1
            if countsSuspects ? health != .alive : !health.isPresent {
                tallies[node.zone]?.down.append(node.id)
            } else if let record = state.failures[node.id] {
                tallies[node.zone]?.recovered.append(record)
            }
        }
        return tallies.sorted { $0.key < $1.key }
    }

    /// For how long a node that is up has been back. An impairment keeps its failure open, so the
    /// time counts from the impairment then. Otherwise a sick node would never count as back.
    func timeSinceReturn(after record: FailureRecord) -> Duration {
        guard let impairment = state.impairments[record.id] else {
            return record.healthyTime(at: wallMilliseconds)
        }
        return Duration(between: impairment.noticedAt, and: wallMilliseconds)
    }
}

extension [ClosedRange<Int64>] {
    /// A time that the most ranges contain, and their number.
    fileprivate var mostSharedTime: (time: Int64, count: Int)? {
        let starts = map(\.lowerBound).sorted()
        let ends = map(\.upperBound).sorted()
        return starts.map { time in
            (time, starts.partitioningIndex { $0 > time } - ends.partitioningIndex { $0 >= time })
        }.max { $0.1 < $1.1 }
    }
}
