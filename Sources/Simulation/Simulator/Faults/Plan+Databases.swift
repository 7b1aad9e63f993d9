// Plans for the keyspace `databases` (see "Databases" in Keyspace/DESIGN.md). They have the faults,
// the clients and the checkers of the other plans, in a cluster of one shard.

import ClusterEngine
import EmberCluster

extension Plan {
    /// One shard meets failovers, power cuts, copies, failing disks, key jobs or the archive.
    static func databases(_ random: inout SplitMix64) -> Plan {
        var plan = oneShard(&random)
        switch random.below(20) {
        case 0..<3:
            plan.keepingShare = 1_000
            plan.addPowerCuts(&random)
        case 3..<6:
            plan.keepingShare = 1_000
            plan.addInterruptedCopies(&random)
        case 6:
            plan.keepingShare = 1_000
            plan.addKeyDamage(&random)
        case 7:
            plan.keepingShare = 1_000
            plan.workload.largeUnitByteLimit = Workload().largeUnitByteLimit
            plan.addFullKeyDisks(&random)
        case 8, 9:
            plan.addFailovers(&random)
            plan.clients.hasKeyJobs = true
        case 10, 11:
            plan.faultDuration = 6_000_000_000
            if random.chance(300) { plan.addLostTail(&random) } else { plan.addFailovers(&random) }
            return random.chance(600) ? archiving(&random, in: plan) : restoring(&random, in: plan)
        case 12, 13: plan.addSpills(&random)
        default: plan.addFailovers(&random)
        }
        return plan
    }

    /// A short run with failovers.
    static func failingOverDatabases(_ random: inout SplitMix64) -> Plan {
        var plan = oneShard(&random)
        plan.faultDuration = 6_000_000_000
        plan.addFailovers(&random)
        return plan
    }

    /// The first node is the primary. Of the next two, one may be a spare that only votes. A fourth
    /// node may join as a replica.
    static func oneShard(_ random: inout SplitMix64) -> Plan {
        var plan = replicated(&random)
        plan.settings.forming.keyspace = .databases
        plan.spareCount = random.pick([0, 0, 1])
        plan.replicaCount = plan.spareCount + random.pick([1, 2, 2])
        plan.promisingShare = 500
        plan.hasWitness = random.chance(700)
        plan.faultDuration = 8_000_000_000
        plan.workload = Workload(drawnBy: &random)
        plan.workload.flushShare = random.pick([0, 5, 30])
        // Large units take most of the time of a run, above all on narrow links.
        if plan.connectionRoom < 20_000 || random.chance(700) {
            plan.workload.largeUnitByteLimit = 5_000
        }
        plan.workload.multiKeyShare = 100
        plan.workload.scriptShare = random.pick([0, 0, 300])
        return plan
    }

    /// Clients write much while a replica takes slow copies, so their effects spill to the disk.
    private mutating func addSpills(_ random: inout SplitMix64) {
        keepingShare = 1_000
        backlogByteLimit = 1
        connectionRoom = 2_000
        workload.largeValueShare = 300
        workload.largeUnitByteLimit = 5_000
        workload.flushShare = random.pick([0, 3])
        workload.partByteLimit = random.pick([1, 2])
        clients.thinkTime = 30_000_000
        for at: Int64 in [1_000_000_000, 4_500_000_000] {
            schedule.add(Fault(at: at, .kill(nodeCount + spareCount - 1), for: 300_000_000))
            schedule.add(Fault(at: at, .lag(20_000), for: 1_500_000_000))
        }
        if random.chance(500) { addFailovers(&random) }
    }

    private mutating func addFailovers(_ random: inout SplitMix64) {
        let families: [FaultFamily] = [.crash, .crash, .pause, .partition, .partition, .network]
        addFaults(families + [.clock], count: 3 + random.below(6), &random)
        addHandovers(&random)
    }
}
