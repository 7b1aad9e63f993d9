/// A set of slots as a bitmap of 2 KiB, with its canonical ranges.
///
/// Ranges are canonical (ascending, never touching): `redis-cli --cluster check` compares them as
/// text between nodes.
public struct SlotSet: Hashable, Sendable {
    private static let wordCount = HashSlot.count / 64

    @usableFromInline var words: [UInt64]
    /// Number of slots in the set.
    public private(set) var count: Int

    /// The empty set. It takes its 2 KiB at once.
    public init() {
        words = [UInt64](repeating: 0, count: Self.wordCount)
        count = 0
    }

    /// Creates the set of the slots in these ranges. They may overlap, and may come in any order.
    public init(_ ranges: some Sequence<SlotRange>) {
        self.init()
        for range in ranges { insert(range) }
    }

    /// The set of one slot.
    public init(_ slot: HashSlot) {
        self.init()
        insert(slot)
    }

    /// All 16,384 slots.
    public static var all: SlotSet { SlotSet([SlotRange.all]) }

    /// Whether the set has no slots. O(1).
    public var isEmpty: Bool { count == 0 }

    /// Whether the slot is in the set. O(1).
    @inlinable
    public func contains(_ slot: HashSlot) -> Bool {
        words[slot.index &>> 6] & (1 &<< UInt64(slot.index & 63)) != 0
    }

    /// Adds the slot, and returns whether it was absent before.
    @discardableResult
    public mutating func insert(_ slot: HashSlot) -> Bool {
        let bit: UInt64 = 1 << UInt64(slot.index & 63)
        guard words[slot.index >> 6] & bit == 0 else { return false }
        words[slot.index >> 6] |= bit
        count += 1
        return true
    }

    /// Adds the range, 64 slots at a step.
    public mutating func insert(_ range: SlotRange) {
        let first = range.start.index
        let last = range.end.index
        for index in (first >> 6)...(last >> 6) {
            var mask = UInt64.max
            if index == first >> 6 { mask &= .max << UInt64(first & 63) }
            if index == last >> 6 { mask &= .max >> UInt64(63 - (last & 63)) }
            count += (mask & ~words[index]).nonzeroBitCount
            words[index] |= mask
        }
    }

    /// Removes the slot, and returns whether it was present before.
    @discardableResult
    public mutating func remove(_ slot: HashSlot) -> Bool {
        let bit: UInt64 = 1 << UInt64(slot.index & 63)
        guard words[slot.index >> 6] & bit != 0 else { return false }
        words[slot.index >> 6] &= ~bit
        count -= 1
        return true
    }

    /// The slots that are in both sets. Like all operations on two sets, it takes 256 steps.
    public func intersection(_ other: SlotSet) -> SlotSet {
        combining(other) { $0 & $1 }
    }

    /// The slots that are in either set.
    public func union(_ other: SlotSet) -> SlotSet {
        combining(other) { $0 | $1 }
    }

    /// The `limit` lowest slots, or all of them if there are fewer.
    public func first(_ limit: Int) -> SlotSet {
        guard count > limit else { return self }
        var result = SlotSet()
        for slot in slots.prefix(limit) { result.insert(slot) }
        return result
    }

    /// The slots of this set that are not in the other one.
    public func subtracting(_ other: SlotSet) -> SlotSet {
        combining(other) { $0 & ~$1 }
    }

    /// The slots that are in exactly one of the sets.
    public func symmetricDifference(_ other: SlotSet) -> SlotSet {
        combining(other) { $0 ^ $1 }
    }

    private func combining(_ other: SlotSet, _ operation: (UInt64, UInt64) -> UInt64) -> SlotSet {
        var result = SlotSet()
        for index in 0..<Self.wordCount {
            result.words[index] = operation(words[index], other.words[index])
            result.count += result.words[index].nonzeroBitCount
        }
        return result
    }

    /// The slots in ascending order.
    public var slots: Slots { Slots(words: words) }

    /// Iterates over the slots of a set. It visits only the bits that are set, because most sets
    /// are small.
    public struct Slots: Sequence, IteratorProtocol, Sendable {
        private let words: [UInt64]
        private var index = 0
        /// Bits of the word at `index` that are still to come.
        private var rest: UInt64

        fileprivate init(words: [UInt64]) {
            self.words = words
            rest = words[0]
        }

        /// The next higher slot; nil after the highest.
        public mutating func next() -> HashSlot? {
            while rest == 0 {
                guard index + 1 < words.count else { return nil }
                index += 1
                rest = words[index]
            }
            defer { rest &= rest - 1 }
            return HashSlot(unchecked: UInt16(index << 6 + rest.trailingZeroBitCount))
        }
    }

    /// The canonical ranges: ascending, disjoint, no two of them touching.
    public var ranges: [SlotRange] {
        var result: [SlotRange] = []
        var start = firstIndex(from: 0, isMember: true)
        while start < HashSlot.count {
            let end = firstIndex(from: start, isMember: false)
            result.append(SlotRange(indexes: start..<end))
            start = firstIndex(from: end, isMember: true)
        }
        return result
    }

    /// The first slot from `start` on whose membership in the set equals `isMember`;
    /// `HashSlot.count` when there is none.
    private func firstIndex(from start: Int, isMember: Bool) -> Int {
        var mask = UInt64.max << UInt64(start & 63)
        for index in (start >> 6)..<Self.wordCount {
            let bits = (isMember ? words[index] : ~words[index]) & mask
            if bits != 0 { return index << 6 + bits.trailingZeroBitCount }
            mask = .max
        }
        return HashSlot.count
    }
}

extension SlotSet: CustomStringConvertible {
    /// The ranges, separated by spaces.
    public var description: String { ranges.map(\.description).joined(separator: " ") }
}
