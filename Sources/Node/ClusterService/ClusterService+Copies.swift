// What imports and exports have in common: their start on this node, their cutover, and their
// cancellation.

import ClusterEngine
package import EmberCluster
import KeyImport

extension ClusterService {
    /// Starts the cutover of a job. An import or export copies its last changes and ends; a
    /// migration may transfer the ownership of its slots.
    ///
    /// - Parameter timeout: How long to wait for that end; may be zero. The wait also ends when the
    ///   cutover is abandoned.
    /// - Throws: ``ClusterError/unsupported(_:)`` while the job still copies, and for options that
    ///   do not suit it.
    package func cutOver(
        _ text: String, _ options: CutoverOptions = CutoverOptions(), waiting timeout: Duration
    ) async throws(ClusterError) -> PlannedChange<Job> {
        _ = try await planningView()
        let job = try job(text)
        guard job.copyRequest != nil else {
            guard options == CutoverOptions() else {
                throw .unsupported(
                    """
                    writers_stopped and verify (--writers-stopped, --verify) apply only to \
                    imports and exports
                    """
                )
            }
            return try await controlMigration(job.id, MigrationOptionsChange(cutOver: .automatic))
                .then { job throws(ClusterError) in try await follow(job, for: timeout) }
        }
        return try cutOver(job, options).then { job throws(ClusterError) in
            _ = await control.published.view(by: deadline(timeout)) { view in
                let present = view.state.jobs[job.id]
                return present?.status != .running
                    || ![.cuttingOver, .finishing, .cancelling].contains(present?.copyPhase)
            }
            return try self.job(text)
        }
    }

    private func cutOver(
        _ job: Job, _ options: CutoverOptions
    ) throws(ClusterError) -> PlannedChange<Job> {
        try authorize(.admin)
        if receipt != nil || job.status == .succeeded { return .unchanged(job) }
        guard !job.status.isEnded else { throw .jobEnded(job.id) }
        guard !job.isHalted else {
            throw .unsupported("the export is halted; resume it before you cut over, or cancel it")
        }
        return entry(.updateCopy(job.id, .cutOver(options)), about: job.id)
    }

    /// Asks the node that runs an import or an export to stop it, and waits until it has stopped,
    /// because keys may still arrive until then.
    fileprivate func stopCopy(_ id: JobID) async throws(ClusterError) {
        try await commit(.advanceJob(id, phase: Job.Phase(.cancelling)))
        // If the node never learns of the cancellation, its lease for writing keys expires before
        // this deadline.
        _ = await control.published.view(by: deadline(.seconds(10))) {
            $0.state.jobs[id]?.status != .running
        }
        // Make the primaries reject further requests of the import, because its node may be slow or
        // down, and the primaries may still have its requests queued.
        guard view.state.jobs[id]?.importRequest != nil else { return }
        await imports.fence(importRoutes(view.state))
    }

    // MARK: For the node that runs the job

    /// Starts running an import or an export in this process. Does nothing if the job is already
    /// running, or belongs to another process.
    func begin(_ job: Job, _ credentials: ImportCredentials) {
        guard let request = job.copyRequest, job.status == .running, request.node == view.selfID,
            request.boot == view.boot
        else { return }
        imports.begin(job, credentials, reportingTo: acting(for: .node))
    }

    /// Commits a command on behalf of a running import or export (`CopyControl`), and returns when
    /// this node has applied it.
    package func record(_ command: ClusterCommand) async throws(ClusterError) {
        try await commit(command)
    }
}

/// The behavior that imports and exports share as jobs of the service.
protocol ServedCopy: ServedJob {}

extension ServedCopy {
    var cancellingRole: AccessRole { .admin }
    var stoppingPhase: Job.Phase? { Job.Phase(.cancelling) }

    func stop(_ id: JobID, by service: ClusterService) async throws(ClusterError) {
        try await service.stopCopy(id)
    }
}
