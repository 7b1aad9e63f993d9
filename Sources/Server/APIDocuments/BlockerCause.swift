extension BlockerDocument {
    /// What is known about a blocker beyond its code.
    public enum Cause: String, Sendable, CaseIterable {
        /// The server is reachable, but the TLS connection has failed.
        case tls
    }
}
