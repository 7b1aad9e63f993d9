import ClusterEngine
package import EmberCluster

extension ClusterService {
    /// Takes over the users and tokens of a backup, and then forms the cluster. Once that job is
    /// there, a repeated request changes no user: one that was deleted since must not come back.
    ///
    /// - Parameter timeout: How long to wait for the job's end.
    /// - Throws: ``ClusterError/blocked(_:)`` if the backup has credentials, and this node has no
    ///   cluster secret.
    package func restore(
        _ backup: ClusterState, as manifest: BootstrapManifest, createdBy author: String,
        waiting timeout: Duration
    ) async throws(ClusterError) -> Job {
        try authorize(.admin)
        if backup.hasCredentials { try requireClusterSecret() }
        // The users of the backup may lock the caller out, and the job must still begin.
        let service = pinningCaller
        if !backup.users.isEmpty, context?.dryRun == nil, receipt == nil {
            let view = try await planningView()
            let plan = try Self.planBootstrap(manifest, idempotencyKey: nil, in: view)
            if plan.blockers.isEmpty, !view.state.jobs.contains(where: \.formsCluster) {
                let change = AccessChange.restore(backup.users.elements, backup.tokens.elements)
                try await service.unconditional.commit(.changeAccess(change))
            }
        }
        return try await service.submit(.bootstrap(manifest), createdBy: author, waiting: timeout)
    }
}

extension Job {
    fileprivate var formsCluster: Bool {
        guard case .bootstrap = kind else { return false }
        return status == .running || status == .succeeded
    }
}
