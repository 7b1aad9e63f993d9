// Lets alerts find an export that no longer keeps its target current.

import ClusterEngine
import ClusterService
import EmberCluster
import KeyImport

enum ExportMetrics {
    /// - Parameter now: Wall-clock milliseconds since 1970.
    static func write(
        _ state: ClusterState, of service: ClusterService, at now: Int64,
        to page: inout MetricsText
    ) {
        let job = state.runningExport
        let progress = job.flatMap { service.imports.progress(of: $0.id) }
        page.gauge(
            "ember_export_lag_seconds",
            "Estimated age of the target's copy; 0 unless this node runs an export.",
            Double(progress?.lag?.wholeMilliseconds ?? 0) / 1e3)
        page.gauge(
            "ember_export_stalled", "1 if the export that this node runs does not advance.",
            progress?.stall == nil ? 0 : 1 as Int)
        page.gauge(
            "ember_export_halted", "1 if an export has stopped writing, and waits for an operator.",
            job?.isHalted == true ? 1 : 0 as Int)
        page.gauge(
            "ember_export_failed", "1 while the finding export_failed lasts.",
            state.failedExport(at: now) == nil ? 0 : 1 as Int)
    }
}
