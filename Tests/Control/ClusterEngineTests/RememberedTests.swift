import ClusterEngine
import EmberCluster
import GossipProtocol
import RaftConsensus
import Testing

/// What a node shows and logs about the time when it was away.
@Suite struct RememberedTests {
    @Test func `a node that restarts without a leader shows the last state on its disk`() throws {
        let cluster = VirtualCluster.bootstrapped(3, seed: 41)
        let before = try #require(cluster.state(1))
        for node in 0..<3 { cluster.kill(node) }
        cluster.start(1)
        cluster.run(for: .seconds(3))
        let view = try #require(cluster.view(1)).lastKnown
        #expect(view.isStale)
        #expect(view.raft.leader == nil)
        #expect(view.state.nodes == before.nodes)
        #expect(view.state.slots == before.slots)
        #expect(view.health(of: cluster.nodes[0].disk.identity.node) == .suspect)
        #expect(cluster.state(1)?.nodes.isEmpty == true, "nothing is decided by it")
        cluster.start(0)
        #expect(cluster.run(for: .seconds(10)) { cluster.view(1)?.lastKnown.isStale == false })
        #expect(cluster.state(1)?.nodes == before.nodes)
    }

    @Test func `what was decided before a node joined, or while it was away, is no news`() {
        let cluster = VirtualCluster(nodes: 3, seed: 42)
        cluster.run(for: .seconds(2))
        for _ in 0..<20 { _ = cluster.change(through: 0) }
        #expect(cluster.meet(0, 1) != nil)
        #expect(cluster.meet(0, 2) != nil)
        #expect(cluster.run(for: .seconds(5)) { cluster.isAgreed })
        #expect(news(of: 2, in: cluster) < 8)
        cluster.kill(2)
        let reported = news(of: 2, in: cluster)
        for _ in 0..<20 { _ = cluster.change(through: 0) }
        cluster.start(2)
        #expect(cluster.run(for: .seconds(5)) { cluster.isAgreed })
        #expect(news(of: 2, in: cluster) < reported + 5)
        _ = cluster.change(through: 0)
        #expect(cluster.run(for: .seconds(5)) { cluster.isAgreed })
        #expect(news(of: 2, in: cluster) > reported)
    }

    private func news(of node: Int, in cluster: VirtualCluster) -> Int {
        cluster.events.count { if case (node, .applied) = $0 { true } else { false } }
    }
}
