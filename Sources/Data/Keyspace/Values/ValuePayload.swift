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
    /// The value belongs to a module, which gives its type this name. Vector sets are such values.
    case moduleType(String)
}

/// Writes and reads the payloads of `DUMP` and `RESTORE`.
package enum ValuePayload {
    /// The version that Redis 7.0 writes. Every later server reads it.
    package static let version: UInt16 = 10
    /// The version of Redis 7.4, which is the first one with expiry times of fields.
    static let fieldExpiryVersion: UInt16 = 12
    /// The versions of Redis up to 8.8 and of Valkey 9.
    package static let readableVersions: [ClosedRange<UInt16>] = [1...14, 80...80]
    /// Compression makes a string at most so many times shorter.
    package static let compressionLimit = LZF.ratioLimit
    static let trailerByteCount = 10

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
        entry.type == .string ? dump(entry.value) : dump { $0.write(entry) }
    }

    /// The payload of the collection that `write` writes.
    static func dump(_ write: (ValueOutput) -> Void) -> [UInt8] {
        let output = ValueOutput(.rdb)
        output.bytes.append(0)
        write(output)
        var bytes = output.take()
        bytes[0] = output.rdbType.rawValue
        seal(&bytes, output.rdbType == .hashExpiring2 ? fieldExpiryVersion : version)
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

    static func seal(_ bytes: inout [UInt8], _ version: UInt16) {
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

    /// Validates a payload, and returns the memory that its value takes in a store, in bytes.
    package static func storedByteCount(
        of payload: UnsafeRawBufferPointer
    ) throws(ValuePayloadError) -> Int {
        try decode(payload, ValueContext(seed: HashSeed(low: 0, high: 0))).byteCount
    }

    /// The value in a payload, in the form in which the store keeps it.
    static func decode(
        _ payload: UnsafeRawBufferPointer, _ context: ValueContext
    ) throws(ValuePayloadError) -> StoredValue {
        let type = try validatedType(of: payload)
        var reader = RDBReader(valueOf: payload)
        let value = try type.valueType.codec!.decode(type, &reader, context)
        guard reader.isAtEnd else { throw .badFormat }
        return value
    }

    /// Checks version and checksum.
    static func validatedVersion(
        of payload: UnsafeRawBufferPointer
    ) throws(ValuePayloadError) -> UInt16 {
        let body = payload.count - trailerByteCount
        guard body >= 0 else { throw .versionOrChecksum }
        let version = UInt16(
            littleEndian: payload.loadUnaligned(fromByteOffset: body, as: UInt16.self))
        let checksum = UInt64(
            littleEndian: payload.loadUnaligned(fromByteOffset: body + 2, as: UInt64.self))
        guard readableVersions.contains(where: { $0.contains(version) }),
            checksum == CRC64(of: UnsafeRawBufferPointer(rebasing: payload[..<(body + 2)])).value
        else { throw .versionOrChecksum }
        return version
    }

    /// Checks version and checksum, and that this store keeps the type.
    static func validatedType(
        of payload: UnsafeRawBufferPointer
    ) throws(ValuePayloadError) -> RDBType {
        let version = try validatedVersion(of: payload)
        guard payload.count > trailerByteCount, let type = RDBType(payload[0], version: version)
        else { throw .badFormat }
        guard !type.valueType.isStored else { return type }
        if let name = moduleTypeName(in: payload) { throw .moduleType(name) }
        throw .unsupportedType(type.valueType)
    }

    /// Nil unless the payload holds a value of a module.
    package static func moduleTypeName(in payload: UnsafeRawBufferPointer) -> String? {
        guard payload.count > trailerByteCount, RDBType(rawValue: payload[0])?.valueType == .module
        else { return nil }
        var reader = RDBReader(valueOf: payload)
        return (try? reader.length()).map(RDBType.name(ofModuleType:))
    }

    /// The version that a payload states; nil if it is too short for one.
    package static func version(of payload: [UInt8]) -> UInt16? {
        guard payload.count >= trailerByteCount else { return nil }
        let start = payload.count - trailerByteCount
        return UInt16(payload[start]) | UInt16(payload[start + 1]) << 8
    }

    /// The sum of the sizes that the compressed strings in a payload claim to have, in bytes.
    /// Nothing is decompressed.
    package static func uncompressedByteCount(of payload: UnsafeRawBufferPointer) -> Int {
        guard payload.count > trailerByteCount else { return 0 }
        var (reader, byteCount) = (RDBReader(valueOf: payload), 0)
        guard let type = RDBType(payload[0], version: reader.version) else { return 0 }
        // The strings before a fault are decompressed too.
        try? reader.skip(type.parts(version: reader.version), uncompressed: &byteCount)
        return byteCount
    }
}

extension RDBReader {
    /// Reads what lies between the type and the version of a payload, which must have both.
    init(valueOf payload: UnsafeRawBufferPointer) {
        let end = payload.count - ValuePayload.trailerByteCount
        let version = payload.loadUnaligned(fromByteOffset: end, as: UInt16.self)
        self.init(
            UnsafeRawBufferPointer(rebasing: payload[1..<end]),
            version: UInt16(littleEndian: version))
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

    package static let firstValkeyVersion: UInt16 = 80

    /// Nil for a number that the writer of this RDB version gives to no known type. Valkey has
    /// numbers of its own from 22 on.
    package init?(_ code: UInt8, version: UInt16) {
        guard version < Self.firstValkeyVersion || code <= Self.hashExpiring.rawValue else {
            return nil
        }
        self.init(rawValue: code)
    }

    /// The value of a module begins with this id: nine characters of 6 bits, and 10 bits of
    /// version.
    package static func name(ofModuleType id: UInt64) -> String {
        let alphabet = Array("ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_")
        return String((0..<9).map { alphabet[Int(id >> UInt64(58 - 6 * $0) & 63)] })
    }

    /// Whether it is one of the encodings for hashes whose fields may expire.
    package var hasExpiringFields: Bool {
        Self.hashExpiring.rawValue...Self.hashExpiringListpack2.rawValue ~= rawValue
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
