// A new type of value needs three things, and nothing elsewhere:
//
// 1) Storage: a ``ValueCodec`` that says how its bytes in an ``Entry`` are to be read.
// 2) Commands: a family in `Commands/Families.swift`, whose handlers look keys up with
//    `find(_:_:as:into:)` and hand their effects to `propagate`.
// 3) Payload encoding: the codec's, which serves `DUMP`, `RESTORE`, replicas, files and migrations.

/// The types of Redis' values.
package enum ValueType: UInt8, Hashable, Sendable {
    case string, list, set, sortedSet, hash, stream, module, array

    /// The name in the reply to `TYPE`.
    package var name: StaticString {
        switch self {
        case .string: "string"
        case .list: "list"
        case .set: "set"
        case .sortedSet: "zset"
        case .hash: "hash"
        case .stream: "stream"
        case .module: "module"
        case .array: "array"
        }
    }

    /// Whether this store keeps values of the type.
    package var isStored: Bool { codec != nil }

    /// Nil for types that this store does not keep.
    var codec: ValueCodec? {
        switch self {
        case .string: .string
        case .list, .set, .sortedSet, .hash, .stream, .module, .array: nil
        }
    }
}

/// How the values of one type are kept and written.
struct ValueCodec: Sendable {
    /// The type that an RDB file states before the value.
    let written: RDBType
    /// Appends the value as an RDB file holds it.
    let encode: @Sendable (_ value: UnsafeRawBufferPointer, _ bytes: inout [UInt8]) -> Void
    /// For a type that an RDB file holds as a head and the stored bytes: appends the head. A backup
    /// then sends a large value in pieces. With nil it calls ``encode`` for the whole value.
    let encodeHead: (@Sendable (_ byteCount: Int, _ bytes: inout [UInt8]) -> Void)?
    /// The bytes to store for a value that an RDB file holds.
    let decode: @Sendable (RDBType, inout RDBReader) throws(ValuePayloadError) -> [UInt8]
    /// A hash that does not depend on the order in which parts of the value were added.
    let digest: @Sendable (_ value: UnsafeRawBufferPointer, HashSeed) -> UInt64

    static let string = ValueCodec(
        written: .string,
        encode: { RDBString.append($0, to: &$1) },
        encodeHead: { RDBString.appendLength($0, to: &$1) },
        decode: { (_, reader) throws(ValuePayloadError) in try reader.string() },
        digest: { SipHash.hash($0, seed: $1) })
}
