import EmberCluster
import Synchronization

/// Remembers when this node first saw each finding, and each failure of its own checks. Any thread
/// may call it. Times are wall-clock milliseconds since 1970.
final class FindingHistory: Sendable {
    private struct State {
        var generation: UInt64 = 0
        var ofView: [String: Int64] = [:]
        var ofReports: [String: Int64] = [:]
        var report = NodeReport()
        var windowMissingSince: Int64?
    }

    private let state = Mutex(State())

    /// Whether the content of the view has changed since the last call.
    ///
    /// - Parameter generation: Of ``PublishedState/content``.
    func isNew(_ generation: UInt64) -> Bool {
        state.withLock { state in
            defer { state.generation = generation }
            return state.generation != generation
        }
    }

    /// Returns the findings with their start times (`since`) filled in, and forgets the findings
    /// that have ended.
    ///
    /// - Parameter hasReports: Whether `findings` includes those that need the members' reports. If
    ///   not, the dates of such findings are kept.
    @discardableResult
    func date(_ findings: [Finding], hasReports: Bool, at now: Int64) -> [Finding] {
        state.withLock { state in
            var ofView: [String: Int64] = [:]
            var ofReports: [String: Int64] = [:]
            var dated = findings
            for (index, finding) in findings.enumerated() {
                let id = finding.id
                // Keep the start time that is already remembered. Findings from node reports are
                // checked only rarely, so for them the reported start time is more accurate than
                // the time when this node first saw them.
                let since = state.ofView[id] ?? finding.since ?? state.ofReports[id] ?? now
                dated[index].since = since
                if finding.code.needsReports { ofReports[id] = since } else { ofView[id] = since }
            }
            state.ofView = ofView
            if hasReports { state.ofReports = ofReports }
            return dated
        }
    }

    /// Since when the continuous archive has had no restorable window; nil if it has one, or is
    /// off.
    func windowMissingSince(in cluster: ClusterState, at now: Int64) -> Int64? {
        let isMissing = cluster.archivesStreams && cluster.archive.summary.window == nil
        return state.withLock { state in
            state.windowMissingSince = isMissing ? state.windowMissingSince ?? now : nil
            return state.windowMissingSince
        }
    }

    /// Builds this node's status report from its failing checks, each with the time when it began
    /// to fail.
    func report(_ failing: [(name: String, message: String)], release: String, at now: Int64)
        -> NodeReport
    {
        state.withLock { state in
            let former = state.report.failures
            state.report.release = release
            state.report.failures = failing.map { check in
                let since = former.first { $0.check == check.name }?.since ?? now
                return NodeReport.Failure(check: check.name, message: check.message, since: since)
            }
            return state.report
        }
    }
}
