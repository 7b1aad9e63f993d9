// Short runs with a fixed sequence of faults that random schedules almost never produce. As with
// lasting faults, the cluster begins converged, and nothing else disturbs or helps it.

import ClusterEngine
import EmberCluster

extension Plan {
    /// A primary acknowledges writes while it is cut off from its replica. It then fails, and
    /// returns after a spare has taken its place (DESIGN D15). With three nodes the autopilot only
    /// releases it from its shard, and with four it removes it from the cluster.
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
    /// its threads is stuck, and it must lose the shard (DESIGN D5).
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

    private static func time(_ milliseconds: Int) -> Int64 { Int64(milliseconds) * 1_000_000 }
}
