import CIsal

/// CRC32C of bytes that arrive in pieces.
///
/// The polynomial is that of Castagnoli (RFC 3720, appendix B.4). The checksum of `123456789` is
/// `0xE3069283`.
package struct CRC32C: Sendable {
    private var register: UInt32 = .max

    package init() {}

    /// The checksum of everything added so far.
    package var value: UInt32 { ~register }

    /// - Parameter bytes: Less than 2 GiB.
    package mutating func add(_ bytes: UnsafeRawBufferPointer) {
        guard let start = bytes.baseAddress else { return }
        // The cast to a mutable pointer is safe, because the library only reads the bytes.
        let pointer = UnsafeMutableRawPointer(mutating: start).assumingMemoryBound(to: UInt8.self)
        register = crc32_iscsi(pointer, Int32(bytes.count), register)
    }
}

/// CRC32C of the bytes.
package func crc32c(_ bytes: UnsafeRawBufferPointer) -> UInt32 {
    var crc = CRC32C()
    crc.add(bytes)
    return crc.value
}

/// CRC32C of the bytes.
package func crc32c(_ bytes: [UInt8]) -> UInt32 {
    bytes.withUnsafeBytes { crc32c($0) }
}
