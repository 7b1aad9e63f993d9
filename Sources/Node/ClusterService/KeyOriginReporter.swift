import ClusterEngine
package import EmberCluster

/// The loop in which a primary records in the Raft log when its shard gets its first keys, and when
/// it has restarted without the keys that the shard had. Each event takes one log entry, and adds
/// no work to writes.
package struct KeyOriginReporter: Sendable {
    /// How often the primary checks. A shard that loses its first keys within this interval counts
    /// as never having had any.
    private static let interval = Duration.seconds(1)

    private let service: ClusterService

    package init(_ service: ClusterService) { self.service = service }

    /// Keeps the Raft log informed of whether this primary has keys, and of whether it began empty,
    /// until the task is cancelled.
    ///
    /// - Parameter onEmptyRestart: Is called once when this node has begun without the keys of its
    ///   shard.
    package func run(onEmptyRestart: (EmptyRestart) -> Void) async {
        var announced: Revision?
        while !Task.isCancelled {
            let state = service.view.state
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
                    _ = try? await service.commit(.automate(.reportKeys(report)))
                }
            }
            await service.control.sleep(upTo: Self.interval)
        }
    }

    /// Returns a report of which primary began this node's data from an empty store (the data's
    /// origin). It is nil unless this node serves its shard and the log does not have that origin
    /// yet.
    private func keyOriginReport(in state: ClusterState) async -> KeyOriginReport? {
        guard service.holdsLease, let status = service.replicas.status,
            let shard = state.shards[status.shard],
            shard.primary == service.view.selfID, shard.primarySince == status.historySince,
            state.automation.keyOrigins.shards[shard.id]?.origin != status.origin,
            let keyCount = try? await service.withKeys(
                isShort: true, { [keys = service.keys] in keys.totalKeyCount })
        else { return nil }
        return KeyOriginReport(
            of: shard.id, primarySince: shard.primarySince, origin: status.origin,
            hasKeys: keyCount > 0, at: service.wallMilliseconds())
    }
}
