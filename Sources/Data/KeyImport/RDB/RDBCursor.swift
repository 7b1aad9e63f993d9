/// Reads the numbers of an RDB file. A function returns nil, and moves nothing, if not all of its
/// bytes have arrived.
struct RDBCursor {
    private let bytes: UnsafeRawBufferPointer
    private(set) var position = 0
    /// Of the first byte in the file, for errors.
    private let offset: Int

    /// The longest string that this cluster stores, 512 MiB.
    private static let stringByteLimit: UInt64 = 512 << 20

    init(_ bytes: UnsafeRawBufferPointer, offset: Int) {
        self.bytes = bytes
        self.offset = offset
    }

    var damage: ImportError { .damaged(offset: offset + position) }

    private var remaining: Int { bytes.count &- position }

    subscript(range: Range<Int>) -> UnsafeRawBufferPointer {
        UnsafeRawBufferPointer(rebasing: bytes[range])
    }

    /// - Returns: The number of bytes that it has skipped.
    mutating func skip(upTo count: UInt64) -> UInt64 {
        let skipped = min(count, UInt64(remaining))
        position &+= Int(skipped)
        return skipped
    }

    mutating func byte() -> UInt8? {
        guard remaining > 0 else { return nil }
        defer { position &+= 1 }
        return bytes[position]
    }

    mutating func number<Number: FixedWidthInteger & BitwiseCopyable>(
        _ type: Number.Type = Number.self
    ) -> Number? {
        guard remaining >= MemoryLayout<Number>.size else { return nil }
        defer { position &+= MemoryLayout<Number>.size }
        return bytes.loadUnaligned(fromByteOffset: position, as: Number.self)
    }

    mutating func length() throws(ImportError) -> UInt64? {
        let start = self
        guard let head = byte() else { return nil }
        var value: UInt64?
        switch head {
        case 0..<0x40: return UInt64(head)
        case 0x40..<0x80: value = byte().map { UInt64(head & 0x3F) << 8 | UInt64($0) }
        case 0x80: value = number(UInt32.self).map { UInt64(UInt32(bigEndian: $0)) }
        case 0x81: value = number(UInt64.self).map { UInt64(bigEndian: $0) }
        default: throw start.damage
        }
        if value == nil { self = start }
        return value
    }

    /// Moves to the content of a string, and returns its size in the file.
    mutating func stringByteCount() throws(ImportError) -> UInt64? {
        guard remaining > 0 else { return nil }
        switch bytes[position] {
        case 0..<0xC0: return try length()
        case 0xC0, 0xC1, 0xC2:
            defer { position &+= 1 }
            return 1 << UInt64(bytes[position] & 3)
        case 0xC3:
            let start = self
            position &+= 1
            guard let compressed = try length(), try length() != nil else {
                self = start
                return nil
            }
            return compressed
        default: throw damage
        }
    }

    /// The position of a whole string with its length.
    mutating func string() throws(ImportError) -> Range<Int>? {
        let start = self
        guard let count = try stringByteCount() else { return nil }
        guard count <= Self.stringByteLimit else {
            throw .tooLarge(offset: offset + start.position)
        }
        guard count <= UInt64(remaining) else {
            self = start
            return nil
        }
        position &+= Int(count)
        return start.position..<position
    }
}
