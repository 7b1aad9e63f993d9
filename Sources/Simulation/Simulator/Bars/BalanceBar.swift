import ClusterEngine
import EmberCluster

/// A whole cluster balances a Zipf load with the default window and threshold. Then each report of
/// each primary is wrong by up to a fifth, for hours.
package struct BalanceBar: Sendable {
    private static let shardCount = 4

    private let hours: Int
    private let seed: UInt64

    /// - Parameter hours: Of noise, in simulated time.
    package init(hours: Int, seed: UInt64) {
        self.hours = hours
        self.seed = seed
    }

    /// The excess of the hottest shard. The bar is missed too if a slot moves twice, or in the
    /// noise.
    package func measure() -> Bar {
        let world = World(plan: plan, seed: seed)
        defer { world.close() }
        world.warmUp()
        world.declareSpec()
        world.balanceLoad()
        let state = world.reference?.state
        let load = world.violation == nil ? world.autopilotRun.load : nil
        let excess = state.flatMap { load?.excess(in: $0) }
        let moves = state?.completedMoves.map(\.count) ?? []
        return Bar(
            name: "Zipf load on \(Self.shardCount) shards: excess of the hottest one",
            measured: excess.map(Int64.init) ?? .max, limit: Int64(World.excessLimit), unit: "%",
            remark: world.violation.map { "\($0.rule): \($0.message)" }
                ?? "migrations of \(moves) slots, none twice; no step in \(hours) h of noise")
    }

    private var plan: Plan {
        var plan = Plan(nodeCount: Self.shardCount)
        plan.synchronousShare = 0
        plan.workload.hasLargeBatches = true
        // Heartbeats and probes are most of the work, and a long lease has fewer.
        plan.settings.leaseLength = .seconds(5)
        plan.balance(
            LoadPlan(slotCount: 200, noise: .primary, noiseDuration: .seconds(hours * 3_600)),
            window: ClusterSpec(replicasPerShard: 0).loadWindow)
        return plan
    }
}
