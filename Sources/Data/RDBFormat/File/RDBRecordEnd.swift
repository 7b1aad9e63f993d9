/// Finds the end of one key's record in an RDB file while its bytes arrive, and keeps none of them.
package struct RDBRecordEnd: Sendable {
    /// Nil until the type has arrived.
    private var walk: RDBWalk?
    /// The beginning of a head whose rest is missing.
    private var partial: [UInt8] = []

    package init() {}

    /// Takes the next bytes.
    ///
    /// - Returns: How many of them belong to the record; nil if it goes on behind them.
    package mutating func find(in more: UnsafeRawBufferPointer) throws(ValuePayloadError) -> Int? {
        let earlierCount = partial.count
        let bytes = partial + more
        return try bytes.withUnsafeBufferPointer { bytes throws(ValuePayloadError) in
            var reader = RDBReader(UnsafeRawBufferPointer(bytes))
            if walk == nil { walk = try reader.ifArrived(Self.readHead) }
            if try walk?.advance(&reader) == true { return reader.position - earlierCount }
            partial = Array(bytes[reader.position...])
            return nil
        }
    }

    /// Reads the expiry and the type.
    private static func readHead(_ reader: inout RDBReader) throws(ValuePayloadError) -> RDBWalk {
        if reader.nextByte == RDBOpcode.expiryInMilliseconds.rawValue { _ = try reader.take(1 + 8) }
        guard let type = RDBType(rawValue: try reader.byte()) else { throw .badFormat }
        return RDBWalk([.string] + type.parts(version: ValuePayload.version))
    }
}
