import ClusterEngine
import ClusterService
import EmberCluster
import Testing

/// The health follows what clients experience (see "Health is what clients experience" in
/// RESPAdapter/DESIGN.md).
@Suite struct ClientFindingTests {
    private func view(_ symptoms: ClientProblem.Symptoms?) -> ClusterView {
        var draft = ViewDraft.three
        let problems = symptoms.map { [ClientProblem(of: node(2), $0)] } ?? []
        draft.apply(.automate(.diagnose([], clocks: [], clients: problems)))
        return draft.view
    }

    private func rules(_ view: ClusterView) -> FindingRules {
        FindingRules(view, ClusterSummary(view), wallTime: 10)
    }

    @Test func `a node that is slow or locks clients out makes the cluster degraded`() {
        let views = [view(nil), view(.slow), view(.lockedOut)]
        #expect(views.map { ClusterSummary($0).health } == [.healthy, .degraded, .degraded])
        #expect(views.map { rules($0).findings(.nodeSlow).count } == [0, 1, 0])
        #expect(views.map { rules($0).lockout != nil } == [false, false, true])
    }

    @Test func `a replica that locks clients out is a worse successor, and a slow one is not`() {
        let ranks = [nil, .slow, .lockedOut].map { SuccessorRank(of: node(2), in: view($0).state) }
        #expect(ranks[0] == ranks[1] && ranks[0] < ranks[2])
    }

    @Test(arguments: [
        (AccessRole.viewer, ["HVALS"]), (.operator, ["HVALS", "batch"]),
        (.admin, ["HVALS", "batch", "secret"]),
    ])
    func `a finding names the causes that the role may see`(role: AccessRole, seen: [String])
        throws
    {
        var latency = NodeLatency()
        let causes = [
            LatencyCause(.command, "hvals", share: 0.9), LatencyCause(.client, "batch", share: 0.9),
            LatencyCause(.key, "secret", share: 0.9),
        ]
        latency.slowness = NodeLatency.Slowness(p99: .milliseconds(605), causes: causes)
        var rules = rules(view(.slow))
        rules.latencies = [node(2): latency]
        rules.reader = Principal(name: "someone", role: role)
        let evidence = try #require(rules.findings(.nodeSlow).first).evidence
        #expect(evidence.contains("605 ms"))
        #expect(["HVALS", "batch", "secret"].filter { evidence.contains($0) } == seen)
    }

    @Test func `clients are locked out until every such check passes again`() {
        let published = PublishedState(view: view(nil))
        published.report(HostCondition(.diskSpace, isWell: false, "little"))
        #expect(published.clientSymptoms == [])
        published.report(HostCondition(.connections, isWell: false, "full"))
        published.report(HostCondition(.certificateAccepted, isWell: false, "expired"))
        published.report(HostCondition(.connections, isWell: true, "room"))
        #expect(published.clientSymptoms == .lockedOut)
        published.report(HostCondition(.certificateAccepted, isWell: true, "valid"))
        #expect(published.clientSymptoms == [])
    }
}
