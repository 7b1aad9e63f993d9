@testable import ClusterEngine
import EmberCluster
import GossipProtocol
import Testing
import WireCodec

/// Copies of a node's disk, and processes that are not the ones that the log names.
@Suite struct CloneTests {
    private func hasEnded(_ node: Int, in cluster: VirtualCluster) -> Bool {
        cluster.events.contains { index, event in
            if case .cloneFound = event { index == node } else { false }
        }
    }

    @Test(arguments: [601, 602, 603] as [UInt64], [1, 3])
    func `a copy of a running node ends, and changes nothing`(seed: UInt64, size: Int) {
        let cluster = VirtualCluster.bootstrapped(size, seed: seed)
        cluster.run(for: .seconds(1))
        let original = cluster.nodes[size - 1]
        let before = cluster.state(0)!
        let copy = cluster.startCopy(of: size - 1)
        let isOver = cluster.run(for: .seconds(3)) {
            #expect(!cluster.holdsLease(copy))
            #expect(cluster.holdsLease(size - 1))
            return hasEnded(copy, in: cluster)
        }
        #expect(isOver, "seed \(seed): \(cluster.trace)")
        cluster.run(for: .seconds(2))
        #expect(!hasEnded(size - 1, in: cluster))
        #expect(cluster.holdsLease(size - 1))
        #expect(cluster.state(0)?.nodes == before.nodes)
        #expect(cluster.nodes[size - 1].disk.identity == original.disk.identity)
        #expect(
            cluster.events.contains { if case .cloneRefused = $0.event { true } else { false } })
    }

    @Test(arguments: [0, 50, 150, 400])
    func `the death of a copy is not taken for that of its node`(milliseconds: Int) {
        let cluster = VirtualCluster.bootstrapped(3, seed: 612)
        cluster.run(for: .seconds(1))
        let node = cluster.leaders[0] == 2 ? 1 : 2
        let boot = cluster.nodes[node].engine?.boot
        let copy = cluster.startCopy(of: node)
        cluster.run(for: .milliseconds(milliseconds))
        cluster.killWithWitness(copy)
        cluster.run(for: .seconds(3)) {
            #expect(cluster.holdsLease(node))
            let healths = cluster.nodes.indices.filter { $0 != node }.compactMap {
                cluster.view($0)?.members[cluster.id(node)]?.health
            }
            #expect(healths.allSatisfy { $0 == .alive })
            return false
        }
        #expect(cluster.nodes[node].engine?.boot == boot)
    }

    @Test func `a restart in the same directory serves at once`() {
        let cluster = VirtualCluster.bootstrapped(3, seed: 604)
        cluster.run(for: .seconds(1))
        let node = cluster.leaders[0] == 2 ? 1 : 2
        cluster.kill(node)
        cluster.start(node)
        #expect(cluster.run(for: .milliseconds(150)) { cluster.holdsLease(node) })
    }

    @Test(arguments: [605, 606] as [UInt64])
    func `a restart on another host serves when the old lease is over`(seed: UInt64) {
        let cluster = VirtualCluster.bootstrapped(3, seed: seed)
        cluster.run(for: .seconds(1))
        let node = cluster.leaders[0] == 2 ? 1 : 2
        let end = cluster.nodes[node].engine!.leaseDeadline
        cluster.restore(node, from: cluster.nodes[node].disk)
        #expect(cluster.run(for: .seconds(4)) { cluster.holdsLease(node) }, "\(cluster.trace)")
        #expect(cluster.now >= end)
        #expect(!hasEnded(node, in: cluster))
        // Its disk is where it was from now on.
        cluster.kill(node)
        cluster.start(node)
        #expect(cluster.run(for: .milliseconds(500)) { cluster.holdsLease(node) })
    }

    @Test(arguments: [607, 608] as [UInt64])
    func `a process that was cut off ends when another has taken its place`(seed: UInt64) {
        let cluster = VirtualCluster.bootstrapped(3, seed: seed)
        cluster.run(for: .seconds(1))
        let node = cluster.leaders[0] == 2 ? 1 : 2
        let copy = cluster.startCopy(of: node)
        for other in cluster.nodes.indices where other != node {
            cluster.cuts.insert([node, other])
        }
        let isReplaced = cluster.run(for: .seconds(10)) {
            #expect(!cluster.holdsLease(copy) || !cluster.holdsLease(node))
            return cluster.holdsLease(copy)
        }
        #expect(isReplaced, "seed \(seed): \(cluster.trace)")
        cluster.cuts = []
        let hasConverged = cluster.run(for: .seconds(10)) {
            #expect(!cluster.holdsLease(copy) || !cluster.holdsLease(node))
            return hasEnded(node, in: cluster)
        }
        #expect(hasConverged, "seed \(seed): \(cluster.trace)")
        #expect(cluster.run(for: .seconds(5)) { cluster.holdsLease(copy) })
        #expect(!hasEnded(copy, in: cluster))
    }

    /// The copy has started as often as its node had, so the count of starts proves nothing.
    @Test(arguments: [609, 610, 611] as [UInt64])
    func `an old copy of equal boot epoch takes no acknowledged change back`(seed: UInt64) {
        let cluster = VirtualCluster.bootstrapped(3, seed: seed)
        #expect(cluster.convergeVoters(3, standbys: 0))
        let leader = cluster.leaders[0]
        let victim = (leader + 1) % 3
        let witness = (leader + 2) % 3
        cluster.kill(victim)
        let copy = cluster.nodes[victim].disk
        cluster.start(victim)
        cluster.run(for: .seconds(2))
        cluster.cuts = [[witness, leader], [witness, victim]]
        let slot = cluster.state(leader)!.slots.runs[0].range
        let change = ClusterCommand.unassignSlots(SlotSet([slot]), from: nil)
        guard case .success = cluster.answer(leader, .propose(change)) else {
            Issue.record("not committed")
            return
        }
        cluster.kill(leader)
        cluster.restore(victim, from: copy)
        #expect(cluster.nodes[victim].disk.boot.epoch == copy.boot.epoch + 1)
        cluster.cuts = []
        cluster.run(for: .seconds(12)) {
            #expect(cluster.leaders.isEmpty, "seed \(seed): \(cluster.trace)")
            return !cluster.leaders.isEmpty
        }
        cluster.start(leader)
        #expect(cluster.run(for: .seconds(20)) { cluster.isAgreed && cluster.holdsLease(victim) })
        #expect(cluster.state(witness)?.slots.owner(of: slot.start) == nil)
    }
}
