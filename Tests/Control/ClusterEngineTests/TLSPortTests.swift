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

    @Test func `all members learn the address for clients that a node has at each start`() {
        let cluster = VirtualCluster.bootstrapped(3, seed: 1)
        for announced in [ClientAddress(host: "db.example", port: 30_001), .same] {
            cluster.kill(1)
            cluster.settings.clientAddress = announced
            cluster.start(1)
            let isKnown = cluster.run(for: .seconds(20)) {
                (0...2).allSatisfy {
                    cluster.state($0)?.nodes[cluster.id(1)]?.clientAddress == announced
                }
            }
            #expect(isKnown, "\(cluster.trace)")
        }
    }

    @Test(arguments: [
        (6_380, ClientAddress(host: "outer"), "outer:6379 outer:6380"),
        (6_380, ClientAddress(port: 1), "inner:1 inner:6380"),
        (6_380, ClientAddress(tlsPort: 2), "inner:6379 inner:2"),
        (6_379, ClientAddress(port: 1), "inner:1 inner:1"),
        (6_379, ClientAddress(tlsPort: 2), "inner:2 inner:2"),
    ])
    func `clients get their own address for their kind of port`(
        tlsPort: Int, announced: ClientAddress, expected: String
    ) throws {
        let address = NodeAddress(host: "inner", respPort: 6_379, httpPort: 80, busPort: 16_379)
        let id = try #require(NodeID(hex: String(repeating: "a", count: NodeID.digitCount)))
        var node = ClusterNode.primary(id, at: address)
        node.tls = TLSPorts(resp: UInt16(tlsPort), http: 443)
        node.clientAddress = announced
        let seen = [false, true].map { node.forClients.address(forTLS: $0).resp }
        #expect(seen.joined(separator: " ") == expected)
    }

    @Test func `the log of the keyspace slots gets no Sentinel ports`() {
        var settings = EngineSettings.brisk
        settings.sentinelPorts = SentinelPorts(plain: 26_379, tls: nil)
        let cluster = VirtualCluster.bootstrapped(3, seed: 1, settings: settings)
        cluster.run(for: .seconds(2))
        #expect(cluster.state(0)?.nodes.map(\.sentinelPorts) == [.closed, .closed, .closed])
    }
}
