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
        let key = context?.key?.text
        let takeover = ClusterCommand.changeAccess(
            .restore(backup.users.elements, backup.tokens.elements))
        if !backup.users.isEmpty, receipt == nil {
            if let view = dryRunView {
                var whole = try await self.plan(JobRequest.bootstrap(manifest), key, in: view)
                if !view.state.jobs.contains(where: \.formsCluster) {
                    let step = ChangePlan.Step.change(ChangeSummary(takeover, in: view.state.id))
                    let first = try Self.plan(takeover, as: step, in: view)
                    whole.steps = first.steps + whole.steps
                    whole.blockers = first.blockers + whole.blockers
                }
                throw endDryRun(with: whole)
            }
            let view = try await planningView()
            let plan = try Self.planBootstrap(manifest, idempotencyKey: key, in: view)
            if plan.blockers.isEmpty, !view.state.jobs.contains(where: \.formsCluster) {
                try await service.unconditional.commit(takeover)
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
