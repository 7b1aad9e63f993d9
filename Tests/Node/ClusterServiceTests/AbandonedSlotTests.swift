import ClusterEngine
import ClusterService
import EmberCluster
import GossipProtocol
import Testing

/// Slot 0 is open from node 1, which is dead, to node 2. Node 3 replicates node 1.
@Suite struct AbandonedSlotTests {
    private let id = JobID(high: 1, low: 1)
    private var draft = ViewDraft.replicated

    init() throws {
        let plan = MigrationPlan([SlotMove(slots(0, 0), from: shard(1), to: shard(2))])
        let job = Job(id: id, kind: .migration(plan), createdAt: 0, createdBy: "test")
        let outcome = draft.apply(.openSlot(job))
        try #require(outcome == .job(id))
        draft.selfNumber = 2
        draft.health[1] = .dead
    }

    @Test func `keys are not given up while a replica may have them`() async {
        let control = ScriptedControl(draft)
        let error = await #expect(throws: ClusterError.self) {
            try await ClusterService(control).abandonSlot(of: id.description).commit()
        }
        #expect("\(String(describing: error))".contains("promote the replica"))
        #expect(control.calls.isEmpty)
    }

    @Test func `a repeat gives the target a slot that was closed and not assigned`() async throws {
        var draft = draft
        let opening = try #require(draft.state.openSlots[slot(0)]).opening
        draft.apply(.closeSlot(SlotClosing(slot(0), opening: opening, .sourceLost, at: 1)))
        draft.apply(.releaseSlots(shard(1), upTo: draft.applied))
        let service = ClusterService(ScriptedControl(draft))
        try await service.abandonSlot(of: id.description).commit()
        #expect(service.view.state.slots.owner(of: slot(0)) == shard(2))
        await #expect(throws: ClusterError.jobEnded(id)) {
            try await service.abandonSlot(of: id.description).commit()
        }
    }
}
