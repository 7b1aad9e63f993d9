import ClusterService
import EmberCluster
import GossipProtocol
import Testing

/// A request for a failover is checked before it interrupts any client.
@Suite struct FailoverPreviewTests {
    private typealias Mode = FailoverAccount.Mode

    private func plan(
        _ mode: FailoverAccount.Mode, isInSync: Bool, primary: MemberHealth = .alive,
        replica: MemberHealth = .alive
    ) throws -> ChangePlan {
        var draft = ViewDraft.replicated
        if isInSync { draft.synchronize() }
        // The second node answers.
        draft.selfNumber = 2
        draft.health = [1: primary, 3: replica]
        return try ClusterService.planFailover(
            FailoverRequest(shard: shard(1), mode: mode), idempotencyKey: nil, in: draft.view)
    }

    private func codes(_ plan: ChangePlan) -> [Blocker.Code] {
        plan.blockers.flatMap { error -> [Blocker.Code] in
            guard case .blocked(let blockers) = error else { return [] }
            return blockers.map(\.code)
        }
    }

    @Test func `a replica in sync takes over, and only a handover loses nothing`() throws {
        let graceful = try plan(.graceful, isInSync: true)
        #expect(graceful.steps == [.failOver(shard(1))])
        #expect(graceful.blockers == [])
        #expect(graceful.warnings == [])
        #expect(try plan(.forced, isInSync: true).warnings == [.losesLatestWrites])
        #expect(try plan(.unsafe, isInSync: true).warnings == [.losesLatestWrites])
    }

    @Test func `a replica that synchronises is waited for, except by an unsafe failover`() throws {
        #expect(try plan(.graceful, isInSync: false).blockers == [])
        #expect(try plan(.graceful, isInSync: false).warnings == [.waitsForReplica])
        #expect(try plan(.unsafe, isInSync: false).warnings == [.takesIncompleteData])
    }

    @Test func `a dead primary cannot hand over, and its replica may not be able to follow`() throws
    {
        #expect(
            codes(try plan(.graceful, isInSync: true, primary: .dead)) == [.primaryUnreachable])
        #expect(codes(try plan(.forced, isInSync: true, primary: .dead)) == [])
        for mode in [Mode.graceful, .forced] {
            #expect(codes(try plan(mode, isInSync: false, primary: .dead)) == [.noCandidate])
        }
        #expect(codes(try plan(.unsafe, isInSync: false, primary: .dead)) == [])
    }

    @Test(arguments: FailoverAccount.Mode.allCases)
    func `a dead replica takes over in no mode`(mode: FailoverAccount.Mode) throws {
        #expect(codes(try plan(mode, isInSync: true, replica: .dead)) == [.noCandidate])
    }

    @Test func `a replica that has restarted is not the next primary`() throws {
        var draft = ViewDraft.replicated
        draft.synchronize()
        draft.selfNumber = 2
        let record = try #require(draft.state.shards[shard(1)])
        let before = FailoverPreview(record, in: draft.view)
        #expect(before.successor == node(3))
        #expect(before.skipReason(in: draft.view, at: 0) == nil)
        draft.restarted = [3]
        let after = FailoverPreview(record, in: draft.view)
        #expect(after.successor == nil)
        #expect(after.candidates.map(\.verdict) == [.restarted])
        #expect(after.skipReason(in: draft.view, at: 0) == .noCandidate)
        // It may be in sync again before the operation gives up, but not without its primary.
        let request = FailoverRequest(shard: shard(1), mode: .forced)
        #expect(
            codes(
                try ClusterService.planFailover(request, idempotencyKey: nil, in: draft.view)) == []
        )
        draft.health = [1: .dead]
        #expect(
            codes(
                try ClusterService.planFailover(request, idempotencyKey: nil, in: draft.view))
                == [.noCandidate])
    }

    @Test func `what is refused is not handed to the log, and a repeated request is no new one`()
        async throws
    {
        var draft = ViewDraft.replicated
        draft.synchronize()
        draft.selfNumber = 2
        let request = FailoverRequest(shard: shard(1), mode: .graceful)
        let control = ScriptedControl(draft)
        let service = ClusterService(control)
        let job = try await service.startFailover(request, createdBy: "t", idempotencyKey: "k")
        // The primary may be gone because of the first request.
        control.publish { $0.health[1] = .dead }
        let again = try await service.startFailover(request, createdBy: "t", idempotencyKey: "k")
        #expect(again.id == job.id)
        let count = control.calls.count
        await #expect(throws: ClusterError.self) {
            try await service.startFailover(
                FailoverRequest(shard: shard(1), successor: node(3), mode: .graceful),
                createdBy: "t", idempotencyKey: nil)
        }
        #expect(control.calls.count == count)
    }
}
