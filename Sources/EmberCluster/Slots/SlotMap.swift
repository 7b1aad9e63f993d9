/// Which shard serves each slot, stored as runs of slots with the same owner.
public struct SlotMap: Hashable, Sendable {
    /// What the map knows of one shard's slots without a walk.
    private struct Extent {
        var count: Int
        /// All of its slots are among these. The bounds do not shrink until it has no slots.
        var bounds: Range<Int>
    }

    private var owners = SlotRuns<ShardID>()
    /// One for each shard that has slots.
    private var extents: [ShardID: Extent] = [:]
    /// Number of slots with an owner.
    public private(set) var assignedCount = 0

    /// Creates a map in which every slot is unassigned.
    public init() {}

    /// Creates a map in which one shard owns every slot.
    public init(allOwnedBy shard: ShardID) { give([.all], to: shard) }

    /// The map that ``runs`` describes. Where runs overlap, the last one wins.
    public init(runs: some Sequence<(range: SlotRange, shard: ShardID)>) {
        for run in runs { give([run.range], to: run.shard) }
    }

    /// Whether every slot has an owner.
    public var isComplete: Bool { assignedCount == HashSlot.count }

    /// The shard that owns the slot; nil when the slot is unassigned. It is a binary search.
    public func owner(of slot: HashSlot) -> ShardID? { owners[slot] }

    /// Gives the slots to the shard, whoever had them.
    ///
    /// - Returns: The slots among them that the shard did not own before.
    @discardableResult
    public mutating func assign(_ slots: SlotSet, to shard: ShardID) -> SlotSet {
        var own = SlotSet()
        for range in slots.ranges { collect(range.indexes, of: shard, into: &own) }
        let new = slots.subtracting(own)
        give(new.ranges, to: shard)
        return new
    }

    /// Takes the slots from their owners. Slots without an owner are ignored.
    public mutating func unassign(_ slots: SlotSet) { give(slots.ranges, to: nil) }

    /// The number of slots that the shard owns. O(1).
    public func count(of shard: ShardID) -> Int { extents[shard]?.count ?? 0 }

    /// Whether the shard owns a slot. O(1).
    public func hasSlots(_ shard: ShardID) -> Bool { extents[shard] != nil }

    /// The slots of one shard. Walks the map from the shard's first slot to its last, which is all
    /// of a fragmented map. A loop over all shards should use ``slotsByShard``.
    public func slots(of shard: ShardID) -> SlotSet {
        var slots = SlotSet()
        if let extent = extents[shard] { collect(extent.bounds, of: shard, into: &slots) }
        return slots
    }

    /// Adds the shard's runs that have at least one of these slots.
    private func collect(_ indexes: Range<Int>, of shard: ShardID, into slots: inout SlotSet) {
        for run in owners.runs(overlapping: indexes) where run.value == shard {
            slots.insert(run.range)
        }
    }

    /// The slots of each shard that has some, from one walk over the map.
    public var slotsByShard: [ShardID: SlotSet] {
        var sets = [ShardID: SlotSet](minimumCapacity: extents.count)
        for run in owners.runs { sets[run.value, default: SlotSet()].insert(run.range) }
        return sets
    }

    /// The slots that some shard owns.
    package var assigned: SlotSet { isComplete ? .all : SlotSet(owners.runs.lazy.map(\.range)) }

    /// The slots that nobody serves.
    public var unassigned: SlotSet { isComplete ? SlotSet() : SlotSet.all.subtracting(assigned) }

    /// The ranges whose owner differs from that in an earlier map, ascending. Nil is no owner.
    package func changes(since earlier: SlotMap) -> [(
        range: SlotRange, old: ShardID?, new: ShardID?
    )] {
        owners.changes(since: earlier.owners)
    }

    /// The slots that have another owner in the other map, or none in one of them.
    package func slots(ownedOtherwiseIn other: SlotMap) -> SlotSet {
        SlotSet(changes(since: other).map(\.range))
    }

    /// The map as maximal runs of slots with one owner, ascending; unassigned slots are left out.
    public var runs: [(range: SlotRange, shard: ShardID)] {
        owners.runs.map { ($0.range, $0.value) }
    }

    /// - Parameter ranges: Ascending and disjoint.
    private mutating func give(_ ranges: [SlotRange], to shard: ShardID?) {
        for range in ranges {
            for run in owners.runs(overlapping: range.indexes) {
                uncount(run.indexes.clamped(to: range.indexes).count, of: run.value)
            }
        }
        owners.set(ranges, to: shard)
        guard let shard, let first = ranges.first, let last = ranges.last else { return }
        let count = ranges.reduce(0) { $0 + $1.count }
        let former = extents[shard] ?? Extent(count: 0, bounds: first.indexes)
        let start = min(first.start.index, former.bounds.lowerBound)
        let end = max(last.end.index + 1, former.bounds.upperBound)
        extents[shard] = Extent(count: former.count + count, bounds: start..<end)
        assignedCount += count
    }

    private mutating func uncount(_ count: Int, of shard: ShardID) {
        assignedCount -= count
        extents[shard]?.count -= count
        if extents[shard]?.count == 0 { extents[shard] = nil }
    }

    /// Two maps are equal when every slot has the same owner, whatever the order of assignment.
    public static func == (left: SlotMap, right: SlotMap) -> Bool { left.owners == right.owners }

    /// Hashes ``runs``, so that equal maps have equal hashes.
    public func hash(into hasher: inout Hasher) { hasher.combine(owners) }
}
