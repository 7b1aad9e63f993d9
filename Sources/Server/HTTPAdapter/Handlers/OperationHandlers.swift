// `/v1/operations`: every long change is an operation that clients can list, wait for and cancel on
// any node. The service calls it a job.

import APIDocuments
import ClusterEngine
import ClusterService
import EmberCluster
import HTTPServer
import HostSystem

extension ControlHandlers {
    /// Operations in a page when nobody asks for more or fewer.
    private static let pageSize = 50
    /// A page of 500 is some 300 KB, as much as one reply should be.
    private static let pageSizeLimit = 500

    func listOperations(_ request: HTTPRequest, _ reading: Reading) throws(Problem) -> HTTPResponse
    {
        let query = try request.query("consistency", "kind", "state", "page_size", "page_token")
        let kind = try query.choice("kind", of: OperationKind.self)
        let page = try page(query, kind: kind, from: reading)
        let document = OperationListDocument(
            operations: page.jobs.map { OperationDocument($0, in: reading.view) },
            next_page_token: page.next)
        return try reply(document, from: reading)
    }

    /// The jobs that the query asks for, and the token for the page after them.
    func page(
        _ query: QueryParameters, kind: OperationKind?, from reading: Reading
    ) throws(Problem) -> (jobs: ArraySlice<Job>, next: String?) {
        let state = try query.choice("state", of: OperationState.self)
        let size = try query.integer("page_size", in: 1...Self.pageSizeLimit) ?? Self.pageSize
        let last = try pageEnd(query)
        // Ids order by the time of creation; the newest come first.
        let jobs = reading.view.state.jobs.reversed().lazy.filter { job in
            (kind == nil || job.kind.name == kind) && (state == nil || job.status.name == state)
                && (last.map { job.id < $0 } ?? true)
        }
        let page = Array(jobs.prefix(size + 1))
        return (page.prefix(size), page.count > size ? page[size - 1].id.description : nil)
    }

    /// Waits only for a job that runs, and only if asked to.
    func getOperation(_ request: HTTPRequest, _ reading: Reading) throws(Problem) -> Route.Answer {
        let query = try request.query("consistency", "wait")
        let id = try jobID(in: request)
        let wait = try wait(query)
        guard let job = reading.view.state.jobs[id] else {
            throw problem(.unknownJob(id.description))
        }
        guard wait > .zero, !job.status.isEnded else {
            return .ready(try operation(job, status: 200, from: reading))
        }
        return .later { () async throws(Problem) in
            let job = try await result(of: await service.waitForEnd(of: job, within: wait))
            let reading = Reading(view: service.view, consistency: reading.consistency)
            return try operation(job, status: 200, from: reading)
        }
    }

    func cancelOperation(_ request: HTTPRequest) async throws(Problem) -> HTTPResponse {
        let isUnsafe = try request.query("unsafe").flag("unsafe")
        let id = try jobID(in: request).description
        let job = try await result(
            of: isUnsafe ? await service.abandonSlot(of: id) : await service.cancelJob(id))
        return try operation(job, status: 200, from: localReading)
    }

    /// The last operation of the page before; nil for the first page.
    private func pageEnd(_ query: QueryParameters) throws(Problem) -> JobID? {
        guard let token = try query.text("page_token") else { return nil }
        guard let id = JobID(token) else {
            throw Problem(parameter: "page_token", "must be a next_page_token of ours")
        }
        return id
    }

    /// The reply to a request that made a job, or found the one it had made before: 202 while it
    /// runs.
    func accepted(_ job: Job) throws(Problem) -> HTTPResponse {
        try operation(job, status: job.status.isEnded ? 200 : 202, from: localReading)
    }

    /// How long `?wait=` asks to wait. To be read before a change is made.
    func wait(_ query: QueryParameters) throws(Problem) -> Duration {
        try query.duration("wait", in: .zero...Self.waitLimit) ?? .zero
    }

    private func operation(
        _ job: Job, status: Int, from reading: Reading
    ) throws(Problem) -> HTTPResponse {
        try reply(
            OperationDocument(job, in: reading.view), status: status, from: reading,
            taggedBy: job.revision,
            headers: [("Location", "/v1/operations/\(job.id)")])
    }
}

extension Job.Kind {
    var name: OperationKind {
        switch self {
        case .bootstrap: .bootstrap
        case .join: .join
        case .failover: .failover
        case .migration: .migration
        case .keyImport: .keyImport
        }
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
            id: job.id.description, kind: job.kind.name.rawValue, state: job.status.name.rawValue,
            phase: job.phase, subject: job.kind.subject,
            params: OperationParamsDocument(nodes: job.kind.targets.map(NodeTargetDocument.init)),
            created_by: job.createdBy, created_at: RFC3339.string(milliseconds: job.createdAt),
            ended_at: job.endedAt.map(RFC3339.string(milliseconds:)), revision: job.revision,
            last_error: problem.map(OperationErrorDocument.init),
            blockers: problem?.blockers ?? view.obstacles(of: job).map(BlockerDocument.init),
            cancellable: !job.status.isEnded)
    }
}

extension Job.Kind {
    /// The object of the job; nil for the cluster as a whole, or several shards.
    fileprivate var subject: String? {
        switch self {
        case .bootstrap: nil
        case .join(let target): "address:\(target.respAuthority)"
        case .failover(let order): "shard:\(order.shard)"
        case .migration(let plan):
            Set(plan.moves.map(\.target)).count == 1 ? "shard:\(plan.moves[0].target)" : nil
        case .keyImport(let order): "source:\(order.source)"
        }
    }

    fileprivate var targets: [JoinTarget] {
        switch self {
        case .bootstrap(let manifest): manifest.nodes
        case .join(let target): [target]
        case .failover, .migration, .keyImport: []
        }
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
