@testable import ClusterEngine
import EmberCluster
import RaftConsensus
import Testing

/// What a node notices about itself, and what it does about it.
@Suite struct ConditionTests {
    private func bumpEpoch(_ cluster: VirtualCluster, at node: Int) -> Bool {
        let shard = cluster.state(node)!.shards[0].id
        if case .success = cluster.answer(node, .propose(.bumpEpoch(shard))) { return true }
        return false
    }

    @Test func `a leader whose disk hangs hands over, and logs why`() throws {
        let cluster = VirtualCluster.bootstrapped(3, seed: 400)
        let leader = try #require(cluster.leaders.first)
        let other = (leader + 1) % 3
        cluster.hangDisk(of: leader, for: .seconds(30))
        #expect(bumpEpoch(cluster, at: other))
        let isHandedOver = cluster.run(for: .seconds(3)) {
            cluster.leaders.contains { $0 != leader }
        }
        #expect(isHandedOver)
        #expect(bumpEpoch(cluster, at: other))
        #expect(cluster.view(leader)?.condition.isDiskHanging == true)
        let hangs = cluster.events.contains {
            if case .diskHangs = $0.event { $0.node == leader } else { false }
        }
        #expect(hangs)

        cluster.run(for: .seconds(32))
        #expect(cluster.view(leader)?.condition.isDiskHanging == false)
        #expect(cluster.state(leader)?.revision == cluster.state(other)?.revision)
    }

    @Test func `a hiccup of the disk moves nothing`() throws {
        let cluster = VirtualCluster.bootstrapped(3, seed: 401)
        let leader = try #require(cluster.leaders.first)
        cluster.hangDisk(of: leader, for: .seconds(1))
        #expect(bumpEpoch(cluster, at: (leader + 1) % 3))
        cluster.run(for: .seconds(3))
        #expect(cluster.leaders == [leader])
    }

    /// The others commit without it, and are ahead of it for a while.
    @Test func `a leader whose disk is slow renews the leases of the others`() throws {
        let cluster = VirtualCluster.bootstrapped(3, seed: 403)
        let leader = try #require(cluster.leaders.first)
        let changed = try #require(cluster.state(leader)?.shards[0].primary)
        let others = (0..<3).filter { cluster.node($0) != changed }
        cluster.hangDisk(of: leader, for: .milliseconds(1_400))
        #expect(bumpEpoch(cluster, at: (leader + 1) % 3))
        let isAnyLost = cluster.run(for: .seconds(3)) {
            !others.allSatisfy(cluster.holdsLease)
        }
        #expect(!isAnyLost)
        #expect(cluster.leaders == [leader])
    }

    @Test func `a process that was stopped does not blame its disk`() {
        var disk = DiskWatch()
        var now = Instant(nanoseconds: 1_000_000_000)
        func check(after time: Duration) -> EngineEvent? {
            now = now.advanced(by: time)
            return disk.check(timeout: .seconds(2), at: now)
        }
        #expect(check(after: .zero) == nil)
        disk.began(WriteToken(1), at: now)
        #expect(check(after: .seconds(60)) == nil)
        for _ in 0..<9 { #expect(check(after: .milliseconds(200)) == nil) }
        #expect(check(after: .milliseconds(200)) == .diskHangs(for: .seconds(62)))
        disk.finished(through: WriteToken(1))
        #expect(check(after: .zero) == .diskWritesAgain(after: .seconds(62)))
    }

    @Test func `leadership does not go to a member whose disk hangs too`() throws {
        let cluster = VirtualCluster.bootstrapped(5, seed: 402)
        let leader = try #require(cluster.leaders.first)
        let others = (0..<5).filter { $0 != leader }
        for node in [leader, others[0]] { cluster.hangDisk(of: node, for: .seconds(30)) }
        #expect(bumpEpoch(cluster, at: others[1]))
        cluster.run(for: .seconds(4))
        let next = try #require(cluster.leaders.first { $0 != leader })
        #expect(next != others[0])
    }

    @Test func `a leader that has nobody to hand over to stays`() throws {
        let cluster = VirtualCluster.bootstrapped(1, seed: 403)
        cluster.hangDisk(of: 0, for: .seconds(5))
        _ = cluster.call(0, .propose(.bumpEpoch(cluster.state(0)!.shards[0].id)))
        cluster.run(for: .seconds(4))
        #expect(cluster.leaders == [0])
        cluster.run(for: .seconds(3))
        #expect(bumpEpoch(cluster, at: 0))
    }

    @Test func `when every disk is full, a change is refused soon, and says why`() throws {
        let cluster = VirtualCluster.bootstrapped(3, seed: 407)
        let shard = try #require(cluster.state(0)).shards[0].id
        for node in 0..<3 { cluster.storage(isFull: true, of: node) }
        cluster.run(for: .seconds(1))
        for node in 0..<3 {
            let answer = cluster.answer(node, .propose(.bumpEpoch(shard)), within: .seconds(2))
            #expect(answer == .failure(.leaderDiskFull), "node \(node)")
        }
        for node in 0..<3 { cluster.storage(isFull: false, of: node) }
        cluster.run(for: .seconds(1))
        for node in 0..<3 { #expect(bumpEpoch(cluster, at: node)) }
    }

    @Test func `when only the leader's disk is full, a change waits for the next leader`() throws {
        for seed in 408...411 as ClosedRange<UInt64> {
            let cluster = VirtualCluster.bootstrapped(3, seed: seed)
            let leader = try #require(cluster.leaders.first)
            cluster.storage(isFull: true, of: leader)
            for node in 0..<3 { #expect(bumpEpoch(cluster, at: node), "seed \(seed)") }
            #expect(!cluster.leaders.contains(leader))
        }
    }

    @Test func `the end of a lease is logged, with its length and its reason`() throws {
        let cluster = VirtualCluster.bootstrapped(3, seed: 404)
        let leader = try #require(cluster.leaders.first)
        let node = (leader + 1) % 3
        let reportedBefore = cluster.events.count
        for other in 0..<3 where other != node { cluster.cuts.insert([node, other]) }
        cluster.run(for: .seconds(5))
        let ends = cluster.events.dropFirst(reportedBefore).compactMap {
            entry -> (Duration, String)? in
            guard entry.node == node, case .leaseEnded(let duration, let reason) = entry.event
            else { return nil }
            return (duration, reason)
        }
        #expect(ends.count == 1)
        #expect(ends.first?.1 == "no leader is known")
        // Not before it could have run out.
        #expect(try #require(ends.first?.0) > .seconds(1))
    }

    @Test func `a restarted node says whom it asks for a leader`() throws {
        let cluster = VirtualCluster.bootstrapped(3, seed: 405)
        for node in 0..<3 { cluster.kill(node) }
        cluster.start(0)
        cluster.run(for: .seconds(4))
        let asked = try #require(cluster.view(0)).condition.askedForLeader.map(\.respPort)
        #expect(Set(asked) == [7002, 7003])
        let reported = cluster.events.filter {
            if case .leaderMissing = $0.event { $0.node == 0 } else { false }
        }
        #expect(reported.count == 1)
    }

    @Test func `a node is isolated from a lease after a cut until it has caught up`() throws {
        let cluster = VirtualCluster.bootstrapped(3, seed: 411)
        let leader = try #require(cluster.leaders.first)
        let node = (leader + 1) % 3
        func isIsolated() -> Bool { cluster.view(node)?.condition.isIsolated == true }
        for other in 0..<3 where other != node {
            cluster.cuts.formUnion([[node, other], [other, node]])
        }
        #expect(!cluster.run(for: .seconds(1), until: isIsolated))
        #expect(cluster.run(for: .seconds(2), until: isIsolated))
        _ = try #require(cluster.change(through: leader)).get()
        let revision = try #require(cluster.state(leader)).revision
        cluster.cuts = []
        #expect(cluster.run(for: .seconds(2)) { !isIsolated() })
        #expect(try #require(cluster.state(node)).revision >= revision)
    }

    @Test func `no node is isolated while no quorum can exist`() {
        let cluster = VirtualCluster.bootstrapped(5, seed: 412)
        cluster.run(for: .seconds(3))
        for node in [2, 3, 4] { cluster.killWithWitness(node) }
        #expect(!cluster.run(for: .seconds(8)) { cluster.view(0)?.condition.isIsolated == true })
        // Now this node may be cut off, and would not notice if the three had restarted.
        cluster.kill(1)
        #expect(cluster.run(for: .seconds(4)) { cluster.view(0)?.condition.isIsolated == true })
    }

    @Test func `a node that was removed differs from one that never was a member`() throws {
        let cluster = VirtualCluster.bootstrapped(3, seed: 406)
        let leader = try #require(cluster.leaders.first)
        let node = (leader + 1) % 3
        let fresh = cluster.addNode()
        let id = try #require(cluster.nodes[node].engine?.identity.node)
        #expect(cluster.view(node)?.condition.hasLeft == false)
        let slots = try #require(cluster.state(leader)).slots(servedBy: id)
        _ = cluster.answer(leader, .propose(.unassignSlots(slots, from: nil)))
        _ = cluster.answer(leader, .propose(.removeNode(id)))
        cluster.run(for: .seconds(3))
        #expect(cluster.view(node)?.condition.hasLeft == true)
        #expect(cluster.view(fresh)?.condition.hasLeft == false)
    }
}
