// The scenarios of Raft, gossip, membership and forming.

import ClusterEngine
import EmberCluster

extension Scenario {
    static let controlPlane: [Scenario] = [
        Scenario("raft-1", "one node, its disk and its process") { random in
            var plan = Plan.varied(nodeCount: 1, &random)
            plan.addFaults([.crash, .pause, .disk, .clock], count: 8, &random)
            return plan
        },
        Scenario("raft-3", "three nodes; crashes, pauses, partitions") { random in
            var plan = Plan.varied(nodeCount: 3, &random)
            plan.addFaults([.crash, .pause, .partition, .network], count: 12, &random)
            return plan
        },
        Scenario("raft-5", "five nodes; crashes, pauses, partitions") { random in
            var plan = Plan.varied(nodeCount: 5, &random)
            plan.addFaults([.crash, .pause, .partition, .network], count: 16, &random)
            return plan
        },
        Scenario("raft-membership", "nodes join and leave while others fail") { random in
            var plan = Plan.varied(nodeCount: 3, spareCount: 3, &random)
            plan.addFaults([.membership], count: 6, &random)
            plan.addFaults([.crash, .pause, .partition, .network], count: 6, &random)
            return plan
        },
        Scenario("voters", "operators say who votes and leads while others fail") { random in
            var plan = Plan.varied(nodeCount: 4 + random.below(3), &random)
            plan.settings.voterControl.stabilizationTime = .milliseconds(500)
            plan.settings.voterControl.deadVoterTimeout = .milliseconds(1_000 + random.below(2_000))
            plan.disk.latencyMean = Int64(1 + random.below(40)) * 1_000_000
            plan.clients.thinkTime = 40_000_000
            plan.addFaults([.voters], count: 16, &random)
            plan.addFaults([.partition, .pause, .crash], count: 8, &random)
            return plan
        },
        Scenario("voter-count", "operators change the number of voters while nodes fail") {
            Plan.changingVoterCount(&$0)
        },
        Scenario("raft-storage", "disks tear, fail, fill, rot and crawl") { random in
            var plan = Plan.varied(nodeCount: random.chance(500) ? 3 : 5, &random)
            plan.addFaults([.crash, .disk], count: 14, &random)
            plan.addLoss([.rot], &random)
            return plan
        },
        Scenario("swim-10", "ten nodes under loss, crashes and one-way cuts") { random in
            var plan = Plan.varied(nodeCount: 10, &random)
            plan.network.loss = random.below(50)
            plan.faultDuration = 8_000_000_000
            plan.addFaults([.crash, .partition, .network], count: 8, &random)
            return plan
        },
        Scenario("swim-stall", "six nodes that stall for seconds") { random in
            var plan = Plan.varied(nodeCount: 6, &random)
            plan.addFaults([.pause], count: 14, &random)
            return plan
        },
        Scenario("partition-heal", "five nodes, splits of every kind") { random in
            var plan = Plan.varied(nodeCount: 5, &random)
            plan.addFaults([.partition], count: 10, &random)
            return plan
        },
        Scenario("isolation", "one is cut off or stopped for long, then another") { random in
            var plan = Plan.varied(nodeCount: 4 + random.below(3), &random)
            plan.addIsolations(&random)
            return plan
        },
        Scenario("stale-reads", "many readers while leaders stop and are cut off") { random in
            var plan = Plan.varied(nodeCount: 3, &random)
            plan.clients.thinkTime = 20_000_000
            plan.clients.topology = 6
            plan.clients.data = 0
            plan.faultDuration = 7_000_000_000
            plan.addFaults([.pause, .partition], count: 9, &random)
            return plan
        },
        Scenario("slow-disks", "leaders are lost while their disks are behind") { random in
            var plan = Plan.varied(nodeCount: random.chance(500) ? 3 : 5, &random)
            plan.disk.latencyMean = Int64(20 + random.below(100)) * 1_000_000
            plan.clients.thinkTime = 30_000_000
            plan.clients.topology = 4
            plan.faultDuration = 7_000_000_000
            plan.addFaults([.partition, .pause], count: 9, &random)
            return plan
        },
        Scenario("lease-drift", "clocks at the bound of drift, leaders cut off") { random in
            var plan = Plan.varied(nodeCount: 3, &random)
            // Two clocks may differ by the bound, so each by half of it.
            plan.driftMax = plan.settings.clockDriftPermille * 1_000 / 2
            plan.clients.topology = 3
            plan.addFaults([.clock, .partition, .pause], count: 14, &random)
            return plan
        },
        Scenario("slots-return", "slots go from shard to shard and back, under writes") { random in
            var plan = Plan.varied(nodeCount: 2 + random.below(2), &random)
            plan.clients.thinkTime = 30_000_000
            plan.clients.topology = 4
            plan.clients.data = 6
            plan.addFaults([.crash, .pause, .partition], count: 4, &random)
            return plan
        },
        Scenario("rolling-restart", "one after the other stops and comes back") { random in
            var plan = Plan.varied(nodeCount: random.chance(500) ? 3 : 5, &random)
            plan.addRollingRestart(&random)
            return plan
        },
        Scenario("lost-disk", "a node comes back without its disk, or its log") { random in
            var plan = Plan.varied(nodeCount: random.chance(500) ? 3 : 5, &random)
            plan.addLoss([.wipe, .log], &random)
            plan.addFaults([.crash, .partition], count: 6, &random)
            return plan
        },
        Scenario("old-disk", "a node comes back with an old copy of its disk") { random in
            var plan = Plan.varied(nodeCount: random.chance(500) ? 3 : 5, &random)
            plan.addRollBack(&random)
            return plan
        },
        Scenario("equal-boots", "an old disk that has started as often as its node") { random in
            var plan = Plan.varied(nodeCount: 3, &random)
            plan.addEqualBoots(&random)
            return plan
        },
        Scenario("copies", "processes are started on copies of running nodes' disks") { random in
            var plan = Plan.varied(nodeCount: random.chance(300) ? 1 : 3, spareCount: 2, &random)
            plan.addCopies(&random)
            return plan
        },
        Scenario("wrong-topology", "nodes come back with a topology that is wrong") { random in
            var plan = Plan.varied(nodeCount: 3 + random.below(6), &random)
            plan.addMisleadings(&random)
            return plan
        },
        Scenario("full-disk", "disks without space") { random in
            var plan = Plan.varied(nodeCount: 3, &random)
            plan.addFaults([.fullDisk], count: 6, &random)
            plan.addFaults([.crash, .network], count: 3, &random)
            return plan
        },
        Scenario("hanging-disk", "writes that do not end for seconds") { random in
            var plan = Plan.varied(nodeCount: random.chance(500) ? 3 : 5, &random)
            plan.clients.topology = 3
            plan.addHangingDisks(&random)
            plan.addFaults([.pause, .partition], count: 3, &random)
            return plan
        },
        Scenario("clock-jump", "wall clocks jump, monotonic ones drift") { random in
            var plan = Plan.varied(nodeCount: 3, &random)
            plan.addFaults([.clock], count: 12, &random)
            plan.addFaults([.crash, .pause], count: 4, &random)
            return plan
        },
        Scenario("joining", "a cluster grows while it is being hurt") { random in
            var plan = Plan.varied(nodeCount: 1 + random.below(3), spareCount: 4, &random)
            plan.addJoins(&random)
            plan.addFaults([.crash, .partition, .network], count: 5, &random)
            return plan
        },
        Scenario("functions", "libraries change while nodes join and fail") {
            .changingFunctions(&$0)
        },
        Scenario("users", "credentials are revoked while nodes join and fail") {
            .changingUsers(&$0)
        },
        Scenario("meetings", "lone nodes meet, all at once, while others fail") { random in
            var plan = Plan(nodeCount: 2 + random.below(4))
            plan.isScattered = true
            plan.spreadsSlots = random.chance(500)
            plan.vary(&random)
            plan.faultDuration = 4_000_000_000
            plan.addMeetings(&random)
            if random.chance(600) {
                plan.addFaults([.crash, .pause, .partition, .network], count: 4, &random)
            }
            return plan
        },
        Scenario("versions", "binaries are upgraded and rolled back under faults") { random in
            var plan = Plan.varied(nodeCount: 3 + random.below(3), spareCount: 2, &random)
            plan.addVersions(&random)
            plan.addFaults([.crash, .pause, .partition, .network], count: random.below(8), &random)
            return plan
        },
        Scenario("stored-versions", "upgrades and rollbacks with key files and an archive") {
            random in
            var cluster = Plan.replicated(&random)
            cluster.addVersions(&random)
            cluster.addFaults([.crash, .network], count: random.below(3), &random)
            return .archiving(&random, in: cluster)
        },
        Scenario("founders", "nodes form and grow their cluster by themselves") {
            .founders(&$0)
        },
        Scenario("moved-founders", "all nodes restart at new addresses, with new founders") {
            .movedFounders(&$0)
        },
        Scenario("lockouts", "nodes lock clients out while they and their leaders fail") { random in
            var plan = Plan.varied(nodeCount: random.chance(500) ? 3 : 5, &random)
            plan.addFaults([.crash, .pause, .partition], count: 8, &random)
            // Some end among the other faults, and the rest long after them.
            let end = plan.schedule.end + 2 * LockoutChecker.delayLimit
            for node in 0..<plan.nodeCount {
                let start = plan.drawMoment(&random)
                let short = Int64(500 + random.below(4_500)) * 1_000_000
                let length = random.chance(500) ? short : max(short, end - start)
                plan.schedule.add(Fault(at: start, .lockOut(node), for: length))
            }
            return plan
        },
        Scenario("lost-quorum", "most voters are lost or cut off, and operators recover") {
            .losingQuorum(&$0)
        },
        Scenario("stranded-leader", "a lost quorum leaves survivors whose logs differ") {
            .strandedLeader(&$0)
        },
        Scenario("swarm", "everything drawn anew for each seed") { random in
            var plan = Plan.varied(
                nodeCount: [1, 2, 3, 3, 4, 5, 5, 7][random.below(8)], spareCount: random.below(3),
                &random)
            plan.drawSwarm(&random)
            return plan
        },
    ]
}

extension Plan {
    /// Snapshots are frequent, so nodes that join or come back install one.
    fileprivate static func changingFunctions(_ random: inout SplitMix64) -> Plan {
        var plan = Plan.varied(nodeCount: 1 + random.below(4), spareCount: 3, &random)
        plan.settings.snapshotByteThreshold = random.pick([1_000, 4_000])
        plan.disk.latencyMean = Int64(1 + random.below(20)) * 1_000_000
        plan.clients.functions = 4
        plan.clients.topology = 1
        plan.clients.data = 0
        plan.addJoins(&random)
        plan.addFaults([.crash, .pause, .partition, .network], count: 8, &random)
        return plan
    }
}
