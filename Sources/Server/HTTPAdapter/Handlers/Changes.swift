// Every change passes through here, by its row. It gets `dry_run`, `If-Match`, `Idempotency-Key`
// and the audit (see "The HTTP contract" in HTTPAdapter/DESIGN.md).

import APIDocuments
import ClusterEngine
import ClusterService
import EmberCluster
import HTTPServer

/// What the handler of a change returns: the change of its use case, with the reply as its result.
typealias Change = PlannedChange<Result<HTTPResponse, any Error>>

extension PlannedChange {
    func replying(_ reply: @escaping (Value) throws -> HTTPResponse) -> Change {
        then { value in Result { try reply(value) } }
    }
}

extension ControlHandlers {
    /// A method that is not bound yet, because each change has a service of its own. It throws a
    /// ``Problem`` or a `ClusterError`.
    typealias ChangeHandler = @Sendable (ControlHandlers) -> (HTTPRequest) async throws -> Change

    func changing(
        _ subject: RouteRow.Subject, at row: RouteRow, by handler: @escaping ChangeHandler
    ) -> Route.Choosing {
        let making: Route.Choosing = { [traits = row.traits] request in
            .later { () async throws(Problem) in
                try await change(subject, traits, request, by: handler)
            }
        }
        // A dry run is a read, and its plan grows with the cluster.
        let planning = running(making, on: readExecutor)
        return { request throws(Problem) in
            let isDryRun = (try? QueryParameters(request.queryItems).flag("dry_run")) == true
            return try isDryRun ? planning(request) : making(request)
        }
    }

    private func change(
        _ subject: RouteRow.Subject, _ traits: RouteRow.Traits, _ request: HTTPRequest,
        by handler: ChangeHandler
    ) async throws(Problem) -> HTTPResponse {
        var caller = try caller(of: request)
        caller.reason = try request.reason
        var terms = try terms(of: request, about: subject, by: caller)
        terms.storesKey = !traits.contains(.storesNoKey)
        do {
            let outcome = try await service.acting(for: caller).perform(on: terms) { service in
                // What the first request has deleted is gone, so its handler would reply with 404.
                if request.method == .delete, !traits.contains(.repliesWithResource),
                    let repetition = await service.repetition(awaitsMembers: subject.awaitsMembers)
                {
                    return repetition.replying { try changeResult(pending: $0.map(\.description)) }
                }
                var handlers = self
                handlers.service = service
                return try await handler(handlers)(request)
            }
            switch outcome {
            case .planned(let plan, let reading):
                return try reply(DryRunDocument(plan), from: reading)
            case .done(let response): return response
            }
        } catch let error as ClusterError {
            throw problem(error)
        } catch {
            throw error as? Problem ?? Problem(.internalError, "\(error)")
        }
    }

    func caller(of request: HTTPRequest) throws(Problem) -> Caller {
        let action = "\(request.method.rawValue) \(request.path)"
        if let client = request.identity as? ForwardedClient {
            return Caller(principal: client.principal, address: client.address, action: action)
        }
        guard let login = request.login else { throw problem(.unauthenticated) }
        return Caller(login, address: "\(request.clientAddress)", action: action)
    }

    private func terms(
        of request: HTTPRequest, about subject: RouteRow.Subject, by caller: Caller
    ) throws(Problem) -> ChangeTerms {
        var terms = ChangeTerms(of: try resolve(subject, in: request))
        if case .lastKnownTopology = subject { terms.needsLeader = false }
        terms.isDryRun = try QueryParameters(request.queryItems).flag("dry_run")
        terms.overrides = try overrides(of: request)
        terms.revisions = try IfMatch(request)?.revisions(in: service.view.state.id)
        let isOfUser = if case .user = subject { true } else { false }
        terms.key = request.idempotencyKey(of: caller.principal.name, coversPasswords: isOfUser)
        return terms
    }

    private func overrides(of request: HTTPRequest) throws(Problem) -> Set<Blocker.Code> {
        let names = try QueryParameters(request.queryItems).text("override") ?? ""
        var codes: Set<Blocker.Code> = []
        for name in names.split(separator: ",", omittingEmptySubsequences: names.isEmpty) {
            guard let code = Blocker.Code.overrides.first(where: { $0.rawValue == name }) else {
                let known = Blocker.Code.overrides.map(\.rawValue).joined(separator: ", ")
                throw Problem(parameter: "override", "accepts only these values: \(known)")
            }
            codes.insert(code)
        }
        return codes
    }

    private func resolve(
        _ subject: RouteRow.Subject, in request: HTTPRequest
    ) throws(Problem) -> Precondition.Subject {
        switch subject {
        case .topology, .lastKnownTopology: .topology
        case .spec: .spec
        case .node: .node(try nodeID(in: request))
        case .shard: .shard(try shardID(in: request))
        case .job: .job(try jobID(in: request))
        case .user: .user(request.parameter("name"))
        case .token: .token(request.parameter("name"))
        case .library: .library(request.parameter("name"))
        case .inBody(let find): try find(request)
        }
    }
}
