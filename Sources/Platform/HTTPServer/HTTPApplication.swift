/// The application behind the server. Its functions run on libmicrohttpd's threads: they must be
/// quick and must not block.
package protocol HTTPApplication: Sendable {
    /// Chooses what answers a request, when its header is there and its body is not.
    /// - Parameter path: not decoded, without the query.
    func endpoint(_ method: HTTPMethod, path: String) -> HTTPEndpoint.Match

    /// The reply to a request that the server refuses by itself.
    func response(to refusal: HTTPRefusal, _ requestID: RequestID) -> HTTPResponse

    /// Decides whether a request may reach its endpoint. Called before the body is read.
    func admit(_ head: HTTPRequestHead, to endpoint: HTTPEndpoint) -> HTTPAdmission

    /// Called for a request that begins to wait or to stream; nil if nothing ends it early. See
    /// ``MHDServer/endRevokedRequests()``.
    func revocation(of request: HTTPRequest) -> HTTPRevocation?
}

extension HTTPApplication {
    package func admit(_ head: HTTPRequestHead, to endpoint: HTTPEndpoint) -> HTTPAdmission {
        .granted(nil)
    }

    package func revocation(of request: HTTPRequest) -> HTTPRevocation? { nil }
}

/// One thing that can be asked for. A class, so that matching a request costs one reference.
package final class HTTPEndpoint: Sendable {
    package enum Body: Sendable {
        /// The request has none; one that comes is refused.
        case none
        /// JSON of at most `limit` bytes; nil means the server's limit. It may be absent, which is
        /// for the handler to judge.
        case json(limit: Int? = nil)
        /// At most `limit` bytes of `application/octet-stream`. They may be absent.
        case bytes(limit: Int)
        /// Whatever comes is read and forgotten.
        case discarded

        var isDiscarded: Bool {
            if case .discarded = self { return true }
            return false
        }
    }

    /// Runs on libmicrohttpd's thread, and decides there whether this request has to wait.
    package typealias Work = @Sendable (HTTPRequest) -> Answer

    package enum Answer: Sendable {
        /// The response is at hand.
        case ready(HTTPResponse)
        /// The response must wait for a commit or for a peer. The function runs in a task while the
        /// connection is suspended.
        case later(@Sendable () async -> HTTPResponse)
    }

    package struct Match: Sendable {
        package var endpoint: HTTPEndpoint
        /// The texts in the places of the template's `{names}`.
        package var parameters: [String: String]

        package init(_ endpoint: HTTPEndpoint, parameters: [String: String] = [:]) {
            self.endpoint = endpoint
            self.parameters = parameters
        }
    }

    /// The path template, for logs and metrics.
    package let template: String
    package let body: Body
    /// How long an answer may come later; nil means the server's setting.
    package let deadline: Duration?
    package let work: Work
    /// For hot reads: the reply to a GET without a query, if it stands ready. Skips copying the
    /// request out of libmicrohttpd; nil sends the request to `work`.
    package let prepared: (@Sendable () -> HTTPResponse?)?

    package init(
        template: String, body: Body, deadline: Duration? = nil,
        prepared: (@Sendable () -> HTTPResponse?)? = nil, work: @escaping Work
    ) {
        self.template = template
        self.body = body
        self.deadline = deadline
        self.prepared = prepared
        self.work = work
    }
}

/// Why the server does not let a request through to its handler, or does not wait for it.
package enum HTTPRefusal: Hashable, Sendable {
    /// No route ends at this path.
    case notFound(path: String)
    /// The path has other methods only: those in `allow`, as the field of that name lists them.
    case methodNotAllowed(HTTPMethod, allow: String)
    /// Content-Length together with Transfer-Encoding: the two ways to smuggle a request past a
    /// proxy start like this (RFC 9112, section 6.1). The connection is closed.
    case ambiguousLength
    /// Bad percent-encoding in the query.
    case malformedTarget
    /// The field `Host` has a name that is not this server's.
    case foreignHost(String)
    /// A web page of this origin asks for a change.
    case foreignOrigin(String)
    /// The request has no credentials, or a token that is not valid.
    case unauthenticated(hasToken: Bool)
    /// The client lacks the role with this name.
    case forbidden(needs: String)
    /// The client has sent too many wrong tokens.
    case throttled(retryAfter: Duration)
    /// The application cannot check credentials yet.
    case usersUnknown
    /// The client has lost its right while it waited. A change may have taken effect.
    case revoked(isRead: Bool)
    /// The client has shown no certificate, and the path needs one.
    case certificateRequired
    case bodyNotAllowed
    /// The body is not of the endpoint's media type; `received` is its Content-Type.
    case unsupportedMediaType(received: String?, expected: String = "application/json")
    case payloadTooLarge(limit: Int)
    /// All connections are in use, and this path is not one of the vital paths.
    case tooManyConnections
    /// Too many requests wait or stream; see ``HTTPServerConfiguration/waitingShare``.
    case tooManyWaiting
    /// Deferred work took longer than its deadline. It may still take effect if `isRead` is false.
    case deadlineExpired(isRead: Bool)
    /// The server stops. Work that was under way may still take effect if `isRead` is false.
    case shuttingDown(isRead: Bool, wasStarted: Bool)
}

/// One served request, for the access log and for metrics.
package struct AccessRecord: Sendable {
    package var method: HTTPMethod
    /// The path template, so that values of the record are few.
    package var template: String
    /// Without the query.
    package var path: String
    /// 0 if the request ended without a reply.
    package var status: Int
    /// Bytes of the body that was sent.
    package var bytes: Int
    /// From the end of the request's header to the end of the reply.
    package var duration: Duration
    package var requestID: RequestID
    package var clientAddress: PeerAddress
    /// Whether the reply was sent to its end.
    package var isComplete: Bool
}
