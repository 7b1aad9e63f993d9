package import TransportSecurity

extension TLSSettings {
    /// Of a side that shows the pair, and trusts the CAs in the file.
    package init(
        showing pair: CertificateAuthority.Pair?, trusting file: String? = nil,
        clients: ClientAuthentication = .off
    ) {
        self.init()
        certificateFile = pair?.certificate
        keyFile = pair?.key
        caFile = file
        clientAuthentication = clients
    }
}

extension CertificateAuthority {
    /// Settings whose files a test can replace: `node.crt`, `node.key` and `ca.crt` of this folder.
    package func nodeSettings(clients: TLSSettings.ClientAuthentication = .off) throws
        -> TLSSettings
    {
        TLSSettings(
            showing: try install(issue("node")), trusting: try write("ca.crt", from: file),
            clients: clients)
    }

    /// Copies the pair to `node.crt` and `node.key`.
    @discardableResult
    package func install(_ pair: Pair) throws -> Pair {
        Pair(
            certificate: try write("node.crt", from: pair.certificate),
            key: try write("node.key", from: pair.key))
    }
}
