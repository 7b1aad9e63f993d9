import Keyspace

/// A key of the source as it was at some moment.
package struct ImportedKey: Hashable, Sendable {
    package let name: [UInt8]
    /// The value as `RESTORE` takes it; nil for a key that is not there any more.
    package let payload: [UInt8]?
    /// Unix milliseconds; 0 for a key that does not expire.
    package let expiry: Int64

    package init(_ name: [UInt8], payload: [UInt8]?, expiry: Int64 = 0) {
        self.name = name
        self.payload = payload
        self.expiry = expiry
    }
}

extension ImportedKey {
    /// About the size of the value without compression; nil unless that is above `limit` bytes.
    func valueByteCount(ifAbove limit: Int) -> Int? {
        guard let payload, payload.count * ValuePayload.compressionLimit > limit else { return nil }
        let count = payload.count + payload.withUnsafeBytes(ValuePayload.uncompressedByteCount)
        return count > limit ? count : nil
    }

    /// Such a hash ends with its last field.
    package var hasExpiringFields: Bool {
        payload?.first.flatMap(RDBType.init)?.hasExpiringFields == true
    }
}
