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

import EmberCluster
import RESPCodec

/// A string as a file, a listpack or a ziplist holds it. It points into the bytes that are read.
package enum RDBString {
    case bytes(UnsafeRawBufferPointer)
    /// Stands for its decimal digits.
    case integer(Int64)
    case compressed(UnsafeRawBufferPointer, byteCount: Int)

    /// The longest string that Redis accepts, 512 MiB.
    package static let byteLimit = 512 << 20

    /// The number that the string spells; nil for any other string.
    var integer: Int64? {
        switch self {
        case .bytes(let bytes): parseDecimal(bytes)
        case .integer(let number): number
        case .compressed: nil
        }
    }

    /// Calls `body` with the content. Only a compressed string is copied.
    @inline(__always)
    package func withBytes<Value>(
        _ body: (UnsafeRawBufferPointer) throws(ValuePayloadError) -> Value
    ) throws(ValuePayloadError) -> Value {
        switch self {
        case .bytes(let bytes): return try body(bytes)
        case .integer(let number):
            var room: (UInt64, UInt64, UInt64) = (0, 0, 0)
            return try withUnsafeMutablePointer(to: &room) { start throws(ValuePayloadError) in
                let count = writeDecimal(number, to: start)
                return try body(UnsafeRawBufferPointer(start: start, count: count))
            }
        case .compressed:
            return try array().withUnsafeBufferPointer { content throws(ValuePayloadError) in
                try body(UnsafeRawBufferPointer(content))
            }
        }
    }

    /// A copy of the content.
    package func array() throws(ValuePayloadError) -> [UInt8] {
        guard case .compressed(let bytes, let count) = self else {
            return try withBytes { Array($0) }
        }
        return try LZF.decompress(bytes, byteCount: count)
    }

    /// An integer of up to 32 bits is stored as a number if the string is its canonical decimal
    /// form.
    package static func append(_ value: UnsafeRawBufferPointer, to bytes: inout [UInt8]) {
        if value.count <= 11, let number = parseDecimal(value).flatMap(Int32.init(exactly:)) {
            return append(number, to: &bytes)
        }
        appendLength(value.count, to: &bytes)
        bytes += value
    }

    private static func append(_ number: Int32, to bytes: inout [UInt8]) {
        if let small = Int8(exactly: number) {
            bytes += [0xC0, UInt8(bitPattern: small)]
        } else if let medium = Int16(exactly: number) {
            bytes.append(0xC1)
            bytes.append(littleEndian: medium)
        } else {
            bytes.append(0xC2)
            bytes.append(littleEndian: number)
        }
    }

    /// Writes the length of a string, or the number of things that follow.
    package static func appendLength(_ length: Int, to bytes: inout [UInt8]) {
        appendNumber(UInt64(length), to: &bytes)
    }

    /// Writes any number in the form of a length, as streams do with their ids.
    package static func appendNumber(_ length: UInt64, to bytes: inout [UInt8]) {
        if length < 1 << 6 {
            bytes.append(UInt8(length))
        } else if length < 1 << 14 {
            bytes.append(0x40 | UInt8(length >> 8))
            bytes.append(UInt8(length & 0xFF))
        } else if let length = UInt32(exactly: length) {
            bytes.append(0x80)
            bytes.append(bigEndian: length)
        } else {
            bytes.append(0x81)
            bytes.append(bigEndian: length)
        }
    }
}
