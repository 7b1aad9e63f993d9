/// Reads the encoded parts of a value and never reads beyond its bytes. `RDBString.swift` has the
/// layout of lengths and strings.
struct RDBReader {
    private let bytes: UnsafeRawBufferPointer
    /// Of the file or payload. Valkey's versions begin at 80.
    let version: UInt16
    private(set) var position = 0

    init(_ bytes: UnsafeRawBufferPointer, version: UInt16 = ValuePayload.version) {
        self.bytes = bytes
        self.version = version
    }

    var isAtEnd: Bool { position == bytes.count }
    var remaining: Int { bytes.count - position }

    /// The next byte, which stays unread; nil at the end.
    var nextByte: UInt8? { isAtEnd ? nil : bytes[position] }

    mutating func take(_ count: Int) throws(ValuePayloadError) -> UnsafeRawBufferPointer {
        guard count >= 0, count <= remaining else { throw .badFormat }
        defer { position += count }
        return UnsafeRawBufferPointer(rebasing: bytes[position..<position + count])
    }

    // MARK: Numbers

    mutating func byte() throws(ValuePayloadError) -> UInt8 { try take(1)[0] }

    mutating func littleEndian<Number: FixedWidthInteger & BitwiseCopyable>(
        _ type: Number.Type
    ) throws(ValuePayloadError) -> Number {
        Number(littleEndian: try take(MemoryLayout<Number>.size).loadUnaligned(as: Number.self))
    }

    mutating func bigEndian<Number: FixedWidthInteger & BitwiseCopyable>(
        _ type: Number.Type
    ) throws(ValuePayloadError) -> Number {
        try littleEndian(type).byteSwapped
    }

    /// A signed little-endian number of 1 to 8 bytes.
    mutating func integer(byteCount: Int) throws(ValuePayloadError) -> Int64 {
        let value = try take(byteCount).reversed().reduce(Int64(0)) { $0 << 8 | Int64($1) }
        let unused = 64 - 8 * byteCount
        return (value << unused) >> unused
    }

    /// Unix milliseconds.
    mutating func time() throws(ValuePayloadError) -> Int64 { try littleEndian(Int64.self) }

    /// Any number in the form of a length.
    mutating func length() throws(ValuePayloadError) -> UInt64 {
        let head = try byte()
        switch head {
        case 0..<0x40: return UInt64(head)
        case 0x40..<0x80: return UInt64(head & 0x3F) << 8 | UInt64(try byte())
        case 0x80: return UInt64(try bigEndian(UInt32.self))
        case 0x81: return try bigEndian(UInt64.self)
        default: throw .badFormat
        }
    }

    /// The number of things that follow. Each has a byte at least, so a larger claim is refused.
    mutating func count() throws(ValuePayloadError) -> Int {
        let count = try length()
        guard count <= UInt64(remaining) else { throw .badFormat }
        return Int(count)
    }

    // MARK: Strings

    /// A copy of the next string.
    mutating func string() throws(ValuePayloadError) -> [UInt8] { try encodedString().array() }

    /// The next string in place. Nothing is copied or decompressed.
    mutating func encodedString() throws(ValuePayloadError) -> RDBString {
        guard let head = nextByte, head >= 0xC0 else {
            let count = try count()
            guard count <= RDBString.byteLimit else { throw .badFormat }
            return .bytes(try take(count))
        }
        position += 1
        if head <= 0xC2 { return .integer(try integer(byteCount: 1 << Int(head & 3))) }
        guard head == 0xC3 else { throw .badFormat }
        let compressed = try count()
        let byteCount = try length()
        guard byteCount <= UInt64(min(RDBString.byteLimit, compressed * LZF.ratioLimit)) else {
            throw .badFormat
        }
        return .compressed(try take(compressed), byteCount: Int(byteCount))
    }
}
