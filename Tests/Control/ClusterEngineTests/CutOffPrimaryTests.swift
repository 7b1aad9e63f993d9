@testable import ClusterEngine
import EmberCluster
import Testing
import WireCodec

/// A primary with a floor of two keeps its lease, but has no replica (see "The last replica" in
/// ClusterEngine/DESIGN.md), through real engines.
@Suite struct CutOffPrimaryTests {
    /// Node 0 is the primary, nodes 1 and 2 are its absent replicas, and all five nodes vote.
    private func unmetFloor(leader: Int = 3) throws -> VirtualCluster {
        let cluster = VirtualCluster(nodes: 5, seed: 1) { $1.hostLabel = "host\($0)" }
        for other in 1...4 { #expect(cluster.meet(0, other) != nil) }
        let id = try #require(cluster.state(0)?.nodes[cluster.id(0)]?.shard)
        cluster.expectChange(.assignSlots([SlotAssignment(shard: id, slots: .all)]))
        for node in 1...2 { cluster.expectChange(.replicate(cluster.id(node), id, expecting: nil)) }
        #expect(cluster.convergeVoters(5, standbys: 0))
        #expect(cluster.run(for: .seconds(5)) { cluster.hasLease(0) })
        cluster.run(for: .seconds(1))
        let shard = try #require(cluster.state(0)?.shards[id])
        var members = shard.inSync
        for node in 1...2 {
            let boot = try #require(cluster.nodes[node].engine?.boot)
            members.append(InSyncMember(node: cluster.id(node), boot: boot))
        }
        cluster.expectChange(.setInSync(id, primarySince: shard.primarySince, members.sorted()))
        cluster.expectChange(.setInSync(id, primarySince: shard.primarySince, shard.inSync))
        let position = StreamPosition(history: shard.primarySince, offset: 500)
        cluster.report = { _ in StreamReport(position: position, isComplete: true) }
        _ = cluster.answer(3, .transferLeadership(to: cluster.id(leader)))
        cluster.run(for: .seconds(2))
        try #require(cluster.leaders == [leader])
        try #require(cluster.state(3)?.shards[id]?.floor == .unmet)
        return cluster
    }

    @Test(arguments: [0, 1, 3])
    func `replicas that reach each other take over, once`(leader: Int) throws {
        let cluster = try unmetFloor(leader: leader)
        cluster.cuts = [[0, 1], [0, 2]]
        #expect(cluster.run(for: .seconds(15)) { cluster.hasLease(1) || cluster.hasLease(2) })
        #expect(!cluster.hasLease(0))
        cluster.run(for: .seconds(25))
        #expect(cluster.state(3)?.failovers.count == 1)
    }

    @Test(arguments: [false, true])
    func `the primary stays if it reaches a replica, or no replica would have one`(
        areAllCut: Bool
    ) throws {
        let cluster = try unmetFloor()
        cluster.cuts = areAllCut ? [[0, 1], [0, 2], [1, 2]] : [[0, 1]]
        cluster.run(for: .seconds(25))
        #expect(cluster.state(3)?.cutLinks.count == cluster.cuts.count)
        #expect(cluster.state(3)?.failovers.isEmpty == true)
        #expect(cluster.hasLease(0))
    }
}
