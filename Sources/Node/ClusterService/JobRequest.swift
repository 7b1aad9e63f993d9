// The changes that take several steps. Each becomes a job in the log, can be a dry run, and can be
// repeated safely with an idempotency key.

import ClusterEngine
package import EmberCluster

/// A job that a client asks for.
package enum JobRequest: Sendable {
    case bootstrap(BootstrapManifest)
    case join(JoinTarget)
    case failover(FailoverOrder)
    /// A failover or a migration that leaves the node without slots to serve.
    case drain(NodeID)
    case migration(MigrationRequest)
    case keyImport(ImportRequest)
    case keyJob(KeyJobOrder)
}

extension ClusterService {
    /// Starts the job, or finds the one that the same request has started before.
    ///
    /// - Parameters:
    ///   - author: Who asks, for the record.
    ///   - timeout: How long to wait for the job's end. Zero: the job is returned at once.
    package func submit(
        _ request: JobRequest, createdBy author: String, waiting timeout: Duration
    ) async throws(ClusterError) -> Job {
        // The job keeps the key too. It needs it if it goes on in another cluster.
        let key = context?.key?.text
        if let view = dryRunView { throw endDryRun(with: try await plan(request, key, in: view)) }
        if case .job(let id)? = receipt?.outcome {
            let job = try job(id.description)
            // The first request may not have heard that the log has taken it.
            if case .keyImport(let order) = request { begin(job, order.credentials) }
            return try await unconditional.follow(job, for: timeout)
        }
        // A migration is reviewed when its moves are worked out.
        switch request {
        case .failover, .drain:
            try await review { () async throws(ClusterError) in
                try await plan(request, key, in: planningView())
            }
        case .bootstrap, .join, .migration, .keyImport, .keyJob: break
        }
        let job =
            switch request {
            case .bootstrap(let manifest):
                try await startBootstrap(manifest, createdBy: author, idempotencyKey: key)
            case .join(let target):
                try await startJoin(target, createdBy: author, idempotencyKey: key)
            case .failover(let order):
                try await startFailover(order, createdBy: author, idempotencyKey: key)
            case .drain(let node):
                try await startDrain(of: node, createdBy: author, idempotencyKey: key)
            case .migration(let order):
                try await migrate(order, createdBy: author, idempotencyKey: key)
            case .keyImport(let order):
                try await startImport(order, createdBy: author, idempotencyKey: key)
            case .keyJob(let order):
                try await startKeyJob(order, createdBy: author, idempotencyKey: key)
            }
        // A job that was found under way is the result of this key too. That takes a receipt.
        if key != nil, context?.isOpen == true { try await commit(.createJob(job)) }
        return try await unconditional.follow(job, for: timeout)
    }

    /// The job of a repeated request, whose names may mean nothing by now.
    ///
    /// - Returns: Nil if this is no repeat, and for an import, which needs its credentials again.
    package func repeatedJob(waiting timeout: Duration) async throws(ClusterError) -> Job? {
        guard case .job(let id)? = receipt?.outcome else { return nil }
        let found = try job(id.description)
        if case .keyImport = found.kind { return nil }
        return try await unconditional.follow(found, for: timeout)
    }

    /// Like ``waitForEnd(of:within:)``, but returns the job as it is if there is no time to wait.
    package func follow(_ job: Job, for timeout: Duration) async throws(ClusterError) -> Job {
        guard timeout > .zero, !job.status.isEnded else { return job }
        return try await waitForEnd(of: job, within: timeout)
    }

    func plan(
        _ request: JobRequest, _ key: String?, in view: ClusterView
    ) async throws(ClusterError) -> ChangePlan {
        switch request {
        case .bootstrap(let manifest):
            try Self.planBootstrap(
                manifest, zones: await zones(of: manifest, in: view), idempotencyKey: key, in: view)
        case .join(let target):
            try Self.planJoin(
                target, isSilent: await isSilent(target, in: view), idempotencyKey: key, in: view)
        case .failover(let order):
            try await planFailoverWithHarm(order, idempotencyKey: key, in: view)
        case .drain(let node): try await planDrain(of: node, idempotencyKey: key, in: view)
        case .migration(let order): try await planRequest(order, idempotencyKey: key, in: view)
        case .keyImport(let order): try await planImport(order, idempotencyKey: key)
        case .keyJob(let order): try await planKeyJob(order, idempotencyKey: key, in: view)
        }
    }
}
