import ClusterEngine
import EmberCluster
import GossipProtocol
import TestKit
import Testing

@testable import ClusterService

/// Requests for maintenances, and the changes that a granted one refuses.
@Suite struct MaintenanceUseCaseTests {
    /// Nodes 4, 5 and 6 replicate nodes 1, 2 and 3. Node 1 leads.
    private static let six = ViewDraft(replicas: [1, 1, 1])

    /// - Parameter silent: This node answers no question.
    private func service(_ draft: ViewDraft = six, silent: Int = 0) -> ClusterService {
        let idle = NodeMemory(byteCount: 0, limit: NodeMemory.Limit())
        let memory = (1...9).filter { $0 != silent }.map { ($0, idle) }
        return ClusterService(
            ScriptedControl(draft), memory: Dictionary(uniqueKeysWithValues: memory)
        )
        .acting(for: .alice)
    }

    private func request(_ numbers: Int...) -> JobSubmission {
        .maintenance(MaintenanceRequest(.nodes(numbers.map(node))))
    }

    private func dryRun(_ service: ClusterService, _ job: JobSubmission) async throws -> ChangePlan
    {
        let outcome = try await service.outcome(on: ChangeTerms(.topology, isDryRun: true)) {
            try await $0.submit(job, createdBy: "test", waiting: .zero)
        }
        guard case .planned(let plan, _) = outcome else { throw ClusterError.internal("no plan") }
        return plan
    }

    private func start(_ service: ClusterService, _ job: JobSubmission) async throws -> Job {
        try await service.submit(job, createdBy: "test", waiting: .zero).commit()
    }

    /// The draft in which this node may be stopped.
    private func granting(_ number: Int, in draft: ViewDraft = six) -> (ViewDraft, JobID) {
        var draft = draft
        let id = JobID(high: 1, low: 1)
        let window = MaintenanceRequest(.nodes([node(number)]))
        draft.apply(
            .createJob(Job(id: id, kind: .maintenance(window), createdAt: 1, createdBy: "")))
        let grant = MaintenanceUpdate.grant([InSyncMember(node: node(number), boot: 1)], at: 1)
        #expect(draft.apply(.updateJob(id, .maintenance(grant))) == .changed)
        return (draft, id)
    }

    @Test func `a dry run says whether a node could stop now`() async throws {
        let replica = try await dryRun(service(), request(5))
        #expect(replica.steps == [] && replica.blockers == [])
        let primary = try await dryRun(service(), request(2))
        #expect(primary.steps == [.failOver(shard(2))] && primary.blockers == [])
    }

    @Test func `a dry run asks the nodes that gossip still takes for alive`() async throws {
        let plan = try await dryRun(service(silent: 5), request(2))
        #expect(plan.steps == [] && "\(plan.blockers)".contains("is not responding"))
    }

    @Test func `a request waits for a node that is down, and is refused for a whole shard`()
        async throws
    {
        var draft = Self.six
        draft.health[5] = .dead
        #expect(try await start(service(draft), request(2)).phase == .waiting)
        let error = await #expect(throws: ClusterError.self) {
            try await start(service(), request(2, 5))
        }
        #expect("\(error!)".contains("would be unavailable"))
    }

    @Test func `an end can be repeated, and a renewal after it is refused`() async throws {
        let (draft, id) = granting(5)
        let service = service(draft)
        let renewed = try await service.renewMaintenance(id.description).commit()
        #expect(renewed.expiresAt == ScriptedControl.wallTime + 900_000)
        for _ in 1...2 {
            #expect(try await service.endMaintenance(id.description).commit().state == .ended)
        }
        await #expect(throws: ClusterError.jobEnded(id)) {
            try await service.renewMaintenance(id.description).commit()
        }
    }

    @Test func `an operator cannot hand a shard to a node under maintenance`() async throws {
        let (draft, id) = granting(5)
        await #expect(throws: ClusterError.conflictingJob(id)) {
            try await start(service(draft), .drain(node(2)))
        }
    }

    @Test func `an operator cannot take away the replica that a grant relies on`() throws {
        var draft = ViewDraft(replicas: [2, 1])
        draft.apply(.configure(SettingsChange(\.durability, .sync)))
        let replicas = try #require(draft.state.shards[shard(1)]?.replicas)
        #expect(try ClusterService.planRemoval(of: replicas[1], in: draft.view).blockers == [])
        let view = granting(Int(replicas[0].high), in: draft).0.view
        let plan = try ClusterService.planRemoval(of: replicas[1], in: view)
        #expect("\(plan.blockers)".contains("while the nodes under maintenance are stopped"))
    }

    @Test func `one of three voters is not removed while another may be down`() throws {
        var draft = ViewDraft(replicas: [2])
        #expect(try ClusterService.planRemoval(of: node(3), in: draft.view).blockers == [])
        let plan = try ClusterService.planRemoval(of: node(3), in: granting(2, in: draft).0.view)
        #expect("\(plan.blockers)".contains("under maintenance"))
        draft.health[2] = .dead
        #expect(try ClusterService.planRemoval(of: node(3), in: draft.view).blockers != [])
        #expect(try ClusterService.planRemoval(of: node(2), in: draft.view).blockers == [])
    }

    @Test func `a free spare is a step of the dry run, and no blocker`() async throws {
        var draft = ViewDraft(replicas: [0, 0, 0])
        let admission = NodeAdmission(id: node(7), address: address(7), slots: SlotSet(), nonce: 1)
        draft.apply(.addNode(admission))
        draft.apply(.automate(.specify(ClusterSpec(replicasPerShard: 0))))
        let plan = try await dryRun(service(draft), request(2))
        let addition = ChangeSummary("add_replica", of: "shard:\(shard(2))")
        #expect(plan.steps == [.change(addition), .failOver(shard(2))] && plan.blockers == [])
    }

    @Test func `operators cannot use up the maintenances of admins`() async throws {
        let admin = service()
        var bob = Caller.alice
        bob.principal = Principal(name: "bob", role: .operator)
        let busy = admin.acting(for: bob)
        for _ in 0..<MaintenanceRequest.openLimit { _ = try await start(busy, request(5)) }
        await #expect(throws: ClusterError.self) { try await start(busy, request(5)) }
        #expect(try await start(admin, request(6)).phase == .waiting)
    }
}
