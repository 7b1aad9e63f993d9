@testable import ClusterEngine
@testable import ClusterService
import EmberCluster
import GossipProtocol
import RaftConsensus
import Testing

/// The findings of a cluster with a spec.
struct SpecFindingTests {
    /// Each shard has a zone for its primary and another one for its replicas.
    private func cluster(
        replicas counts: [Int], wanted: Int = 1, _ change: (inout ClusterSpec) -> Void = { _ in }
    ) -> ViewDraft {
        var draft = ViewDraft(replicas: counts)
        for number in 1...draft.state.nodes.count {
            draft.apply(.labelNode(node(number), zone: number <= counts.count ? "a" : "b"))
        }
        var spec = ClusterSpec(replicasPerShard: wanted)
        spec.primariesMode = .off
        spec.loadMode = .off
        change(&spec)
        draft.apply(.automate(.specify(spec)))
        return draft
    }

    private func findings(_ draft: ViewDraft) async -> [Finding] {
        await findings(of: ClusterService(ScriptedControl(draft)))
    }

    /// The other members of these clusters send no reports, and all are open.
    private func findings(of service: ClusterService) async -> [Finding] {
        await service.findings(in: service.view, release: "1.0").merged.filter {
            ![.reportsMissing, .noCredentials].contains($0.code)
        }
    }

    private func plan(with code: ClusterPlan.Blocker.Code, _ message: String) -> ClusterPlan {
        let blocker = ClusterPlan.Blocker(
            code: code, goal: .copies, subject: "shard:\(shard(3))", message: message)
        return ClusterPlan(blockers: [blocker])
    }

    @Test func `a converged cluster has no finding, also with a replica too many`() async {
        #expect(await findings(cluster(replicas: [1, 1, 1])) == [])
        #expect(await findings(cluster(replicas: [2, 1, 1])) == [])
    }

    @Test func `a cluster on one machine gets no warning about its hosts`() throws {
        var draft = ViewDraft(replicas: [1, 1, 1])
        func finding() throws -> Finding {
            var rules = FindingRules(draft.view, ClusterSummary(draft.view), wallTime: 0)
            rules.plan = plan(with: .tooFewDomains, "crowded")
            return try #require(rules.findings(.specBlocked).first)
        }
        #expect(try finding().severity == .warning)
        var description = NodeDescription()
        description.host = "laptop"
        for number in 1...6 { draft.apply(.describeNode(node(number), description)) }
        #expect(try finding().severity == .info)
        #expect(try finding().remedy.hasPrefix("add a node on another host"))
    }

    @Test func `a plan that waits for a decision on lost keys has a finding`() {
        let view = cluster(replicas: [1, 1, 1]).view
        var rules = FindingRules(view, ClusterSummary(view), wallTime: 0)
        rules.plan = plan(with: .primaryLostKeys, "lost")
        #expect(rules.findings(.specBlocked).map(\.evidence) == ["lost"])
    }

    @Test func `shards that all lack a node are degraded, with one finding`() async {
        let draft = cluster(replicas: [0, 0, 0, 0, 0])
        #expect(ClusterSummary(draft.view).health == .degraded)
        let found = await findings(draft)
        #expect(found.map(\.id) == ["spec_blocked:cluster:\(draft.state.id):needs_nodes"])
        #expect(found.first?.evidence.hasSuffix("one more node in another zone") == true)
        #expect(found.first?.commands.all == [Remedy.addNode])
    }

    @Test func `a replica that is down is a part of the blocker only after the wait`() async {
        var draft = cluster(replicas: [1, 1, 1]) { $0.repairWait = .seconds(90) }
        draft.health[6] = .dead
        let control = ScriptedControl(draft)
        let service = ClusterService(control)
        let early = await findings(of: service)
        #expect(early.map(\.code) == [.nodeDown])
        #expect(early.first?.commands.all == [Remedy.showPlan])
        #expect(control.published.plans.awaitsMember)
        control.advance(by: .seconds(30))
        let late = await findings(of: service)
        #expect(late.map(\.code) == [.specBlocked])
        #expect(late.first?.evidence.contains("needs one more node in zone b; node") == true)
    }

    @Test func `a repair is left to the autopilot, or advised`() async {
        let automatic = await findings(cluster(replicas: [2, 1, 0]))
        #expect(automatic.map(\.code) == [.replicasMissing])
        #expect(automatic.first?.commands.all == [Remedy.showPlan])
        let advised = await findings(cluster(replicas: [2, 1, 0]) { $0.shapeMode = .advise })
        #expect(advised.map(\.code) == [.stepsAdvised])
        #expect(advised.first?.commands.all.last == Remedy.applyPlan)
    }

    @Test func `a pause explains a repair that does not start`() async {
        var draft = cluster(replicas: [2, 1, 0])
        let time = ScriptedControl.wallTime
        let pause = AutomationPause(
            .autopilot, reason: "work", createdBy: "me", createdAt: time, expiresAt: time + 1_000)
        draft.apply(.automate(.pause(pause)))
        let found = await findings(draft)
        #expect(found.map(\.evidence) == ["the autopilot is paused: work"])
        #expect(found.first?.severity == .warning)
    }

    @Test func `only the failure domain of the spec counts`() async {
        for domain in ClusterSpec.FailureDomain.allCases {
            var draft = cluster(replicas: [1, 1, 1]) { $0.failureDomain = domain }
            draft.apply(.labelNode(node(6), zone: "a"))
            #expect(await findings(draft).map(\.code) == (domain == .zone ? [.specBlocked] : []))
        }
    }

    @Test func `a spec without replicas makes their lack no warning`() async {
        let found = await findings(cluster(replicas: [0, 0, 0], wanted: 0))
        #expect(found.map(\.severity) == [.info])
        #expect(found.first?.remedy == "raise replicas_per_shard in the spec")
    }

    @Test func `a replacement is promised only if a spare is available`() throws {
        var draft = cluster(replicas: [1, 1, 1]) { $0.repairWait = .seconds(90) }
        draft.health[6] = .dead
        let rules = FindingRules(draft.view, ClusterSummary(draft.view), wallTime: 0)
        let remedy = try #require(rules.findings(.nodeDown).first).remedy
        #expect(remedy.hasSuffix("once it has been down for 90 s, if a spare is available"))
    }

    @Test func `no replacement is promised in a dead shard, or after the repair wait`() {
        var draft = cluster(replicas: [1, 1, 1])
        for number in [3, 5, 6] { draft.health[number] = .dead }
        let rules = FindingRules(
            draft.view, ClusterSummary(draft.view), wallTime: 0,
            instant: Instant.zero.advanced(by: .seconds(86_400)))
        let remedies = rules.findings(.nodeDown).map(\.remedy)
        #expect(remedies.count { $0.hasSuffix("until its shard has a primary again") } == 2)
        #expect(remedies.count { $0.hasSuffix("shows which repairs are possible") } == 1)
    }

    @Test func `without replicas no remedy promises a replacement, or names a replica`() async {
        var draft = cluster(replicas: [1, 0, 0], wanted: 0)
        draft.health[3] = .dead
        draft.health[4] = .dead
        let rules = FindingRules(draft.view, ClusterSummary(draft.view), wallTime: 0)
        let remedies = rules.findings(.nodeDown).map(\.remedy)
        #expect(remedies.count == 2)
        #expect(remedies.contains { $0.hasSuffix("the cluster cannot replace it") })
        #expect(remedies.contains { $0.contains("the autopilot's plan removes the node") })

        let elsewhere = cluster(replicas: [0, 0, 0], wanted: 0) {
            $0.primariesMode = .auto
            $0.preferredZones = ["b"]
        }
        let blocked = await findings(elsewhere).first { $0.code == .specBlocked }
        #expect(blocked?.remedy.hasPrefix("raise replicas_per_shard") == true)
    }

    @Test func `a node that is down under its maintenance is no warning`() async {
        var draft = cluster(replicas: [1, 1, 1])
        let id = JobID(high: 1, low: 1)
        let request = MaintenanceRequest(.nodes([node(6)]))
        draft.apply(
            .createJob(Job(id: id, kind: .maintenance(request), createdAt: 1, createdBy: "")))
        let grant = MaintenanceUpdate.grant([InSyncMember(node: node(6), boot: 1)], at: 1)
        draft.apply(.updateJob(id, .maintenance(grant)))
        draft.health[6] = .dead
        let found = await findings(draft)
        #expect(found.map(\.severity) == [.info])
        #expect(found.first?.commands.all == [.showMaintenance(id)])
    }

    @Test func `a blocker that only the leader knows reaches the others in its report`()
        async throws
    {
        var draft = cluster(replicas: [2, 1, 0])
        let leader = ClusterService(ScriptedControl(draft))
        leader.published.plans.record(plan(with: .noRoom, "full"), in: draft.view, at: leader.now())
        var report = try #require(await FindingTracker(leader, release: "1.0").track(after: nil))
        report.failures.removeAll { $0.check == FindingRules.credentialsCheck }
        report.wallTime = ScriptedControl.wallTime + 60_000

        draft.selfNumber = 2
        draft.raftRole = .follower
        var rules = FindingRules(draft.view, ClusterSummary(draft.view), wallTime: report.wallTime)
        rules.plan = ClusterService(ScriptedControl(draft)).latestPlan(in: draft.view)
        rules.answers = [ReportAnswer(node: node(1), report: report, clockOffset: 0...0)]
        let found = rules.all.merged.filter { [.specBlocked, .replicasMissing].contains($0.code) }
        #expect(found.map(\.evidence) == ["full"])
        #expect(!rules.findings(.nodeCheckFailed).contains { $0.evidence.hasSuffix("full") })
        rules.answers = [ReportAnswer(node: node(3), report: report, clockOffset: 0...0)]
        #expect(rules.findings(.specBlocked) == [])
    }

    @Test func `the leader reports three blockers of a kind, and the steps for the load`() {
        let state = cluster(replicas: [1, 1, 1]) { $0.loadMode = .advise }.state
        var plan = plan(with: .needsNodes, "known to all")
        plan.blockers += ["a", "a", "b", "c", "d"].map {
            ClusterPlan.Blocker(code: .hotSlot, goal: .load, subject: "slot:1", message: $0)
        }
        let move = Job.Kind.migration(MigrationPlan([]))
        plan.steps = [ClusterPlan.Step(goal: .load, job: move, reason: "uneven", isReady: true)]
        let failures = FindingRules.failures(of: plan, in: state)
        #expect(
            failures.map { "\($0.name): \($0.message)" } == [
                "spec_blocked:hot_slot: a; b; c (and 1 more)", "steps_advised:load: uneven",
            ])
    }

    @Test func `the replacement of a replica with too little memory is advised`() throws {
        let draft = cluster(replicas: [2, 1, 1]) { $0.shapeMode = .advise }
        let spec = try #require(draft.state.automation.spec)
        var readings = PlannerReadings()
        for number in 1...7 {
            let limit = NodeMemory.Limit(byteCount: number == 4 ? 1_000 : 0)
            readings.memory[node(number)] = NodeMemory(byteCount: 2_000, limit: limit)
        }
        let plan = ClusterPlan(for: spec, in: draft.view, readings: readings, at: .zero)
        let failures = FindingRules.failures(of: plan, in: draft.state)
        let report = FindingHistory().report(failures, release: "1.0", at: 0)
        var rules = FindingRules(draft.view, ClusterSummary(draft.view), wallTime: 0)
        rules.plan = ClusterPlan()
        rules.answers = [ReportAnswer(node: node(1), report: report, clockOffset: 0...0)]
        let finding = try #require(rules.findings(.stepsAdvised).first)
        #expect(finding.severity == .warning && finding.evidence.contains("too little memory"))
    }

    @Test(arguments: [(3, ClusterSpec.Goal.primaries), (6, .copies)])
    func `no other node is advised for a fault that persists`(number: Int, goal: ClusterSpec.Goal) {
        var draft = cluster(replicas: [1, 1, 1])
        let impairment = Impairment(of: node(number), .diskSlow, noticedAt: 5)
        draft.apply(.automate(.diagnose([impairment], clocks: [])))
        let blocker = ClusterPlan.Blocker(
            code: .impairmentPersists, goal: goal, subject: "shard:\(shard(3))", message: "again")
        var rules = FindingRules(draft.view, ClusterSummary(draft.view), wallTime: 10)
        rules.plan = ClusterPlan(blockers: [blocker])
        #expect(rules.findings(.nodeImpaired).map(\.commands.all) == [[Remedy.showPlan]])
    }

    @Test(arguments: [Outage.Kind.memoryFull, .diskFull])
    func `a single node that is full is offered no rebalance and no drain`(kind: Outage.Kind) throws
    {
        var draft = cluster(replicas: [0], wanted: 0)
        let only = try #require(draft.state.shards[shard(1)])
        let outage = Outage(of: only.id, primarySince: only.primarySince, kind, noticedAt: 0)
        draft.apply(.automate(.report([outage])))
        let rules = FindingRules(draft.view, ClusterSummary(draft.view), wallTime: 0)
        let finding = try #require(rules.findings(.writesRefused).first)
        #expect(!finding.commands.all.contains { $0.needsLeader })
    }

    @Test func `the leader's plan ends with its age, its role and its spec`() {
        let draft = cluster(replicas: [1, 1, 1])
        let cache = PlanCache()
        func time(_ seconds: Int) -> Instant { Instant.zero.advanced(by: .seconds(seconds)) }
        cache.record(plan(with: .noRoom, "full"), in: draft.view, at: time(0))
        #expect(!cache.needsRefresh(in: draft.view, at: time(9)))
        #expect(cache.needsRefresh(in: draft.view, at: time(10)))
        #expect(cache.leaderPlan(in: draft.view, at: time(10)) != nil)
        #expect(cache.leaderPlan(in: draft.view, at: time(60)) == nil)
        var follower = draft
        var unspecified = draft
        follower.raftRole = .follower
        unspecified.apply(.automate(.specify(nil)))
        #expect(cache.leaderPlan(in: follower.view, at: time(0)) == nil)
        #expect(cache.leaderPlan(in: unspecified.view, at: time(0)) == nil)
        #expect(cache.localPlan(in: unspecified.view, at: time(0)) == nil)
    }

    @Test func `a plan is reused for a second while the view is the same`() {
        var draft = cluster(replicas: [1, 1, 1])
        draft.health[6] = .dead
        let cache = PlanCache()
        func isBlocked(at milliseconds: Int) -> Bool {
            let now = Instant.zero.advanced(by: .milliseconds(milliseconds))
            return cache.localPlan(in: draft.view, at: now)?.lastingBlockers.isEmpty == false
        }
        #expect([59_500, 60_400, 60_500].map(isBlocked) == [false, false, true])
        draft.health[6] = nil
        #expect(!isBlocked(at: 60_501))
    }
}
