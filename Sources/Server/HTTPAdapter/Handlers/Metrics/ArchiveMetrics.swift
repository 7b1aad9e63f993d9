// Lets alerts find backups that are late, and an archive that does not go on.

import APIDocuments
import ClusterEngine
import ClusterService
import EmberCluster

/// The metrics of the archive, as the log shows it. Each node has the same ones.
enum ArchiveMetrics {
    static func write(_ view: ClusterView, at now: Int64, to page: inout MetricsText) {
        let archive = view.state.archive
        let summary = view.state.archive.summary
        page.stateSet(
            "ember_archive_state", "State of the archive; off if no archive is configured.",
            label: "state", view.state.archiveStateName(at: now))
        guard archive.isOn else { return }
        page.gauge("ember_backups", "Backups in the archive.", summary.backupCount)
        page.gauge(
            "ember_archive_bytes", "Total size of the backups and writes in the archive.",
            summary.byteCount)
        page.gauge(
            "ember_archive_damaged",
            "Whether an object in the backup archive is known to be missing or unreadable.",
            summary.damage == nil ? 0 : 1)
        page.gauge(
            "ember_archive_maintenance_failing",
            "Whether archive maintenance (checking, merging and deleting objects) is failing.",
            summary.maintenanceError == nil ? 0 : 1)
        if let time = summary.lastBackupAt {
            page.gauge(
                "ember_backup_last_success_timestamp_seconds",
                "Start time of the newest backup in the archive. Absent if there is no backup.",
                Double(time) / 1e3)
        }
        if let time = archive.schedules.compactMap(view.dueTime).min() {
            page.gauge(
                "ember_backup_due_timestamp_seconds",
                "Time when the next scheduled backup is due. In the past if the backup is overdue.",
                Double(time) / 1e3)
        }
        if let time = archive.lastUnresolvedFlushTime {
            page.gauge(
                "ember_unresolved_flush_timestamp_seconds",
                """
                Time of the latest FLUSHALL or FLUSHDB. Absent once the keys are restored or an \
                operator dismisses the finding.
                """,
                Double(time) / 1e3)
        }
        guard let window = summary.window, view.state.archivesStreams else { return }
        page.gauge(
            "ember_archive_window_start_timestamp_seconds",
            """
            Start of the current time range for point-in-time restores. Absent unless writes are \
            being archived.
            """,
            Double(window.lowerBound) / 1e3)
        page.gauge(
            "ember_archive_window_end_timestamp_seconds",
            """
            Latest point in time to which keys can be restored. Absent unless writes are being \
            archived.
            """,
            Double(window.upperBound) / 1e3)
    }
}
