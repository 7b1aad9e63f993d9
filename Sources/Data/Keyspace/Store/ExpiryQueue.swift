import CMalloc

/// The keys that expire, soonest first: a binary heap in which each entry knows its index
/// (``Entry/expiryIndex``), so that a change or a removal finds it at once.
/// `Heap` cannot tell an item its index.
///
/// The heap doubles until it fills one block. From then on it grows and shrinks by whole blocks, so
/// no change copies more than one.
///
/// The one place where an entry's expiry is kept. Times are Unix milliseconds.
struct ExpiryQueue: ~Copyable {
    private struct Item {
        var when: Int64
        var entry: Entry
    }

    private static let initialCapacity = 16
    /// Items in a block: 1 MiB, which is copied in a fraction of a millisecond.
    static var blockCapacity: Int { 1 << 16 }
    static let itemByteCount = MemoryLayout<Item>.stride

    /// The first block.
    private var items: UnsafeMutablePointer<Item>?
    private var laterBlocks: [UnsafeMutablePointer<Item>] = []
    private var capacity = 0
    private(set) var count = 0

    deinit {
        items?.deallocate()
        for block in laterBlocks { block.deallocate() }
    }

    var byteCount: Int { capacity &* Self.itemByteCount }

    /// The entry that expires first.
    var first: (when: Int64, entry: Entry)? {
        guard count > 0, let items else { return nil }
        return (items[0].when, items[0].entry)
    }

    /// Calls `body` with up to `limit` times and keys, from evenly spaced indices of the heap.
    func sample(_ limit: Int, _ body: (Int64, Entry) -> Void) {
        let size = min(limit, count)
        for index in 0..<size {
            let item = self[(2 * index + 1) * count / (2 * size)]
            body(item.when, item.entry)
        }
    }

    /// - Parameter position: In `0..<count`.
    func entry(at position: Int) -> Entry { self[position].entry }

    /// When the entry expires; nil when it does not.
    @inline(__always)
    func when(_ entry: Entry) -> Int64? {
        guard entry.expires, items != nil else { return nil }
        return self[Int(entry.expiryIndex)].when
    }

    /// Asks the processor for the time of an entry that expires.
    @inline(__always)
    func prefetch(_ entry: Entry) { ember_prefetch(address(of: Int(entry.expiryIndex))) }

    /// Sets or changes when the entry expires.
    mutating func set(_ entry: Entry, when: Int64) {
        var index = Int(entry.expiryIndex)
        if !entry.expires {
            if count == capacity { grow() }
            index = count
            count += 1
        }
        sift(Item(when: when, entry: entry), at: index)
    }

    /// Does nothing when the entry does not expire.
    mutating func remove(_ entry: Entry) {
        guard entry.expires, items != nil else { return }
        let index = Int(entry.expiryIndex)
        entry.expiryIndex = Entry.noExpiry
        count -= 1
        if index < count { sift(self[count], at: index) }
        if capacity > Self.blockCapacity {
            // Half a block stays free, so a count at the border does not allocate again and again.
            guard capacity - count > Self.blockCapacity * 3 / 2 else { return }
            laterBlocks.removeLast().deallocate()
            capacity -= Self.blockCapacity
        } else if capacity > Self.initialCapacity, count < capacity / 4 {
            reallocate(capacity: capacity / 2)
        }
    }

    /// The entry has moved to a new block.
    func replace(_ old: Entry, by new: Entry) {
        guard old.expires, items != nil else { return }
        new.expiryIndex = old.expiryIndex
        address(of: Int(old.expiryIndex)).pointee.entry = new
    }

    @inline(__always)
    private func address(of index: Int) -> UnsafeMutablePointer<Item> {
        if _fastPath(index < Self.blockCapacity) { return items! + index }
        return laterBlocks[index / Self.blockCapacity - 1] + index % Self.blockCapacity
    }

    private subscript(index: Int) -> Item {
        @inline(__always) get { address(of: index).pointee }
    }

    /// Puts the item where it belongs, starting at an index that is free to use.
    private func sift(_ item: Item, at start: Int) {
        var index = start
        while index > 0, item.when < self[(index - 1) / 2].when {
            put(self[(index - 1) / 2], at: index)
            index = (index - 1) / 2
        }
        while true {
            var child = 2 * index + 1
            guard child < count else { break }
            if child + 1 < count, self[child + 1].when < self[child].when { child += 1 }
            guard self[child].when < item.when else { break }
            put(self[child], at: index)
            index = child
        }
        put(item, at: index)
    }

    @inline(__always)
    private func put(_ item: Item, at index: Int) {
        address(of: index).pointee = item
        item.entry.expiryIndex = UInt32(truncatingIfNeeded: index)
    }

    private mutating func grow() {
        guard capacity >= Self.blockCapacity else {
            return reallocate(capacity: max(Self.initialCapacity, 2 * capacity))
        }
        laterBlocks.append(.allocate(capacity: Self.blockCapacity))
        capacity += Self.blockCapacity
    }

    private mutating func reallocate(capacity newCapacity: Int) {
        let moved = UnsafeMutablePointer<Item>.allocate(capacity: newCapacity)
        if let items {
            moved.update(from: items, count: min(capacity, newCapacity))
            items.deallocate()
        }
        items = moved
        capacity = newCapacity
    }

    /// For tests: parents expire no later than their children, and entries know their indices.
    func checkInvariants() {
        for index in 0..<count {
            precondition(
                self[index].entry.expiryIndex == UInt32(index), "place \(index) is not known")
            precondition(
                index == 0 || self[(index - 1) / 2].when <= self[index].when,
                "place \(index) expires before its parent")
        }
    }
}
