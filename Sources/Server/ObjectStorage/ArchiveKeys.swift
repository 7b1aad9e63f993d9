import BusSecurity
import EmberCluster
package import HostSystem
import Synchronization

/// The keys of a key file: one for each line, as 64 hexadecimal digits. The first key encrypts, and
/// all decrypt. A line `none` accepts objects that are not encrypted. `#` begins a comment.
package final class ArchiveKeys: Sendable {
    struct Key: Equatable {
        /// Stands in each frame. It is never 0, and reveals nothing of the key.
        let id: UInt64
        let bytes: [UInt8]

        init?(hexadecimal text: String) {
            let digits = text.compactMap { $0.isASCII ? $0.hexDigitValue : nil }.map { UInt8($0) }
            guard text.count == 64, digits.count == 64 else { return nil }
            let secret = stride(from: 0, to: 64, by: 2).map { digits[$0] << 4 | digits[$0 + 1] }
            let hash = Sodium.hash(Array("ember archive key id".utf8), key: secret)
            id = max(1, UInt64(littleEndianBytes: hash.prefix(8)))
            bytes = Sodium.hash(Array("ember archive frames".utf8), key: secret)
        }
    }

    struct Ring: Equatable {
        var keys: [Key] = []
        var acceptsPlain = false
    }

    /// The path of the key file.
    package let file: String
    private let current: Mutex<Ring>

    /// Reads the file, which must be private. No error shows a line of it.
    package init(file: String) throws(SecretError) {
        self.file = file
        current = Mutex(try Self.read(file))
    }

    var ring: Ring { current.withLock { $0 } }

    /// The ids of the keys, in the order of the file.
    package var ids: [UInt64] { ring.keys.map(\.id) }

    /// Reads the file again. After an error the keys stay as they were.
    ///
    /// - Returns: Whether they have changed.
    package func reload() throws(SecretError) -> Bool {
        let next = try Self.read(file)
        return current.withLock { exchange(&$0, with: next) } != next
    }

    private static func read(_ file: String) throws(SecretError) -> Ring {
        let advice = "generate a key with: openssl rand -hex 32"
        var ring = Ring()
        for entry in try SecretFile.entries(of: file, kind: .key) {
            if entry.text == "none" {
                ring.acceptsPlain = true
            } else if let key = Key(hexadecimal: entry.text) {
                ring.keys.append(key)
            } else {
                throw SecretError(
                    """
                    \(file): line \(entry.line) is neither 64 hexadecimal digits nor 'none'; \
                    \(advice)
                    """
                )
            }
        }
        guard ring != Ring() else { throw SecretError("\(file) contains no key; \(advice)") }
        return ring
    }
}
