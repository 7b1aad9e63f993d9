import CurlClient
import Synchronization
import TransportSecurity

/// Who the client is, and whom it trusts.
struct Credentials: Hashable, Sendable {
    var token: String?
    /// Paths of PEM files. Without `caFile`, the system's authorities are trusted.
    var caFile: String?
    var certFile: String?
    var keyFile: String?
    /// False with `--insecure`.
    var verifiesNodes = true
}

/// A request that has got no complete reply.
struct TransportError: Error {
    var reason: String
    /// The node may have acted on the request.
    var wasSent: Bool
    /// TLS has failed. Another attempt would fail in the same way.
    var isAboutTLS: Bool
    /// What to do about a certificate that was, or may have been, rejected.
    var certificateHint: String?
    /// The time was over before the host name had an address.
    var isAboutLookup = false
    /// The node has accepted the connection, but has not answered in time.
    var isSlow = false
    /// The node has not got the request, because it is no member of the cluster.
    var isOfOtherCluster = false
}

/// Receives the body of a successful reply piece by piece.
struct Download {
    /// Gets the status and the headers, before the first piece.
    var begin: (APIResponse) throws -> Void
    var receive: (UnsafeRawBufferPointer) throws -> Void
}

/// Sends requests of the REST API over HTTP. Several threads may use it at once.
final class Transport: Sendable {
    /// A node that is up accepts a connection well within this time, also across the world.
    private static let connectTimeout = Duration.seconds(3)
    /// A resolver whose first name server is down takes 5 or 10 s.
    private static let slowLookupTime = Duration.seconds(15)

    private let http = HTTPClient()
    /// Timeouts include the DNS lookup, so they are extended by this once a lookup was slow.
    private let lookupTime = Mutex(Duration.zero)

    /// Makes one attempt, and returns the reply whatever its status.
    ///
    /// - Throws: `TransportError`, the error of a callback, or `CommandError` after Ctrl-C.
    func perform(
        _ request: APIRequest, at endpoint: Endpoint, as credentials: Credentials,
        download: Download?
    ) throws -> APIResponse {
        let extra = lookupTime.withLock { $0 }
        var prepared = HTTPRequest(request, at: endpoint, as: credentials)
        prepared.connectTimeout = Self.connectTimeout + extra
        prepared.stallTimeout = request.timeout + extra
        if download == nil, request.upload == nil { prepared.timeout = request.timeout + extra }
        do {
            return try send(prepared, to: endpoint, download: download)
        } catch let error as TransportError where error.isAboutLookup && extra == .zero {
            lookupTime.withLock { $0 = Self.slowLookupTime }
            return try perform(request, at: endpoint, as: credentials, download: download)
        }
    }

    private func send(
        _ request: HTTPRequest, to endpoint: Endpoint, download: Download?
    ) throws -> APIResponse {
        let receiver = download.map { download in
            HTTPReceiver(
                begin: { try download.begin($0.response(from: endpoint)) },
                receive: download.receive)
        }
        let result = Result { () throws(HTTPFailure) in
            try http.perform(request, receiver: receiver, isCancelled: { Interrupt.isPending })
        }
        try Interrupt.check()
        switch result {
        case .success(let reply): return reply.response(from: endpoint)
        case .failure(let failure):
            let error = failure.clientError(at: endpoint)
            guard var error = error as? TransportError else { throw error }
            explain(&error, failure, of: request, at: endpoint)
            throw error
        }
    }

    /// Adds what the certificates of both sides reveal about the error.
    private func explain(
        _ error: inout TransportError, _ failure: HTTPFailure, of request: HTTPRequest,
        at endpoint: Endpoint
    ) {
        switch failure.cause {
        case .untrustedServer:
            guard let fault = certificateFault(at: endpoint, after: request) else { return }
            error.reason = fault.description
            error.certificateHint = fault.kind.hint
        case .connection where endpoint.usesTLS && failure.wasAccepted:
            // A node that rejects a client certificate closes the connection without a reason.
            guard let file = request.certFile else { return }
            if let fault = CertificateFault.ofClient(file: file) {
                error.reason = fault.description
                error.certificateHint = "pass a valid client certificate with --cert-file"
            } else {
                error.certificateHint = """
                    check that this is the HTTP port, and that the node's CA for client \
                    certificates is valid and has signed --cert-file; the node logs the reason
                    """
            }
        default: break
        }
    }

    /// libcurl does not say why a verification has failed, so this fetches the certificate and
    /// examines it. The server is not trusted, so it gets no credentials.
    private func certificateFault(
        at endpoint: Endpoint, after failed: HTTPRequest
    ) -> CertificateFault? {
        var probe = HTTPRequest(url: "\(endpoint)/livez")
        probe.verifiesServer = false
        probe.recordsServerChain = true
        probe.allowsProxy = failed.allowsProxy
        probe.timeout = failed.connectTimeout
        // A client of its own, so that no other request can use the unverified connection.
        let reply = try? HTTPClient().perform(probe, isCancelled: { Interrupt.isPending })
        return reply.flatMap {
            CertificateFault.ofServer($0.serverChain, host: endpoint.host, caFile: failed.caFile)
        }
    }
}

extension HTTPRequest {
    fileprivate init(_ request: APIRequest, at endpoint: Endpoint, as credentials: Credentials) {
        self.init(method: request.method, url: "\(endpoint)\(request.target)")
        // An empty `Expect` keeps libcurl from waiting for "100 Continue".
        headers = ["User-Agent": "emberctl", "Expect": ""]
        if let upload = request.upload {
            body = upload
            headers["Content-Type"] = "application/octet-stream"
        } else if request.method != "GET" {
            body = request.body ?? []
            headers["Content-Type"] = request.body == nil ? "" : "application/json"
        }
        headers["Authorization"] = credentials.token.map { "Bearer \($0)" }
        headers.merge(request.headers) { _, own in own }
        caFile = credentials.caFile
        certFile = credentials.certFile
        keyFile = credentials.keyFile
        verifiesServer = credentials.verifiesNodes
        allowsProxy = !endpoint.isLoopback
        replyByteLimit = APIResponse.sizeLimit
    }
}

extension HTTPReply {
    fileprivate func response(from endpoint: Endpoint) -> APIResponse {
        APIResponse(endpoint: endpoint, status: status, headers: headers, body: body)
    }
}

extension HTTPFailure {
    /// A `TransportError` if another node may do better, or else the error that ends the request.
    fileprivate func clientError(at endpoint: Endpoint) -> any Error {
        var error = TransportError(reason: message, wasSent: wasSent, isAboutTLS: false)
        switch cause {
        case .receiver(let thrown): return thrown
        case .libraryMissing: return CommandError(message)
        case .replyTooLarge: return CommandError("the response from \(endpoint) is too large")
        case .lookupTimedOut:
            error.reason = "DNS lookup timed out"
            error.isAboutLookup = true
        case .timedOut:
            error.reason = wasAccepted ? "Request timed out" : "Connection timed out"
            error.isSlow = wasAccepted
        case .untrustedServer, .handshake: error.isAboutTLS = true
        case .unknownHost, .connection: break
        }
        return error
    }
}
