import ClusterEngine
import ClusterService
import EmberCluster
import Testing

@Suite struct CutLinkFindingTests {
    private func view(_ draft: ViewDraft, cutting links: [CutLink]) -> ClusterView {
        var draft = draft
        draft.apply(.automate(.diagnose([], clocks: [], links: links.sorted())))
        return draft.view
    }

    private func evidence(_ view: ClusterView) throws -> String {
        let findings = FindingRules(view, ClusterSummary(view), wallTime: 10).findings(.linkCut)
        try #require(findings.count == 1)
        return findings[0].evidence
    }

    /// Node 1 is the leader, and the primary of node 3.
    @Test(arguments: [(1, 3, "its primary"), (1, 2, "the leader"), (2, 3, "Pub/Sub")])
    func `the finding names both ends and the effect`(one: Int, other: Int, effect: String) throws {
        let text = try evidence(view(.replicated, cutting: [CutLink(node(one), node(other))]))
        for part in [address(one).resp, address(other).resp, effect] {
            #expect(text.contains(part))
        }
    }

    @Test func `of many links, the most important are named and all are counted`() throws {
        var draft = ViewDraft(nodes: 6)
        draft.leader = draft.state.nodes[node(6)]?.raftID
        let links = (1...3).flatMap { one in (4...6).map { CutLink(node(one), node($0)) } }
        let clauses = try evidence(view(draft, cutting: links)).split(separator: "; ")
        #expect(clauses.count == 6 && clauses.last == "9 links are down in total")
        #expect(clauses.prefix(3).allSatisfy { $0.contains("the leader") })
    }

    @Test func `a cut link makes the cluster degraded`() {
        #expect(ClusterSummary(view(.three, cutting: [])).health == .healthy)
        let cut = view(.three, cutting: [CutLink(node(2), node(3))])
        #expect(ClusterSummary(cut).health == .degraded)
    }
}
