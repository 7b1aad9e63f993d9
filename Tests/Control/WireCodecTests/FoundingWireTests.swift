import EmberCluster
import Testing
import WireCodec
import WireSpecimens

/// The formats that choose the durability and the shape of a new cluster.
@Suite struct FoundingWireTests {
    private let nodes = (1...4).map { JoinTarget(host: "h", respPort: $0, busPort: 10 + $0) }

    private func entry(_ manifest: BootstrapManifest) -> ClusterCommand {
        let id = JobID(high: 1, low: 1)
        return .createJob(Job(id: id, kind: .bootstrap(manifest), createdAt: 0, createdBy: ""))
    }

    @Test(arguments: ClusterSettings.Durability.allCases)
    func `the durability comes back from the log`(durability: ClusterSettings.Durability) throws {
        var draw = Draw(seed: 1)
        let first = ClusterCommand.found(
            founder: draw.node(), address: draw.address(), at: .eighth, lease: .seconds(1),
            durability: durability)
        let bootstraps = KeyspaceKind.allCases.map {
            entry(BootstrapManifest(nodes: nodes, keyspace: $0, durability: durability))
        }
        for entry in [first] + bootstraps {
            #expect(try ClusterCommand(wireBytes: entry.wireBytes) == entry)
        }
        #expect(bootstraps.map(\.level) == [.eighth, .eighth])
    }

    @Test(arguments: [(1, FeatureLevel.seventh), (2, .eighth), (3, .seventh)])
    func `only a manifest with spares needs level 8`(replicas: Int, level: FeatureLevel) throws {
        let entry = entry(BootstrapManifest(nodes: nodes, replicasPerShard: replicas))
        #expect(entry.level == level)
        #expect(try ClusterCommand(wireBytes: entry.wireBytes) == entry)
    }
}
