// Strings in an RDB file. The two high bits of the first byte say what follows:
//
//     00 LLLLLL                 6 bits of length
//     01 LLLLLL LLLLLLLL        14 bits
//     10 000000, 4 bytes        32 bits, big-endian
//     10 000001, 8 bytes        64 bits, big-endian
//     11 000000, 1 byte         an integer in place of its digits, little-endian
//     11 000001, 2 bytes        "
//     11 000010, 4 bytes        "
//     11 000011                 LZF: length compressed, length uncompressed, data

import RESPCodec

package enum RDBString {
    /// - Parameter encoded: The whole string, and nothing else.
    package static func decode(
        _ encoded: UnsafeRawBufferPointer
    ) throws(ValuePayloadError) -> [UInt8] {
        var reader = RDBReader(encoded)
        let value = try reader.string()
        guard reader.isAtEnd else { throw .badFormat }
        return value
    }

    /// An integer of up to 32 bits is stored as a number if the string is its canonical decimal
    /// form.
    static func append(_ value: UnsafeRawBufferPointer, to bytes: inout [UInt8]) {
        if value.count <= 11, let number = canonicalInteger(value) {
            return append(number, to: &bytes)
        }
        appendLength(value.count, to: &bytes)
        bytes += value
    }

    private static func canonicalInteger(_ digits: UnsafeRawBufferPointer) -> Int32? {
        guard let value = parseDecimal(digits), let number = Int32(exactly: value) else {
            return nil
        }
        return number
    }

    private static func append(_ number: Int32, to bytes: inout [UInt8]) {
        if let small = Int8(exactly: number) {
            bytes += [0xC0, UInt8(bitPattern: small)]
        } else if let medium = Int16(exactly: number) {
            bytes.append(0xC1)
            withUnsafeBytes(of: medium.littleEndian) { bytes += $0 }
        } else {
            bytes.append(0xC2)
            withUnsafeBytes(of: number.littleEndian) { bytes += $0 }
        }
    }

    static func appendLength(_ length: Int, to bytes: inout [UInt8]) {
        if length < 1 << 6 {
            bytes.append(UInt8(length))
        } else if length < 1 << 14 {
            bytes.append(0x40 | UInt8(length >> 8))
            bytes.append(UInt8(length & 0xFF))
        } else if let length = UInt32(exactly: length) {
            bytes.append(0x80)
            withUnsafeBytes(of: length.bigEndian) { bytes += $0 }
        } else {
            bytes.append(0x81)
            withUnsafeBytes(of: UInt64(length).bigEndian) { bytes += $0 }
        }
    }
}

/// Reads the encoded parts of a value and never reads beyond its bytes.
struct RDBReader {
    /// The longest string that Redis accepts, 512 MiB. A length is checked before memory is
    /// allocated.
    private static let stringByteLimit: UInt64 = 512 << 20

    private let bytes: UnsafeRawBufferPointer
    private var position = 0

    init(_ bytes: UnsafeRawBufferPointer) { self.bytes = bytes }

    var isAtEnd: Bool { position == bytes.count }

    mutating func string() throws(ValuePayloadError) -> [UInt8] {
        let head = try byte()
        switch head {
        case 0xC0: return digits(of: Int8(bitPattern: try byte()))
        case 0xC1: return digits(of: Int16(littleEndian: try number()))
        case 0xC2: return digits(of: Int32(littleEndian: try number()))
        case 0xC3:
            let compressed = try length(after: try byte())
            let length = try length(after: try byte())
            return try LZF.decompress(try take(compressed), byteCount: length)
        default: return Array(try take(try length(after: head)))
        }
    }

    /// Reads the head of a compressed string. Throws for any other string.
    mutating func uncompressedByteCount() throws(ValuePayloadError) -> Int {
        guard try byte() == 0xC3 else { throw .badFormat }
        let compressed = try length(after: try byte())
        let length = try length(after: try byte())
        guard compressed <= bytes.count, length <= compressed * LZF.ratioLimit else {
            throw .badFormat
        }
        return length
    }

    private func digits(of value: some BinaryInteger) -> [UInt8] { Array("\(value)".utf8) }

    private mutating func length(after head: UInt8) throws(ValuePayloadError) -> Int {
        let length: UInt64
        switch head {
        case 0..<0x40: length = UInt64(head)
        case 0x40..<0x80: length = UInt64(head & 0x3F) << 8 | UInt64(try byte())
        case 0x80: length = UInt64(UInt32(bigEndian: try number()))
        case 0x81: length = UInt64(bigEndian: try number())
        default: throw .badFormat
        }
        guard length <= Self.stringByteLimit else { throw .badFormat }
        return Int(length)
    }

    private mutating func byte() throws(ValuePayloadError) -> UInt8 { try take(1)[0] }

    private mutating func number<Number: FixedWidthInteger & BitwiseCopyable>()
        throws(ValuePayloadError) -> Number
    {
        try take(MemoryLayout<Number>.size).loadUnaligned(as: Number.self)
    }

    private mutating func take(
        _ count: Int
    ) throws(ValuePayloadError) -> UnsafeRawBufferPointer {
        guard count <= bytes.count - position else { throw .badFormat }
        defer { position += count }
        return UnsafeRawBufferPointer(rebasing: bytes[position..<position + count])
    }
}
