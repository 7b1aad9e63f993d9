import EmberCluster

/// FNV-1a with 64-bit words in place of bytes: what a run did, as one number.
package struct TraceHash: Hashable, Sendable {
    package private(set) var value: UInt64 = 0xCBF2_9CE4_8422_2325

    package init() {}

    package mutating func add(_ word: UInt64) {
        value = (value ^ word) &* 0x0000_0100_0000_01B3
        // Multiplication alone never moves high bits down.
        value ^= value >> 32
    }

    package mutating func add(_ bytes: [UInt8]) {
        add(UInt64(bytes.count))
        bytes.withUnsafeBytes { raw in
            var offset = 0
            while offset + 8 <= raw.count {
                add(
                    UInt64(littleEndian: raw.loadUnaligned(fromByteOffset: offset, as: UInt64.self))
                )
                offset += 8
            }
            while offset < raw.count {
                add(UInt64(raw[offset]))
                offset += 1
            }
        }
    }

    /// Sixteen hexadecimal digits.
    package var text: String { value.hexadecimal }
}
