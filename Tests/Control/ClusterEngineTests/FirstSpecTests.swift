import EmberCluster
import Testing

@testable import ClusterEngine

/// A bootstrap and the founders write the first spec, once (see "Planner and impact" in
/// ClusterEngine/DESIGN.md).
@Suite struct FirstSpecTests {
    private static func target(_ index: Int) -> JoinTarget {
        JoinTarget(
            host: "127.0.0.1", respPort: UInt16(7_001 + index), busPort: UInt16(17_001 + index))
    }

    /// Runs until the slots have owners.
    ///
    /// - Returns: The spec of the first state that has them.
    private func specWithSlots(in cluster: VirtualCluster) -> ClusterSpec? {
        let isFormed = cluster.run(for: .seconds(30)) { cluster.state(0)?.slots.isComplete == true }
        #expect(isFormed, "\(cluster.trace)")
        return cluster.state(0)?.automation.spec
    }

    private func bootstrap(_ cluster: VirtualCluster, replicas: Int = 0) -> JobID {
        let manifest = BootstrapManifest(
            nodes: cluster.nodes.indices.map(Self.target), replicasPerShard: replicas,
            writesSpec: true)
        let job = Job(
            id: JobID(high: 2, low: 2), kind: .bootstrap(manifest), createdAt: 0, createdBy: "test")
        _ = cluster.answer(0, .propose(.createJob(job)))
        return job.id
    }

    private func blank(_ count: Int) -> VirtualCluster {
        let cluster = VirtualCluster(nodes: count, seed: 1, settings: .brisk)
        cluster.run(for: .milliseconds(200))
        return cluster
    }

    private func founders(writesSpec: Bool = true) -> VirtualCluster {
        var settings = EngineSettings.brisk
        settings.forming.founders = (0..<4).map(Self.target)
        settings.forming.replicasPerShard = 1
        settings.forming.graceTime = .milliseconds(500)
        settings.forming.writesSpec = writesSpec
        return VirtualCluster(nodes: 4, seed: 1, settings: settings)
    }

    @Test(arguments: [0, 1])
    func `a bootstrap gives no slots before the spec`(replicas: Int) throws {
        let cluster = blank(4)
        _ = bootstrap(cluster, replicas: replicas)
        let spec = try #require(specWithSlots(in: cluster))
        #expect(spec == ClusterSpec(replicasPerShard: replicas))
        #expect([spec.shapeMode, spec.primariesMode, spec.loadMode] == [.auto, .auto, .advise])
    }

    @Test(arguments: [ClusterSpec(shardCount: 2, replicasPerShard: 1), nil])
    func `a bootstrap leaves a spec that an operator has set or removed`(spec: ClusterSpec?) {
        let cluster = blank(2)
        for spec in [ClusterSpec(replicasPerShard: 2), spec] {
            _ = cluster.answer(0, .propose(.automate(.specify(spec))))
        }
        _ = bootstrap(cluster)
        #expect(specWithSlots(in: cluster) == spec)
    }

    @Test func `the first spec does not replace one that overtakes it`() throws {
        var state = try #require(blank(1).state(0))
        let first = try #require(state.firstSpec(replicasPerShard: 0))
        let own = ClusterSpec(replicasPerShard: 2)
        _ = state.apply(.automate(.specify(own)), at: 1_000)
        _ = state.apply(first, at: 1_001)
        #expect(state.automation.spec == own)
    }

    @Test func `a bootstrap of a cluster that has its slots writes no spec`() throws {
        let cluster = blank(1)
        let shard = try #require(cluster.state(0)?.shards.first).id
        let all = SlotSet(BootstrapManifest.evenSplit(over: 1))
        _ = cluster.answer(0, .propose(.assignSlots([SlotAssignment(shard: shard, slots: all)])))
        let job = bootstrap(cluster)
        #expect(cluster.run(for: .seconds(5)) { cluster.state(0)?.jobs[job]?.status == .succeeded })
        #expect(cluster.state(0)?.automation.hasHadSpec == false)
    }

    @Test func `founders write a spec, which stays away when it is removed`() {
        let cluster = founders()
        #expect(specWithSlots(in: cluster) == ClusterSpec(replicasPerShard: 1))
        _ = cluster.answer(0, .propose(.automate(.specify(nil))))
        for node in 0..<4 { cluster.kill(node) }
        for node in 0..<4 { cluster.start(node) }
        cluster.run(for: .seconds(5))
        #expect(cluster.leaders.count == 1)
        #expect(specWithSlots(in: cluster) == nil)
    }

    @Test func `founders form without a spec if told so`() {
        #expect(specWithSlots(in: founders(writesSpec: false)) == nil)
    }

    @Test func `a node that comes after the founders is a spare`() throws {
        let cluster = founders()
        _ = specWithSlots(in: cluster)
        let replica = try #require(cluster.state(0)?.shards.first?.replicas.first)
        _ = cluster.answer(0, .propose(.removeNode(replica)))
        let id = cluster.id(cluster.addNode())
        let hasJoined = cluster.run(for: .seconds(30)) {
            cluster.state(0).map { $0.nodes[id] != nil && $0.formation.newcomers.isEmpty } == true
        }
        #expect(hasJoined && cluster.state(0)?.isSpare(id) == true, "\(cluster.trace)")
    }

    @Test(arguments: [false, true])
    func `a wiped node goes back to its shard unless that is repaired`(isRepaired: Bool) throws {
        var cluster = PlannedCluster("ab ba", spares: "b", ClusterSpec(replicasPerShard: 1))
        let former = PlannedCluster.id(1)
        let shard = cluster.shard(of: 1).id
        let address = try #require(cluster.state.nodes[former]).address
        cluster.kill(1)
        if isRepaired { cluster.apply(.replicate(PlannedCluster.id(4), shard, expecting: nil)) }
        let id = PlannedCluster.id(9)
        let newcomer = Newcomer(
            id: id, address: address, replicasPerShard: 1, predecessors: [former])
        cluster.apply(.formation(.enroll(newcomer)))
        cluster.apply(
            .admitNode(NodeAdmission(id: id, address: address, slots: SlotSet(), nonce: 9)))
        cluster.apply(.arriveNode(id, nonce: 9))
        let alive = Set(cluster.state.nodes.map(\.id)).subtracting([former])
        let rejoining = ClusterCommand.replicate(id, shard, expecting: cluster.shard(of: 1).epoch)
        #expect(
            NewcomerPlan(state: cluster.state, alive: alive).commands
                == [isRepaired ? .formation(.finish(id)) : rejoining])
    }

    @Test func `the planner has no step for the shards of a bootstrap`() {
        var random = SplitMix64(seed: 26)
        for _ in 0..<60 {
            let replicas = Int.random(in: 1...2, using: &random)
            let nodes = (0..<Int.random(in: 2...8, using: &random) * (replicas + 1))
            let zones = nodes.map { _ in
                ["a", "b", "c", "d"][Int.random(in: 0...3, using: &random)]
            }
            let hosts = zones.map { "\($0)\(Int.random(in: 0...2, using: &random))" }
            let shards = BootstrapManifest(
                nodes: nodes.map(Self.target), replicasPerShard: replicas
            )
            .placement(zones: zones, hosts: hosts)
            let words = shards.map { shard in shard.map { zones[$0] }.joined() }
            var cluster = PlannedCluster(
                words.joined(separator: " "), ClusterSpec(replicasPerShard: replicas))
            for (number, node) in shards.joined().enumerated() {
                cluster.describe(number) { $0.host = hosts[node] }
            }
            #expect(cluster.plan.steps.isEmpty, "\(hosts): \(shards)")
        }
    }
}
