// The commands on lists that add, read or change items. The order of their checks is that of
// Redis 7.0.

import RESPCodec

extension PartitionView {
    /// `LPUSH`, `RPUSH`, and with `creates` false `LPUSHX`, `RPUSHX`
    mutating func lpush(
        _ call: KeyspaceCall, at end: ListEnd, creates: Bool = true, into reply: inout ReplyWriter
    ) {
        guard let lookup = find(call, 1, as: .list, into: &reply) else { return }
        guard creates || lookup.entry != nil else { return reply.integer(0) }
        var entry = lookup.entry ?? createList(call, 1, for: call.arguments[2])
        for position in 2..<call.arguments.count {
            push(call.arguments[position], at: end, ofList: &entry)
        }
        didChange(entry)
        notify(.list, end.pushEvent, entry.key)
        propagate(call)
        reply.integer(entry.itemCount)
    }

    /// Makes an empty list for the key at this position, with room for its first item.
    mutating func createList(
        _ call: KeyspaceCall, _ position: Int, for item: UnsafeRawBufferPointer
    ) -> Entry {
        let room = min(Pack.byteCount(of: item.count), 256)
        return create(.list, call.arguments[position], in: call.slot, room: room)
    }

    /// Reports the change of a list that has lost items, and removes it if it is empty.
    mutating func didShorten(list entry: Entry, by event: StaticString) {
        notify(.list, event, entry.key)
        didShrink(entry, isEmpty: entry.isObject ? entry.itemCount == 0 : entry.valueCount == 0)
    }

    // MARK: By index

    mutating func llen(_ call: KeyspaceCall, into reply: inout ReplyWriter) {
        guard let lookup = find(call, 1, as: .list, into: &reply) else { return }
        reply.integer(lookup.entry?.itemCount ?? 0)
    }

    mutating func lindex(_ call: KeyspaceCall, into reply: inout ReplyWriter) {
        guard let lookup = find(call, 1, as: .list, into: &reply) else { return }
        guard let entry = lookup.entry else { return reply.null() }
        guard let index = integerArgument(call.arguments[2], into: &reply) else { return }
        guard let range = itemRange(at: index, of: entry.itemCount) else { return reply.null() }
        writeItems(range, of: entry, into: &reply)
    }

    mutating func lrange(_ call: KeyspaceCall, into reply: inout ReplyWriter) {
        guard let start = integerArgument(call.arguments[2], into: &reply),
            let last = integerArgument(call.arguments[3], into: &reply),
            let lookup = find(call, 1, as: .list, into: &reply)
        else { return }
        guard let entry = lookup.entry else { return reply.array(0) }
        let range = itemRange(from: start, through: last, of: entry.itemCount)
        reply.array(range.count)
        writeItems(range, of: entry, into: &reply)
    }

    private func writeItems(_ range: Range<Int>, of entry: Entry, into reply: inout ReplyWriter) {
        entry.forEachItem(range, from: .head) { item in
            reply.bulk(item)
            return !reply.hasOverflowed
        }
    }

    mutating func lset(_ call: KeyspaceCall, into reply: inout ReplyWriter) {
        guard let lookup = find(call, 1, as: .list, into: &reply) else { return }
        guard var entry = lookup.entry else { return reply.error("ERR no such key") }
        guard let given = integerArgument(call.arguments[2], into: &reply) else { return }
        // Redis 8 and Valkey read only the low 32 bits, and an import must follow their writes.
        let index = Int64(Int32(truncatingIfNeeded: given))
        guard let range = itemRange(at: index, of: entry.itemCount) else {
            return reply.error("ERR index out of range")
        }
        replaceItems(range, with: call.arguments[3], ofList: &entry)
        didChange(entry)
        notify(.list, "lset", entry.key)
        reply.ok()
        propagate(call)
    }

    mutating func ltrim(_ call: KeyspaceCall, into reply: inout ReplyWriter) {
        guard let start = integerArgument(call.arguments[2], into: &reply),
            let last = integerArgument(call.arguments[3], into: &reply),
            let lookup = find(call, 1, as: .list, into: &reply)
        else { return }
        reply.ok()
        guard var entry = lookup.entry else { return }
        let count = entry.itemCount
        let kept = itemRange(from: start, through: last, of: count)
        notify(.list, "ltrim", entry.key)
        guard kept.count < count else { return }
        if !kept.isEmpty {
            removeItems(count - kept.upperBound, at: .tail, ofList: &entry)
            removeItems(kept.lowerBound, at: .head, ofList: &entry)
        }
        didShrink(entry, isEmpty: kept.isEmpty)
        propagate(call)
    }

    // MARK: By value

    mutating func linsert(_ call: KeyspaceCall, into reply: inout ReplyWriter) {
        let isAfter = equalsIgnoringCase(call.arguments[2], "after")
        guard isAfter || equalsIgnoringCase(call.arguments[2], "before") else {
            return reply.error("ERR syntax error")
        }
        guard let lookup = find(call, 1, as: .list, into: &reply) else { return }
        guard var entry = lookup.entry else { return reply.integer(0) }
        var pivot: Int?
        entry.forEachIndex(of: call.arguments[3], from: .head) { index in
            pivot = index
            return false
        }
        guard let pivot else { return reply.integer(-1) }
        let index = isAfter ? pivot + 1 : pivot
        replaceItems(index..<index, with: call.arguments[4], ofList: &entry)
        didChange(entry)
        notify(.list, "linsert", entry.key)
        propagate(call)
        reply.integer(entry.itemCount)
    }

    mutating func lrem(_ call: KeyspaceCall, into reply: inout ReplyWriter) {
        guard let limit = integerArgument(call.arguments[2], into: &reply) else { return }
        guard limit != .min else { return reply.reject(.notNegatable) }
        guard let lookup = find(call, 1, as: .list, into: &reply) else { return }
        let end: ListEnd = limit < 0 ? .tail : .head
        var count = 0
        lookup.entry?.forEachIndex(of: call.arguments[3], from: end) { _ in
            count += 1
            return count != limit.magnitude
        }
        reply.integer(count)
        guard var entry = lookup.entry, count > 0 else { return }
        removeItems(count, equalTo: call.arguments[3], from: end, ofList: &entry)
        didShorten(list: entry, by: "lrem")
        propagate(call)
    }

    mutating func lpos(_ call: KeyspaceCall, into reply: inout ReplyWriter) {
        guard let options = reply.parse(try PositionOptions(call.arguments)),
            let lookup = find(call, 1, as: .list, into: &reply)
        else { return }
        let mark = reply.count
        let end = options.rank < 0 ? ListEnd.tail : .head
        var matchCount = 0
        var count = 0
        lookup.entry?.forEachIndex(of: call.arguments[2], from: end, within: options.scanLimit) {
            matchCount += 1
            guard matchCount >= options.rank.magnitude else { return true }
            reply.integer($0)
            count += 1
            return count != options.count ?? 1 && reply.count <= reply.byteLimit
        }
        guard count <= 1 || reply.count <= reply.byteLimit else {
            return reply.replaceOverflow(since: mark, isOfWrite: false)
        }
        guard options.count != nil else { return count == 0 ? reply.null() : () }
        let start = reply.count
        reply.array(count)
        reply.bringForward(from: start, to: mark)
    }
}

/// The options of `LPOS`.
private struct PositionOptions {
    /// The first match that counts; negative from the tail.
    var rank: Int64 = 1
    /// 0 for all matches.
    var count: Int?
    var scanLimit = Int.max

    init(_ arguments: CommandFrame) throws(ArgumentError) {
        for position in stride(from: 3, to: arguments.count, by: 2) {
            guard position + 1 < arguments.count else { throw .syntax }
            let name = arguments[position]
            let number = parseDecimal(arguments[position + 1])
            if equalsIgnoringCase(name, "rank") {
                guard let number else { throw .notInteger }
                guard number != .min else { throw .notNegatable }
                guard number != 0 else {
                    throw ArgumentError(
                        """
                        ERR RANK can't be zero: use 1 to start from the first match, 2 from the \
                        second ... or use negative to start from the end of the list
                        """)
                }
                rank = number
            } else if equalsIgnoringCase(name, "count") {
                guard let number, number >= 0 else {
                    throw ArgumentError("ERR COUNT can't be negative")
                }
                count = Int(number)
            } else if equalsIgnoringCase(name, "maxlen") {
                guard let number, number >= 0 else {
                    throw ArgumentError("ERR MAXLEN can't be negative")
                }
                scanLimit = number == 0 ? .max : Int(number)
            } else {
                throw .syntax
            }
        }
    }
}

extension Entry {
    /// Calls `body` with the indices of an item's copies, beginning at one end, while it returns
    /// true.
    ///
    /// - Parameter limit: The number of items that are compared.
    fileprivate func forEachIndex(
        of item: UnsafeRawBufferPointer, from end: ListEnd, within limit: Int = .max,
        _ body: (Int) -> Bool
    ) {
        let count = itemCount
        let range = end == .head ? 0..<min(limit, count) : max(0, count - limit)..<count
        var index = end == .head ? -1 : count
        forEachItem(range, from: end) { stored in
            index += end == .head ? 1 : -1
            return !stored.hasSameBytes(as: item) || body(index)
        }
    }
}

/// The one item at an index that counts from the tail if it is negative; nil if there is none.
private func itemRange(at index: Int64, of count: Int) -> Range<Int>? {
    let index = index < 0 ? count + Int(index) : Int(index)
    return index >= 0 && index < count ? index..<index + 1 : nil
}

/// The items between two such indices, as far as they exist.
private func itemRange(from start: Int64, through last: Int64, of count: Int) -> Range<Int> {
    let start = max(0, start < 0 ? count + Int(start) : Int(start))
    let last = min(count - 1, last < 0 ? count + Int(last) : Int(last))
    return start <= last ? start..<last + 1 : 0..<0
}
