import CurlClient

extension HTTPFailure {
    /// What has happened and what to check. It follows the name of the server in an error.
    var reason: String {
        switch cause {
        case .libraryMissing: message
        case .timedOut, .lookupTimedOut: "no answer in time; check the server and the network"
        case .replyTooLarge: "its reply is too large; check the endpoint"
        case .unknownHost: "its name has no address; check the endpoint and DNS"
        case .untrustedServer:
            "its certificate is not trusted; check its name, and --archive-ca-file"
        case .handshake, .connection, .receiver: "\(message); check the endpoint"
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
