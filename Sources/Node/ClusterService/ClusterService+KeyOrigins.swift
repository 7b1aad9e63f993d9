// A primary records in the Raft log when its shard gets its first keys, and when it has restarted
// without the keys that the shard had. Each event takes one log entry, and adds no work to writes.

import ClusterEngine
package import EmberCluster

extension ClusterService {
    /// How often the primary checks. A shard that loses its first keys within this interval counts
    /// as never having had any.
    private static let keyOriginInterval = Duration.seconds(1)

    /// Reports the origin of this primary's keys until the task is cancelled.
    ///
    /// - Parameter onEmptyRestart: Is called once when this node has begun without the keys of its
    ///   shard.
    package func runKeyOriginReports(onEmptyRestart: (EmptyRestart) -> Void) async {
        var announced: Revision?
        while !Task.isCancelled {
            let state = view.state
            if let report = await keyOriginReport(in: state) {
                let origins = state.keyOrigins(after: report)
                if let restart = origins.emptyRestarts[report.origin],
                    state.emptyRestarts[restart.id] == nil, announced != restart.id
                {
                    announced = restart.id
                    onEmptyRestart(restart)
                }
                // A failed commit is retried in the next round, which finds the same difference.
                if origins != state.automation.keyOrigins {
                    _ = try? await commit(.automate(.reportKeys(report)))
                }
            }
            await control.sleep(for: Self.keyOriginInterval)
        }
    }

    /// A report on the origin of this node's keys. It is nil unless this node serves its shard and
    /// the log does not have that origin yet.
    private func keyOriginReport(in state: ClusterState) async -> KeyOriginReport? {
        guard holdsLease, let status = replicas.status, let shard = state.shards[status.shard],
            shard.primary == view.selfID, shard.primarySince == status.historySince,
            state.automation.keyOrigins.shards[shard.id]?.origin != status.origin,
            let keyCount = try? await withKeys(isShort: true, { [keys] in keys.totalKeyCount })
        else { return nil }
        return KeyOriginReport(
            of: shard.id, primarySince: shard.primarySince, origin: status.origin,
            hasKeys: keyCount > 0, at: wallMilliseconds())
    }
}
