import ClusterEngine
import EmberCluster
import Testing

@Suite struct TLSPortTests {
    private let ports = TLSPorts(resp: 6_380, http: 443)

    @Test func `all members learn the ports that a node has at each start`() {
        let cluster = VirtualCluster.bootstrapped(3, seed: 1)
        for announced in [ports, nil] {
            cluster.kill(1)
            cluster.settings.tlsPorts = announced
            cluster.start(1)
            let isKnown = cluster.run(for: .seconds(20)) {
                (0...2).allSatisfy { cluster.state($0)?.nodes[cluster.id(1)]?.tls == announced }
            }
            #expect(isKnown, "\(cluster.trace)")
        }
    }

    @Test func `the log of the keyspace slots gets no Sentinel ports`() {
        var settings = EngineSettings.brisk
        settings.sentinelPorts = SentinelPorts(plain: 26_379, tls: nil)
        let cluster = VirtualCluster.bootstrapped(3, seed: 1, settings: settings)
        cluster.run(for: .seconds(2))
        #expect(cluster.state(0)?.nodes.map(\.sentinelPorts) == [.closed, .closed, .closed])
    }
}
