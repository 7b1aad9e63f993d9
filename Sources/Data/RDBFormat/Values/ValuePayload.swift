// The format of a value in `DUMP` and `RESTORE`, which is also used between nodes (see "Effects" in
// Keyspace/DESIGN.md). It is the encoding of Redis' RDB files, then two bytes of RDB version and
// eight of CRC-64, both little-endian. The checksum covers everything before it.

import EmberCluster

/// The reason why a payload is refused.
package enum ValuePayloadError: Error, Hashable, Sendable {
    /// The payload is damaged, or its version is unknown.
    case versionOrChecksum
    /// Version and checksum are right, but the value is malformed.
    case badFormat
    /// The store does not keep values of this type.
    case unsupportedType(RDBType.Kind)
    /// The value belongs to a module, which gives its type this name. Vector sets are such values.
    case moduleType(String)
    /// This release knows only the name of the type.
    case unreadableType(UnreadableType)
}

/// Writes and reads the payloads of `DUMP` and `RESTORE`.
package enum ValuePayload {
    /// The version that Redis 7.0 writes. Every later server reads it.
    package static let version: UInt16 = 10
    /// The version of Redis 7.4, which is the first one with expiry times of fields.
    package static let fieldExpiryVersion: UInt16 = 12
    static let trailerByteCount = 10

    /// Whether the version is one of Redis up to 8.10, or of Valkey 9.0 to 9.2.
    package static func isReadable(version: UInt16) -> Bool {
        1...15 ~= version || RDBType.firstValkeyVersion...81 ~= version
    }

    /// The payload of a string.
    package static func dump(_ string: UnsafeRawBufferPointer) -> [UInt8] {
        var bytes: [UInt8] = []
        bytes.reserveCapacity(string.count + 21)
        bytes.append(RDBType.string.rawValue)
        RDBString.append(string, to: &bytes)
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

    /// Appends version and checksum.
    package static func seal(_ bytes: inout [UInt8], _ version: UInt16) {
        bytes.append(littleEndian: version)
        let checksum = bytes.withUnsafeBytes { CRC64(of: $0).value }
        bytes.append(littleEndian: checksum)
    }

    /// Checks a payload, and lets `decode` read its value, which must end with the payload.
    package static func read<Value>(
        _ payload: UnsafeRawBufferPointer,
        _ decode: (RDBType, inout RDBReader) throws(ValuePayloadError) -> Value
    ) throws(ValuePayloadError) -> Value {
        let type = try validatedType(of: payload)
        var reader = RDBReader(valueOf: payload)
        let value = try decode(type, &reader)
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
        guard isReadable(version: version),
            checksum == CRC64(of: UnsafeRawBufferPointer(rebasing: payload[..<(body + 2)])).value
        else { throw .versionOrChecksum }
        return version
    }

    /// Checks version and checksum, and that this store keeps the type.
    package static func validatedType(
        of payload: UnsafeRawBufferPointer
    ) throws(ValuePayloadError) -> RDBType {
        let version = try validatedVersion(of: payload)
        guard payload.count > trailerByteCount else { throw .badFormat }
        guard let type = RDBType(payload[0], version: version) else {
            guard let known = UnreadableType(payload[0], version: version) else { throw .badFormat }
            throw .unreadableType(known)
        }
        guard !type.kind.isStored else { return type }
        if let name = moduleTypeName(in: payload) { throw .moduleType(name) }
        throw .unsupportedType(type.kind)
    }

    /// Nil unless the payload holds a value of a module.
    static func moduleTypeName(in payload: UnsafeRawBufferPointer) -> String? {
        guard payload.count > trailerByteCount, RDBType(rawValue: payload[0])?.kind == .module
        else { return nil }
        var reader = RDBReader(valueOf: payload)
        return (try? reader.length()).map(RDBType.name(ofModuleType:))
    }

    /// The same payload without what modules have attached; nil if they have attached nothing.
    static func removingMetadata(from payload: [UInt8]) -> [UInt8]? {
        guard payload.first == RDBOpcode.keyMetadata.rawValue, payload.count > trailerByteCount
        else { return nil }
        return payload.withUnsafeBytes { bytes in
            var reader = RDBReader(valueOf: bytes)
            var walk = RDBWalk(RDBPart.keyMetadata)
            guard (try? walk.advance(&reader)) == true, let code = try? reader.byte(),
                let type = RDBType(code, version: reader.version),
                let value = try? reader.take(reader.remaining)
            else { return nil }
            return Self.payload(of: type, value, version: reader.version)
        }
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
        var reader = RDBReader(valueOf: payload)
        var byteCount = 0
        guard let type = RDBType(payload[0], version: reader.version) else { return 0 }
        // The strings before a fault are decompressed too.
        try? reader.skip(type.parts(version: reader.version), uncompressed: &byteCount)
        return byteCount
    }
}

extension RDBReader {
    /// Reads what lies between the type and the version of a payload, which must have both.
    package init(valueOf payload: UnsafeRawBufferPointer) {
        let end = payload.count - ValuePayload.trailerByteCount
        let version = payload.loadUnaligned(fromByteOffset: end, as: UInt16.self)
        self.init(
            UnsafeRawBufferPointer(rebasing: payload[1..<end]),
            version: UInt16(littleEndian: version))
    }
}
