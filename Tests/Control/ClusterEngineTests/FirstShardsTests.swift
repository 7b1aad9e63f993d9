import EmberCluster
import Testing

@testable import ClusterEngine

/// New shards with two replicas get their slots only when a replica is in sync (see
/// "The floor of copies" in EmberCluster/DESIGN.md). These nodes have no data threads, so the tests
/// report the in-sync sets.
@Suite struct FirstShardsTests {
    private static let targets = (0..<6).map {
        JoinTarget(host: "127.0.0.1", respPort: UInt16(7_001 + $0), busPort: UInt16(17_001 + $0))
    }

    private let job = JobID(high: 2, low: 2)

    private func founders() -> VirtualCluster {
        var settings = EngineSettings.brisk
        settings.forming.founders = Self.targets
        settings.forming.replicasPerShard = 2
        settings.forming.graceTime = .milliseconds(500)
        return VirtualCluster(nodes: 6, seed: 1, settings: settings)
    }

    private func bootstrapped(replicas: Int = 2, after spec: ClusterSpec? = nil) -> VirtualCluster {
        let cluster = VirtualCluster(nodes: 6, seed: 1, settings: .brisk)
        cluster.run(for: .milliseconds(200))
        if let spec { _ = cluster.answer(0, .propose(.automate(.specify(spec)))) }
        let manifest = BootstrapManifest(nodes: Self.targets, replicasPerShard: replicas)
        let request = Job(id: job, kind: .bootstrap(manifest), createdAt: 0, createdBy: "test")
        _ = cluster.answer(0, .propose(.createJob(request)))
        return cluster
    }

    /// Runs until two shards have all six nodes.
    private func shards(of cluster: VirtualCluster) throws -> [Shard] {
        let hasShards = cluster.run(for: .seconds(30)) {
            cluster.state(0)?.shards.map(\.replicas.count) == [2, 2]
        }
        try #require(hasShards, "\(cluster.trace)")
        cluster.run(for: .seconds(1))
        return try Array(#require(cluster.state(0)).shards)
    }

    @Test(arguments: [true, false])
    func `the slots wait for a replica in every shard`(hasFounders: Bool) throws {
        let cluster = hasFounders ? founders() : bootstrapped()
        for shard in try shards(of: cluster) {
            #expect(cluster.state(0)?.hasHadSlots == false)
            let members = shard.inSync + [InSyncMember(node: shard.replicas[0], boot: 1)]
            cluster.expectChange(
                .setInSync(shard.id, primarySince: shard.primarySince, members.sorted()))
            cluster.run(for: .seconds(1))
        }
        #expect(cluster.state(0)?.slots.isComplete == true)
        #expect(cluster.state(0)?.shards.map(\.floor) == [.two, .two])
    }

    @Test func `a bootstrap without replicas fails if the spec asks for two`() throws {
        let cluster = bootstrapped(replicas: 0, after: ClusterSpec(replicasPerShard: 2))
        #expect(
            cluster.run(for: .seconds(10)) { cluster.state(0)?.jobs[job]?.status.isEnded == true })
        #expect(cluster.state(0)?.hasHadSlots == false)
    }

    @Test func `shards that have their members stay, whatever the placement says now`() throws {
        let cluster = founders()
        let groups = try shards(of: cluster).map { [$0.primary] + $0.replicas }
        let state = try #require(cluster.state(0))
        let nodes = groups.flatMap(\.self)
        let other = [[nodes[1], nodes[2], nodes[4]], [nodes[0], nodes[3], nodes[5]]]
        #expect(state.firstShards(of: nodes, placedAs: other) == groups)
    }

    @Test func `a founder that replaces a lost primary gets its replicas`() throws {
        let cluster = founders()
        let groups = try shards(of: cluster).map { [$0.primary] + $0.replicas }
        var state = try #require(cluster.state(0))
        let id = NodeID(high: 9, middle: 9, low: 9)
        let address = NodeAddress(host: "127.0.0.1", respPort: 7_009, httpPort: 0, busPort: 17_009)
        let admission = NodeAdmission(id: id, address: address, slots: SlotSet(), nonce: 9)
        #expect(state.apply(.admitNode(admission), at: state.revision + 1_000) == .changed)
        let expected = [groups[0], [id] + groups[1].dropFirst()]
        #expect(state.firstShards(of: expected.flatMap(\.self), placedAs: groups) == expected)
    }
}
