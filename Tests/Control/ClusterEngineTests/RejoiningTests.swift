import EmberCluster
import RaftConsensus
import Testing

@testable import ClusterEngine

/// Nodes that the planner has removed or released become spares.
@Suite struct RejoiningTests {
    /// Nodes 0 to 2 have the slots, and node 3 is a spare.
    private func withSpare(_ settings: EngineSettings = .brisk) -> VirtualCluster {
        let cluster = VirtualCluster.bootstrapped(3, seed: 1, settings: settings)
        #expect(cluster.convergeVoters(3, standbys: 0))
        _ = cluster.meet(0, cluster.addNode())
        #expect(cluster.run(for: .seconds(5)) { cluster.isSpare(3) })
        return cluster
    }

    private func withRemoved(_ settings: EngineSettings = .brisk) throws -> VirtualCluster {
        let cluster = withSpare(settings)
        cluster.kill(3)
        try cluster.take(.remove, 3)
        return cluster
    }

    private func expectReturn(
        to cluster: VirtualCluster, at location: SourceLocation = #_sourceLocation
    ) {
        let isBack = cluster.run(for: .seconds(8)) { cluster.isSpare(3) }
        #expect(isBack, "\(cluster.trace)", sourceLocation: location)
        let hasLeft = cluster.events.contains {
            if case .removed = $0.event { true } else { false }
        }
        #expect(!hasLeft, sourceLocation: location)
    }

    @Test(arguments: [false, true])
    func `a removed node comes back with another Raft id, and with the users`(moves: Bool) throws {
        var settings = EngineSettings.brisk
        // It then learns of its removal from a snapshot.
        if moves {
            settings.snapshotThreshold = 8
            settings.snapshotTail = 2
        }
        let cluster = try withRemoved(settings)
        let before = cluster.nodes[3].disk.identity
        _ = cluster.answer(0, .propose(.changeAccess(.setUsers([User(name: "ann")]))))
        for _ in 0..<20 { _ = cluster.change(through: 0) }
        if moves { cluster.move(3, to: "127.0.0.1", port: 7_100) } else { cluster.start(3) }
        expectReturn(to: cluster)
        #expect(cluster.nodes[3].disk.identity.raftID.rawValue > before.raftID.rawValue)
        #expect(cluster.state(3)?.access.users["ann"] != nil)
        #expect(cluster.state(0)?.nodes[before.node]?.address == cluster.nodes[3].address)
    }

    @Test func `a node that was only cut off comes back`() throws {
        let cluster = withSpare()
        cluster.cuts = [[3, 0], [3, 1], [3, 2]]
        try cluster.take(.remove, 3)
        cluster.run(for: .seconds(10))
        cluster.cuts = []
        expectReturn(to: cluster)
    }

    @Test func `a node with founders comes back`() throws {
        var settings = EngineSettings.brisk
        settings.forming.founders = (0..<3).map {
            JoinTarget(host: "127.0.0.1", respPort: 7_001 + $0, busPort: 17_001 + $0)
        }
        settings.forming.replicasPerShard = 0
        let cluster = VirtualCluster(nodes: 4, seed: 1, settings: settings)
        let isFormed = cluster.run(for: .seconds(30)) {
            cluster.state(0)?.slots.isComplete == true && cluster.isSpare(3)
        }
        #expect(isFormed)
        cluster.kill(3)
        try cluster.take(.remove, 3)
        cluster.start(3)
        expectReturn(to: cluster)
    }

    @Test(arguments: 0..<4)
    func `a node that crashes on its way back arrives all the same`(stage: Int) throws {
        let cluster = try withRemoved()
        let before = cluster.nodes[3].disk.identity
        cluster.start(3)
        let isThere = cluster.run(for: .seconds(8)) {
            switch stage {
            case 0: cluster.nodes[3].engine?.isRejoining == true
            case 1: cluster.state(cluster.leaders[0])?.nodes[before.node] != nil
            case 2: cluster.nodes[3].engine?.local.isAdopting == true
            default: cluster.nodes[3].disk.identity != before
            }
        }
        #expect(isThere)
        cluster.kill(3)
        cluster.run(for: .milliseconds(100))
        cluster.start(3)
        expectReturn(to: cluster)
    }

    @Test func `a node stays out while a member has its address, and says so`() throws {
        let cluster = try withRemoved()
        let other = cluster.addNode()
        cluster.move(other, to: "127.0.0.1", port: cluster.nodes[3].address.respPort)
        cluster.run(for: .seconds(1))
        _ = cluster.meet(0, other)
        #expect(cluster.run(for: .seconds(5)) { cluster.isSpare(other) })
        cluster.kill(other)
        cluster.start(3)
        cluster.run(for: .seconds(8))
        #expect(cluster.state(0)?.nodes[cluster.id(3)] == nil)
        let reason = try #require(cluster.view(3)?.condition.notFormed)
        #expect(reason.contains("member \(cluster.id(other).short) now uses its address"))
        try cluster.take(.remove, other)
        expectReturn(to: cluster)
    }

    @Test func `of two copies of a removed node one comes back, and the other ends`() throws {
        let cluster = try withRemoved()
        let copies = [cluster.startCopy(of: 3), cluster.startCopy(of: 3)]
        cluster.run(for: .seconds(15))
        let running = copies.filter { cluster.nodes[$0].engine != nil }
        #expect(running.count == 1, "\(cluster.trace)")
        #expect(running.allSatisfy { cluster.isSpare($0) })
    }

    @Test func `a node stays out when an operator has removed it too`() throws {
        let cluster = try withRemoved()
        _ = cluster.answer(0, .propose(.removeNode(cluster.id(3))))
        cluster.start(3)
        #expect(cluster.run(for: .seconds(8)) { cluster.view(3)?.membership == .removed })
        #expect(cluster.state(0)?.nodes.count == 3)
    }

    @Test(arguments: [false, true])
    func `a released replica gets the lease of a shard of its own`(isDown: Bool) throws {
        let cluster = withSpare()
        let shard = try #require(cluster.state(0)?.nodes[cluster.id(0)]).shard
        _ = cluster.answer(0, .propose(.replicate(cluster.id(3), shard, expecting: nil)))
        #expect(cluster.run(for: .seconds(5)) { !cluster.holdsLease(3) })
        if isDown { cluster.kill(3) }
        try cluster.take(.release, 3, remaining: cluster.state(0)?.shards[shard]?.inSync ?? [])
        if isDown { cluster.start(3) }
        expectReturn(to: cluster)
        #expect(cluster.holdsLease(0))
    }
}

extension VirtualCluster {
    /// Whether the node holds the lease of an empty shard, as the member that node 0 lists.
    fileprivate func isSpare(_ index: Int) -> Bool {
        guard let state = self.state(0), state.arrivals[id(index)] == nil else { return false }
        return state.isSpare(id(index)) && holdsLease(index)
            && state.nodes[id(index)]?.raftID == nodes[index].disk.identity.raftID.rawValue
    }

    /// Takes a step of the planner.
    fileprivate func take(
        _ action: MemberChange.Action, _ index: Int, remaining: [InSyncMember] = []
    ) throws {
        let state = try #require(self.state(0))
        let node = try #require(state.nodes[id(index)])
        let change = MemberChange(action, node.id, shard: node.shard, remaining: remaining)
        let job = Job(
            id: JobID(high: 2, low: state.revision), kind: .membership(change), createdAt: 0,
            createdBy: "test")
        guard case .success(.applied(.job, _)) = answer(0, .propose(.createJob(job))) else {
            Issue.record("the step was not taken\(trace)")
            return
        }
    }
}
