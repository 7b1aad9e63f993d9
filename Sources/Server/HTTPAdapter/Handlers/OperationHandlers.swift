// `/v1/operations`: every long change is an operation that clients can list, wait for and cancel on
// any node. The service calls it a job.

import APIDocuments
import ClusterEngine
import ClusterService
import EmberCluster
import HTTPServer

extension ControlHandlers {
    func listOperations(_ request: HTTPRequest, _ reading: Reading) throws(Problem) -> HTTPResponse
    {
        let query = try request.listQuery("consistency", "kind", "state", "shard_id")
        let kind = try query.choice("kind", of: OperationKind.self)
        return try list(kind, query, request, reading)
    }

    /// The list of a kind's own collection.
    func list(
        _ kind: OperationKind, _ request: HTTPRequest, _ reading: Reading
    ) throws(Problem) -> HTTPResponse {
        try list(kind, request.listQuery("consistency", "state", "shard_id"), request, reading)
    }

    private func list(
        _ kind: OperationKind?, _ query: QueryParameters, _ request: HTTPRequest, _ reading: Reading
    ) throws(Problem) -> HTTPResponse {
        let state = try query.choice("state", of: OperationState.self)
        let shard = try shardID(ifGiven: query.text("shard_id"), at: "shard_id", from: reading)
        let jobs = reading.view.state.operations.filter { job in
            kind.admits(job.kindName) && state.admits(job.status.name)
                && shard.map(job.kind.request.involves) ?? true
        }
        // Ids order by the time of creation.
        let page = try request.page(of: jobs, descending: true) { PageKey($0.id.high, $0.id.low) }
        return try reply(
            OperationListDocument(
                operations: page.items.map {
                    document(of: $0, in: reading.view, for: request, isListed: true)
                },
                next_page_token: page.nextToken), from: reading)
    }

    func getOperation(_ request: HTTPRequest, _ reading: Reading) throws(Problem) -> Route.Answer {
        try read(nil, request, reading)
    }

    /// Waits for the end of the job if asked to, and for the nodes that know its progress.
    ///
    /// - Parameter kind: That of the collection in the path; nil for `/v1/operations`.
    func read(
        _ kind: OperationKind?, _ request: HTTPRequest, _ reading: Reading
    ) throws(Problem) -> Route.Answer {
        let wait = try wait(request.query("consistency", "wait"))
        let job = try job(kind, in: request, reading)
        @Sendable func answer(
            _ job: Job, _ document: OperationDocument, _ reading: Reading
        ) throws(Problem) -> HTTPResponse {
            let status = request.asksForOutcome ? try outcome(of: job, for: request) : 200
            if let text = picture(document.picture, for: request, status: status, from: reading) {
                return text
            }
            return try reply(
                document, status: status, from: reading, taggedBy: job.revision,
                headers: [("Location", job.resultLocation(in: reading.view.state))])
        }
        let isRemote = job.kind.documented.hasRemoteProgress(job, in: reading.view)
        guard isRemote || !job.status.isEnded && wait > .zero else {
            let known = document(of: job, in: reading.view, for: request)
            return .ready(try answer(job, known, reading))
        }
        return .later { () async throws(Problem) in
            let job = try await result(of: await service.follow(job, for: wait))
            let reading =
                wait > .zero
                ? Reading(view: service.view, consistency: reading.consistency) : reading
            let live = await liveDocument(of: job, in: reading.view, for: request)
            return try answer(job, live, reading)
        }
    }

    /// The operation in the path.
    func job(
        _ kind: OperationKind?, in request: HTTPRequest, _ reading: Reading
    ) throws(Problem) -> Job {
        let id = try jobID(in: request)
        guard let job = reading.view.state.operation(id) else {
            throw problem(.unknownJob(id.description))
        }
        guard kind.admits(job.kindName) else {
            throw missing(
                """
                This endpoint does not handle operations of the kind '\(job.kindName.rawValue)'. \
                Operation \(id) is at \(job.location).
                """)
        }
        return job
    }

    func cancelOperation(_ request: HTTPRequest) async throws -> Change {
        let isUnsafe = try request.query("unsafe").flag("unsafe")
        let id = try jobID(in: request).description
        let change = try await isUnsafe ? service.abandonSlot(of: id) : service.cancelJob(id)
        return change.replying { try operation($0) }
    }

    func cutOverOperation(_ request: HTTPRequest) async throws -> Change {
        let wait = try wait(try request.query("wait"))
        let id = try jobID(in: request).description
        let body = request.body.isEmpty ? nil : try request.json(CutoverRequestDocument.self)
        let options = CutoverOptions(
            areWritersStopped: body?.writers_stopped ?? false, verifies: body?.verify ?? false)
        return try await service.cutOver(id, options, waiting: wait).replying(accepted)
    }

    /// The reply to a request that made a job, or found the one it had made before.
    func accepted(_ job: Job) throws(Problem) -> HTTPResponse {
        try operation(job, status: outcome(of: job))
    }

    /// 200 if the job has succeeded, and 202 while it runs.
    ///
    /// - Throws: 424 with the operation, so that `curl -f` and generated clients see the failure.
    func outcome(of job: Job, for reader: HTTPRequest? = nil) throws(Problem) -> Int {
        var problem: Problem
        switch job.status {
        case .running: return 202
        case .succeeded: return 200
        case .cancelled:
            problem = Problem(.operationCancelled, "Operation \(job.id) was cancelled.")
        case .failed(let error):
            let cause = Problem(error)
            problem = Problem(.operationFailed, cause.detail)
            problem.blockers = cause.blockers
        }
        problem.operation = document(of: job, in: service.view, for: reader)
        throw problem.at(service.view)
    }

    /// How long `?wait=` asks to wait. To be read before a change is made.
    func wait(_ query: QueryParameters) throws(Problem) -> Duration {
        try query.duration("wait", in: .zero...Self.waitLimit) ?? .zero
    }

    /// The reply to a change of the job.
    func operation(_ job: Job, status: Int = 200) throws(Problem) -> HTTPResponse {
        let reading = localReading
        return try reply(
            document(of: job, in: reading.view), status: status, from: reading,
            taggedBy: job.revision,
            headers: [("Location", job.resultLocation(in: reading.view.state))])
    }
}

extension HTTPRequest {
    /// Whether the status of a read must tell the outcome. This also holds for `wait=0s`, which a
    /// loop sends when its time is up.
    var asksForOutcome: Bool { queryItems.contains { $0.name == "wait" } }
}
