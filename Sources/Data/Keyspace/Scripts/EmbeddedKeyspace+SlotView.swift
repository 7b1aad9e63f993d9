// A script holds the partition of one slot, and must not wait for another one. So `KEYS`, `SCAN`,
// `DBSIZE` and `RANDOMKEY` see only its slot (see "Scripts" in DataPath/DESIGN.md). A database is
// such a view too.

import EmberCluster
import RESPCodec

extension EmbeddedKeyspace {
    /// Executes a command without keys as if the store had only this slot.
    func execute(_ call: KeyspaceCall, within slot: HashSlot, into reply: inout ReplyWriter) {
        let frame = call.arguments
        let name = CommandTable.standard[call.command].fullName
        if name.hasPrefix("cluster|"), parseDecimal(frame[2]) == Int64(slot.index) {
            return name == "cluster|countkeysinslot"
                ? countKeysInSlot(call, into: &reply) : getKeysInSlot(call, into: &reply)
        }
        withPartition(of: slot) { partition in
            switch name {
            case "dbsize": reply.integer(partition.keyCount(in: slot))
            case "keys": partition.writeKeys(of: slot, call, into: &reply)
            case "scan": partition.scan(slot, call, into: &reply)
            case "randomkey": partition.writeRandomKey(of: slot, now: call.time, into: &reply)
            default:
                reply.error("ERR Script attempted to access keys that do not hash to the same slot")
            }
        }
    }
}

extension StorePartition {
    func writeKeys(
        of slot: HashSlot, _ call: KeyspaceCall, into reply: inout ReplyWriter
    ) {
        let mark = reply.count
        var count = 0
        var matcher = GlobMatcher()
        contents.tables[layout.tableIndex(of: slot)].forEach { entry in
            guard matcher.matches(call.arguments[1], entry.key), !isExpired(entry, now: call.time)
            else { return }
            reply.bulk(entry.key)
            count += 1
        }
        matcher.finishArray(of: count, since: mark, into: &reply)
    }

    /// The cursors are those of the whole store, so a scan may begin before the script has a slot.
    /// A database has those of its table.
    func scan(_ slot: HashSlot, _ call: KeyspaceCall, into reply: inout ReplyWriter) {
        guard let cursor = ScanOptions.cursor(call.arguments[1], into: &reply),
            var options = reply.parse(try ScanOptions(call.arguments, over: nil))
        else { return }
        let mark = reply.count
        let tableIndex = layout.tableIndex(of: slot)
        let rank = index * layout.slotsPerPartition + tableIndex
        let format = cursorFormat(in: call.database)
        guard var position = format.resume(cursor, into: &reply) else { return }
        if call.database != nil { position.rank = rank }
        if position.rank < rank { position = ScanPosition(rank: rank, tableCursor: 0) }
        var budget = ScanBudget(keys: options.count)
        var count = 0
        while position.rank == rank, !budget.isSpent || !format.holds(position.tableCursor) {
            var seen = 0
            position.tableCursor = contents.tables[tableIndex].scan(from: position.tableCursor) {
                seen += 1
                guard !isExpired($0, now: call.time), options.allow($0) else { return }
                reply.bulk($0.key)
                count += 1
            }
            budget.spend(keys: seen)
            if position.tableCursor == 0 { position.rank += 1 }
        }
        let shownRank = call.database == nil ? rank : 0
        let next =
            position.rank == rank
            ? format.cursor(rank: shownRank, tableCursor: position.tableCursor) : 0
        options.finishReply(since: mark, cursor: next, count: count, into: &reply)
    }

    /// It gives up after a hundred expired keys.
    fileprivate mutating func writeRandomKey(
        of slot: HashSlot, now: Int64, into reply: inout ReplyWriter
    ) {
        let table = contents.tables[layout.tableIndex(of: slot)]
        for _ in 0..<100 where table.count > 0 {
            guard let entry = table.random(using: &generator), !isExpired(entry, now: now) else {
                continue
            }
            return reply.bulk(entry.key)
        }
        reply.null()
    }
}

extension GlobMatcher {
    /// Puts the header before the `count` strings that were written since `mark`. If the pattern
    /// was too costly, an error replaces them.
    func finishArray(of count: Int, since mark: Int, into reply: inout ReplyWriter) {
        guard !isExhausted else {
            reply.truncate(to: mark)
            return Self.refuse(into: &reply)
        }
        let end = reply.count
        reply.array(count)
        reply.bringForward(from: end, to: mark)
    }
}
