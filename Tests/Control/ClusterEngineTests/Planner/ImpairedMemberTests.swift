@testable import ClusterEngine
import EmberCluster
import Testing

/// The planner acts on nodes that are sick or keep failing, and knows when to stop (see
/// "Impaired members" in ClusterEngine/DESIGN.md).
@Suite struct ImpairedMemberTests {
    private func cluster(_ shards: String, spares: String = "", replicas: Int = 1) -> PlannedCluster
    {
        var spec = ClusterSpec(replicasPerShard: replicas)
        spec.loadMode = .off
        return PlannedCluster(shards, spares: spares, spec)
    }

    // MARK: Failures

    @Test(arguments: [[], ["a"]])
    func `a node that has failed gets no shard back, for twice as long each time`(zones: [String]) {
        var cluster = cluster("ab ba", spares: "cc")
        cluster.describe(2) { $0.promotion = .prefer }
        cluster.spec.preferredZones = zones
        for (count, minutes) in [5, 10, 20, 40, 60].enumerated() {
            cluster.kill(0)
            cluster.revive(0)
            cluster.wait(seconds: minutes * 60 - 1)
            cluster.run()
            #expect(cluster.taken.count == count && cluster.plan.isConverged)
            cluster.wait(seconds: 1)
            cluster.run()
            #expect(cluster.history == Array(repeating: "hand over 0", count: count + 1))
        }
    }

    @Test func `the failure of one primary causes no handover in other shards`() {
        var cluster = cluster("ab bc ca")
        cluster.kill(0)
        cluster.revive(0)
        for seconds in [10, 290] {
            cluster.wait(seconds: seconds)
            cluster.run()
        }
        #expect(cluster.history == ["hand over 0"])
    }

    @Test(arguments: [-7_200_000, 7_200_000] as [Int64], [false, true])
    func `a leader with a wrong clock keeps holds and probations`(skew: Int64, isHold: Bool) {
        var cluster = cluster("ab")
        cluster.spec.preferredZones = ["a"]
        if isHold {
            let request = FailoverRequest(
                shard: cluster.shard(of: 0).id, successor: PlannedCluster.id(1), mode: .graceful)
            cluster.start(.failover(request))
            cluster.finish()
        } else {
            cluster.kill(0)
            cluster.revive(0)
        }
        let leader = cluster.view.selfID
        cluster.state.clockSkews[leader] = ClockSkew(of: leader, milliseconds: skew)
        for (seconds, stepCount) in [(60, 0), (3_540, 1)] {
            cluster.wait(seconds: seconds)
            var view = cluster.view
            view.wallMilliseconds += skew
            #expect(
                ClusterPlan(for: cluster.spec, in: view, at: cluster.now).steps.count == stepCount)
        }
    }

    @Test func `each healthy hour halves the probation`() {
        var cluster = cluster("ab ba")
        for (pause, minutes) in [(60, 5), (60, 10), (60, 20), (3_600, 20), (7_200, 10), (7_200, 5)]
        {
            cluster.wait(seconds: pause)
            cluster.kill(1)
            cluster.revive(1)
            let record = cluster.state.failures[PlannedCluster.id(1)]
            #expect(record?.probation == .seconds(minutes * 60))
        }
    }

    @Test(arguments: [(10, ["add 4", "release 1"]), (60, [])])
    func `short returns do not reset the repair wait`(pause: Int, steps: [String]) {
        var cluster = cluster("ab ba", spares: "b")
        for _ in 0..<8 {
            cluster.kill(1)
            cluster.wait(seconds: 20)
            cluster.run()
            cluster.revive(1)
            cluster.wait(seconds: pause)
            cluster.run()
        }
        #expect(cluster.history == steps)
    }

    @Test(arguments: [(2, ["add 4", "release 1"]), (60, [])])
    func `repeated clean stops add up`(pause: Int, steps: [String]) {
        var cluster = cluster("ab ba", spares: "b")
        for _ in 0..<4 {
            cluster.stop(1)
            cluster.wait(seconds: 20)
            cluster.run()
            cluster.revive(1)
            cluster.wait(seconds: pause)
            cluster.run()
        }
        #expect(cluster.history == steps)
    }

    @Test(arguments: [(2, false), (3, true)])
    func `clean stops begin no probation until they add up to the repair wait`(
        count: Int, isOnProbation: Bool
    ) {
        var cluster = cluster("ab")
        for _ in 0..<count {
            cluster.stop(1)
            cluster.wait(seconds: 20)
            cluster.revive(1)
            cluster.wait(seconds: 2)
        }
        let record = cluster.state.failures[PlannedCluster.id(1)]
        #expect(record?.isOnProbation(at: cluster.wallTime) == isOnProbation)
        #expect(cluster.view.failureUpdate(at: cluster.now) == nil)
    }

    @Test func `a clean stop neither ends a probation nor begins it again`() {
        var cluster = cluster("ab")
        cluster.kill(1)
        cluster.revive(1)
        cluster.wait(seconds: 200)
        cluster.stop(1)
        cluster.revive(1)
        #expect(cluster.state.failures[PlannedCluster.id(1)]?.probation == .seconds(100))
    }

    @Test func `probation does not keep a leaving primary in place`() {
        var cluster = cluster("ab ba")
        cluster.kill(1)
        cluster.revive(1)
        cluster.wait(seconds: 10)
        cluster.describe(0) { $0.isLeaving = true }
        cluster.step()
        #expect(cluster.history == ["hand over 1"])
    }

    // MARK: Replicas

    @Test(arguments: [(ClusterSettings.Durability.async, 60), (.sync, 5)])
    func `a replica that cannot stay in sync is replaced after the wait`(
        durability: ClusterSettings.Durability, wait: Int
    ) {
        var cluster = cluster("ab", spares: "bb")
        cluster.apply(.configure(SettingsChange(\.durability, durability)))
        cluster.impair(1, .outOfSync)
        cluster.impair(2, .diskFull)
        cluster.wait(seconds: wait - 1)
        #expect(cluster.plan.steps.isEmpty)
        cluster.wait(seconds: 1)
        cluster.run()
        #expect(cluster.history == ["add 3", "release 1"] && cluster.plan.isConverged)
    }

    @Test(arguments: ["", "c"])
    func `with sync, a primary whose fsync hangs hands over only if there is a spare`(
        spares: String
    ) {
        var cluster = cluster("ab", spares: spares)
        cluster.apply(.configure(SettingsChange(\.durability, .sync)))
        cluster.impair(0, .fsyncOverdue)
        cluster.run()
        #expect(cluster.history == (spares.isEmpty ? [] : ["hand over 1"]))
        #expect(cluster.blockers == (spares.isEmpty ? [.needsNodes] : []))
    }

    @Test(arguments: [false, true])
    func `a replica with keys that its primary has lost is not replaced`(isDown: Bool) {
        var cluster = cluster("ab", spares: "bb")
        cluster.impair(1, .primaryLostKeys)
        if isDown { cluster.kill(1) }
        cluster.wait(seconds: 600)
        #expect(cluster.plan.steps.isEmpty && cluster.blockers == [.primaryLostKeys])
    }

    @Test func `a replica with keys that its primary has lost is no surplus`() {
        var cluster = cluster("abc", replicas: 0)
        cluster.impair(1, .primaryLostKeys)
        cluster.run()
        #expect(cluster.history == ["release 2"])
    }

    @Test func `no slots move while a replica has keys that its primary has lost`() {
        var cluster = cluster("ab ba")
        cluster.impair(1, .primaryLostKeys)
        cluster.spec.shardCount = 1
        #expect(cluster.plan.steps.allSatisfy { $0.goal != .shards })
    }

    @Test func `a leaving replica with lost keys gets a successor and stays`() {
        var cluster = cluster("ab", spares: "b")
        cluster.impair(1, .primaryLostKeys)
        cluster.describe(1) { $0.isLeaving = true }
        cluster.run()
        #expect(cluster.history == ["add 2"])
    }

    @Test func `separating a replica with lost keys from its slots needs an override`() {
        var cluster = cluster("ab ba")
        cluster.impair(1, .primaryLostKeys)
        let drain = cluster.state.balancingPlan(excluding: [cluster.shard(of: 1).id])
        let steps: [Impact.Step] = [.move(drain), .apply(.removeNode(PlannedCluster.id(1)))]
        for step in steps {
            let codes = Impact.risks(of: step, in: cluster.view).compactMap(\.code)
            #expect(codes == [.losesKeys])
        }
    }

    @Test func `the record of lost keys names the new primary after a failover`() {
        var cluster = cluster("abc", replicas: 2)
        let replica = PlannedCluster.id(1)
        cluster.impair(1, .primaryLostKeys)
        cluster.state.impairments[replica]?.peers = [PlannedCluster.id(0)]
        cluster.kill(0)
        var judge = HealthJudge()
        let limits = HealthLimits(lease: .seconds(1))
        let situation = HealthJudge.Situation(state: cluster.state, limits: limits)
        let peers = judge.judge(situation, at: cluster.now)[replica]?.peers
        #expect(peers == [PlannedCluster.id(2)])
    }

    @Test func `a replacement with the same fault is replaced after a back-off`() {
        var cluster = cluster("ab", spares: "bbb")
        for node in [1, 4] {
            cluster.impair(node, .outOfSync)
            cluster.wait(seconds: 60)
            cluster.step()
        }
        cluster.wait(seconds: 59)
        cluster.run()
        #expect(cluster.history == ["add 4"] && cluster.blockers == [.impairmentPersists])
        cluster.wait(seconds: 1)
        cluster.run()
        #expect(cluster.history == ["add 4", "add 3", "release 1", "release 4"])
    }

    @Test func `a shard whose replicas all fail tries again without using up the spares`() {
        var cluster = cluster("ab", spares: "bbbb")
        cluster.useSync()
        for node in [1, 5, 4] {
            cluster.impair(node, .outOfSync)
            cluster.wait(seconds: 5)
            cluster.step()
        }
        cluster.wait(seconds: 234)
        cluster.run()
        #expect(cluster.history == ["add 5", "add 4"] && cluster.blockers == [.impairmentPersists])
        cluster.wait(seconds: 1)
        cluster.step()
        cluster.step()
        #expect(cluster.history.dropFirst(2) == ["release 4", "add 3"])
    }

    @Test func `a failed replacement is kept if there is no other spare to try`() {
        var cluster = cluster("ab", spares: "bb")
        cluster.useSync()
        for node in [1, 3, 2] {
            cluster.impair(node, .outOfSync)
            cluster.wait(seconds: 5)
            cluster.step()
        }
        cluster.wait(seconds: 7_200)
        cluster.run()
        #expect(cluster.history == ["add 3", "add 2"])
    }

    @Test func `of two spares that have failed, the one that has been well for longer is tried`() {
        for (earlier, later) in [(2, 3), (3, 2)] {
            var cluster = cluster("ab", spares: "bb")
            cluster.kill(1)
            for node in [earlier, later] {
                cluster.wait(seconds: 60)
                cluster.impair(node, .diskSlow)
                cluster.wait(seconds: 10)
                cluster.impair(node, nil)
            }
            cluster.step()
            #expect(cluster.history == ["add \(earlier)"])
        }
    }

    @Test func `a shard that refuses writes gets another spare despite the same fault`() {
        var cluster = cluster("ab", spares: "bbb")
        cluster.apply(.configure(SettingsChange(\.durability, .sync)))
        for node in [1, 4] {
            cluster.impair(node, .outOfSync)
            cluster.wait(seconds: 5)
            cluster.run()
        }
        #expect(cluster.history == ["add 4", "release 1", "add 3", "release 4"])
    }

    @Test func `two replicas that fail together are both replaced`() {
        var cluster = cluster("abc", spares: "bc", replicas: 2)
        for node in [1, 2] { cluster.impair(node, .outOfSync) }
        cluster.wait(seconds: 60)
        cluster.run()
        #expect(cluster.history.sorted() == ["add 3", "add 4", "release 1", "release 2"])
    }

    // MARK: Primaries

    @Test func `an impaired primary hands over at once, and gets nothing back while that lasts`() {
        var cluster = cluster("ab")
        cluster.spec.preferredZones = ["a"]
        cluster.impair(0, .diskSlow)
        cluster.run()
        #expect(cluster.history == ["hand over 1"])
        cluster.wait(seconds: 86_400)
        cluster.run()
        #expect(cluster.taken.count == 1)
    }

    @Test func `a replica that has just recovered relieves an impaired primary`() {
        var cluster = cluster("ab", spares: "c")
        cluster.impair(1, .cpuStarved)
        cluster.wait(seconds: 12)
        cluster.impair(1, nil)
        cluster.impair(0, .cpuStarved)
        cluster.run()
        #expect(cluster.history == ["hand over 1"])
    }

    @Test func `a replica that keeps failing must first be well for as long as it has failed`() {
        var cluster = cluster("ab")
        for _ in 0..<3 {
            cluster.wait(seconds: 10)
            cluster.kill(1)
            cluster.wait(seconds: 5)
            cluster.revive(1)
        }
        cluster.impair(0, .diskSlow)
        cluster.wait(seconds: 14)
        #expect(cluster.plan.steps.isEmpty && cluster.blockers == [.noCandidate])
        cluster.wait(seconds: 1)
        cluster.run()
        #expect(cluster.history == ["hand over 1"])
    }

    @Test func `an impaired replica is the last successor, and a forbidden one is none`() {
        var cluster = cluster("abcd", replicas: 3)
        cluster.impair(1, .diskSlow)
        cluster.describe(2) { $0.promotion = .mustNot }
        let successors = cluster.state.rankedSuccessors(in: cluster.shard(of: 0))
        #expect(successors == [3, 1].map(PlannedCluster.id))
    }

    @Test func `nothing moves if the other nodes are as bad, or the mode is off`() {
        var cluster = cluster("ab", spares: "b")
        for node in [0, 1] { cluster.impair(node, .cpuStarved, isWidespread: true) }
        cluster.wait(seconds: 600)
        #expect(cluster.plan.steps.isEmpty)
        cluster.impair(1, nil)
        cluster.impair(0, .cpuStarved)
        #expect(cluster.plan.steps.count == 1)
        cluster.spec.primariesMode = .off
        #expect(cluster.plan.steps.isEmpty)
    }

    @Test func `a fault that follows the role is reported, and chased ever more slowly`() {
        var cluster = cluster("ab")
        cluster.impair(0, .diskSlow)
        cluster.run()
        for (round, minutes) in [1, 1, 2, 2, 4, 4, 8].enumerated() {
            cluster.impair(round % 2, nil)
            cluster.impair(1 - round % 2, .diskSlow)
            cluster.wait(seconds: minutes * 60 - 1)
            cluster.run()
            #expect(cluster.taken.count == round + 1 && cluster.blockers == [.impairmentPersists])
            cluster.wait(seconds: 1)
            cluster.run()
            #expect(cluster.taken.count == round + 2)
        }
    }

    @Test(arguments: [false, true])
    func `a primary that is relieved late gets the whole wait to recover`(recovers: Bool) {
        var cluster = cluster("ab", spares: "a")
        cluster.impair(0, .cpuStarved)
        cluster.wait(seconds: 120)
        cluster.run()
        cluster.wait(seconds: 59)
        cluster.run()
        #expect(cluster.history == ["hand over 1"])
        if recovers { cluster.impair(0, nil) }
        cluster.wait(seconds: 1)
        cluster.run()
        #expect(cluster.history.contains("add 2") != recovers)
    }

    @Test func `a fault that follows the role is not worth a forced failover`() {
        var cluster = cluster("ab")
        cluster.impair(0, .cpuStarved)
        cluster.run()
        cluster.impair(0, nil)
        cluster.impair(1, .cpuStarved)
        for _ in 0..<4 {
            cluster.wait(seconds: 120)
            cluster.step()
            cluster.finish(as: .failed(.notReady("no answer")))
        }
        let modes = cluster.taken.compactMap { step -> FailoverAccount.Mode? in
            if case .failover(let request) = step.job { request.mode } else { nil }
        }
        #expect(modes == [.graceful, .graceful, .graceful, .graceful, .graceful])
    }

    @Test(arguments: [(true, FailoverAccount.Mode.forced), (false, .graceful)])
    func `the third attempt is forced, if failovers are automatic`(
        failsOver: Bool, mode: FailoverAccount.Mode
    ) {
        var cluster = cluster("ab")
        cluster.apply(.configure(SettingsChange(\.failsOver, failsOver)))
        cluster.impair(0, .cpuStarved)
        for _ in 0..<4 {
            cluster.step()
            cluster.finish(as: .failed(.overloaded))
        }
        let modes = cluster.taken.map { step -> FailoverAccount.Mode? in
            if case .failover(let request) = step.job { request.mode } else { nil }
        }
        #expect(modes == [.graceful, .graceful, mode] && cluster.blockers == [.stepFailed])
    }

    @Test func `few primaries lose their shards within five minutes`() {
        var cluster = cluster("aa aa aa aa aa")
        for node in [0, 2, 4, 6] { cluster.impair(node, .packetLoss) }
        cluster.run()
        #expect(cluster.taken.count == 3)
        cluster.wait(seconds: 300)
        cluster.run()
        #expect(cluster.taken.count == 4)
    }
}
