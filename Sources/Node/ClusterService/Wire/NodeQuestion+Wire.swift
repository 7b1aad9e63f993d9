// A question is one byte for its kind, and then its values. A node refuses a kind that it does not
// know, and skips fields at the very end.
//
//   0 usage, 1 memory, 2 boot
//   3 hot keys       varint window in milliseconds, optional database, bool by bytes
//   4 keys           filter, cursor, budget
//   5 stream end     shard
//   6 import status  job
//   7 archive        ArchiveQuestion
//   8 usage history
//  20 latency
//  21 clients        ClientQuery
//  22 close clients  ClientFilter
//  23 slow commands  SlowCommandQuery
//  24 revoked       the entry of an AccessChange
//  25 logins        user, list of password hashes
//  30 recovery       RecoveryStep

import ArchiveReplay
import ClusterEngine
import EmberCluster
import Keyspace
package import WireCodec

extension NodeQuestion: WireCodable {
    package func encode(into writer: inout WireWriter) {
        switch self {
        case .usage: writer.uint8(0)
        case .latency: writer.uint8(20)
        case .memory: writer.uint8(1)
        case .boot: writer.uint8(2)
        case .hotKeys(let window, let database, let order):
            writer.kind(3, varint: UInt64(window.wholeMilliseconds))
            writer.optional(database?.slot)
            writer.bool(order == .bytes)
        case .slowCommands(let query): writer.kind(23, query)
        case .keys(let filter, let cursor, let budget):
            writer.kind(4, filter)
            writer.value(cursor)
            writer.value(budget)
        case .clients(let query): writer.kind(21, query)
        case .closeClients(let filter): writer.kind(22, filter)
        case .revokedClients(let change): writer.kind(24, ClusterCommand.changeAccess(change))
        case .passwordLogins(let user, let passwords):
            writer.uint8(25)
            writer.text(user)
            writer.list(passwords)
        case .streamEnd(let shard): writer.kind(5, shard)
        case .importStatus(let job): writer.kind(6, job)
        case .archive(let question): writer.kind(7, question)
        case .usageHistory: writer.uint8(8)
        case .exportSurvey(let job, let countsKeys):
            writer.kind(31, job)
            writer.bool(countsKeys)
        case .dataOrigin: writer.uint8(32)
        case .recovery(let step): writer.kind(30, step)
        }
    }

    package init(from reader: inout WireReader) throws(WireError) {
        switch try reader.uint8("question") {
        case 0: self = .usage
        case 20: self = .latency
        case 1: self = .memory
        case 2: self = .boot
        case 30: self = .recovery(try reader.value())
        case 3:
            let window = Duration.milliseconds(try reader.number("window", limit: Int(Int32.max)))
            guard KeyRates.windowRange.contains(window) else {
                throw reader.error(
                    "window", .malformed("the hot key sampling duration is out of range"))
            }
            self = .hotKeys(
                window: window, database: try reader.optionalDatabase(),
                order: try reader.bool("is by bytes") ? .bytes : .requests)
        case 23: self = .slowCommands(try reader.value())
        case 4: self = .keys(try reader.value(), from: try reader.value(), try reader.value())
        case 5: self = .streamEnd(try reader.value())
        case 6: self = .importStatus(try reader.value())
        case 7: self = .archive(try reader.value())
        case 8: self = .usageHistory
        case 31:
            self = .exportSurvey(try reader.value(), countsKeys: try reader.bool("counts keys"))
        case 32: self = .dataOrigin
        case 21: self = .clients(try reader.value())
        case 22: self = .closeClients(try reader.value())
        case 24:
            guard case .changeAccess(let change) = try reader.value(as: ClusterCommand.self) else {
                throw reader.error("entry", .malformed("not a change of users or tokens"))
            }
            self = .revokedClients(change)
        case 25:
            self = .passwordLogins(
                user: try reader.text("user", limit: User.nameByteLimit),
                try reader.list("passwords", limit: User.passwordLimit))
        case let kind: throw reader.error("question", .unknownKind(UInt64(kind)))
        }
    }
}

extension KeyFilter: WireCodable {
    package func encode(into writer: inout WireWriter) {
        writer.bool(pattern != nil)
        if let pattern { writer.counted(pattern) }
        writer.bool(type != nil)
        if let type { writer.uint8(type.rawValue) }
        writer.optional(database?.slot)
    }

    package init(from reader: inout WireReader) throws(WireError) {
        var pattern: [UInt8]?
        if try reader.bool("has pattern") {
            pattern = try reader.counted("pattern", limit: KeyPage.patternByteLimit)
        }
        var type: ValueType?
        if try reader.bool("has type") { type = try reader.choice("type") as ValueType }
        self.init(pattern: pattern, type: type, in: try reader.optionalDatabase())
    }
}

extension ScanCursor: WireCodable {
    package func encode(into writer: inout WireWriter) {
        writer.value(slot)
        writer.varint(opening)
        writer.uint64(fingerprint)
        writer.uint32(position)
    }

    package init(from reader: inout WireReader) throws(WireError) {
        self.init(
            try reader.value(as: HashSlot.self), opening: try reader.varint("opening"),
            fingerprint: try reader.uint64("fingerprint"), position: try reader.uint32("position"))
    }
}

extension KeyScan.Budget: WireCodable {
    package func encode(into writer: inout WireWriter) {
        writer.amount(visits, limit: KeyPage.visitLimit)
        writer.amount(keys, limit: KeyPage.keyLimit)
        writer.amount(bytes, limit: KeyPage.byteLimit)
        writer.amount(steps, limit: .max)
    }

    package init(from reader: inout WireReader) throws(WireError) {
        self.init(
            visits: try reader.number("visits", limit: KeyPage.visitLimit),
            keys: try reader.number("keys", limit: KeyPage.keyLimit),
            bytes: try reader.number("bytes", limit: KeyPage.byteLimit),
            steps: try reader.number("steps", limit: .max))
    }
}
