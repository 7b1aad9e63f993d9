/// An error that knows its reply: what handlers throw.
package protocol HTTPFailure: Error, Sendable {
    /// The server refuses a request by itself.
    init(_ refusal: HTTPRefusal)

    /// The reply to the request with this id.
    func response(_ requestID: RequestID) -> HTTPResponse
}

/// One operation of the API, as the contract test compares it with the OpenAPI document.
package struct HTTPRoute<Failure: HTTPFailure>: Sendable {
    package typealias Immediate = @Sendable (HTTPRequest) throws(Failure) -> HTTPResponse
    package typealias Deferred = @Sendable (HTTPRequest) async throws(Failure) -> HTTPResponse
    package typealias Choosing = @Sendable (HTTPRequest) throws(Failure) -> Answer

    /// As ``HTTPEndpoint/Answer``, with failures still to be thrown.
    package enum Answer: Sendable {
        case ready(HTTPResponse)
        case later(@Sendable () async throws(Failure) -> HTTPResponse)
    }

    package let method: HTTPMethod
    package let template: RouteTemplate
    /// The `operationId` of the contract.
    package let operationID: String
    package let endpoint: HTTPEndpoint
}

/// The operations of an API, by method and path. HEAD uses the handler of GET. A path without the
/// method gives 405, an unknown path 404. OPTIONS is an ordinary method that no path supports. A
/// probe that uses it must not get a success.
package struct HTTPRouter<Failure: HTTPFailure>: HTTPApplication {
    package typealias Route = HTTPRoute<Failure>

    /// All routes in the order of registration.
    package private(set) var routes: [Route] = []
    private var tree = RouteTree()

    package init() {}

    // MARK: Registration

    /// Adds an operation whose handler decides, request by request, whether it has to wait. The
    /// handler runs on the server's own thread.
    ///
    /// - Parameters:
    ///   - deadline: Nil means the server's setting.
    ///   - prepared: See `HTTPEndpoint.prepared`; it must say what `handler` would.
    package mutating func on(
        _ method: HTTPMethod, _ template: String, _ operationID: String,
        body: HTTPEndpoint.Body = .none, deadline: Duration? = nil,
        prepared: (@Sendable () -> HTTPResponse?)? = nil, choosing handler: @escaping Route.Choosing
    ) {
        let endpoint = HTTPEndpoint(
            template: template, body: body, deadline: deadline, prepared: prepared
        ) { request in
            let answer: Route.Answer
            do throws(Failure) { answer = try handler(request) } catch {
                return .ready(error.response(request.requestID))
            }
            switch answer {
            case .ready(let response): return .ready(response)
            case .later(let work):
                return .later {
                    do throws(Failure) { return try await work() } catch {
                        return error.response(request.requestID)
                    }
                }
            }
        }
        precondition(
            !routes.contains { $0.operationID == operationID }, "\(operationID) is routed twice")
        let parsed = RouteTemplate(template)
        tree.add(method, parsed, endpoint)
        routes.append(
            Route(method: method, template: parsed, operationID: operationID, endpoint: endpoint))
    }

    // MARK: Matching

    package func endpoint(_ method: HTTPMethod, path: String) -> HTTPEndpoint.Match {
        switch tree.find(method, path) {
        case .endpoint(let match): return match
        case .noPath: return HTTPEndpoint.Match(notFound)
        case .noMethod(let template, let allow):
            let refusal = Self.answering(template) { request in
                Failure(.methodNotAllowed(request.method, allow: allow)).response(request.requestID)
            }
            return HTTPEndpoint.Match(refusal)
        }
    }

    private let notFound = answering("-") { request in
        Failure(.notFound(path: request.path)).response(request.requestID)
    }

    private static func answering(
        _ template: String, _ work: @escaping @Sendable (HTTPRequest) -> HTTPResponse
    ) -> HTTPEndpoint {
        HTTPEndpoint(template: template, body: .discarded) { .ready(work($0)) }
    }

    // MARK: Refusals

    package func response(to refusal: HTTPRefusal, _ requestID: RequestID) -> HTTPResponse {
        Failure(refusal).response(requestID)
    }
}
