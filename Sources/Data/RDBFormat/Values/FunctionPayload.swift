// The payload of `FUNCTION DUMP` and `FUNCTION RESTORE`. An RDB file has the same records.
//
//     F5 source           once for each library
//     version, checksum   as in `ValuePayload.swift`

import EmberCluster

/// Writes and reads the sources of function libraries in the format of Redis.
package enum FunctionPayload {
    /// The reason why a payload is refused. The first three texts are those of Redis.
    package enum Fault: String, Error, Sendable {
        case versionOrChecksum = "DUMP payload version or checksum are wrong"
        case notFunction = "given type is not a function"
        case damaged = "Failed loading library payload"
        case tooLarge = """
            the function libraries in the payload exceed the limit of 1024 libraries or 4 MiB in \
            total
            """
    }

    /// The payload with these libraries.
    package static func dump(_ sources: [[UInt8]]) -> [UInt8] {
        var bytes = records(of: sources)
        ValuePayload.seal(&bytes, ValuePayload.version)
        return bytes
    }

    static func records(of sources: [[UInt8]]) -> [UInt8] {
        var bytes: [UInt8] = []
        for source in sources {
            bytes.append(RDBOpcode.function.rawValue)
            source.withUnsafeBytes { RDBString.append($0, to: &bytes) }
        }
        return bytes
    }

    /// It decompresses no more than the log takes.
    package static func sources(in payload: UnsafeRawBufferPointer) throws(Fault) -> [[UInt8]] {
        guard (try? ValuePayload.validatedVersion(of: payload)) != nil else {
            throw .versionOrChecksum
        }
        var reader = RDBReader(.init(rebasing: payload.dropLast(ValuePayload.trailerByteCount)))
        var sources: [[UInt8]] = []
        var room = FunctionTable.byteLimit
        while let code = try? reader.byte() {
            guard code == RDBOpcode.function.rawValue else { throw .notFunction }
            guard sources.count < FunctionTable.libraryLimit else { throw .tooLarge }
            let source = try source(from: &reader, byteLimit: room)
            room -= source.count
            sources.append(source)
        }
        return sources
    }

    /// - Parameter encoded: The string of one record.
    static func source(in encoded: UnsafeRawBufferPointer) throws(Fault) -> [UInt8] {
        var reader = RDBReader(encoded)
        return try source(from: &reader, byteLimit: FunctionTable.byteLimit)
    }

    private static func source(
        from reader: inout RDBReader, byteLimit: Int
    ) throws(Fault) -> [UInt8] {
        guard let string = try? reader.encodedString() else { throw .damaged }
        switch string {
        case .bytes(let bytes) where bytes.count > byteLimit: throw .tooLarge
        case .compressed(_, let count) where count > byteLimit: throw .tooLarge
        default:
            guard let source = try? string.array() else { throw .damaged }
            return source
        }
    }
}
