import EmberCluster
import Testing

/// Against a plain array.
@Suite struct SlotMapTests {
    private static let shards = (1...5).map { ShardID(high: UInt64($0), middle: 0, low: 0) }

    @Test(arguments: 1...3 as ClosedRange<UInt64>)
    func `a slot map does what an array of owners does`(seed: UInt64) {
        var draw = Draw(seed: seed)
        var map = SlotMap()
        /// Per slot the index of its owner in `shards`.
        var model = [Int?](repeating: nil, count: HashSlot.count)
        for step in 0..<15 {
            let earlier = map
            let slots = draw.int(0...9) == 0 ? .all : draw.slots()
            let owner = draw.int(0...2) == 0 ? nil : draw.int(0...4)
            if let owner { map.assign(slots, to: Self.shards[owner]) } else { map.unassign(slots) }
            for range in slots.ranges {
                for index in range.start.index...range.end.index { model[index] = owner }
            }
            expect(map, equals: model, "seed \(seed), step \(step)")
            let changed = SlotRange.all.slots.filter { map.owner(of: $0) != earlier.owner(of: $0) }
            #expect(Array(map.slots(ownedOtherwiseIn: earlier).slots) == changed)
            for (range, old, new) in map.changes(since: earlier) {
                #expect(old == earlier.owner(of: range.end) && new == map.owner(of: range.end))
            }
        }
    }

    private func expect(_ map: SlotMap, equals model: [Int?], _ comment: Comment) {
        let unassigned = model.count { $0 == nil }
        #expect(map.assignedCount == HashSlot.count - unassigned, comment)
        #expect(map.isComplete == (unassigned == 0), comment)
        #expect(map.unassigned.count == unassigned, comment)
        var walked = [Int?](repeating: nil, count: HashSlot.count)
        let runs = map.runs
        for run in runs {
            let owner = Self.shards.firstIndex(of: run.shard)
            for index in run.range.start.index...run.range.end.index { walked[index] = owner }
            #expect(map.owner(of: run.range.start) == run.shard, comment)
            #expect(map.owner(of: run.range.end) == run.shard, comment)
        }
        #expect(walked == model, comment)
        #expect(SlotMap(runs: runs) == map, comment)
        for (left, right) in zip(runs, runs.dropFirst()) {
            #expect(left.range.end < right.range.start, comment)
            // Maximal: two runs that touch have two owners.
            let touch = left.range.end.index + 1 == right.range.start.index
            #expect(!touch || left.shard != right.shard, comment)
        }
        for shard in Self.shards {
            let own = runs.filter { $0.shard == shard }.map(\.range)
            #expect(map.slots(of: shard).ranges == own, comment)
            #expect(map.count(of: shard) == own.reduce(0) { $0 + $1.count }, comment)
            #expect(map.hasSlots(shard) == !own.isEmpty, comment)
        }
    }

    @Test func `runs merge and split as single slots change hands`() {
        var draw = Draw(seed: 1)
        var map = SlotMap()
        var model = [Int?](repeating: nil, count: HashSlot.count)
        for step in 0..<200 {
            let indexes = (0..<draw.int(1...4)).map { _ in draw.int(0...11) }
            let slots = SlotSet(indexes.map { range($0, $0) })
            let owner = draw.int(0...2) == 0 ? nil : draw.int(0...1)
            if let owner {
                let new = map.assign(slots, to: Self.shards[owner])
                #expect(Set(new.slots.map(\.index)) == Set(indexes.filter { model[$0] != owner }))
            } else {
                map.unassign(slots)
            }
            for index in indexes { model[index] = owner }
            if step.isMultiple(of: 10) { expect(map, equals: model, "step \(step)") }
        }
    }

    @Test func `two maps are equal when every slot has the same owner`() {
        let left = Self.shards[0]
        let right = Self.shards[1]
        var one = SlotMap()
        one.assign(slots(0, 9), to: left)
        one.assign(slots(10, 19), to: right)
        var other = SlotMap()
        other.assign(slots(5, 19), to: right)
        other.assign(slots(0, 9), to: left)
        #expect(one == other)
        #expect(Set([one, other]).count == 1)
        other.assign(slots(9, 9), to: right)
        #expect(one != other)
        #expect(SlotMap(allOwnedBy: left) != SlotMap(allOwnedBy: right))
        #expect(SlotMap(allOwnedBy: left).isComplete)
    }

    @Test func `a shard that takes all slots of another takes nothing else`() {
        let kept = Self.shards[0]
        let lost = Self.shards[1]
        var map = SlotMap()
        map.assign(slots(0, 99), to: kept)
        map.assign(slots(100, 199), to: lost)
        for number in 0..<30 {
            let next = ShardID(high: 0xFF, middle: 0, low: UInt32(number))
            map.assign(slots(100, 199), to: next)
            #expect(map.slots(of: kept) == slots(0, 99))
            #expect(map.slots(of: lost).isEmpty)
            #expect(map.slots(of: next) == slots(100, 199))
            #expect([kept, lost, next].map(map.count(of:)) == [100, 0, 100])
            #expect(map.runs.map(\.shard) == [kept, next])
        }
        map.unassign(slots(0, 99))
        map.assign(slots(100, 199), to: lost)
        #expect(map.slots(of: kept).isEmpty)
        #expect(map.runs.map(\.shard) == [lost])
    }
}
