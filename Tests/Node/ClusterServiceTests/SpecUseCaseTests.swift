import ClusterEngine
import EmberCluster
import GossipProtocol
import TestKit
import Testing

@testable import ClusterService

/// What clients do with the spec, and what the spec refuses them.
@Suite struct SpecUseCaseTests {
    private typealias UseCase = (ClusterService) async throws -> PlannedChange<Void>

    /// Nodes 4, 5 and 6 replicate nodes 1, 2 and 3. Node 7 is a spare, and the primary of shard 7.
    private static let seven = {
        var draft = ViewDraft(replicas: [1, 1, 1])
        let admission = NodeAdmission(id: node(7), address: address(7), slots: SlotSet(), nonce: 1)
        draft.apply(.addNode(admission))
        return draft
    }()

    private func spec(
        shards: Int? = 3, replicas: Int = 1, _ mode: ClusterSpec.Mode = .auto
    ) -> ClusterSpec {
        var spec = ClusterSpec(shardCount: shards, replicasPerShard: replicas)
        spec.failureDomain = .host
        spec.shapeMode = mode
        spec.primariesMode = .off
        spec.loadMode = .off
        return spec
    }

    private func control(_ spec: ClusterSpec?, in draft: ViewDraft = seven) -> ScriptedControl {
        var draft = draft
        draft.apply(.automate(.specify(spec)))
        return ScriptedControl(draft)
    }

    private func service(_ spec: ClusterSpec?, in draft: ViewDraft = seven) -> ClusterService {
        ClusterService(control(spec, in: draft)).acting(for: .alice)
    }

    private func dryRun(_ service: ClusterService, _ useCase: UseCase) async throws -> ChangePlan {
        let outcome = try await service.outcome(on: ChangeTerms(.spec, isDryRun: true), useCase)
        guard case .planned(let plan, _) = outcome else {
            throw ClusterError.internal("\(outcome)")
        }
        return plan
    }

    private func perform(_ change: ChangeRequest) -> UseCase { { try $0.change(change) } }

    private func submit(_ job: JobSubmission) -> UseCase {
        { try await $0.submit(job, createdBy: "test", waiting: .zero).then { _ in } }
    }

    private func move(_ slots: SlotSet, to number: Int) -> UseCase {
        submit(.migration(MigrationRequest(.move(slots, from: nil, to: shard(number)))))
    }

    // MARK: The spec

    @Test func `a spec is in the audit with its values`() async throws {
        let service = service(nil)
        try await service.run(on: ChangeTerms()) { try $0.setSpec(spec(replicas: 2)) }
        #expect(service.view.state.automation.spec == spec(replicas: 2))
        let record = try #require(service.view.state.audit.changes.last)
        #expect(record.detail.contains("shards=3 replicas_per_shard=2 failure_domain=host"))
        #expect(try await service.run(on: ChangeTerms()) { try await $0.deleteSpec() } == true)
        #expect(service.view.state.automation.spec == nil)
        #expect(try await service.run(on: ChangeTerms()) { try await $0.deleteSpec() } == false)
    }

    @Test(arguments: [false, true])
    func `an edit never undoes a change that comes first`(hasCondition: Bool) async throws {
        let control = control(spec())
        let service = ClusterService(control).acting(for: .alice)
        let revision = service.view.state.automation.specRevision
        var expected = spec(replicas: 2)
        try? await service.run(on: ChangeTerms(.spec, revision: hasCondition ? revision : nil)) {
            let change = try await $0.changeSpec { present in
                var edited = present ?? spec()
                edited.holdTime = .zero
                return edited
            }
            control.publish { $0.apply(.automate(.specify(spec(replicas: 2)))) }
            return change
        }
        if !hasCondition { expected.holdTime = .zero }
        #expect(service.view.state.automation.spec == expected)
    }

    @Test func `a condition on the spec outlasts other changes, and no other spec`() async throws {
        let control = control(spec())
        let service = ClusterService(control)
        let terms = ChangeTerms(.spec, revision: service.view.state.automation.specRevision)
        control.publish { $0.apply(.replicate(node(7), shard(1), expecting: nil)) }
        try await service.run(on: terms) { try $0.setSpec(spec(replicas: 2)) }
        await #expect(throws: ClusterError.self) {
            try await service.run(on: terms) { try $0.setSpec(spec(replicas: 3)) }
        }
        #expect(service.view.state.automation.spec == spec(replicas: 2))
    }

    @Test(arguments: [(2, 1, "on only one node"), (1, 2, "whenever a node is down")])
    func `a dry run names the one risk of another floor`(from: Int, to: Int, risk: String)
        async throws
    {
        var draft = ViewDraft(replicas: [from])
        draft.apply(.raiseLevel(.eighth, seen: draft.applied))
        draft.apply(.configure(SettingsChange(founding: .sync)))
        let pending = try #require(draft.state.pendingSwitch(of: shard(1)))
        let since = try #require(draft.state.shards[shard(1)]).primarySince
        draft.apply(.automate(.confirmSwitch(pending, primarySince: since)))
        let service = service(spec(shards: 1, replicas: from), in: draft)
        let plan = try await dryRun(service) { try $0.setSpec(spec(shards: 1, replicas: to)) }
        let risks = plan.warnings.compactMap { warning -> String? in
            if case .risk(let message) = warning { message } else { nil }
        }
        #expect(risks.map { $0.contains(risk) } == [true], "\(risks)")
    }

    @Test func `a dry run shows the planner's steps, and warns of its blockers`() async throws {
        let service = service(nil)
        let plan = try await dryRun(service) { try $0.setSpec(spec(replicas: 2)) }
        let expected = await service.plan(for: spec(replicas: 2), in: service.view)
        #expect(!expected.steps.isEmpty && !expected.lastingBlockers.isEmpty)
        #expect(Array(plan.steps.dropFirst()) == expected.steps.map(ChangePlan.Step.planned))
        #expect(plan.warnings == expected.lastingBlockers.map { .waits($0.message) })
        #expect(plan.blockers == [] && plan.revision == 0)
        #expect(service.view.state.automation.spec == nil)
    }

    @Test func `a spec without replicas is warned of only where writes need one`() async throws {
        for (draft, warns) in [(Self.seven, false), (Self.seven.synchronous, true)] {
            let plan = try await dryRun(service(nil, in: draft)) {
                try $0.setSpec(spec(replicas: 0))
            }
            #expect(plan.warnings.contains(.keepsOneReplica) == warns)
        }
    }

    @Test func `a spec that releases the last replicas says so`() async throws {
        let plan = try await dryRun(service(spec())) { try $0.setSpec(spec(replicas: 0)) }
        let shards = [shard(1), shard(2), shard(3)].sorted().names
        #expect(plan.warnings == [.risk("\(shards) would have no replica in sync")])
    }

    @Test func `a shrink that loses keys needs an override, which holds for that spec`()
        async throws
    {
        var draft = Self.seven
        draft.state.clockSkews[node(1)] = ClockSkew(of: node(1), milliseconds: -3_600_000)
        var description = NodeDescription()
        description.isLeaving = true
        for number in [1, 4, 7] { draft.apply(.describeNode(node(number), description)) }
        let service = service(spec(), in: draft)
        let shrink: UseCase = { try $0.setSpec(spec(shards: 2)) }
        #expect(try await dryRun(service, shrink).blockers.count == 1)
        await #expect(throws: ClusterError.self) {
            try await service.run(on: ChangeTerms(), shrink)
        }
        var accepting = ChangeTerms()
        accepting.overrides = [.losesKeys]
        for terms in [accepting, ChangeTerms()] {
            try await service.run(on: terms, shrink)
            #expect(service.view.state.automation.spec?.acceptsKeyLoss == true)
        }
        try await service.run(on: ChangeTerms()) { try $0.setSpec(spec()) }
        #expect(service.view.state.automation.spec == spec())
    }

    // MARK: The plan

    @Test func `a plan is applied by one job, and only with a spec`() async throws {
        let service = service(spec(replicas: 2, .advise))
        let request = PlanRequest(specRevision: service.view.state.automation.specRevision)
        #expect(try await !dryRun(service, submit(.plan(request))).steps.isEmpty)
        for _ in 1...2 { try await service.run(on: ChangeTerms(), submit(.plan(request))) }
        #expect(service.view.state.jobs.map(\.kind) == [.plan(request)])
        await #expect(throws: ClusterError.self) {
            try await self.service(nil).run(on: ChangeTerms(), submit(.plan(request)))
        }
    }

    @Test func `a reader never gets the plan of an earlier spec`() async throws {
        #expect(try await service(nil).specPlan() == nil)
        let control = control(spec())
        let service = ClusterService(control)
        #expect(try await service.specPlan()?.plan.isConverged == true)
        control.publish { $0.apply(.automate(.specify(spec(replicas: 2)))) }
        control.advance(by: .milliseconds(500))
        #expect(try await service.specPlan()?.plan.isConverged == false)
    }

    @Test func `readers share a plan for a second`() async throws {
        // It moves slots, so each plan weighs them.
        let control = control(spec(shards: 2))
        let service = ClusterService(control)
        _ = try await service.specPlan()
        let callCount = control.calls.count
        #expect(callCount > 0)
        for _ in 1...10 { _ = try await service.acting(for: .alice).specPlan() }
        #expect(control.calls.count == callCount)
        control.advance(by: .seconds(1))
        _ = try await service.specPlan()
        #expect(control.calls.count == 2 * callCount)
    }

    @Test func `one reader plans at a time, and new views wait for a pause`() {
        let shared = PlanCache()
        func action(_ generation: UInt64, at milliseconds: Int) -> String {
            switch shared.request(generation, at: .zero.advanced(by: .milliseconds(milliseconds))) {
            case .use: "use"
            case .wait: "wait"
            case .plan: "plan"
            }
        }
        #expect([action(1, at: 0), action(1, at: 0)] == ["plan", "wait"])
        let view = Self.seven.view
        let reading = SpecReading(plan: ClusterPlan(for: spec(), in: view, at: .zero), view: view)
        shared.finish(reading, of: 1, at: .zero)
        #expect([action(1, at: 1), action(2, at: 199)] == ["use", "wait"])
        #expect([action(2, at: 200), action(2, at: 5_000)] == ["plan", "wait"])
    }

    // MARK: Requests against the spec

    /// The dry run and the request agree, and no override helps.
    private func expectRefusal(
        naming text: String, _ service: ClusterService, _ useCase: UseCase,
        sourceLocation: SourceLocation = #_sourceLocation
    ) async throws {
        let before = service.view.state
        let blocker = try #require(
            try await dryRun(service, useCase).blockers.first, sourceLocation: sourceLocation)
        #expect(blocker.contradictsSpec, sourceLocation: sourceLocation)
        #expect(blocker.description.contains(text), sourceLocation: sourceLocation)
        var terms = ChangeTerms()
        terms.overrides = Set(Blocker.Code.overrides)
        await #expect(throws: blocker, sourceLocation: sourceLocation) {
            try await service.run(on: terms, useCase)
        }
        #expect(service.view.state == before, sourceLocation: sourceLocation)
    }

    @Test(arguments: [
        (ChangeRequest.removeNode(node(5)), "is_leaving"),
        (.replicate(node(7), primary: node(1)), "replicas_per_shard is 1"),
        (.replicate(node(5), primary: node(1)), "replicas_per_shard is 1"),
    ])
    func `replicas stay as the spec says, if its mode is auto`(
        change: ChangeRequest, text: String
    ) async throws {
        try await expectRefusal(naming: text, service(spec()), perform(change))
        for other in [nil, spec(.advise), spec(.off)] {
            try await service(other).run(on: ChangeTerms(), perform(change))
        }
    }

    @Test func `the removal of a spare warns of the data that it has set aside`() async throws {
        let entry = SetAsideData(id: "diverged-1", reason: "diverged", files: [], byteCount: 9)
        for entries in [[], [entry]] {
            let report = FindingHistory().report(
                FindingRules.failures(of: entries), release: "1.0", at: 0)
            let answer = ReportAnswer(node: node(7), report: report, clockOffset: 0...0)
            let control = ScriptedControl(Self.seven, answers: [.success(.reports([answer]))])
            let plan = try await dryRun(ClusterService(control), perform(.removeNode(node(7))))
            #expect(plan.warnings.contains(.leavesSetAsideData) != entries.isEmpty)
        }
    }

    @Test func `a change toward the spec is allowed`() async throws {
        let add = perform(.replicate(node(7), primary: node(1)))
        try await service(spec(replicas: 3)).run(on: ChangeTerms(), add)
        try await service(spec(replicas: 0)).run(on: ChangeTerms(), perform(.removeNode(node(5))))
        try await service(spec(shards: 5)).run(on: ChangeTerms(), move(slots(0, 9), to: 7))
    }

    @Test func `a dead or leaving replica can be replaced by hand, in any order`() async throws {
        var dead = Self.seven
        var leaving = Self.seven
        dead.health[5] = .dead
        var description = NodeDescription()
        description.isLeaving = true
        leaving.apply(.describeNode(node(5), description))
        let changes: [ChangeRequest] = [
            .removeNode(node(5)), .replicate(node(7), primary: node(2)),
        ]
        for draft in [dead, leaving] {
            for order in [changes, changes.reversed()] {
                let service = service(spec(), in: draft)
                for change in order { try await service.run(on: ChangeTerms(), perform(change)) }
                #expect(service.view.state.shards[shard(2)]?.replicas == [node(7)])
            }
        }
    }

    @Test func `slots move only among as many shards as the spec has`() async throws {
        let all = Self.seven.state.slots.slots(of: shard(1))
        let rebalance = MigrationRequest(
            .balance(weights: [:], measure: nil, excluded: [shard(1)], tolerance: 0))
        let useCases: [UseCase] = [
            move(slots(0, 9), to: 7), move(all, to: 2), submit(.migration(rebalance)),
        ]
        for useCase in useCases {
            try await expectRefusal(naming: "the spec requires 3", service(spec()), useCase)
            try await service(spec(shards: nil)).run(on: ChangeTerms(), useCase)
        }
        try await service(spec()).run(on: ChangeTerms(), move(slots(0, 9), to: 2))
        let bare = service(spec(replicas: 0), in: ViewDraft(replicas: [0, 0, 0]))
        try await expectRefusal(naming: "is_leaving", bare, submit(.drain(node(2))))
    }

    @Test func `commands of Redis are refused too, and the node's own changes are not`()
        async throws
    {
        let plan = MigrationPlan([SlotMove(slots(0, 9), from: shard(1), to: shard(7))])
        let commands: [(ClusterService) async throws -> Void] = [
            { try await $0.forgetNode(node(5)) },
            { try await $0.replicate(node(7), from: node(1)) },
            { _ = try await $0.startMigration(plan, createdBy: "resp:h", idempotencyKey: nil) },
            { try await $0.setSlot(slot(0), .migrating(to: "\(node(7))"), createdBy: "resp:h") },
        ]
        for command in commands {
            let error = await #expect(throws: ClusterError.self) {
                try await command(service(spec()))
            }
            #expect(error?.contradictsSpec == true)
            try await command(ClusterService(control(spec())))
        }
    }
}
