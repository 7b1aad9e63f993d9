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
        trustedCAs = try settings.caFile.map(PEMFile.init)
        outgoingCAs = try settings.outgoingCAFile.map(PEMFile.init)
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
    private let trustsSystem: Bool

    /// They take megabytes, so they are read when the first server is verified.
    private static let systemCAs = try? TrustList([], withSystem: true)

    /// - Parameter now: Unix seconds. The node's own certificates must be valid then.
    init(_ files: CredentialFiles, now: Int64) throws(TLSError) {
        let server = try files.server.map { (pair) throws(TLSError) in
            try Identity(pair, as: .server, now: now)
        }
        let client = try files.client.map { (pair) throws(TLSError) in
            try Identity(pair, as: .client, now: now)
        }
        let named = [files.trustedCAs, files.outgoingCAs].compactMap { $0 }
        var trustedCAs: [TLSCertificate] = []
        for file in named { trustedCAs.append(try Certificates(file).validity(as: .ca)) }
        certificates = [
            server?.certificate, client?.certificate,
            trustedCAs.min { $0.validUntil < $1.validUntil },
        ].compactMap { $0 }
        self.server = server
        if let usable = client ?? (server?.isForClients == true ? server : nil) {
            self.client = usable
        } else {
            self.client = try Identity()
        }
        clientCAs = try TrustList([files.trustedCAs].compactMap { $0 })
        // Without a CA, members can still share one self-signed certificate.
        let own = files.trustedCAs == nil ? files.server?.certificate : nil
        serverCAs = try TrustList(named + [own].compactMap { $0 })
        trustsSystem = named.isEmpty
        digest = files.digest
    }

    /// - Returns: Why this is not the chain of one of the hosts; nil if it is.
    func refusal(ofServer chain: Certificates, hosts: [String]) -> TLSError? {
        var refusal = serverCAs.refusal(of: chain, asClient: false)
        if refusal != nil, trustsSystem, let system = Self.systemCAs {
            refusal = system.refusal(of: chain, asClient: false)
        }
        guard refusal == nil, !hosts.contains(where: chain.isFor) else { return refusal }
        return TLSError("the certificate is not valid for \(hosts.joined(separator: " or "))")
    }
}

/// A certificate chain with its key.
final class Identity: @unchecked Sendable {
    // `@unchecked`: nothing changes after the initialiser, and GnuTLS only reads the credentials.
    private(set) var handle: gnutls_certificate_credentials_t?
    private(set) var certificate: TLSCertificate?
    private(set) var isForClients = false

    /// Of a client that shows no certificate.
    init() throws(TLSError) {
        try TLSError.check(
            gnutls_certificate_allocate_credentials(&handle), "cannot allocate TLS credentials")
    }

    convenience init(
        _ files: CredentialFiles.Pair, as use: TLSCertificate.Use, now: Int64
    ) throws(TLSError) {
        try self.init()
        let chain = try Certificates(files.certificate)
        let validity = chain.validity(as: use)
        let path = files.certificate.path
        guard now < validity.validUntil else { throw TLSError("\(path) has expired") }
        guard now >= validity.validFrom else { throw TLSError("\(path) is not valid yet") }
        let code = files.certificate.withDatum { certificate in
            files.key.withDatum {
                gnutls_certificate_set_x509_key_mem(handle, certificate, $0, GNUTLS_X509_FMT_PEM)
            }
        }
        guard code != GNUTLS_E_CERTIFICATE_KEY_MISMATCH else {
            throw TLSError(
                "the private key \(files.key.path) does not match the certificate \(path)")
        }
        try TLSError.check(
            code, "\(files.key.path) contains no private key that can be read without a password")
        certificate = validity
        isForClients = chain.isForClients
    }

    deinit { if let handle { gnutls_certificate_free_credentials(handle) } }
}
