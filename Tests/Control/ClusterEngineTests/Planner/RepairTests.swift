@testable import ClusterEngine
import EmberCluster
import Testing

/// The planner keeps the copies of each shard, in different failure domains (see
/// "Planner and impact" in ClusterEngine/DESIGN.md).
@Suite struct RepairTests {
    private static let spec = {
        var spec = ClusterSpec(shardCount: 3, replicasPerShard: 1)
        spec.primariesMode = .off
        spec.loadMode = .off
        return spec
    }()

    private func cluster(spares: String) -> PlannedCluster {
        PlannedCluster("ab bc ca", spares: spares, Self.spec)
    }

    @Test func `a converged cluster has an empty plan`() {
        #expect(cluster(spares: "ab").plan == ClusterPlan())
    }

    @Test func `a node that is back within the wait causes no copy`() {
        var cluster = cluster(spares: "b")
        cluster.kill(1)
        cluster.wait(seconds: 59)
        #expect(cluster.plan.steps.isEmpty && cluster.blockers.isEmpty && !cluster.plan.isConverged)
        cluster.revive(1)
        #expect(cluster.plan == ClusterPlan())
    }

    @Test func `a lost member is removed only when its successor is in sync`() {
        var cluster = cluster(spares: "ab")
        cluster.kill(1)
        cluster.wait(seconds: 60)
        #expect(cluster.plan.steps.map(\.isReady) == [true, false])
        cluster.step()
        cluster.step()
        #expect(cluster.history == ["add 7"])
        cluster.run()
        #expect(cluster.history == ["add 7", "remove 1"] && cluster.plan.isConverged)
        #expect(cluster.state.tombstones[PlannedCluster.id(1)]?.mayReturn == true)
    }

    @Test func `a shard that refuses writes waits five seconds, and its member the whole wait`() {
        var cluster = cluster(spares: "b")
        cluster.apply(.configure(SettingsChange(\.durability, .sync)))
        cluster.kill(1)
        cluster.wait(seconds: 5)
        cluster.run()
        #expect(cluster.history == ["add 6"])
        cluster.wait(seconds: 55)
        cluster.run()
        #expect(cluster.history == ["add 6", "remove 1"])
    }

    @Test func `without a spare the plan says where one is needed, and keeps the member`() {
        var cluster = cluster(spares: "")
        cluster.kill(1)
        cluster.wait(seconds: 60)
        #expect(cluster.plan.steps.isEmpty && cluster.blockers == [.needsNodes])
        #expect(
            cluster.plan.lastingBlockers[0].message.hasSuffix("needs one more node in zone b or c"))
    }

    @Test func `a surplus replica repairs another shard`() {
        var cluster = PlannedCluster("abc b ca", Self.spec)
        cluster.run()
        #expect(cluster.shape == "ab ac bc" && cluster.history == ["release 2", "add 2"])
    }

    @Test func `a spare without room for the keys is passed over`() {
        var cluster = PlannedCluster("a bc ca", spares: "bb", Self.spec)
        cluster.readings.memory[PlannedCluster.id(0)] = NodeMemory(byteCount: 900, limit: .init())
        var small = NodeMemory(byteCount: 0, limit: .init(byteCount: 800))
        cluster.readings.memory[PlannedCluster.id(5)] = small
        small.limit.byteCount = 0
        small.diskRoom = 800
        cluster.readings.memory[PlannedCluster.id(6)] = small
        #expect(cluster.plan.steps.isEmpty && cluster.blockers == [.noRoom])
        small.diskRoom = 900
        cluster.readings.memory[PlannedCluster.id(cluster.addSpare(in: "b"))] = small
        cluster.run()
        #expect(cluster.history == ["add 7"])
    }

    @Test func `repair stops while more than a third of the nodes are down`() {
        var cluster = cluster(spares: "ab")
        for node in [1, 3, 5] { cluster.kill(node) }
        cluster.wait(seconds: 60)
        cluster.run()
        #expect(cluster.history.isEmpty && cluster.blockers.contains(.tooManyDown))
        cluster.addSpare(in: "c")
        cluster.run()
        #expect(cluster.plan.isConverged)
    }

    @Test func `a pause stops all steps until it runs out`() {
        var cluster = PlannedCluster("a bc ca", spares: "b", Self.spec)
        let now = cluster.wallTime
        let end = cluster.wallTime + 10_000
        let pause = AutomationPause(
            .autopilot, reason: "test", createdBy: "", createdAt: now, expiresAt: end)
        cluster.apply(.automate(.pause(pause)))
        cluster.run()
        #expect(cluster.history.isEmpty && cluster.blockers == [.paused])
        cluster.wait(seconds: 10)
        cluster.run()
        #expect(cluster.plan.isConverged)
    }

    @Test func `nothing is emptied while slots have no owner`() {
        var cluster = cluster(spares: "")
        cluster.apply(.unassignSlots(.all, from: cluster.shard(of: 0).id))
        #expect(cluster.plan.steps.isEmpty && cluster.blockers == [.slotsUnassigned])
    }

    @Test func `a shard without a primary is left to the operator`() {
        var cluster = cluster(spares: "abc")
        for node in [1, 0] { cluster.kill(node) }
        cluster.wait(seconds: 60)
        #expect(cluster.plan.steps.isEmpty && cluster.blockers == [.noPrimary])
    }

    @Test func `a leaving primary hands over, and becomes a spare that gets nothing`() {
        var cluster = cluster(spares: "a")
        cluster.describe(0) { $0.isLeaving = true }
        cluster.run()
        #expect(
            cluster.history == ["hand over 1", "add 6", "release 0"] && cluster.plan.isConverged)
        cluster.kill(3)
        cluster.wait(seconds: 60)
        #expect(cluster.blockers == [.needsNodes])
    }

    @Test func `copies are made where the failure domains are too few`() {
        var cluster = PlannedCluster("a a a", spares: "aaa", Self.spec)
        cluster.run()
        #expect(cluster.shape == "aa aa aa" && Set(cluster.blockers) == [.tooFewDomains])
        #expect(cluster.plan.isConverged)
        cluster.spec.failureDomain = .host
        #expect(cluster.plan == ClusterPlan())
    }

    @Test func `the last shard still has a spare in another zone`() {
        var cluster = PlannedCluster("a b c", spares: "abc", Self.spec)
        cluster.run()
        #expect(cluster.shape == "ab ac bc" && cluster.taken.count == 3)
    }

    @Test(arguments: ["aa bb ca", "aa bc bc"], ["a", "b"])
    func `one spare is enough to separate all members`(shards: String, spare: String) {
        var cluster = PlannedCluster(shards, spares: spare, Self.spec)
        cluster.run()
        #expect(cluster.plan.isConverged, "\(cluster.shape) after \(cluster.history)")
    }

    @Test func `copies have a budget`() {
        var spec = Self.spec
        spec.shardCount = 6
        var cluster = PlannedCluster("a a a a a a", spares: "bbbbbb", spec)
        for _ in 0..<6 { cluster.step() }
        #expect(cluster.taken.count == 4)
        // Copies that never end must not stop the others.
        cluster.wait(seconds: 601)
        #expect(cluster.blockers.count { $0 == .stepFailed } == 4)
        for _ in 0..<6 { cluster.step() }
        #expect(cluster.taken.count == 6)
    }

    @Test func `a primary that has come back as another process is no copy`() {
        var cluster = PlannedCluster("ab", ClusterSpec(shardCount: 1, replicasPerShard: 0))
        let process = NodeProcess(id: PlannedCluster.id(0), boot: 1, place: .unknown)
        cluster.apply(.admitProcess(process, after: .none))
        cluster.revive(0, boot: 1)
        #expect(cluster.plan.steps.map(\.isReady) == [true])
        cluster.revive(0, boot: 2)
        #expect(cluster.plan.steps.map(\.isReady) == [false])
    }

    @Test func `a spare that has not said what room it has gets no keys`() {
        var cluster = PlannedCluster("a bc ca", spares: "b", Self.spec)
        cluster.readings.memory[PlannedCluster.id(0)] = NodeMemory(byteCount: 900, limit: .init())
        #expect(cluster.plan.steps.map(\.isReady) == [false])
    }

    @Test func `a leaving primary whose handover was cancelled has a blocker`() {
        var cluster = cluster(spares: "a")
        cluster.describe(0) { $0.isLeaving = true }
        cluster.step()
        cluster.finish(as: .cancelled)
        cluster.run()
        #expect(cluster.blockers == [.paused])
    }

    @Test func `advised steps are taken while an operator applies the plan`() {
        var cluster = PlannedCluster("a bc ca", spares: "b", Self.spec)
        cluster.spec.shapeMode = .advise
        cluster.run()
        #expect(cluster.history.isEmpty && cluster.plan.steps.count == 1)
        cluster.start(.plan(PlanRequest(specRevision: cluster.state.automation.specRevision)))
        cluster.run()
        #expect(cluster.plan.isConverged)
    }
}
