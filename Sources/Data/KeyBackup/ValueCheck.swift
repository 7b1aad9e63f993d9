package import RDBFormat
import RESPCodec

/// Checks the values of a backup as `RESTORE` would, without a store, and estimates their memory.
///
/// The estimate follows the layouts of `Keyspace` with its default limits. A test compares them.
package struct ValueCheck {
    /// One name within ``names``.
    private struct Name: Hashable {
        let bytes: Slice<UnsafeRawBufferPointer>

        static func == (left: Name, right: Name) -> Bool { left.bytes.elementsEqual(right.bytes) }

        func hash(into hasher: inout Hasher) {
            hasher.combine(bytes: UnsafeRawBufferPointer(rebasing: bytes))
        }
    }

    /// The names of the present value, one behind the other, and where each of them is.
    private var names: [UInt8] = []
    private var ranges: [Range<Int>] = []

    /// One check serves any number of values, and reuses its memory.
    package init() {}

    /// About the bytes that a store needs for the value; nil if it would refuse it.
    package mutating func storedByteCount(of key: ImportedKey) -> Int? {
        key.payload?.withUnsafeBytes { payload in
            try? ValuePayload.read(payload) { type, reader throws(ValuePayloadError) in
                switch type.kind {
                case .string: try reader.encodedString().withBytes { $0.count }
                case .stream: try Self.measureStream(type, &reader)
                default: try measureElements(type, &reader)
                }
            }
        }
    }

    /// A collection must have elements, and only a list may have a name twice.
    private mutating func measureElements(
        _ type: RDBType, _ reader: inout RDBReader
    ) throws(ValuePayloadError) -> Int {
        var size = CollectionSize(kind: type.kind)
        names.removeAll(keepingCapacity: true)
        ranges.removeAll(keepingCapacity: true)
        try ElementDecoder.read(type, &reader) { element in
            size.add(element)
            guard size.kind != .list else { return }
            ranges.append(names.count..<names.count + element.name.count)
            names += element.name
        }
        let isDistinct = names.withUnsafeBytes { [ranges] all in
            Set(ranges.lazy.map { Name(bytes: all[$0]) }).count == ranges.count
        }
        guard size.count > 0, isDistinct else { throw .badFormat }
        return size.byteCount
    }

    private static func measureStream(
        _ type: RDBType, _ reader: inout RDBReader
    ) throws(ValuePayloadError) -> Int {
        var byteCount = 300
        try StreamDecoder.read(type, &reader) { part throws(ValuePayloadError) in
            switch part {
            case .node(_, let strings), .entry(_, let strings, _):
                byteCount += 3
                for string in strings { byteCount += try string.withBytes { $0.count } + 1 }
            case .endOfNode: byteCount += 128
            case .counters: break
            case .group(let group):
                byteCount += 320 + group.name.count + 64 * group.pending.count
                for consumer in group.consumers { byteCount += 160 + consumer.name.count }
            }
        }
        return byteCount
    }
}

/// Estimates the memory of a list, a set, a hash or a sorted set from its elements.
private struct CollectionSize {
    let kind: RDBType.Kind
    private(set) var count = 0
    /// Of names, values and scores.
    private var contentBytes = 0
    private var longestString = 0
    /// Of the index of the fields that expire.
    private var expiryBytes = 0
    /// The bytes of the widest member of a set; nil if a member is no integer.
    private var integerWidth: Int? = 2

    init(kind: RDBType.Kind) { self.kind = kind }

    mutating func add(_ element: Element) {
        count += 1
        contentBytes += element.name.count + element.value.count
        longestString = max(longestString, element.name.count, element.value.count)
        if element.expiry != nil { expiryBytes += 2 * element.name.count + 24 }
        if kind == .sortedSet { contentBytes += Self.width(of: Int64(exactly: element.score)) }
        if kind == .set, let width = integerWidth {
            integerWidth = parseDecimal(element.name).map { max(width, Self.width(of: $0)) }
        }
    }

    private static func width(of number: Int64?) -> Int {
        guard let number else { return 8 }
        return Int16(exactly: number) != nil ? 2 : Int32(exactly: number) != nil ? 4 : 8
    }

    var byteCount: Int {
        let packed = contentBytes + count
        if kind == .list { return packed <= 1 << 10 ? packed : packed + packed / 32 + 512 }
        if kind == .set, let integerWidth, count <= 512 { return 1 + count * integerWidth }
        if longestString <= 64, count <= (kind == .hash ? 512 : 128) {
            return 1 + packed + (kind == .hash ? count : 0) + (expiryBytes > 0 ? 8 * count : 0)
        }
        let table = contentBytes + contentBytes / 12 + 6 * count + 256
        return table + expiryBytes + (kind == .sortedSet ? packed + packed / 8 : 0)
    }
}
