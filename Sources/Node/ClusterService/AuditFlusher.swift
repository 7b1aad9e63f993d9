import ClusterEngine
package import EmberCluster

/// The loop that commits the records of this node's ``AuditBuffer`` to the Raft log, in batches.
package struct AuditFlusher: Sendable {
    private let service: ClusterService

    package init(_ service: ClusterService) { self.service = service }

    /// Commits the buffered records until the task is cancelled.
    ///
    /// Any client can cause refusals. So after committing a batch of refusals, a node waits one
    /// second per member of the cluster. All nodes together then add one log entry per second on
    /// average.
    package func run() async {
        var refusalsDue = Instant.zero
        for await _ in service.audit.additions.stream { await drain(refusalsDue: &refusalsDue) }
    }

    /// Commits batches until the buffer is empty. It pauses after each batch, to limit the rate of
    /// log entries that clients without a role can cause.
    ///
    /// - Parameter refusalsDue: When the next batch of refusals may be committed.
    /// - Returns: False if the task is cancelled or the node stops first.
    @discardableResult
    package func drain(refusalsDue: inout Instant) async -> Bool {
        var batch: [AuditRecord] = []
        while !batch.isEmpty || !service.audit.isEmpty {
            guard !Task.isCancelled, !service.published.isClosed else { return false }
            if batch.isEmpty { batch = service.audit.take(.change) }
            if batch.isEmpty, refusalsDue <= service.now() { batch = service.audit.take(.refusal) }
            if let kind = batch.first?.kind, await flush(batch) {
                batch = []
                if kind == .refusal {
                    refusalsDue = service.deadline(.seconds(service.view.state.nodes.count))
                }
            }
            await service.control.sleep(for: .milliseconds(100))
        }
        return true
    }

    /// Commits a batch of audit records to the Raft log, and returns whether that succeeded.
    private func flush(_ batch: [AuditRecord]) async -> Bool {
        let view = service.view
        guard view.isStable, view.leader != nil else { return false }
        return (try? await service.commit(.audit(batch))) != nil
    }
}
