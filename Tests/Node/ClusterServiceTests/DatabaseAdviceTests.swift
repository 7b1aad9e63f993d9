import ClusterEngine
import ClusterService
import EmberCluster
import GossipProtocol
import TestKit
import Testing

/// A cluster with databases advises nothing that it refuses.
@Suite struct DatabaseAdviceTests {
    /// Node 1 has the databases, node 2 is its replica, and node 3 is a spare.
    private static let formed = {
        var draft = ViewDraft.three
        draft.state = ClusterState(id: draft.state.id)
        draft.apply(.found(founder: node(1), address: address(1), at: .highest))
        for number in 2...3 {
            draft.apply(
                .addNode(
                    NodeAdmission(
                        id: node(number), address: address(number), slots: SlotSet(), nonce: 1)))
        }
        draft.voters = draft.state.nodes.map(\.raftID)
        draft.apply(.formation(.layOutDatabases([node(1), node(2)])))
        return draft
    }()

    @Test func `a full memory calls for no rebalance`() throws {
        var draft = Self.formed
        let shard = try #require(draft.state.shards.first { $0.primary == node(1) })
        let outage = Outage(
            of: shard.id, primarySince: shard.primarySince, .memoryFull, noticedAt: 0)
        draft.apply(.automate(.report([outage])))
        let rules = FindingRules(draft.view, ClusterSummary(draft.view), wallTime: 0)
        let finding = try #require(rules.findings(.writesRefused).first)
        #expect(finding.remedy.contains("restore a backup of database 0"))
        #expect(!"\(rules.all)".contains("rebalance"))
    }

    @Test func `no blocker names a command of Redis Cluster`() throws {
        var draft = Self.formed
        draft.selfNumber = 3
        draft.health[1] = .dead
        let shard = try #require(draft.state.shards.first { $0.primary == node(1) })
        let primary = try #require(draft.state.nodes[node(1)])
        let failover = try #require(FailoverPreview(shard, in: draft.view).blocker(of: .forced))
        let blockers = draft.state.removalBlockers(of: primary) + [failover]
        #expect(blockers.count == 3 && !"\(blockers)".contains("CLUSTER"))
    }
}
