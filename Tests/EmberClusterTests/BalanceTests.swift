import EmberCluster
import Testing

@Suite struct BalanceTests {
    /// The number of slots of each shard after the moves.
    private func counts(after plan: MigrationPlan, in state: ClusterState) -> [ShardID: Int] {
        var counts: [ShardID: Int] = [:]
        for shard in state.shards { counts[shard.id] = state.slots.slots(of: shard.id).count }
        for move in plan.moves {
            counts[move.source, default: 0] -= move.slots.count
            counts[move.target, default: 0] += move.slots.count
        }
        return counts
    }

    @Test func `one shard shares its slots with two hundred others, and gets them back`() {
        var journal = Journal(nodes: 201)
        _ = journal.assign(.all, to: 1)
        let plan = journal.state.balancingPlan()
        let spread = counts(after: plan, in: journal.state).values
        #expect(spread.max() == 82 && spread.min() == 81)
        #expect(plan.slots.count == HashSlot.count - 82)
        #expect(plan.moves.count == 200)
        let others = Set(journal.state.shards.map(\.id)).subtracting([shard(2)])
        let back = journal.state.balancingPlan(excluding: others)
        #expect(counts(after: back, in: journal.state)[shard(2)] == HashSlot.count)
    }

    @Test func `shares follow the weights`() {
        var journal = Journal(nodes: 4)
        _ = journal.assign(slots(0, 8_191), to: 1)
        _ = journal.assign(slots(8_192, 16_383), to: 2)
        let plan = journal.state.balancingPlan(weights: [shard(1): 2, shard(2): 0, shard(4): 5])
        let counts = counts(after: plan, in: journal.state)
        #expect([1, 2, 3, 4].map { counts[shard($0)] } == [4_096, 0, 2_048, 10_240])
    }

    @Test func `a small difference may stay`() {
        var journal = Journal(nodes: 2)
        _ = journal.assign(slots(0, 8_591), to: 1)
        _ = journal.assign(slots(8_592, 16_383), to: 2)
        #expect(journal.state.balancingPlan(tolerance: 5).moves.isEmpty)
        #expect(journal.state.balancingPlan(tolerance: 4).slots.count == 400)
        // An excluded shard gives all its slots away, whatever the tolerance.
        #expect(
            journal.state.balancingPlan(excluding: [shard(1)], tolerance: 100).slots.count == 8_592)
    }

    @Test func `migrations that go on count as done`() throws {
        var journal = Journal(nodes: 2)
        _ = journal.assign(slots(0, 8_191), to: 1)
        _ = journal.assign(slots(8_192, 16_383), to: 2)
        let moving = SlotMove(slots(0, 999), from: shard(1), to: shard(2))
        let job = Job(
            id: JobID(high: 1, low: 0), kind: .migration(MigrationPlan([moving])), createdAt: 0,
            createdBy: "test")
        #expect(journal.apply(.createJob(job)) == .job(job.id))
        let plan = journal.state.balancingPlan()
        #expect(plan.moves.map(\.source) == [shard(2)])
        #expect(plan.slots.count == 1_000)
        #expect(plan.slots.intersection(moving.slots).isEmpty)
        #expect(journal.state.balancingPlan(excluding: [shard(1)]).slots.count == 8_192)
    }
}
