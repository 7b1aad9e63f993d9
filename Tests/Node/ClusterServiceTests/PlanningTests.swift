import ClusterEngine
import ClusterService
import EmberCluster
import Testing

/// Changes are planned on the newest state (see "Any node answers" in ClusterService/DESIGN.md),
/// and plans know the memory of their targets.
@Suite struct PlanningTests {
    private let three = ViewDraft.three

    private func migration(_ slots: SlotSet, from source: Int, to target: Int) -> Job {
        let plan = MigrationPlan([SlotMove(slots, from: shard(source), to: shard(target))])
        return Job(
            id: JobID(high: 1, low: 1), kind: .migration(plan), createdAt: 0, createdBy: "test")
    }

    @Test func `a drain moves a slot that has just come to its node`() async throws {
        let control = ScriptedControl(three)
        let earlier = migration(slots(0, 0), from: 1, to: 2)
        control.lag {
            $0.apply(.createJob(earlier))
            $0.finish(earlier)
        }
        let job = try await ClusterService(control).startDrain(
            of: node(2), createdBy: "test", idempotencyKey: nil)
        guard case .migration(let plan) = job.kind else { throw ClusterError.internal("\(job)") }
        #expect(plan.slots.contains(slot(0)))
        #expect(plan.drained == [shard(2)])
    }

    @Test func `FLUSHSLOTS takes a slot that has just come to its node`() async throws {
        let control = ScriptedControl(.halfAssigned)
        control.lag {
            $0.apply(.assignSlots([SlotAssignment(shard: shard(1), slots: slots(9_000, 9_000))]))
        }
        try await ClusterService(control).flushSlotsHere()
        #expect(control.published.view.state.slots.slots(of: shard(1)).isEmpty)
    }

    @Test func `a job that was made through another node can be cancelled at once`() async throws {
        let control = ScriptedControl(three)
        let job = migration(slots(0, 0), from: 1, to: 2)
        control.lag { $0.apply(.createJob(job)) }
        #expect(
            try await ClusterService(control).cancelJob("\(job.id)").commit().status == .cancelled)
    }

    @Test func `nothing is planned on a state that no quorum confirms`() async {
        let control = ScriptedControl(three, reads: [.failure(.noLeader)])
        await #expect(throws: ClusterError.noLeader) {
            try await ClusterService(control).startDrain(
                of: node(2), createdBy: "test", idempotencyKey: nil)
        }
        #expect(control.calls.isEmpty)
    }

    @Test func `a rebalance is refused when slots on their way keep it from its goal`() async throws
    {
        var draft = three
        let running = migration(slots(0, 0), from: 1, to: 2)
        draft.apply(.createJob(running))
        let emptying = try ClusterService.balance(by: [shard(2): 0], excluding: [], in: draft.view)
        await #expect(throws: ClusterError.conflictingJob(running.id)) {
            try await ClusterService(ScriptedControl(draft)).startMigration(
                emptying, createdBy: "test", idempotencyKey: nil)
        }
        #expect(throws: Never.self) { try ClusterService.balance(excluding: [], in: draft.view) }

        draft = three
        draft.apply(.createJob(migration(slots(0, 4_999), from: 1, to: 2)))
        #expect(throws: ClusterError.conflictingJob(running.id)) {
            try ClusterService.balance(
                by: [shard(1): 10, shard(3): 10], excluding: [], in: draft.view)
        }
    }

    /// The dry run of a move of ten slots of 100 bytes each to the second shard.
    private func dryRun(room: [MemoryRoom], in draft: ViewDraft) async throws -> ChangePlan {
        var weights = SlotWeights()
        for slot in SlotSet.all.slots { weights[slot] = 100 }
        let control = ScriptedControl(
            draft,
            answers: [.success(.primaries(.rooms(room))), .success(.primaries(.weights(weights)))])
        let plan = MigrationPlan([SlotMove(slots(0, 9), from: shard(1), to: shard(2))])
        return try await ClusterService(control).planMigration(
            plan, idempotencyKey: nil, in: draft.view)
    }

    @Test(arguments: [(nil, true), (1_000, true), (999, false)] as [(UInt64?, Bool)])
    func `a dry run compares the keys with the memory of their target`(
        room: UInt64?, fits: Bool
    ) async throws {
        let plan = try await dryRun(room: [MemoryRoom(of: shard(2), byteCount: room)], in: three)
        #expect(plan.warnings == (fits ? [] : [.movesInPart(shard(2))]))
        #expect(plan.blockers.count == (fits ? 0 : 1))
        #expect(plan.blockers.allSatisfy { "\($0)".contains("--max-memory of 10.0.0.2:7002") })
    }

    @Test func `a dry run counts what other migrations bring to its target`() async throws {
        var draft = three
        draft.apply(.createJob(migration(slots(16_000, 16_000), from: 3, to: 2)))
        let plan = try await dryRun(room: [MemoryRoom(of: shard(2), byteCount: 1_000)], in: draft)
        #expect(plan.blockers.count == 1)
    }

    @Test func `a dry run says that a target has not reported its memory`() async throws {
        #expect(try await dryRun(room: [], in: three).warnings == [.roomUnknown(shard(2))])
    }
}
