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

import EmberCluster
import Keyspace

/// Reads an RDB file that arrives in pieces. Only values that are stored here are kept until they
/// are complete.
package struct RDBStream: Sendable {
    package enum Item: Hashable, Sendable {
        /// A key of database 0.
        case key(ImportedKey)
        case leftOut(LeftOut)
        /// The source of a function library.
        case library([UInt8])
        /// The number of keys in database 0, which comes before them.
        case keyCount(Int)
        case end
    }

    private enum Step: Sendable {
        case header
        case record
        /// A value that is stored here.
        case value(RDBType, name: [UInt8], RDBWalk, scanned: Int)
        /// Something that is not needed.
        case skipped(RDBWalk)
        case checksum
        case end
    }

    private var step = Step.header
    private var version: UInt16 = 0
    private var database = 0
    private var expiry: Int64 = 0
    private var checksum = CRC64()
    /// Bytes of the file that were read.
    package private(set) var offset = 0

    /// No server holds more keys. Sums of such counts cannot overflow.
    static let keyCountLimit = 1 << 40

    package init() {}

    /// Returns the next item, or nil when more bytes are needed.
    package mutating func next(from input: inout InputBytes) throws(ImportError) -> Item? {
        while true {
            let (item, count) = try input.read { (bytes) throws(ImportError) in
                var cursor = RDBCursor(bytes, offset: offset)
                let item = try take(&cursor)
                if case .checksum = step {
                } else {
                    checksum.update(with: cursor[0..<cursor.position])
                }
                return (item, cursor.position)
            }
            input.remove(count)
            offset += count
            switch item {
            case .item(let item): return item
            case .nothing: continue
            case .incomplete: return nil
            }
        }
    }

    private enum Result {
        case item(Item)
        /// A record without meaning for the import.
        case nothing
        case incomplete
    }

    /// A step that is incomplete leaves the cursor where the same step can go on.
    private mutating func take(_ cursor: inout RDBCursor) throws(ImportError) -> Result {
        switch step {
        case .header: return try takeHeader(&cursor)
        case .record: return try takeRecord(&cursor)
        case .value(let type, let name, var walk, let scanned):
            return try takeValue(type, name, &walk, scanned, &cursor)
        case .skipped(var walk):
            let isComplete = try walk.advance(&cursor)
            step = isComplete ? .record : .skipped(walk)
            return isComplete ? .nothing : .incomplete
        case .checksum: return try takeChecksum(&cursor)
        case .end: return .incomplete
        }
    }

    // MARK: Beginning and end

    private mutating func takeHeader(_ cursor: inout RDBCursor) throws(ImportError) -> Result {
        let start = cursor
        var text: [UInt8] = []
        while text.count < 9 {
            guard let byte = cursor.byte() else {
                cursor = start
                return .incomplete
            }
            text.append(byte)
        }
        let word = text.prefix { $0 > UInt8(ascii: "9") }
        let isKnown = word.elementsEqual("REDIS".utf8) || word.elementsEqual("VALKEY".utf8)
        guard isKnown, let version = UInt16(String(decoding: text[word.count...], as: UTF8.self))
        else { throw .notRDB }
        guard ValuePayload.readableVersions.contains(where: { $0.contains(version) })
        else { throw .unknownVersion(version) }
        self.version = version
        step = .record
        return .nothing
    }

    private mutating func takeChecksum(_ cursor: inout RDBCursor) throws(ImportError) -> Result {
        if version >= 5 {
            guard let written = cursor.number(UInt64.self) else { return .incomplete }
            guard written == 0 || UInt64(littleEndian: written) == checksum.value else {
                throw .wrongChecksum
            }
        }
        step = .end
        return .item(.end)
    }

    // MARK: Records

    private mutating func takeRecord(_ cursor: inout RDBCursor) throws(ImportError) -> Result {
        let start = cursor
        guard let code = cursor.byte() else { return .incomplete }
        let result: Result?
        switch code {
        case 0xFF:
            step = .checksum
            // The checksum covers this byte, and not its own.
            checksum.update(with: cursor[0..<cursor.position])
            result = .nothing
        case 0xFE: result = try takeDatabase(&cursor)
        case 0xFB: result = try takeKeyCount(&cursor)
        case 0xFC:
            result = cursor.number(Int64.self).map {
                expiry = Self.expiry(at: Int64(littleEndian: $0))
                return .nothing
            }
        case 0xFD:
            result = cursor.number(Int32.self).map {
                expiry = Self.expiry(at: Int64(Int32(littleEndian: $0)) * 1_000)
                return .nothing
            }
        case 0xFA: result = skip([.string, .string])
        case 0xF9: result = skip([.bytes(1)])
        case 0xF8: result = skip([.length])
        case 0xF7: result = skip([.length, .moduleParts], leavingOut: LeftOut(.moduleData))
        case FunctionPayload.opcode: result = try takeLibrary(&cursor)
        case 0xF4: result = skip([.length, .length, .length])
        case 0xF3 where version >= RDBType.firstValkeyVersion:
            result = skip([.string, .each([.length, .length])])
        case 0xF3: result = skip(RDBPart.keyMetadata, leavingOut: LeftOut(.moduleData))
        default: result = try takeKey(code, &cursor)
        }
        if result == nil { cursor = start }
        return result ?? .incomplete
    }

    /// Servers read -1 as no expiry, and any other time up to 0 as past.
    private static func expiry(at time: Int64) -> Int64 { time == -1 ? 0 : max(1, time) }

    private mutating func skip(_ parts: [RDBPart], leavingOut thing: LeftOut? = nil) -> Result {
        step = .skipped(RDBWalk(parts))
        return thing.map { .item(.leftOut($0)) } ?? .nothing
    }

    private mutating func takeDatabase(_ cursor: inout RDBCursor) throws(ImportError) -> Result? {
        guard let number = try cursor.length() else { return nil }
        database = Int(clamping: number)
        return .nothing
    }

    private mutating func takeKeyCount(_ cursor: inout RDBCursor) throws(ImportError) -> Result? {
        guard let count = try cursor.length(), try cursor.length() != nil else { return nil }
        // The count is only a hint, so servers load a file with a wrong one.
        return database == 0 && count <= Self.keyCountLimit
            ? .item(.keyCount(Int(count))) : .nothing
    }

    private func takeLibrary(_ cursor: inout RDBCursor) throws(ImportError) -> Result? {
        guard let range = try cursor.string() else { return nil }
        do throws(FunctionPayload.Fault) {
            return .item(.library(try FunctionPayload.source(in: cursor[range])))
        } catch {
            guard error == .tooLarge else { throw cursor.damage }
            return .item(.leftOut(LeftOut(.functions(error.rawValue))))
        }
    }

    // MARK: Keys

    private mutating func takeKey(
        _ code: UInt8, _ cursor: inout RDBCursor
    ) throws(ImportError) -> Result? {
        guard let type = RDBType(code, version: version), type != .module else {
            // Only the writer knows where such a record ends.
            throw .unknownRecord(code, offset: offset)
        }
        guard let range = try cursor.string() else { return nil }
        let name = try decode(cursor[range], cursor)
        var leftOut: LeftOut.Kind? = type.valueType.isStored ? nil : .type(type.valueType)
        if type == .module2 {
            var ahead = cursor
            guard let id = try ahead.length() else { return nil }
            leftOut = .otherType(RDBType.name(ofModuleType: id))
        }
        if database != 0 { leftOut = .database(database) }
        guard let leftOut else {
            if type == .string, let value = try cursor.string() {
                return .item(.key(finishKey(type, name, cursor[value])))
            }
            step = .value(type, name: name, RDBWalk(type.parts(version: version)), scanned: 0)
            return .nothing
        }
        expiry = 0
        return skip(
            type.parts(version: version), leavingOut: LeftOut(leftOut, example: name))
    }

    private func decode(
        _ string: UnsafeRawBufferPointer, _ cursor: RDBCursor
    ) throws(ImportError) -> [UInt8] {
        // The usual short string needs no reader.
        if let head = string.first, head < 0x40 { return Array(string.dropFirst()) }
        do throws(ValuePayloadError) { return try RDBString.decode(string) } catch {
            throw cursor.damage
        }
    }

    /// - Parameter scanned: So many bytes of the value were scanned before.
    private mutating func takeValue(
        _ type: RDBType, _ name: [UInt8], _ walk: inout RDBWalk, _ scanned: Int,
        _ cursor: inout RDBCursor
    ) throws(ImportError) -> Result {
        let start = cursor
        // The limit of a string holds, however its head has arrived.
        if type == .string, scanned == 0 {
            _ = try cursor.string()
            cursor = start
        }
        _ = cursor.skip(upTo: UInt64(scanned))
        guard try walk.advance(&cursor) else {
            step = .value(type, name: name, walk, scanned: cursor.position)
            cursor = start
            return .incomplete
        }
        step = .record
        return .item(.key(finishKey(type, name, cursor[0..<cursor.position])))
    }

    private mutating func finishKey(
        _ type: RDBType, _ name: [UInt8], _ value: UnsafeRawBufferPointer
    ) -> ImportedKey {
        defer { expiry = 0 }
        let payload = ValuePayload.payload(of: type, value, version: version)
        return ImportedKey(name, payload: payload, expiry: expiry)
    }
}
