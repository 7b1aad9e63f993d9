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
    private let configure: @Sendable (inout Definition) -> Void

    /// An operation while it is being added.
    package struct Definition: Sendable {
        package let method: HTTPMethod
        package let template: String
        package let operationID: String
        package let isPrepared: Bool
        package var deadline: Duration?
        package var handler: Route.Choosing
    }

    /// - Parameter configure: Gives each operation what it shares with others of its kind.
    package init(configuring configure: @escaping @Sendable (inout Definition) -> Void = { _ in }) {
        self.configure = configure
    }

    // MARK: Registration

    /// Adds an operation that is answered at once, on the server's own thread.
    /// - Parameter prepared: see `HTTPEndpoint.prepared`; it must say what `handler` would.
    package mutating func on(
        _ method: HTTPMethod, _ template: String, _ operationID: String,
        body: HTTPEndpoint.Body = .none, prepared: (@Sendable () -> HTTPResponse?)? = nil,
        immediate handler: @escaping Route.Immediate
    ) {
        let choosing: Route.Choosing = { request throws(Failure) in .ready(try handler(request)) }
        on(method, template, operationID, body: body, prepared: prepared, choosing: choosing)
    }

    /// Adds an operation that always has to wait; `deadline` nil means the server's setting.
    package mutating func on(
        _ method: HTTPMethod, _ template: String, _ operationID: String,
        body: HTTPEndpoint.Body = .none, deadline: Duration? = nil,
        deferred handler: @escaping Route.Deferred
    ) {
        let choosing: Route.Choosing = { request in
            .later { () async throws(Failure) in try await handler(request) }
        }
        on(method, template, operationID, body: body, deadline: deadline, choosing: choosing)
    }

    /// Adds an operation whose handler decides, request by request, whether it has to wait. The
    /// handler runs on the server's own thread.
    package mutating func on(
        _ method: HTTPMethod, _ template: String, _ operationID: String,
        body: HTTPEndpoint.Body = .none, deadline: Duration? = nil,
        prepared: (@Sendable () -> HTTPResponse?)? = nil, choosing handler: @escaping Route.Choosing
    ) {
        var definition = Definition(
            method: method, template: template, operationID: operationID,
            isPrepared: prepared != nil,
            deadline: deadline, handler: handler)
        configure(&definition)
        let endpoint = HTTPEndpoint(
            template: template, body: body, deadline: definition.deadline, prepared: prepared
        ) { [handler = definition.handler] request in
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
        add(method, operationID, endpoint)
    }

    private mutating func add(
        _ method: HTTPMethod, _ operationID: String, _ endpoint: HTTPEndpoint
    ) {
        precondition(
            !routes.contains { $0.operationID == operationID }, "\(operationID) is routed twice")
        let template = RouteTemplate(endpoint.template)
        tree.add(method, template, endpoint)
        routes.append(
            Route(method: method, template: template, operationID: operationID, endpoint: endpoint))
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
