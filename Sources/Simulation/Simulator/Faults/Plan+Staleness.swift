// Plans in which a replica's data is older than the cluster might assume.

import ClusterEngine
import EmberCluster

extension Plan {
    /// The replicas of the first node miss its writes under `async`. The cluster switches to
    /// `sync`, and the primary fails before they have left the in-sync set.
    static func laggingSwitch(_ random: inout SplitMix64) -> Plan {
        var plan = keepingKeys(&random)
        plan.disk.switchesDurability = true
        plan.promisingShare = 0
        plan.clients.thinkTime = 15_000_000
        let switching = Int64(300 + random.below(600)) * 1_000_000
        let failure = switching + Int64(100 + random.below(900)) * 1_000_000
        // The first two spares are its replicas.
        let replicas: UInt64 = 0b11 << UInt64(plan.nodeCount)
        let cut = random.chance(800) ? failure + 200_000_000 : switching
        plan.schedule.add(Fault(at: 0, .split(1, replicas), for: cut))
        plan.schedule.add(Fault(at: switching, .setDurability(1, isSync: true)))
        let ending: Fault.Action = random.chance(500) ? .crash(0) : .kill(0)
        plan.schedule.add(Fault(at: failure, ending, for: 5_000_000_000))
        plan.faultDuration = 9_000_000_000
        return plan
    }

    /// The first node is cut off from its replicas under `async`, and reports further writes to the
    /// leader. Then it loses power, so its last report lacks the writes of its last moments.
    static func unreportedWrites(_ random: inout SplitMix64) -> Plan {
        var plan = replicated(&random)
        plan.promisingShare = 0
        plan.clients.thinkTime = 15_000_000
        // Writers would wait for the replicas if the unsent effects filled the backlog.
        plan.backlogByteLimit = 1 << 20
        plan.workload.largeUnitByteLimit = 2_000
        // Only the leader has the reports, so it must outlive the primary.
        plan.schedule.add(Fault(at: 0, .transfer(1)))
        let cut: Int64 = 1_500_000_000
        let length = Int64(600 + random.below(400)) * 1_000_000
        // The first two spares are its replicas.
        let replicas: UInt64 = 0b11 << UInt64(plan.nodeCount)
        // The cut outlasts the failover, or the effects that are on their way would still arrive.
        plan.schedule.add(Fault(at: cut, .split(1, replicas), for: 5_000_000_000))
        plan.schedule.add(Fault(at: cut + length, .crash(0), for: 4_000_000_000))
        plan.faultDuration = 8_000_000_000
        return plan
    }

    /// Clients still reach a replica that no node reaches, for longer than `max_lag_ms`. Sometimes
    /// it restarts meanwhile.
    static func cutOffReplicas(_ random: inout SplitMix64) -> Plan {
        let hasDatabases = random.chance(500)
        var plan = hasDatabases ? oneShard(&random) : replicated(&random)
        plan.keepingShare = 800
        let replica = hasDatabases ? 1 : plan.nodeCount + random.below(plan.spareCount)
        let everybody: UInt64 = 1 << UInt64(plan.nodeCount + plan.spareCount) - 1
        let island: UInt64 = 1 << UInt64(replica)
        plan.schedule.add(Fault(at: 0, .split(island, everybody & ~island), for: 17_000_000_000))
        if random.chance(500) {
            let moment = Int64(random.below(14_000)) * 1_000_000
            plan.schedule.add(Fault(at: moment, .kill(replica), for: 200_000_000))
        }
        plan.faultDuration = 19_000_000_000
        return plan
    }

    /// The members of the first shard leave the Raft group, and so rely on gossip. Its primary is
    /// cut off until it is replaced. Later some members are on an island, where they hear only each
    /// other, or the leader fails.
    static func observers(_ random: inout SplitMix64) -> Plan {
        var plan = replicated(&random)
        // The first two spares are the replicas of the first node.
        let shard = [0] + (plan.nodeCount..<plan.nodeCount + min(2, plan.spareCount))
        for node in shard { plan.schedule.add(Fault(at: 0, .voting(node, .never))) }
        let everybody: UInt64 = 1 << UInt64(plan.nodeCount + plan.spareCount) - 1
        plan.schedule.add(Fault(at: 3_000_000_000, .split(1, everybody & ~1), for: 4_000_000_000))
        let moment = Int64(8_000 + random.below(2_000)) * 1_000_000
        if random.chance(500) {
            let island = shard.suffix(1 + random.below(3)).reduce(0 as UInt64) { $0 | 1 << $1 }
            plan.schedule.add(
                Fault(at: moment, .split(island, everybody & ~island), for: 14_000_000_000))
            plan.faultDuration = 25_000_000_000
        } else {
            let voter = 1 + random.below(plan.nodeCount - 1)
            plan.schedule.add(Fault(at: moment - 1_000_000_000, .transfer(voter)))
            let failure: Fault.Action = random.chance(500) ? .crash(voter) : .pause(voter)
            plan.schedule.add(Fault(at: moment, failure, for: 4_000_000_000))
            plan.faultDuration = 15_000_000_000
        }
        return plan
    }
}
