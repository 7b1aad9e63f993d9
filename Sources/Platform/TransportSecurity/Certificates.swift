internal import CGnuTLS
internal import HostSystem

/// One certificate of a list, which it keeps alive.
struct Certificate {
    fileprivate let list: Certificates
    fileprivate let handle: gnutls_x509_crt_t?

    /// Unix seconds.
    var validFrom: Int64 { Int64(gnutls_x509_crt_get_activation_time(handle)) }
    var validUntil: Int64 { Int64(gnutls_x509_crt_get_expiration_time(handle)) }

    /// The distinguished name, as in `CN=ca`.
    var subject: String {
        let name = Certificates.field {
            gnutls_x509_crt_get_dn(handle, $0.assumingMemoryBound(to: CChar.self), $1)
        }
        return String(decoding: name ?? [], as: UTF8.self)
    }

    var isCA: Bool { gnutls_x509_crt_get_ca_status(handle, nil) > 0 }
    var isSelfSigned: Bool { isIssued(by: self) }

    /// A CA that is renewed with its former key still verifies the same certificates.
    func hasKey(of other: Certificate) -> Bool { keyID != nil && keyID == other.keyID }

    private var keyID: [UInt8]? {
        Certificates.field {
            gnutls_x509_crt_get_key_id(handle, 0, $0.assumingMemoryBound(to: UInt8.self), $1)
        }
    }

    /// Whether TLS 1.3 can sign with its key, and current clients find the key strong enough.
    var hasUsableKey: Bool {
        var bitCount: UInt32 = 0
        switch gnutls_x509_crt_get_pk_algorithm(handle, &bitCount) {
        case Int32(GNUTLS_PK_RSA.rawValue), Int32(GNUTLS_PK_RSA_PSS.rawValue):
            return bitCount >= 2_048
        case Int32(GNUTLS_PK_ECDSA.rawValue): return bitCount >= 256
        // Not Ed448: GnuTLS loads such a key, but then fails every handshake.
        case Int32(GNUTLS_PK_EDDSA_ED25519.rawValue): return true
        default: return false
        }
    }

    func isValid(at now: Int64) -> Bool { validFrom <= now && now < validUntil }

    /// Compares names and key identifiers. It does not check the signature.
    func isIssued(by issuer: Certificate) -> Bool {
        gnutls_x509_crt_check_issuer(handle, issuer.handle) != 0
    }
}

/// Parsed X.509 certificates, at least one: a chain that begins with its subject, or CAs.
final class Certificates: @unchecked Sendable {
    // `@unchecked`: GnuTLS only reads the certificates after the initialiser.
    private(set) var handles: [gnutls_x509_crt_t?] = []

    init(_ file: PEMFile) throws(TLSError) {
        guard !file.certificates.isEmpty else {
            throw TLSError("\(file.path) contains no certificate")
        }
        handles = try file.chain.withDatum { Self.parse($0, from: file.path) }.get()
    }

    init(pem: String) throws(TLSError) {
        handles = try Array(pem.utf8).withDatum { Self.parse($0, from: "the chain") }.get()
    }

    private static func parse(
        _ pem: UnsafePointer<gnutls_datum_t>, from source: String
    ) -> Result<[gnutls_x509_crt_t?], TLSError> {
        var list: UnsafeMutablePointer<gnutls_x509_crt_t?>?
        var count: UInt32 = 0
        let code = gnutls_x509_crt_list_import2(&list, &count, pem, GNUTLS_X509_FMT_PEM, 0)
        guard code >= 0 else {
            return .failure(
                TLSError("\(source) contains no certificate that can be read", code: code))
        }
        defer { ember_tls_free(list) }
        guard count > 0 else { return .failure(TLSError("\(source) contains no certificate")) }
        return .success(Array(UnsafeBufferPointer(start: list, count: Int(count))))
    }

    /// - Parameter chain: Not empty; each certificate in DER.
    init(_ chain: [[UInt8]]) throws(TLSError) {
        for var bytes in chain {
            var handle: gnutls_x509_crt_t?
            try TLSError.check(gnutls_x509_crt_init(&handle), "cannot allocate a certificate")
            handles.append(handle)
            let code = bytes.withUnsafeMutableBufferPointer {
                var datum = gnutls_datum_t(data: $0.baseAddress, size: UInt32($0.count))
                return gnutls_x509_crt_import(handle, &datum, GNUTLS_X509_FMT_DER)
            }
            try TLSError.check(code, "the certificate cannot be read")
        }
    }

    deinit { for handle in handles { gnutls_x509_crt_deinit(handle) } }

    var all: [Certificate] { handles.map { Certificate(list: self, handle: $0) } }
    var leaf: Certificate { Certificate(list: self, handle: handles[0]) }

    func isSame(as other: Certificates) -> Bool {
        handles.elementsEqual(other.handles) { gnutls_x509_crt_equals($0, $1) != 0 }
    }

    /// The certificate that expires first.
    func validity(as use: TLSCertificate.Use) -> TLSCertificate {
        let first = handles.min {
            gnutls_x509_crt_get_expiration_time($0) < gnutls_x509_crt_get_expiration_time($1)
        }!
        let serial = Self.field { gnutls_x509_crt_get_serial(first, $0, $1) } ?? []
        return TLSCertificate(
            use: use,
            serial: serial.drop { $0 == 0 }
                .map { ($0 < 16 ? "0" : "") + String($0, radix: 16, uppercase: true) }.joined(),
            validFrom: Int64(gnutls_x509_crt_get_activation_time(first)),
            validUntil: Int64(gnutls_x509_crt_get_expiration_time(first)))
    }

    /// Whether the subject is this DNS name or address (RFC 6125).
    func isFor(host: String) -> Bool {
        // Certificates omit the dot that ends a fully qualified name.
        let name = host.hasSuffix(".") ? String(host.dropLast()) : host
        return gnutls_x509_crt_check_hostname(handles[0], name) != 0
    }

    var hasAlternativeNames: Bool {
        Self.field { gnutls_x509_crt_get_subject_alt_name(handles[0], 0, $0, $1, nil) } != nil
    }

    /// Whether a server may show it, and sign handshakes with its key.
    var isForServers: Bool {
        var usage: UInt32 = 0
        let isRestricted = gnutls_x509_crt_get_key_usage(handles[0], &usage, nil) >= 0
        return (!isRestricted || usage & UInt32(GNUTLS_KEY_DIGITAL_SIGNATURE) != 0)
            && gnutls_x509_crt_check_key_purpose(handles[0], GNUTLS_KP_TLS_WWW_SERVER, 0) != 0
    }

    /// Whether a client may show it. A certificate that names no purpose has them all.
    var isForClients: Bool {
        gnutls_x509_crt_check_key_purpose(handles[0], GNUTLS_KP_TLS_WWW_CLIENT, 0) != 0
    }

    /// Nil if the subject has no such name.
    func name(in field: TLSSettings.UserField) -> String? {
        let bytes: [UInt8]? =
            switch field {
            case .off: nil
            case .commonName:
                Self.field {
                    gnutls_x509_crt_get_dn_by_oid(
                        handles[0], GNUTLS_OID_X520_COMMON_NAME, 0, 0, $0, $1)
                }
            case .uri: firstURI
            }
        return bytes.flatMap { String(validating: $0, as: UTF8.self) }
    }

    private var firstURI: [UInt8]? {
        for position in 0..<Self.alternativeNameLimit {
            var kind: Int32 = 0
            let name = Self.field {
                kind = gnutls_x509_crt_get_subject_alt_name(handles[0], position, $0, $1, nil)
                return kind
            }
            if name == nil || kind == GNUTLS_SAN_URI.rawValue { return name }
        }
        return nil
    }

    private static let alternativeNameLimit: UInt32 = 100
    private static let fieldByteLimit = 2_048

    fileprivate static func field(
        _ read: (UnsafeMutableRawPointer, UnsafeMutablePointer<Int>) -> Int32
    ) -> [UInt8]? {
        var bytes = [UInt8](repeating: 0, count: fieldByteLimit)
        var count = bytes.count
        let code = bytes.withUnsafeMutableBytes { read($0.baseAddress!, &count) }
        return code < 0 ? nil : Array(bytes.prefix(count))
    }
}

/// CAs, against which chains are verified (RFC 5280, section 6).
final class TrustList: @unchecked Sendable {
    // `@unchecked`: GnuTLS only reads the list after the initialiser.
    private var handle: gnutls_x509_trust_list_t?

    /// The system's CAs take megabytes, so they are read when they are first needed.
    static let system = try? TrustList([], withSystem: true)

    /// - Parameter forClients: Whether it verifies clients or servers. A file may trust a CA for
    ///   only one of them.
    init(_ files: [PEMFile], forClients: Bool = false, withSystem: Bool = false) throws(TLSError) {
        try TLSError.check(
            gnutls_x509_trust_list_init(&handle, 0), "cannot allocate memory for trusted CAs")
        for file in files {
            // Removals come last, because a bundle may also have a plain copy of such a CA.
            let distrusted = file.certificates.filter { !$0.isTrusted(forClients: forClients) }
            let trusted = file.certificates.filter { $0.isTrusted(forClients: forClients) }
            for certificate in trusted + distrusted {
                // A removed certificate is distrusted also in a chain that leads to another CA.
                let code = certificate.text.withDatum {
                    certificate.isTrusted(forClients: forClients)
                        ? gnutls_x509_trust_list_add_trust_mem(
                            handle, $0, nil, GNUTLS_X509_FMT_PEM, 0, 0)
                        : gnutls_x509_trust_list_remove_trust_mem(handle, $0, GNUTLS_X509_FMT_PEM)
                }
                try TLSError.check(code, file.path)
            }
        }
        // A system without CAs trusts nobody, and each verification says so.
        if withSystem, let path = SystemCAs.file {
            gnutls_x509_trust_list_add_trust_file(handle, path, nil, GNUTLS_X509_FMT_PEM, 0, 0)
        }
    }

    deinit { gnutls_x509_trust_list_deinit(handle, 1) }

    func trusts(server chain: Certificates) -> Bool { refusal(of: chain, asClient: false) == nil }

    /// - Returns: Why the chain is not trusted; nil if it is.
    func refusal(of chain: Certificates, asClient: Bool, checksTime: Bool = true) -> TLSError? {
        var purpose = Array((asClient ? GNUTLS_KP_TLS_WWW_CLIENT : GNUTLS_KP_TLS_WWW_SERVER).utf8)
        purpose.append(0)
        var handles = chain.handles
        let count = UInt32(handles.count)
        var faults: UInt32 = 0
        let code = purpose.withUnsafeMutableBufferPointer { purpose in
            var wanted = gnutls_typed_vdata_st(
                type: GNUTLS_DT_KEY_PURPOSE_OID, data: purpose.baseAddress, size: 0)
            return gnutls_x509_trust_list_verify_crt2(
                handle, &handles, count, &wanted, 1, ember_tls_verify_flags(checksTime), &faults,
                nil)
        }
        withExtendedLifetime(chain) {}
        if code < 0 { return TLSError("the certificate cannot be verified", code: code) }
        guard faults != 0 else { return nil }
        let reasons: [(gnutls_certificate_status_t, String)] = [
            (GNUTLS_CERT_SIGNER_NOT_FOUND, "is signed by an unknown CA"),
            (GNUTLS_CERT_EXPIRED, "has expired"),
            (GNUTLS_CERT_NOT_ACTIVATED, "is not valid yet"),
            (
                GNUTLS_CERT_PURPOSE_MISMATCH,
                "is not valid for use by \(asClient ? "clients" : "servers")"
            ),
            (GNUTLS_CERT_INSECURE_ALGORITHM, "has a weak key or signature"),
        ]
        for (fault, reason) in reasons where faults & fault.rawValue != 0 {
            let isUnknown = fault == GNUTLS_CERT_SIGNER_NOT_FOUND
            return TLSError("the certificate \(reason)", cause: isUnknown ? .unknownCA : .other)
        }
        return TLSError("the certificate is not trusted")
    }
}
