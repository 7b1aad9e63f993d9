// The recovery of a lost cluster is a restore with other defaults (see "The archive checks itself"
// in KeyArchive/DESIGN.md). It finds the lost cluster in the archive, takes its newest data with
// its users, functions and settings, and keeps the slots closed meanwhile.

import ClusterEngine
package import EmberCluster
import KeyArchive

extension ClusterService {
    /// Starts a restore from the archive, or finds the recovery that the same request has started.
    func restoreKeys(
        _ asked: KeyRestoreRequest, createdBy author: String, idempotencyKey key: String?
    ) async throws(ClusterError) -> PlannedChange<Job> {
        let request = asked.isClusterRecovery ? try await completeRecovery(asked) : asked
        let resolved = try await archiveRequest(for: request, idempotencyKey: key)
        var risks: [Risk] = []
        if let restore = resolved.restore {
            if let job = view.state.recovery(equalTo: restore) { return continueRecovery(job) }
            risks = try await [
                riskOfDamage(to: restore, askedAs: request),
                riskOfRecovery(restore, askedAs: request),
            ].compactMap(\.self)
        }
        return try await startArchiveJob(
            resolved, createdBy: author, idempotencyKey: key, risks: risks)
    }

    private func completeRecovery(
        _ asked: KeyRestoreRequest
    ) async throws(ClusterError) -> KeyRestoreRequest {
        let state = try await archiveView().state
        guard asked.cluster != state.id else {
            throw .invalidArgument(
                pointer: "/cluster_id",
                message: "must be the ID of the lost cluster, and not the ID of this cluster")
        }
        var request = asked
        request.cluster = try await source(of: asked)
        request.policy.closesSlots = true
        request.policy.added += RestoredPart.allCases.filter { !asked.policy.skipped.contains($0) }
        return request
    }

    /// The cluster whose archive the request reads; nil for this one.
    ///
    /// The recovery of a lost cluster defaults to the only other cluster in the archive. If there
    /// are several, the operator must choose, because the newest may be a failed first attempt at a
    /// replacement cluster.
    package func source(of request: KeyRestoreRequest) async throws(ClusterError) -> ClusterID? {
        guard request.isClusterRecovery, request.cluster == nil else { return request.cluster }
        let others = try await archivedClusters().filter { $0 != view.state.id }
        guard others.count != 1 else { return others[0] }
        throw .invalidArgument(
            pointer: "/cluster_id",
            message: others.isEmpty
                ? """
                the archive location contains no other cluster; start the nodes with the \
                --archive-url of the lost cluster
                """
                : """
                is required, because the archive location contains \(others.count) other \
                clusters; 'emberctl archive status' (GET /v1/archive) lists them
                """)
    }

    private func continueRecovery(_ job: Job) -> PlannedChange<Job> {
        PlannedChange { view in
            var plan = ChangePlan(revision: view.state.revision)
            let progress = job.status == .succeeded ? "has already finished" : "is already running"
            plan.warnings = [.risk("this recovery \(progress) as operation \(job.id)")]
            return plan
        } commit: {
            job
        }
    }

    /// The warning that says what a recovery does not bring back.
    private func riskOfRecovery(
        _ restore: RestoreRequest, askedAs request: KeyRestoreRequest
    ) async throws(ClusterError) -> Risk? {
        guard restore.isClusterRecovery else { return nil }
        let reading = restore.reading
        let moments =
            restore.isPerShard ? try await catalog(of: reading.cluster)?.moments(of: reading) : nil
        let time = request.timeText(moments?.first?.time ?? reading.time)
        let message = """
            writes that cluster \(reading.cluster.short) accepted after \(time) may be lost, and \
            its spec and backup schedules are not restored; make sure that clients cannot reach \
            that cluster any more
            """
        return Risk(code: nil, subject: "cluster:\(reading.cluster)", message: message)
    }
}

extension ClusterState {
    /// The running or successful recovery that the request repeats.
    ///
    /// An operator whose connection broke cannot know whether the recovery has ended, and repeats
    /// it. If that were refused because keys exist, the error would suggest overwriting them,
    /// including what clients have written since.
    fileprivate func recovery(equalTo request: RestoreRequest) -> Job? {
        guard request.isClusterRecovery else { return nil }
        return jobs.first { job in
            guard !job.status.isEnded || job.status == .succeeded,
                let earlier = job.restoreRequest
            else { return false }
            return earlier.isClusterRecovery && earlier.hasSameKeys(as: request)
                && earlier.onConflict == request.onConflict && earlier.parts == request.parts
                && earlier.revivesCredentials == request.revivesCredentials
        }
    }
}
