import EmberCluster
import Testing

@Suite struct WeightBalanceTests {
    private func weights(_ weight: (HashSlot) -> UInt64) -> SlotWeights {
        var weights = SlotWeights()
        for slot in SlotSet.all.slots { weights[slot] = weight(slot) }
        return weights
    }

    /// The weight of each shard after the moves, by the numbers of the shards.
    private func sums(
        after plan: MigrationPlan, of load: SlotWeights, in state: ClusterState
    ) -> [UInt64] {
        (1...state.shards.count).map { number in
            holding(after: plan, of: number, in: state).slots.reduce(0) { $0 + load[$1] }
        }
    }

    private func twoShards() -> ClusterState {
        var journal = Journal(nodes: 2)
        _ = journal.assign(slots(0, 8_191), to: 1)
        _ = journal.assign(slots(8_192, 16_383), to: 2)
        return journal.state
    }

    @Test func `one heavy slot moves, not a thousand light ones`() {
        let load = weights { $0.index == 7 ? 1_050_000 : $0.index == 9 ? 1_100_000 : 100 }
        let plan = twoShards().balancingPlan(by: load, tolerance: 5)
        #expect(plan.moves == [SlotMove(slots(7, 7), from: shard(1), to: shard(2))])
    }

    @Test func `empty slots stay where only heavy ones count`() {
        var journal = Journal(nodes: 3)
        _ = journal.assign(slots(0, 5_460), to: 1)
        _ = journal.assign(slots(5_461, 10_921), to: 2)
        _ = journal.assign(slots(10_922, 16_383), to: 3)
        let heavy: [Int: UInt64] = [0: 1_000, 1: 1_000, 6_000: 1_050]
        let load = weights { heavy[$0.index] ?? 0 }
        let plan = journal.state.balancingPlan(by: load, tolerance: 5)
        #expect(plan.slots.count == 1)
        #expect(sums(after: plan, of: load, in: journal.state) == [1_000, 1_050, 1_000])
    }

    @Test(arguments: [[553], [553, 554]])
    func `a slot that is heavier than a share gets a shard for itself`(heavy: [Int]) {
        var journal = Journal(nodes: 3)
        for (position, range) in BootstrapManifest.evenSplit(over: 3).enumerated() {
            _ = journal.assign(SlotSet([range]), to: position + 1)
        }
        let load = weights { heavy.contains($0.index) ? 120_000_000 : 700 }
        let plan = journal.state.balancingPlan(by: load, tolerance: 5)
        let counts = (1...3).map { holding(after: plan, of: $0, in: journal.state).count }
        #expect(holding(after: plan, of: 1, in: journal.state) == slots(553, 553))
        #expect(counts.count { $0 == 1 } == heavy.count)
        let after = journal.state.projected(after: plan)
        #expect(after.balancingPlan(by: load, tolerance: 5).moves.isEmpty)
        let overloads = after.overloads(by: load, weights: [:], leaving: [], tolerance: 5)
        #expect(overloads.compactMap { $0.slot?.id.index }.sorted() == heavy)
    }

    @Test func `slots of the same weight move next to each other`() {
        let load = weights { $0.index < 8_192 ? 300 : 100 }
        let state = twoShards()
        let plan = state.balancingPlan(by: load)
        #expect(plan.slots.ranges.count == 1)
        let sums = sums(after: plan, of: load, in: state)
        #expect(abs(Double(sums[0]) / Double(sums[1]) - 1) < 0.03)
    }

    @Test func `a shard that leaves gives light slots away, too`() {
        var journal = Journal(nodes: 3)
        _ = journal.assign(.all, to: 1)
        let load = weights { $0.index % 4 == 0 ? 1_000 : 0 }
        let plan = journal.state.balancingPlan(by: load, excluding: [shard(1)], tolerance: 100)
        #expect(plan.slots == .all)
        let sums = sums(after: plan, of: load, in: journal.state)
        #expect(sums[0] == 0 && abs(Double(sums[1]) / Double(sums[2]) - 1) < 0.01)
    }

    @Test func `an empty cluster is spread by slots`() {
        var journal = Journal(nodes: 4)
        _ = journal.assign(.all, to: 1)
        let plan = journal.state.balancingPlan(by: weights { _ in 0 }, weights: [shard(4): 2])
        let counts = Dictionary(
            uniqueKeysWithValues: plan.moves.map { ($0.target, $0.slots.count) })
        #expect(counts[shard(2)].map { (3_200...3_300).contains($0) } == true)
        #expect(counts[shard(3)].map { (3_200...3_300).contains($0) } == true)
        #expect(counts[shard(4)].map { (6_450...6_600).contains($0) } == true)
    }

    @Test func `a small difference stays`() {
        let load = weights { $0.index < 8_192 ? 104 : 100 }
        #expect(twoShards().balancingPlan(by: load, tolerance: 5).moves.isEmpty)
        #expect(twoShards().balancingPlan(by: load, tolerance: 1).slots.count < 200)
    }

    @Test(arguments: [5, 20, 50], [0, 5, 50])
    func `an empty shard gets its share from many others`(others: Int, tolerance: Int) {
        var journal = Journal(nodes: others + 1)
        var end = 0
        for number in 1...others {
            let start = end
            end = HashSlot.count * number / others
            _ = journal.assign(slots(start, end - 1), to: number)
        }
        let load = weights { _ in 1_000 }
        let plan = journal.state.balancingPlan(by: load, tolerance: tolerance)
        let sums = sums(after: plan, of: load, in: journal.state).map(Double.init)
        let share = sums.reduce(0, +) / Double(others + 1)
        let most = max(0.01, Double(tolerance) / 200) + 1_000 / share
        #expect(sums.allSatisfy { abs($0 / share - 1) <= most }, "\(sums)")
    }

    private func holding(after plan: MigrationPlan, of number: Int, in state: ClusterState)
        -> SlotSet
    {
        var slots = state.slots.slots(of: shard(number))
        for move in plan.moves where move.source == shard(number) {
            slots = slots.subtracting(move.slots)
        }
        for move in plan.moves where move.target == shard(number) {
            slots = slots.union(move.slots)
        }
        return slots
    }

    /// Hot slots and unequal shares leave no even spread, but no reason to go on either.
    @Test(arguments: 1...60 as ClosedRange<UInt64>)
    func `a second plan moves nothing`(seed: UInt64) {
        var random = SplitMix64(seed: seed)
        let count = 2 + Int(random.next() % 5)
        var sets = Array(repeating: SlotSet(), count: count)
        for start in stride(from: 0, to: HashSlot.count, by: 512) {
            sets[Int(random.next() % UInt64(count))].insert(
                SlotRange(start: start, end: start + 511)!)
        }
        let hot = Set((0..<12).map { _ in Int(random.next() % 16_384) })
        let background = random.next() % 3
        let load = weights { hot.contains($0.index) ? 100 + random.next() % 9_000 : background }
        let shares = Dictionary(
            uniqueKeysWithValues: (1...count).map { (shard($0), 1 + Int(random.next() % 4)) })
        let tolerance = [0, 5, 20][Int(random.next() % 3)]
        var plans: [MigrationPlan] = []
        for _ in 0..<2 {
            var journal = Journal(nodes: count)
            for number in 1...count { _ = journal.assign(sets[number - 1], to: number) }
            let plan = journal.state.balancingPlan(by: load, weights: shares, tolerance: tolerance)
            sets = (1...count).map { holding(after: plan, of: $0, in: journal.state) }
            #expect(sets.reduce(0) { $0 + $1.count } == HashSlot.count)
            plans.append(plan)
        }
        #expect(plans[1].slots.isEmpty, "\(plans[1].slots.count) after \(plans[0].slots.count)")
    }

    /// No slot is too heavy here for an even spread.
    @Test(arguments: 1...20)
    func `any load is spread evenly`(seed: UInt64) {
        var random = SplitMix64(seed: seed)
        var journal = Journal(nodes: 5)
        var start = 0
        for number in 1...5 {
            let end = number == 5 ? 16_383 : start + Int(random.next() % 4_000)
            _ = journal.assign(slots(start, end), to: number)
            start = end + 1
        }
        let load = weights { _ in random.next() % 100 < 90 ? random.next() % 50 : 1_000 }
        let plan = journal.state.balancingPlan(by: load)
        let sums = sums(after: plan, of: load, in: journal.state).map(Double.init)
        let share = sums.reduce(0, +) / 5
        #expect(sums.allSatisfy { abs($0 / share - 1) < 0.05 }, "\(sums)")
        // No slot moves twice.
        #expect(plan.moves.reduce(0) { $0 + $1.slots.count } == plan.slots.count)
    }
}
