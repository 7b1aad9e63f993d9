/// A set of slots as a bitmap, with its canonical ranges.
///
/// The bitmap reaches only from the lowest slot to the highest, and takes at most 2 KiB. Entries
/// and events hold thousands of sets, and most of them are empty or one short range.
///
/// Ranges are canonical (ascending, never touching): `redis-cli --cluster check` compares them as
/// text between nodes.
public struct SlotSet: Hashable, Sendable {
    /// One bit for each slot. The first and the last word are never 0, so equal sets have equal
    /// fields.
    @usableFromInline var words: [UInt64] = []
    /// The number of words that the bitmap leaves out at its start; 0 in the empty set.
    @usableFromInline var skipped: Int32 = 0
    private var slotCount: Int32 = 0

    /// The empty set. It allocates nothing.
    public init() {}

    /// Number of slots in the set.
    public var count: Int { Int(slotCount) }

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
        word(slot.index &>> 6) & (1 &<< UInt64(slot.index & 63)) != 0
    }

    /// The bits of the 64 slots from `64 * index` on.
    @inlinable
    package func word(_ index: Int) -> UInt64 {
        let position = index &- Int(skipped)
        return position >= 0 && position < words.count ? words[position] : 0
    }

    /// The indexes of the stored words.
    private var window: Range<Int> { Int(skipped)..<Int(skipped) + words.count }

    /// Adds the slot, and returns whether it was absent before.
    @discardableResult
    public mutating func insert(_ slot: HashSlot) -> Bool {
        guard !contains(slot) else { return false }
        insert(SlotRange(slot))
        return true
    }

    /// Adds the range, 64 slots at a step.
    public mutating func insert(_ range: SlotRange) {
        let first = range.start.index
        let last = range.end.index
        widen(from: first >> 6, through: last >> 6)
        for index in (first >> 6)...(last >> 6) {
            var mask = UInt64.max
            if index == first >> 6 { mask &= .max << UInt64(first & 63) }
            if index == last >> 6 { mask &= .max >> UInt64(63 - (last & 63)) }
            slotCount += Int32((mask & ~words[index - Int(skipped)]).nonzeroBitCount)
            words[index - Int(skipped)] |= mask
        }
    }

    /// Removes the slot, and returns whether it was present before.
    @discardableResult
    public mutating func remove(_ slot: HashSlot) -> Bool {
        guard contains(slot) else { return false }
        words[slot.index >> 6 - Int(skipped)] &= ~(1 << UInt64(slot.index & 63))
        slotCount -= 1
        trim()
        return true
    }

    private mutating func widen(from first: Int, through last: Int) {
        if words.isEmpty { skipped = Int32(first) }
        if first < skipped {
            words.insert(contentsOf: repeatElement(0, count: Int(skipped) - first), at: 0)
            skipped = Int32(first)
        }
        if last >= window.upperBound {
            words.append(contentsOf: repeatElement(0, count: last + 1 - window.upperBound))
        }
    }

    /// Drops the empty words at both ends.
    private mutating func trim() {
        guard let first = words.firstIndex(where: { $0 != 0 }) else {
            self = SlotSet()
            return
        }
        while words.last == 0 { words.removeLast() }
        words.removeFirst(first)
        skipped += Int32(first)
    }

    /// The slots that are in both sets. Like all operations on two sets, it takes at most 256
    /// steps.
    public func intersection(_ other: SlotSet) -> SlotSet {
        combining(other, within: window.clamped(to: other.window)) { $0 & $1 }
    }

    /// The slots that are in either set.
    public func union(_ other: SlotSet) -> SlotSet { merging(other) { $0 | $1 } }

    /// The `limit` lowest slots, or all of them if there are fewer.
    public func first(_ limit: Int) -> SlotSet {
        guard count > limit else { return self }
        var result = SlotSet()
        for slot in slots.prefix(limit) { result.insert(slot) }
        return result
    }

    /// The slots of this set that are not in the other one.
    public func subtracting(_ other: SlotSet) -> SlotSet {
        window.overlaps(other.window) ? combining(other, within: window) { $0 & ~$1 } : self
    }

    /// The slots that are in exactly one of the sets.
    public func symmetricDifference(_ other: SlotSet) -> SlotSet { merging(other) { $0 ^ $1 } }

    /// Combines the sets by an operation that keeps the slots which only one of them has.
    private func merging(_ other: SlotSet, _ operation: (UInt64, UInt64) -> UInt64) -> SlotSet {
        guard !isEmpty, !other.isEmpty else { return isEmpty ? other : self }
        let end = max(window.upperBound, other.window.upperBound)
        return combining(other, within: Int(min(skipped, other.skipped))..<end, operation)
    }

    private func combining(
        _ other: SlotSet, within window: Range<Int>, _ operation: (UInt64, UInt64) -> UInt64
    ) -> SlotSet {
        var result = SlotSet()
        guard let first = window.first(where: { operation(word($0), other.word($0)) != 0 }),
            let last = window.last(where: { operation(word($0), other.word($0)) != 0 })
        else { return result }
        result.skipped = Int32(first)
        result.words = (first..<last + 1).map { operation(word($0), other.word($0)) }
        result.slotCount = Int32(result.words.reduce(0) { $0 + $1.nonzeroBitCount })
        return result
    }

    /// The slots in ascending order.
    public var slots: Slots { Slots(words: words, skipped: Int(skipped)) }

    /// Iterates over the slots of a set. It visits only the bits that are set, because most sets
    /// are small.
    public struct Slots: Sequence, IteratorProtocol, Sendable {
        private let words: [UInt64]
        private let skipped: Int
        private var index = 0
        /// Bits of the word at `index` that are still to come.
        private var rest: UInt64

        fileprivate init(words: [UInt64], skipped: Int) {
            self.words = words
            self.skipped = skipped
            rest = words.first ?? 0
        }

        /// The next higher slot; nil after the highest.
        public mutating func next() -> HashSlot? {
            while rest == 0 {
                guard index + 1 < words.count else { return nil }
                index += 1
                rest = words[index]
            }
            defer { rest &= rest - 1 }
            return HashSlot(unchecked: UInt16((skipped + index) << 6 + rest.trailingZeroBitCount))
        }
    }

    /// The canonical ranges: ascending, disjoint, no two of them touching.
    public var ranges: [SlotRange] {
        var result: [SlotRange] = []
        let limit = window.upperBound << 6
        var start = firstIndex(from: window.lowerBound << 6, isMember: true)
        while start < limit {
            let end = firstIndex(from: start, isMember: false)
            result.append(SlotRange(indexes: start..<end))
            start = firstIndex(from: end, isMember: true)
        }
        return result
    }

    /// The first slot from `start` on whose membership in the set equals `isMember`; the slot after
    /// the stored words when there is none among them.
    private func firstIndex(from start: Int, isMember: Bool) -> Int {
        var mask = UInt64.max << UInt64(start & 63)
        for index in (start >> 6)..<window.upperBound {
            let bits = (isMember ? word(index) : ~word(index)) & mask
            if bits != 0 { return index << 6 + bits.trailingZeroBitCount }
            mask = .max
        }
        return window.upperBound << 6
    }
}

extension SlotSet: CustomStringConvertible {
    /// The ranges, separated by spaces.
    public var description: String { ranges.map(\.description).joined(separator: " ") }
}
