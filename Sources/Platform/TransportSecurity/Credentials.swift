internal import CGnuTLS

/// The files that the settings name, as they are at one moment.
struct CredentialFiles {
    typealias Pair = (certificate: PEMFile, key: PEMFile)

    let server: Pair?
    let client: Pair?
    let trustedCAs: PEMFile?
    let outgoingCAs: PEMFile?

    init(_ settings: TLSSettings) throws(TLSError) {
        server = try Self.pair(settings.certificateFile, settings.keyFile)
        client = try Self.pair(settings.clientCertificateFile, settings.clientKeyFile)
        trustedCAs = try settings.caFile.map(PEMFile.init(_:))
        outgoingCAs = try settings.outgoingCAFile.map(PEMFile.init(_:))
    }

    /// Changes when one of the files does.
    var digest: [UInt8] {
        [
            server?.certificate, server?.key, client?.certificate, client?.key, trustedCAs,
            outgoingCAs,
        ].flatMap { $0?.digest ?? [] }
    }

    private static func pair(_ certificate: String?, _ key: String?) throws(TLSError) -> Pair? {
        guard let certificate else { return nil }
        return (try PEMFile(certificate), try PEMFile(key ?? certificate))
    }
}

/// What one reading of the files has given. GnuTLS does not copy it, so each session keeps it.
final class Credentials: Sendable {
    let server: Identity?
    /// Has no certificate if the node has none that a client may show.
    let client: Identity
    let clientCAs: TrustList
    let certificates: [TLSCertificate]
    let digest: [UInt8]
    private let serverCAs: TrustList
    /// The certificates of each CA file. The file for clients is the first, if there is one.
    private let caFiles: [Certificates]
    private let settings: TLSSettings

    /// Takes certificates that are not valid too, because a node must be able to start with them.
    init(_ files: CredentialFiles, _ settings: TLSSettings) throws(TLSError) {
        self.settings = settings
        let server = try files.server.map { (pair) throws(TLSError) in
            try Identity(pair, as: .server)
        }
        let client = try files.client.map { (pair) throws(TLSError) in
            try Identity(pair, as: .client)
        }
        let named = [files.trustedCAs, files.outgoingCAs].compactMap { $0 }
        caFiles = try named.map(Certificates.init)
        certificates = [
            server?.certificate, client?.certificate,
            caFiles.map { $0.validity(as: .ca) }.min { $0.validUntil < $1.validUntil },
        ].compactMap { $0 }
        self.server = server
        if let usable = client ?? (server?.chain?.isForClients == true ? server : nil) {
            self.client = usable
        } else {
            self.client = try Identity()
        }
        clientCAs = try TrustList([files.trustedCAs].compactMap { $0 }, forClients: true)
        // Without a CA, members can still share one self-signed certificate.
        let own = files.trustedCAs == nil ? files.server?.certificate : nil
        serverCAs = try TrustList(named + [own].compactMap { $0 })
        digest = files.digest
    }

    /// - Returns: Why this is not the chain of one of the hosts; nil if it is.
    func refusal(ofServer chain: Certificates, hosts: [String]) -> TLSError? {
        var refusal = serverCAs.refusal(of: chain, asClient: false)
        if refusal != nil, caFiles.isEmpty, let system = TrustList.system {
            refusal = system.refusal(of: chain, asClient: false)
        }
        guard refusal == nil, !hosts.contains(where: chain.isFor) else { return refusal }
        return TLSError("the certificate is not valid for \(hosts.joined(separator: " or "))")
    }

    // MARK: Faults

    /// Why clients cannot connect to the node at this time, in Unix seconds.
    func faults(at now: Int64) -> [CertificateFault] {
        guard let chain = server?.chain else { return [] }
        // A certificate without alternative names is made for clients that do not check names.
        let hosts = chain.hasAlternativeNames ? settings.announcedHosts : []
        let faults = chain.faults(asServer: hosts, cas: caFiles, at: now)
        guard settings.clientAuthentication == .required, settings.caFile != nil else {
            return faults
        }
        let ofCAs = CertificateFault.unlessValid(caFiles[0].all, at: now, kind: .clientCA) {
            "the CA for client certificates '\($0.subject)'"
        }
        return faults + [ofCAs].compactMap { $0 }
    }

    /// Why these credentials must not replace the current ones; nil if they may.
    ///
    /// An expired certificate serves nobody, so anything may replace it. With another fault, some
    /// clients may still connect, for example those that do not check the name. Then only a new
    /// kind of fault is refused.
    func regression(from current: Credentials, at now: Int64) -> CertificateFault? {
        let known = current.faults(at: now).map(\.kind)
        guard !known.contains(.validity) else { return nil }
        if let fault = faults(at: now).first(where: { !known.contains($0.kind) }) { return fault }
        if known.isEmpty, let fault = lostTrust(since: current) { return fault }
        return lostName(since: current) ?? lostIntermediate(since: current)
            ?? lostClientCA(since: current, at: now)
            ?? (current.faultAsClient(at: now) == nil ? faultAsClient(at: now) : nil)
    }

    /// Clients may check a name that is covered now, so alternative names are not optional then.
    private func lostName(since current: Credentials) -> CertificateFault? {
        let covered = settings.announcedHosts.filter {
            current.server?.chain?.faultOfNames([$0]) == nil
        }
        return server?.chain?.faultOfNames(covered)
    }

    /// Needs no CA file, because the current chain shows that the issuer is no root.
    private func lostIntermediate(since current: Credentials) -> CertificateFault? {
        guard let old = current.server?.chain, let new = server?.chain,
            !new.all.contains(where: new.leaf.isIssued),
            let issuer = old.all.first(where: { !$0.isSelfSigned && new.leaf.isIssued(by: $0) })
        else { return nil }
        return CertificateFault(
            kind: .issuer,
            description: """
                the intermediate certificate '\(issuer.subject)' is missing; add it to the \
                certificate file
                """)
    }

    /// A CA file that has nothing in common with the current one rejects all present clients. The
    /// connected clients are no guide here, because a replica has none until a failover.
    ///
    /// Two such changes are taken as intended: that of a file which only pins certificates, and a
    /// new CA together with a node certificate from it, as tools renew a whole Secret.
    private func lostClientCA(since current: Credentials, at now: Int64) -> CertificateFault? {
        guard settings.clientAuthentication != .off, let path = settings.caFile else { return nil }
        let old = current.caFiles[0].all.filter { $0.isValid(at: now) }
        let keepsClients = caFiles[0].all.contains { new in
            old.contains { $0.hasKey(of: new) || !$0.isSelfSigned && $0.isIssued(by: new) }
        }
        guard !keepsClients, old.contains(where: \.isCA), !changesOwnCA(since: current) else {
            return nil
        }
        return CertificateFault(
            kind: .clientCA,
            description: """
                \(path) contains none of the current CAs, so their clients would be locked out; \
                to replace a CA, even a wrong one, first put both into the file, and remove the \
                old one after the reload
                """)
    }

    /// Whether the node's own certificate has moved from the former CA file to this one.
    private func changesOwnCA(since current: Credentials) -> Bool {
        guard let old = current.server?.chain, let new = server?.chain else { return false }
        return !new.isSame(as: old) && current.clientCAs.trusts(server: old)
            && clientCAs.trusts(server: new)
            && caFiles[0].all.contains { $0.isCA || $0.isSelfSigned }
    }

    /// If the node can verify its current chain, its CAs are probably those of its clients. A new
    /// chain that it cannot verify then lacks an intermediate, or comes from the wrong CA.
    private func lostTrust(since current: Credentials) -> CertificateFault? {
        guard let old = current.server?.chain, let new = server?.chain, !new.isSame(as: old),
            !verifies(new), current.verifies(old)
        else { return nil }
        return CertificateFault(
            kind: .issuer,
            description: """
                no trusted CA verifies the certificate; add its intermediate certificates to the \
                file, or add its CA to the node's CA file first
                """)
    }

    private func verifies(_ chain: Certificates) -> Bool {
        // Without a CA file, `serverCAs` holds the chain itself.
        !caFiles.isEmpty && serverCAs.trusts(server: chain)
            || TrustList.system?.trusts(server: chain) == true
    }

    private func faultAsClient(at now: Int64) -> CertificateFault? {
        settings.clientCertificateFile == nil ? nil : client.chain?.faultAsClient(at: now)
    }
}

/// A certificate chain with its key.
final class Identity: @unchecked Sendable {
    // `@unchecked`: nothing changes after the initialiser, and GnuTLS only reads the credentials.
    private(set) var handle: gnutls_certificate_credentials_t?
    private(set) var certificate: TLSCertificate?
    private(set) var chain: Certificates?

    /// Of a client that shows no certificate.
    init() throws(TLSError) {
        try TLSError.check(
            gnutls_certificate_allocate_credentials(&handle), "cannot allocate TLS credentials")
    }

    convenience init(_ files: CredentialFiles.Pair, as use: TLSCertificate.Use) throws(TLSError) {
        try self.init()
        let chain = try Certificates(files.certificate)
        guard let key = files.key.key else {
            throw TLSError(Self.unreadableKey(files.key))
        }
        let code = load(files.certificate.chain, key)
        guard code != GNUTLS_E_CERTIFICATE_KEY_MISMATCH else { throw Self.mismatch(of: files, key) }
        try TLSError.check(code, Self.unreadableKey(files.key))
        certificate = chain.validity(as: use)
        self.chain = chain
    }

    private func load(_ chain: [UInt8], _ key: ArraySlice<UInt8>) -> Int32 {
        chain.withDatum { chain in
            key.withDatum {
                gnutls_certificate_set_x509_key_mem(handle, chain, $0, GNUTLS_X509_FMT_PEM)
            }
        }
    }

    private static func unreadableKey(_ file: PEMFile) -> String {
        "\(file.path) contains no private key that can be read without a password"
    }

    private static func mismatch(of files: CredentialFiles.Pair, _ key: ArraySlice<UInt8>)
        -> TLSError
    {
        let path = files.certificate.path
        let position = files.certificate.certificates.firstIndex {
            ((try? Identity())?.load($0.text, key) ?? -1) >= 0
        }
        guard let position else {
            return TLSError(
                "the private key \(files.key.path) does not match the certificate \(path)")
        }
        return TLSError(
            """
            the certificates in \(path) are in the wrong order: the private key belongs to \
            certificate \(position + 1); put that certificate first, followed by its issuers
            """)
    }

    deinit { if let handle { gnutls_certificate_free_credentials(handle) } }
}
