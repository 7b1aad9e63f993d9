/// An optional value for each slot, stored as runs of slots with the same value. A cluster usually
/// has about as many runs as shards, and never more than slots.
///
/// Invariant: the runs are ascending and disjoint, and two runs that touch have different values.
/// So equal mappings have equal runs.
struct SlotRuns<Value: Hashable & Sendable>: Hashable, Sendable {
    struct Run: Hashable, Sendable {
        var indexes: Range<Int>
        let value: Value

        var range: SlotRange { SlotRange(indexes: indexes) }
    }

    private(set) var runs: [Run] = []

    subscript(slot: HashSlot) -> Value? {
        let position = runs.partitioningIndex { $0.indexes.upperBound > slot.index }
        guard position < runs.count, runs[position].indexes.lowerBound <= slot.index else {
            return nil
        }
        return runs[position].value
    }

    /// The runs that have at least one of these slots.
    func runs(overlapping indexes: Range<Int>) -> ArraySlice<Run> {
        let first = runs.partitioningIndex { $0.indexes.upperBound > indexes.lowerBound }
        return runs[first..<runs.partitioningIndex { $0.indexes.lowerBound >= indexes.upperBound }]
    }

    /// Gives the slots this value, or none. The ranges must be ascending and disjoint.
    mutating func set(_ ranges: [SlotRange], to value: Value?) {
        guard let first = ranges.first, let last = ranges.last else { return }
        // Include the runs that only touch the ranges, because they may merge with them.
        let span = runs(overlapping: first.start.index - 1..<last.end.index + 2).indices
        var merged = SlotRuns()
        var kept = 0
        for range in ranges {
            merged.append(kept..<range.start.index, of: self, within: span)
            if let value { merged.append(range.indexes, value) }
            kept = range.end.index + 1
        }
        merged.append(kept..<HashSlot.count, of: self, within: span)
        runs.replaceSubrange(span, with: merged.runs)
    }

    /// Appends what the runs of `other` at the positions `span` say about these slots.
    private mutating func append(_ indexes: Range<Int>, of other: SlotRuns, within span: Range<Int>)
    {
        guard !indexes.isEmpty else { return }
        for position in other.runs(overlapping: indexes).indices.clamped(to: span) {
            append(other.runs[position].indexes.clamped(to: indexes), other.runs[position].value)
        }
    }

    private mutating func append(_ indexes: Range<Int>, _ value: Value) {
        if let last = runs.last, last.indexes.upperBound == indexes.lowerBound, last.value == value
        {
            runs[runs.count - 1].indexes = last.indexes.lowerBound..<indexes.upperBound
        } else {
            runs.append(Run(indexes: indexes, value: value))
        }
    }

    /// The longest ranges in which each of the two mappings has one value, and these values differ;
    /// ascending.
    func changes(since earlier: SlotRuns) -> [(range: SlotRange, old: Value?, new: Value?)] {
        // This is fast, because both arrays almost always share their storage.
        guard runs != earlier.runs else { return [] }
        var changes: [(range: SlotRange, old: Value?, new: Value?)] = []
        var oldPosition = 0
        var newPosition = 0
        var start = 0
        while start < HashSlot.count {
            let old = earlier.stretch(from: start, searchingFrom: &oldPosition)
            let new = stretch(from: start, searchingFrom: &newPosition)
            let end = min(old.end, new.end)
            if old.value != new.value {
                changes.append((SlotRange(indexes: start..<end), old.value, new.value))
            }
            start = end
        }
        return changes
    }

    /// The value of the slot `start`, and the first later slot with another value.
    private func stretch(from start: Int, searchingFrom position: inout Int) -> (
        value: Value?, end: Int
    ) {
        while position < runs.count, runs[position].indexes.upperBound <= start { position += 1 }
        guard position < runs.count else { return (nil, HashSlot.count) }
        let indexes = runs[position].indexes
        return indexes.lowerBound <= start
            ? (runs[position].value, indexes.upperBound) : (nil, indexes.lowerBound)
    }
}

extension SlotRange {
    var indexes: Range<Int> { start.index..<end.index + 1 }
}
