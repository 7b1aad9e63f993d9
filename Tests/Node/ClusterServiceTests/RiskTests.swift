import ClusterEngine
import ClusterService
import EmberCluster
import GossipProtocol
import Testing

/// Each change is a dry run first, and then the real request, which must agree with it.
@Suite struct RiskTests {
    private typealias UseCase = (ClusterService) async throws -> PlannedChange<Void>

    /// Nodes 4, 5 and 6 replicate nodes 1, 2 and 3.
    private static let six = ViewDraft(replicas: [1, 1, 1])

    private func service(_ draft: ViewDraft, memory: [Int: NodeMemory] = [:]) -> ClusterService {
        let control = ScriptedControl(draft)
        control.published.parseParameters { name, value in (name, value) }
        return ClusterService(control, keyCount: 1, memory: memory)
    }

    private func dryRun(
        _ service: ClusterService, overriding codes: Set<Blocker.Code> = [], _ useCase: UseCase
    ) async throws -> ChangePlan {
        var terms = ChangeTerms(isDryRun: true)
        terms.overrides = codes
        let outcome = try await service.outcome(on: terms, useCase)
        guard case .planned(let plan, _) = outcome else {
            throw ClusterError.internal("\(outcome)")
        }
        return plan
    }

    private func expectBlocked(
        by code: Blocker.Code, _ service: ClusterService, _ useCase: UseCase,
        sourceLocation: SourceLocation = #_sourceLocation
    ) async throws {
        let before = service.view.state
        let blockers = try await dryRun(service, useCase).blockers
        guard blockers.count == 1, case .blocked(let found) = blockers[0] else {
            Issue.record("the plan has \(blockers)", sourceLocation: sourceLocation)
            return
        }
        #expect(found.map(\.code) == [code], sourceLocation: sourceLocation)
        var terms = ChangeTerms(of: .topology)
        terms.overrides = Set(Blocker.Code.overrides).subtracting([code])
        await #expect(throws: blockers[0], sourceLocation: sourceLocation) {
            try await service.run(on: terms, useCase)
        }
        #expect(service.view.state == before, sourceLocation: sourceLocation)
        let accepted = try await dryRun(service, overriding: [code], useCase)
        #expect(accepted.blockers == [], sourceLocation: sourceLocation)
        #expect(accepted.warnings.contains(.risk(found[0].message)), sourceLocation: sourceLocation)
        terms.overrides = [code]
        try await service.run(on: terms, useCase)
        #expect(service.view.state != before, sourceLocation: sourceLocation)
    }

    /// - Parameter text: A part of the only risk; nil if the change does none.
    private func expectWarning(
        _ text: String?, _ service: ClusterService, _ useCase: UseCase,
        sourceLocation: SourceLocation = #_sourceLocation
    ) async throws {
        let plan = try await dryRun(service, useCase)
        let risks = plan.warnings.compactMap { if case .risk(let text) = $0 { text } else { nil } }
        #expect(plan.blockers == [], sourceLocation: sourceLocation)
        #expect(
            risks.map { $0.contains(text ?? "") } == (text == nil ? [] : [true]), "\(risks)",
            sourceLocation: sourceLocation)
        try await service.run(on: ChangeTerms(of: .topology), useCase)
    }

    private func perform(_ change: ChangeRequest) -> UseCase { { try $0.change(change) } }

    private func submit(_ job: JobSubmission) -> UseCase {
        { try await $0.submit(job, createdBy: "test", waiting: .zero).then { _ in } }
    }

    @Test(arguments: [
        SettingsChange(\.archiveWindow, .seconds(1)), SettingsChange(\.archivesContinuously, false),
    ])
    func `giving up the archive's history needs an override`(change: SettingsChange) async throws {
        var draft = Self.six
        try await expectWarning(nil, service(draft), perform(.configure(change)))
        draft.apply(.archive(.claim(writer: 1)))
        try await expectBlocked(by: .losesKeys, service(draft), perform(.configure(change)))
        let longer = SettingsChange(\.archiveWindow, .seconds(30 * 86_400))
        try await expectWarning(nil, service(draft), perform(.configure(longer)))
    }

    // MARK: Members

    @Test(arguments: [ChangeRequest.removeNode(node(5)), .replicate(node(5), primary: node(1))])
    func `the last replica leaves with a warning, and not where the shard needs it`(
        change: ChangeRequest
    ) async throws {
        try await expectWarning("no replica in sync", service(Self.six), perform(change))
        try await expectBlocked(by: .stopsWrites, service(Self.six.synchronous), perform(change))
        var orphaned = Self.six
        orphaned.health[2] = .dead
        try await expectBlocked(by: .losesKeys, service(orphaned), perform(change))
    }

    @Test func `a shard that refuses writes already can lose its dead replica`() async throws {
        var draft = Self.six.synchronous
        draft.health[5] = .dead
        try await expectWarning("no replica in sync", service(draft), perform(.removeNode(node(5))))
    }

    @Test func `a spare replica goes without a word`() async throws {
        let service = service(ViewDraft(replicas: [2, 1, 1]))
        try await expectWarning(nil, service, perform(.removeNode(node(5))))
    }

    @Test func `two requests cannot each take the other's replica`() async throws {
        let draft = ViewDraft(replicas: [2, 2]).synchronous
        let stale = ClusterError.preconditionFailed(expected: 1, actual: 2)
        let control = ScriptedControl(draft, answers: [.failure(stale)])
        let revision = try #require(draft.state.shards[shard(1)]).revision
        try await ClusterService(control).run(
            on: ChangeTerms(of: .topology), perform(.removeNode(node(3))))
        let condition = Precondition(
            cluster: draft.state.id, subject: .shard(shard(1)), revisions: [revision])
        let entries = control.calls.compactMap { call -> ClusterCommand? in
            if case .propose(.requested(_, let command)) = call { command } else { nil }
        }
        // The first entry has come too late, so the request was planned again.
        #expect(entries == Array(repeating: .guarded(condition, .removeNode(node(3))), count: 2))
    }

    @Test func `commands of Redis are refused only if they stop writes, or drop a live last copy`()
        async throws
    {
        let client = Caller(
            principal: Principal(name: "ann", role: .admin), address: "h:1", action: "CLUSTER")
        var draft = Self.six.synchronous
        draft.selfNumber = 5
        let strict = service(draft).acting(for: client)
        let commands: [(ClusterService) async throws -> Void] = [
            { try await $0.forgetNode(node(4)) }, { try await $0.resetThisNode() },
            { try await $0.replicate(node(5), from: node(1)) },
        ]
        for command in commands {
            let error = await #expect(throws: ClusterError.self) { try await command(strict) }
            #expect(error?.description.contains("-NOREPLICAS") == true)
        }
        var orphaned = Self.six
        orphaned.health[2] = .dead
        await #expect(throws: ClusterError.self) {
            try await service(orphaned).acting(for: client).forgetNode(node(5))
        }
        orphaned.health[5] = .dead
        try await service(orphaned).acting(for: client).forgetNode(node(5))
        try await strict.unassign(slots(0, 9))
    }

    @Test func `commands of Redis do not give up the keys that a primary has lost`() async throws {
        let client = Caller(
            principal: Principal(name: "ann", role: .admin), address: "h:1", action: "CLUSTER")
        var draft = Self.six
        let impairment = Impairment(of: node(4), .primaryLostKeys, noticedAt: 5)
        draft.apply(.automate(.diagnose([impairment], clocks: [])))
        draft.health[4] = .dead
        let strict = service(draft).acting(for: client)
        let plan = MigrationPlan([SlotMove(slots(0, 9), from: shard(1), to: shard(2))])
        let commands: [(ClusterService) async throws -> Void] = [
            { try await $0.forgetNode(node(4)) },
            { _ = try await $0.startMigration(plan, createdBy: "resp:h", idempotencyKey: nil) },
            { try await $0.setSlot(slot(0), .migrating(to: "\(node(2))"), createdBy: "resp:h") },
        ]
        for command in commands {
            let error = await #expect(throws: ClusterError.self) { try await command(strict) }
            #expect(error?.description.contains("its primary lost") == true)
        }
        let unrelated = MigrationPlan([SlotMove(slots(6_000, 6_009), from: shard(2), to: shard(3))])
        _ = try await strict.startMigration(unrelated, createdBy: "resp:h", idempotencyKey: nil)
        let move = submit(.migration(MigrationRequest(.move(slots(0, 9), from: nil, to: shard(2)))))
        try await expectBlocked(by: .losesKeys, service(draft), move)
    }

    @Test func `a replica with lost keys is protected after its slots have left`() async throws {
        var draft = Self.six
        let impairment = Impairment(of: node(4), .primaryLostKeys, noticedAt: 5)
        draft.apply(.automate(.diagnose([impairment], clocks: [])))
        draft.apply(.unassignSlots(draft.state.slots.slots(of: shard(1)), from: nil))
        try await expectBlocked(by: .losesKeys, service(draft), perform(.removeNode(node(4))))
    }

    /// The primary of shard 1 has restarted while its replica was down.
    private func restartedAlone(
        _ verdict: FailoverCandidate.Verdict, lostBytes: UInt64?
    ) throws -> ViewDraft {
        var draft = Self.six
        let process = NodeProcess(id: node(1), boot: Boot(epoch: 9, nonce: 1), place: .unknown)
        let candidates = [
            FailoverCandidate(node: node(1), position: nil, verdict: verdict),
            FailoverCandidate(node: node(4), position: nil, verdict: .silent),
        ]
        let account = FailoverAccount(
            mode: .forced, cause: .restarted, fence: .ended, candidates: candidates, beganAt: 5,
            lostBytes: lostBytes)
        let since = try #require(draft.state.shards[shard(1)]?.primarySince)
        let failover = Failover(
            shard: shard(1), primarySince: since, successor: process,
            inSync: [InSyncMember(node: node(1), boot: process.boot)], account: account)
        draft.apply(.failOver(failover))
        try #require(draft.state.failovers.count == 1)
        draft.health[4] = .dead
        return draft
    }

    @Test(arguments: [FailoverCandidate.Verdict.incomplete, .fit])
    func `a replica that was down when its primary lost keys is protected`(
        verdict: FailoverCandidate.Verdict
    ) async throws {
        let draft = try restartedAlone(verdict, lostBytes: nil)
        try await expectBlocked(by: .losesKeys, service(draft), perform(.removeNode(node(4))))
        let client = Caller(
            principal: Principal(name: "ann", role: .admin), address: "h:1", action: "CLUSTER")
        let error = await #expect(throws: ClusterError.self) {
            try await service(draft).acting(for: client).forgetNode(node(4))
        }
        #expect(error?.description.contains("may have lost keys") == true)
    }

    @Test(arguments: [MemberChange.Action.release, .remove])
    func `that replica stays protected after the autopilot has replaced it`(
        action: MemberChange.Action
    ) async throws {
        var draft = try restartedAlone(.incomplete, lostBytes: nil)
        let change = MemberChange(action, node(4), shard: shard(1))
        let outcome = draft.state.make(change, at: draft.state.revision + 1)
        #expect(outcome == .changed)
        let plan = try await dryRun(service(draft), perform(.removeNode(node(4))))
        #expect(plan.blockers.contains { $0.description.contains("may have lost keys") })
    }

    @Test func `a dead replica is protected while its restarted primary waits`() async throws {
        var draft = Self.six
        draft.apply(.admitProcess(NodeProcess(id: node(2), boot: 1, place: .unknown), after: .none))
        draft.restarted = [2]
        draft.health[5] = .dead
        try await expectBlocked(by: .losesKeys, service(draft), perform(.removeNode(node(5))))
    }

    @Test func `a replica that has missed a restart without loss can be removed`() async throws {
        let draft = try restartedAlone(.fit, lostBytes: 0)
        let plan = try await dryRun(service(draft), perform(.removeNode(node(4))))
        #expect(plan.blockers.isEmpty)
    }

    @Test func `a drain says what the stop of its node does`() async throws {
        for number in [2, 5] {
            let drain = submit(.drain(node(number)))
            try await expectWarning("no replica in sync", service(Self.six), drain)
            try await expectWarning("-NOREPLICAS", service(Self.six.synchronous), drain)
        }
    }

    @Test func `votes, promotion rules and zones warn of what they take away`() async throws {
        let never = perform(.setVoting(node(2), .never))
        try await expectWarning("one more voter", service(ViewDraft(replicas: [0, 0, 0])), never)
        let barred = perform(.describeNode(node(5), NodeDescription(promotion: .mustNot)))
        try await expectWarning("eligible for failover", service(Self.six), barred)
        var zoned = Self.six
        zoned.apply(.labelNode(node(2), zone: "a"))
        let moved = perform(.describeNode(node(5), NodeDescription(zone: "a")))
        try await expectWarning("one zone", service(zoned), moved)
    }

    // MARK: Slots

    @Test func `slots lose their owner and their keys only by name`() async throws {
        var draft = Self.six
        try await expectBlocked(by: .stopsWrites, service(draft)) {
            try await $0.unassignSlots(slots(0, 9), from: nil).then { _ in }
        }
        draft.apply(.unassignSlots(draft.state.slots.slots(of: shard(2)), from: nil))
        draft.apply(.releaseSlots(shard(2), upTo: draft.applied))
        func assign(to number: Int) -> UseCase {
            let assignment = SlotAssignment(shard: shard(number), slots: slots(6_000, 6_009))
            return { try await $0.assignSlots([assignment]).then { _ in } }
        }
        try await expectWarning(nil, service(draft), assign(to: 2))
        try await expectBlocked(by: .losesKeys, service(draft), assign(to: 1))
        draft.apply(.removeNode(node(5)))
        try await expectBlocked(by: .losesKeys, service(draft), perform(.removeNode(node(2))))
    }

    @Test func `slots do not move to a shard that refuses writes`() async throws {
        let draft = ViewDraft(replicas: [1, 1, 0])
        let move = submit(.migration(MigrationRequest(.move(slots(0, 9), from: nil, to: shard(3)))))
        try await expectWarning("no replica in sync", service(draft), move)
        try await expectBlocked(by: .stopsWrites, service(draft.synchronous), move)
    }

    @Test(arguments: [1_000, 999], [2, 5])
    func `a migration warns of a disk that is too small`(room: Int, member: Int) async throws {
        let warns = room < 1_000
        var weights = SlotWeights()
        for one in SlotSet.all.slots { weights[one] = 100 }
        let rooms = [MemoryRoom(of: shard(2), byteCount: nil)]
        let control = ScriptedControl(
            Self.six,
            answers: [.success(.primaries(.rooms(rooms))), .success(.primaries(.weights(weights)))])
        var memory = NodeMemory(byteCount: 0, limit: NodeMemory.Limit())
        var readings = [2: memory, 5: memory]
        memory.diskRoom = room
        readings[member] = memory
        let move = MigrationRequest(.move(slots(0, 9), from: nil, to: shard(2)))
        try await expectWarning(
            warns ? "disk space" : nil, ClusterService(control, memory: readings),
            submit(.migration(move)))
    }

    // MARK: Settings

    @Test func `sync needs a replica in each shard, and warns of only one`() async throws {
        let sync = perform(.configure(SettingsChange(\.durability, .sync)))
        try await expectBlocked(by: .stopsWrites, service(ViewDraft(replicas: [2, 0])), sync)
        try await expectWarning("whenever a node is down", service(Self.six), sync)
        try await expectWarning(nil, service(ViewDraft(replicas: [2, 2])), sync)
    }

    @Test func `giving up sync needs an override`() async throws {
        let async = perform(.configure(SettingsChange(\.durability, .async)))
        try await expectBlocked(by: .losesKeys, service(Self.six.synchronous), async)
    }

    @Test func `a lease that may end during an election is a warning`() async throws {
        for (length, text) in [(449, "below 450 ms"), (450, "shorter stalls"), (3_000, nil)] {
            let change = SettingsChange(\.leaseLength, .milliseconds(length))
            try await expectWarning(text, service(Self.six), perform(.configure(change)))
        }
    }

    @Test func `failovers are not paused under a shard that waits for one`() async throws {
        var draft = Self.six
        let pause = AutomationPause(
            .failover, reason: "r", createdBy: "", createdAt: 0, expiresAt: 9)
        try await expectWarning(nil, service(draft), perform(.automate(.pause(pause))))
        let off = perform(.configure(SettingsChange(\.failsOver, false)))
        try await expectWarning("until an operator fails it over", service(draft), off)
        draft.health[2] = .dead
        try await expectBlocked(by: .stopsWrites, service(draft), perform(.automate(.pause(pause))))
    }

    @Test func `a memory limit is compared with the keys of each primary`() async throws {
        func set(_ parameters: [String: String?]) -> UseCase {
            perform(.configure(SettingsChange(parameters: parameters)))
        }
        var memory = NodeMemory(byteCount: 4_000, limit: NodeMemory.Limit())
        memory.volatileByteCount = 1_000
        var service: ClusterService { self.service(Self.six, memory: [2: memory]) }
        try await expectWarning(nil, service, set(["maxmemory": "8000"]))
        try await expectBlocked(by: .stopsWrites, service, set(["maxmemory": "2000"]))
        let cache = ["maxmemory": "2000", "maxmemory-policy": "allkeys-lru"]
        try await expectWarning("evict keys", service, set(cache))
        let volatile = ["maxmemory": "2000", "maxmemory-policy": "volatile-ttl"]
        try await expectBlocked(by: .stopsWrites, service, set(volatile))
        let silent = try await dryRun(service, set(cache)).warnings
        #expect(silent.contains(.memoryUnknown([shard(1), shard(3)].sorted())))

        // A full cache goes back to the policy of its own options.
        var draft = Self.six
        draft.apply(.configure(SettingsChange(parameters: cache)))
        memory = NodeMemory(byteCount: 1_990, limit: NodeMemory.Limit(byteCount: 2_000))
        memory.limit.policy = "allkeys-lru"
        try await expectBlocked(
            by: .stopsWrites, self.service(draft, memory: [2: memory]),
            set(["maxmemory-policy": nil]))
    }

    @Test func `a shard is not handed to a replica that has too little memory`() async throws {
        let memory = [
            2: NodeMemory(byteCount: 4_000, limit: NodeMemory.Limit()),
            5: NodeMemory(byteCount: 4_000, limit: NodeMemory.Limit(byteCount: 2_000)),
        ]
        let request = FailoverRequest(shard: shard(2), mode: .graceful)
        for job in [JobSubmission.failover(request), .drain(node(2))] {
            try await expectBlocked(
                by: .stopsWrites, service(Self.six, memory: memory), submit(job))
        }
    }

    // MARK: Balance

    @Test func `a rebalance names the slot that keeps the shards uneven`() async throws {
        var weights = SlotWeights()
        for one in SlotSet.all.slots { weights[one] = one == slot(553) ? 1_000_000 : 1 }
        let control = ScriptedControl(Self.six, answers: [.success(.primaries(.weights(weights)))])
        let goal = MigrationGoal.balance(weights: [:], measure: .memory, excluded: [], tolerance: 5)
        let plan = try await dryRun(
            ClusterService(control), submit(.migration(MigrationRequest(goal))))
        #expect(
            plan.warnings.contains { "\($0)".contains("slot 553 alone accounts for 98%") },
            "\(plan.warnings)")
    }
}
