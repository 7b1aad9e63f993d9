/// The files and rules of TLS, for all ports of a node and for the connections that it opens.
package struct TLSSettings: Sendable {
    /// Whether clients show a certificate. One that is shown is always verified.
    package enum ClientAuthentication: String, CaseIterable, Sendable {
        case required = "yes"
        case optional
        case off = "no"
    }

    /// The field of a client's certificate that names its user.
    package enum UserField: String, CaseIterable, Sendable {
        case off
        case commonName = "CN"
        /// The first URI among the alternative names, such as a SPIFFE ID.
        case uri = "URI"
    }

    /// PEM: the certificate of the listeners, then its intermediates. Nil: no port speaks TLS.
    package var certificateFile: String?
    /// PEM, not encrypted. Nil: the key is in ``certificateFile``.
    package var keyFile: String?
    /// PEM: the CAs for clients, and for servers that this node connects to.
    package var caFile: String?
    /// Shown to servers that ask for a certificate. Nil: ``certificateFile``.
    package var clientCertificateFile: String?
    /// Nil: the key is in ``clientCertificateFile``.
    package var clientKeyFile: String?
    /// More CAs for servers. They cannot certify clients, so they may be public ones.
    package var outgoingCAFile: String?
    /// The hosts to which clients and peers are sent, so ``certificateFile`` must cover them.
    package var announcedHosts: [String] = []
    package var clientAuthentication = ClientAuthentication.off
    package var userField = UserField.off
    /// How long a handshake may take. Lower: clients on bad links fail. Higher: anonymous clients
    /// occupy connections for longer.
    package var handshakeTimeout = Duration.seconds(10)

    package init() {}
}

/// How a server speaks TLS.
package struct TLSListening: Sendable {
    package var context: TLSContext
    /// A port beside the server's own, which stays plain; 0 takes any free one. Nil: the server's
    /// own port speaks TLS.
    package var separatePort: UInt16?

    package init(_ context: TLSContext, separatePort: UInt16? = nil) {
        self.context = context
        self.separatePort = separatePort
    }
}
