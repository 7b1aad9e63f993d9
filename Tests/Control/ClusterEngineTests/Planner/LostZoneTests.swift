@testable import ClusterEngine
import EmberCluster
import Testing

/// The planner while a zone is lost, and afterwards (see "A lost zone is one event" in
/// ClusterEngine/DESIGN.md).
@Suite struct LostZoneTests {
    /// Zone c has the nodes 3, 4 and 8, which are more than a third. The spares are 6, 7 and 8.
    private var cluster: PlannedCluster
    private let zone = [3, 4, 8]

    init() {
        var spec = ClusterSpec(replicasPerShard: 1)
        spec.loadMode = .off
        cluster = PlannedCluster("ab bc ca", spares: "abc", spec)
    }

    private var phases: [ZoneOutage.Phase] { cluster.view.zoneOutages().map(\.phase) }

    private var spares: [UInt64] {
        cluster.state.nodes.map(\.id).filter(cluster.state.isSpare).map(\.middle)
    }

    private mutating func pass(seconds: Int) {
        cluster.wait(seconds: seconds)
        cluster.run()
    }

    private mutating func loseZone() {
        for node in zone { cluster.kill(node) }
        pass(seconds: 60)
    }

    @Test func `spares restore the copies of a zone with more than a third of the nodes`() {
        var cluster = PlannedCluster("ab bc ca", spares: "ac", cluster.spec)
        for node in [3, 4, 7] { cluster.kill(node) }
        cluster.wait(seconds: 59)
        #expect(cluster.plan.steps.isEmpty)
        cluster.wait(seconds: 1)
        cluster.run()
        #expect(cluster.history == ["add 6"] && cluster.state.nodes.count == 8)
        // The other shard that lacks a copy has its primary in the zone of the spare.
        #expect(cluster.shard(of: 6).primary == PlannedCluster.id(2))
        #expect(Set(cluster.blockers) == [.zoneDown, .needsNodes])
    }

    @Test mutating func `no member of the zone is removed, however long it stays away`() {
        loseZone()
        pass(seconds: 86_400)
        #expect(cluster.history.sorted() == ["add 6", "add 7"] && cluster.blockers == [.zoneDown])
        #expect(cluster.servingShards.map(cluster.copyCount).allSatisfy { $0 >= 2 })
    }

    @Test mutating func `the spares and the primaries go back when the zone has returned`() {
        loseZone()
        for node in zone { cluster.revive(node) }
        pass(seconds: 59)
        #expect(phases == [.returning] && spares == [8] && cluster.blockers.isEmpty)
        pass(seconds: 1)
        #expect(phases == [.over] && spares == [6, 7, 8] && cluster.shape == "ab ac bc")
        pass(seconds: 240)
        #expect(cluster.primaryZones == "abc" && cluster.plan == ClusterPlan())
        pass(seconds: 3_600)
        #expect(phases.isEmpty)
    }

    @Test mutating func `a preferred zone gets its primaries back`() {
        var spec = cluster.spec
        spec.preferredZones = ["c"]
        cluster = PlannedCluster("ca cb", spares: "ab", spec)
        for node in [0, 2] { cluster.kill(node) }
        pass(seconds: 60)
        for node in [0, 2] { cluster.revive(node) }
        pass(seconds: 300)
        #expect(cluster.primaryZones == "cc" && spares == [4, 5] && cluster.plan.isConverged)
    }

    @Test mutating func `a zone may come back in parts, and a node that stays away is removed`() {
        loseZone()
        cluster.revive(8)
        pass(seconds: 50)
        cluster.revive(3)
        pass(seconds: 59)
        #expect(cluster.state.nodes.count == 9)
        pass(seconds: 1)
        #expect(cluster.state.nodes.count == 8 && cluster.history.contains("remove 4"))
        #expect(cluster.shard(of: 3).replicas == [PlannedCluster.id(3)])
    }

    @Test mutating func `a zone that flaps causes no further copy, and keeps its members`() {
        loseZone()
        for _ in 0..<3 {
            for node in zone { cluster.revive(node) }
            pass(seconds: 20)
            for node in zone { cluster.kill(node) }
            pass(seconds: 20)
        }
        #expect(cluster.taken.count == 2)
        for node in zone { cluster.revive(node) }
        pass(seconds: 60)
        #expect(spares == [6, 7, 8] && cluster.shape == "ab ac bc")
    }

    @Test(arguments: [true, false])
    mutating func `a member that returns impaired gets a repair wait to recover`(recovers: Bool) {
        loseZone()
        for node in zone { cluster.revive(node) }
        pass(seconds: 2)
        cluster.impair(3, .outOfSync)
        pass(seconds: 30)
        #expect(cluster.taken.count == 2)
        if recovers { cluster.impair(3, nil) }
        pass(seconds: 60)
        #expect(spares == (recovers ? [6, 7, 8] : [3, 7, 8]))
    }

    @Test mutating func `one more dead node is replaced too, but is not removed`() {
        cluster.addSpare(in: "b")
        for node in zone + [1] { cluster.kill(node) }
        pass(seconds: 60)
        #expect(cluster.history.sorted() == ["add 6", "add 7", "add 9"])
    }

    @Test mutating func `no step is taken if a third of the other nodes is down too`() {
        for node in zone + [1, 6, 0] { cluster.kill(node) }
        pass(seconds: 60)
        let blocker = cluster.plan.blockers.first { $0.code == .tooManyDown }
        #expect(blocker?.message.hasPrefix("besides those of zone c, 3 of 6 nodes") == true)
        #expect(cluster.history.isEmpty)
    }

    @Test mutating func `an operator gives a zone up by marking its nodes as leaving`() {
        loseZone()
        for node in zone { cluster.describe(node) { $0.isLeaving = true } }
        cluster.run()
        #expect(phases.isEmpty && cluster.state.nodes.count == 6 && cluster.plan.isConverged)
    }

    @Test mutating func `nodes that fail one after the other are no outage of their zone`() {
        for node in zone {
            cluster.kill(node)
            cluster.wait(seconds: 10)
            cluster.revive(node)
            cluster.wait(seconds: 1)
        }
        #expect(phases.isEmpty)
    }

    @Test(arguments: [(1, 1, false), (2, 2, true), (3, 2, false), (6, 4, false), (6, 5, true)])
    func `a zone is lost with more than two thirds of its nodes`(
        size: Int, downCount: Int, isLost: Bool
    ) {
        let spares = String(repeating: "c", count: size)
        var cluster = PlannedCluster("ab", spares: spares, cluster.spec)
        for node in 0..<downCount { cluster.kill(2 + node) }
        #expect(cluster.view.zoneOutages().map(\.zone) == (isLost ? ["c"] : []))
        let isOnlyNode = size == 1 && downCount == 1
        #expect(cluster.view.downZones == (isLost || isOnlyNode ? ["c"] : []))
    }

    @Test mutating func `one entry counts the members that were up before each failure`() {
        let ids = zone.map(PlannedCluster.id)
        cluster.apply(.automate(.noteFailures(Array(ids[..<2]), stopped: [ids[2]], at: 1)))
        #expect(cluster.state.failures.map(\.memberCount) == [9, 8, 7])
    }
}
