import KeyArchive

/// A codec that stores the bytes as they are. It names a key, so that tests can use a wrong one.
package struct PlainCodec: FrameCodec {
    private let key: UInt64

    /// - Parameter key: 0 for frames that say that they are not encrypted.
    package init(key: UInt64 = 0) { self.key = key }

    package func encode(_ plain: [UInt8], context: [UInt8]) -> (bytes: [UInt8], key: UInt64) {
        (plain, key)
    }

    package func accepts(key: UInt64) -> Bool { key == self.key }

    package func decode(
        _ stored: [UInt8], key: UInt64, context: [UInt8], byteCount: Int
    ) -> [UInt8]? {
        stored.count == byteCount ? stored : nil
    }
}
