// Reads the secrets of the bus, bootstrap tokens and the keys of the archive. They stand in files,
// because other users of the machine can see a command line.

package import Glibc

/// A small file that only its owner may read.
package enum SecretFile {
    package static let defaultByteLimit = 64 << 10

    /// Only the owner has access, or the owner is root and one group may read. PostgreSQL has the
    /// same rule. Kubernetes mounts secrets in the second way.
    package static func isPrivate(mode: mode_t, owner: uid_t) -> Bool {
        mode & (owner == 0 ? 0o037 : 0o077) == 0
    }

    /// Returns the text of the file.
    ///
    /// - Parameter mustBePrivate: False for a file whose mode another program decides.
    package static func contents(
        of file: String, mustBePrivate: Bool = true, byteLimit: Int = defaultByteLimit
    ) throws(SecretError) -> String {
        try text(of: bytes(of: file, mustBePrivate: mustBePrivate, byteLimit: byteLimit), in: file)
    }

    /// Returns the secrets of a private file. There may be none.
    package static func entries(
        of file: String, kind: SecretText.Kind
    ) throws(SecretError) -> [SecretText.Entry] {
        let text = try contents(of: file)
        do { return try SecretText.entries(in: text, of: kind) } catch {
            throw SecretError("\(file): \(error)")
        }
    }

    /// Decodes what ``bytes(of:mustBePrivate:byteLimit:)`` has returned.
    package static func text(of bytes: [UInt8], in file: String) throws(SecretError) -> String {
        do { return try TextFile.decode(bytes, name: file) } catch {
            throw SecretError(error.description)
        }
    }

    /// Checks the type and the mode of the file, and reads it.
    package static func bytes(
        of file: String, mustBePrivate: Bool = true, byteLimit: Int = defaultByteLimit
    ) throws(SecretError) -> [UInt8] {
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
        do {
            return try TextFile.bytes(descriptor: descriptor, name: file, byteLimit: byteLimit)
        } catch {
            throw SecretError(error.description)
        }
    }
}

/// Why a secret file cannot be used, with its name.
package struct SecretError: Error, CustomStringConvertible {
    package let description: String

    package init(_ description: String) { self.description = description }
}
