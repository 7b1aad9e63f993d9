import ClusterEngine
import ClusterService
import EmberCluster
import TestKit
import Testing

/// The leader's loop over the recoveries of lost shards.
@Suite(.timeLimit(.minutes(10))) struct ShardRecoveryRunnerTests {
    private let id = JobID(high: 0x7001, low: 1 << 63)

    /// The second shard was recovered empty, and only its node is still to be removed.
    private func draftBeforeRemoval() -> ViewDraft {
        var draft = ViewDraft.two
        var part = ShardRecoveryRequest.Part(of: shard(2), after: draft.state.revision, at: 1)
        part.nodes = draft.state.members(of: shard(2))
        part.slots = draft.state.lostSlots(of: shard(2))
        part.receivers = [.init(shard(1), of: part.slots)]
        let kind = Job.Kind.shardRecovery(ShardRecoveryRequest([part], from: .empty))
        draft.apply(.createJob(Job(id: id, kind: kind, createdAt: 1, createdBy: "test")))
        draft.apply(.releaseSlots(shard(2), upTo: .max))
        draft.apply(.steerShardRecovery(id, .assign))
        return draft
    }

    @Test func `a refused step is a blocker until a step succeeds`() async throws {
        let draft = draftBeforeRemoval()
        let action = draft.state.nextAction(ofRecovery: try #require(draft.state.jobs[id]), at: 2)
        try #require(action == .changeMember(MemberChange(.remove, node(2), shard: shard(2))))
        let control = ScriptedControl(draft)
        let refusal = ClusterError.conflictingJob(JobID(high: 0x7002, low: 1 << 63))
        control.fails(with: refusal)
        let loop = Task { await ShardRecoveryRunner(ClusterService(control)).run() }
        func wasProposed(_ claim: ([JobBlocker]) -> Bool) -> Bool {
            control.calls.contains { call in
                guard case .propose(let command) = call,
                    case .blockJob(_, let blockers) = command.action
                else { return false }
                return claim(blockers)
            }
        }
        while !wasProposed(\.isEmpty), !Task.isCancelled {
            control.advance(by: .milliseconds(1))
            await Task.yield()
        }
        loop.cancel()
        try await ticking({ control.advance(by: .seconds(1)) }, during: { await loop.value })
        #expect(wasProposed { $0.map(\.reason) == [refusal] })
        #expect(control.published.view.state.jobs[id]?.blockers == [])
    }

    @Test func `an error whose text keeps changing is reported once`() async throws {
        var draft = draftBeforeRemoval()
        let errors = (0...2).map { ClusterError.notReady("attempt \($0)") }
        draft.apply(.blockJob(id, [JobBlocker(address: "former:1", reason: errors[0])]))
        // The answers to a step, to its report, and to the next step. The third step succeeds.
        let control = ScriptedControl(
            draft,
            answers: [
                .failure(errors[1]), .success(.applied(.changed, revision: draft.applied)),
                .failure(errors[2]),
            ])
        let loop = Task { await ShardRecoveryRunner(ClusterService(control)).run() }
        while control.published.view.state.jobs[id]?.blockers != [], !Task.isCancelled {
            try? await Task.sleep(for: .milliseconds(10))
        }
        loop.cancel()
        try await ticking({ control.advance(by: .seconds(1)) }, during: { await loop.value })
        let reported = control.calls.flatMap { call -> [ClusterError] in
            guard case .propose(let command) = call,
                case .blockJob(_, let blockers) = command.action
            else { return [] }
            return blockers.map(\.reason)
        }
        #expect(reported == [errors[1]])
    }
}
