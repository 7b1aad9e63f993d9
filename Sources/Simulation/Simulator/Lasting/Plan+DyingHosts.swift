// Runs in which a `sync` primary loses touch with its only replica (see "The last replica" in
// ClusterEngine/DESIGN.md). The fault is at either end, or between them.

import ClusterEngine
import EmberCluster

extension Plan {
    /// The primary is n0, and shares its host with the spare n2. The replica is n4, and the spares
    /// n1 and n3 have hosts of their own.
    static func dyingHost(_ random: inout SplitMix64) -> Plan {
        let begin = time(2_000 + random.below(500))
        // A leader that is a member of the shard judges its own case, so it is drawn more often.
        var leader = random.pick([0, 0, 1, 2, 3, 4, 4])
        var faults: [Fault] = []
        let outageLimit: Int64
        switch random.below(6) {
        case 0, 1, 2:
            // The primary's host loses packets, or its link to the replica, and then its power.
            let length = time(2_500 + random.below(1_500))
            let isCut = random.chance(500)
            for node in [0, 2] {
                let fault: Fault.Action =
                    isCut ? .split(1 << UInt64(node), 0b10000) : .lossy(node, 300)
                faults.append(Fault(at: begin, fault, for: length + time(100)))
                faults.append(Fault(at: begin + length, .crash(node), for: time(10_000)))
            }
            outageLimit = 4
        case 3:
            let loss: Fault.Action = random.pick([.crash(4), .pause(4), .split(0b10000, 0b01111)])
            faults = [Fault(at: begin, loss, for: time(10_000))]
            outageLimit = 2
        case 4:
            // Everybody else reaches both members, so the replica leaves after the wait.
            faults = [Fault(at: begin, .split(0b00001, 0b10000), for: time(12_000))]
            outageLimit = 7
        default:
            // The primary reaches only the leader, which is on its host, and keeps its lease.
            leader = 2
            faults = [Fault(at: begin, .split(0b00001, 0b11010), for: time(12_000))]
            outageLimit = 4
        }
        let mode = LastingMode.evictions(outageLimit: outageLimit)
        var plan = converged((shards: 1, replicas: 1, spares: 3), mode, &random)
        plan.promisingShare = 1_000
        plan.autopilot?.hosts[2] = "host0"
        // No spare takes a member's place during the run.
        plan.autopilot?.spec.repairWait = .seconds(60)
        plan.schedule = Schedule([Fault(at: 0, .transfer(leader))] + faults)
        plan.faultDuration = time(18_000)
        return plan
    }

    private static func time(_ milliseconds: Int) -> Int64 { Int64(milliseconds) * 1_000_000 }
}
