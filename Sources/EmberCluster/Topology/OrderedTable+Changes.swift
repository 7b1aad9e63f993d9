// Compares two tables. If one is a changed copy of the other, that takes time in proportion to the
// changes (see "An entry costs what it changes" in ClusterEngine/DESIGN.md).

extension OrderedTable where Element: Equatable {
    /// An element that was added, removed or replaced.
    public struct Change: Sendable {
        /// The element in the earlier table; nil if it was added.
        public let old: Element?
        /// The element in the later table; nil if it was removed.
        public let new: Element?
        /// The number of elements with a lower id in the earlier table.
        public let oldPosition: Int
    }

    /// The elements that differ from those of an earlier table, in ascending order of their ids.
    public func changes(since earlier: Self) -> [Change] {
        if pages.sharesStorage(with: earlier.pages) { return [] }
        var changes: [Change] = []
        var old = earlier.makeIterator()
        var new = makeIterator()
        while true {
            old.skipEqualElements(with: &new)
            let oldID = old.id
            let newID = new.id
            guard let either = oldID ?? newID else { return changes }
            let id = Swift.min(either, newID ?? either)
            let position = oldID == nil ? earlier.count : old.pages[old.page].start + old.offset
            changes.append(
                Change(
                    old: oldID == id ? old.next() : nil, new: newID == id ? new.next() : nil,
                    oldPosition: position))
        }
    }
}

extension OrderedTable.Iterator where Element: Equatable {
    /// The id of the next element.
    fileprivate var id: Element.ID? { page < pages.count ? pages[page].elements[offset].id : nil }

    /// Advances both iterators until their next elements differ, or one of them is at its end.
    fileprivate mutating func skipEqualElements(with other: inout Self) {
        while page < pages.count, other.page < other.pages.count {
            if offset == 0, other.offset == 0,
                pages[page].elements.sharesStorage(with: other.pages[other.page].elements)
            {
                page += 1
                other.page += 1
            } else if pages[page].elements[offset] == other.pages[other.page].elements[other.offset]
            {
                advance()
                other.advance()
            } else {
                return
            }
        }
    }
}

extension OrderedTable: Equatable where Element: Equatable {
    /// Whether both tables have the same elements, however their pages divide them.
    public static func == (left: Self, right: Self) -> Bool {
        if left.pages.sharesStorage(with: right.pages) { return true }
        guard left.count == right.count else { return false }
        var one = left.makeIterator()
        var other = right.makeIterator()
        one.skipEqualElements(with: &other)
        return one.id == nil
    }
}

extension OrderedTable: Hashable where Element: Hashable {
    /// Hashes the elements, so that equal tables have equal hashes.
    public func hash(into hasher: inout Hasher) {
        hasher.combine(count)
        for element in self { hasher.combine(element) }
    }
}

extension Array {
    /// Whether both are copies of one array that neither has changed since.
    fileprivate func sharesStorage(with other: Self) -> Bool {
        withUnsafeBufferPointer { own in
            other.withUnsafeBufferPointer { $0.baseAddress == own.baseAddress }
        }
    }
}
