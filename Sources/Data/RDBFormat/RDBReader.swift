import EmberCluster

/// Reads the numbers and strings of a payload or a file, and never reads beyond its bytes.
/// `RDBString.swift` has the layout of lengths and strings.
///
/// Each read throws ``ValuePayloadError/badFormat``. That is all that a whole payload needs. Who
/// reads a file while it arrives asks ``fault`` whether more bytes would help.
package struct RDBReader {
    enum Fault {
        /// The byte at ``position`` cannot stand there.
        case malformed
        /// The bytes have ended too early.
        case cutShort
        /// The string at ``position`` exceeds ``RDBString/byteLimit``.
        case tooLong
    }

    /// What the first bytes of a string say. Sizes are in bytes.
    private enum StringHead {
        case plain
        case integer
        case compressed(byteCount: UInt64)
    }

    private let bytes: UnsafeRawBufferPointer
    /// Of the file or payload. Valkey's versions begin at 80.
    let version: UInt16
    /// The number of bytes that were read.
    package private(set) var position = 0
    /// Why the last read has thrown.
    private(set) var fault = Fault.malformed

    init(_ bytes: UnsafeRawBufferPointer, version: UInt16 = ValuePayload.version) {
        self.bytes = bytes
        self.version = version
    }

    /// Whether all bytes were read.
    package var isAtEnd: Bool { position == bytes.count }
    var remaining: Int { bytes.count - position }

    /// The next byte, which stays unread; nil at the end.
    var nextByte: UInt8? { isAtEnd ? nil : bytes[position] }

    /// The bytes that were read.
    var consumed: UnsafeRawBufferPointer { UnsafeRawBufferPointer(rebasing: bytes[..<position]) }

    /// The next bytes, in place.
    package mutating func take(_ count: Int) throws(ValuePayloadError) -> UnsafeRawBufferPointer {
        guard count >= 0, count <= remaining else { throw fail(.cutShort, at: position) }
        defer { position += count }
        return UnsafeRawBufferPointer(rebasing: bytes[position..<position + count])
    }

    /// Returns nil, and reads nothing, if the bytes end before `read` has all that it needs.
    @inline(__always)
    mutating func ifArrived<Value>(
        _ read: (inout RDBReader) throws(ValuePayloadError) -> Value
    ) throws(ValuePayloadError) -> Value? {
        let start = self
        do { return try read(&self) } catch {
            guard fault == .cutShort else { throw error }
            self = start
            return nil
        }
    }

    /// Goes back to an earlier position.
    mutating func rewind(to position: Int) { self.position = position }

    /// Notes why and where a read fails, and returns its error.
    private mutating func fail(_ fault: Fault, at position: Int) -> ValuePayloadError {
        self.fault = fault
        self.position = position
        return .badFormat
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
        let value = Int64(littleEndianBytes: try take(byteCount))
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
        default: throw fail(.malformed, at: position - 1)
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
    package mutating func string() throws(ValuePayloadError) -> [UInt8] {
        try encodedString().array()
    }

    /// The next string in place. Nothing is copied or decompressed.
    package mutating func encodedString() throws(ValuePayloadError) -> RDBString {
        let (head, size) = try stringHead()
        switch head {
        case .plain:
            guard size <= RDBString.byteLimit else { throw .badFormat }
            return .bytes(try take(size))
        case .integer: return .integer(try integer(byteCount: size))
        case .compressed(let byteCount):
            let content = try take(size)
            guard byteCount <= UInt64(min(RDBString.byteLimit, size * LZF.ratioLimit)) else {
                throw .badFormat
            }
            return .compressed(content, byteCount: Int(byteCount))
        }
    }

    /// The next string with its head, as the file has it. Its content is not checked.
    mutating func rawString() throws(ValuePayloadError) -> UnsafeRawBufferPointer {
        let start = position
        let size = try stringSize()
        guard size <= RDBString.byteLimit else { throw fail(.tooLong, at: start) }
        _ = try take(size)
        return UnsafeRawBufferPointer(rebasing: bytes[start..<position])
    }

    /// Moves to the content of the next string, and returns the bytes that it has in the file.
    mutating func stringSize() throws(ValuePayloadError) -> Int { try stringHead().size }

    @inline(__always)
    private mutating func stringHead() throws(ValuePayloadError) -> (head: StringHead, size: Int) {
        guard let first = nextByte, 0xC0...0xC3 ~= first else {
            return (.plain, Int(clamping: try length()))
        }
        position += 1
        guard first == 0xC3 else { return (.integer, 1 << Int(first & 3)) }
        let size = Int(clamping: try length())
        return (.compressed(byteCount: try length()), size)
    }
}
