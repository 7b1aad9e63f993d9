// The changes that take several steps. Each becomes a job in the log, can be a dry run, and can be
// repeated safely with an idempotency key.

import ClusterEngine
package import EmberCluster

/// A job that a client asks for.
package enum JobSubmission: Sendable {
    case bootstrap(BootstrapManifest)
    case join(JoinTarget)
    case failover(FailoverRequest)
    /// A failover or a migration that leaves the node without slots to serve.
    case drain(NodeID)
    case migration(MigrationRequest)
    case keyImport(ImportSubmission)
    case keyExport(ExportSubmission)
    case keyJob(KeyJobRequest)
    /// Carries out the steps toward the spec, including those that are otherwise only recommended.
    case plan(PlanRequest)
    /// Requests a maintenance window for stopping nodes. Wait for it with
    /// ``ClusterService/waitForGrant(of:within:)``.
    case maintenance(MaintenanceRequest)
    /// A backup, a verification, or a restore whose point in time has already been determined.
    case archive(ArchiveRequest)
    case keyRestore(KeyRestoreRequest)
    /// Recovers a lost quorum. There is no leader then, so ``ChangeTerms/needsLeader`` must be off.
    case quorumRecovery(QuorumRecoveryRequest)
    case shardRecovery(ShardRecoverySubmission)
}

/// The behavior that differs between kinds of jobs: who may cancel a job, how it stops, and what
/// blocks it.
protocol ServedJob {
    typealias Request = () throws -> JobSubmission

    /// The phase in which a cancelled job waits for ``stop(_:by:)``; by default nil, for none.
    var stoppingPhase: Job.Phase? { get }
    /// The role that a client needs to cancel the job. It has no default, so that each kind must
    /// decide.
    var cancellingRole: AccessRole { get }

    /// Why a running job makes no progress. By default, the blockers stored in the job.
    func blockers(of job: Job, in view: ClusterView) -> [JobBlocker]
    /// Converts an operator's change of options into an update of the job. Nil, the default, means
    /// that this kind of job has no such options.
    func update(for change: MigrationOptionsChange) -> Job.Update?
    /// Called for a retried request, because the first attempt may never have learned that the job
    /// was committed.
    func resume(_ job: Job, for request: Request, by service: ClusterService) throws
    /// Called before a cancelled job is ended.
    func stop(_ id: JobID, by service: ClusterService) async throws(ClusterError)
}

extension ServedJob {
    var stoppingPhase: Job.Phase? { nil }
    func blockers(of job: Job, in view: ClusterView) -> [JobBlocker] { job.blockers }
    func update(for change: MigrationOptionsChange) -> Job.Update? { nil }
    func resume(_ job: Job, for request: Request, by service: ClusterService) throws {}
    func stop(_ id: JobID, by service: ClusterService) async throws(ClusterError) {}
}

extension BootstrapManifest: ServedJob {
    var cancellingRole: AccessRole { .operator }
}

extension JoinTarget: ServedJob {
    var cancellingRole: AccessRole { .operator }
}

extension FailoverRequest: ServedJob {
    var cancellingRole: AccessRole { .operator }
}

extension MemberChange: ServedJob {
    var cancellingRole: AccessRole { .operator }
}

extension PlanRequest: ServedJob {
    var cancellingRole: AccessRole { .operator }
}

extension MaintenanceRequest: ServedJob {
    var cancellingRole: AccessRole { .operator }
}

extension Job.Kind {
    var served: any ServedJob {
        switch self {
        case .bootstrap(let request): request
        case .join(let request): request
        case .failover(let request): request
        case .migration(let plan): plan
        case .keyImport(let request): request
        case .keyExport(let request): request
        case .keyJob(let request): request
        case .membership(let request): request
        case .plan(let request): request
        case .maintenance(let request): request
        case .shardRecovery(let request): request
        case .archive(let request): request
        case .quorumRecovery(let request): request
        }
    }
}

extension ClusterService {
    /// The change that starts the job, or finds the one that the same request has started before.
    ///
    /// - Parameters:
    ///   - request: The job to start. It is not evaluated for a retry, because the objects that it
    ///     names may no longer exist.
    ///   - author: The name of the requester, which is stored in the job.
    ///   - timeout: How long to wait for the job's end. Zero: the job is returned at once.
    /// - Throws: A ``ClusterError``, or what `request` throws.
    package func submit(
        _ request: @autoclosure () throws -> JobSubmission, createdBy author: String,
        waiting timeout: Duration
    ) async throws -> PlannedChange<Job> {
        if case .job(let id)? = receipt?.outcome {
            let job = try job(id.description)
            try job.kind.served.resume(job, for: request, by: self)
            return .unchanged(try await unconditional.follow(job, for: timeout))
        }
        // The job stores the idempotency key too, because it needs the key if it is restarted in
        // another cluster.
        let key = context?.key?.text
        let change = try await change(request(), createdBy: author, idempotencyKey: key)
        return change.then { job throws(ClusterError) in
            // If an existing job was returned, store it as the result for this idempotency key, so
            // that a retry gets the same job.
            if key != nil, context?.isOpen == true { try await commit(.createJob(job)) }
            return try await unconditional.follow(job, for: timeout)
        }
    }

    /// Like ``waitForEnd(of:within:)``, but returns the job as it is if there is no time to wait.
    package func follow(_ job: Job, for timeout: Duration) async throws(ClusterError) -> Job {
        guard timeout > .zero, !job.status.isEnded else { return job }
        return try await waitForEnd(of: job, within: timeout)
    }

    /// Prepares the change for a submission. In a dry run the change must have a plan, even if its
    /// job already exists.
    private func change(
        _ submission: JobSubmission, createdBy author: String, idempotencyKey key: String?
    ) async throws(ClusterError) -> PlannedChange<Job> {
        switch submission {
        case .bootstrap(let manifest):
            PlannedChange { view throws(ClusterError) in
                let zones = await zones(of: manifest, in: view)
                return try Self.planBootstrap(manifest, zones: zones, idempotencyKey: key, in: view)
            } commit: { () throws(ClusterError) in
                try await startBootstrap(manifest, createdBy: author, idempotencyKey: key)
            }
        case .join(let target): join(target, createdBy: author, idempotencyKey: key)
        case .failover(let request):
            reviewed { view throws(ClusterError) in
                try await planFailoverWithRisk(request, idempotencyKey: key, in: view)
            } commit: { () throws(ClusterError) in
                try await startFailover(request, createdBy: author, idempotencyKey: key)
            }
        case .drain(let node):
            reviewed { view throws(ClusterError) in
                try await planDrain(of: node, idempotencyKey: key, in: view)
            } commit: { () throws(ClusterError) in
                try await startDrain(of: node, createdBy: author, idempotencyKey: key)
            }
        case .migration(let request):
            try await migrate(request, createdBy: author, idempotencyKey: key)
        case .keyImport(let request):
            PlannedChange { _ throws(ClusterError) in
                try await planImport(request, idempotencyKey: key)
            } commit: { () throws(ClusterError) in
                try await startImport(request, createdBy: author, idempotencyKey: key)
            }
        case .keyExport(let request): try export(request, createdBy: author, idempotencyKey: key)
        case .shardRecovery(let request):
            try await recoverShards(request, createdBy: author, idempotencyKey: key)
        case .keyJob(let request): visitKeys(request, createdBy: author, idempotencyKey: key)
        case .plan(let request): applyPlan(request, createdBy: author, idempotencyKey: key)
        case .maintenance(let request):
            try requestMaintenance(request, createdBy: author, idempotencyKey: key)
        case .archive(let request):
            try await startArchiveJob(request, createdBy: author, idempotencyKey: key)
        case .quorumRecovery(let request):
            try recoverQuorum(request, createdBy: author, idempotencyKey: key)
        case .keyRestore(let request):
            try await restoreKeys(request, createdBy: author, idempotencyKey: key)
        }
    }
}
