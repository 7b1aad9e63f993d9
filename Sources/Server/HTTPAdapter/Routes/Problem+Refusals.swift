// The server refuses some requests before a handler runs. Clients get these refusals in the same
// form as all other errors.

import APIDocuments
package import HTTPServer

/// The routes of the API: handlers throw problems.
package typealias Router = HTTPRouter<Problem>
package typealias Route = HTTPRoute<Problem>

extension Problem {
    /// Only requests that start an operation have a key. The others may be repeated unchanged.
    private static let repetitionAdvice =
        "It may be repeated: as it is, or with its Idempotency-Key if it starts an operation."

    package init(_ refusal: HTTPRefusal) {
        switch refusal {
        case .notFound(let path):
            self.init(.notFound, "There is nothing at \(path).")
        case .methodNotAllowed(let method, let allow):
            self.init(.methodNotAllowed, "\(method) is not allowed here, only \(allow).")
            self.allow = allow
        case .ambiguousLength:
            self.init(
                .invalidArgument,
                "The body's length must be given once: by Content-Length or by chunks.")
        case .malformedTarget:
            self.init(.invalidArgument, "The percent-encoding of the URL is not valid.")
        case .foreignHost(let host):
            self.init(
                .hostNotAllowed,
                "This node does not answer to the name \(host.prefix(300)). Use its address, or "
                    + "start it with that name in --http-hosts.")
        case .foreignOrigin(let origin):
            self.init(
                .hostNotAllowed,
                "A web page of \(origin.prefix(300)) may not change anything here. To allow it, "
                    + "start the node with the name of its host in --http-hosts.")
        case .unauthenticated(hasToken: false):
            self.init(.unauthenticated, "Send a token, as in 'Authorization: Bearer TOKEN'.")
        case .unauthenticated(hasToken: true):
            self.init(.unauthenticated, "The token is unknown, has expired, or has been revoked.")
        case .forbidden(let role):
            self.init(.forbidden, "This needs the role \(role); GET /v1/whoami shows yours.")
        case .throttled(let delay):
            self.init(.rateLimited, "Too many wrong tokens have come from your address.")
            retryAfter = delay
        case .usersUnknown:
            self.init(.notReady, "This node does not know the users of its cluster yet.")
            retryAfter = .seconds(1)
        case .revoked(let isRead):
            let change = isRead ? "" : " What it has started goes on; see GET /v1/operations."
            self.init(.unauthenticated, "The right to this request has ended meanwhile." + change)
        case .certificateRequired:
            self.init(
                .unauthenticated,
                "This node wants a client certificate, except for /livez, /readyz and /role/*.")
        case .bodyNotAllowed:
            self.init(.invalidArgument, "This operation takes no body.")
        case .unsupportedMediaType(let received, let expected):
            let got = received.map { "not as \($0)" } ?? "but has no Content-Type"
            self.init(.unsupportedMediaType, "Send the body as \(expected), \(got).")
        case .payloadTooLarge(let limit):
            self.init(.payloadTooLarge, "The body may have at most \(limit) bytes.")
        case .tooManyConnections:
            self.init(.notReady, "All HTTP connections of this node are in use; ask again soon.")
        case .tooManyStreams:
            self.init(.rateLimited, "This node sends as many streams as it may; ask another one.")
            retryAfter = .seconds(1)
        case .deadlineExpired(isRead: true):
            self.init(.deadlineExceeded, "The answer did not come in time.")
        case .deadlineExpired(isRead: false):
            self.init(
                .outcomeUnknown,
                "The change was not confirmed in time and may still take effect. "
                    + Self.repetitionAdvice)
        case .shuttingDown(isRead: false, wasStarted: true):
            self.init(
                .outcomeUnknown,
                "The node stopped before the change was confirmed; it may still take effect. "
                    + Self.repetitionAdvice)
        case .shuttingDown:
            self.init(.shuttingDown, "The node is stopping. Ask another one.")
        }
    }
}
