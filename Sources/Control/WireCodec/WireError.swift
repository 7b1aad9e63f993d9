/// Why bytes were refused: the field that was being read, where it stands, and what was wrong.
public struct WireError: Error, Hashable, Sendable {
    /// What was wrong with the field.
    public enum Reason: Hashable, Sendable {
        /// The bytes end inside the field.
        case truncated(needed: Int, available: Int)
        /// A count or length above its limit.
        case tooLarge(UInt64, limit: Int)
        /// A discriminator that this version does not know.
        case unknownKind(UInt64)
        /// A format version that this node does not speak.
        case unknownVersion(UInt64)
        /// The bytes do not begin like a message of ember-cluster.
        case wrongMagic
        /// The message comes from a node of another cluster.
        case foreignCluster
        /// The checksum does not match, so the bytes were damaged.
        case wrongChecksum(expected: UInt32, found: UInt32)
        /// The field is complete, but its value is invalid. The text says why.
        case malformed(String)
        /// This many unexpected bytes follow the end of the message.
        case trailing(Int)
    }

    /// The name of the field, such as `checksum`. It is meant for people, and may change.
    public let field: String
    /// The byte offset of the field, from the start of the input.
    public let offset: Int
    /// What was wrong with the field.
    public let reason: Reason

    package init(field: StaticString, offset: Int, reason: Reason) {
        self.field = "\(field)"
        self.offset = offset
        self.reason = reason
    }
}

extension WireError: CustomStringConvertible {
    /// For example `cluster at byte 6: from another cluster`.
    public var description: String { "\(field) at byte \(offset): \(reason)" }
}

extension WireError.Reason: CustomStringConvertible {
    /// The reason in words, for a log.
    public var description: String {
        switch self {
        case .truncated(let needed, let available):
            "truncated: expected \(needed) bytes, found \(available)"
        case .tooLarge(let number, let limit): "\(number) is above the limit of \(limit)"
        case .unknownKind(let kind): "unknown kind \(kind)"
        case .unknownVersion(let version): "unknown version \(version)"
        case .wrongMagic: "not an ember-cluster message"
        case .foreignCluster: "from another cluster"
        case .wrongChecksum(let expected, let found):
            "checksum mismatch: stored \(found), computed \(expected)"
        case .malformed(let why): why
        case .trailing(let count): "\(count) unexpected trailing bytes"
        }
    }
}
