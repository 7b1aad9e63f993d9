// Lets alerts find maintenances that hang, and keep quiet about nodes that may be down.

import ClusterEngine
import ClusterService
import EmberCluster

/// The metrics of maintenances. Each node has the same ones, but for the members that are down.
enum MaintenanceMetrics {
    /// - Parameter now: Wall-clock milliseconds since 1970.
    static func write(_ view: ClusterView, at now: Int64, to page: inout MetricsText) {
        let all = view.state.maintenances
        page.family("ember_maintenance_windows", .gauge, "Recorded maintenance windows by state.")
        for state in Maintenance.State.allCases {
            page.sample(["state": state.rawValue], all.count { $0.state == state })
        }
        let start = all.filter { $0.state == .waiting }.map(\.job.createdAt).min() ?? now
        page.gauge(
            "ember_maintenance_longest_wait_seconds",
            """
            Longest time that a requested maintenance window has been waiting to start; 0 if none \
            is waiting.
            """,
            max(0, Double(now) - Double(start)) / 1e3)
        page.family(
            "ember_maintenance_node_down", .gauge,
            "1 for each node that is down for maintenance, even if its window has expired.")
        for (maintenance, nodes) in view.downtimes(at: now) {
            for node in nodes where view.exports(node.shard) {
                page.sample(
                    [
                        "node_id": "\(node.id)", "shard_id": "\(node.shard)",
                        "health": view.health(of: node.id).name,
                        "state": maintenance.state.rawValue,
                    ], 1)
            }
        }
    }
}
