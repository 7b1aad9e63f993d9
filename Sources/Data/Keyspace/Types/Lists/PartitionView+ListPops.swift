// The commands that take items from an end of a list. The effect of a blocking one is the pop or
// the move that it has made.

import RESPCodec

extension PartitionView {
    /// `LPOP`, `RPOP`
    mutating func lpop(_ call: KeyspaceCall, at end: ListEnd, into reply: inout ReplyWriter) {
        guard call.arguments.count <= 3 else {
            return reply.error(text: "ERR wrong number of arguments for '\(call.command)' command")
        }
        let hasCount = call.arguments.count == 3
        guard let limit = hasCount ? parseDecimal(call.arguments[2]) : 1, limit >= 0 else {
            return reply.error("ERR value is out of range, must be positive")
        }
        guard let lookup = find(call, 1, as: .list, into: &reply) else { return }
        guard let entry = lookup.entry else { return hasCount ? reply.nullArray() : reply.null() }
        let count = hasCount ? min(Int(limit), entry.itemCount) : 1
        if hasCount { reply.array(count) }
        if count > 0, pop(count, at: end, ofList: entry, into: &reply) { propagate(call) }
    }

    /// Writes and removes so many items.
    ///
    /// - Returns: False if the reply cannot take them. The list is unchanged then.
    @inline(__always)
    private mutating func pop(
        _ count: Int, at end: ListEnd, ofList entry: Entry, into reply: inout ReplyWriter
    ) -> Bool {
        var entry = entry
        if count == 1 {
            guard reply.admitsRemoval(adding: entry.itemByteLimit(at: end)) else { return false }
            pop(1, at: end, ofList: &entry) { reply.bulk($0) }
        } else {
            let start = end == .head ? 0 : entry.itemCount - count
            entry.forEachItem(start..<start + count, from: end) { item in
                reply.bulk(item)
                return !reply.hasOverflowed
            }
            guard reply.admitsRemoval() else { return false }
            removeItems(count, at: end, ofList: &entry)
        }
        didShorten(list: entry, by: end.popEvent)
        return true
    }

    // MARK: From the first of several lists

    /// `BLPOP`, `BRPOP`
    mutating func blpop(_ call: KeyspaceCall, at end: ListEnd, into reply: inout ReplyWriter) {
        let keys = 1..<call.arguments.count - 1
        guard let deadline = reply.parse(try timeoutArgument(call, keys.upperBound)),
            !popFirstList(call, among: keys, at: end, limit: nil, into: &reply)
        else { return }
        block(call, on: keys, for: .list, until: deadline, into: &reply)
    }

    /// `LMPOP`, `BLMPOP`
    mutating func lmpop(_ call: KeyspaceCall, blocks: Bool, into reply: inout ReplyWriter) {
        guard
            let request = reply.parse(
                try MultiPopRequest(call.arguments, at: blocks ? 2 : 1, ends: ("left", "right"))),
            let deadline = blocks ? reply.parse(try timeoutArgument(call, 1)) : 0,
            !popFirstList(
                call, among: request.keys, at: request.isFirstEnd ? .head : .tail,
                limit: request.count, into: &reply)
        else { return }
        guard blocks else { return reply.nullArray() }
        block(call, on: request.keys, for: .list, until: deadline, into: &reply)
    }

    /// Answers with the first key that exists, and with what is popped from it.
    ///
    /// - Parameter limit: Nil for one item that is not in an array.
    /// - Returns: False, and nothing is written, if no key exists.
    private mutating func popFirstList(
        _ call: KeyspaceCall, among keys: Range<Int>, at end: ListEnd, limit: Int?,
        into reply: inout ReplyWriter
    ) -> Bool {
        for position in readyKeys(among: keys) {
            guard let lookup = find(call, position, as: .list, into: &reply) else { return true }
            guard let entry = lookup.entry else { continue }
            let key = call.arguments[position]
            let count = limit.map { min($0, entry.itemCount) }
            reply.array(2)
            reply.bulk(key)
            if let count { reply.array(count) }
            guard pop(count ?? 1, at: end, ofList: entry, into: &reply) else { return true }
            propagate(end == .head ? "LPOP" : "RPOP", key) {
                if let count { $0.add(Int64(count)) }
            }
            return true
        }
        return false
    }

    // MARK: From one list to another

    /// `LMOVE`, and `BLMOVE` with its timeout as the last argument
    mutating func lmove(_ call: KeyspaceCall, into reply: inout ReplyWriter) {
        guard let from = ListEnd(call.arguments[3]), let to = ListEnd(call.arguments[4]) else {
            return reply.error("ERR syntax error")
        }
        lmove(call, from: from, to: to, blocks: call.arguments.count == 6, into: &reply)
    }

    /// - Parameter blocks: Whether the last argument is a timeout.
    mutating func lmove(
        _ call: KeyspaceCall, from: ListEnd, to: ListEnd, blocks: Bool,
        into reply: inout ReplyWriter
    ) {
        let last = call.arguments.count - 1
        guard let deadline = blocks ? reply.parse(try timeoutArgument(call, last)) : 0,
            let lookup = find(call, 1, as: .list, into: &reply)
        else { return }
        guard let source = lookup.entry else {
            guard blocks, call.waiter != nil else { return reply.null() }
            return block(call, on: 1..<2, for: .list, until: deadline, into: &reply)
        }
        guard let target = find(call, 2, as: .list, into: &reply) else { return }
        moveItem(call, from: source, at: from, to: target.entry, at: to, into: &reply)
        propagate("LMOVE", call.arguments[1]) {
            $0.add(call.arguments[2])
            $0.add(from.word)
            $0.add(to.word)
        }
    }

    /// A list that is rotated keeps its expiry time, also if it has one item.
    private mutating func moveItem(
        _ call: KeyspaceCall, from source: Entry, at from: ListEnd, to target: Entry?,
        at to: ListEnd, into reply: inout ReplyWriter
    ) {
        let isRotation = source == target
        var source = source
        var copy: [UInt8] = []
        pop(1, at: from, ofList: &source) { copy = Array($0) }
        copy.withUnsafeBytes { item in
            var entry = isRotation ? source : target ?? createList(call, 2, for: item)
            push(item, at: to, ofList: &entry)
            didChange(entry)
            notify(.list, to.pushEvent, entry.key)
            reply.bulk(item)
        }
        guard !isRotation else { return notify(.list, from.popEvent, call.arguments[1]) }
        didShorten(list: source, by: from.popEvent)
    }
}

extension ListEnd {
    fileprivate init?(_ word: UnsafeRawBufferPointer) {
        let isLeft = equalsIgnoringCase(word, "left")
        guard isLeft || equalsIgnoringCase(word, "right") else { return nil }
        self = isLeft ? .head : .tail
    }

    fileprivate var word: StaticString { self == .head ? "LEFT" : "RIGHT" }
    fileprivate var popEvent: StaticString { self == .head ? "lpop" : "rpop" }
    var pushEvent: StaticString { self == .head ? "lpush" : "rpush" }
}
