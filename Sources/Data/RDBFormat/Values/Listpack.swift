// A listpack holds the elements of a small value, or of one node of a list or stream:
//
//     4 bytes of size, 2 bytes of count (65535: unknown), the items, FF
//
// Numbers are little-endian. An item is a head, the bytes of a string, and the size of both.
//
//     0NNNNNNN                  a number from 0 to 127
//     10LLLLLL                  a string of up to 63 bytes
//     110NNNNN NNNNNNNN         a signed number of 13 bits
//     1110LLLL LLLLLLLL         a string of up to 4095 bytes
//     F0, 4 bytes               a longer string
//     F1, F2, F3, F4            a signed number of 2, 3, 4 or 8 bytes
//
// The size has 7 bits in each byte, the highest first. All bytes but the first have bit 7 set.

import RESPCodec

/// Reads the items of a listpack, and checks every byte of it on the way.
struct Listpack: PackedItems {
    private var reader: RDBReader
    /// Items that the header promises and that are not read yet; nil if it states no count.
    private var unreadCount: Int?

    fileprivate static let headerByteCount = 6
    fileprivate static let end: UInt8 = 0xFF

    init(_ bytes: UnsafeRawBufferPointer) throws(ValuePayloadError) {
        reader = try RDBReader(terminated: bytes)
        guard try reader.littleEndian(UInt32.self) == bytes.count else { throw .badFormat }
        let count = try reader.littleEndian(UInt16.self)
        unreadCount = count == .max ? nil : Int(count)
        try reader.checkEnd(unreadCount: unreadCount)
    }

    var isAtEnd: Bool { reader.isAtEnd }

    /// The next item. Throws at the end.
    mutating func next() throws(ValuePayloadError) -> RDBString {
        let start = reader.position
        let item = try readItem()
        try checkSize(reader.position - start)
        unreadCount? -= 1
        try reader.checkEnd(unreadCount: unreadCount)
        return item
    }

    /// The next item, which must be a number.
    mutating func integer() throws(ValuePayloadError) -> Int64 {
        guard let number = try next().integer else { throw .badFormat }
        return number
    }

    private mutating func readItem() throws(ValuePayloadError) -> RDBString {
        let head = Int(try reader.byte())
        let count: Int
        switch head {
        case 0..<0x80: return .integer(Int64(head))
        case 0x80..<0xC0: count = head & 0x3F
        case 0xC0..<0xE0:
            let bits = Int64(head << 8 | Int(try reader.byte()))
            return .integer((bits << 51) >> 51)
        case 0xE0..<0xF0: count = (head & 0x0F) << 8 | Int(try reader.byte())
        case 0xF0: count = Int(try reader.littleEndian(UInt32.self))
        case 0xF1...0xF3: return .integer(try reader.integer(byteCount: head - 0xEF))
        case 0xF4: return .integer(try reader.integer(byteCount: 8))
        default: throw .badFormat
        }
        return .bytes(try reader.take(count))
    }

    /// Some servers begin a size that fills all its bits with a needless zero.
    private mutating func checkSize(_ size: Int) throws(ValuePayloadError) {
        var stated = Int(try reader.byte())
        guard stated < 0x80 else { throw .badFormat }
        for _ in 0..<4 where stated < size {
            let byte = Int(try reader.byte())
            guard byte >= 0x80 else { throw .badFormat }
            stated = stated << 7 | byte & 0x7F
        }
        guard stated == size else { throw .badFormat }
    }
}

/// Composes a listpack.
package struct ListpackWriter {
    private var bytes = [UInt8](repeating: 0, count: Listpack.headerByteCount)
    private var count = 0

    /// Begins an empty listpack.
    package init() {}

    /// A string that spells a number is stored as that number.
    package mutating func add(_ string: UnsafeRawBufferPointer) {
        if let number = parseDecimal(string) { return add(number) }
        let start = bytes.count
        if string.count < 1 << 6 {
            bytes.append(0x80 | UInt8(string.count))
        } else if string.count < 1 << 12 {
            bytes.append(0xE0 | UInt8(string.count >> 8))
            bytes.append(UInt8(string.count & 0xFF))
        } else {
            append(0xF0, Int64(string.count), byteCount: 4)
        }
        bytes += string
        endItem(from: start)
    }

    /// Stores the number in its shortest form.
    package mutating func add(_ number: Int64) {
        let start = bytes.count
        switch number {
        case 0..<0x80: bytes.append(UInt8(number))
        case -0x1000..<0x1000: append(0xC0 | UInt8(number >> 8 & 0x1F), number, byteCount: 1)
        case -0x8000..<0x8000: append(0xF1, number, byteCount: 2)
        case -0x80_0000..<0x80_0000: append(0xF2, number, byteCount: 3)
        case -0x8000_0000..<0x8000_0000: append(0xF3, number, byteCount: 4)
        default: append(0xF4, number, byteCount: 8)
        }
        endItem(from: start)
    }

    /// Returns the listpack, and begins a new one.
    package mutating func finish() -> [UInt8] {
        defer { self = ListpackWriter() }
        bytes.append(Listpack.end)
        let header = UInt64(UInt32(bytes.count)) | UInt64(UInt16(clamping: count)) << 32
        for index in 0..<Listpack.headerByteCount {
            bytes[index] = UInt8(truncatingIfNeeded: header >> (8 * index))
        }
        return bytes
    }

    private mutating func append(_ head: UInt8, _ number: Int64, byteCount: Int) {
        bytes.append(head)
        withUnsafeBytes(of: number.littleEndian) { bytes += $0.prefix(byteCount) }
    }

    /// As in Redis 7.0, a size above 127 that fills all its bits takes one more byte.
    private mutating func endItem(from start: Int) {
        let size = bytes.count - start
        var shift = size < 0x80 ? 0 : 7
        while shift > 0, (size + 1) >> (shift + 7) > 0 { shift += 7 }
        bytes.append(UInt8(size >> shift))
        while shift > 0 {
            shift -= 7
            bytes.append(0x80 | UInt8(size >> shift & 0x7F))
        }
        count += 1
    }
}

extension ListpackWriter {
    /// The bytes of a number as an item.
    package static func byteCount(of number: Int64) -> Int {
        switch number {
        case 0..<0x80: 2
        case -0x1000..<0x1000: 3
        case -0x8000..<0x8000: 4
        case -0x80_0000..<0x80_0000: 5
        case -0x8000_0000..<0x8000_0000: 6
        default: 10
        }
    }

    /// The bytes of a string as an item. It is exact up to 2 MiB.
    package static func byteCount(of string: UnsafeRawBufferPointer) -> Int {
        if let number = parseDecimal(string) { return byteCount(of: number) }
        let size = string.count + (string.count < 1 << 6 ? 1 : string.count < 1 << 12 ? 2 : 5)
        return size + (size < 0x80 ? 1 : size < 0x3FFF ? 2 : 3)
    }
}
