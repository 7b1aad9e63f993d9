import EmberCluster

/// Reads strings that lie one behind the other, each behind its length. A length has seven bits in
/// each byte, the lowest first, and the high bit says that another byte follows.
///
/// Only the store writes such bytes, so they are not validated.
struct Pack {
    private let bytes: UnsafeRawBufferPointer
    /// The offset of the next length.
    var position = 0

    @inline(__always)
    init(_ bytes: UnsafeRawBufferPointer) { self.bytes = bytes }

    @inline(__always) var isAtEnd: Bool { position >= bytes.count }

    /// The number of strings from the position on. Walks over them.
    var unreadCount: Int {
        var rest = self
        var count = 0
        while !rest.isAtEnd {
            _ = rest.next()
            count &+= 1
        }
        return count
    }

    /// Must not be called at the end.
    @inline(__always)
    mutating func next() -> UnsafeRawBufferPointer {
        let base = bytes.baseAddress.unsafelyUnwrapped
        var count = 0
        var shift = 0
        while true {
            let byte = Int(base.load(fromByteOffset: position, as: UInt8.self))
            position &+= 1
            count |= (byte & 0x7F) &<< shift
            if byte < 0x80 { break }
            shift &+= 7
        }
        defer { position &+= count }
        return UnsafeRawBufferPointer(start: base + position, count: count)
    }

    /// The bytes of a string of this length, with the length.
    @inline(__always)
    static func byteCount(of count: Int) -> Int {
        count < 0x80 ? count &+ 1 : count &+ (70 &- count.leadingZeroBitCount) / 7
    }

    /// - Returns: The address behind the string.
    @inline(__always) @discardableResult
    static func write(
        _ string: UnsafeRawBufferPointer, to target: UnsafeMutableRawPointer
    ) -> UnsafeMutableRawPointer {
        var target = target
        var rest = string.count
        while rest >= 0x80 {
            target.storeBytes(of: UInt8(truncatingIfNeeded: rest) | 0x80, as: UInt8.self)
            target += 1
            rest &>>= 7
        }
        target.storeBytes(of: UInt8(truncatingIfNeeded: rest), as: UInt8.self)
        if let source = string.baseAddress {
            (target + 1).copyMemory(from: source, byteCount: string.count)
        }
        return target + (1 &+ string.count)
    }

    static func append(_ string: UnsafeRawBufferPointer, to bytes: inout [UInt8]) {
        bytes.append(varint: UInt64(string.count))
        bytes += string
    }
}
