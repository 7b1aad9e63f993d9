import ClusterEngine
package import EmberCluster
import RaftConsensus

/// Records in the Raft log that this process has become a primary with files that may lack
/// acknowledged writes. It covers the restarts that are no failover, because the shard has no
/// replica.
package struct UncleanRestartReporter: Sendable {
    private static let interval = Duration.milliseconds(250)

    private let service: ClusterService

    package init(_ service: ClusterService) { self.service = service }

    /// Returns when the first role of this process needs no report, or the log has the report.
    ///
    /// - Parameters:
    ///   - onRestart: Is called once if writes may be lost, also in a cluster whose log does not
    ///     keep such records.
    ///   - onFailure: Is called when the log first fails to take the report, which is then retried.
    package func run(
        onRestart: (UncleanRestart) -> Void, onFailure: (ClusterError) -> Void
    ) async {
        var isAnnounced = false
        var hasFailed = false
        while !Task.isCancelled {
            await service.control.sleep(for: Self.interval)
            guard let status = service.replicas.status else { continue }
            guard let since = status.uncleanSince else { return }
            // The data thread learns of its role before the view shows it.
            let view = service.view
            guard view.raft.applied.rawValue >= since else { continue }
            let state = view.state
            guard state.failovers[since] == nil, state.slots.hasSlots(status.shard)
            else { return }
            let restart = UncleanRestart(
                of: status.shard, primarySince: since, at: service.wallMilliseconds())
            if !isAnnounced { onRestart(restart) }
            isAnnounced = true
            guard state.keepsLossRecords else { return }
            do {
                try await service.commit(.automate(.reportUncleanRestart(restart)))
                return
            } catch {
                if !hasFailed, !Task.isCancelled { onFailure(error) }
                hasFailed = true
            }
        }
    }
}
