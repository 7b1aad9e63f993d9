import EmberCluster
import Testing

@testable import ClusterEngine

struct LeaseTests {
    @Test func `slots stay in quarantine until the slowest thread has seen that they are gone`()
        throws
    {
        let cluster = VirtualCluster.bootstrapped(3, seed: 4_101)
        let state = try #require(cluster.state(0))
        let owner = try #require(
            cluster.nodes.indices.first { !state.slots(servedBy: cluster.id($0)).isEmpty })
        let slots = state.slots(servedBy: cluster.id(owner))
        cluster.slowThreads[owner] = cluster.nodes[owner].engine?.topologyVersion
        _ = cluster.answer(owner, .propose(.unassignSlots(slots, from: nil)))
        cluster.run(for: .seconds(4))
        #expect(cluster.holdsLease(owner), "the engine's report is enough to renew")
        #expect(cluster.state(0)?.quarantine.isEmpty == false)
        cluster.slowThreads[owner] = nil
        #expect(cluster.run(for: .seconds(1)) { cluster.state(0)?.quarantine.isEmpty == true })
    }

    /// `redis-cli cluster addslotsrange` right after the first `PONG`, then commands.
    @Test(arguments: 1...8 as ClosedRange<UInt64>)
    func `a new node serves its first slots at once`(seed: UInt64) throws {
        let cluster = VirtualCluster(nodes: 1, seed: seed)
        #expect(cluster.run(for: .seconds(5)) { cluster.state(0)?.nodes.isEmpty == false })
        let shard = try #require(cluster.state(0)?.shards.first?.id)
        _ = cluster.call(
            0, .propose(.assignSlots([SlotAssignment(shard: shard, slots: .all)])))
        #expect(cluster.run(for: .seconds(5)) { cluster.state(0)?.slots.isComplete == true })
        let isRefused = cluster.run(for: .milliseconds(30)) {
            let waitDeadline = cluster.nodes[0].engine?.waitDeadline ?? .zero
            return !cluster.hasLease(0) && waitDeadline <= cluster.now
        }
        #expect(!isRefused, "seed \(seed)")
        #expect(cluster.hasLease(0), "seed \(seed)")
    }

    @Test func `a node asks for no lease while it reads its keys`() {
        let cluster = VirtualCluster.bootstrapped(3, seed: 4_102)
        cluster.nodes[1].engine?.beginLoading()
        #expect(cluster.run(for: .seconds(5)) { !cluster.holdsLease(1) })
        _ = cluster.run(for: .seconds(2))
        #expect(!cluster.holdsLease(1) && cluster.holdsLease(0))
        cluster.nodes[1].engine?.endLoading(at: cluster.now)
        #expect(cluster.run(for: .seconds(2)) { cluster.holdsLease(1) })
    }
}
