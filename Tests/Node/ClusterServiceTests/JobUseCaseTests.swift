import ClusterEngine
import ClusterService
@testable import EmberCluster
import Synchronization
import Testing

@Suite struct JobUseCaseTests {
    private let control = ScriptedControl(ViewDraft.two)

    private var service: ClusterService { ClusterService(control) }

    private func target(_ number: Int) -> JoinTarget {
        JoinTarget(host: "10.0.0.\(number)", respPort: 7_000, busPort: 17_000)
    }

    private func join(_ number: Int, key: String? = nil) async throws -> Job {
        try await service.startJoin(target(number), createdBy: "test", idempotencyKey: key)
    }

    @Test func `a job that is started stands in the state, dated and signed`() async throws {
        let job = try await join(3, key: "k")
        #expect(job == service.view.state.jobs[job.id])
        #expect(job.kind == .join(target(3)))
        #expect(job.status == .running)
        #expect(job.createdAt == ScriptedControl.wallTime)
        #expect(job.id.high >> 16 == UInt64(ScriptedControl.wallTime))
        #expect(job.createdBy == "test")
        #expect(job.idempotencyKey == "k")
        #expect(try service.job(job.id.description) == job)
    }

    @Test func `a retried join is not refused for the bus address of a member`() async throws {
        let member = try #require(service.view.state.nodes[node(2)]).address
        let added = JoinTarget(host: member.host, respPort: 7_099, busPort: member.busPort)
        _ = try await service.startJoin(added, createdBy: "test", idempotencyKey: "k")
        let retry = try ClusterService.planJoin(added, idempotencyKey: "k", in: service.view)
        #expect(retry.blockers.isEmpty)
        let other = try ClusterService.planJoin(added, idempotencyKey: "other", in: service.view)
        #expect(!other.blockers.isEmpty)
    }

    @Test func `the same key is the same job, with another request an error`() async throws {
        let job = try await join(3, key: "k")
        #expect(try await join(3, key: "k").id == job.id)
        await #expect(throws: ClusterError.idempotencyKeyReused("k")) {
            try await join(4, key: "k")
        }
    }

    @Test(arguments: ["", String(repeating: "k", count: 65), "a\nb", "ä", "\u{7F}", "\u{0}"])
    func `a key is 1 to 64 printable characters`(key: String) async {
        await #expect(
            throws: ClusterError.invalidArgument(
                pointer: "Idempotency-Key", message: "must be 1 to 64 printable ASCII characters")
        ) {
            try await join(3, key: key)
        }
        #expect(control.calls.isEmpty)
    }

    @Test(arguments: [" ", "~", "a b", String(repeating: "k", count: 64)])
    func `every printable key is taken`(key: String) async throws {
        #expect(try await join(3, key: key).idempotencyKey == key)
    }

    @Test func `must list each node once, and not too many`() async throws {
        func expectRefusal(_ nodes: [JoinTarget], _ message: String) async {
            await #expect(
                throws: ClusterError.invalidArgument(pointer: "/addresses", message: message)
            ) {
                try await service.startBootstrap(
                    BootstrapManifest(nodes: nodes), createdBy: "test", idempotencyKey: nil)
            }
        }
        await expectRefusal([], "must list 1 to 2000 nodes")
        let tooMany = (1...2_001).map {
            JoinTarget(host: "h", respPort: UInt16($0), busPort: UInt16($0))
        }
        await expectRefusal(tooMany, "must list 1 to 2000 nodes")
        await expectRefusal([target(1), target(2), target(1)], "the same node is listed twice")
        let sameRedisPort = JoinTarget(host: "10.0.0.1", respPort: 7_000, busPort: 17_001)
        await expectRefusal([target(1), sameRedisPort], "the same node is listed twice")
        let sameBusPort = JoinTarget(host: "10.0.0.1", respPort: 7_001, busPort: 17_000)
        await expectRefusal([target(1), sameBusPort], "the same node is listed twice")
        #expect(control.calls.isEmpty)
        let manifest = BootstrapManifest(nodes: Array(tooMany.dropLast()))
        let job = try await service.startBootstrap(
            manifest, createdBy: "test", idempotencyKey: nil)
        #expect(job.kind == .bootstrap(manifest))
        let other = BootstrapManifest(nodes: [target(1)])
        await #expect(throws: ClusterError.conflictingJob(job.id)) {
            try await service.startBootstrap(other, createdBy: "test", idempotencyKey: nil)
        }
    }

    @Test func `a bootstrap goes on in the cluster that takes this node in meanwhile`()
        async throws
    {
        let other = ClusterID(high: 0xD, middle: 0, low: 0)
        control.lag { $0.state.id = other }
        control.fails(with: .joining(target: other))
        let job = try await service.startBootstrap(
            BootstrapManifest(nodes: [target(1)]), createdBy: "test", idempotencyKey: nil)
        #expect(service.view.state.id == other)
        #expect(service.view.state.jobs[job.id] == job)
    }

    @Test func `the dry run of a bootstrap shows its spec`() throws {
        var draft = ViewDraft.one
        draft.apply(.unassignSlots(draft.state.slots(servedBy: node(1)), from: nil))
        func plan(writesSpec: Bool = true) throws -> ChangePlan {
            let manifest = BootstrapManifest(nodes: [target(1)], writesSpec: writesSpec)
            return try ClusterService.planBootstrap(manifest, idempotencyKey: nil, in: draft.view)
        }
        let plain = try plan(writesSpec: false)
        #expect(try plan().steps.count == plain.steps.count + 1)
    }

    @Test(arguments: ["", "x", "00000000-0000-0001-0000-000000000002"])
    func `a job that nobody started is unknown by the name it was asked for`(text: String) {
        #expect(throws: ClusterError.unknownJob(text)) { try service.job(text) }
    }

    // MARK: Cancelling

    /// An import by this node, which may still write keys.
    private func importing() throws -> Job {
        let request = ImportRequest(from: .file("dump.rdb"), by: node(1), boot: 1)
        let job = Job(
            id: JobID(high: 1, low: 2), kind: .keyImport(request), createdAt: 1, createdBy: "test")
        control.publish { draft in
            draft.apply(.createJob(job))
        }
        return try service.job(job.id.description)
    }

    @Test func `an import is cancelled when its node has written the last key`() async throws {
        let service = service
        let job = try importing()
        let steps = Mutex(0)
        // The clock is stopped, so only the node can end the wait.
        let ended = try await ticking { [control] in
            guard control.published.view.state.jobs[job.id]?.copyPhase == .cancelling else {
                return
            }
            // At first it has not heard of it, and notes a phase of its own.
            let isFirst = steps.withLock { steps in
                steps += 1
                return steps == 1
            }
            control.publish { draft in
                draft.apply(
                    isFirst
                        ? .updateCopy(job.id, .advance(to: .copying))
                        : .endJob(job.id, .cancelled, at: 7))
            }
        } during: {
            try await service.cancelJob(job.id.description).commit()
        }
        #expect(ended.status == .cancelled && ended.endedAt == 7)
        let asking = EngineCall.propose(.advanceJob(job.id, phase: Job.Phase(.cancelling)))
        #expect(control.calls == [asking])
    }

    @Test func `an import whose node does not answer is cancelled all the same`() async throws {
        let service = service
        let job = try importing()
        let ended = try await ticking { [control] in
            control.advance(by: .milliseconds(200))
        } during: {
            try await service.cancelJob(job.id.description).commit()
        }
        #expect(ended.status == .cancelled)
    }

    // MARK: Waiting

    @Test func `whoever waits for a job gets it when it has ended`() async throws {
        let begun = try await join(3)
        let service = service
        // The clock is stopped, so only the end of the job can end the wait.
        let job = try await ticking { [control] in
            control.publish { $0.apply(.endJob(begun.id, .succeeded, at: 9)) }
        } during: {
            try await service.waitForEnd(of: begun, within: .seconds(1))
        }
        #expect(job.status == .succeeded)
        #expect(job.endedAt == 9)
        #expect(try await service.waitForEnd(of: begun, within: .zero) == job)
    }

    @Test func `whoever has waited long enough gets the job as it stands`() async throws {
        let begun = try await join(3)
        let service = service
        let start = control.now()
        let job = try await ticking { [control] in
            control.advance(by: .milliseconds(200))
        } during: {
            try await service.waitForEnd(of: begun, within: .seconds(1))
        }
        #expect(job.status == .running)
        #expect(start.duration(to: control.now()) >= .seconds(1))
    }

    /// The node was taken into another cluster, which does not know its jobs.
    private func lost(_ kind: Job.Kind) -> Job {
        Job(
            id: JobID(high: 1, low: 2), kind: kind, createdAt: 1, createdBy: "test",
            idempotencyKey: nil)
    }

    @Test func `a join that is lost with its cluster goes on in the next one`() async throws {
        let service = service
        let begun = lost(.join(target(3)))
        let job = try await ticking { [control] in
            control.advance(by: .milliseconds(200))
        } during: {
            try await service.waitForEnd(of: begun, within: .seconds(1))
        }
        #expect(job.kind == .join(target(3)))
        #expect(service.view.state.jobs[job.id] == job)
    }

    @Test func `nobody waits for another job that is not there`() async {
        let job = lost(.migration(MigrationPlan([])))
        await #expect(throws: ClusterError.unknownJob(job.id.description)) {
            try await service.waitForEnd(of: job, within: .seconds(60))
        }
    }
}
