// An RDB file, as servers write it to a disk and send it to replicas:
//
//     "REDIS0011"               or "VALKEY080"; the digits are the version
//     FA name value             a fact about the writer
//     FE number                 the keys of this database follow
//     FB keys, expiring keys    how many
//     [FC time] type key value  once for each key
//     FF checksum               CRC-64 of everything before it; 0 if the writer makes none
//
// Versions 5 and later end with a checksum.

package import EmberCluster

/// Why an RDB file cannot be read. The description is written for the operator.
package enum RDBError: Error, Hashable, Sendable, CustomStringConvertible {
    /// The bytes are no RDB file.
    case notRDB
    /// A later server has written the file.
    case unknownVersion(UInt16)
    /// The file is damaged at this offset.
    case damaged(offset: Int)
    /// The file has a kind of record that this release cannot read or skip.
    case unknownRecord(UInt8, offset: Int)
    /// The file has a value of this type, whose end cannot be found.
    case unreadableType(UnreadableType)
    /// The string at this offset is longer than this cluster stores.
    case tooLarge(offset: Int)
    case wrongChecksum

    package var description: String {
        switch self {
        case .notRDB: "the source is not an RDB file"
        case .unknownVersion(let version):
            """
            the source uses RDB version \(version), but this release supports only versions 1 to \
            15, 80 and 81
            """
        case .damaged(let offset): "the RDB file is damaged at byte \(offset)"
        case .unknownRecord(let code, let offset):
            """
            the RDB file contains a record of unknown type \(code) at byte \(offset); load the \
            file into the server that wrote it, remove the data of modules and other extensions, \
            and save it again
            """
        case .unreadableType(let type):
            """
            the RDB file contains keys of type \(type.name), which this release can neither read \
            nor skip; \(type.advice)
            """
        case .tooLarge(let offset):
            "the RDB file contains a string larger than 512 MiB at byte \(offset)"
        case .wrongChecksum: "the checksum of the RDB file is wrong"
        }
    }
}

/// Reads an RDB file that arrives in pieces. Only values that are stored here are kept until they
/// are complete.
package struct RDBStream: Sendable {
    package enum Item: Hashable, Sendable {
        /// A key of a database that is stored.
        case key(ImportedKey)
        case leftOut(LeftOut)
        /// The source of a function library.
        case library([UInt8])
        /// The number of keys in such a database, which comes before them.
        case keyCount(Int)
        case end
    }

    private enum Step: Sendable {
        case header
        case record
        /// A value that is stored here.
        case value(RDBType, name: [UInt8], RDBWalk, scanned: Int)
        /// A collection that is handed on in chunks.
        case chunks(ValueSplitter, name: [UInt8])
        /// Something that is not needed.
        case skipped(RDBWalk)
        case checksum
        case end
    }

    private let databaseCount: Int?
    private var step = Step.header
    private var version: UInt16 = 0
    private var database = 0
    private var expiry: Int64 = 0
    private var checksum = CRC64()
    /// Bytes of the file that were read.
    package private(set) var offset = 0
    /// Whether a record so far shows that a node of a cluster has written the file. Redis shows
    /// that since 7.4, and Valkey since 8.0.
    package private(set) var isOfClusterNode = false
    /// A collection that is not complete after so many bytes comes in chunks, except a stream.
    package var wholeByteLimit = Int.max

    /// No server holds more keys. Sums of such counts cannot overflow.
    package static let keyCountLimit = 1 << 40

    /// - Parameter databaseCount: Nil for the keyspace `slots`, which takes database 0 only.
    ///   Otherwise each key names its database, and those beyond the count are left out.
    package init(databaseCount: Int? = nil) { self.databaseCount = databaseCount }

    /// A reader of the files that a cluster of this keyspace writes.
    package init(of keyspace: KeyspaceKind) {
        self.init(databaseCount: keyspace == .databases ? HashSlot.count : nil)
    }

    /// Returns the next item, or nil when more bytes are needed.
    package mutating func next(from input: inout InputBytes) throws(RDBError) -> Item? {
        while true {
            let (result, count) = try input.read { bytes throws(RDBError) in try take(bytes) }
            if case .refused(let error) = result { throw error }
            input.remove(count)
            offset += count
            if case .item(let item) = result { return item }
            if case .incomplete = result { return nil }
        }
    }

    private enum Result {
        case item(Item)
        /// A record without meaning for the import.
        case nothing
        case incomplete
        case refused(RDBError)
    }

    /// Takes one step, and returns how many bytes it has used.
    private mutating func take(_ bytes: UnsafeRawBufferPointer) throws(RDBError) -> (Result, Int) {
        var reader = RDBReader(bytes)
        do throws(ValuePayloadError) {
            let result = try take(&reader)
            checksum.update(with: reader.consumed)
            return (result, reader.position)
        } catch {
            switch reader.fault {
            case .cutShort: return (.incomplete, 0)
            case .malformed: throw .damaged(offset: offset + reader.position)
            case .tooLong: throw .tooLarge(offset: offset + reader.position)
            }
        }
    }

    /// A step changes nothing before its last read, so it can be repeated when more has arrived.
    private mutating func take(_ reader: inout RDBReader) throws(ValuePayloadError) -> Result {
        switch step {
        case .header: return takeHeader(try reader.take(9))
        case .record: return try takeRecord(&reader)
        case .value(let type, let name, var walk, let scanned):
            return try takeValue(type, name, &walk, scanned, &reader)
        case .chunks(var splitter, let name): return try takeChunk(&splitter, name, &reader)
        case .skipped(var walk):
            let isComplete = try walk.advance(&reader)
            step = isComplete ? .record : .skipped(walk)
            return isComplete ? .nothing : .incomplete
        case .checksum:
            let written = version >= 5 ? try reader.littleEndian(UInt64.self) : 0
            guard written == 0 || written == checksum.value else { return .refused(.wrongChecksum) }
            step = .end
            return .item(.end)
        case .end: return .incomplete
        }
    }

    private mutating func takeHeader(_ text: UnsafeRawBufferPointer) -> Result {
        let word = text.prefix { $0 > UInt8(ascii: "9") }
        let isKnown = word.elementsEqual("REDIS".utf8) || word.elementsEqual("VALKEY".utf8)
        guard isKnown, let version = UInt16(String(decoding: text[word.count...], as: UTF8.self))
        else { return .refused(.notRDB) }
        guard ValuePayload.isReadable(version: version) else {
            return .refused(.unknownVersion(version))
        }
        self.version = version
        step = .record
        return .nothing
    }

    // MARK: Records

    private mutating func takeRecord(_ reader: inout RDBReader) throws(ValuePayloadError) -> Result
    {
        let code = try reader.byte()
        switch RDBOpcode(rawValue: code) {
        case nil: return try takeKey(code, &reader)
        case .end: step = .checksum
        case .database: database = Int(clamping: try reader.length())
        case .keyCounts:
            let count = try reader.length()
            _ = try reader.length()
            // The count is only a hint, so servers load a file with a wrong one.
            if storesDatabase, count <= Self.keyCountLimit { return .item(.keyCount(Int(count))) }
        case .expiryInMilliseconds: expiry = Self.expiry(at: try reader.time())
        case .expiryInSeconds: expiry = Self.expiry(at: try reader.integer(byteCount: 4) * 1_000)
        case .auxiliaryField: return try takeField(&reader)
        case .frequency: return skip([.bytes(1)])
        case .idleTime, .enterpriseIdleTime, .enterpriseSlot: return skip([.length])
        case .moduleData: return skip([.length, .moduleParts], leavingOut: LeftOut(.moduleData))
        case .function: return try takeLibrary(reader.rawString())
        case .slotInfo:
            isOfClusterNode = true
            return skip([.length, .length, .length])
        case .keyMetadata where version >= RDBType.firstValkeyVersion:
            return skip([.string, .each([.length, .length])], leavingOut: LeftOut(.slotImport))
        case .keyMetadata: return skip(RDBPart.keyMetadata, leavingOut: LeftOut(.moduleData))
        }
        return .nothing
    }

    /// Most auxiliary fields are statistics, replication state or cached scripts. Like the servers,
    /// this skips every field that it does not know.
    private mutating func takeField(_ reader: inout RDBReader) throws(ValuePayloadError) -> Result {
        var nameReader = RDBReader(try reader.rawString())
        switch String(decoding: try nameReader.string(), as: UTF8.self) {
        case "aof-base", "aof-preamble":
            var valueReader = RDBReader(try reader.rawString())
            let isBase = try valueReader.string() != Array("0".utf8)
            return isBase ? .item(.leftOut(LeftOut(.laterWrites))) : .nothing
        case "keydb-subexpire-key": return skip([.string], leavingOut: LeftOut(.memberExpiry))
        case "search-index": return skip([.string], leavingOut: LeftOut(.searchIndexes))
        case "slot-info": isOfClusterNode = true
        default: break
        }
        return skip([.string])
    }

    /// Servers read -1 as no expiry, and any other time up to 0 as past.
    private static func expiry(at time: Int64) -> Int64 { time == -1 ? 0 : max(1, time) }

    private mutating func skip(_ parts: [RDBPart], leavingOut thing: LeftOut? = nil) -> Result {
        step = .skipped(RDBWalk(parts))
        return thing.map { .item(.leftOut($0)) } ?? .nothing
    }

    private func takeLibrary(_ raw: UnsafeRawBufferPointer) throws(ValuePayloadError) -> Result {
        do throws(FunctionPayload.Fault) {
            return .item(.library(try FunctionPayload.source(in: raw)))
        } catch {
            guard error == .tooLarge else { throw .badFormat }
            return .item(.leftOut(LeftOut(.functions(error.rawValue))))
        }
    }

    // MARK: Keys

    private mutating func takeKey(
        _ code: UInt8, _ reader: inout RDBReader
    ) throws(ValuePayloadError) -> Result {
        guard let type = RDBType(code, version: version), type != .module else {
            // Only the writer knows where such a record ends.
            let known = UnreadableType(code, version: version).map(RDBError.unreadableType)
            return .refused(known ?? .unknownRecord(code, offset: offset))
        }
        var nameReader = RDBReader(try reader.rawString())
        let name = try nameReader.string()
        var leftOut: LeftOut.Kind? = type.kind.isStored ? nil : .type(type.kind)
        if type == .module2 {
            let start = reader.position
            leftOut = .otherType(RDBType.name(ofModuleType: try reader.length()))
            reader.rewind(to: start)
        }
        if !storesDatabase { leftOut = .database(database) }
        if let leftOut {
            expiry = 0
            return skip(type.parts(version: version), leavingOut: LeftOut(leftOut, example: name))
        }
        if type == .string {
            let value = try reader.ifArrived { reader throws(ValuePayloadError) in
                try reader.rawString()
            }
            if let value { return finishKey(type, name, value) }
        }
        step = .value(type, name: name, RDBWalk(type.parts(version: version)), scanned: 0)
        return .nothing
    }

    /// - Parameter scanned: So many bytes of the value were scanned before.
    private mutating func takeValue(
        _ type: RDBType, _ name: [UInt8], _ walk: inout RDBWalk, _ scanned: Int,
        _ reader: inout RDBReader
    ) throws(ValuePayloadError) -> Result {
        // A walk does not know the limit of a string.
        if type == .string { return finishKey(type, name, try reader.rawString()) }
        _ = try reader.take(scanned)
        if try walk.advance(&reader) { return finishKey(type, name, reader.consumed) }
        let scanned = reader.position
        reader.rewind(to: 0)
        if scanned > wholeByteLimit,
            let splitter = try ValueSplitter(type, version: version, &reader)
        {
            step = .chunks(splitter, name: name)
            return .nothing
        }
        step = .value(type, name: name, walk, scanned: scanned)
        return .incomplete
    }

    private mutating func takeChunk(
        _ splitter: inout ValueSplitter, _ name: [UInt8], _ reader: inout RDBReader
    ) throws(ValuePayloadError) -> Result {
        guard let (value, chunk) = try splitter.next(&reader) else { return .incomplete }
        var key = value.withUnsafeBytes { makeKey(splitter.type, name, $0) }
        key.chunk = chunk
        step = chunk.isLast ? .record : .chunks(splitter, name: name)
        if chunk.isLast { expiry = 0 }
        return .item(.key(key))
    }

    private mutating func finishKey(
        _ type: RDBType, _ name: [UInt8], _ value: UnsafeRawBufferPointer
    ) -> Result {
        defer { expiry = 0 }
        step = .record
        return .item(.key(makeKey(type, name, value)))
    }

    private func makeKey(
        _ type: RDBType, _ name: [UInt8], _ value: UnsafeRawBufferPointer
    ) -> ImportedKey {
        let payload = ValuePayload.payload(of: type, value, version: version)
        let own = databaseCount == nil ? nil : Database(database)
        return ImportedKey(name, in: own, payload: payload, expiry: expiry)
    }

    private var storesDatabase: Bool { database < databaseCount ?? 1 }
}
