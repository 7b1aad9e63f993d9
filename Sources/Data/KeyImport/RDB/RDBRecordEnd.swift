import Keyspace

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
    package mutating func find(in more: UnsafeRawBufferPointer) throws(ImportError) -> Int? {
        let (earlierCount, bytes) = (partial.count, partial + more)
        return try bytes.withUnsafeBufferPointer { bytes throws(ImportError) in
            var cursor = RDBCursor(UnsafeRawBufferPointer(bytes), offset: 0)
            if walk == nil { walk = try Self.readHead(&cursor) }
            if try walk?.advance(&cursor) == true { return cursor.position - earlierCount }
            partial = Array(bytes[cursor.position...])
            return nil
        }
    }

    /// Reads the expiry and the type; nil if they have not arrived.
    private static func readHead(_ cursor: inout RDBCursor) throws(ImportError) -> RDBWalk? {
        var ahead = cursor
        var code = ahead.byte()
        if code == 0xFC { code = ahead.number(Int64.self) == nil ? nil : ahead.byte() }
        guard let code else { return nil }
        guard let type = RDBType(rawValue: code) else { throw cursor.damage }
        cursor = ahead
        return RDBWalk([.string] + type.parts(version: ValuePayload.version))
    }
}
