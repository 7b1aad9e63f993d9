// The heaviest names of a stream, in bounded memory. This is Space-Saving (Metwally, Agrawal and
// El Abbadi, 2005) with weights, in the form that can be merged (Agarwal et al., "Mergeable
// Summaries", 2012). It drops names in batches, so it needs no heap.

/// The counts of one name in ``HeavyHitters``.
package protocol Tally: Hashable, Sendable {
    /// The count by which names are ranked.
    var weight: UInt64 { get }
    mutating func add(_ other: Self)
}

/// Counts by name. A name with more than 1/``capacity`` of all weight is never dropped.
///
/// Invariants: the true weight of an item is in `weight...(weight + missed)`. That of any other
/// name is at most ``floor``.
package struct HeavyHitters<Counts: Tally>: Hashable, Sendable {
    package struct Item: Hashable, Sendable {
        package let name: [UInt8]
        /// The counts since the name last entered the table.
        package var counts: Counts
        /// An upper bound on the weight that the name had before it entered the table. 0 means that
        /// the counts are exact.
        package var missed: UInt64

        package init(name: [UInt8], counts: Counts, missed: UInt64) {
            self.name = name
            self.counts = counts
            self.missed = missed
        }

        fileprivate var upperBound: UInt64 { counts.weight.addingClamped(missed) }
    }

    /// The number of items after ``trim()``. Until then there may be twice as many.
    package static var capacity: Int { 128 }

    package private(set) var items: [Item] = []
    package private(set) var floor: UInt64 = 0
    private var indices: [[UInt8]: Int] = [:]

    package init() {}

    /// Restores a table from its items; nil if a name occurs twice.
    package init?(items: [Item], floor: UInt64) {
        self.items = items
        self.floor = floor
        index()
        guard indices.count == items.count else { return nil }
    }

    /// The items by their counted weight, the heaviest first.
    package var heaviest: [Item] { sorted { $0.counts.weight } }

    package mutating func add(_ counts: Counts, to name: [UInt8]) {
        if let index = indices[name] { return items[index].counts.add(counts) }
        indices[name] = items.count
        items.append(Item(name: name, counts: counts, missed: floor))
        if items.count >= 2 * Self.capacity { trim() }
    }

    /// Adds the counts of another stream, and trims.
    package mutating func merge(_ other: HeavyHitters) {
        for index in items.indices where other.indices[items[index].name] == nil {
            items[index].missed = items[index].missed.addingClamped(other.floor)
        }
        for var item in other.items {
            if let index = indices[item.name] {
                items[index].counts.add(item.counts)
                items[index].missed = items[index].missed.addingClamped(item.missed)
            } else {
                item.missed = item.missed.addingClamped(floor)
                items.append(item)
            }
        }
        floor = floor.addingClamped(other.floor)
        trim()
    }

    /// Keeps the ``capacity`` items that may be the heaviest.
    package mutating func trim() {
        items = sorted { $0.upperBound }
        if items.count > Self.capacity {
            floor = max(floor, items[Self.capacity].upperBound)
            items.removeLast(items.count - Self.capacity)
        }
        index()
    }

    private func sorted(by weight: (Item) -> UInt64) -> [Item] {
        items.sorted {
            let left = weight($0)
            let right = weight($1)
            return left == right ? $0.name.lexicographicallyPrecedes($1.name) : left > right
        }
    }

    private mutating func index() {
        indices.removeAll(keepingCapacity: true)
        for (index, item) in items.enumerated() { indices[item.name] = index }
    }
}

extension UInt64 {
    /// The sum, or the largest number if the sum overflows.
    package func addingClamped(_ other: UInt64) -> UInt64 {
        let (sum, overflows) = addingReportingOverflow(other)
        return overflows ? .max : sum
    }
}
