import RDBFormat

/// A collection that is too large to be packed into its ``Entry``. Each type has one subclass.
///
/// A subclass keeps its elements in chunks that copies share until one of them writes. So a copy
/// costs O(chunks), and any thread may read and release it.
///
/// Owner: the partition of its key.
class ValueObject {
    var type: ValueType { preconditionFailure("a subclass has the type") }
    /// The number of elements. O(1).
    var count: Int { preconditionFailure("a subclass has the count") }
    /// Memory of the value, in bytes. O(1).
    var byteCount: Int { preconditionFailure("a subclass counts the memory") }
    /// The reply to `OBJECT ENCODING`.
    var encoding: StaticString { preconditionFailure("a subclass has the encoding") }

    /// An estimate of the bytes that the commands of a copy have beyond ``byteCount``. O(1).
    func copyOverhead(keyByteCount: Int) -> Int { 8 * count }

    func copy() -> ValueObject { preconditionFailure("a subclass makes the copy") }

    /// Moves the blocks of one piece of the value. That changes neither it nor ``byteCount``.
    ///
    /// - Parameter piece: Any number from 0 on.
    /// - Returns: Whether there are later pieces.
    func relocate(_ piece: Int, by relocation: inout Relocation) -> Bool {
        preconditionFailure("a subclass moves its blocks")
    }

    /// Calls ``ValueOutput/begin(_:count:firstExpiry:)``, and returns the value as it is now.
    func snapshot(for output: ValueOutput) -> any ValueSnapshot {
        preconditionFailure("a subclass takes the snapshot")
    }
}

extension ValueObject {
    /// A copy repeats a short name in place of a long one.
    func copyOverhead(under key: UnsafeRawBufferPointer) -> Int {
        copyOverhead(keyByteCount: min(key.count, CopyAlias.keyByteLimit))
    }
}

extension Entry {
    /// Like ``object(as:)``, but counts no reference. The entry must keep its object meanwhile.
    @inline(__always)
    func withObject<Object: ValueObject, Result>(
        as _: Object.Type, _ body: (Object) -> Result
    ) -> Result {
        Unmanaged<Object>.fromOpaque(reference.toOpaque())._withUnsafeGuaranteedRef(body)
    }
}

/// A value at one moment, which is written in pieces while clients change the original.
protocol ValueSnapshot {
    /// Writes about one chunk, and releases it.
    ///
    /// - Returns: False when nothing is left.
    mutating func write(to output: ValueOutput) -> Bool
}

/// A whole value on its way into a key.
enum StoredValue {
    /// A string, or a small collection.
    case packed(ValueType, [UInt8])
    case object(ValueObject)

    var type: ValueType {
        switch self {
        case .packed(let type, _): type
        case .object(let object): object.type
        }
    }

    var byteCount: Int {
        switch self {
        case .packed(_, let bytes): bytes.count
        case .object(let object): object.byteCount
        }
    }

    /// See ``ValueObject/copyOverhead(keyByteCount:)``.
    func copyOverhead(under key: UnsafeRawBufferPointer) -> Int {
        guard case .object(let object) = self else { return 0 }
        return object.copyOverhead(under: key)
    }
}

/// Makes a list, a set, a hash or a sorted set from its elements.
protocol ValueBuilder {
    init(_ context: ValueContext)

    /// - Parameter expectedCount: The caller adds at least so many different elements.
    init(_ context: ValueContext, expectedCount: Int)

    /// Copies the element.
    ///
    /// - Returns: False if the value has an element of this name, and must not have two.
    mutating func add(_ element: Element) -> Bool

    /// Nil without elements.
    mutating func finish() -> StoredValue?
}

/// The settings of a store that decide how it lays values out.
struct ValueContext {
    /// For the next table.
    var seed: HashSeed
    var limits = EncodingLimits()

    /// No two tables should share a seed; see ``ElementTable/init(seed:)``.
    mutating func changeSeed() { seed = HashSeed(low: seed.low &+ 1, high: seed.high) }
}

/// Up to which size values are packed. Names and defaults are those of Redis' settings. The limits
/// of two nodes may differ, so no effect depends on them.
package struct EncodingLimits: Hashable, Sendable {
    /// No setting lets a chunk of several entries grow beyond this, because a write may copy it.
    package static let streamNodeBytesMax = 32 << 10

    /// `hash-max-listpack-entries`
    package var hashEntries = 512
    /// `hash-max-listpack-value`, in bytes.
    package var hashValueBytes = 64
    /// `set-max-intset-entries`
    package var setIntsetEntries = 512
    /// `set-max-listpack-entries`
    package var setEntries = 128
    /// `set-max-listpack-value`, in bytes.
    package var setValueBytes = 64
    /// `zset-max-listpack-entries`
    package var sortedSetEntries = 128
    /// `zset-max-listpack-value`, in bytes.
    package var sortedSetValueBytes = 64
    /// `list-max-listpack-size`: the items of a chunk, or from -1 to -5 its size, 4 to 64 KiB.
    package var listSize = -2
    /// `stream-node-max-entries`; 0 is no limit.
    package var streamNodeEntries = 100
    /// `stream-node-max-bytes`; 0 is no limit.
    package var streamNodeBytes = 4_096
    /// `hll-sparse-max-bytes`
    package var hllSparseBytes = 3_000

    package init() {}
}
