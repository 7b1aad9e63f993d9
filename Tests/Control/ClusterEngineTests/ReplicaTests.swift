import ClusterEngine
import EmberCluster
import Testing

/// Replicas in the topology: who serves, who holds a lease, and when a join has ended.
@Suite struct ReplicaTests {
    private func replicated(seed: UInt64) throws -> VirtualCluster {
        let cluster = VirtualCluster(nodes: 3, seed: seed)
        for other in 1...2 { #expect(cluster.meet(0, other) != nil, "seed \(seed)") }
        let state = try #require(cluster.state(0))
        let primary = try #require(state.nodes[cluster.node(0)])
        let assignment = SlotAssignment(shard: primary.shard, slots: .all)
        expectChange(cluster.answer(1, .propose(.assignSlots([assignment]))))
        return cluster
    }

    private func expectChange(_ answer: Result<EngineAnswer, ClusterError>?) {
        guard case .success(.applied(.changed, _)) = answer else {
            return #expect(Bool(false), "\(String(describing: answer))")
        }
    }

    @Test func `a primary serves on while it gets a replica, which serves nothing`() throws {
        let cluster = try replicated(seed: 3)
        #expect(cluster.run(for: .seconds(5)) { cluster.hasLease(0) })
        let shard = try #require(cluster.state(0)?.nodes[cluster.node(0)]?.shard)
        var wasInterrupted = false
        let call = cluster.call(2, .propose(.replicate(cluster.node(2), shard, expecting: nil)))
        cluster.run(for: .seconds(3)) {
            if !cluster.hasLease(0) { wasInterrupted = true }
            return false
        }
        expectChange(cluster.answers[call])
        #expect(!wasInterrupted)
        #expect(cluster.state(1)?.role(of: cluster.node(2)) == .replica)
        #expect(!cluster.hasLease(2))
    }
}

extension VirtualCluster {
    func node(_ index: Int) -> NodeID { nodes[index].disk.identity.node }

    func hasLease(_ index: Int) -> Bool {
        nodes[index].engine.map { $0.leaseDeadline > now } ?? false
    }
}
