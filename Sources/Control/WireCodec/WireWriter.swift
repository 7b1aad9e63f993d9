import EmberCluster

/// Encodes values by appending them to a byte array. The conventions of the format are at the top
/// of `WireCodec.swift`.
package struct WireWriter: Sendable {
    package private(set) var bytes: [UInt8]

    package init(reservingCapacity capacity: Int = 0) {
        bytes = []
        bytes.reserveCapacity(capacity)
    }

    /// Creates a writer that appends to existing bytes.
    package init(appendingTo bytes: consuming [UInt8]) {
        self.bytes = bytes
    }

    /// Bytes written so far: the offset of the next one.
    package var count: Int { bytes.count }

    package mutating func uint8(_ value: UInt8) { bytes.append(value) }
    package mutating func uint16(_ value: UInt16) { fixed(value) }
    package mutating func uint32(_ value: UInt32) { fixed(value) }
    package mutating func uint64(_ value: UInt64) { fixed(value) }
    package mutating func bool(_ value: Bool) { bytes.append(value ? 1 : 0) }

    package mutating func varint(_ value: UInt64) { bytes.append(varint: value) }

    /// Writes a signed number in zigzag encoding, so that small numbers of either sign stay short.
    package mutating func signedVarint(_ value: Int64) {
        varint(UInt64(bitPattern: value << 1 ^ value >> 63))
    }

    /// Writes the bytes without a length, which the reader must know.
    package mutating func raw(_ value: some Sequence<UInt8>) {
        bytes.append(contentsOf: value)
    }

    package mutating func counted(_ value: [UInt8]) {
        varint(UInt64(value.count))
        bytes.append(contentsOf: value)
    }

    package mutating func text(_ value: String) {
        varint(UInt64(value.utf8.count))
        bytes.append(contentsOf: value.utf8)
    }

    /// Overwrites a four-byte placeholder, such as a length that was not known when it was written.
    package mutating func overwrite(_ value: UInt32, at offset: Int) {
        precondition(offset + 4 <= bytes.count, "offset \(offset) of \(bytes.count) bytes")
        withUnsafeBytes(of: value.littleEndian) { source in
            for index in 0..<4 { bytes[offset + index] = source[index] }
        }
    }

    private mutating func fixed(_ value: some FixedWidthInteger) {
        withUnsafeBytes(of: value.littleEndian) { source in
            for byte in source { bytes.append(byte) }
        }
    }
}
