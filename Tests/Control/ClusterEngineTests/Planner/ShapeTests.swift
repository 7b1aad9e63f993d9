@testable import ClusterEngine
import EmberCluster
import Testing

/// The planner reaches the number of shards, and spreads their primaries (see "Planner and impact"
/// in ClusterEngine/DESIGN.md).
@Suite struct ShapeTests {
    private func spec(_ shardCount: Int?, _ replicaCount: Int) -> ClusterSpec {
        var spec = ClusterSpec(shardCount: shardCount, replicasPerShard: replicaCount)
        spec.loadMode = .off
        return spec
    }

    @Test func `three shards of two become five of three, and go back`() {
        var cluster = PlannedCluster("ab bc ca", spares: "aaabbbccc", spec(5, 2))
        cluster.run()
        #expect(cluster.shape == "abc abc abc abc abc" && cluster.plan == ClusterPlan())
        #expect(cluster.history.count { $0 == "move" } == 1)
        #expect(Set(cluster.primaryZones).count == 3)
        cluster.spec = spec(3, 1)
        cluster.run()
        #expect(cluster.servingShards.count == 3 && cluster.plan == ClusterPlan())
        #expect(cluster.state.nodes.count { cluster.state.isSpare($0.id) } == 9)
    }

    @Test func `a new shard gets slots when its replicas are in sync`() {
        var cluster = PlannedCluster("ab ba", spares: "ab", spec(3, 1))
        for _ in 0..<3 { cluster.step() }
        #expect(cluster.history == ["add 4"])
        cluster.finish()
        cluster.step()
        #expect(cluster.history == ["add 4", "move"] && !cluster.plan.isConverged)
    }

    @Test func `the nodes of emptied shards become the replicas of the others`() {
        var cluster = PlannedCluster("ab bc ca ab bc ca", spec(4, 2))
        #expect(cluster.blockers.allSatisfy { $0 == .tooFewDomains })
        cluster.run()
        #expect(cluster.servingShards.map(\.replicas.count) == [2, 2, 2, 2])
    }

    @Test func `the cluster grows as far as its spares go, and says how many it lacks`() {
        var cluster = PlannedCluster("ab ba", spares: "aba", spec(5, 1))
        cluster.run()
        #expect(cluster.shape == "ab ab ab")
        #expect(cluster.plan.lastingBlockers.map(\.message) == ["the cluster needs 3 more nodes"])
    }

    @Test func `scaling in empties the leaving nodes, wherever they are`() {
        var cluster = PlannedCluster("ab ba ab ba", spec(2, 1))
        for node in [0, 2, 4, 6] { cluster.describe(node) { $0.isLeaving = true } }
        cluster.run()
        #expect([0, 2, 4, 6].allSatisfy { cluster.state.isSpare(PlannedCluster.id($0)) })
        #expect(cluster.servingShards.map(\.replicas.count) == [1, 1])
    }

    @Test func `no shard is emptied into shards that lack the memory`() {
        var cluster = PlannedCluster("ab ba", spec(1, 1))
        var bytes = SlotWeights()
        for slot in SlotSet.all.slots { bytes[slot] = 1 }
        cluster.readings.slotBytes = bytes
        for node in cluster.state.nodes {
            cluster.readings.memory[node.id] = NodeMemory(
                byteCount: 8_192, limit: .init(byteCount: 17_000))
        }
        #expect(cluster.plan.steps.isEmpty && cluster.blockers == [.noRoom])
    }

    @Test func `no shard is emptied into a shard whose replica lacks the disk space`() {
        var cluster = PlannedCluster("ab ba", spec(1, 1))
        var bytes = SlotWeights()
        for slot in SlotSet.all.slots { bytes[slot] = 1 }
        cluster.readings.slotBytes = bytes
        for node in cluster.state.nodes {
            var memory = NodeMemory(byteCount: 8_192, limit: .init())
            memory.diskRoom = cluster.state.role(of: node.id) == .replica ? 100 : 100_000
            cluster.readings.memory[node.id] = memory
        }
        #expect(cluster.plan.steps.isEmpty && cluster.blockers == [.noRoom])
    }

    @Test func `without a number of shards, one that an operator prepares is left alone`() {
        var cluster = PlannedCluster("ab ba", spares: "ab", spec(nil, 1))
        cluster.apply(.replicate(PlannedCluster.id(5), cluster.shard(of: 4).id, expecting: nil))
        #expect(cluster.plan == ClusterPlan())
    }

    @Test func `a primary that is handing over can become a part of a new shard`() {
        var cluster = PlannedCluster("aab aab", spec(3, 1))
        for (primary, successor) in [(0, 1), (3, 4)] {
            let shard = cluster.shard(of: primary).id
            let heir = PlannedCluster.id(successor)
            cluster.start(
                .failover(FailoverRequest(shard: shard, successor: heir, mode: .graceful)))
        }
        #expect(cluster.plan.steps.count >= 4 && !cluster.plan.steps.contains(where: \.isReady))
        cluster.run()
        #expect(cluster.servingShards.count == 3)
    }

    @Test func `a migration that waits for its operator is a blocker`() {
        var cluster = PlannedCluster("ab ba", spares: "ab", spec(3, 1))
        let source = cluster.shard(of: 0).id
        let target = cluster.shard(of: 2).id
        var moves = MigrationPlan([
            SlotMove(cluster.state.slots.slots(of: source), from: source, to: target)
        ])
        moves.options.isPaused = true
        cluster.start(.migration(moves))
        #expect(cluster.blockers.contains(.paused))
    }

    // MARK: Primaries

    @Test func `primaries are spread by a chain of handovers, if no single one helps`() {
        var cluster = PlannedCluster("ab ab ab bc bc ca", spec(6, 1))
        cluster.run()
        #expect(cluster.primaryZones == "aabbcc" && cluster.taken.count == 2)
    }

    @Test func `primaries go to the preferred zones, and are spread over those`() {
        var spec = spec(4, 2)
        spec.preferredZones = ["b", "c"]
        var cluster = PlannedCluster("abc abc abc bca", spec)
        cluster.run()
        #expect(cluster.primaryZones == "bbcc" && cluster.plan == ClusterPlan())
    }

    @Test(arguments: [[], ["b"]])
    func `the plan of a shrink shows the handovers that follow it`(zones: [String]) {
        var cluster = PlannedCluster("ab ba ab", spec(2, 1))
        cluster.spec.preferredZones = zones
        for node in [2, 3] { cluster.describe(node) { $0.isLeaving = true } }
        let planned = cluster.plan.steps.filter { $0.goal == .primaries }
        #expect(!planned.isEmpty && !planned.contains { $0.isReady })
        cluster.run()
        #expect(cluster.taken.filter { $0.goal == .primaries }.map(\.job) == planned.map(\.job))
    }

    @Test func `primaries are spread over the hosts of a zone`() {
        var spec = spec(2, 1)
        spec.failureDomain = .host
        var cluster = PlannedCluster("aa aa", spec)
        for node in 0..<4 { cluster.describe(node) { $0.host = "host\(node % 2)" } }
        cluster.run()
        #expect(cluster.history == ["hand over 3"])
    }

    @Test func `a primary that an operator has chosen stays for an hour`() {
        var cluster = PlannedCluster("ab bc", spec(2, 1))
        cluster.describe(3) { $0.promotion = .mustNot }
        let request = FailoverRequest(
            shard: cluster.shard(of: 0).id, successor: PlannedCluster.id(1), mode: .graceful)
        cluster.start(.failover(request))
        cluster.run()
        #expect(cluster.primaryZones == "bb" && cluster.plan.isConverged)
        #expect(OperatorHold.all(in: cluster.view).map(\.subject) == [.primary(request.shard)])
        cluster.wait(seconds: 3_600)
        #expect(OperatorHold.all(in: cluster.view) == [])
        cluster.run()
        #expect(cluster.primaryZones == "ab")
    }

    @Test func `no other shard evens out an operator's failover for five minutes`() {
        var cluster = PlannedCluster("ab bc ca", spec(3, 1))
        cluster.promote(1)
        #expect(cluster.plan.steps.isEmpty)
        cluster.finish()
        cluster.wait(seconds: 299)
        #expect(cluster.plan.steps.isEmpty && cluster.plan.isConverged)
        cluster.wait(seconds: 1)
        cluster.run()
        #expect(cluster.primaryZones == "abc" && cluster.taken.count == 2)
    }

    @Test func `a step that fails is a blocker, for twice as long each time`() {
        var cluster = PlannedCluster("ab ac", spec(2, 1))
        for delay in [60, 120] {
            cluster.step()
            cluster.finish(as: .failed(.overloaded))
            cluster.wait(seconds: delay - 1)
            #expect(cluster.blockers == [.stepFailed])
            cluster.wait(seconds: 1)
        }
        cluster.run()
        #expect(cluster.taken.count == 3 && cluster.plan.isConverged)
    }

    // MARK: Any cluster

    @Test(arguments: 0..<4 as Range<UInt64>)
    func `any cluster comes to rest in its spec, or with a true blocker`(seed: UInt64) {
        var random = SplitMix64(seed: seed)
        for _ in 0..<15 { Self.checkRandomCluster(&random) }
    }

    static func checkRandomCluster(_ random: inout SplitMix64) {
        func draw(_ range: ClosedRange<Int>) -> Int { Int.random(in: range, using: &random) }
        let zones = Array("abcd".prefix(draw(1...4)))
        func word(_ count: Int) -> String {
            String((0..<count).map { _ in zones[draw(0...zones.count - 1)] })
        }
        var spec = ClusterSpec(shardCount: draw(1...5), replicasPerShard: draw(0...2))
        spec.loadMode = .off
        spec.preferredZones = draw(0...3) == 0 ? ["a"] : []
        let shards = (0..<draw(1...5)).map { _ in word(draw(1...3)) }.joined(separator: " ")
        let spares = word(draw(0...7))
        var cluster = PlannedCluster(shards, spares: spares, spec)
        let leaving = draw(0...20)
        let dead = draw(0...20)
        let count = cluster.state.nodes.count
        if leaving < count { cluster.describe(leaving) { $0.isLeaving = true } }
        for _ in 0..<draw(0...3) { cluster.step() }
        cluster.finish()
        if dead < count { cluster.kill(dead) }
        cluster.wait(seconds: 60)
        cluster.run()

        let plan = cluster.plan
        let name: Comment = """
            \(shards) + \(spares), \(leaving) leaves, \(dead) dies, to \(spec): \
            \(cluster.shape) after \(cluster.history), \(plan)
            """
        #expect(plan.isConverged ? plan.steps.isEmpty : !plan.lastingBlockers.isEmpty, name)
        guard Set(cluster.blockers).isDisjoint(with: [.noPrimary, .tooManyDown]) else { return }
        let usableCount = count - Set([leaving, dead]).count { $0 < count }
        let hasEnough = usableCount >= (spec.shardCount ?? 0) * (spec.replicasPerShard + 1)
        #expect(cluster.blockers.contains(.needsNodes) != hasEnough, name)
        guard hasEnough else { return }
        let counts = cluster.servingShards.map(\.replicas.count)
        #expect(
            counts == Array(repeating: spec.replicasPerShard, count: spec.shardCount ?? 0), name)
    }
}
