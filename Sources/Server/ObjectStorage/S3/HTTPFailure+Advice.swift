import CurlClient

extension HTTPFailure {
    /// What has happened and what to check. It follows the name of the server in an error.
    func reason(in environment: AWSEnvironment) -> String {
        let note = environment.proxyNote
        return switch cause {
        case .libraryMissing: message
        case .timedOut, .lookupTimedOut:
            "the request timed out; check the server and the network\(note)"
        case .replyTooLarge: "the response is too large; check the endpoint"
        case .unknownHost: "cannot resolve the host name; check the endpoint and DNS\(note)"
        case .untrustedServer:
            """
            the server's certificate is not trusted; check the host name and \
            --archive-ca-file\(note)
            """
        case .handshake, .connection: "\(message); check the endpoint\(note)"
        case .receiver: "\(message); check the endpoint"
        }
    }

    /// Whether a retry may succeed soon.
    var isTransient: Bool {
        switch cause {
        case .handshake, .connection: true
        case .libraryMissing, .timedOut, .lookupTimedOut, .replyTooLarge, .unknownHost,
            .untrustedServer, .receiver:
            false
        }
    }
}
