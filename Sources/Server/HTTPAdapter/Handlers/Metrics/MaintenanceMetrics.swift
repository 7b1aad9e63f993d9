// Lets alerts find maintenances that hang, and keep quiet about nodes that may be down.

import ClusterEngine
import ClusterService
import EmberCluster

/// The metrics of maintenances. Each node has the same ones, but for the members that are down.
enum MaintenanceMetrics {
    /// - Parameter now: Wall-clock milliseconds since 1970.
    static func write(_ view: ClusterView, at now: Int64, to page: inout MetricsText) {
        let all = view.state.maintenances
        page.family("ember_maintenance_windows", .gauge, "Maintenance windows on record by state.")
        for status in Maintenance.Status.allCases {
            page.sample(["state": status.rawValue], all.count { $0.status == status })
        }
        let start = all.filter { $0.status == .waiting }.map(\.job.createdAt).min() ?? now
        page.gauge(
            "ember_maintenance_longest_wait_seconds",
            "Age of the oldest maintenance that is not granted yet; 0 without one.",
            max(0, Double(now) - Double(start)) / 1e3)
        page.family(
            "ember_maintenance_node_down", .gauge,
            "A node that is not alive, and whose maintenance is granted or has expired; always 1.")
        for (maintenance, nodes) in view.downtimes(at: now) {
            for node in nodes where view.exports(node.shard) {
                page.sample(
                    [
                        "node_id": "\(node.id)", "shard_id": "\(node.shard)",
                        "health": view.health(of: node.id).name,
                        "state": maintenance.status.rawValue,
                    ], 1)
            }
        }
    }
}
