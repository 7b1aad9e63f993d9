internal import CGnuTLS
internal import Glibc

/// The text of a file with certificates or a key. It is wiped when the object is let go.
final class PEMFile {
    let path: String
    private let bytes: UnsafeMutableBufferPointer<UInt8>
    private var count = 0

    /// The CAs of a whole system take a quarter of this.
    private static let byteLimit = 1 << 20

    /// - Throws: Also for a file that ends inside a block. GnuTLS would take the blocks before.
    init(_ path: String) throws(TLSError) {
        // Opening a pipe must not wait for its writer.
        let descriptor = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK)
        guard descriptor >= 0 else { throw Self.systemError(path) }
        defer { close(descriptor) }
        var status = stat()
        guard fstat(descriptor, &status) == 0, status.st_mode & S_IFMT == S_IFREG,
            status.st_size <= Self.byteLimit
        else { throw TLSError("\(path) must be a regular file of at most \(Self.byteLimit) bytes") }
        self.path = path
        bytes = .allocate(capacity: status.st_size + 1)
        while count < status.st_size {
            let got = read(descriptor, bytes.baseAddress! + count, status.st_size - count)
            guard got >= 0 else { throw Self.systemError(path) }
            if got == 0 { break }
            count += got
        }
        let blocks = occurrences(of: "-----BEGIN ")
        guard blocks > 0 else { throw TLSError("\(path) contains no PEM block") }
        guard occurrences(of: "-----") == 4 * blocks else {
            throw TLSError("\(path) contains a truncated PEM block")
        }
    }

    deinit {
        gnutls_memset(bytes.baseAddress, 0, bytes.count)
        bytes.deallocate()
    }

    /// Valid as long as this object.
    private var datum: gnutls_datum_t {
        gnutls_datum_t(data: bytes.baseAddress, size: UInt32(count))
    }

    func withDatum<Result>(_ body: (UnsafePointer<gnutls_datum_t>) -> Result) -> Result {
        withExtendedLifetime(self) { withUnsafePointer(to: datum, body) }
    }

    /// SHA-256 of the text.
    var digest: [UInt8] {
        var digest = [UInt8](repeating: 0, count: 32)
        gnutls_hash_fast(GNUTLS_DIG_SHA256, bytes.baseAddress, count, &digest)
        return digest
    }

    private func occurrences(of mark: String) -> Int {
        let mark = Array(mark.utf8)
        var found = 0
        var offset = 0
        while offset + mark.count <= count {
            let isMatch = memcmp(bytes.baseAddress! + offset, mark, mark.count) == 0
            if isMatch { found += 1 }
            offset += isMatch ? mark.count : 1
        }
        return found
    }

    private static func systemError(_ path: String) -> TLSError {
        TLSError("\(path): \(String(cString: strerror(errno)))")
    }
}
