import ClusterEngine
import ClusterService
import EmberCluster
import GossipProtocol
import TestKit
import Testing

@Suite struct DrainTests {
    private func drain(
        _ number: Int, _ control: ScriptedControl, key: String? = nil
    ) async throws -> Job {
        try await ClusterService(control).startDrain(
            of: node(number), createdBy: "test", idempotencyKey: key)
    }

    private func moves(_ job: Job) throws -> [SlotMove] {
        guard case .migration(let plan) = job.kind else { throw ClusterError.internal("\(job)") }
        return plan.moves
    }

    /// The first shard has fewer slots than the others.
    private var three: ViewDraft {
        var draft = ViewDraft.three
        draft.apply(.unassignSlots(slots(0, 99), from: nil))
        return draft
    }

    @Test func `slots go to the other shards, which keep theirs`() async throws {
        let control = ScriptedControl(three)
        let job = try await drain(2, control)
        let moves = try moves(job)
        #expect(moves.allSatisfy { $0.source == shard(2) })
        #expect(Set(moves.map(\.target)) == [shard(1), shard(3)])
        #expect(MigrationPlan(moves).slots == three.state.slots.slots(of: shard(2)))
        // The same job again, while it runs.
        #expect(try await drain(2, control).id == job.id)
        let plan = try await ClusterService(control).planDrain(
            of: node(2), idempotencyKey: nil, in: control.published.view)
        #expect(plan.blockers.isEmpty)
    }

    @Test func `a node that waits for its role gets no slots unless it is named`() async throws {
        var draft = ViewDraft.two
        draft.apply(
            .formation(.enroll(Newcomer(id: node(3), address: address(3), replicasPerShard: 1))))
        draft.apply(
            .addNode(NodeAdmission(id: node(3), address: address(3), slots: SlotSet(), nonce: 1)))
        let control = ScriptedControl(draft)
        let view = control.published.view
        let waiting = try #require(view.state.nodes[node(3)]).shard
        #expect(try ClusterService.balance(excluding: [], in: view).moves.isEmpty)
        let named = try ClusterService.balance(by: [waiting: 1], excluding: [], in: view)
        #expect(Set(named.moves.map(\.target)) == [waiting])
        #expect(try moves(await drain(2, control)).map(\.target) == [shard(1)])
    }

    @Test func `a repeated request has its first answer`() async throws {
        let control = ScriptedControl(three)
        let job = try await drain(2, control, key: "k")
        control.publish { $0.apply(.endJob(job.id, .cancelled, at: 1)) }
        #expect(try await drain(2, control, key: "k").id == job.id)
        #expect(try await drain(2, control, key: "l").id != job.id)
    }

    @Test func `slots move also if the only replica is dead`() async throws {
        var draft = ViewDraft.replicated
        draft.synchronize()
        draft.health[3] = .dead
        #expect(try moves(await drain(1, ScriptedControl(draft))).map(\.target) == [shard(2)])
    }

    @Test func `a shard with a replica gets another primary`() async throws {
        var draft = ViewDraft.replicated
        draft.synchronize()
        let job = try await drain(1, ScriptedControl(draft))
        #expect(job.kind == .failover(FailoverRequest(shard: shard(1), mode: .graceful)))
    }

    @Test func `several nodes are drained onto the others`() async throws {
        let control = ScriptedControl(three)
        let first = try await drain(2, control)
        #expect(try Set(moves(first).map(\.target)) == [shard(1), shard(3)])
        // The third shard is still getting slots, so it would not be empty afterwards.
        let dry = try await ClusterService(control).planDrain(
            of: node(3), idempotencyKey: nil, in: control.published.view)
        #expect(dry.blockers == [.conflictingJob(first.id)])
        await #expect(throws: ClusterError.conflictingJob(first.id)) {
            try await ticking {
                control.advance(by: .seconds(1))
            } during: {
                try await drain(3, control)
            }
        }
        let second = try await ticking {
            control.publish { $0.finish(first) }
        } during: {
            try await drain(3, control)
        }
        #expect(try moves(second).map(\.target) == [shard(1)])
        #expect(
            try moves(second).map(\.slots) == [
                control.published.view.state.slots.slots(of: shard(3))
            ])
    }

    @Test func `a dead node gets no slots`() async throws {
        var draft = three
        draft.health[3] = .dead
        #expect(try moves(await drain(2, ScriptedControl(draft))).map(\.target) == [shard(1)])
        let plan = try ClusterService.balance(excluding: [], in: draft.view)
        #expect(plan.moves.allSatisfy { $0.source != shard(3) && $0.target != shard(3) })
        #expect(throws: ClusterError.self) {
            try ClusterService.balance(excluding: [shard(1), shard(2)], in: draft.view)
        }
    }

    @Test func `slots without an owner cannot be spread`() throws {
        var draft = ViewDraft.two
        draft.apply(.unassignSlots(.all, from: nil))
        #expect(throws: ClusterError.slotUnassigned(slot(0))) {
            try ClusterService.balance(excluding: [], in: draft.view)
        }
    }

    @Test func `slots without a weight are not taken for empty`() async throws {
        let control = ScriptedControl(
            three, answers: [.success(.primaries(.weights(SlotWeights())))])
        let load = try await ClusterService(control).weighSlots(.memory)
        #expect(control.calls == [.query(.weights(.memory))])
        #expect {
            try ClusterService.balance(of: load, excluding: [], in: control.published.view)
        } throws: { error in
            if case .notReady? = error as? ClusterError { true } else { false }
        }
    }

    @Test func `a node that serves nothing is ready`() async throws {
        #expect(try moves(await drain(3, ScriptedControl(.replicated))).isEmpty)
    }

    @Test func `a dead node without replicas has nothing to give`() async throws {
        var draft = three
        draft.health[3] = .dead
        let control = ScriptedControl(draft)
        await #expect {
            try await drain(3, control)
        } throws: { error in
            "\(error)".contains("DELETE /v1/slots/assignments")
        }
    }

    @Test func `the last shard keeps its slots`() async throws {
        let control = ScriptedControl(.one)
        await #expect {
            try await drain(1, control)
        } throws: { error in
            if case .blocked? = error as? ClusterError { true } else { false }
        }
        #expect(control.calls.isEmpty)
    }
}
