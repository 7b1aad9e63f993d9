import CIsal

/// The checksum of Redis' files and `DUMP` payloads: CRC-64 with the polynomial of Jones,
/// reflected, from 0. The checksum of `123456789` is `0xE9C6D914C4B8D9CA`.
package struct CRC64: Sendable {
    package private(set) var value: UInt64 = 0

    package init() {}

    package init(of bytes: UnsafeRawBufferPointer) { update(with: bytes) }

    package mutating func update(with bytes: [UInt8]) {
        bytes.withUnsafeBytes { update(with: $0) }
    }

    /// Continues the checksum, so a file may be fed in pieces.
    package mutating func update(with bytes: UnsafeRawBufferPointer) {
        guard let start = bytes.baseAddress else { return }
        // The library inverts the value before and after.
        value = ~crc64_jones_refl(
            ~value, start.assumingMemoryBound(to: UInt8.self), UInt64(bytes.count))
    }
}
