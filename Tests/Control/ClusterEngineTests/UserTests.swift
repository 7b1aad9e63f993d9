@testable import ClusterEngine
import EmberCluster
import RaftConsensus
import Testing
import WireCodec

/// Users in the log: they reach every node, and no join loses them.
@Suite struct UserTests {
    @discardableResult
    private func add(_ name: String, through node: Int, of cluster: VirtualCluster) throws
        -> Revision
    {
        let answer = cluster.answer(node, .propose(.changeAccess(.putUsers([User(name: name)]))))
        try #require(cluster.state(node)?.users[name] != nil, "\(String(describing: answer))")
        return cluster.state(node)?.accessRevision ?? 0
    }

    /// B48 of the field reports.
    @Test func `a change is confirmed by all nodes, also outside the Raft group`() throws {
        let cluster = VirtualCluster.bootstrapped(9, seed: 1)
        cluster.run(for: .seconds(5))
        try #require(!cluster.observers.isEmpty)
        let revision = try add("ann", through: 1, of: cluster)
        #expect(cluster.answer(1, .awaitApplied(revision)) == .success(.lagging([])))
        #expect((0..<9).allSatisfy { cluster.state($0)?.users["ann"] != nil })
        let late = cluster.addNode()
        cluster.run(for: .milliseconds(200))
        #expect(cluster.meet(0, late) == .success(.met(cluster.id(late))))
        #expect(cluster.state(late)?.users["ann"] != nil)
    }

    @Test func `a node that gets no entries is named, though it answers`() throws {
        let cluster = VirtualCluster.bootstrapped(3, seed: 2)
        cluster.run(for: .seconds(2))
        let leader = cluster.leaders[0]
        let behind = (leader + 1) % 3
        let member = cluster.raft(behind)?.id
        cluster.filter = { message, _ in
            switch message {
            case .raft(_, let receiver, _): receiver != member
            case .reply(_, .topology): false
            default: true
            }
        }
        let revision = try add("ann", through: leader, of: cluster)
        let lagging = EngineAnswer.lagging([cluster.id(behind)])
        #expect(cluster.answer(leader, .awaitApplied(revision)) == .success(lagging))
        cluster.filter = { _, _ in true }
        #expect(cluster.answer(leader, .awaitApplied(revision)) == .success(.lagging([])))
    }

    @Test func `a node with users joins only a cluster with the same ones`() throws {
        let cluster = VirtualCluster(nodes: 4, seed: 3)
        cluster.run(for: .milliseconds(200))
        for (node, name) in [(0, "ann"), (2, "bob"), (3, "ann")] {
            try add(name, through: node, of: cluster)
        }
        // Of two single nodes, the one without users joins, whichever asks.
        #expect(cluster.meet(0, 1) == .success(.met(cluster.id(1))))
        #expect(cluster.state(1)?.users["ann"] != nil)
        #expect(cluster.meet(0, 2) == .failure(.joinRefused(.discardsUsers)))
        #expect(cluster.meet(2, 0) == .failure(.joinRefused(.discardsUsers)))
        #expect(cluster.state(2)?.users["bob"] != nil && cluster.state(2)?.seal == nil)
        #expect(cluster.meet(0, 3) == .success(.met(cluster.id(3))))
    }

    /// B50 of the field reports.
    @Test func `no user is written while a member could not read it`() {
        let cluster = VirtualCluster(nodes: 2, seed: 4, old: [0])
        cluster.run(for: .milliseconds(200))
        let address = cluster.nodes[1].address
        let target = JoinTarget(
            host: address.host, respPort: address.respPort, busPort: address.busPort)
        #expect(cluster.answer(0, .meet(target, .invite)) == .success(.met(cluster.id(1))))
        cluster.run(for: .seconds(1))
        let change = ClusterCommand.changeAccess(.putUsers([User(name: "ann")]))
        #expect(cluster.answer(1, .propose(change)) == .failure(.needs(.fourth)))
        #expect(cluster.state(0)?.accessRevision == 0)
    }
}
