// Every operation passes through here, by being in the router. A change gets `dry_run`, `If-Match`,
// `Idempotency-Key` and the audit (DESIGN D9). Its handler is written for the real change alone.

import APIDocuments
import ClusterEngine
import ClusterService
import EmberCluster
import HTTPServer

/// The service of the handlers. During a change it acts for that client, and on its terms.
@propertyWrapper
struct RequestScoped: Sendable {
    @TaskLocal fileprivate static var current: ClusterService?

    /// Whether this task runs a change under a client's terms.
    static var isActive: Bool { current != nil }

    private let shared: ClusterService

    init(wrappedValue: ClusterService) { shared = wrappedValue }

    var wrappedValue: ClusterService { Self.current ?? shared }
}

extension ControlHandlers {
    /// The handler with the rules that all operations share.
    func withTerms(
        _ method: HTTPMethod, _ template: String, _ handler: @escaping Route.Choosing
    ) -> Route.Choosing {
        { request throws(Problem) in
            try request.checkSafetyHeaders()
            if method.isRead { return try handler(request) }
            return .later { () async throws(Problem) in
                try await change(request, at: template, by: handler)
            }
        }
    }

    private func change(
        _ request: HTTPRequest, at template: String, by handler: Route.Choosing
    ) async throws(Problem) -> HTTPResponse {
        var caller = try caller(of: request)
        caller.reason = try request.reason
        let terms = try terms(of: request, at: template, by: caller)
        let outcome: RequestOutcome<Result<HTTPResponse, Problem>>
        do throws(ClusterError) {
            outcome = try await service.acting(for: caller).change(on: terms) { service in
                await RequestScoped.$current.withValue(service) { await run(handler, request) }
            }
        } catch {
            throw problem(error)
        }
        switch outcome {
        case .planned(let plan, let reading): return try reply(PlanDocument(plan), from: reading)
        case .done(let result): return try result.get()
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

    private func run(
        _ handler: Route.Choosing, _ request: HTTPRequest
    ) async -> Result<HTTPResponse, Problem> {
        do throws(Problem) {
            switch try handler(request) {
            case .ready(let response): return .success(response)
            case .later(let work): return .success(try await work())
            }
        } catch {
            return .failure(error)
        }
    }

    private func terms(
        of request: HTTPRequest, at template: String, by caller: Caller
    ) throws(Problem) -> ChangeTerms {
        var terms = ChangeTerms(of: .topology)
        terms.isDryRun = try QueryParameters(request.queryItems).flag("dry_run")
        terms.overrides = try overrides(of: request)
        terms.revisions = try IfMatch(request)?.revisions(in: service.view.state.id)
        terms.key = request.idempotencyKey(of: caller.principal.name)
        // A repeat has no condition, and its subject may be gone.
        let receipt = terms.key.flatMap { service.view.state.receipt(for: $0.text) }
        if receipt == nil, terms.isDryRun || terms.revisions != nil {
            terms.subject = try subject(of: request, at: template)
        }
        return terms
    }

    private func overrides(of request: HTTPRequest) throws(Problem) -> Set<Blocker.Code> {
        let names = try QueryParameters(request.queryItems).text("override") ?? ""
        var codes: Set<Blocker.Code> = []
        for name in names.split(separator: ",") {
            guard let code = Blocker.Code.overrides.first(where: { $0.rawValue == name }) else {
                let known = Blocker.Code.overrides.map(\.rawValue).joined(separator: ", ")
                throw Problem(parameter: "override", "takes \(known)")
            }
            codes.insert(code)
        }
        return codes
    }

    /// The object whose revision `If-Match` names: the one in the path, or in the body.
    private func subject(
        of request: HTTPRequest, at template: String
    ) throws(Problem) -> Precondition.Subject {
        let collection = template.split(separator: "/").dropFirst().first ?? ""
        switch (collection, request.parameters.first?.value) {
        case ("nodes", _?): return .node(try nodeID(in: request))
        case ("shards", _?): return .shard(try shardID(in: request))
        case ("operations", _?), ("failovers", _?), ("imports", _?), ("key_operations", _?):
            return .job(try jobID(in: request))
        case ("users", let name?): return .user(name)
        case ("tokens", let name?): return .token(name)
        case ("functions", let name?): return .library(name)
        case ("failovers", nil):
            let shard = try request.json(FailoverRequestDocument.self).shard_id
            return .shard(try shardID(shard, at: "/shard_id"))
        case ("drains", nil):
            let node = try request.json(DrainRequestDocument.self).node_id
            return .node(try nodeID(node, at: "/node_id"))
        default: return .topology
        }
    }
}
