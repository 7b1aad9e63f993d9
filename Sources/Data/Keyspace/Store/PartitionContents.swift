/// The keys and values of a partition. Frees them when it ends.
///
/// Like a partition, it has one owner and shares no memory. So another thread may free it.
package struct PartitionContents: ~Copyable, @unchecked Sendable {
    /// Freeing so many keys takes a fraction of a millisecond.
    private static let flushedKeyLimit = 1_024

    let tables: UnsafeMutablePointer<SlotTable>
    private let slotCount: Int
    /// One bit for each table that is not empty.
    private let occupied: UnsafeMutablePointer<UInt64>
    private let wordCount: Int
    var expiries = ExpiryQueue()
    /// Hashes whose fields expire; see StorePartition+ExpiredFields.swift. Nil without any.
    var expiringHashes: ExpiryIndex?
    var expiringHashCounts = ExpiringHashCounts()
    /// The number of keys, without dropped ones.
    private(set) var count = 0
    /// The number of keys that have an expiry time, without dropped ones.
    private(set) var expiringCount = 0
    private(set) var byteCount = 0
    /// No table has ever had more keys.
    private(set) var tableCountMax: UInt32 = 0
    /// Tables that no command can reach and that must still be freed. Their keys may still be in
    /// ``expiries``.
    private var dropped: [SlotTable] = []
    /// Tables that the present unit has dropped, and gets back if it is undone.
    private var saved: [(tableIndex: Int, table: SlotTable)] = []
    /// The index of expiring hashes forgets the keys of ``saved`` tables, so it is kept too.
    private var savedHashes: (ExpiryIndex?, ExpiringHashCounts)?
    /// The sum of ``ValueObject/copyOverhead(keyByteCount:)``.
    var copyOverhead = 0
    var pins = EntryPins()
    /// Frees large values. Nil: the thread that removes them does.
    var lazyFree: LazyFree?
    /// Never read. An existential makes this type and ``StorePartition`` address-only. Otherwise
    /// Swift copies all their kilobytes to the stack before each call of a non-mutating member.
    private let addressOnly: (any Sendable)? = nil

    init(slotCount: Int) {
        self.slotCount = slotCount
        tables = .allocate(capacity: slotCount)
        tables.initialize(repeating: SlotTable(), count: slotCount)
        wordCount = (slotCount + 63) / 64
        occupied = .allocate(capacity: wordCount)
        occupied.initialize(repeating: 0, count: wordCount)
        byteCount = tablesByteCount
    }

    /// Memory of the tables without their keys.
    var tablesByteCount: Int { slotCount * MemoryLayout<SlotTable>.stride + wordCount * 8 }

    deinit {
        var tableIndex = nextOccupied(from: 0)
        while let found = tableIndex {
            tables[found].forEach { $0.free() }
            tables[found].freeBuckets()
            tableIndex = nextOccupied(from: found + 1)
        }
        for var table in dropped + saved.map(\.table) {
            table.forEach { $0.free() }
            table.freeBuckets()
        }
        pins.freeRemoved()
        tables.deallocate()
        occupied.deallocate()
    }

    /// The first table from `start` on that has keys.
    func nextOccupied(from start: Int) -> Int? {
        guard start < slotCount else { return nil }
        var index = start / 64
        var word = occupied[index] & (UInt64.max &<< UInt64(start % 64))
        while word == 0 {
            index += 1
            guard index < wordCount else { return nil }
            word = occupied[index]
        }
        return index * 64 + word.trailingZeroBitCount
    }

    /// Adds up a number of the tables whose bit is not set. `DBSIZE` and `INFO` ask for it. Usually
    /// these tables have no keys, so the loop checks 64 tables per step.
    func sum(outside tableIndices: [UInt64], _ number: (SlotTable) -> Int) -> Int {
        sum(ofIndicesOutside: tableIndices) { number(tables[$0]) }
    }

    /// The same for a number that is kept under the index of its table.
    func sum(ofIndicesOutside tableIndices: [UInt64], _ number: (Int) -> Int) -> Int {
        // This first loop has no branch, so the compiler vectorizes it.
        let outside = tableIndices.withUnsafeBufferPointer { inside in
            (0..<wordCount).reduce(UInt64(0)) { $0 | occupied[$1] & ~inside[$1] }
        }
        guard outside != 0 else { return 0 }
        var count = 0
        for index in 0..<wordCount {
            var rest = occupied[index] & ~tableIndices[index]
            while rest != 0 {
                count += number(index * 64 + rest.trailingZeroBitCount)
                rest &= rest - 1
            }
        }
        return count
    }

    /// The index of the table with the key of this rank, among the tables whose bit is set.
    func table(ofRank rank: Int, among tableIndices: [UInt64]) -> Int? {
        var rank = rank
        for index in 0..<wordCount {
            var rest = occupied[index] & tableIndices[index]
            while rest != 0 {
                let tableIndex = index &* 64 &+ rest.trailingZeroBitCount
                rank &-= Int(tables[tableIndex].count)
                if rank < 0 { return tableIndex }
                rest &= rest &- 1
            }
        }
        return nil
    }

    mutating func insert(_ entry: Entry, into tableIndex: Int) {
        let before = tables[tableIndex].byteCount
        tables[tableIndex].insert(entry)
        tableCountMax = max(tableCountMax, tables[tableIndex].count)
        byteCount &+= tables[tableIndex].byteCount &- before
        occupied[tableIndex / 64] |= 1 &<< UInt64(tableIndex % 64)
        count &+= 1
    }

    mutating func remove(_ entry: Entry, from tableIndex: Int) {
        removeExpiry(of: entry, at: tableIndex)
        let before = tables[tableIndex].byteCount
        tables[tableIndex].remove(entry)
        byteCount &+= tables[tableIndex].byteCount &- before
        if tables[tableIndex].count == 0 {
            occupied[tableIndex / 64] &= ~(1 &<< UInt64(tableIndex % 64))
        }
        count &-= 1
        free(entry)
    }

    /// Frees an entry that has left its table. Another thread frees a large object.
    @inline(__always)
    mutating func free(_ entry: Entry) {
        if entry.isObject { freeObject(entry) } else { pins.free(entry) }
    }

    private mutating func freeObject(_ entry: Entry) {
        copyOverhead -= entry.countedCopyOverhead
        guard entry.countedByteCount > 256 << 10, let lazyFree else { return entry.free() }
        // Nothing else changes the object.
        nonisolated(unsafe) let object = entry.reference
        entry.freeBlock()
        lazyFree(1) { object.release() }
    }

    mutating func entryGrew(at tableIndex: Int, by byteCount: Int) {
        tables[tableIndex].entryGrew(by: byteCount)
        self.byteCount &+= byteCount
    }

    // MARK: Expiry times

    mutating func setExpiry(of entry: Entry, at tableIndex: Int, to when: Int64) {
        if !entry.expires {
            tables[tableIndex].expiringCount &+= 1
            expiringCount &+= 1
        }
        expiries.set(entry, when: when)
    }

    mutating func removeExpiry(of entry: Entry, at tableIndex: Int) {
        guard entry.expires else { return }
        tables[tableIndex].expiringCount &-= 1
        expiringCount &-= 1
        expiries.remove(entry)
    }

    /// The entry is in a dropped table, which is freed later.
    mutating func removeExpiryOfDropped(_ entry: Entry) { expiries.remove(entry) }

    // MARK: Dropped tables

    var hasDropped: Bool { !dropped.isEmpty }

    /// Drops the keys of a slot in constant time. They are freed later.
    mutating func drop(_ tableIndex: Int) {
        let table = replace(tableIndex, by: SlotTable())
        if table.count > 0 { dropped.append(table) }
    }

    /// Like ``drop(_:)``, but the keys stay until ``dropSaved()`` or ``restoreSaved()``.
    mutating func save(_ tableIndex: Int) {
        if saved.isEmpty { savedHashes = (expiringHashes, expiringHashCounts) }
        let table = replace(tableIndex, by: SlotTable())
        saved.append((tableIndex, table))
    }

    mutating func dropSaved() {
        savedHashes = nil
        dropped += exchange(&saved, with: []).map(\.table).filter { $0.count > 0 }
    }

    /// Drops the keys that the slots have got since.
    mutating func restoreSaved() {
        while let last = saved.popLast() {
            drop(last.tableIndex)
            _ = replace(last.tableIndex, by: last.table)
        }
        if let hashes = savedHashes.take() { (expiringHashes, expiringHashCounts) = hashes }
    }

    /// The memory and the expiry times of both tables stay counted.
    private mutating func replace(_ tableIndex: Int, by table: SlotTable) -> SlotTable {
        let old = exchange(&tables[tableIndex], with: table)
        count &+= Int(table.count) &- Int(old.count)
        expiringCount &+= Int(table.expiringCount) &- Int(old.expiringCount)
        expiringHashCounts.drop(tableIndex)
        let bit: UInt64 = 1 &<< UInt64(tableIndex % 64)
        occupied[tableIndex / 64] &= ~bit
        if table.count > 0 { occupied[tableIndex / 64] |= bit }
        return old
    }

    /// Frees the keys that a flush has dropped, in a bounded time. Many go to another thread if no
    /// other key shares their queue of expiries. What is left is freed in steps later.
    mutating func freeFlushed() {
        let droppedCount = dropped.reduce(0) { $0 + Int($1.count) }
        guard droppedCount > Self.flushedKeyLimit, count == 0, pins.isEmpty, let lazyFree else {
            _ = freeDropped(Self.flushedKeyLimit)
            return
        }
        byteCount = tablesByteCount
        copyOverhead = 0
        // Nothing else reaches this memory.
        nonisolated(unsafe) let rest = UnsafeMutablePointer<Self>.allocate(capacity: 1)
        rest.initialize(to: PartitionContents(slotCount: 0))
        swap(&rest.pointee.dropped, &dropped)
        swap(&rest.pointee.expiries, &expiries)
        swap(&rest.pointee.expiringHashes, &expiringHashes)
        lazyFree(droppedCount) {
            rest.deinitialize(count: 1)
            rest.deallocate()
        }
    }

    /// Whether the entry is in the slot's table. The entry must exist in this partition.
    func holds(_ entry: Entry, at tableIndex: Int) -> Bool {
        dropped.isEmpty || tables[tableIndex].find(entry.key, hash: entry.hash)?.entry == entry
    }

    /// Frees up to `limit` dropped keys.
    ///
    /// - Returns: The number of freed keys.
    mutating func freeDropped(_ limit: Int) -> Int {
        var freed = 0
        while freed < limit, var table = dropped.popLast() {
            var entries: [Entry] = []
            table.first(limit - freed) { entries.append($0) }
            for entry in entries {
                expiries.remove(entry)
                let before = table.byteCount
                table.remove(entry)
                byteCount &+= table.byteCount &- before
                free(entry)
            }
            freed += entries.count
            if table.count > 0 { dropped.append(table) }
        }
        return freed
    }

    var droppedByteCount: Int { dropped.reduce(0) { $0 + $1.byteCount } }

    func forEachDropped(_ body: (Entry) -> Void) {
        for table in dropped { table.forEach(body) }
    }
}
