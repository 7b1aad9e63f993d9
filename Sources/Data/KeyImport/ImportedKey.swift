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
