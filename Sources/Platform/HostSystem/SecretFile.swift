// Reads the secrets of the bus, bootstrap tokens and the keys of the archive. They stand in files,
// because other users of the machine can see a command line.

package import Glibc

/// A small file that only its owner may read.
package enum SecretFile {
    private static let byteLimit = 64 << 10

    /// Only the owner has access, or the owner is root and one group may read. PostgreSQL has the
    /// same rule. Kubernetes mounts secrets in the second way.
    package static func isPrivate(mode: mode_t, owner: uid_t) -> Bool {
        mode & (owner == 0 ? 0o037 : 0o077) == 0
    }

    /// Returns the text of the file.
    ///
    /// - Parameter mustBePrivate: False for a file whose mode another program decides.
    package static func contents(
        of file: String, mustBePrivate: Bool = true
    ) throws(SecretError) -> String {
        let descriptor = open(file, O_RDONLY | O_CLOEXEC | O_NONBLOCK)
        guard descriptor >= 0 else {
            throw SecretError("\(file): \(String(cString: strerror(errno)))")
        }
        defer { close(descriptor) }
        var status = stat()
        guard fstat(descriptor, &status) == 0, status.st_mode & S_IFMT == S_IFREG else {
            throw SecretError("\(file) is not a file")
        }
        guard !mustBePrivate || isPrivate(mode: status.st_mode, owner: status.st_uid) else {
            throw SecretError("\(file) can be read by others; run: chmod 600 \(file)")
        }
        guard status.st_size <= byteLimit else {
            throw SecretError("\(file) is too large for a secret file (\(status.st_size) bytes)")
        }
        var bytes = [UInt8](repeating: 0, count: byteLimit)
        var count = 0
        while count < bytes.count {
            let got = bytes.withUnsafeMutableBytes {
                Glibc.read(descriptor, $0.baseAddress! + count, $0.count - count)
            }
            guard got >= 0 else {
                throw SecretError("\(file): \(String(cString: strerror(errno)))")
            }
            if got == 0 { break }
            count += got
        }
        return String(decoding: bytes[..<count], as: UTF8.self)
    }
}

/// Why a secret file cannot be used, with its name.
package struct SecretError: Error, CustomStringConvertible {
    package let description: String

    package init(_ description: String) { self.description = description }
}
