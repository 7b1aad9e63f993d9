@testable import ClusterEngine
@testable import EmberCluster
import Testing

/// A cluster of single nodes, and its leader's window. Node 0 has the lowest slots.
private struct LoadedCluster {
    var cluster: PlannedCluster
    var window: LoadWindow
    /// By the number of the slot, in milliseconds per second.
    var load: [Int: Double]
    private var random = SplitMix64(seed: 1)

    /// The limit of each node, in megabytes.
    private static let limit = 1_000

    init(shards: Int = 4, _ load: [Int: Double] = [:], measure: ClusterSpec.Measure = .cpu) {
        var spec = ClusterSpec(replicasPerShard: 0)
        spec.primariesMode = .off
        spec.loadMode = .auto
        spec.measure = measure
        cluster = PlannedCluster(Array(repeating: "a", count: shards).joined(separator: " "), spec)
        window = LoadWindow(for: spec)
        self.load = load
    }

    var plan: ClusterPlan { cluster.plan }
    var codes: [ClusterPlan.Blocker.Code] { plan.blockers.map(\.code) }
    var shardLoads: [Double] { sums(of: load) }

    /// Of the steps that were taken, once for each move.
    var movedSlots: [HashSlot] {
        cluster.taken.flatMap { step -> [HashSlot] in
            if case .migration(let plan) = step.job { Array(plan.slots.slots) } else { [] }
        }
    }

    func sums(of values: [Int: Double]) -> [Double] {
        var sums: [ShardID?: Double] = [:]
        for (slot, value) in values {
            sums[cluster.state.slots.owner(of: HashSlot(slot)!), default: 0] += value
        }
        return cluster.servingShards.map { sums[$0.id] ?? 0 }
    }

    /// Takes reports, of which 13 fill the window.
    mutating func watch(_ count: Int = 13, noise: Double = 0, of slots: SlotSet = .all) {
        let load = load.sorted { $0.key < $1.key }
        for _ in 0..<count {
            var report = SlotWeights(zeroFor: slots)
            for (slot, value) in load where slots.contains(HashSlot(slot)!) {
                let factor = 1 + noise * (Double(random.next() % 2_001) / 1_000 - 1)
                report[HashSlot(slot)!] = UInt64(value * factor * 1e6)
            }
            cluster.wait(seconds: 25)
            window.record(report, in: cluster.state, at: cluster.now)
        }
        cluster.readings.load = nil
        window.fill(&cluster.readings, at: cluster.now)
    }

    /// Reports the memory that these keys take where their slots are now.
    mutating func weigh(_ megabytes: [Int: Double]) {
        var bytes = SlotWeights(zeroFor: .all)
        for (slot, value) in megabytes { bytes[HashSlot(slot)!] = UInt64(value * 1e6) }
        cluster.readings.slotBytes = bytes
        for (shard, sum) in zip(cluster.servingShards, sums(of: megabytes)) {
            cluster.readings.memory[shard.primary] = NodeMemory(
                byteCount: Int(sum * 1e6), limit: .init(byteCount: Self.limit * 1_000_000))
        }
    }

    func sum(of values: [Int: Double], at node: Int) -> Double {
        let slots = cluster.state.slots.slots(of: cluster.shard(of: node).id)
        return values.filter { slots.contains(HashSlot($0.key)!) }.values.reduce(0, +)
    }

    /// - Returns: Whether there was a step.
    @discardableResult
    mutating func balance() -> Bool {
        defer { cluster.finish() }
        return cluster.step()
    }
}

/// The totals of four shards, each spread over the shard's first 50 slots.
private func spread(_ totals: Double...) -> [Int: Double] {
    var values: [Int: Double] = [:]
    for (shard, total) in totals.enumerated() {
        for slot in 0..<50 { values[shard * 4_096 + slot] = total / 50 }
    }
    return values
}

/// Neighbours in rank are a stride apart.
private func zipf(stride: Int) -> [Int: Double] {
    Dictionary(
        uniqueKeysWithValues: (1...200).map { ($0 * stride % HashSlot.count, 500 / Double($0)) })
}

@Suite struct LoadTests {
    @Test(arguments: [(4, 1_001), (8, 301), (8, 7_919), (16, 1)])
    func `under a Zipf load the hottest shard comes near the best possible`(
        shards: Int, stride: Int
    ) {
        var test = LoadedCluster(shards: shards, zipf(stride: stride))
        for _ in 0..<9 {
            test.watch()
            test.balance()
        }
        let mean = test.load.values.reduce(0, +) / Double(shards)
        #expect(test.shardLoads.max() ?? 0 <= max(mean, 500) * 1.15)
        #expect(Set(test.movedSlots).count == test.movedSlots.count)
        #expect(test.cluster.servingShards.count == shards)
        #expect(test.plan.steps.isEmpty)
    }

    @Test func `after a balance nothing moves in a day of noisy reports`() {
        var test = LoadedCluster(zipf(stride: 1_001))
        test.watch()
        test.balance()
        for _ in 0..<288 {
            test.watch(12, noise: 0.2)
            test.balance()
        }
        #expect(test.cluster.history == ["move"])
    }

    @Test func `two heavy slots part although no shard lacks as much as one`() {
        var load = spread(0, 85, 85, 85)
        load[0] = 75
        load[1] = 70
        var test = LoadedCluster(load)
        test.watch()
        test.balance()
        #expect(test.shardLoads.max() ?? 0 <= 110)
    }

    @Test func `while the window fills, the cluster is converged and waits`() {
        var test = LoadedCluster(spread(400, 100, 100, 100))
        test.watch(12)
        #expect(test.plan.isConverged && test.codes == [.waiting])
        test.watch(1)
        #expect(!test.plan.isConverged && test.plan.steps.map(\.goal) == [.load])
    }

    @Test(arguments: [spread(4, 0, 0, 0), spread(108, 100, 96, 96)])
    func `an idle cluster and a small difference move nothing`(load: [Int: Double]) {
        var test = LoadedCluster(load)
        test.watch()
        #expect(test.plan == ClusterPlan())
    }

    @Test func `a burst moves nothing until it has lasted for a window`() {
        var test = LoadedCluster(spread(100, 100, 100, 100))
        test.watch()
        test.load = spread(900, 100, 100, 100)
        test.watch(12)
        #expect(test.plan == ClusterPlan())
        test.watch(1)
        #expect(test.plan.steps.count == 1)
    }

    @Test func `a primary that is silent, or has just restarted, does not look idle`() {
        var test = LoadedCluster(spread(100, 100, 100, 100))
        test.watch()
        let shard = test.cluster.shard(of: 0).id
        let others = SlotSet.all.subtracting(test.cluster.state.slots.slots(of: shard))
        test.watch(6, of: others)
        #expect(test.plan == ClusterPlan())
        // If its first report counted, the slots would be known in seven of 13.
        test.cluster.state.shards[shard]?.primarySince += 1
        test.load = spread(0, 100, 100, 100)
        test.watch(1)
        #expect(test.cluster.readings.load == nil && test.codes == [.waiting])
    }

    @Test func `a window whose reports have stopped begins anew`() {
        var test = LoadedCluster(spread(400, 100, 100, 100))
        test.watch()
        test.cluster.wait(seconds: 200)
        test.watch(1)
        #expect(test.cluster.readings.load == nil)
    }

    @Test func `a move counts once, while it runs and with the reports from before it`() {
        var test = LoadedCluster(spread(400, 100, 100, 100))
        test.watch()
        test.cluster.step()
        #expect(!test.plan.isConverged && test.plan.steps.isEmpty)
        test.cluster.finish()
        #expect(test.plan == ClusterPlan())
        test.watch(2)
        #expect(test.plan == ClusterPlan())
    }

    @Test func `a slot that has moved stays for six windows`() {
        var test = LoadedCluster(spread(400, 100, 100, 100))
        test.watch()
        test.balance()
        let moved = test.movedSlots
        let owner = test.cluster.state.slots.owner(of: moved[0])
        for slot in moved where test.cluster.state.slots.owner(of: slot) == owner {
            test.load[slot.index]? *= 10
        }
        test.watch()
        test.balance()
        #expect(Set(test.movedSlots).count == test.movedSlots.count)
        test.watch(72)
        test.balance()
        #expect(Set(test.movedSlots).count < test.movedSlots.count)
    }

    @Test func `slots stay where an operator has put them`() {
        var test = LoadedCluster(spread(100, 100, 100, 100))
        let slots = SlotSet([SlotRange(indexes: 4_096..<4_146)])
        let source = test.cluster.shard(of: 1).id
        let target = test.cluster.shard(of: 0).id
        test.cluster.start(.migration(MigrationPlan([SlotMove(slots, from: source, to: target)])))
        test.cluster.finish()
        test.watch()
        test.balance()
        #expect(!test.movedSlots.isEmpty && !test.movedSlots.contains(where: slots.contains))
    }

    @Test func `the load waits for the steps of higher goals`() {
        var test = LoadedCluster(spread(400, 100, 100, 100))
        test.cluster.addSpare(in: "b")
        test.cluster.spec.replicasPerShard = 1
        test.watch()
        #expect(test.plan.steps.map(\.goal) == [.copies])
    }

    @Test func `a hot slot keeps its shard for itself, and is named with its keys`() throws {
        var load = spread(100, 100, 100, 100)
        load[7] = 500
        var test = LoadedCluster(load)
        test.watch()
        test.balance()
        let slot = try #require(HashSlot(7))
        #expect(test.cluster.state.slots.slots(of: test.cluster.shard(of: 0).id) == SlotSet(slot))
        var plan = test.plan
        #expect(plan.steps.isEmpty && plan.hotSlots == [slot])
        plan.name(["a", "b"], of: slot)
        #expect(plan.lastingBlockers.map { $0.message.hasSuffix("hottest keys: a, b") } == [true])
    }

    @Test func `a slot is no longer hot after the first report of an idle cluster`() {
        var test = LoadedCluster([7: 500])
        test.watch()
        #expect(test.plan.hotSlots.count == 1)
        test.load = [7: 1]
        test.watch(1)
        #expect(test.plan == ClusterPlan())
    }

    // MARK: Memory

    @Test func `a shard that is nearly full gives slots, and the load brings none back`() {
        let memory = spread(950, 300, 300, 300)
        var test = LoadedCluster(spread(50, 400, 100, 100))
        test.weigh(memory)
        test.balance()
        // The source has not freed the keys yet.
        #expect(test.plan.steps.isEmpty && test.codes == [.waiting])
        test.weigh(memory)
        test.watch()
        test.balance()
        #expect(test.cluster.history == ["move", "move"])
        #expect((700...800).contains(test.sum(of: memory, at: 0)))
    }

    @Test func `a full shard does not keep the others from sharing the load`() {
        let memory = spread(100, 850, 100, 100)
        var test = LoadedCluster(spread(500, 10, 50, 50))
        test.weigh(memory)
        test.watch()
        test.balance()
        #expect(test.sum(of: memory, at: 1) == 850)
        #expect(test.shardLoads.max() ?? 0 <= 220)
    }

    @Test func `an overload that has no room elsewhere is a blocker`() {
        var test = LoadedCluster(spread(500, 10, 10, 10))
        test.weigh(spread(100, 850, 850, 850))
        test.watch()
        #expect(test.plan.steps.isEmpty && test.codes == [.noRoom])
    }

    @Test func `when all shards are nearly full, the plan says how many to add`() {
        var test = LoadedCluster(shards: 8)
        test.weigh(Dictionary(uniqueKeysWithValues: (0..<16).map { ($0 * 1_024, 475) }))
        #expect(test.plan.steps.isEmpty && test.cluster.blockers == [.needsShards])
        #expect(test.plan.lastingBlockers.first?.message.contains("add 2 shards") == true)
    }

    @Test func `the other slots leave a slot that nearly fills its shard`() {
        var memory = spread(100, 100, 100, 100)
        memory[7] = 880
        var test = LoadedCluster()
        test.weigh(memory)
        #expect(test.plan.hotSlots.map(\.index) == [7])
        test.balance()
        #expect(test.sum(of: memory, at: 0) == 880)
    }

    @Test func `a cache is never nearly full`() {
        var test = LoadedCluster()
        test.weigh(spread(1_000, 100, 100, 100))
        test.cluster.readings.memory[PlannedCluster.id(0)]?.limit.policy = "allkeys-lru"
        #expect(test.plan.isConverged)
    }

    @Test func `slots can be balanced by their memory`() {
        var test = LoadedCluster(spread(400, 100, 100, 200), measure: .memory)
        test.watch()
        test.balance()
        #expect(test.shardLoads.max() ?? 0 <= 220)
    }
}
