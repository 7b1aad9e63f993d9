internal import CGnuTLS
internal import Glibc
internal import HostSystem

/// The certificates and the key of a file, in a form that GnuTLS reads. A node reads its key
/// again and again, so the key is not copied, and is wiped when the object is let go.
final class PEMFile {
    let path: String
    private(set) var bytes: [UInt8] = []
    private(set) var certificates: [TrustedCertificate] = []
    private var keyRange: Range<Int>?

    /// Reads a regular file. A pipe could not be read a second time.
    convenience init(_ path: String) throws(TLSError) {
        var status = stat()
        guard stat(path, &status) == 0 else {
            throw TLSError("\(path): \(String(cString: strerror(errno)))")
        }
        guard status.st_mode & S_IFMT == S_IFREG else {
            throw TLSError("\(path) must be a regular file")
        }
        try self.init(fileOrPipe: path)
    }

    /// - Throws: Also for a file that ends inside a block.
    init(fileOrPipe path: String) throws(TLSError) {
        self.path = path
        // Not decoded as text, because tools write names in any encoding between the blocks.
        do { bytes = try TextFile.bytes(at: path) } catch { throw TLSError(error.description) }
        guard let blocks = PEMBlock.all(in: bytes) else {
            throw TLSError("\(path) contains a truncated PEM block")
        }
        guard !blocks.isEmpty else {
            let advice = "; save it as UTF-8 text, or convert it from DER or PKCS #12 with openssl"
            throw TLSError("\(path) contains no PEM block" + (bytes.contains(0) ? advice : ""))
        }
        certificates = try blocks.map { (block) throws(TLSError) in
            try TrustedCertificate(block, in: path)
        }.compactMap(\.self)
        keyRange = blocks.first(where: \.isPrivateKey)?.bytes.indices
    }

    deinit { bytes.withUnsafeMutableBytes { gnutls_memset($0.baseAddress, 0, $0.count) } }

    /// The first private key, as PEM; nil if the file has none. It must not outlive this object.
    var key: ArraySlice<UInt8>? { keyRange.map { bytes[$0] } }

    /// All certificates, as PEM.
    var chain: [UInt8] { certificates.flatMap(\.text) }

    /// The certificates that may verify clients, or servers, as PEM. A bundle may also have a plain
    /// copy of a CA that it distrusts.
    func authorities(forClients: Bool) -> [UInt8] {
        let unwrapped = { (text: [UInt8]) in text.filter { $0 > UInt8(ascii: " ") } }
        let distrusted = Set(
            certificates.filter { !$0.isTrusted(forClients: forClients) }.map { unwrapped($0.text) }
        )
        return certificates.filter { !distrusted.contains(unwrapped($0.text)) }.flatMap(\.text)
    }

    /// SHA-256 of the file.
    var digest: [UInt8] {
        var digest = [UInt8](repeating: 0, count: 32)
        gnutls_hash_fast(GNUTLS_DIG_SHA256, bytes, bytes.count, &digest)
        return digest
    }
}

extension [UInt8] {
    func withDatum<Result>(_ body: (UnsafePointer<gnutls_datum_t>) -> Result) -> Result {
        self[...].withDatum(body)
    }
}

extension ArraySlice<UInt8> {
    /// Lends the bytes to a function of GnuTLS that only reads them.
    func withDatum<Result>(_ body: (UnsafePointer<gnutls_datum_t>) -> Result) -> Result {
        withUnsafeBufferPointer { buffer in
            var datum = gnutls_datum_t(
                data: UnsafeMutablePointer(mutating: buffer.baseAddress), size: UInt32(count))
            return body(&datum)
        }
    }
}
