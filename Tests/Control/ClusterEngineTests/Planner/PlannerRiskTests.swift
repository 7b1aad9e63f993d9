@testable import ClusterEngine
@testable import EmberCluster
import Testing

/// No step of the planner leaves the cluster worse off, or hides a loss (see
/// "Health needs evidence" in ClusterEngine/DESIGN.md).
@Suite struct PlannerRiskTests {
    private func cluster(_ shards: String, spares: String = "") -> PlannedCluster {
        var spec = ClusterSpec(replicasPerShard: 1)
        spec.loadMode = .off
        return PlannedCluster(shards, spares: spares, spec)
    }

    // MARK: Voters and spares

    @Test(arguments: ["b", "bcc"])
    func `a lost node stays a member until a new one can take its vote`(spares: String) {
        var cluster = cluster("ab", spares: spares)
        cluster.lose(1)
        #expect(cluster.history.dropFirst() == ["release 1"] && cluster.plan.isConverged)
        cluster.addSpare(in: "b")
        cluster.run()
        #expect(cluster.history.last == "remove 1" && cluster.state.missingNodes.isEmpty)
    }

    @Test func `a node that is kept for its vote does not stop the next repair`() {
        var cluster = cluster("ab", spares: "bbb")
        cluster.lose(4)
        cluster.lose(1)
        #expect(cluster.history == ["add 3", "release 1"])
    }

    @Test func `a removed spare is missing until a node joins, and its zone until it is accepted`()
    {
        var cluster = cluster("ab ba", spares: "aac")
        cluster.lose(5)
        cluster.lose(6)
        #expect(cluster.state.missingNodes.map(\.zone) == ["a", "c"])
        for _ in 1...2 { cluster.addSpare(in: "b") }
        #expect(cluster.state.missingNodes.map(\.zone) == ["c"])
        cluster.apply(.removeNode(PlannedCluster.id(6)))
        #expect(cluster.state.missingNodes.isEmpty)
    }

    // MARK: Keys

    @Test(arguments: ["allkeys-lru", "volatile-lru"])
    func `a cache shrinks only if the spec accepts the evictions`(policy: String) {
        var cluster = cluster("ab ba")
        cluster.spec.shardCount = 1
        for node in 0..<4 { cluster.report(node, uses: 8_192, of: 12_000, policy) }
        #expect(!cluster.plan.steps.contains { $0.isReady })
        var bytes = SlotWeights()
        for slot in SlotSet.all.slots { bytes[slot] = 1 }
        cluster.readings.slotBytes = bytes
        #expect(cluster.plan.steps.isEmpty && cluster.blockers == [.risky])
        cluster.spec.acceptsKeyLoss = true
        #expect(cluster.plan.steps.first?.isReady == true && cluster.plan.acceptedRisks.count == 1)
    }

    @Test func `a full cache can still hand over`() {
        var cluster = cluster("ab")
        cluster.report(0, uses: 1_000, of: 1_000, "allkeys-lru")
        cluster.report(1, uses: 1_010, of: 1_000, "allkeys-lru")
        cluster.spec.preferredZones = ["b"]
        #expect(cluster.plan.steps.map(\.isReady) == [true])
    }

    @Test func `a node whose clock is ahead gets no shard and no slots`() {
        var cluster = cluster("ab ba")
        cluster.setClockAhead(of: 1)
        cluster.spec.preferredZones = ["b"]
        #expect(cluster.plan.steps.isEmpty)
        cluster.describe(0) { $0.isLeaving = true }
        #expect(!cluster.plan.steps.contains { $0.isReady } && cluster.blockers.contains(.risky))

        cluster = self.cluster("ab ba")
        cluster.setClockAhead(of: 0)
        cluster.spec.shardCount = 1
        #expect(cluster.plan.steps.isEmpty)
        #expect(
            cluster.plan.lastingBlockers.first?.message.contains("expire keys 3600 s early") == true
        )
    }

    // MARK: Memory

    @Test func `a spare as large as the primary is preferred, and replaces an outgrown replica`() {
        var cluster = cluster("ab", spares: "bb")
        cluster.report(0, uses: 15, of: 200)
        cluster.report(1, uses: 15, of: 8)
        cluster.report(2, uses: 0, of: 20)
        cluster.report(3, uses: 0, of: 200)
        cluster.run()
        #expect(cluster.history == ["add 3", "release 1"])
    }

    @Test(arguments: [(20_000, ["hand over 1"]), (800, [])])
    func `a full primary hands over only to a larger replica`(limit: Int, steps: [String]) {
        var cluster = cluster("ab")
        cluster.report(0, uses: 800, of: 800)
        cluster.report(1, uses: 770, of: limit)
        let shard = cluster.shard(of: 0)
        let outage = Outage(
            of: shard.id, primarySince: shard.primarySince, .memoryFull, noticedAt: 0)
        cluster.apply(.automate(.report([outage])))
        cluster.run()
        #expect(cluster.history == steps)
    }

    // MARK: Operators and their tools

    @Test func `no role changes while redis-cli moves slots`() {
        var cluster = cluster("ab", spares: "ba")
        cluster.reshard(slot: 0, to: 2)
        cluster.wait(seconds: 59)
        #expect(cluster.plan.steps.map(\.isReady) == [false] && cluster.blockers.isEmpty)
        cluster.wait(seconds: 1)
        #expect(cluster.plan.steps.map(\.isReady) == [true])
    }

    @Test func `the autopilot only adds replicas while a lost shard is recovered`() throws {
        var cluster = cluster("ab ba ab", spares: "b")
        for node in [2, 3] { cluster.kill(node) }
        cluster.wait(seconds: 60)
        var part = ShardRecoveryRequest.Part(of: cluster.shard(of: 2).id, after: 0, at: 0)
        part.nodes = cluster.state.members(of: part.shard)
        part.slots = cluster.state.lostSlots(of: part.shard)
        part.receivers = [.init(cluster.shard(of: 0).id, of: part.slots)]
        cluster.start(.shardRecovery(ShardRecoveryRequest([part], from: .upload)))
        let id = try #require(cluster.state.shardRecoveries.first).id
        cluster.apply(.releaseSlots(part.shard, upTo: .max))
        cluster.apply(.steerShardRecovery(id, .assign))
        #expect(Set(cluster.plan.steps.map(\.isReady)) == [false])
        cluster.apply(.endJob(id, .cancelled, at: 0))
        #expect(cluster.plan.steps.map(\.isReady).contains(true))
    }

    @Test func `a repair does not wait for redis-cli`() {
        var cluster = cluster("ab ba", spares: "b")
        cluster.kill(1)
        cluster.wait(seconds: 60)
        cluster.reshard(slot: 0, to: 2)
        cluster.step()
        #expect(cluster.history == ["add 4"])
    }

    @Test func `a long resharding ends no hold, and pushes no other kind of operation out`() {
        var cluster = cluster("ab ba")
        let shard = cluster.shard(of: 0).id
        let request = FailoverRequest(
            shard: shard, successor: PlannedCluster.id(1), mode: .graceful)
        cluster.start(.failover(request))
        cluster.finish()
        let count = ClusterState.endedJobLimit + 10
        for slot in 0..<count { cluster.reshard(slot: slot, to: 2) }
        #expect(cluster.state.jobs.contains { $0.kind == .failover(request) })
        cluster.state.jobs = OrderedTable()
        let restraints = Restraints(in: cluster.view, cluster.spec)
        #expect(restraints.heldShards[shard] != nil && restraints.heldSlots.count == count)
        #expect(cluster.state.automation.memory.moves.count == PlannerMemory.moveLimit)
    }

    @Test func `advice about primaries leaves the cluster converged, until it is applied`() {
        var cluster = cluster("ab ab")
        cluster.spec.primariesMode = .advise
        #expect(cluster.plan.isConverged && cluster.plan.steps.count == 1)
        cluster.start(.plan(PlanRequest(specRevision: cluster.state.automation.specRevision)))
        #expect(!cluster.plan.isConverged)
    }
}

extension PlannedCluster {
    fileprivate mutating func lose(_ number: Int) {
        kill(number)
        wait(seconds: 60)
        run()
    }

    /// All keys have an expiry time.
    fileprivate mutating func report(
        _ number: Int, uses byteCount: Int, of limit: Int, _ policy: String = "noeviction"
    ) {
        var memory = NodeMemory(
            byteCount: byteCount, limit: .init(byteCount: limit, policy: policy))
        memory.volatileByteCount = byteCount
        readings.memory[Self.id(number)] = memory
    }

    fileprivate mutating func setClockAhead(of number: Int) {
        state.clockSkews[Self.id(number)] = ClockSkew(of: Self.id(number), milliseconds: 3_600_000)
    }

    /// Opens and closes a slot of the first shard, as `redis-cli` does.
    fileprivate mutating func reshard(slot number: Int, to target: Int) {
        let slot = HashSlot(number)!
        let source = shard(of: 0)
        let move = SlotMove(SlotSet(slot), from: source.id, to: shard(of: target).id)
        let job = Job(
            id: JobID(high: 1 << 40, low: UInt64(number)), kind: .migration(MigrationPlan([move])),
            createdAt: wallTime, createdBy: "resp:test")
        apply(.openSlot(job))
        let closing = SlotClosing(
            slot, opening: state.revision, .moved(sourceSince: source.primarySince), at: wallTime)
        #expect(apply(.closeSlot(closing)) == .changed)
    }
}
