// Each primary tells the log when its shard gets its first keys, and when it has begun without the
// keys that the shard had. That takes one entry for each, and nothing on the path of a write.

import ClusterEngine
package import EmberCluster

extension ClusterService {
    /// A shard that loses its first keys within this time counts as one that never had any.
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
                // After a failure the next round finds the same difference.
                if origins != state.automation.keyOrigins {
                    _ = try? await commit(.automate(.reportKeys(report)))
                }
            }
            await control.sleep(for: Self.keyOriginInterval)
        }
    }

    /// Nil unless this node serves its shard, and the log may lack something about its keys.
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
