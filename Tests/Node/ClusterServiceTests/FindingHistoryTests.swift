import ClusterEngine
@testable import ClusterService
import EmberCluster
import Testing

/// The rules themselves are provoked through the API, in `MonitoringTests`.
struct FindingHistoryTests {
    @Test func `a finding keeps its first date until it has ended`() {
        let history = FindingHistory()
        let down = Finding(.noLeader, of: "cluster:c", "none", remedy: "wait")
        let disk = Finding(.diskNearlyFull, of: "node:n", "full", remedy: "wait")
        history.date([down], hasReports: false, at: 1)
        #expect(history.date([down, disk], hasReports: true, at: 2).map(\.since) == [1, 2])
        // Without reports, nothing says that the disk has room again.
        history.date([], hasReports: false, at: 3)
        #expect(history.date([down, disk], hasReports: true, at: 4).map(\.since) == [4, 2])
    }

    @Test func `findings are dated while nobody asks`() async {
        let control = ScriptedControl(.three)
        let service = ClusterService(control)
        control.publish { $0.leader = nil }
        _ = await FindingTracker(service, release: "1.0").track(after: nil)
        let found = FindingRules(service.view, ClusterSummary(service.view), wallTime: 0)
            .findings(.noLeader)
        let dated = control.published.findings.date(found, hasReports: false, at: .max)
        #expect(dated.map(\.since) == [ScriptedControl.wallTime])
    }

    @Test(arguments: [RaftView.Role.follower, .observer])
    func `in a large cluster only the Raft group dates findings`(role: RaftView.Role) async {
        let control = ScriptedControl(ViewDraft(nodes: 33))
        let service = ClusterService(control)
        control.publish {
            $0.leader = nil
            $0.raftRole = role
        }
        _ = await FindingTracker(service, release: "1.0").track(after: nil)
        let found = FindingRules(service.view, ClusterSummary(service.view), wallTime: 0)
            .findings(.noLeader)
        let dated = control.published.findings.date(found, hasReports: false, at: .max)
        #expect(dated.map(\.since) == [role == .observer ? .max : ScriptedControl.wallTime])
    }

    @Test func `the engine gets the report only when it has changed`() async {
        let control = ScriptedControl(.three)
        let service = ClusterService(control)
        var report = await FindingTracker(service, release: "1.0").track(after: nil)
        report = await FindingTracker(service, release: "1.0").track(after: report)
        #expect(control.calls.count == 1)
        control.published.report(HostCondition(.diskSpace, isWell: false, "full"))
        report = await FindingTracker(service, release: "1.0").track(after: report)
        #expect(control.calls.count == 2)
        #expect(report?.failures.contains { $0.check == "disk_space" } == true)
    }

    @Test(arguments: [false, true])
    func `a node needs credentials unless it listens only on loopback`(isLocal: Bool) async {
        let service = ClusterService(ScriptedControl(.one))
        service.published.isLoopbackOnly = isLocal
        let found = await service.findings(in: service.view, release: "1.0")
        #expect(found.contains { $0.code == .noCredentials } == !isLocal)
    }

    @Test func `a member whose address was taken over is named without one`() {
        var draft = ViewDraft.three
        let former = draft.state.nodes[node(3)]!
        let newcomer = Newcomer(
            id: node(4), address: former.address, replicasPerShard: 0, predecessors: [former.id])
        let admission = NodeAdmission(
            id: node(4), address: former.address, slots: SlotSet(), nonce: 2)
        draft.apply(.formation(.enroll(newcomer)))
        draft.apply(.admitNode(admission))
        let view = ClusterService(ScriptedControl(draft)).view
        let rules = FindingRules(view, ClusterSummary(view), wallTime: 0)
        #expect(rules.name(former.id) == "node \(former.id.short)")
        #expect(rules.name(node(4)).hasSuffix(" at \(former.address.respAuthority)"))
    }
}
