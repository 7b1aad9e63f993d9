// Numbers as bytes, for all formats.

extension [UInt8] {
    /// Appends the number in its full width, the lowest byte first.
    @inlinable package mutating func append(littleEndian value: some FixedWidthInteger) {
        Swift.withUnsafeBytes(of: value.littleEndian) { self += $0 }
    }

    /// Appends the number in its full width, the highest byte first.
    @inlinable package mutating func append(bigEndian value: some FixedWidthInteger) {
        append(littleEndian: value.byteSwapped)
    }

    /// Appends seven bits in each byte, the lowest first. The high bit says that more follow.
    @inlinable package mutating func append(varint value: UInt64) {
        var rest = value
        while rest >= 0x80 {
            append(UInt8(truncatingIfNeeded: rest) | 0x80)
            rest &>>= 7
        }
        append(UInt8(truncatingIfNeeded: rest))
    }
}

extension FixedWidthInteger {
    /// The number whose highest byte comes first. Missing high bytes are 0.
    @inlinable package init(bigEndianBytes bytes: some Sequence<UInt8>) {
        self = bytes.reduce(0) { $0 << 8 | Self($1) }
    }

    /// The number whose lowest byte comes first. Missing high bytes are 0.
    @inlinable package init(littleEndianBytes bytes: some BidirectionalCollection<UInt8>) {
        self.init(bigEndianBytes: bytes.reversed())
    }
}

extension UInt8 {
    /// The lower-case form of an ASCII capital letter; any other byte stays as it is.
    @inlinable package var lowercased: UInt8 { self &- 0x41 < 26 ? self | 0x20 : self }
}

/// The capacity for a buffer that receives a large message, so that the buffer need not grow again.
///
/// A buffer that doubles leaves as much freed memory behind as it holds, and the allocator keeps
/// that for a while. So the full size is reserved at once, but only after 1/32 of the message has
/// arrived. Otherwise a sender could exhaust memory just by announcing a huge message.
///
/// - Returns: Nil if the message is small, or too little of it has arrived.
package func bufferCapacity(for announcedByteCount: Int, received: Int) -> Int? {
    // Leave room for one more read, because the last read may include the start of the next
    // message.
    let readByteLimit = 1 << 20
    guard announcedByteCount >= readByteLimit, received >= announcedByteCount / 32 else {
        return nil
    }
    return announcedByteCount + readByteLimit
}
