/// One request of an ``HTTPClient``, with its limits.
package struct HTTPRequest {
    package var method: String
    package var url: String
    /// A header with an empty value is not sent, even if libcurl would add it by default.
    package var headers: [String: String]
    package var body: [UInt8]?
    /// The path of a PEM file with the CAs to trust. If it is nil, the system's CAs are trusted.
    package var caFile: String?
    /// The path of a PEM file with the client's certificate.
    package var certFile: String?
    /// The path of the certificate's private key; nil if ``certFile`` contains the key.
    package var keyFile: String?
    /// Without verification, anybody on the network can pose as the server.
    package var verifiesServer = true
    /// Whether the reply gets ``HTTPReply/serverChain``. Only a new connection has one.
    package var recordsServerChain = false
    /// Whether `https_proxy` and similar environment variables apply. By default they do not, so
    /// that a node reaches only the servers that its settings name.
    package var allowsProxy = false
    /// The longest body of a reply that is kept in memory.
    package var replyByteLimit = 64 << 10
    /// The request fails when no byte has been sent or received for this long.
    package var stallTimeout: Duration
    /// Includes the DNS lookup and the TLS handshake. If it is nil, ``stallTimeout`` applies.
    package var connectTimeout: Duration?
    /// For the whole request; nil for no limit.
    package var timeout: Duration?

    package init(
        method: String = "GET", url: String, headers: [String: String] = [:], body: [UInt8]? = nil,
        caFile: String? = nil, stallTimeout: Duration = .seconds(10)
    ) {
        self.method = method
        self.url = url
        self.headers = headers
        self.body = body
        self.caFile = caFile
        self.stallTimeout = stallTimeout
    }

    /// The scheme, host and port. Requests with the same origin can use the same connection.
    var origin: String { url.split(separator: "/").prefix(2).joined(separator: "//") }
}

/// A server's reply, with any status.
package struct HTTPReply: Sendable {
    package var status = 0
    /// By their names in lower case.
    package var headers: [String: String] = [:]
    /// Empty if an ``HTTPReceiver`` has got the body.
    package var body: [UInt8] = []
    /// Whether an earlier attempt may have had its effect.
    package var isRepeat = false
    /// The server's certificates in PEM; empty unless the request has asked for them.
    package var serverChain = ""

    package var isSuccess: Bool { (200..<300).contains(status) }
}

/// Receives the body of a successful reply piece by piece.
package struct HTTPReceiver {
    let begin: (HTTPReply) throws -> Void
    let receive: (UnsafeRawBufferPointer) throws -> Void

    /// - Parameter begin: Gets the status and the headers, before the first piece.
    package init(
        begin: @escaping (HTTPReply) throws -> Void,
        receive: @escaping (UnsafeRawBufferPointer) throws -> Void
    ) {
        self.begin = begin
        self.receive = receive
    }
}

/// A request that has got no complete reply.
package struct HTTPFailure: Error {
    package enum Cause: Sendable {
        case libraryMissing
        case unknownHost
        /// The timeout expired during the DNS lookup.
        case lookupTimedOut
        /// A timeout expired, or the caller cancelled the request.
        case timedOut
        case untrustedServer
        /// Any other failure to set up TLS.
        case handshake
        /// The connection was refused or broke, or the reply was malformed.
        case connection
        case replyTooLarge
        /// The ``HTTPReceiver`` has thrown this error.
        case receiver(any Error)
    }

    package let cause: Cause
    /// The description from libcurl or the system. It has no headers, and so no secrets.
    package let message: String
    /// Whether the server may have acted on the request.
    package let wasSent: Bool
    /// Whether the server has accepted the TCP connection.
    package let wasAccepted: Bool
}
