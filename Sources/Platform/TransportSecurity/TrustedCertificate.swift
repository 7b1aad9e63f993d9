// OpenSSL's block `TRUSTED CERTIFICATE`, which GnuTLS does not read. See "Trust Settings" in
// openssl-x509(1). Its content is two DER elements:
//
//   Certificate
//   SEQUENCE { trusted SEQUENCE OF OID OPTIONAL, rejected [0] OF OID OPTIONAL, ... } OPTIONAL

internal import CGnuTLS

/// A certificate, and the uses for which it is trusted as a CA.
struct TrustedCertificate {
    private typealias Element = (tag: UInt8, content: ArraySlice<UInt8>, whole: ArraySlice<UInt8>)

    /// The certificate alone, as PEM.
    let text: [UInt8]
    /// Nil if the block names no trusted use, which allows all.
    private var trusted: [[UInt8]]?
    private var rejected: [[UInt8]] = []

    /// Nil if the block is no certificate.
    ///
    /// - Parameter source: What an error calls the file.
    init?(_ block: PEMBlock, in source: String) throws(TLSError) {
        guard block.label == "TRUSTED CERTIFICATE" else {
            guard block.isCertificate else { return nil }
            text = block.text
            return
        }
        guard let der = Self.convert(block.text, { gnutls_pem_base64_decode2(nil, $0, $1) }),
            let parts = Self.elements(of: der[...]), let certificate = parts.first,
            let settings = Self.elements(of: parts.dropFirst().first?.content ?? []),
            let text = Self.convert(
                Array(certificate.whole), { gnutls_pem_base64_encode2("CERTIFICATE", $0, $1) })
        else { throw TLSError("\(source) contains a TRUSTED CERTIFICATE that cannot be read") }
        self.text = text
        for setting in settings where [0x30, 0xA0].contains(setting.tag) {
            guard let uses = Self.elements(of: setting.content)?.map({ Array($0.content) }) else {
                throw TLSError("\(source) contains trust settings that cannot be read")
            }
            if setting.tag == 0x30 { trusted = uses } else { rejected = uses }
        }
    }

    /// Whether certificates of clients, or of servers, may be verified with it.
    func isTrusted(forClients: Bool) -> Bool {
        // anyExtendedKeyUsage, and id-kp-clientAuth or id-kp-serverAuth (RFC 5280, 4.2.1.12).
        let uses: [[UInt8]] = [
            [0x55, 0x1D, 0x25, 0], [0x2B, 6, 1, 5, 5, 7, 3, forClients ? 2 : 1],
        ]
        return !rejected.contains(where: uses.contains)
            && trusted?.contains(where: uses.contains) != false
    }

    private static func convert(
        _ bytes: [UInt8],
        _ function: (UnsafePointer<gnutls_datum_t>, UnsafeMutablePointer<gnutls_datum_t>) -> Int32
    ) -> [UInt8]? {
        var result = gnutls_datum_t()
        guard bytes.withDatum({ function($0, &result) }) >= 0 else { return nil }
        defer { ember_tls_free(result.data) }
        return Array(UnsafeBufferPointer(start: result.data, count: Int(result.size)))
    }

    /// Splits DER into its elements; nil if a length is wrong.
    private static func elements(of der: ArraySlice<UInt8>) -> [Element]? {
        var elements: [Element] = []
        var rest = der
        while let tag = rest.popFirst() {
            let start = rest.startIndex - 1
            guard var length = rest.popFirst().map(Int.init) else { return nil }
            if length >= 0x80 {
                let digitCount = length - 0x80
                guard (1...3).contains(digitCount), digitCount <= rest.count else { return nil }
                length = rest.prefix(digitCount).reduce(0) { $0 << 8 | Int($1) }
                rest = rest.dropFirst(digitCount)
            }
            guard length <= rest.count else { return nil }
            elements.append((tag, rest.prefix(length), der[start..<rest.startIndex + length]))
            rest = rest.dropFirst(length)
        }
        return elements
    }
}
