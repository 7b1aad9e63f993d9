// A part of the embedded store: the tables of some slots, and the keys of theirs that expire.
//
// No lock in here. Whoever owns a partition guards it: the runtime keeps each in a mutex, the
// simulator and the tests own theirs outright (see `PartitionAccess`).

@_spi(Mutants) package import EmberCluster
import RESPCodec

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
    var authority = WriteAuthority() { didSet { isObserved = mustBeObserved } }

    let handlers = CommandTable.standard.onKeys
    private let seed: HashSeed
    var context: ValueContext
    var generator: SplitMix64
    var contents: PartitionContents
    var keeping: SlotKeeping
    var openSlots: [HashSlot: OpenSlotRules] = [:]
    var watches = WatchedKeys()
    var waiters = Waiters() { didSet { isObserved = mustBeObserved } }
    var memory = MemoryShare()
    var clock = AccessClock()
    var rates: SlotRates
    /// The measurements of hot keys that run. Almost always empty.
    var samplers: [HotKeySampler] = [] { didSet { isObserved = mustBeObserved } }
    /// Slots that are being read in pieces. Almost always empty.
    var snapshots: [SlotSnapshot] = [] { didSet { savesKeys = mustSaveKeys } }
    var usualCatchUpByteCount = CatchUpLimits.usualByteCount
    /// The last number that a pin got.
    var lastPin: EntryPins.ID = 0
    /// The slot whose copy has come in part. Effects of the stream on it are skipped.
    var partialSlot: HashSlot?
    /// Holds one command at a time.
    var scratch = ReplyWriter(capacity: 64)
    /// Set while a command of a transaction or a script is executed, if that can be undone.
    var unitBudget: UnitBudget?
    /// Set while such a unit holds the partition and has written.
    var undoLog: UndoLog? { didSet { savesKeys = mustSaveKeys } }
    /// Nil while the store has no sink.
    var effects: EffectOutput? { didSet { isObserved = mustBeObserved } }
    var writeOffsets = WriteOffsets()
    /// Nil while nobody wants keyspace notifications or tracks keys.
    var events: KeyEventOutput? { didSet { isObserved = mustBeObserved } }

    /// Whether a key is saved before it changes.
    private(set) var savesKeys = false
    private var mustSaveKeys: Bool { !snapshots.isEmpty || undoLog != nil }
    /// Whether a command needs checks or effects beside its execution. Otherwise it costs one
    /// branch.
    private(set) var isObserved = false
    private var mustBeObserved: Bool {
        effects != nil || !authority.takesWrites || hasWaiters || !samplers.isEmpty || events != nil
    }

    package init(layout: PartitionLayout, index: Int, seed: HashSeed) {
        precondition(index >= 0 && index < layout.partitionCount, "no partition \(index)")
        self.layout = layout
        self.index = index
        self.seed = seed
        context = ValueContext(seed: seed)
        generator = SplitMix64(seed: seed.low &+ UInt64(index))
        contents = PartitionContents(slotCount: layout.slotsPerPartition)
        keeping = SlotKeeping(slotCount: layout.slotsPerPartition)
        rates = SlotRates(slotCount: layout.slotsPerPartition)
    }

    /// See ``take(_:)``.
    package var role: StoreRole { authority.role }
    /// The number of keys in all slots, served or not. It includes expired keys that are not
    /// removed yet.
    package var keyCount: Int { contents.count }
    /// Memory that keys, values and tables take, in bytes; allocator overhead is estimated.
    package var bytesUsed: Int {
        let expiries = contents.expiries.byteCount &+ (contents.expiringHashes?.byteCount ?? 0)
        return snapshots.reduce(contents.byteCount &+ expiries) { $0 &+ $1.byteCount }
    }

    /// Frees large values, and the keys when the whole store is emptied.
    package var lazyFree: LazyFree? {
        get { contents.lazyFree }
        set { contents.lazyFree = newValue }
    }

    /// No key and no field has to be removed before this time, in Unix milliseconds.
    package var nextExpiry: Int64? {
        guard role == .primary else { return nil }
        let key = contents.expiries.first?.when
        let field = contents.expiringHashes?.first?.when
        guard let key, let field else { return key ?? field }
        return min(key, field)
    }

    /// The number of keys in one of this partition's slots, served or not. O(1).
    package func keyCount(in slot: HashSlot) -> Int {
        Int(contents.tables[layout.tableIndex(of: slot)].count)
    }

    /// Keys, memory and traffic of one of this partition's slots, served or not.
    package func load(of slot: HashSlot) -> SlotLoad {
        let tableIndex = layout.tableIndex(of: slot)
        let table = contents.tables[tableIndex]
        return SlotLoad(
            keyCount: Int(table.count), memoryBytes: table.byteCount,
            receivedBytes: table.receivedBytes, sentBytes: table.sentBytes,
            bytesPerSecond: rates.traffic.bytesPerSecond(at: tableIndex),
            expiringKeyCount: Int(table.expiringCount))
    }

    /// Nanoseconds per second; nil if this node has just begun to serve the slot.
    func processorTime(of slot: HashSlot) -> UInt64? {
        rates.processorTime.rate(at: layout.tableIndex(of: slot))
    }

    /// See ``EmbeddedKeyspace/watchTraffic(at:processorTime:)``.
    mutating func watchTraffic(at now: Instant, processorTime: (HashSlot) -> UInt64) {
        sweepSnapshots()
        let tables = contents.tables
        let layout = layout
        let index = index
        rates.traffic.sample(at: now) { tables[$0].receivedBytes &+ tables[$0].sentBytes }
        rates.processorTime.sample(at: now) {
            processorTime(layout.slot(partition: index, tableIndex: $0))
        }
    }

    /// Calls `body` with up to `limit` keys of the slot. O(limit) amortised.
    package mutating func keys(
        in slot: HashSlot, limit: Int, _ body: (UnsafeRawBufferPointer) -> Void
    ) {
        contents.tables[layout.tableIndex(of: slot)].first(limit) { body($0.key) }
    }

    /// Removes up to `limit` keys whose time has come, soonest first, and as many fields of hashes;
    /// the number removed. A replica leaves that to its primary.
    package mutating func expireSome(now: Int64, limit: Int) -> Int {
        guard authority.mayWriteUnasked else { return 0 }
        var removed = 0
        var arriving: [(when: Int64, entry: Entry)] = []
        while removed + arriving.count < limit, let first = contents.expiries.first,
            first.when < now
        {
            let slot = HashSlot(Int(first.entry.slot))!
            guard contents.holds(first.entry, at: layout.tableIndex(of: slot)) else {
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
            removeExpired(first.entry, now: now)
            removed += 1
            endCommand(in: slot)
        }
        for key in arriving { contents.expiries.set(key.entry, when: key.when) }
        return removed + expireFields(now: now, limit: limit)
    }

    /// Empties the partition at once and hands out what was in it. Freeing that takes time: let it
    /// end outside the lock.
    package mutating func detachAll() -> PartitionContents {
        keeping.forgetArriving()
        changes += UInt64(contents.count)
        noteWriteOfAll()
        changeWatchesOfStoredKeys()
        trackLossOfAll()
        suspendWaiters { $0.streamCount > 0 }
        emptySnapshots(of: nil)
        partialSlot = nil
        var detached = PartitionContents(slotCount: layout.slotsPerPartition)
        detached.lazyFree = contents.lazyFree
        // No effect empties an empty store, so the next copy still has to empty these slots.
        for tableIndex in 0..<layout.slotsPerPartition where contents.count == 0 {
            detached.tables[tableIndex].hasHadKeys = contents.tables[tableIndex].hasHadKeys
        }
        swap(&contents, &detached)
        return detached
    }

    /// For tests: counts, tables and the queue of expiries agree.
    package borrowing func checkInvariants() {
        var count = 0
        var expiring = 0
        var bytes = contents.tablesByteCount
        for tableIndex in 0..<layout.slotsPerPartition {
            var found = 0
            var foundExpiring = 0
            var foundHashes = 0
            contents.tables[tableIndex].forEach { entry in
                found += 1
                foundExpiring += entry.expires ? 1 : 0
                if entry.type == .hash, HashView(entry, now: .min).firstExpiry != nil {
                    foundHashes += 1
                }
                precondition(
                    !entry.isObject || entry.countedByteCount == entry.object().byteCount,
                    "the memory of a \(entry.type) has changed unnoticed")
                precondition(
                    layout.tableIndex(of: HashSlot(Int(entry.slot))!) == tableIndex,
                    "a key of slot \(entry.slot) at place \(tableIndex)")
            }
            precondition(
                found == contents.tables[tableIndex].count, "\(found) keys at \(tableIndex)")
            precondition(
                foundExpiring == contents.tables[tableIndex].expiringCount,
                "\(foundExpiring) keys expire at \(tableIndex)")
            precondition(
                foundHashes == contents.expiringHashCounts[tableIndex],
                "\(foundHashes) hashes have expiry times at \(tableIndex)")
            bytes += contents.tables[tableIndex].byteCount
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
    struct Lookup {
        let table: Int
        let hash: UInt32
        var location: SlotTable.Location?

        var entry: Entry? { location?.entry }
    }

    /// Looks the key up. A key whose time has come is not found; a primary also removes it.
    ///
    /// - Parameter hasDiskRoom: Without room a read removes nothing, because no reply on the key
    ///   could leave until the disk has the removal.
    @inline(__always)
    mutating func find(
        _ key: UnsafeRawBufferPointer, hash known: UInt32? = nil, in slot: HashSlot, now: Int64,
        isRead: Bool = false, hasDiskRoom: @autoclosure () -> Bool = true
    ) -> Lookup {
        let hash = known ?? hash(of: key)
        let table = layout.tableIndex(of: slot)
        precondition(
            layout.partition(of: slot) == index, "slot \(slot) is not in partition \(index)")
        writeOffsets.noteLookup(of: hash)
        var lookup = Lookup(
            table: table, hash: hash, location: contents.tables[table].find(key, hash: hash))
        if let entry = lookup.entry, entry.expires || entry.type == .hash,
            isExpired(entry, now: now)
        {
            if Mutant.replicaShowsExpired.isPlanted, role == .replica { return lookup }
            lookup.location = nil
            let removes = isRead ? authority.mayWriteUnasked && hasDiskRoom() : role == .primary
            guard removes else { return lookup }
            removeExpired(entry, now: now)
        }
        if !isRead, let entry = lookup.entry { willChange(entry) }
        return lookup
    }

    /// The entry of a key, even if it has expired. Unlike `find`, this changes nothing.
    func storedEntry(of key: UnsafeRawBufferPointer, in slot: HashSlot) -> Entry? {
        contents.tables[layout.tableIndex(of: slot)].find(key, hash: hash(of: key))?.entry
    }

    @inline(__always)
    func hash(of key: UnsafeRawBufferPointer) -> UInt32 { seed.hash(ofKey: key) }

    /// Counts a change of the key, marks its watches as changed, and signals its waiters.
    @inline(__always)
    mutating func noteChange(
        of key: UnsafeRawBufferPointer, hash: UInt32, in slot: HashSlot, isRemoved: Bool = false
    ) {
        changes &+= 1
        noteWrite(of: hash, isRemoval: isRemoved)
        if hasWaiters { signalWaiters(of: key, hash: hash, in: slot) }
        if tracksKeys { trackChange(of: key, hash: hash, in: slot) }
        guard !watches.isEmpty else { return }
        watches.change(key, hash: hash, in: slot, isRemoved: isRemoved)
    }

    /// Counts a change of something other than the value.
    mutating func noteChange(of entry: Entry, isRemoved: Bool = false) {
        noteChange(
            of: entry.key, hash: entry.hash, in: HashSlot(Int(entry.slot))!, isRemoved: isRemoved)
    }

    /// Redis: a key is gone *after* the millisecond it expires at. A hash is also gone when all its
    /// fields have expired.
    func isExpired(_ entry: Entry, now: Int64) -> Bool {
        if let when = contents.expiries.when(entry), now > when { return true }
        return entry.type == .hash && HashView(entry, now: now).isExpired
    }

    /// Sets or changes when the key expires, in Unix milliseconds.
    mutating func setExpiry(of entry: Entry, to when: Int64) {
        contents.setExpiry(of: entry, at: tableIndex(of: entry), to: when)
    }

    /// Does nothing when the key does not expire.
    @inline(__always)
    mutating func removeExpiry(of entry: Entry) {
        guard entry.expires else { return }
        contents.removeExpiry(of: entry, at: tableIndex(of: entry))
    }
}
