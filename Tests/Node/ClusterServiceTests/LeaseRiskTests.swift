import ClusterEngine
import EmberCluster
import Testing

@testable import ClusterService

@Suite struct LeaseRiskTests {
    private func answer(of id: NodeID, stall: Int) -> ReportAnswer {
        let risk = LeaseRisk(
            lease: .milliseconds(450), stall: .milliseconds(stall), roundTrip: .milliseconds(230))
        var report = NodeReport()
        report.leaseRisk = risk
        return ReportAnswer(node: id, report: report, clockOffset: 0...0)
    }

    @Test func `a lease that is too short is raised to fit the slowest node`() {
        let view = ViewDraft.three.view
        func remedies(_ minimums: [Int?]) -> [[Remedy]] {
            var rules = FindingRules(view, ClusterSummary(view), wallTime: 60_000)
            rules.answers = zip([node(1), node(2)], minimums).map { id, minimum in
                var report = NodeReport()
                report.failures = [.init(check: "lease_too_short", message: "short", since: 0)]
                report.leaseLengthMin = minimum.map { .milliseconds($0) }
                return ReportAnswer(node: id, report: report, clockOffset: 0...0)
            }
            return rules.findings(.leaseTooShort).map(\.commands.all)
        }
        #expect(remedies([3_000, 6_000]) == [[.setLease(.seconds(6), isMaximum: false)]])
        // An older release does not say what it needs, and no lease is longer than two minutes.
        #expect(remedies([nil]) == [[]])
        #expect(remedies([3_000, 180_000]) == [[]])
    }

    @Test func `the freezes of one node call for no longer lease`() {
        let view = ViewDraft.three.view
        var rules = FindingRules(view, ClusterSummary(view), wallTime: 60_000)
        rules.answers = [answer(of: node(2), stall: 5_000)]
        let checks = Remedy.showChecks(of: node(2))
        #expect(rules.findings(.leaseAtRisk).map(\.commands.all) == [[checks]])
    }

    @Test func `a raised lease is a finding, and at its maximum the advice is to raise that`()
        throws
    {
        var draft = ViewDraft.three
        draft.state.settings.raisedLease = draft.state.settings.leaseLengthMax
        var rules = FindingRules(draft.view, ClusterSummary(draft.view), wallTime: 60_000)
        let found = try #require(rules.findings(.leaseRaised).first)
        #expect(found.evidence.contains("from 1500 ms to 10000 ms"))
        rules.answers = [answer(of: node(1), stall: 6_000), answer(of: node(2), stall: 5_500)]
        let raise = Remedy.setLease(.seconds(18), isMaximum: true)
        #expect(rules.findings(.leaseAtRisk).map(\.commands.all) == [[raise]])
    }

    @Test func `nobody is advised to make a raised lease permanent`() throws {
        var draft = ViewDraft.three
        draft.state.settings.raisedLease = .seconds(4)
        var rules = FindingRules(draft.view, ClusterSummary(draft.view), wallTime: 60_000)
        rules.answers = [answer(of: node(1), stall: 2_500)]
        let found = try #require(rules.findings(.leaseAtRisk).first)
        #expect(found.commands.all == [Remedy.showChecks(of: node(1))])
    }

    @Test func `one finding has the delays of the node that needs the longest lease`() throws {
        let view = ClusterService(ScriptedControl(.three)).view
        var rules = FindingRules(view, ClusterSummary(view), wallTime: 60_000)
        rules.answers = [answer(of: node(1), stall: 240), answer(of: node(2), stall: 410)]
        let found = rules.findings(.leaseAtRisk)
        try #require(found.count == 1)
        let delays = "stalls of 410 ms and round trips of 230 ms or more; the lease is 450 ms"
        #expect(found[0].evidence.contains(delays))
        #expect(found[0].commands.all == [.setLease(.milliseconds(1_250), isMaximum: false)])
        #expect(rules.findings(.nodeCheckFailed).isEmpty)
    }
}
