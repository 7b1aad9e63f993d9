// A new type of value needs three things; the guide in DESIGN.md also lists who shows it:
//
// 1) Storage: a packed form for small values with its `ValueCodec`, and a `ValueObject` for large
//    ones. Both write themselves to a `ValueOutput`, which serves `DUMP`, files, replicas,
//    migrations and digests.
// 2) Commands: a family in `Command.families`, whose handlers extend `PartitionView`.
// 3) A decoder for its RDB encodings, in `RDBFormat`.

import RDBFormat
import RESPCodec

/// The types of the values that this store keeps.
package enum ValueType: UInt8, CaseIterable, Sendable {
    case string, list, set, sortedSet, hash, stream

    /// The name in the reply to `TYPE`.
    package var name: StaticString {
        switch self {
        case .string: "string"
        case .list: "list"
        case .set: "set"
        case .sortedSet: "zset"
        case .hash: "hash"
        case .stream: "stream"
        }
    }

    init(_ kind: RDBType.Kind) {
        switch kind {
        case .string: self = .string
        case .list: self = .list
        case .set: self = .set
        case .sortedSet: self = .sortedSet
        case .hash: self = .hash
        case .stream: self = .stream
        case .module, .array: preconditionFailure("no \(kind) is stored")
        }
    }

    var codec: ValueCodec {
        switch self {
        case .string: .string
        case .list: .list
        case .set: .set
        case .sortedSet: .sortedSet
        case .hash: .hash
        case .stream: .stream
        }
    }
}

/// How the values of one type are read and written.
struct ValueCodec: Sendable {
    /// Writes a packed collection.
    let write: @Sendable (_ packed: UnsafeRawBufferPointer, ValueOutput) -> Void
    /// The reply to `OBJECT ENCODING` for a value that is no object.
    let encoding: @Sendable (_ packed: UnsafeRawBufferPointer) -> StaticString
    /// Reads a value of an RDB file, and validates it in full.
    let decode:
        @Sendable (RDBType, inout RDBReader, ValueContext) throws(ValuePayloadError) -> StoredValue

    static let string = ValueCodec(
        write: { _, _ in preconditionFailure("a string is no collection") },
        encoding: { $0.count > 44 ? "raw" : parseDecimal($0) == nil ? "embstr" : "int" },
        decode: { (_, reader, _) throws(ValuePayloadError) in .packed(.string, try reader.string())
        }
    )
}
