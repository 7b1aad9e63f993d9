import ClusterEngine
import EmberCluster
import Testing

@testable import ClusterService

extension Caller {
    static let alice = Caller(
        principal: Principal(name: "alice", role: .admin), address: "10.1.1.1:4000",
        action: "PUT /x", reason: "ticket 7")
}

extension ClusterService {
    /// Runs a use case as an adapter does. Nil is a dry run.
    @discardableResult
    func run<Value>(
        on terms: ChangeTerms, _ useCase: (ClusterService) async throws -> PlannedChange<Value>
    ) async throws -> Value? {
        guard case .done(let value) = try await outcome(on: terms, useCase) else { return nil }
        return value
    }

    func outcome<Value>(
        on terms: ChangeTerms, _ useCase: (ClusterService) async throws -> PlannedChange<Value>
    ) async throws -> RequestOutcome<Value> {
        try await perform(on: terms) { try await useCase($0).then { .success($0) } }
    }
}

extension ChangeTerms {
    init(
        _ subject: Precondition.Subject = .topology, key: String? = nil, request: UInt64 = 1,
        revision: Revision? = nil, isDryRun: Bool = false
    ) {
        self.init(of: subject)
        self.key = key.map { IdempotencyKey($0, fingerprint: request) }
        revisions = revision.map { [$0] }
        self.isDryRun = isDryRun
    }
}

/// Any use case gets dry runs, conditions and keys from `perform`, without code of its own.
@Suite struct ChangeTermsTests {
    private let control = ScriptedControl(.three)
    private let service: ClusterService

    init() { service = ClusterService(control).acting(for: .alice) }

    private var state: ClusterState { control.published.view.state }

    private func label(_ zone: String) -> ClusterCommand {
        .describeNode(node(2), NodeDescription(zone: zone))
    }

    @Test func `a dry run shows the first entry, and takes no step`() async throws {
        let outcome = try await service.outcome(on: ChangeTerms(key: "k", isDryRun: true)) {
            $0.entry(label("a")).then { _ in _ = Issue.record("the use case went on") }
        }
        guard case .planned(let plan, _) = outcome else { throw ClusterError.internal("no plan") }
        let summary = ChangeSummary("update_node", of: "node:\(node(2))", "zone=a")
        #expect(plan.steps == [.change(summary)])
        #expect(control.calls.isEmpty)
    }

    @Test func `a dry run with nothing to change has an empty plan, or the refusal of the request`()
        async throws
    {
        let terms = ChangeTerms(isDryRun: true)
        let outcome = try await service.outcome(on: terms) { try await $0.deleteUsers(["bob"]) }
        guard case .planned(let plan, _) = outcome else { throw ClusterError.internal("no plan") }
        #expect(plan == ChangePlan(revision: state.revision))
        await #expect(throws: ClusterError.unknownUser("bob")) {
            try await service.run(on: terms) { try await $0.deleteUser(named: "bob") }
        }
    }

    @Test func `a real request does not make a plan that nobody reviews`() async throws {
        let value = try await service.run(on: ChangeTerms()) { _ in
            PlannedChange { _ in
                Issue.record("the plan was made")
                return ChangePlan(revision: 0)
            } commit: {
                7
            }
        }
        #expect(value == 7)
    }

    @Test func `a repeat does not undo what has happened since`() async throws {
        try await service.run(on: ChangeTerms(key: "k")) { $0.entry(label("a")) }
        try await service.commit(label("b"))
        let again = try await service.run(on: ChangeTerms(key: "k")) {
            $0.entry(label("a"))
        }
        #expect(again == .changed)
        #expect(state.nodes[node(2)]?.zone == "b")
        await #expect(throws: ClusterError.idempotencyKeyReused("k")) {
            try await service.run(on: ChangeTerms(key: "k", request: 2)) { _ in .unchanged(()) }
        }
    }

    @Test func `the same request that another node commits first is a repeat`() async throws {
        let terms = ChangeTerms(key: "k", revision: state.revision)
        let target = JoinTarget(host: "h", respPort: 1, busPort: 2)
        var first: Job?
        let second = try await service.run(on: terms) { late in
            if late.receipt == nil {
                first = try await service.run(on: terms) {
                    try await $0.submit(.join(target), createdBy: "", waiting: .zero)
                }
                control.publish { $0.apply(.endJob(first!.id, .succeeded, at: 1)) }
            }
            return try await late.submit(.join(target), createdBy: "", waiting: .zero)
        }
        #expect(second?.id == first?.id)
        #expect(state.jobs.count == 1)
    }

    @Test func `a request with nothing to do uses its key, and a refused one does not`()
        async throws
    {
        await #expect(throws: ClusterError.unknownNode(node(9))) {
            try await service.run(on: ChangeTerms(key: "k")) {
                $0.entry(.removeNode(node(9)))
            }
        }
        #expect(state.receipts.isEmpty)
        try await service.run(on: ChangeTerms(key: "k")) { _ in .unchanged(()) }
        #expect(state.receipts.count == 1)
        #expect(state.audit.changes.isEmpty)
    }

    @Test func `the log checks a condition again`() async throws {
        let revision = try service.view.state.revision(of: .shard(shard(2)))
        let error = await #expect(throws: ClusterError.self) {
            try await service.run(on: ChangeTerms(.shard(shard(2)), revision: revision)) {
                control.publish { $0.apply(.unassignSlots(slots(6_000, 6_000), from: nil)) }
                return $0.entry(label("a"))
            }
        }
        guard case .preconditionFailed? = error else { throw ClusterError.internal("no refusal") }
        #expect(service.view.state.nodes[node(2)]?.zone != "a")
    }

    @Test func `a condition guards the first entry, and may name the whole topology`() async throws
    {
        try await service.run(on: ChangeTerms(.node(node(2)), revision: state.revision)) {
            service in
            service.entry(label("a")).then { _ throws(ClusterError) in
                try await service.commit(label("b"))
            }
        }
        #expect(state.nodes[node(2)]?.zone == "b")
    }

    @Test func `the key of a job without a receipt is good for nothing else`() async throws {
        let target = JoinTarget(host: "h", respPort: 1, busPort: 2)
        let job = try await service.startJoin(target, createdBy: "", idempotencyKey: "k")
        await #expect(throws: ClusterError.idempotencyKeyReused("k")) {
            try await service.run(on: ChangeTerms(key: "k", revision: 999)) {
                try await $0.cancelJob(job.id.description)
            }
        }
        #expect(state.jobs[job.id]?.status == .running)
    }

    @Test func `a node without a vote is refused as the leader would refuse it`() async {
        control.publish { draft in
            let last = draft.voters.removeLast()
            draft.learners = [last]
        }
        let refusal = ClusterError.unsupported(
            "node \(node(3)) is not a voter; promote it to a voter, and retry when the "
                + "promotion has finished")
        await #expect(throws: refusal) {
            try await service.run(on: ChangeTerms(isDryRun: true)) {
                try $0.transferLeadership(to: node(3))
            }
        }
    }

    @Test func `the oldest keys are forgotten`() {
        var state = state
        let record = service.record(.change, of: .alice, ChangeSummary("", of: ""))
        for number in 0...ClusterState.receiptLimit {
            let origin = ChangeOrigin(record, key: IdempotencyKey("\(number)", fingerprint: 0))
            _ = state.apply(.requested(origin, .audit([])), at: UInt64(100 + number))
        }
        #expect(state.receipt(for: "0") == nil)
        #expect(state.receipt(for: "1") != nil)
    }
}
