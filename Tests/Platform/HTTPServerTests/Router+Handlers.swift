import HTTPServer

extension HTTPRouter {
    /// Adds an operation that is answered at once, on the server's own thread.
    /// - Parameter prepared: see `HTTPEndpoint.prepared`; it must say what `handler` would.
    mutating func on(
        _ method: HTTPMethod, _ template: String, _ operationID: String,
        body: HTTPEndpoint.Body = .none, prepared: (@Sendable () -> HTTPResponse?)? = nil,
        immediate handler: @escaping Route.Immediate
    ) {
        let choosing: Route.Choosing = { request throws(Failure) in .ready(try handler(request)) }
        on(method, template, operationID, body: body, prepared: prepared, choosing: choosing)
    }

    /// Adds an operation that always has to wait; `deadline` nil means the server's setting.
    mutating func on(
        _ method: HTTPMethod, _ template: String, _ operationID: String,
        body: HTTPEndpoint.Body = .none, deadline: Duration? = nil,
        deferred handler: @escaping Route.Deferred
    ) {
        let choosing: Route.Choosing = { request in
            .later { () async throws(Failure) in try await handler(request) }
        }
        on(method, template, operationID, body: body, deadline: deadline, choosing: choosing)
    }
}
