// The format of a value in `DUMP` and `RESTORE`, which is also used between nodes (DESIGN D12). It
// is the encoding of Redis' RDB files, then two bytes of RDB version and eight of CRC-64, both
// little-endian. The checksum covers everything before it.

/// The reason why a payload is refused.
package enum ValuePayloadError: Error, Hashable, Sendable {
    /// The payload is damaged, or its version is unknown.
    case versionOrChecksum
    /// Version and checksum are right, but the value is malformed.
    case badFormat
    /// The store does not keep values of this type.
    case unsupportedType(ValueType)
}

/// Writes and reads the payloads of `DUMP` and `RESTORE`.
package enum ValuePayload {
    /// The version that Redis 7.0 writes. Every later server reads it.
    static let version: UInt16 = 10
    /// The versions of Redis up to 8.8 and of Valkey 9. Strings have one format in all of them.
    package static let readableVersions: [ClosedRange<UInt16>] = [1...14, 80...80]
    private static let trailerByteCount = 10

    /// The payload of a string.
    package static func dump(_ string: UnsafeRawBufferPointer) -> [UInt8] {
        var bytes: [UInt8] = []
        bytes.reserveCapacity(string.count + 21)
        bytes.append(RDBType.string.rawValue)
        RDBString.append(string, to: &bytes)
        seal(&bytes, version)
        return bytes
    }

    /// The payload of an entry's value.
    static func dump(_ entry: Entry) -> [UInt8] {
        guard entry.type != .string else { return dump(entry.value) }
        let output = ValueOutput(.rdb)
        output.bytes.append(0)
        output.write(entry)
        var bytes = output.take()
        bytes[0] = output.rdbType.rawValue
        seal(&bytes, version)
        return bytes
    }

    /// The payload of a value as an RDB file of this version has it.
    package static func payload(
        of type: RDBType, _ encoded: UnsafeRawBufferPointer, version: UInt16
    ) -> [UInt8] {
        var bytes: [UInt8] = []
        bytes.reserveCapacity(encoded.count + 1 + trailerByteCount)
        bytes.append(type.rawValue)
        bytes += encoded
        seal(&bytes, version)
        return bytes
    }

    private static func seal(_ bytes: inout [UInt8], _ version: UInt16) {
        withUnsafeBytes(of: version.littleEndian) { bytes += $0 }
        let checksum = bytes.withUnsafeBytes { CRC64(of: $0).value }
        withUnsafeBytes(of: checksum.littleEndian) { bytes += $0 }
    }

    /// Validates a payload.
    ///
    /// - Returns: The type of its value, and the bytes of a string.
    package static func value(
        in payload: UnsafeRawBufferPointer
    ) throws(ValuePayloadError) -> (type: ValueType, bytes: [UInt8]) {
        let value = try decode(payload, ValueContext(seed: HashSeed(low: 0, high: 0)))
        guard case .packed(.string, let bytes) = value else { return (value.type, []) }
        return (.string, bytes)
    }

    /// The value in a payload, in the form in which the store keeps it.
    static func decode(
        _ payload: UnsafeRawBufferPointer, _ context: ValueContext
    ) throws(ValuePayloadError) -> StoredValue {
        let body = payload.count - trailerByteCount
        guard body >= 0 else { throw .versionOrChecksum }
        let version = UInt16(
            littleEndian: payload.loadUnaligned(fromByteOffset: body, as: UInt16.self))
        let checksum = UInt64(
            littleEndian: payload.loadUnaligned(fromByteOffset: body + 2, as: UInt64.self))
        guard readableVersions.contains(where: { $0.contains(version) }),
            checksum == CRC64(of: UnsafeRawBufferPointer(rebasing: payload[..<(body + 2)])).value
        else { throw .versionOrChecksum }
        guard body > 0, let type = RDBType(payload[0], version: version) else { throw .badFormat }
        guard let codec = type.valueType.codec else { throw .unsupportedType(type.valueType) }
        var reader = RDBReader(UnsafeRawBufferPointer(rebasing: payload[1..<body]))
        let value = try codec.decode(type, &reader, context)
        guard reader.isAtEnd else { throw .badFormat }
        return value
    }

    /// The version that a payload states; nil if it is too short for one.
    package static func version(of payload: [UInt8]) -> UInt16? {
        guard payload.count >= trailerByteCount else { return nil }
        let start = payload.count - trailerByteCount
        return UInt16(payload[start]) | UInt16(payload[start + 1]) << 8
    }

    /// The size in bytes that the string in a payload claims to have. Nothing is decompressed.
    ///
    /// - Returns: Nil unless the payload begins like a compressed string.
    package static func uncompressedByteCount(of payload: UnsafeRawBufferPointer) -> Int? {
        guard payload.first == RDBType.string.rawValue else { return nil }
        var reader = RDBReader(UnsafeRawBufferPointer(rebasing: payload.dropFirst()))
        return try? reader.uncompressedByteCount()
    }
}

/// The first byte of a value in an RDB file.
package enum RDBType: UInt8, Sendable {
    case string = 0
    case list, set, sortedSet, hash
    case sortedSet2, module, module2
    case hashZipmap = 9
    case listZiplist, setIntset, sortedSetZiplist, hashZiplist, listQuicklist, stream
    case hashListpack, sortedSetListpack, listQuicklist2, stream2, setListpack, stream3
    case hashExpiring, hashExpiringListpack, hashExpiring2, hashExpiringListpack2
    case stream4, stream5, array

    /// Nil for a number that the writer of this RDB version gives to no known type. Valkey has
    /// numbers of its own from 22 on.
    package init?(_ code: UInt8, version: UInt16) {
        guard version < 80 || code <= Self.hashExpiring.rawValue else { return nil }
        self.init(rawValue: code)
    }

    package var valueType: ValueType {
        switch self {
        case .string: .string
        case .list, .listZiplist, .listQuicklist, .listQuicklist2: .list
        case .set, .setIntset, .setListpack: .set
        case .sortedSet, .sortedSet2, .sortedSetZiplist, .sortedSetListpack: .sortedSet
        case .hash, .hashZipmap, .hashZiplist, .hashListpack, .hashExpiring,
            .hashExpiringListpack, .hashExpiring2, .hashExpiringListpack2:
            .hash
        case .stream, .stream2, .stream3, .stream4, .stream5: .stream
        case .array: .array
        case .module, .module2: .module
        }
    }
}
