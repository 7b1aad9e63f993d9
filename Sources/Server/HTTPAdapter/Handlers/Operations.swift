// A job as JSON. It is the same document under every path, in lists and in problems.

import APIDocuments
import ClusterEngine
import ClusterService
import EmberCluster
import HTTPServer
import HostSystem
import KeyImport

extension ControlHandlers {
    /// What this node knows of the job without asking others.
    ///
    /// - Parameters:
    ///   - reader: The request of a read. A change knows its caller.
    ///   - isListed: Only what the log has, so that a list is the same at every node.
    func document(
        of job: Job, in view: ClusterView, for reader: HTTPRequest? = nil, isListed: Bool = false
    ) -> OperationDocument {
        var document = OperationDocument(job, in: view)
        switch job.kind {
        case .bootstrap, .join: break
        case .failover: document.failover = FailoverDocument(of: job.id, in: view.state)
        case .migration(let plan):
            document.migration = MigrationDocument(
                job, plan, in: view, at: service.wallMilliseconds())
        case .keyImport(let order):
            let progress = isListed ? nil : service.imports.progress(of: job.id)
            document.add(progress, of: job, order, in: view)
        case .keyJob:
            document.key_operation = view.state.jobRecords.keyJobs[job.id].map {
                KeyOperationDocument($0, of: job, in: view.state)
            }
            let client = service.caller.isNode ? reader?.login?.principal : service.caller.principal
            if client?.role != .admin { document.request?.key_operation?.redactPattern() }
        }
        return document
    }

    /// The same, with the progress that the sources of a migration or the importing node report.
    func liveDocument(
        of job: Job, in view: ClusterView, for reader: HTTPRequest
    ) async -> OperationDocument {
        var document = document(of: job, in: view, for: reader)
        if let plan = job.kind.plan, !job.status.isEnded {
            let statuses = await service.moveStatuses(of: job.id, plan)
            document.migration?.add(statuses, observedAt: service.wallMilliseconds())
        }
        if let order = job.importOrder, order.node != view.selfID,
            let status = await service.status(ofImport: job, order, in: view.state)
        {
            document.add(status, of: order, in: view)
        }
        return document
    }
}

extension Job {
    var kindName: OperationKind {
        switch purpose {
        case .drain: return .drain
        case .migration(.balance), .migration(.reviewed): return .rebalance
        case .migration(.move), nil: break
        }
        return switch kind {
        case .bootstrap(let manifest): manifest.layout.isEmpty ? .bootstrap : .restore
        case .join: .join
        case .failover: .failover
        case .migration: .migration
        case .keyImport: .keyImport
        case .keyJob: .keyOperation
        }
    }

    /// Its path in the collection of its kind, if there is one.
    var location: String {
        switch kindName {
        case .bootstrap, .restore, .join: "/v1/operations/\(id)"
        case .failover, .migration, .rebalance, .drain, .keyImport, .keyOperation:
            "/v1/\(kindName.rawValue)s/\(id)"
        }
    }

    /// A phase of the log as the API writes it: `cutting over` is `cutting_over`.
    static func name(ofPhase phase: String) -> String {
        String(phase.map { $0 == " " || $0 == "-" ? "_" : $0 })
    }

    fileprivate func subject(in state: ClusterState) -> String {
        if case .drain(let node) = purpose { return "node:\(node)" }
        if case .migration(.move(_, _, let target)) = purpose { return "shard:\(target)" }
        if kindName == .rebalance { return "cluster:\(state.id)" }
        return switch kind {
        case .bootstrap, .keyJob: "cluster:\(state.id)"
        case .join(let target): "address:\(target.respAuthority)"
        case .failover(let order): "shard:\(order.shard)"
        case .migration(let plan): plan.onlyTarget.map { "shard:\($0)" } ?? "cluster:\(state.id)"
        case .keyImport(let order): order.source.subject
        }
    }

    fileprivate var request: OperationRequestDocument? {
        if case .drain(let node) = purpose {
            return .init(drain: DrainRequestDocument(node_id: node.description))
        }
        switch kind {
        case .bootstrap(let manifest):
            let body = ClusterManifestDocument(
                nodes: manifest.nodes.map(NodeTargetDocument.init),
                replicas_per_shard: manifest.replicasPerShard > 0 ? manifest.replicasPerShard : nil)
            return kindName == .restore ? .init(restore: body) : .init(bootstrap: body)
        case .join(let target):
            return .init(
                join: NodeAdditionDocument(
                    address: target.respAuthority, bus_port: Int(target.busPort),
                    take_over_address: target.takesOverAddress))
        case .failover(let order): return .init(failover: FailoverRequestDocument(order))
        case .migration(let plan):
            if case .migration(let goal) = purpose { return .init(goal, plan.options) }
            guard let target = plan.onlyTarget else { return nil }
            return .init(.move(plan.slots, from: nil, to: target), plan.options)
        case .keyImport(let order): return .init(keyImport: ImportRequestDocument(order))
        case .keyJob(let order): return .init(keyOperation: KeyOperationRequestDocument(order))
        }
    }
}

extension OperationRequestDocument {
    fileprivate init(_ goal: MigrationGoal, _ options: MigrationOptions) {
        let options = MigrationOptionsDocument(options)
        switch goal {
        case .move(let slots, let source, let target):
            self.init(
                migration: MigrationRequestDocument(
                    slots: slots.ranges.map { SlotRangeInput($0) },
                    target_shard_id: target.description, source_shard_id: source?.description,
                    options: options))
        case .balance(let weights, let measure, let excluded, let tolerance):
            self.init(
                rebalance: RebalanceRequestDocument(
                    strategy: RebalanceStrategy.allCases.first { $0.measure == measure }?.rawValue,
                    excluded_shard_ids: excluded.sorted().map(\.description),
                    weights: weights.sorted { $0.key < $1.key }.map {
                        ShardWeightDocument(shard_id: $0.key.description, weight: $0.value)
                    }, threshold_percent: tolerance, options: options))
        case .reviewed(let slots, let revision):
            let steps = slots.sorted { $0.key < $1.key }.map {
                PlanStepDocument(
                    action: PlanStepDocument.Action.moveSlots.rawValue, subject: "shard:\($0.key)",
                    slots: $0.value.ranges.map(SlotRangeDocument.init))
            }
            self.init(
                rebalance: RebalanceRequestDocument(
                    plan: steps, based_on_revision: revision, options: options))
        }
    }
}

extension Job.Kind {
    /// Nil unless the job moves slots.
    var plan: MigrationPlan? {
        if case .migration(let plan) = self { plan } else { nil }
    }
}

extension MigrationPlan {
    fileprivate var onlyTarget: ShardID? {
        Set(moves.map(\.target)).count == 1 ? moves[0].target : nil
    }
}

extension Job.Status {
    var name: OperationState {
        switch self {
        case .running: .running
        case .succeeded: .succeeded
        case .failed: .failed
        case .cancelled: .cancelled
        }
    }
}

extension OperationDocument {
    fileprivate init(_ job: Job, in view: ClusterView) {
        var problem: Problem?
        if case .failed(let error) = job.status { problem = Problem(error) }
        self.init(
            id: job.id.description, kind: job.kindName.rawValue, state: job.status.name.rawValue,
            phase: Job.name(ofPhase: job.phase), subject: job.subject(in: view.state),
            // A failover that is only on record has no request in the log.
            request: view.state.jobs[job.id] == nil ? nil : job.request, created_by: job.createdBy,
            created_at: RFC3339.string(milliseconds: job.createdAt),
            ended_at: job.endedAt.map(RFC3339.string(milliseconds:)), revision: job.revision,
            error: problem.map(OperationErrorDocument.init),
            blockers: problem?.blockers ?? view.obstacles(of: job).map(BlockerDocument.init),
            is_cancellable: !job.status.isEnded)
    }
}

extension BlockerDocument {
    /// Identifies the node by its address in the job. The message contains the address that was
    /// tried.
    fileprivate init(_ obstacle: JobObstacle) {
        let problem = Problem(obstacle.reason)
        let first = problem.blockers.first
        self.init(
            code: first?.code ?? BlockerCode.nodeUnreachable.rawValue,
            subject: "address:\(obstacle.address)", message: first?.message ?? problem.detail)
    }
}

extension OperationErrorDocument {
    fileprivate init(_ problem: Problem) {
        let summary = problem.code.summary
        self.init(
            type: "urn:ember-cluster:problem:" + problem.code.rawValue, title: summary.title,
            status: summary.status, detail: problem.detail, code: problem.code.rawValue,
            retryable: problem.isRetryable)
    }
}
