@testable import ClusterEngine
import EmberCluster
import RaftConsensus
import Testing

/// Until when a node counts as in contact with its cluster (see
/// "A replica reads only while it has contact" in ClusterEngine/DESIGN.md).
@Suite struct ContactTests {
    private func cluster(nodes count: Int, seed: UInt64) -> VirtualCluster {
        let cluster = VirtualCluster(nodes: count, seed: seed)
        for other in 1..<count { #expect(cluster.meet(0, other) != nil, "seed \(seed)") }
        // The leader chooses the voters meanwhile.
        cluster.run(for: .seconds(20))
        return cluster
    }

    private func hasContact(_ node: Int, in cluster: VirtualCluster) -> Bool {
        cluster.nodes[node].engine.map { cluster.now < $0.guide.contact.deadline } ?? false
    }

    private func isolate(_ node: Int, in cluster: VirtualCluster) {
        for other in cluster.nodes.indices { cluster.cuts.insert([node, other]) }
    }

    @Test func `no node loses contact in a healthy cluster, even with the least max_lag_ms`() {
        let cluster = cluster(nodes: 9, seed: 1)
        cluster.expectChange(.configure(SettingsChange(\.lagMax, .seconds(1))))
        let isLost = cluster.run(for: .seconds(15)) {
            !cluster.nodes.indices.allSatisfy { hasContact($0, in: cluster) }
        }
        #expect(!isLost)
    }

    @Test(arguments: 0..<4)
    func `a node that is cut off loses contact after max_lag_ms, until it is back`(node: Int) {
        let cluster = cluster(nodes: 4, seed: 2)
        isolate(node, in: cluster)
        #expect(!cluster.run(for: .seconds(8)) { !hasContact(node, in: cluster) })
        #expect(cluster.run(for: .milliseconds(2_100)) { !hasContact(node, in: cluster) })
        #expect(cluster.nodes.indices.count { hasContact($0, in: cluster) } == 3)
        cluster.cuts = []
        #expect(cluster.run(for: .seconds(5)) { hasContact(node, in: cluster) })
    }

    @Test func `a node that restarts while it is cut off has no contact`() {
        let cluster = cluster(nodes: 3, seed: 3)
        isolate(2, in: cluster)
        cluster.kill(2)
        cluster.start(2)
        #expect(!cluster.run(for: .seconds(5)) { hasContact(2, in: cluster) })
    }

    @Test func `contact returns only with the entries that were missed`() {
        var watch = ContactWatch()
        let now = Instant.zero.advanced(by: .seconds(60))
        watch.noteCommitted(through: LogIndex(9))
        watch.update(heard: now, applied: LogIndex(8), limit: .seconds(10), at: now)
        #expect(watch.deadline == .zero)
        watch.update(heard: now, applied: LogIndex(9), limit: .seconds(10), at: now)
        #expect(watch.deadline == now.advanced(by: .seconds(10)))
    }
}
