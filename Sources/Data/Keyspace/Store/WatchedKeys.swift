// `WATCH`: what a transaction needs to know at `EXEC`. A key counts as changed when Redis 7 says
// so: after every write to it, also one that stores the same value, and when it expires. `FLUSHALL`
// changes the keys that exist. If another shard had the slot in between, all of its keys count as
// changed, because nobody here knows what was written there.

package import EmberCluster

/// One key that one connection watches.
///
/// Owner: the partition of its slot. The connection holds a reference and hands it back to the
/// keyspace, which reads and changes it under that partition's lock only (hence unchecked).
package final class WatchedKey: @unchecked Sendable {
    package let slot: HashSlot
    let hash: UInt32
    package let key: [UInt8]
    /// Whether a change of a stream's groups counts. As in Redis, it does not for `WATCH`.
    fileprivate let seesGroups: Bool
    fileprivate var isChanged = false
    /// Its position in its list; nil when it is not in the table.
    fileprivate var position: Int?
    /// Whether the key was stored but had expired when the watch began. Its removal is then no
    /// change.
    fileprivate var wasExpired: Bool

    fileprivate init(
        _ key: UnsafeRawBufferPointer, hash: UInt32, slot: HashSlot, wasExpired: Bool,
        seesGroups: Bool
    ) {
        self.slot = slot
        self.hash = hash
        self.key = Array(key)
        self.wasExpired = wasExpired
        self.seesGroups = seesGroups
    }

    fileprivate var list: WatchList { WatchList(hash: hash, seesGroups: seesGroups) }

    fileprivate func isKey(_ other: UnsafeRawBufferPointer, in otherSlot: HashSlot) -> Bool {
        slot == otherSlot && key.withUnsafeBytes { $0.hasSameBytes(as: other) }
    }
}

/// Names a list of the watches in a slot. Those that see groups have their own, because otherwise
/// each read of a consumer group would visit all watches of its stream, and remove none.
private struct WatchList: Hashable {
    let hash: UInt32
    let seesGroups: Bool
}

/// The watched keys of one partition, by slot and by the hash of the key. A watch is added and
/// removed in constant time, however often its key is watched.
///
/// A connection that vanishes without releasing its keys drops its references. Such keys are
/// removed when the number of watched keys has doubled.
struct WatchedKeys {
    private static let sweepMinimum = 64
    /// A larger container is freed when it becomes empty.
    private static let spareCapacityLimit = 16

    private var slots: [HashSlot: [WatchList: [WatchedKey]]] = [:]
    /// Empty containers for the next watch, which then allocates none.
    private var spareLists: [WatchList: [WatchedKey]] = [:]
    private var spareList: [WatchedKey] = []
    private(set) var count = 0
    private var sweepCount = sweepMinimum
    /// The watches that a script has changed, as they were before. Nil outside of a script.
    private var journal: [(watched: WatchedKey, wasExpired: Bool)]?

    @inline(__always) var isEmpty: Bool { count == 0 }

    mutating func insert(_ watched: WatchedKey) {
        if count >= sweepCount { sweep() }
        update(watched.slot, watched.list) { list in
            watched.position = list.count
            list.append(watched)
        }
    }

    /// Does nothing when the key has changed: it is not in the table any more.
    mutating func remove(_ watched: WatchedKey) {
        guard let position = watched.position else { return }
        update(watched.slot, watched.list) { Self.remove(at: position, from: &$0) }
    }

    /// Somebody has written or removed the key.
    mutating func change(
        _ key: UnsafeRawBufferPointer, hash: UInt32, in slot: HashSlot, isRemoved: Bool
    ) {
        guard slots[slot] != nil else { return }
        change(key, WatchList(hash: hash, seesGroups: false), in: slot, isRemoved: isRemoved)
        change(key, WatchList(hash: hash, seesGroups: true), in: slot, isRemoved: isRemoved)
    }

    private mutating func change(
        _ key: UnsafeRawBufferPointer, _ name: WatchList, in slot: HashSlot, isRemoved: Bool
    ) {
        guard slots[slot]?[name] != nil else { return }
        var touched: [(watched: WatchedKey, wasExpired: Bool)] = []
        let keepsJournal = journal != nil
        defer { journal?.append(contentsOf: touched) }
        removeAll(slot, name) { watched in
            guard watched.isKey(key, in: slot) else { return false }
            if keepsJournal { touched.append((watched, watched.wasExpired)) }
            if isRemoved, watched.wasExpired {
                watched.wasExpired = false
                return false
            }
            watched.isChanged = true
            return true
        }
    }

    /// Somebody has changed the groups of the stream. No journal undoes that.
    mutating func changeGroups(of key: UnsafeRawBufferPointer, hash: UInt32, in slot: HashSlot) {
        let name = WatchList(hash: hash, seesGroups: true)
        guard slots[slot]?[name] != nil else { return }
        removeAll(slot, name) { watched in
            watched.isChanged = watched.isKey(key, in: slot)
            return watched.isChanged
        }
    }

    /// The following calls of ``change(_:hash:in:isRemoved:)`` can be undone.
    mutating func beginJournal() { journal = [] }

    mutating func endJournal(undoing: Bool) {
        guard let entries = journal.take(), undoing else { return }
        for (watched, wasExpired) in entries.reversed() {
            watched.isChanged = false
            watched.wasExpired = wasExpired
            if watched.position == nil { insert(watched) }
        }
    }

    /// Changes all keys of the slot.
    mutating func changeAll(in slot: HashSlot) {
        for watched in (slots.removeValue(forKey: slot) ?? [:]).values.joined() {
            watched.isChanged = true
            watched.position = nil
            count -= 1
        }
    }

    /// Changes all keys for which `isChanged` holds.
    mutating func changeAll(where isChanged: (WatchedKey) -> Bool) {
        removeAll { watched in
            watched.isChanged = isChanged(watched)
            return watched.isChanged
        }
    }

    /// Removes the keys that no connection refers to any more.
    private mutating func sweep() {
        removeAll { isKnownUniquelyReferenced(&$0) }
        sweepCount = max(2 * count, Self.sweepMinimum)
    }

    private mutating func removeAll(where isRemoved: (inout WatchedKey) -> Bool) {
        for (slot, names) in slots.mapValues({ Array($0.keys) }) {
            for name in names { removeAll(slot, name, where: isRemoved) }
        }
    }

    private mutating func removeAll(
        _ slot: HashSlot, _ name: WatchList, where isRemoved: (inout WatchedKey) -> Bool
    ) {
        update(slot, name) { list in
            for position in (0..<list.count).reversed() where isRemoved(&list[position]) {
                Self.remove(at: position, from: &list)
            }
        }
    }

    /// The last watch takes the free position.
    private static func remove(at position: Int, from list: inout [WatchedKey]) {
        list.swapAt(position, list.count - 1)
        list[position].position = position
        list.removeLast().position = nil
    }

    /// Changes one list in place, and keeps no empty one.
    private mutating func update(
        _ slot: HashSlot, _ name: WatchList, _ body: (inout [WatchedKey]) -> Void
    ) {
        var lists = slots.removeValue(forKey: slot) ?? exchange(&spareLists, with: [:])
        var list = lists.removeValue(forKey: name) ?? exchange(&spareList, with: [])
        count -= list.count
        body(&list)
        count += list.count
        if !list.isEmpty {
            lists[name] = list
        } else if list.capacity <= Self.spareCapacityLimit {
            spareList = list
        }
        if !lists.isEmpty {
            slots[slot] = lists
        } else if lists.capacity <= Self.spareCapacityLimit {
            spareLists = lists
        }
    }
}

extension StorePartition {
    /// For tests: the number of watches that are not known to be over.
    package var watchCount: Int { watches.count }

    /// Remembers the key as it is now.
    mutating func watch(
        _ key: UnsafeRawBufferPointer, in slot: HashSlot, now: Int64, seesGroups: Bool = false
    ) -> WatchedKey {
        let hash = hash(of: key)
        let watched = WatchedKey(
            key, hash: hash, slot: slot,
            wasExpired: hasExpiredEntry(key, hash: hash, in: slot, now: now), seesGroups: seesGroups
        )
        watches.insert(watched)
        return watched
    }

    /// Remembers the key with the groups of a stream, which a move must not lose.
    mutating func watchWhole(
        _ key: UnsafeRawBufferPointer, in slot: HashSlot, now: Int64
    ) -> WatchedKey {
        watch(key, in: slot, now: now, seesGroups: true)
    }

    /// Whether nobody has changed the key since it was watched, and it has not expired since.
    func isUnchanged(_ watched: WatchedKey, now: Int64) -> Bool {
        guard !watched.isChanged else { return false }
        let hasExpired = watched.key.withUnsafeBytes { key in
            hasExpiredEntry(key, hash: watched.hash, in: watched.slot, now: now)
        }
        return !hasExpired || watched.wasExpired
    }

    /// The keys of the slot may have been written elsewhere.
    mutating func changeWatches(in slot: HashSlot) {
        guard !watches.isEmpty else { return }
        watches.changeAll(in: slot)
    }

    /// Every key that is stored goes, in one slot or in all.
    mutating func changeWatchesOfStoredKeys(in slot: HashSlot? = nil) {
        guard !watches.isEmpty else { return }
        let contents = contents.tables
        let layout = layout
        watches.changeAll { watched in
            guard watched.slot == slot ?? watched.slot else { return false }
            let table = contents[layout.tableIndex(of: watched.slot)]
            let isStored = watched.key.withUnsafeBytes { key in
                table.find(key, hash: watched.hash) != nil
            }
            defer { watched.wasExpired = false }
            return isStored && !watched.wasExpired
        }
    }

    private func hasExpiredEntry(
        _ key: UnsafeRawBufferPointer, hash: UInt32, in slot: HashSlot, now: Int64
    ) -> Bool {
        contents.tables[layout.tableIndex(of: slot)].find(key, hash: hash)
            .map { isExpired($0.entry, now: now) } ?? false
    }
}
