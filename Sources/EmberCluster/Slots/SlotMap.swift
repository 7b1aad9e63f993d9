/// Which shard serves each slot, stored as runs of slots with the same owner.
public struct SlotMap: Hashable, Sendable {
    /// The slots of one shard, so that a fragmented map is not searched for them.
    private struct Holding {
        var count = 0
        /// The value of each run is true.
        var slots = SlotRuns<Bool>()
    }

    private var owners = SlotRuns<ShardID>()
    /// One for each shard that has slots.
    private var holdings: [ShardID: Holding] = [:]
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
        let new = slots.subtracting(self.slots(of: shard))
        give(new.ranges, to: shard)
        return new
    }

    /// Takes the slots from their owners. Slots without an owner are ignored.
    public mutating func unassign(_ slots: SlotSet) { give(slots.ranges, to: nil) }

    /// The number of slots that the shard owns. O(1).
    public func count(of shard: ShardID) -> Int { holdings[shard]?.count ?? 0 }

    /// Whether the shard owns a slot. O(1).
    public func hasSlots(_ shard: ShardID) -> Bool { holdings[shard] != nil }

    /// The slots of one shard. It takes one step for each of that shard's ranges.
    public func slots(of shard: ShardID) -> SlotSet {
        SlotSet((holdings[shard]?.slots.runs ?? []).lazy.map(\.range))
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
        var losers: [ShardID] = []
        var losses: [ShardID: [SlotRange]] = [:]
        for range in ranges {
            for run in owners.runs(overlapping: range.indexes) {
                if losses[run.value] == nil { losers.append(run.value) }
                let lost = SlotRange(indexes: run.indexes.clamped(to: range.indexes))
                losses[run.value, default: []].append(lost)
            }
        }
        for loser in losers { record(losses[loser] ?? [], asOwned: false, by: loser) }
        owners.set(ranges, to: shard)
        if let shard { record(ranges, asOwned: true, by: shard) }
    }

    /// - Parameter ranges: The shard has gained all of them, or lost all of them.
    private mutating func record(_ ranges: [SlotRange], asOwned isOwned: Bool, by shard: ShardID) {
        let change = ranges.reduce(0) { $0 + $1.count } * (isOwned ? 1 : -1)
        var holding = holdings.removeValue(forKey: shard) ?? Holding()
        holding.slots.set(ranges, to: isOwned ? true : nil)
        holding.count += change
        assignedCount += change
        if holding.count > 0 { holdings[shard] = holding }
    }

    /// Two maps are equal when every slot has the same owner, whatever the order of assignment.
    public static func == (left: SlotMap, right: SlotMap) -> Bool { left.owners == right.owners }

    /// Hashes ``runs``, so that equal maps have equal hashes.
    public func hash(into hasher: inout Hasher) { hasher.combine(owners) }
}
