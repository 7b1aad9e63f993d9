@testable import ClusterEngine
import EmberCluster
import Testing

/// No step depends on a link that is cut (see "A second route" in ClusterEngine/DESIGN.md).
@Suite struct CutLinkPlanTests {
    private func cluster(_ shards: String, spares: String = "", replicas: Int = 1) -> PlannedCluster
    {
        var spec = ClusterSpec(replicasPerShard: replicas)
        spec.loadMode = .off
        return PlannedCluster(shards, spares: spares, spec)
    }

    /// The plan waits for the links, and takes this step first when they work again.
    private func expectBlocked(_ cluster: inout PlannedCluster, before step: String) {
        cluster.run()
        #expect(cluster.history == [] && cluster.blockers.contains(.linkCut))
        cluster.state.cutLinks = OrderedTable()
        cluster.run()
        #expect(cluster.history.first == step)
    }

    @Test(arguments: [0, 2, 3])
    func `a replica that is cut off from its shard or the leader gets no shard`(peer: Int) {
        var cluster = cluster("abc", spares: "a", replicas: 2)
        cluster.voters = [3]
        cluster.spec.preferredZones = ["b"]
        cluster.cut(1, from: peer)
        expectBlocked(&cluster, before: "hand over 1")
    }

    @Test func `a cut link to an unrelated node prevents no handover`() {
        var cluster = cluster("ab", spares: "c")
        cluster.spec.preferredZones = ["b"]
        cluster.cut(1, from: 2)
        cluster.run()
        #expect(cluster.history == ["hand over 1"])
    }

    @Test func `an impaired primary waits for a successor that the leader reaches`() {
        var cluster = cluster("ab", spares: "c")
        cluster.voters = [2]
        cluster.impair(0, .diskSlow)
        cluster.cut(1, from: 2)
        expectBlocked(&cluster, before: "hand over 1")
    }

    @Test(arguments: [(2, true), (0, false)])
    func `a primary that takes no writes needs only its own link to the successor`(
        peer: Int, handsOver: Bool
    ) {
        var cluster = cluster("ab", spares: "c")
        cluster.voters = [2]
        cluster.impair(0, .diskFull)
        cluster.cut(1, from: peer)
        let shard = cluster.shard(of: 0)
        let outage = Outage(of: shard.id, primarySince: shard.primarySince, .diskFull, noticedAt: 0)
        cluster.apply(.automate(.report([outage])))
        cluster.run()
        #expect(cluster.history.contains("hand over 1") == handsOver)
    }

    @Test(arguments: ["a", "aa"])
    func `a spare does not join a primary that it cannot reach`(shard: String) {
        var cluster = cluster(shard, spares: "b")
        cluster.cut(0, from: shard.count)
        expectBlocked(&cluster, before: "add \(shard.count)")
    }

    @Test func `a spare in the same zone is better than one that is cut off`() {
        var cluster = cluster("a", spares: "ba")
        cluster.cut(0, from: 1)
        cluster.run()
        #expect(cluster.history == ["add 2"])
    }

    @Test func `two spares that are cut off from each other form no shard`() {
        var cluster = cluster("ab", spares: "ab")
        cluster.spec.shardCount = 2
        cluster.cut(2, from: 3)
        cluster.run()
        #expect(cluster.history == [] && cluster.blockers == [.linkCut])
    }

    @Test func `no slots move over a cut link`() {
        var cluster = cluster("ab ba")
        cluster.spec.shardCount = 1
        cluster.cut(0, from: 2)
        expectBlocked(&cluster, before: "move")
    }

    @Test func `a maintenance chooses a successor that the leader reaches, or waits`() {
        var cluster = cluster("abc", spares: "a", replicas: 2)
        cluster.voters = [3]
        let request = MaintenanceRequest(.nodes([PlannedCluster.id(0)]))
        var handover = FailoverRequest(
            shard: cluster.shard(of: 0).id, successor: PlannedCluster.id(2), mode: .graceful)
        handover.expectedPrimary = PlannedCluster.id(0)
        cluster.cut(1, from: 3)
        #expect(MaintenancePlan(for: request, in: cluster.view).steps == [.handOver(handover)])
        cluster.cut(2, from: 3)
        let plan = MaintenancePlan(for: request, in: cluster.view)
        #expect(plan.steps.isEmpty)
        #expect(plan.blockers.contains { "\($0.error)".contains("link between") })
    }

    private func blockers(toStopping node: Int, in cluster: PlannedCluster) -> [String] {
        let request = MaintenanceRequest(.nodes([PlannedCluster.id(node)]))
        return MaintenancePlan(for: request, in: cluster.view).blockers.map { "\($0.error)" }
    }

    @Test func `the only relay of a primary must not stop`() {
        var cluster = cluster("ab", spares: "ca")
        cluster.voters = [3]
        cluster.cut(0, from: 3)
        #expect(blockers(toStopping: 2, in: cluster) == [])
        cluster.cut(1, from: 3)
        #expect(blockers(toStopping: 2, in: cluster).contains { $0.contains("be cut off") })
    }

    @Test func `a maintenance does not count on a spare that is cut off`() {
        var cluster = cluster("a bc", spares: "b")
        cluster.voters = [1]
        cluster.cut(0, from: 3)
        #expect(blockers(toStopping: 0, in: cluster).contains { $0.contains("link between") })
    }

    @Test func `the voter that bridges a cut is needed for the quorum`() {
        var cluster = cluster("ab", spares: "c")
        cluster.voters = [0, 1, 2]
        #expect(Impact(in: cluster.view).failureTolerance == 1)
        cluster.cut(0, from: 2)
        #expect(Impact(in: cluster.view).failureTolerance == 0)
        #expect(Impact(stopping: [PlannedCluster.id(2)], in: cluster.view).hasQuorum)
        let blockers = blockers(toStopping: 1, in: cluster)
        #expect(blockers.contains { $0.contains("voters") && $0.contains("link between") })
    }

    @Test func `a cut link decides only between otherwise equal successors`() {
        var cluster = cluster("abcd", replicas: 3)
        cluster.cut(1, from: 2)
        let shard = cluster.shard(of: 0)
        #expect(cluster.state.rankedSuccessors(in: shard) == [3, 1, 2].map(PlannedCluster.id))
        cluster.describe(2) { $0.promotion = .prefer }
        #expect(cluster.state.rankedSuccessors(in: shard) == [2, 3, 1].map(PlannedCluster.id))
    }
}
