import ClusterEngine
import ClusterService
import EmberCluster
import Testing

/// The steps that a request takes before its change: dry run, repetition, condition.
@Suite struct RequestTests {
    private let control: ScriptedControl
    private let service: ClusterService
    private let move = MigrationRequest(.move(slots(0, 9), from: nil, to: shard(2)))

    init() {
        control = ScriptedControl(.three)
        service = ClusterService(control)
    }

    private var state: ClusterState { control.published.view.state }

    @Test func `a repeated migration finds its job after the topology has changed`() async throws {
        var request = move
        request.options = MigrationOptionsChange(priority: 7)
        let job = try await service.migrate(request, createdBy: "test", idempotencyKey: "k")
            .commit()
        guard case .migration(let plan) = job.kind else { throw ClusterError.internal("\(job)") }
        #expect(plan.options.priority == 7)
        control.publish { $0.finish(job) }
        let again = try await service.migrate(request, createdBy: "test", idempotencyKey: "k")
            .commit()
        #expect(again.id == job.id)
        #expect(state.jobs.count == 1)
    }

    @Test func `the key of a migration is refused for other slots`() async throws {
        try await service.migrate(move, createdBy: "test", idempotencyKey: "k").commit()
        let other = MigrationRequest(.move(slots(20, 29), from: nil, to: shard(2)))
        for isDryRun in [false, true] {
            await #expect(throws: ClusterError.idempotencyKeyReused("k")) {
                try await service.run(on: ChangeTerms(key: "k", isDryRun: isDryRun)) {
                    try await $0.submit(.migration(other), createdBy: "test", waiting: .zero)
                }
            }
        }
    }

    @Test func `reviewed moves need their revision and the client's condition`() async {
        let now = state.revision
        let old: Revision = now - 1
        let refusal = ClusterError.preconditionFailed(expected: old, actual: now)
        for (basis, tag) in [(old, now), (now, old)] {
            let request = MigrationRequest(.reviewed([shard(2): slots(0, 9)], basedOn: basis))
            await #expect(throws: refusal) {
                try await service.run(on: ChangeTerms(revision: tag)) {
                    try await $0.migrate(request, createdBy: "test")
                }
            }
        }
        #expect(control.calls.isEmpty)
    }

    @Test func `a dry run without a quorum is local, unless it has a condition`() async throws {
        var draft = ViewDraft.replicated
        draft.leader = nil
        let control = ScriptedControl(draft, reads: [.failure(.noLeader)])
        let service = ClusterService(control)
        let change = ChangeRequest.configure(SettingsChange(\.failsOver, false))
        let outcome = try await service.outcome(on: ChangeTerms(isDryRun: true)) {
            try $0.change(change)
        }
        guard case .planned(let plan, let reading) = outcome else {
            throw ClusterError.internal("\(outcome)")
        }
        #expect(plan.steps == [.configure(draft.state.id)])
        #expect(reading.consistency == .local)
        let terms = ChangeTerms(revision: draft.state.revision, isDryRun: true)
        await #expect(throws: ClusterError.noLeader) {
            try await service.run(on: terms) { try $0.change(change) }
        }
        #expect(control.calls.isEmpty)
    }

    @Test func `another kind of job is not steered as a migration`() async throws {
        let target = try service.joinTarget(host: "h", respPort: 1, busPort: nil)
        let job = try await service.startJoin(target, createdBy: "test", idempotencyKey: nil)
        await #expect(
            throws: ClusterError.unsupported(
                "operation \(job.id) does not move slots, and the requested action applies "
                    + "only to slot migrations")
        ) {
            try await service.controlMigration(job.id, MigrationOptionsChange(isPaused: true))
                .commit()
        }
        #expect(state.jobs[job.id]?.status == .running)
    }
}
