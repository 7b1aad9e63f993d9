// A file in the format of Redis' snapshots (RDB). Every server since Redis 7.0 loads version 10.
// Only Redis 7.4 and later know the type of a hash with expiring fields.
//
//     "REDIS0010"
//     FA name value            a fact about the writer; there may be any number of them
//     FE 00                    the keys of database 0 follow
//     F5 source                once for each function library
//     [FC time] type key value once for each key; the time is its expiry in Unix milliseconds
//     FE number                in the keyspace `databases`, before the keys of each database
//     FF checksum              CRC-64 of everything before it
//
// Numbers are little-endian. Names, keys and strings are written as `RDBString` does it.

package import EmberCluster

/// Composes an RDB file, piece by piece.
package struct RDBFile: Sendable {
    /// The position in the file of the next piece. It goes back when a slot is taken back.
    package private(set) var offset = 0
    /// The bytes that were composed since the last ``take()``.
    private var bytes: [UInt8] = []
    /// Of the whole file so far.
    private var checksum = CRC64()

    /// Begins the file.
    ///
    /// - Parameters:
    ///   - now: Unix seconds.
    ///   - libraries: The sources of the function libraries.
    package init(now: Int64, libraries: [[UInt8]] = []) {
        append(Self.header(now: now) + FunctionPayload.records(of: libraries))
    }

    /// Size of the piece that ``take()`` would return now.
    package var pendingByteCount: Int { bytes.count }

    /// Returns the next piece of the file.
    package mutating func take() -> [UInt8] {
        offset += bytes.count
        return exchange(&bytes, with: [])
    }

    /// Returns the last piece of the file.
    package mutating func finish() -> [UInt8] {
        bytes += Self.trailer(completing: &checksum)
        return take()
    }

    /// Appends records, or a part of one.
    package mutating func append(_ piece: [UInt8]) {
        bytes += piece
        checksum.update(with: piece)
    }

    /// Appends the record of a key that ``RDBStream`` has read from a file of this version.
    package mutating func append(_ key: ImportedKey) {
        guard let payload = key.payload, let type = payload.first.flatMap(RDBType.init) else {
            preconditionFailure("a key without a value")
        }
        var record: [UInt8] = []
        Self.appendHead(type, expiry: key.expiry == 0 ? nil : key.expiry, to: &record)
        key.name.withUnsafeBytes { RDBString.append($0, to: &record) }
        record += payload.dropFirst().dropLast(ValuePayload.trailerByteCount)
        append(record)
    }

    /// The present end of the file, for ``rewind(to:)``.
    package var end: (offset: Int, checksum: CRC64) { (offset + bytes.count, checksum) }

    /// Takes back everything behind an earlier ``end``.
    package mutating func rewind(to end: (offset: Int, checksum: CRC64)) {
        offset = min(offset, end.offset)
        bytes.removeLast(bytes.count - (end.offset - offset))
        checksum = end.checksum
    }
}

// MARK: The parts of a file

extension RDBFile {
    /// Everything before the first key.
    ///
    /// - Parameter now: Unix seconds. Nil leaves the facts about the writer out.
    package static func header(now: Int64?) -> [UInt8] {
        let version = String(ValuePayload.version)
        var bytes = Array("REDIS".utf8)
        bytes += repeatElement(UInt8(ascii: "0"), count: 4 - version.count)
        bytes += version.utf8
        if let now {
            bytes += field("redis-bits", Array("64".utf8))
            bytes += field("ctime", Array("\(now)".utf8))
        }
        return bytes + [RDBOpcode.database.rawValue, 0]
    }

    /// Whether a file that begins with these bytes comes from ``init(now:libraries:)``. Other
    /// servers name their version first.
    package static func hasOwnHeader(_ bytes: [UInt8]) -> Bool {
        bytes.starts(with: header(now: nil).dropLast(2) + field("redis-bits", Array("64".utf8)))
    }

    /// `SELECTDB`: the keys of this database follow.
    package static func selection(of database: Database) -> [UInt8] {
        var bytes = [RDBOpcode.database.rawValue]
        RDBString.appendLength(database.index, to: &bytes)
        return bytes
    }

    /// An auxiliary field. It may stand between any two keys, and servers skip unknown ones.
    package static func field(_ name: String, _ value: [UInt8]) -> [UInt8] {
        var bytes = [RDBOpcode.auxiliaryField.rawValue]
        for string in [Array(name.utf8), value] {
            string.withUnsafeBytes { RDBString.append($0, to: &bytes) }
        }
        return bytes
    }

    /// Everything behind the last key.
    ///
    /// - Parameter checksum: Of the bytes so far. It becomes the checksum of the file.
    package static func trailer(completing checksum: inout CRC64) -> [UInt8] {
        let end = [RDBOpcode.end.rawValue]
        checksum.update(with: end)
        return withUnsafeBytes(of: checksum.value.littleEndian) { end + $0 }
    }

    /// More bytes behind the end of a file are never padding.
    package static let paddingByteLimit = 42

    /// Whether the bytes behind the end of a file are only line ends, or the mark of 40 digits that
    /// ends a snapshot on the wire. `redis-cli --rdb -` leaves that mark in place.
    package static func isPadding(_ bytes: some Collection<UInt8>) -> Bool {
        guard bytes.count <= paddingByteLimit else { return false }
        let rest = bytes.filter { $0 > UInt8(ascii: " ") }
        return rest.isEmpty
            || rest.count == 40 && rest.allSatisfy { Character(Unicode.Scalar($0)).isHexDigit }
    }

    /// Appends what stands before a key.
    package static func appendHead(_ type: RDBType, expiry: Int64?, to bytes: inout [UInt8]) {
        if let expiry {
            bytes.append(RDBOpcode.expiryInMilliseconds.rawValue)
            bytes.append(littleEndian: expiry)
        }
        bytes.append(type.rawValue)
    }
}
