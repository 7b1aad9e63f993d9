// Short runs with a fixed sequence of faults that random schedules almost never produce. As with
// lasting faults, the cluster begins converged, and nothing else disturbs or helps it.

import ClusterEngine
import EmberCluster

extension Plan {
    /// A primary acknowledges writes while it is cut off from its replica. It then fails, and
    /// returns after a spare has taken its place (see "What is on disk" in KeyStorage/DESIGN.md).
    /// With three nodes the autopilot only releases it from its shard, and with four it removes it
    /// from the cluster.
    static func lateReturn(_ random: inout SplitMix64) -> Plan {
        let spareCount = 1 + random.below(2)
        var plan = converged((shards: 1, replicas: 1, spares: spareCount), .judged, &random)
        plan.promisingShare = 0
        plan.keepingShare = 1_000
        plan.clients.thinkTime = 50_000_000
        plan.autopilot?.spec.repairWait = .seconds(3)
        let replica = 1 + spareCount
        let failure: Fault.Action = random.pick([.kill(0), .kill(0), .crash(0), .pause(0)])
        plan.schedule = Schedule([
            Fault(at: 0, .transfer(random.below(replica))),
            // The cut outlasts the failover, or the kernel would still deliver the writes.
            Fault(at: time(2_000), .split(1, 1 << UInt64(replica)), for: time(6_000)),
            Fault(at: time(3_000 + random.below(500)), failure, for: time(10_000)),
        ])
        plan.faultDuration = time(17_000)
        return plan
    }

    /// A primary executes one command for several timeouts, and must keep its shard. Later one of
    /// its threads is stuck, and it must lose the shard (see "Leases" in ClusterEngine/DESIGN.md).
    static func longCommand(_ random: inout SplitMix64) -> Plan {
        var plan = converged((shards: 1, replicas: 2, spares: 0), .judged, &random)
        plan.settings.threadTimeout = .seconds(2)
        let stall: Fault.Action = random.pick([.stall(0), .stallData(0)])
        plan.schedule = Schedule([
            Fault(at: 0, .transfer(random.below(3))),
            Fault(at: time(1_000), .longCommand(0), for: time(5_000 + random.below(3_000))),
            Fault(at: time(10_000 + random.below(1_000)), stall, for: time(7_000)),
        ])
        plan.faultDuration = time(20_000)
        return plan
    }

    /// A machine of a shard with two replicas is sick for a few seconds, and is then destroyed (see
    /// "The floor of copies" in EmberCluster/DESIGN.md). It loses packets, or it is the primary's
    /// and reaches neither replica.
    static func lostMachine(_ random: inout SplitMix64) -> Plan {
        let spareCount = random.pick([0, 2])
        var plan = converged((shards: 1, replicas: 2, spares: spareCount), .lostMachine, &random)
        plan.promisingShare = 1_000
        plan.keepingShare = 1_000
        plan.hasWitness = false
        plan.clients.thinkTime = 50_000_000
        // Only with the spares does a primary that is cut off from its replicas reach a quorum.
        let isCut = spareCount > 0 && random.chance(600)
        let victim = isCut || random.chance(700) ? 0 : 1 + spareCount + random.below(2)
        let sickness: Fault.Action =
            isCut ? .split(1, 3 << UInt64(1 + spareCount)) : .lossy(victim, 300)
        // Replicas that are both late stay active for ten seconds, and the cut must outlast that.
        let length = (isCut ? 11_000 : 2_000) + random.below(2_500)
        plan.schedule = Schedule([
            Fault(at: 0, .transfer(random.below(3 + spareCount))),
            Fault(at: time(2_000), sickness, for: time(length + 100)),
            Fault(at: time(2_000 + length), .destroy(victim)),
        ])
        plan.faultDuration = time(isCut ? 23_000 : 14_000)
        return plan
    }

    /// The past must not keep the autopilot from helping with the present fault.
    static func secondFault(_ random: inout SplitMix64) -> Plan {
        switch random.below(3) {
        case 0: starvingInTurn(&random)
        case 1: stoppingRepeatedly(&random)
        default: losingBorrowedSpare(&random)
        }
    }

    /// One member lacks CPU time for a while, and later the primary does for good
    /// (`sickPrimaryKept`). If the first one was the primary, the second one is its successor.
    private static func starvingInTurn(_ random: inout SplitMix64) -> Plan {
        var plan = converged((shards: 1, replicas: 1, spares: 1), .judged, &random)
        let (first, second) = random.pick([(0, 2), (2, 0)])
        // The first member is not replaced, and the first back-off fits into the limit of the rule.
        plan.autopilot?.spec.repairWait = .seconds(first == 0 ? 6 : 30)
        plan.autopilot?.spec.shapeMode = .off
        plan.schedule = Schedule([
            Fault(at: 0, .transfer(1)),
            Fault(
                at: time(2_000), .recurring(.starve, first, milliseconds: 400), for: time(15_000)),
            Fault(
                at: time(30_000 + random.below(10_000)),
                .recurring(.starve, second, milliseconds: 400)),
        ])
        plan.faultDuration = time(65_000)
        return plan
    }

    /// The replica stops cleanly again and again, each time for less than the wait
    /// (`stoppingReplicaKept`).
    private static func stoppingRepeatedly(_ random: inout SplitMix64) -> Plan {
        var plan = converged((shards: 1, replicas: 1, spares: 1), .judged, &random)
        plan.autopilot?.spec.repairWait = .seconds(10)
        plan.schedule = Schedule([Fault(at: 0, .transfer(random.below(3)))])
        for round in 0..<7 {
            let absence = time(3_500 + random.below(1_000))
            plan.schedule.add(Fault(at: time(2_000 + round * 7_000), .restart(2), for: absence))
        }
        plan.faultDuration = time(52_000)
        return plan
    }

    /// With `sync`, the only replica stops in a maintenance window. The spare that has taken its
    /// place then dies, and the shard needs another one for its writes (`writableShardRefuses`).
    private static func losingBorrowedSpare(_ random: inout SplitMix64) -> Plan {
        var plan = converged((shards: 1, replicas: 1, spares: 3), .judged, &random)
        plan.promisingShare = 1_000
        plan.autopilot?.maintenances = .amongFaults
        // Only the first spare is in the third zone, so the shard borrows that one.
        plan.schedule = Schedule([
            Fault(at: 0, .transfer(random.below(5))),
            Fault(at: time(2_000), .maintain(4, .node, .delete), for: time(45_000)),
            Fault(at: time(15_000 + random.below(2_000)), .destroy(1)),
        ])
        plan.faultDuration = time(55_000)
        return plan
    }

    private static func time(_ milliseconds: Int) -> Int64 { Int64(milliseconds) * 1_000_000 }
}
