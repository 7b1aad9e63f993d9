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
        let answer = cluster.answer(node, .propose(.changeAccess(.setUsers([User(name: name)]))))
        try #require(
            cluster.state(node)?.access.users[name] != nil, "\(String(describing: answer))")
        return cluster.state(node)?.access.revision ?? 0
    }

    /// B48 of the field reports.
    @Test func `a change is confirmed by all nodes, also outside the Raft group`() throws {
        let cluster = VirtualCluster.bootstrapped(9, seed: 1)
        cluster.run(for: .seconds(5))
        try #require(!cluster.observers.isEmpty)
        let revision = try add("ann", through: 1, of: cluster)
        #expect(cluster.answer(1, .awaitApplied(revision)) == .success(.lagging([])))
        #expect((0..<9).allSatisfy { cluster.state($0)?.access.users["ann"] != nil })
        let late = cluster.addNode()
        cluster.run(for: .milliseconds(200))
        #expect(cluster.meet(0, late) == .success(.met(cluster.id(late))))
        #expect(cluster.state(late)?.access.users["ann"] != nil)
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
        #expect(cluster.state(1)?.access.users["ann"] != nil)
        #expect(cluster.meet(0, 2) == .failure(.joinRefused(.discardsUsers)))
        #expect(cluster.meet(2, 0) == .failure(.joinRefused(.discardsUsers)))
        #expect(cluster.state(2)?.access.users["bob"] != nil && cluster.state(2)?.seal == nil)
        #expect(cluster.meet(0, 3) == .success(.met(cluster.id(3))))
    }

    @Test func `a user that is committed just before the seal is not lost`() {
        let cluster = VirtualCluster(nodes: 2, seed: 5)
        cluster.run(for: .milliseconds(200))
        // The disk is slow, so the node confirms the join before it has applied the user.
        cluster.nodes[1].diskFreeAt = cluster.now.advanced(by: .milliseconds(50))
        _ = cluster.call(1, .propose(.changeAccess(.setUsers([User(name: "ann")]))))
        #expect(invite(1, at: 0, of: cluster) == .failure(.joinRefused(.discardsUsers)))
        cluster.run(for: .seconds(1))
        #expect(cluster.state(1)?.access.users["ann"] != nil && cluster.state(1)?.seal == nil)
        let wasSealed = cluster.events.contains {
            if case .joinTakenBack = $0.event { true } else { false }
        }
        #expect(wasSealed)
    }

    @Test func `a node with a token file is not taken over by one without`() throws {
        let cluster = VirtualCluster(nodes: 3, seed: 6)
        cluster.run(for: .milliseconds(200))
        cluster.nodes[0].engine?.setPosture(.closedByFile)
        cluster.nodes[2].engine?.setPosture(.closedByFile)
        try add("evil", through: 1, of: cluster)
        // An outsider can close an open node.
        for posture in [AccessPosture.open, .closed] {
            cluster.nodes[1].engine?.setPosture(posture)
            #expect(invite(0, at: 1, of: cluster) == .failure(.closedToMeeting))
            #expect(cluster.meet(1, 0) == .failure(.closedToMeeting))
        }
        #expect(invite(0, at: 2, of: cluster) == .success(.met(cluster.id(0))))
        #expect(cluster.state(0)?.access.users["evil"] == nil)
    }

    @Test func `a closed cluster takes in whom it invites, and nodes with its users`() throws {
        let cluster = VirtualCluster(nodes: 4, seed: 7)
        cluster.run(for: .milliseconds(200))
        for node in [0, 3] { try add("ann", through: node, of: cluster) }
        // Node 1 is open, and node 2 has been removed from a closed cluster.
        for node in [0, 2, 3] { cluster.nodes[node].engine?.setPosture(.closed) }
        for node in [1, 2] {
            #expect(cluster.meet(node, 0) == .failure(.closedToMeeting))
            #expect(invite(node, at: 0, of: cluster) == .success(.met(cluster.id(node))))
        }
        #expect(cluster.meet(3, 0) == .success(.met(cluster.id(0))))
    }

    @Test func `a node whose bus accepts messages in clear joins no cluster with users`() throws {
        let cluster = VirtualCluster(nodes: 1, seed: 8)
        cluster.settings.acceptsClearMessages = true
        let clear = cluster.addNode()
        cluster.run(for: .milliseconds(200))
        try add("ann", through: 0, of: cluster)
        #expect(cluster.meet(0, clear) == .failure(.joinNeedsProtectedBus))
        #expect(cluster.meet(clear, 0) == .failure(.joinNeedsProtectedBus))
        #expect(cluster.state(0)?.nodes.count == 1)
    }

    private func invite(_ other: Int, at node: Int, of cluster: VirtualCluster)
        -> Result<EngineAnswer, ClusterError>?
    {
        let address = cluster.nodes[other].address
        let target = JoinTarget(
            host: address.host, respPort: address.respPort, busPort: address.busPort)
        return cluster.answer(node, .meet(target, .invite))
    }
}
