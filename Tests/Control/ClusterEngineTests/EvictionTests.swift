@testable import ClusterEngine
import EmberCluster
import Testing
import WireCodec

/// A `sync` primary asks to go on without its only replica (see "The last replica" in
/// ClusterEngine/DESIGN.md), through real engines.
@Suite struct EvictionTests {
    /// Node 0 is the primary, node 1 its replica, and all five nodes vote.
    private func replicated(
        hosts: [String] = ["a", "b", "a", "c", "d"], leader: Int = 2
    ) throws -> VirtualCluster {
        let cluster = VirtualCluster(nodes: 5, seed: 1) { $1.hostLabel = hosts[$0] }
        for other in 1...4 { #expect(cluster.meet(0, other) != nil) }
        let id = try #require(cluster.state(0)?.nodes[cluster.id(0)]?.shard)
        cluster.expectChange(.assignSlots([SlotAssignment(shard: id, slots: .all)]))
        cluster.expectChange(.replicate(cluster.id(1), id, expecting: nil))
        #expect(cluster.convergeVoters(5, standbys: 0))
        #expect(cluster.run(for: .seconds(5)) { cluster.hasLease(0) })
        cluster.run(for: .seconds(1))
        let shard = try shard(in: cluster)
        let boot = try #require(cluster.nodes[1].engine?.boot)
        let members = shard.inSync + [InSyncMember(node: cluster.id(1), boot: boot)]
        cluster.expectChange(.setInSync(id, primarySince: shard.primarySince, members.sorted()))
        let position = StreamPosition(history: shard.primarySince, offset: 500)
        cluster.report = { _ in StreamReport(position: position, isComplete: true) }
        _ = cluster.answer(2, .transferLeadership(to: cluster.id(leader)))
        cluster.run(for: .seconds(2))
        try #require(cluster.leaders == [leader])
        try #require(cluster.state(2)?.settings.durability == .sync)
        try #require(cluster.state(2)?.nodes[cluster.id(1)]?.host == hosts[1])
        return cluster
    }

    private func shard(in cluster: VirtualCluster) throws -> Shard {
        let state = try #require(cluster.state(2))
        return try #require(state.nodes[cluster.id(0)].flatMap { state.shards[$0.shard] })
    }

    /// Repeats the primary's request, as its data thread does.
    ///
    /// - Returns: How long it took until the replica left; nil if it has not.
    private func evict(
        in cluster: VirtualCluster, within limit: Duration
    ) throws -> Duration? {
        let before = try shard(in: cluster)
        let own = before.inSync.filter { $0.node == before.primary }
        let start = cluster.now
        while start.duration(to: cluster.now) < limit {
            let command = ClusterCommand.setInSync(
                before.id, primarySince: before.primarySince, own)
            _ = cluster.call(0, .propose(command))
            cluster.run(for: .milliseconds(100))
            if try shard(in: cluster).inSync == own { return start.duration(to: cluster.now) }
        }
        return nil
    }

    @Test func `a replica that third hosts reach leaves after five seconds`() throws {
        let cluster = try replicated()
        // The leader shares the primary's host, and misses the replica too.
        cluster.cuts = [[0, 1], [2, 1]]
        let time = try #require(try evict(in: cluster, within: .seconds(6)))
        #expect(time >= .seconds(5))
    }

    @Test(arguments: 1...3)
    func `a primary that dies meanwhile is replaced by its replica`(leader: Int) throws {
        let cluster = try replicated(leader: leader)
        cluster.cuts = [[0, 1]]
        #expect(try evict(in: cluster, within: .seconds(4)) == nil)
        cluster.kill(0)
        #expect(cluster.run(for: .seconds(4)) { cluster.hasLease(1) })
    }

    @Test(arguments: 0...1)
    func `a leader in the shard does not miss itself`(leader: Int) throws {
        let cluster = try replicated(leader: leader)
        #expect(try evict(in: cluster, within: .seconds(4)) == nil)
        #expect(cluster.state(2)?.failovers.isEmpty == true)
    }

    @Test(arguments: [0, 2, 3])
    func `a replica that a third host misses leaves at once`(leader: Int) throws {
        let cluster = try replicated(leader: leader)
        cluster.cuts = [[0, 1], [2, 1], [3, 1], [4, 1]]
        cluster.run(for: .seconds(1))
        #expect(try evict(in: cluster, within: .milliseconds(300)) != nil)
    }

    @Test func `without a third host, only proof of death ends the wait`() throws {
        let cluster = try replicated(hosts: ["a", "b", "a", "a", "a"])
        cluster.cuts = [[0, 1], [2, 1], [3, 1], [4, 1]]
        #expect(try evict(in: cluster, within: .seconds(2)) == nil)

        let other = try replicated(hosts: ["a", "b", "a", "a", "a"])
        other.killWithWitness(1)
        #expect(try evict(in: other, within: .milliseconds(200)) != nil)
    }

    @Test func `a replica on the primary's host leaves at once`() throws {
        let cluster = try replicated(hosts: ["a", "a", "a", "a", "a"])
        #expect(try evict(in: cluster, within: .milliseconds(100)) != nil)
    }

    @Test func `a primary that third hosts miss is replaced, although it has a lease`() throws {
        let cluster = try replicated()
        cluster.cuts = [[0, 1], [0, 3], [0, 4]]
        #expect(try evict(in: cluster, within: .seconds(4)) == nil)
        #expect(cluster.hasLease(1) && !cluster.hasLease(0))
    }

    @Test func `the wait begins anew when the replica has caught up`() throws {
        let cluster = try replicated()
        #expect(try evict(in: cluster, within: .seconds(4)) == nil)
        let shard = try shard(in: cluster)
        _ = cluster.answer(
            0, .propose(.setInSync(shard.id, primarySince: shard.primarySince, shard.inSync)))
        #expect(try evict(in: cluster, within: .seconds(4)) == nil)
        cluster.run(for: .seconds(6))
        #expect(try self.shard(in: cluster).hasOtherInSync, "a refused request is not repeated")
    }
}
