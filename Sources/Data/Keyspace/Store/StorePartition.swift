// A part of the embedded store: the tables of some slots, and the keys of theirs that expire.
//
// No lock in here. Whoever owns a partition guards it: the runtime keeps each in a mutex, the
// simulator and the tests own theirs outright (see `PartitionAccess`).

@_spi(Mutants) package import EmberCluster

/// One partition of the embedded store, and what it takes to run one key's commands on it.
///
/// Owner: exactly one (the value cannot be copied). All memory it refers to was allocated here and
/// is reachable from here alone, which is why it may be sent to another thread.
public struct StorePartition: ~Copyable, @unchecked Sendable {
    package let layout: PartitionLayout
    /// In `0..<layout.partitionCount`.
    package let index: Int
    /// Changes made to keys since the start; Redis' `dirty`.
    package internal(set) var changes: UInt64 = 0
    var counters = KeyspaceCounters()
    /// Set while only writes remove expired keys.
    var isExpiryPaused = false

    let handlers = CommandTable.standard.onKeys
    private let seed: HashSeed
    var generator: SplitMix64
    var contents: PartitionContents
    var keeping: SlotKeeping
    var openSlots: [HashSlot: OpenSlotRules] = [:]
    var watches = WatchedKeys()
    var memory = MemoryShare()
    var traffic: SlotTraffic
    /// Frees the keys when the whole store is emptied. Nil: the thread that empties it does.
    package var lazyFree: LazyFree?
    /// Nil while the store has no sink.
    var effects: EffectOutput? { didSet { isObserved = mustBeObserved } }
    package internal(set) var role = StoreRole.primary { didSet { isObserved = mustBeObserved } }
    /// How often the store has given up its keys to load others.
    var loadCount = 0
    /// The last number that a pin got.
    var lastPin: EntryPins.ID = 0
    /// Set while a write needs a replica in sync and there is none.
    var lacksReplicas = false { didSet { isObserved = mustBeObserved } }
    private var mustBeObserved: Bool { effects != nil || role != .primary || lacksReplicas }
    /// Whether a command needs checks or effects beside its execution. Otherwise it costs one
    /// branch.
    private(set) var isObserved = false
    /// Before the present command, while the partition is observed.
    var changesBefore: UInt64 = 0
    var effectsBefore = 0

    package init(layout: PartitionLayout, index: Int, seed: HashSeed) {
        precondition(index >= 0 && index < layout.partitionCount, "no partition \(index)")
        self.layout = layout
        self.index = index
        self.seed = seed
        generator = SplitMix64(seed: seed.low &+ UInt64(index))
        contents = PartitionContents(slotCount: layout.slotsPerPartition)
        keeping = SlotKeeping(slotCount: layout.slotsPerPartition)
        traffic = SlotTraffic(slotCount: layout.slotsPerPartition)
    }

    /// The number of keys in all slots, served or not. It includes expired keys that are not
    /// removed yet.
    package var keyCount: Int { contents.count }
    /// Memory that keys, values and tables take, in bytes; allocator overhead is estimated.
    package var bytesUsed: Int { contents.byteCount &+ contents.expiries.byteCount }
    /// When the next key has to be removed, in Unix milliseconds.
    package var nextExpiry: Int64? { role == .primary ? contents.expiries.first?.when : nil }

    /// The number of keys in one of this partition's slots, served or not. O(1).
    package func keyCount(in slot: HashSlot) -> Int {
        Int(contents.tables[layout.place(of: slot)].count)
    }

    /// Keys, memory and traffic of one of this partition's slots, served or not.
    package func load(of slot: HashSlot) -> SlotLoad {
        let place = layout.place(of: slot)
        let table = contents.tables[place]
        return SlotLoad(
            keyCount: Int(table.count), memoryBytes: table.byteCount,
            receivedBytes: table.receivedBytes, sentBytes: table.sentBytes,
            bytesPerSecond: traffic.bytesPerSecond(at: place))
    }

    /// To be called every few seconds, for ``SlotLoad/bytesPerSecond``.
    package mutating func watchTraffic(at now: Instant) {
        let tables = contents.tables
        traffic.sample(at: now) { tables[$0].receivedBytes &+ tables[$0].sentBytes }
    }

    /// Calls `body` with up to `limit` keys of the slot. O(limit) amortised.
    package mutating func keys(
        in slot: HashSlot, limit: Int, _ body: (UnsafeRawBufferPointer) -> Void
    ) {
        contents.tables[layout.place(of: slot)].first(limit) { body($0.key) }
    }

    /// Removes up to `limit` keys whose time has come, soonest first; the number removed. A replica
    /// leaves that to its primary.
    package mutating func expireSome(now: Int64, limit: Int) -> Int {
        guard role == .primary, !isExpiryPaused else { return 0 }
        var removed = 0
        var arriving: [(when: Int64, entry: Entry)] = []
        while removed + arriving.count < limit, let first = contents.expiries.first,
            first.when < now
        {
            let slot = HashSlot(Int(first.entry.slot))!
            guard contents.holds(first.entry, at: layout.place(of: slot)) else {
                contents.removeExpiryOfDropped(first.entry)
                removed += 1
                continue
            }
            // Its own primary decides about a key that is still on its way.
            guard !isArriving(slot) else {
                contents.expiries.remove(first.entry)
                arriving.append(first)
                continue
            }
            remove(first.entry)
            counters.expiredKeys += 1
            removed += 1
            effects?.endCommand(slot: slot)
        }
        for key in arriving { contents.expiries.set(key.entry, when: key.when) }
        return removed
    }

    /// Empties the partition at once and hands out what was in it. Freeing that takes time: let it
    /// end outside the lock.
    package mutating func detachAll() -> PartitionContents {
        keeping.forgetArriving()
        changes += UInt64(contents.count)
        changeWatchesOfStoredKeys()
        var detached = PartitionContents(slotCount: layout.slotsPerPartition)
        swap(&contents, &detached)
        return detached
    }

    /// For tests: counts, tables and the queue of expiries agree.
    package borrowing func checkInvariants() {
        var count = 0
        var expiring = 0
        var bytes = contents.tablesByteCount
        for place in 0..<layout.slotsPerPartition {
            var found = 0
            var foundExpiring = 0
            contents.tables[place].forEach { entry in
                found += 1
                foundExpiring += entry.expires ? 1 : 0
                precondition(
                    layout.place(of: HashSlot(Int(entry.slot))!) == place,
                    "a key of slot \(entry.slot) at place \(place)")
            }
            precondition(found == contents.tables[place].count, "\(found) keys at \(place)")
            precondition(
                foundExpiring == contents.tables[place].expiringCount,
                "\(foundExpiring) keys expire at \(place)")
            bytes += contents.tables[place].byteCount
            count += found
            expiring += foundExpiring
        }
        precondition(count == contents.count, "\(count) keys, counted \(contents.count)")
        precondition(
            expiring == contents.expiringCount,
            "\(expiring) keys expire, counted \(contents.expiringCount)")
        precondition(
            bytes + contents.droppedByteCount == contents.byteCount,
            "\(bytes) bytes, counted \(contents.byteCount)")
        contents.forEachDropped { expiring += $0.expires ? 1 : 0 }
        precondition(expiring == contents.expiries.count, "\(expiring) keys expire")
        contents.expiries.checkInvariants()
    }

    // MARK: One key

    /// Where a key is, or would be.
    struct Place {
        let table: Int
        let hash: UInt32
        var location: SlotTable.Location?

        var entry: Entry? { location?.entry }
    }

    /// Looks the key up. A key whose time has come is not found; a primary also removes it.
    @inline(__always)
    mutating func find(
        _ key: UnsafeRawBufferPointer, in slot: HashSlot, now: Int64, isRead: Bool = false
    ) -> Place {
        let hash = hash(of: key)
        let table = layout.place(of: slot)
        precondition(
            layout.partition(of: slot) == index, "slot \(slot) is not in partition \(index)")
        var place = Place(
            table: table, hash: hash, location: contents.tables[table].find(key, hash: hash))
        if let entry = place.entry, entry.expires, isExpired(entry, now: now) {
            if Mutant.replicaShowsExpired.isPlanted, role == .replica { return place }
            place.location = nil
            guard role == .primary, !isRead || !isExpiryPaused else { return place }
            remove(entry)
            counters.expiredKeys &+= 1
        }
        return place
    }

    @inline(__always)
    func hash(of key: UnsafeRawBufferPointer) -> UInt32 {
        UInt32(truncatingIfNeeded: SipHash.hash(key, seed: seed))
    }

    /// Counts a change of the key, and marks its watches as changed.
    @inline(__always)
    private mutating func noteChange(
        of key: UnsafeRawBufferPointer, hash: UInt32, in slot: HashSlot, isRemoved: Bool = false
    ) {
        changes &+= 1
        guard !watches.isEmpty else { return }
        watches.change(key, hash: hash, in: slot, isRemoved: isRemoved)
    }

    /// Counts a change of something other than the value.
    mutating func noteChange(of entry: Entry, isRemoved: Bool = false) {
        noteChange(
            of: entry.key, hash: entry.hash, in: HashSlot(Int(entry.slot))!, isRemoved: isRemoved)
    }

    /// Redis: a key is gone *after* the millisecond it expires at.
    func isExpired(_ entry: Entry, now: Int64) -> Bool {
        guard let when = contents.expiries.when(entry) else { return false }
        return now > when
    }

    /// Sets the key's value to a string, making the key if need be. The expiry stays as it is.
    @inline(__always) @discardableResult
    mutating func setValue(
        _ value: UnsafeRawBufferPointer, of key: UnsafeRawBufferPointer, in slot: HashSlot,
        at place: Place
    ) -> Entry {
        noteChange(of: key, hash: place.hash, in: slot)
        guard let entry = place.entry else {
            return insert(key, slot: slot, at: place, value: value, room: value.count)
        }
        let capacity = entry.valueCapacity
        // Memory that a much shorter value would waste is given back.
        if value.count <= capacity, capacity <= 64 || value.count > capacity / 4,
            !contents.pins.holds(entry)
        {
            entry.setValue(value)
            entry.type = .string
            return entry
        }
        let moved = move(entry, at: place, room: value.count)
        moved.setValue(value)
        return moved
    }

    /// Appends to the key's string, making the key if need be.
    mutating func appendValue(
        _ value: UnsafeRawBufferPointer, of key: UnsafeRawBufferPointer, in slot: HashSlot,
        at place: Place
    ) -> Entry {
        noteChange(of: key, hash: place.hash, in: slot)
        guard var entry = place.entry else {
            return insert(key, slot: slot, at: place, value: value, room: value.count)
        }
        let needed = entry.valueCount + value.count
        if needed > entry.valueCapacity {
            // The capacity doubles as in Redis, by at most 1 MiB. A large value grows by an eighth,
            // so that it is not copied for each further MiB.
            let old = entry
            entry = allocate(like: old, room: needed + max(min(needed, 1 << 20), needed / 8))
            entry.setValue(old.value)
            replace(old, by: entry, at: place)
        }
        entry.appendValue(value)
        return entry
    }

    /// Sets or changes when the key expires, in Unix milliseconds.
    mutating func setExpiry(of entry: Entry, to when: Int64) {
        contents.setExpiry(of: entry, at: layout.place(of: HashSlot(Int(entry.slot))!), to: when)
    }

    /// Does nothing when the key does not expire.
    @inline(__always)
    mutating func removeExpiry(of entry: Entry) {
        guard entry.expires else { return }
        contents.removeExpiry(of: entry, at: layout.place(of: HashSlot(Int(entry.slot))!))
    }

    /// Removes the entry from its table and the expiry queue, propagates a `DEL`, and frees it.
    mutating func remove(_ entry: Entry) {
        effects?.addRemoval(of: entry.key)
        let place = layout.place(of: HashSlot(Int(entry.slot))!)
        noteChange(of: entry, isRemoved: true)
        contents.remove(entry, from: place)
    }

    // MARK: Blocks

    private mutating func insert(
        _ key: UnsafeRawBufferPointer, slot: HashSlot, at place: Place,
        value: UnsafeRawBufferPointer, room: Int
    ) -> Entry {
        let entry = Entry.make(
            key: key, hash: place.hash, slot: slot.rawValue, valueBytes: room)
        entry.setValue(value)
        contents.insert(entry, into: place.table)
        return entry
    }

    private func allocate(like entry: Entry, room: Int) -> Entry {
        Entry.make(key: entry.key, hash: entry.hash, slot: entry.slot, valueBytes: room)
    }

    @inline(never)
    private mutating func move(_ entry: Entry, at place: Place, room: Int) -> Entry {
        let moved = allocate(like: entry, room: room)
        replace(entry, by: moved, at: place)
        return moved
    }

    private mutating func replace(_ old: Entry, by new: Entry, at place: Place) {
        place.location?.replace(by: new)
        contents.expiries.replace(old, by: new)
        contents.entryGrew(at: place.table, by: new.byteCount - old.byteCount)
        contents.pins.free(old)
    }
}

/// The keys and values of a partition. Frees them when it ends.
///
/// Like a partition, it has one owner and shares no memory. So another thread may free it.
package struct PartitionContents: ~Copyable, @unchecked Sendable {
    let tables: UnsafeMutablePointer<SlotTable>
    private let slotCount: Int
    /// One bit for each table that is not empty.
    private let occupied: UnsafeMutablePointer<UInt64>
    private let wordCount: Int
    fileprivate(set) var expiries = ExpiryQueue()
    /// The number of keys, without dropped ones.
    fileprivate(set) var count = 0
    /// The number of keys that have an expiry time, without dropped ones.
    private(set) var expiringCount = 0
    fileprivate(set) var byteCount = 0
    /// Tables that no command can reach and that must still be freed. Their keys may still be in
    /// ``expiries``.
    private var dropped: [SlotTable] = []
    var pins = EntryPins()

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
        var place = nextOccupied(from: 0)
        while let found = place {
            tables[found].forEach { $0.free() }
            tables[found].freeBuckets()
            place = nextOccupied(from: found + 1)
        }
        for var table in dropped {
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
    func sum(outside places: [UInt64], _ number: (SlotTable) -> UInt32) -> Int {
        var count = 0
        for index in 0..<wordCount {
            var rest = occupied[index] & ~places[index]
            while rest != 0 {
                count += Int(number(tables[index * 64 + rest.trailingZeroBitCount]))
                rest &= rest - 1
            }
        }
        return count
    }

    fileprivate mutating func insert(_ entry: Entry, into place: Int) {
        let before = tables[place].byteCount
        tables[place].insert(entry)
        byteCount &+= tables[place].byteCount &- before
        occupied[place / 64] |= 1 &<< UInt64(place % 64)
        count &+= 1
    }

    fileprivate mutating func remove(_ entry: Entry, from place: Int) {
        removeExpiry(of: entry, at: place)
        let before = tables[place].byteCount
        tables[place].remove(entry)
        byteCount &+= tables[place].byteCount &- before
        if tables[place].count == 0 { occupied[place / 64] &= ~(1 &<< UInt64(place % 64)) }
        count &-= 1
        pins.free(entry)
    }

    fileprivate mutating func entryGrew(at place: Int, by byteCount: Int) {
        tables[place].entryGrew(by: byteCount)
        self.byteCount &+= byteCount
    }

    // MARK: Expiry times

    fileprivate mutating func setExpiry(of entry: Entry, at place: Int, to when: Int64) {
        if !entry.expires {
            tables[place].expiringCount &+= 1
            expiringCount &+= 1
        }
        expiries.set(entry, when: when)
    }

    fileprivate mutating func removeExpiry(of entry: Entry, at place: Int) {
        guard entry.expires else { return }
        tables[place].expiringCount &-= 1
        expiringCount &-= 1
        expiries.remove(entry)
    }

    /// The entry is in a dropped table, which is freed later.
    fileprivate mutating func removeExpiryOfDropped(_ entry: Entry) { expiries.remove(entry) }

    // MARK: Dropped tables

    var hasDropped: Bool { !dropped.isEmpty }

    /// Drops the keys of a slot in constant time. They are freed later.
    mutating func drop(_ place: Int) {
        guard tables[place].count > 0 else {
            tables[place] = SlotTable()
            return
        }
        count &-= Int(tables[place].count)
        expiringCount &-= Int(tables[place].expiringCount)
        dropped.append(tables[place])
        tables[place] = SlotTable()
        occupied[place / 64] &= ~(1 &<< UInt64(place % 64))
    }

    /// Whether the entry is in the slot's table. The entry must exist in this partition.
    func holds(_ entry: Entry, at place: Int) -> Bool {
        dropped.isEmpty || tables[place].find(entry.key, hash: entry.hash)?.entry == entry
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
                pins.free(entry)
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
