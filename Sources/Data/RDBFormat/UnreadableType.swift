/// A type of the newest servers that this release recognizes, but can neither decode nor skip.
package enum UnreadableType: Hashable, Sendable {
    /// A hash of Redis 8.10 that shares its field names with other hashes.
    case templateHash
    /// The data type of the `PH` commands of Valkey 9.2.
    case pathHash

    /// Redis and Valkey give the same numbers to different types, so the version decides.
    ///
    /// - Parameter code: The first byte of a record or of a payload.
    init?(_ code: UInt8, version: UInt16) {
        switch (version, code) {
        // A file lists the templates, in records of type F2, before the hashes that use them.
        case (15, 29...32), (15, 0xF2): self = .templateHash
        case (81, 23): self = .pathHash
        default: return nil
        }
    }

    package var name: String {
        switch self {
        case .templateHash: "template hash (Redis 8.10)"
        case .pathHash: "path hash (Valkey 9.2)"
        }
    }

    /// What the operator can do with such keys on the server that has them.
    package var advice: String {
        switch self {
        case .templateHash:
            """
            on the source, set hash-min-template-entries to 0, then delete each hash whose OBJECT \
            ENCODING begins with 'template' and write it again with HSET
            """
        case .pathHash: "on the source, delete these keys or store their data in ordinary hashes"
        }
    }
}
