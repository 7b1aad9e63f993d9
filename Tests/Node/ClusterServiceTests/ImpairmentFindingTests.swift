import ClusterEngine
import ClusterService
import EmberCluster
import GossipProtocol
import Testing

@Suite struct ImpairmentFindingTests {
    /// Node 3 is the replica of node 1.
    private func draft(_ id: NodeID, _ cause: Impairment.Cause) -> ViewDraft {
        var draft = ViewDraft.replicated
        draft.synchronize()
        let impairment = Impairment(of: id, cause, noticedAt: 5)
        draft.apply(.automate(.diagnose([impairment], clocks: [])))
        return draft
    }

    private func findings(_ view: ClusterView) -> [Finding] {
        FindingRules(view, ClusterSummary(view), wallTime: 10).findings(.nodeImpaired)
    }

    @Test func `a primary is offered a handover, and a replica its replacement`() {
        #expect(findings(draft(node(1), .diskSlow).view).first?.remedy.contains("failover") == true)
        var replica = draft(node(3), .diskFull)
        replica.apply(.automate(.specify(ClusterSpec(replicasPerShard: 1))))
        let leave = Remedy.markLeaving(node(3))
        #expect(findings(replica.view).map(\.commands.all) == [[leave]])
        replica.health[3] = .dead
        #expect(findings(replica.view) == [])
    }

    @Test func `a replica with keys that its primary has lost is offered both ways out`() throws {
        let view = draft(node(3), .primaryLostKeys).view
        let finding = try #require(findings(view).first)
        #expect(finding.evidence.contains("has keys that its primary has lost"))
        #expect(finding.remedy.contains("unsafe failover") && finding.remedy.contains("discard"))
        // Without the target, the failover would promote a replica that is empty.
        let shard = try #require(view.state.nodes[node(3)]).shard
        #expect(finding.commands.all == [.failOver(shard, .unsafe, to: node(3))])
        #expect(ClusterSummary(view).health == .degraded)
        #expect(draft(node(1), .primaryLostKeys).state.impairments.isEmpty)
    }

    @Test func `a dead replica with lost keys is not promised a replacement`() throws {
        var dead = draft(node(3), .primaryLostKeys)
        dead.health[3] = .dead
        let rules = FindingRules(dead.view, ClusterSummary(dead.view), wallTime: 10)
        let finding = try #require(rules.findings(.nodeDown).first)
        #expect(finding.remedy.contains("not replaced automatically"))
    }

    @Test func `a node shows its overdue fsync without the log`() {
        var view = ViewDraft.three.view
        view.condition.overdueFsync = .seconds(3)
        #expect(findings(view).first?.evidence.hasSuffix("after 3000 ms") == true)
        #expect(ClusterSummary(view).health == .degraded)
    }

    @Test func `the log forgets removed members, and has no primary that is out of sync`() {
        #expect(draft(node(1), .outOfSync).state.impairments.isEmpty)
        var replica = draft(node(3), .outOfSync)
        #expect(replica.state.impairments.count == 1)
        replica.apply(.removeNode(node(3)))
        #expect(replica.state.impairments.isEmpty)
    }

    @Test func `an impaired member ranks below one that the operator does not prefer`() {
        let rank = SuccessorRank(of: node(3), in: draft(node(3), .cpuStarved).state)
        #expect(SuccessorRank(promotion: .preferNot) < rank)
    }
}
