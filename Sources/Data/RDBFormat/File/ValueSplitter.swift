/// Cuts a list, a set, a hash or a sorted set into smaller values of the same type while its bytes
/// arrive. So a collection of any size is read with little memory.
struct ValueSplitter: Sendable {
    let type: RDBType
    private let element: [RDBPart]
    /// The bytes before the number of elements. Each chunk repeats them.
    private let head: [UInt8]
    private var remainingCount: UInt64
    private var index = 0

    /// Reads the head of the value. Nil, and nothing is read, for a type that cannot be cut.
    init?(_ type: RDBType, version: UInt16, _ reader: inout RDBReader) throws(ValuePayloadError) {
        let parts = type.parts(version: version)
        guard type.kind != .stream, case .each(let element)? = parts.last else { return nil }
        var uncompressed = 0
        try reader.skip(parts.dropLast(), uncompressed: &uncompressed)
        self.type = type
        self.element = element
        head = Array(reader.consumed)
        remainingCount = try reader.length()
    }

    /// The elements that have arrived whole, encoded as one value; nil if there is none.
    mutating func next(
        _ reader: inout RDBReader
    ) throws(ValuePayloadError) -> (value: [UInt8], chunk: ImportedKey.Chunk)? {
        var count: UInt64 = 0
        var uncompressed = 0
        while count < remainingCount {
            let passed: Void? = try reader.ifArrived { reader throws(ValuePayloadError) in
                try reader.skip(element, uncompressed: &uncompressed)
            }
            if passed == nil { break }
            count += 1
        }
        guard count > 0 else { return nil }
        var value = head
        RDBString.appendNumber(count, to: &value)
        value += reader.consumed
        remainingCount -= count
        defer { index += 1 }
        return (value, ImportedKey.Chunk(index: index, isLast: remainingCount == 0))
    }
}
