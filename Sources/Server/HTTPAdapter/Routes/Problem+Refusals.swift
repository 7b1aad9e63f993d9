// The server refuses some requests before a handler runs. Clients get these refusals in the same
// form as all other errors.

import APIDocuments
import EmberCluster
package import HTTPServer

/// The routes of the API: handlers throw problems.
package typealias Router = HTTPRouter<Problem>
package typealias Route = HTTPRoute<Problem>

extension Problem {
    /// Only requests that start an operation have a key. The others may be repeated unchanged.
    private static let repetitionAdvice =
        "You can retry the request. If it starts an operation, use the same Idempotency-Key."

    package init(_ refusal: HTTPRefusal) {
        let detail = Self.explain(refusal)
        switch refusal {
        case .notFound: self.init(.notFound, detail)
        case .methodNotAllowed(_, let allow):
            self.init(.methodNotAllowed, detail)
            self.allow = allow
        case .ambiguousLength: self.init(.invalidArgument, detail)
        case .malformedTarget: self.init(.invalidArgument, detail)
        case .foreignHost: self.init(.hostNotAllowed, detail)
        case .foreignOrigin: self.init(.hostNotAllowed, detail)
        case .unauthenticated: self.init(.unauthenticated, detail)
        case .forbidden: self.init(.forbidden, detail)
        case .throttled(let delay):
            self.init(.rateLimited, detail)
            retryAfter = delay
        case .usersUnknown:
            self.init(.notReady, detail)
            retryAfter = .seconds(1)
        case .revoked: self.init(.unauthenticated, detail)
        case .certificateRequired: self.init(.unauthenticated, detail)
        case .bodyNotAllowed: self.init(.invalidArgument, detail)
        case .unsupportedMediaType: self.init(.unsupportedMediaType, detail)
        case .payloadTooLarge: self.init(.payloadTooLarge, detail)
        case .tooManyConnections: self.init(.notReady, detail)
        case .tooManyWaiting:
            self.init(.rateLimited, detail)
            retryAfter = .seconds(1)
        case .deadlineExpired(isRead: true): self.init(.deadlineExceeded, detail)
        case .deadlineExpired(isRead: false): self.init(.outcomeUnknown, detail)
        case .shuttingDown(isRead: false, wasStarted: true): self.init(.outcomeUnknown, detail)
        case .shuttingDown: self.init(.shuttingDown, detail)
        }
    }

    private static func explain(_ refusal: HTTPRefusal) -> String {
        switch refusal {
        case .notFound(let path): "The path \(path.excerpt(limit: 300)) was not found."
        case .methodNotAllowed(let method, let allow):
            "\(method.rawValue.excerpt()) is not allowed for this path. Allowed methods: \(allow)."
        case .ambiguousLength:
            """
            The body length is ambiguous. Use either one Content-Length header or chunked \
            encoding.
            """
        case .malformedTarget: "The URL contains invalid percent-encoding."
        case .foreignHost(let host):
            """
            The host name \(host.excerpt(limit: 300)) is not allowed. Use the node's IP address, \
            or add the name to --http-hosts.
            """
        case .foreignOrigin(let origin):
            """
            Changes from the origin \(origin.excerpt(limit: 300)) are not allowed. To allow them, \
            add its host name to --http-hosts.
            """
        case .unauthenticated(hasToken: false):
            "Authentication is required. Send the header 'Authorization: Bearer TOKEN'."
        case .unauthenticated(hasToken: true):
            "The token is unknown, has expired, or has been revoked. Use a valid API token."
        case .forbidden(let role):
            """
            This request requires the role \(role); 'emberctl whoami' (GET /v1/whoami) shows \
            your role.
            """
        case .throttled: "Too many invalid tokens were sent from your address. Retry later."
        case .usersUnknown: "This node has not loaded the cluster's users yet. Retry shortly."
        case .revoked(let isRead):
            "Your access expired or was revoked while the request was in progress."
                + (isRead
                    ? ""
                    : """
                     Any operation it started continues; see 'emberctl operation list' (GET \
                    /v1/operations).
                    """)
        case .certificateRequired:
            "This node requires a client certificate, except for /livez, /readyz and /role/*."
        case .bodyNotAllowed: "This endpoint does not accept a request body."
        case .unsupportedMediaType(let received, let expected):
            "The Content-Type must be \(expected), but it is \(received?.excerpt() ?? "missing")."
        case .payloadTooLarge(let limit): "The request body exceeds the limit of \(limit) bytes."
        case .tooManyConnections: "This node has reached its HTTP connection limit. Retry shortly."
        case .tooManyWaiting:
            "Too many requests are waiting at this node. Retry later, or try another node."
        case .deadlineExpired(isRead: true): "The request timed out."
        case .deadlineExpired(isRead: false):
            "The change was not confirmed in time and may still take effect. "
                + Self.repetitionAdvice
        case .shuttingDown(isRead: false, wasStarted: true):
            "The node stopped before the change was confirmed; it may still take effect. "
                + Self.repetitionAdvice
        case .shuttingDown: "The node is shutting down. Try another node."
        }
    }
}
