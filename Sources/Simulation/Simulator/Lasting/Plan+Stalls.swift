// The plans of runs on machines that stall or lack CPU time (see "Timeouts follow the machines" in
// ClusterEngine/DESIGN.md).

import ClusterEngine
import EmberCluster

extension Plan {
    /// Three shards with one replica each, at the default timings. The first three nodes are the
    /// primaries.
    static func stalls(_ random: inout SplitMix64) -> Plan {
        var plan = converged((shards: 3, replicas: 1, spares: 0), .stalls, &random)
        // The autopilot has no other reason than the stalls to move a primary.
        plan.autopilot?.spec.preferredZones = []
        plan.keepingShare = 1_000
        plan.schedule = Schedule([Fault(at: 0, .transfer(random.below(6)))])
        let at = time(3_000 + random.below(1_000))
        plan.faultDuration = time(30_000)
        switch random.below(10) {
        case 0:
            let length = time(300 + random.below(3_700))
            for node in 0..<6 {
                plan.schedule.add(Fault(at: at + time(random.below(20)), .pause(node), for: length))
            }
        case 1:
            for node in 0..<6 {
                let start = at + time(random.below(100))
                plan.schedule.add(Fault(at: start, .hangFlush(node), for: time(16_000)))
                plan.schedule.add(Fault(at: start, .hangKeys(node), for: time(16_000)))
            }
        case 2:
            let starve = Fault.Action.recurring(.starve, random.below(3), milliseconds: 340)
            plan.schedule.add(Fault(at: at, starve))
        case 3, 4: plan.addStalls(.throttle, random.pick([100, 200, 400]), at: at, &random)
        default: plan.addStalls(.spells, random.pick([400, 800, 800]), at: at, &random)
        }
        return plan
    }

    /// All nodes stall, or those of some machines. A primary may be lost meanwhile.
    private mutating func addStalls(
        _ kind: RecurringFault, _ milliseconds: Int, at: Int64, _ random: inout SplitMix64
    ) {
        let count = random.chance(700) ? 6 : 2 + random.below(4)
        for node in (0..<6).shuffled(using: &random).prefix(count) {
            let start = at + Self.time(random.below(2 * milliseconds))
            schedule.add(Fault(at: start, .recurring(kind, node, milliseconds: milliseconds)))
        }
        faultDuration = Self.time(90_000)
        guard random.chance(500) else { return }
        hasWitness = true
        let victim = random.below(3)
        let alone: UInt64 = 1 << UInt64(victim)
        let loss: Fault.Action = random.pick([.kill(victim), .split(alone, 0b11_1111 & ~alone)])
        schedule.add(Fault(at: at + Self.time(45_000 + random.below(10_000)), loss))
    }

    /// Stalls raise the lease, while nodes crash and are cut off, and operators change `lease_ms`.
    static func stallsAndFaults(_ random: inout SplitMix64) -> Plan {
        var plan = replicated(&random)
        plan.hasWitness = random.chance(500)
        plan.faultDuration = time(30_000)
        let milliseconds = random.pick([400, 800, 2_000])
        let count = plan.nodeCount + plan.spareCount
        for node in 0..<count where node < 2 || random.chance(800) {
            let spells = Fault.Action.recurring(.spells, node, milliseconds: milliseconds)
            let length = time(12_000 + random.below(14_000))
            plan.schedule.add(Fault(at: time(random.below(2_000)), spells, for: length))
        }
        plan.addFaults([.crash, .partition, .partition, .clock], count: 6, &random)
        for _ in 0..<random.below(3) {
            let change = Fault.Action.setLease(
                random.below(count), milliseconds: random.pick([1_000, 1_500, 4_000]))
            plan.schedule.add(Fault(at: plan.drawMoment(&random), change))
            plan.followsLease = true
        }
        return plan
    }

    private static func time(_ milliseconds: Int) -> Int64 { Int64(milliseconds) * 1_000_000 }
}
