@testable import ClusterEngine
import EmberCluster
import Testing

/// A node reports `--host-label` as it does its zone.
@Suite struct HostLabelTests {
    private func labelled() -> VirtualCluster {
        var settings = EngineSettings.brisk
        settings.hostLabel = "metal-1"
        return VirtualCluster.bootstrapped(3, seed: 1, settings: settings)
    }

    private func hosts(_ cluster: VirtualCluster) -> [String?] {
        cluster.nodes.indices.map { cluster.state(0)?.nodes[cluster.id($0)]?.host }
    }

    private func restart(_ node: Int, of cluster: VirtualCluster) {
        cluster.kill(node)
        cluster.start(node)
    }

    @Test func `the log has the label of a node's latest start`() {
        let cluster = labelled()
        #expect(hosts(cluster) == ["metal-1", "metal-1", "metal-1"])
        cluster.ownSettings = { node, settings in settings.hostLabel = node == 1 ? "metal-2" : "" }
        for node in [1, 2] { restart(node, of: cluster) }
        let expected: [String?] = ["metal-1", "metal-2", "127.0.0.1"]
        #expect(cluster.run(for: .seconds(10)) { hosts(cluster) == expected })
    }
}
