@testable import ClusterEngine
import EmberCluster
import RaftConsensus
import Testing
import WireCodec

@Suite struct DisasterTests {
    @Test(arguments: [501, 502] as [UInt64])
    func `a survivor of a lost majority is made to lead, with all it knew`(seed: UInt64) throws {
        let cluster = VirtualCluster.bootstrapped(3, seed: seed)
        #expect(
            cluster.run(for: .seconds(20)) {
                cluster.view(0)!.raft.members.count(where: \.isVoter) == 3
            }, "seed \(seed)")
        let survivor = cluster.leaders[0] == 2 ? 1 : 2
        let before = cluster.state(survivor)!
        for node in 0...2 { cluster.kill(node) }
        cluster.start(survivor)
        cluster.run(for: .seconds(5))
        #expect(cluster.leaders.isEmpty, "seed \(seed): one of three decided alone")

        cluster.kill(survivor)
        #expect(cluster.force(survivor))
        cluster.start(survivor)
        let isBack = cluster.run(for: .seconds(5)) {
            cluster.leaders == [survivor] && cluster.state(survivor)?.slots == before.slots
        }
        #expect(isBack, "seed \(seed)")
        let lost = before.nodes.map(\.id).filter {
            $0 != cluster.nodes[survivor].disk.identity.node
        }
        for id in lost {
            let shard = try #require(cluster.state(survivor)?.nodes[id]?.shard)
            let slots = cluster.state(survivor)!.slots.slots(of: shard)
            _ = cluster.answer(survivor, .propose(.unassignSlots(slots, from: shard)))
            let removed = cluster.answer(survivor, .propose(.removeNode(id)))
            guard case .success(.applied(.changed, _)) = removed else {
                Issue.record("seed \(seed): \(String(describing: removed))")
                return
            }
        }
        #expect(cluster.state(survivor)!.nodes.count == 1)
        #expect(!cluster.force(survivor), "it is the only voter already")
    }

    /// Keys can name entries that the survivor never had. No later entry may have such a number.
    @Test(arguments: [503, 504] as [UInt64])
    func `nodes that knew more than the survivor follow it`(seed: UInt64) throws {
        let cluster = VirtualCluster.bootstrapped(4, seed: seed)
        func voters() -> [Int] {
            let members = cluster.view(0)!.raft.members.filter(\.isVoter).map(\.id)
            return (0..<4).filter { members.contains(cluster.nodes[$0].disk.identity.raftID) }
        }
        #expect(cluster.run(for: .seconds(20)) { voters().count == 3 }, "seed \(seed)")
        let survivor = try #require(voters().first { $0 != cluster.leaders[0] })
        let witness = try #require((0..<4).first { !voters().contains($0) })
        for other in 0..<4 where other != survivor { cluster.cuts.insert([survivor, other]) }
        let shard = try #require(cluster.state(witness)?.shards.first?.id)
        let leader = cluster.leaders[0]
        for _ in 0..<5 { #expect(cluster.answer(leader, .propose(.bumpEpoch(shard))) != nil) }
        cluster.run(for: .seconds(1))
        let known = try #require(cluster.view(witness)).raft.applied
        #expect(known > cluster.view(survivor)!.raft.applied, "seed \(seed)")

        for node in 0..<4 where node != witness { cluster.kill(node) }
        #expect(cluster.force(survivor))
        cluster.cuts = []
        cluster.start(survivor)
        let follows = cluster.run(for: .seconds(20)) {
            cluster.leaders == [survivor] && cluster.state(witness) == cluster.state(survivor)
        }
        #expect(follows, "seed \(seed)")
        #expect(cluster.view(witness)!.raft.applied > known.advanced(by: 1_000_000))
    }

    @Test(arguments: [505, 506] as [UInt64])
    func `of two forced survivors the first one leads`(seed: UInt64) throws {
        let cluster = VirtualCluster.bootstrapped(3, seed: seed)
        cluster.run(for: .seconds(15))
        for node in 0...2 { cluster.kill(node) }
        for node in 0...1 {
            #expect(cluster.force(node))
            cluster.start(node)
            cluster.run(for: .seconds(1))
        }
        cluster.run(for: .seconds(5))
        #expect(cluster.leaders == [0], "seed \(seed)")
        #expect(cluster.events.contains { $0 == (1, .otherLeaderWasFirst(cluster.id(0))) })
        cluster.loseLog(1)
        #expect(cluster.isOne(0...1), "seed \(seed): \(cluster.trace)")
    }

    /// They could not reach each other when they began.
    @Test(arguments: [507, 508] as [UInt64], [0, 1])
    func `two forced leaders find each other, and an operator ends it`(
        seed: UInt64, restarted: Int
    ) throws {
        let cluster = VirtualCluster.bootstrapped(3, seed: seed)
        cluster.run(for: .seconds(15))
        for node in 0...2 { cluster.kill(node) }
        cluster.cuts = [[0, 1]]
        for node in 0...1 {
            #expect(cluster.force(node))
            cluster.start(node)
        }
        cluster.run(for: .seconds(5))
        // Its term is higher then.
        cluster.kill(restarted)
        cluster.start(restarted)
        #expect(cluster.run(for: .seconds(5)) { cluster.leaders == [0, 1] }, "seed \(seed)")

        cluster.cuts = []
        func secondLeaders() -> [NodeID?] {
            (0...1).map { cluster.view($0)?.condition.secondLeader }
        }
        #expect(
            cluster.run(for: .seconds(5)) { secondLeaders() == [cluster.id(1), cluster.id(0)] },
            "seed \(seed): \(cluster.trace)")
        cluster.run(for: .seconds(20))
        #expect(cluster.leaders == [0, 1] && !secondLeaders().contains(nil), "seed \(seed)")
        cluster.loseLog(restarted)
        #expect(cluster.isOne(0...1), "seed \(seed): \(cluster.trace)")
    }

    /// An operator took a cut for the loss of the others.
    @Test(arguments: [511, 512] as [UInt64], [3, 7, 9])
    func `a majority goes on when somebody forces a node that was cut off`(
        seed: UInt64, count: Int
    ) throws {
        let cluster = VirtualCluster.bootstrapped(count, seed: seed)
        cluster.run(for: .seconds(15))
        let node = try cluster.forceBehindCut()
        #expect(cluster.view(node)?.condition.secondLeader != nil, "seed \(seed)")
        for other in 0..<count where other != node {
            let applied = try #require(cluster.view(other)).raft.applied
            #expect(applied < LogIndex(1_000_000), "seed \(seed): it follows the forced log")
        }
        cluster.loseLog(node)
        #expect(cluster.isOne(0...count - 1), "seed \(seed)")
    }

    @Test(arguments: [517, 518] as [UInt64], [3, 7])
    func `a forced node that cannot reach the leader leaves its followers alone`(
        seed: UInt64, count: Int
    ) throws {
        let cluster = VirtualCluster.bootstrapped(count, seed: seed)
        cluster.run(for: .seconds(15))
        let leader = cluster.leaders[0]
        let node = try cluster.forceBehindCut(stayingApartFrom: [leader])
        #expect(cluster.leaders.contains(leader), "seed \(seed)")
        for other in 0..<count where other != node {
            let applied = try #require(cluster.view(other)).raft.applied
            #expect(applied < LogIndex(1_000_000), "seed \(seed): it follows the forced log")
            #expect(cluster.holdsLease(other), "seed \(seed)")
        }
    }

    @Test(arguments: [513, 514] as [UInt64])
    func `a majority elects its next leader before a forced node leads it`(seed: UInt64) throws {
        let cluster = VirtualCluster.bootstrapped(7, seed: seed)
        cluster.run(for: .seconds(15))
        let leader = cluster.leaders[0]
        let node = try cluster.forceBehindCut()

        // It says goodbye, and hands leadership to nobody.
        cluster.filter = { message, from in
            if case .raft(_, _, _) = message { from != leader } else { true }
        }
        cluster.leave(leader)
        cluster.run(for: .milliseconds(100))
        cluster.kill(leader)
        cluster.run(for: .seconds(10))
        #expect(cluster.leaders.count == 2, "seed \(seed)")
        for other in 0..<7 where other != node && other != leader {
            let applied = try #require(cluster.view(other)).raft.applied
            #expect(applied < LogIndex(1_000_000), "seed \(seed): it follows the forced log")
        }
    }

    @Test func `a forced node waits only once, and is like any other with more voters`() {
        let cluster = VirtualCluster.bootstrapped(3, seed: 515)
        cluster.run(for: .seconds(15))
        for node in 0...2 { cluster.kill(node) }
        #expect(cluster.force(0))
        cluster.start(0)
        #expect(cluster.run(for: .seconds(5)) { cluster.leaders == [0] })
        cluster.run(for: .seconds(1))
        cluster.kill(0)
        cluster.start(0)
        #expect(cluster.run(for: .seconds(2)) { cluster.leaders == [0] })
        for node in 1...2 { cluster.loseLog(node) }
        #expect(
            cluster.run(for: .seconds(30)) { cluster.nodes[0].engine?.splitBrain.isForced == false }
        )
    }

    @Test func `each of several second leaders is reported once`() {
        let cluster = VirtualCluster.bootstrapped(3, seed: 516)
        cluster.run(for: .seconds(15))
        for node in 0...2 { cluster.kill(node) }
        cluster.cuts = [[0, 1], [0, 2], [1, 2]]
        for node in 0...2 {
            #expect(cluster.force(node))
            cluster.start(node)
        }
        #expect(cluster.run(for: .seconds(10)) { cluster.leaders == [0, 1, 2] })
        cluster.cuts = []
        cluster.run(for: .seconds(10))
        for node in 0...2 {
            let secondLeaders = cluster.events.compactMap { entry -> NodeID? in
                guard entry.node == node, case .secondLeaderFound(let secondLeader) = entry.event
                else {
                    return nil
                }
                return secondLeader
            }
            #expect(!secondLeaders.isEmpty && Set(secondLeaders).count == secondLeaders.count)
        }
    }
}

extension VirtualCluster {
    /// Forces a voter that is cut off from the others, and ends the cut to all but `apart`.
    fileprivate func forceBehindCut(stayingApartFrom apart: [Int] = []) throws -> Int {
        let voters = view(leaders[0])!.raft.members.filter(\.isVoter).map(\.id)
        let node = try #require(
            nodes.indices.first {
                $0 != leaders[0] && voters.contains(nodes[$0].disk.identity.raftID)
            })
        for other in nodes.indices where other != node { cuts.insert([node, other]) }
        kill(node)
        #expect(force(node))
        start(node)
        run(for: .seconds(10))
        cuts = Set(apart.map { [node, $0] })
        run(for: .seconds(10))
        return node
    }

    /// Waits until these nodes have one leader and one state, and serve.
    fileprivate func isOne(_ nodes: ClosedRange<Int>) -> Bool {
        run(for: .seconds(20)) {
            self.leaders.count == 1
                && nodes.allSatisfy {
                    self.state($0) == self.state(nodes.lowerBound) && self.holdsLease($0)
                        && self.view($0)?.condition.secondLeader == nil
                }
        }
    }
}
