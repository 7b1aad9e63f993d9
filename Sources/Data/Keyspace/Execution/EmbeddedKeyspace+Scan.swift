// SCAN over all partitions. A cursor is a position in the one order in which the slots are visited,
// partition by partition, and the cursor within that slot's table (`SlotTable.scan`). 0 is both the
// start and the end. CursorFormat.swift has the layout.

import EmberCluster
import RESPCodec

extension EmbeddedKeyspace {
    func scan(_ call: KeyspaceCall, into reply: inout ReplyWriter) {
        if let slot = call.database?.slot {
            return withPartition(of: slot) { $0.scan(slot, call, into: &reply) }
        }
        guard let cursor = ScanOptions.cursor(call.arguments[1], into: &reply),
            var options = reply.parse(try ScanOptions(call.arguments, over: nil))
        else { return }
        // All partitions have one seed. A call holds only those that it reads.
        let first = Int(cursor % UInt64(HashSlot.count)) / layout.slotsPerPartition
        let format = partitions.withPartition(first) { $0.cursorFormat(in: nil) }
        guard var position = format.resume(cursor, into: &reply) else { return }
        let mark = reply.count
        var budget = ScanBudget(keys: options.count)
        var written = 0
        while !budget.isSpent, position.rank < HashSlot.count {
            let index = position.rank / layout.slotsPerPartition
            written += partitions.withPartition(index) { partition in
                partition.scan(
                    from: &position, in: format, budget: &budget, &options, call, into: &reply)
            }
        }
        let next = format.cursor(
            rank: position.rank % HashSlot.count, tableCursor: position.tableCursor)
        options.finishReply(since: mark, cursor: next, count: written, into: &reply)
    }
}

/// How much of the store one SCAN may visit: as many keys as it was asked for, and in sparse
/// tables ten units for each of them (Redis' rule).
struct ScanBudget {
    private var keys: Int
    private var units: Int

    init(keys: Int) {
        self.keys = keys
        units = keys.multipliedReportingOverflow(by: 10).overflow ? .max : keys * 10
    }

    var isSpent: Bool { keys <= 0 || units <= 0 }

    mutating func spend(keys seen: Int) {
        keys -= seen
        units -= 1
    }
}

/// Where a SCAN is.
struct ScanPosition {
    /// Of the slot; ``HashSlot/count`` behind the last one.
    var rank: Int
    /// Within the slot's table.
    var tableCursor: UInt32
}

/// The options of the SCAN family: `[MATCH pattern] [COUNT count]`, with `[TYPE type]` for `SCAN`
/// and `[NOVALUES]` for `HSCAN`.
struct ScanOptions {
    private(set) var count = 10
    private(set) var includesValues: Bool
    private let isOverKeys: Bool
    private var matcher = GlobMatcher()
    private var pattern: UnsafeRawBufferPointer?
    /// One bit for each ``ValueType`` that is wanted. An unknown name leaves none.
    private var types = UInt8.max

    /// Reads a cursor; writes the error and returns nil when it is none.
    static func cursor(_ text: UnsafeRawBufferPointer, into reply: inout ReplyWriter) -> UInt64? {
        let cursor = parseDigits(text)
        if cursor == nil { reply.error("ERR invalid cursor") }
        return cursor
    }

    /// - Parameter scanned: The type of the value whose elements are scanned; nil for keys.
    init(_ frame: CommandFrame, over scanned: ValueType?) throws(ArgumentError) {
        isOverKeys = scanned == nil
        includesValues = scanned != .set
        var position = isOverKeys ? 2 : 3
        while position < frame.count {
            if equalsIgnoringCase(frame[position], "novalues") {
                guard scanned == .hash else {
                    throw ArgumentError("ERR NOVALUES option can only be used in HSCAN")
                }
                includesValues = false
                position += 1
                continue
            }
            guard position + 1 < frame.count else { throw .syntax }
            try take(frame[position], frame[position + 1])
            position += 2
        }
    }

    private mutating func take(
        _ option: UnsafeRawBufferPointer, _ value: UnsafeRawBufferPointer
    ) throws(ArgumentError) {
        if equalsIgnoringCase(option, "match") {
            pattern = value
        } else if isOverKeys, equalsIgnoringCase(option, "type") {
            let type = ValueType.allCases.first { equalsIgnoringCase(value, $0.name) }
            types = type.map { 1 << $0.rawValue } ?? 0
        } else if equalsIgnoringCase(option, "count") {
            let asked = try integerArgument(value)
            guard asked >= 1 else { throw .syntax }
            count = Int(asked)
        } else {
            throw .syntax
        }
    }

    mutating func allow(_ entry: Entry) -> Bool {
        types &>> entry.type.rawValue & 1 != 0 && matches(entry.key)
    }

    mutating func matches(_ name: UnsafeRawBufferPointer) -> Bool {
        guard let pattern else { return true }
        return matcher.matches(pattern, name)
    }

    /// Puts the cursor and the header before the `count` strings that were written since `mark`.
    func finishReply(since mark: Int, cursor: UInt64, count: Int, into reply: inout ReplyWriter) {
        guard !matcher.isExhausted else {
            reply.truncate(to: mark)
            return GlobMatcher.refuse(into: &reply)
        }
        let end = reply.count
        reply.array(2)
        reply.bulk(decimal: cursor)
        reply.array(count)
        reply.bringForward(from: end, to: mark)
    }
}

extension StorePartition {
    /// The format of `SCAN`. The order of keys depends only on the seed of the process.
    func cursorFormat(in database: Database?) -> CursorFormat {
        let own = fingerprint(opening: 0)
        guard database != nil else { return CursorFormat(slotsWith: own, as: role) }
        return CursorFormat(tableWith: own, as: role)
    }

    /// The format of the scans of elements. Each value has a seed of its own, so the order changes
    /// when the slot's keys arrive again, by a migration or a full sync.
    func elementCursorFormat(in slot: HashSlot) -> CursorFormat {
        let generation = keeping.records[layout.tableIndex(of: slot)].generation ?? 0
        let own = fingerprint(opening: generation ^ UInt64(authority.loadCount) << 48)
        return CursorFormat(tableWith: own, as: role)
    }

    /// Goes on from a position in this partition until the budget is spent or the partition ends;
    /// writes the keys that the options allow and returns their number.
    ///
    /// An export also sees the slots that are not served. It may learn before this node does that
    /// a migration has given the node a slot, and it scans for that slot only once.
    mutating func scan(
        from position: inout ScanPosition, in format: CursorFormat, budget: inout ScanBudget,
        _ options: inout ScanOptions, _ call: KeyspaceCall, into reply: inout ReplyWriter
    ) -> Int {
        let now = call.time
        let firstRank = index * layout.slotsPerPartition
        var written = 0
        while !budget.isSpent || !format.holds(position.tableCursor) {
            let start = position.rank - firstRank
            let found =
                call.tracker.isExport ? contents.nextOccupied(from: start) : nextServed(from: start)
            guard let tableIndex = found else {
                position = ScanPosition(rank: firstRank + layout.slotsPerPartition, tableCursor: 0)
                break
            }
            let cursor = tableIndex == start ? position.tableCursor : 0
            var seen = 0
            let next = contents.tables[tableIndex].scan(from: cursor) { entry in
                seen += 1
                guard options.allow(entry), !isExpired(entry, now: now) else { return }
                reply.bulk(entry.key)
                written += 1
            }
            budget.spend(keys: seen)
            position =
                next == 0
                ? ScanPosition(rank: firstRank + tableIndex + 1, tableCursor: 0)
                : ScanPosition(rank: firstRank + tableIndex, tableCursor: next)
        }
        return written
    }

    /// See ``EmbeddedKeyspace/keys(in:from:limit:byteLimit:)``.
    func keys(
        in slot: HashSlot, from cursor: UInt64, limit: Int, byteLimit: Int
    ) -> (keys: [[UInt8]], next: UInt64) {
        // The order depends on the seed of the hashes, so a cursor names that seed.
        let seed = UInt64(hash(of: UnsafeRawBufferPointer(start: nil, count: 0)))
        let start = cursor >> 32 == seed ? UInt32(truncatingIfNeeded: cursor) : 0
        var keys: [[UInt8]] = []
        var room = byteLimit
        let next = contents.tables[layout.tableIndex(of: slot)].list(
            from: start, until: { keys.count >= limit || room < 0 }
        ) { entry in
            keys.append(Array(entry.key))
            room -= entry.key.count
        }
        return (keys, next == 0 ? 0 : seed << 32 | UInt64(next))
    }

    /// Writes the keys that match; their number.
    mutating func writeKeys(
        matching pattern: UnsafeRawBufferPointer, by matcher: inout GlobMatcher, now: Int64,
        into reply: inout ReplyWriter
    ) -> Int {
        var written = 0
        var next = nextServed(from: 0)
        while let tableIndex = next {
            contents.tables[tableIndex].forEach { entry in
                guard matcher.matches(pattern, entry.key), !isExpired(entry, now: now) else {
                    return
                }
                reply.bulk(entry.key)
                written += 1
            }
            next = nextServed(from: tableIndex + 1)
        }
        return written
    }

    /// Writes some key that has not expired; false when none was found. A primary removes expired
    /// ones it meets, a hundred at most, so that it cannot take long.
    ///
    /// - Parameter slot: Nil for any served slot.
    mutating func writeRandomKey(
        in slot: HashSlot? = nil, now: Int64, into reply: inout ReplyWriter
    ) -> Bool {
        for _ in 0..<100 {
            guard let entry = randomEntry(in: slot) else { return false }
            if !isExpired(entry, now: now) {
                reply.bulk(entry.key)
                return true
            }
            guard authority.mayWriteUnasked else { continue }
            let slot = HashSlot(Int(entry.slot))!
            removeExpired(entry, now: now)
            endCommand(in: slot)
        }
        return false
    }

    /// Draws a served table in proportion to its keys, by rejection sampling. That saves a walk
    /// over all tables, unless they are so uneven that it gives up.
    private mutating func drawEvenTable() -> Int? {
        let tableCount = layout.slotsPerPartition
        let countMax = contents.tableCountMax
        guard contents.count > tableCount * Int(countMax) / 32 else { return nil }
        for _ in 0..<64 {
            let tableIndex = Int(generator.next(upperBound: UInt32(tableCount)))
            let isTaken = generator.next(upperBound: countMax) < contents.tables[tableIndex].count
            if isTaken, keeping.isServed(tableIndex) { return tableIndex }
        }
        return nil
    }

    private mutating func randomEntry(in slot: HashSlot?) -> Entry? {
        if let slot {
            return contents.tables[layout.tableIndex(of: slot)].random(using: &generator)
        }
        if let tableIndex = drawEvenTable() {
            return contents.tables[tableIndex].random(using: &generator)
        }
        let keyCount = servedKeyCount
        guard keyCount > 0 else { return nil }
        let rank = Int(generator.next(upperBound: UInt64(keyCount)))
        guard let index = contents.table(ofRank: rank, among: keeping.served) else { return nil }
        return contents.tables[index].random(using: &generator)
    }
}
