/// Why a connection to another node could not be opened, or has ended.
public enum ReachFailure: UInt8, Error, Hashable, Sendable, CaseIterable {
    /// The connection was refused: nothing listens there.
    case refused = 0
    /// The host name has no address.
    case unknownHost = 1
    /// No answer to the connection attempt.
    case timedOut = 2
    /// The system knows no way to the address.
    case noRoute = 3
    /// The other side ended the stream.
    case closed = 4
    /// The address takes messages, but no answer has arrived.
    case unanswered = 5

    /// Whether the failure shows that no node is at the address now, so that waiting hardly helps.
    public var isDefinite: Bool { self == .refused || self == .unknownHost }

    /// Explains the failure as part of a sentence.
    ///
    /// - Parameter bus: `host:port` that was tried.
    package func explanation(of bus: String) -> String {
        switch self {
        case .refused: "connection refused by \(bus) (cluster bus)"
        case .unknownHost: "cannot resolve the host name of \(bus) (cluster bus)"
        case .timedOut: "connection to \(bus) (cluster bus) timed out"
        case .noRoute: "no route to \(bus) (cluster bus)"
        case .closed:
            """
            \(bus) (cluster bus) closed the connection; check that it uses the same cluster \
            secret, and that this is the cluster bus port of a node
            """
        case .unanswered:
            """
            \(bus) (cluster bus) accepts connections but does not respond; check that it is an \
            ember-node, uses the same cluster secret, and can reach the address that the \
            connecting node announces
            """
        }
    }
}
