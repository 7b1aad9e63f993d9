/// Which shard serves each slot: 16,384 small integers into a list of shards, 32 KiB in all.
///
/// Invariant: an entry is 0 (unassigned) or `1 + position` of a shard in `shards`.
public struct SlotMap: Hashable, Sendable {
    /// What the map knows of one shard's slots without a walk.
    private struct Extent {
        var count = 0
        /// All of its slots are among these. The bounds do not shrink until it has no slots.
        var bounds = 0..<0

        mutating func add(_ index: Int) {
            bounds =
                count == 0
                ? index..<index + 1
                : min(index, bounds.lowerBound)..<max(index + 1, bounds.upperBound)
            count += 1
        }
    }

    private var owners: [UInt16]
    /// The shards that own or once owned a slot. `owners` refers to them by position, so a shard
    /// keeps its position while it has slots.
    private var shards: [ShardID]
    /// One for each element of `shards`.
    private var extents: [Extent] = []
    /// The entry of `owners` that stands for each element of `shards`.
    private var entries: [ShardID: UInt16] = [:]
    /// Number of slots with an owner.
    public private(set) var assignedCount: Int

    /// Creates a map in which every slot is unassigned.
    public init() {
        owners = [UInt16](repeating: 0, count: HashSlot.count)
        shards = []
        assignedCount = 0
    }

    /// Creates a map in which one shard owns every slot.
    public init(allOwnedBy shard: ShardID) {
        self.init()
        assign(.all, to: shard)
    }

    /// The map that ``runs`` describes. Where runs overlap, the last one wins.
    public init(runs: some Sequence<(range: SlotRange, shard: ShardID)>) {
        self.init()
        for run in runs {
            let owner = position(of: run.shard)
            for slot in run.range.slots { give(slot, to: owner) }
        }
    }

    /// Whether every slot has an owner.
    public var isComplete: Bool { assignedCount == HashSlot.count }

    /// The shard that owns the slot; nil when the slot is unassigned.
    public func owner(of slot: HashSlot) -> ShardID? {
        let owner = owners[slot.index]
        return owner == 0 ? nil : shards[Int(owner) - 1]
    }

    /// Gives the slots to the shard, whoever had them.
    ///
    /// - Returns: The slots among them that the shard did not own before.
    @discardableResult
    public mutating func assign(_ slots: SlotSet, to shard: ShardID) -> SlotSet {
        let owner = position(of: shard)
        var new = SlotSet()
        for slot in slots.slots where owners[slot.index] != owner {
            give(slot, to: owner)
            new.insert(slot)
        }
        return new
    }

    /// Takes the slots from their owners. Slots without an owner are ignored.
    public mutating func unassign(_ slots: SlotSet) {
        for slot in slots.slots where owners[slot.index] != 0 {
            extents[Int(owners[slot.index]) - 1].count -= 1
            owners[slot.index] = 0
            assignedCount -= 1
        }
    }

    /// The number of slots that the shard owns. O(1).
    public func count(of shard: ShardID) -> Int {
        entries[shard].map { extents[Int($0) - 1].count } ?? 0
    }

    /// Whether the shard owns a slot. O(1).
    public func hasSlots(_ shard: ShardID) -> Bool { count(of: shard) > 0 }

    /// The slots of one shard. Walks the map from the shard's first slot to its last, which is all
    /// of a fragmented map. A loop over all shards should use ``slotsByShard``.
    public func slots(of shard: ShardID) -> SlotSet {
        guard let owner = entries[shard], extents[Int(owner) - 1].count > 0 else {
            return SlotSet()
        }
        return slots(of: owner, within: extents[Int(owner) - 1].bounds)
    }

    /// The slots of each shard that has some, from one walk over the map.
    public var slotsByShard: [ShardID: SlotSet] {
        var sets = [SlotSet](repeating: SlotSet(), count: shards.count)
        forEachRun { range, owner in if owner != 0 { sets[Int(owner) - 1].insert(range) } }
        return Dictionary(uniqueKeysWithValues: zip(shards, sets).filter { !$1.isEmpty })
    }

    /// The slots that nobody serves.
    public var unassigned: SlotSet {
        isComplete ? SlotSet() : slots(of: 0, within: owners.indices)
    }

    private func slots(of owner: UInt16, within bounds: Range<Int>) -> SlotSet {
        var slots = SlotSet()
        forEachRun(within: bounds) { range, other in if other == owner { slots.insert(range) } }
        return slots
    }

    /// The slots that have another owner in the other map, or none in one of them.
    package func slots(ownedOtherwiseIn other: SlotMap) -> SlotSet {
        var slots = SlotSet()
        guard shards == other.shards else {
            for slot in SlotRange.all.slots where owner(of: slot) != other.owner(of: slot) {
                slots.insert(slot)
            }
            return slots
        }
        guard owners != other.owners else { return slots }
        for index in owners.indices where owners[index] != other.owners[index] {
            slots.insert(HashSlot(unchecked: UInt16(index)))
        }
        return slots
    }

    /// The map as maximal runs of slots with one owner, ascending; unassigned slots are left out.
    public var runs: [(range: SlotRange, shard: ShardID)] {
        var result: [(range: SlotRange, shard: ShardID)] = []
        forEachRun { range, owner in
            if owner != 0 { result.append((range, shards[Int(owner) - 1])) }
        }
        return result
    }

    /// Calls `body` for each run of slots with the same owner. This runs many times for every
    /// change of the topology, so it compares four slots at a time, without bounds checks.
    /// The first run begins with `bounds`, and the last one may reach beyond them.
    private func forEachRun(
        within bounds: Range<Int> = 0..<HashSlot.count, _ body: (SlotRange, UInt16) -> Void
    ) {
        owners.withUnsafeBytes { bytes in
            let owners = bytes.bindMemory(to: UInt16.self)
            var start = bounds.lowerBound
            while start < bounds.upperBound {
                let owner = owners[start]
                let four = UInt64(owner) &* 0x0001_0001_0001_0001
                var end = start &+ 1
                while end < owners.count {
                    if end & 3 == 0, bytes.load(fromByteOffset: 2 &* end, as: UInt64.self) == four {
                        end &+= 4
                    } else if owners[end] == owner {
                        end &+= 1
                    } else {
                        break
                    }
                }
                body(SlotRange(indexes: start..<end), owner)
                start = end
            }
        }
    }

    private mutating func give(_ slot: HashSlot, to owner: UInt16) {
        let former = Int(owners[slot.index])
        if former == 0 { assignedCount += 1 } else { extents[former - 1].count -= 1 }
        extents[Int(owner) - 1].add(slot.index)
        owners[slot.index] = owner
    }

    private mutating func position(of shard: ShardID) -> UInt16 {
        if let known = entries[shard] { return known }
        // Reuse the position of a shard that has no slots any more, so that the list stays bounded.
        let position = extents.firstIndex { $0.count == 0 } ?? shards.count
        if position < shards.count {
            entries[shards[position]] = nil
            shards[position] = shard
        } else {
            shards.append(shard)
            extents.append(Extent())
        }
        entries[shard] = UInt16(position + 1)
        return UInt16(position + 1)
    }

    /// Two maps are equal when every slot has the same owner, whatever the order of assignment.
    public static func == (left: SlotMap, right: SlotMap) -> Bool {
        guard left.assignedCount == right.assignedCount else { return false }
        if left.owners == right.owners && left.shards == right.shards { return true }
        return SlotRange.all.slots.allSatisfy { left.owner(of: $0) == right.owner(of: $0) }
    }

    /// Hashes ``runs``, so that equal maps have equal hashes.
    public func hash(into hasher: inout Hasher) {
        for run in runs {
            hasher.combine(run.range)
            hasher.combine(run.shard)
        }
    }
}
