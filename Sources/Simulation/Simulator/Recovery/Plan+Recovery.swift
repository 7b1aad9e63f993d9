// The plans of runs in which the cluster loses its quorum (see
// "Recovering a lost quorum is a request" in ClusterEngine/DESIGN.md).

import ClusterEngine
import EmberCluster

extension Plan {
    /// The largest ones have nodes outside the Raft group.
    private static let recoveryLayouts: [(shards: Int, replicas: Int, spares: Int)] = [
        (1, 2, 0), (1, 1, 2), (2, 1, 0), (2, 1, 1), (3, 1, 0), (3, 1, 0), (2, 2, 1), (3, 1, 2),
    ]

    static func losingQuorum(_ random: inout SplitMix64) -> Plan {
        var plan: Plan
        if random.chance(400) {
            plan = converged(random.pick(recoveryLayouts), .judged, &random)
            plan.autopilot?.lasting = nil
            plan.autopilot?.spec.holdTime = .seconds(3)
        } else {
            plan = varied(nodeCount: 2 + random.below(2), &random)
            plan.drawReplicas(&random)
            plan.spareCount = 1 + random.below(2 * plan.nodeCount)
            plan.replicaCount = plan.spareCount
            plan.hasWitness = random.chance(700)
        }
        plan.keepingShare = 650
        plan.clients.thinkTime = 80_000_000
        plan.workload.largeUnitByteLimit = 2_000
        plan.workload.hasLargeBatches = true

        let loss = time(3_000 + random.below(2_000))
        plan.faultDuration = loss + time(26_000)
        if random.chance(300) { plan.add(.mistake, at: time(random.below(1_000)), &random) }
        plan.addRecovery(ofLossAt: loss, &random)
        if random.chance(200) {
            plan.addRecovery(ofLossAt: plan.faultDuration, &random)
            plan.faultDuration += time(22_000)
        }
        if random.chance(500) { plan.addMigrations(count: 4 + random.below(20), &random) }
        plan.addHandovers(&random)
        return plan
    }

    /// The leader survives the loss, but is cut off just then, and appends an entry that no other
    /// survivor gets. Survivors fetch only committed entries from each other, so their logs still
    /// differ at the recovery.
    static func strandedLeader(_ random: inout SplitMix64) -> Plan {
        var plan = replicated(&random)
        plan.hasWitness = random.chance(700)
        plan.keepingShare = 650
        plan.clients.thinkTime = 80_000_000
        plan.workload.largeUnitByteLimit = 2_000

        let loss = time(3_000 + random.below(2_000))
        let leader = random.below(plan.nodeCount)
        let alone = UInt64(1) << UInt64(leader)
        let others = (1 << UInt64(plan.nodeCount + plan.spareCount) - 1) & ~alone
        plan.schedule.add(Fault(at: loss - time(1_500), .transfer(leader)))
        plan.schedule.add(Fault(at: loss - time(1), .split(alone, others), for: time(3_000)))
        plan.add(.kill, at: loss, &random)
        plan.schedule.add(Fault(at: loss + time(10), .setLease(leader, milliseconds: 1_200)))
        plan.add(.ask, at: loss + time(random.below(5_000)), &random)
        plan.faultDuration = loss + time(16_000)
        return plan
    }

    private mutating func addRecovery(ofLossAt loss: Int64, _ random: inout SplitMix64) {
        // Some nodes return in the middle of the recovery, and some only when it is over.
        let absence = random.pick([0, 1_000 + random.below(9_000), 10_000 + random.below(15_000)])
        add(random.pick([.kill, .cut]), at: loss, for: Self.time(absence), &random)
        let request = loss + Self.time(random.below(5_000))
        for _ in 0...random.below(3) {
            add(
                .ask, at: request + Int64(random.below(random.pick([1, 3_000, 500_000]))) * 1_000,
                &random)
        }
        let all = nodeCount + spareCount
        // The topology changes just before the loss, so the survivors' logs differ.
        for _ in 0..<random.below(4) {
            let node = random.below(all)
            let slot = random.pick(History.watchedSlots).index
            let change: Fault.Action =
                random.chance(500) ? .handOver(node) : .migrate(node, slot: slot, count: 1)
            schedule.add(Fault(at: loss - Int64(random.below(30_000)) * 1_000, change))
        }
        guard random.chance(650) else { return }
        for step in [QuorumEvent.promised, .promised, .writing, .forced, .adopted]
        where random.chance(350) {
            add(step, at: loss, for: Self.time(50 + random.below(3_000)), &random)
        }
        if random.chance(200) { add(.doomed, at: loss, &random) }
        // One node misses the last entries, and others fail on either side of a cut.
        for number in 0..<random.below(4) {
            let node = random.below(all)
            let alone = UInt64(1) << UInt64(node)
            let action: Fault.Action = random.pick([
                .kill(node), .crash(node), .pause(node),
                .split(alone, (1 << UInt64(all) - 1) & ~alone),
            ])
            let at = loss + Self.time(number == 0 ? -random.below(1_500) : random.below(22_000))
            schedule.add(Fault(at: at, action, for: Self.time(500 + random.below(3_000))))
        }
    }

    private mutating func add(
        _ event: QuorumEvent, at time: Int64, for duration: Int64 = 0, _ random: inout SplitMix64
    ) {
        schedule.add(Fault(at: time, .quorum(event, random.below(1_000_000)), for: duration))
    }

    private static func time(_ milliseconds: Int) -> Int64 { Int64(milliseconds) * 1_000_000 }
}
