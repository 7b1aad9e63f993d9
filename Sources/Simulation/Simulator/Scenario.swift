import ClusterEngine
import EmberCluster
import Keyspace

/// A family of runs: what the cluster is, and what goes wrong, drawn from the seed.
package struct Scenario: Sendable {
    package let name: String
    /// One line for `ember-sim scenarios`.
    package let summary: String
    let draw: @Sendable (inout SplitMix64) -> Plan

    private init(
        _ name: String, _ summary: String, draw: @escaping @Sendable (inout SplitMix64) -> Plan
    ) {
        self.name = name
        self.summary = summary
        self.draw = draw
    }

    /// The plan of one seed, with its schedule.
    package func plan(seed: UInt64) -> Plan {
        var random = RandomStreams(seed: seed).stream("plan of \(name)")
        return draw(&random)
    }

    package static func named(_ name: String) -> Scenario? { all.first { $0.name == name } }

    package static let all: [Scenario] = [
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
        Scenario("failovers", "primaries with replicas stop, stall and are cut off") { random in
            var plan = Plan.replicated(&random)
            plan.addFaults([.crash, .pause, .partition, .network, .clock], count: 8, &random)
            plan.addHandovers(&random)
            plan.hasWitness = random.chance(700)
            plan.workload = Workload(drawnBy: &random)
            return plan
        },
        Scenario("last-effects", "primaries die while effects are on their way") { random in
            var plan = Plan(nodeCount: 3)
            plan.drawReplicas(&random)
            plan.hasWitness = true
            plan.promisingShare = 0
            plan.killsAfterWrites = true
            plan.network.latencyMin = 2_000_000
            return plan
        },
        Scenario("own-settings", "nodes differ in their settings, and leases change") {
            .ownSettings(&$0)
        },
        Scenario("lease-timing", "timings follow a lease that changes") {
            .ownSettings(&$0, followsLease: true)
        },
        Scenario("stuck-threads", "threads of the data path stop for seconds") { random in
            var plan = Plan.replicated(&random)
            plan.addStalls(&random)
            plan.addFaults([.pause, .network], count: random.below(3), &random)
            return plan
        },
        Scenario("late-replicas", "a primary dies before its replica is listed") { random in
            var plan = Plan.replicated(&random)
            plan.addLateReplica(&random)
            plan.hasWitness = random.chance(700)
            return plan
        },
        Scenario("power-cuts", "machines with keys on their disks lose power") { random in
            var plan = Plan.replicated(&random)
            plan.keepingShare = 1_000
            plan.addPowerCuts(&random)
            plan.workload = Workload(drawnBy: &random)
            return plan
        },
        Scenario("full-key-disks", "the disks of the keys fill up and hang") { random in
            var plan = Plan.keepingKeys(&random)
            plan.addFullKeyDisks(&random)
            return plan
        },
        Scenario("damaged-keys", "flushed keys are damaged, and members are away") { random in
            var plan = Plan.keepingKeys(&random)
            plan.addKeyDamage(&random)
            return plan
        },
        Scenario("late-primaries", "a primary that wrote alone returns late, or damaged") {
            var plan = Plan.keepingKeys(&$0)
            plan.addLatePrimaries(&$0)
            return plan
        },
        Scenario("durability-switches", "power fails while nodes start and stop flushing") {
            var plan = Plan.keepingKeys(&$0)
            plan.addDurabilitySwitches(&$0)
            return plan
        },
        Scenario(
            "lagging-switch", "a primary fails just after a switch to sync",
            draw: Plan.laggingSwitch),
        Scenario(
            "cut-off-replicas", "replicas are cut off for long, and restart",
            draw: Plan.cutOffReplicas),
        Scenario("broken-copies", "a second failure while a replica is copied") { random in
            var plan = Plan.keepingKeys(&random)
            plan.addInterruptedCopies(&random)
            return plan
        },
        Scenario("slot-moves", "slots move with their keys while others fail") {
            .moving(&$0) { $0.addSlotMoves(count: $1, &$2) }
        },
        Scenario("migrations", "slots move in ranges, and jobs are cancelled") {
            .moving(&$0) { $0.addMigrations(count: $1, &$2) }
        },
        Scenario("migration-steps", "each party of a migration dies at each of its steps") {
            random in
            var plan = Plan.replicated(&random)
            plan.addAmbushes(on: MoveParty.processes, at: MoveStep.allCases, &random)
            plan.hasWitness = random.chance(700)
            return plan
        },
        Scenario("busy-copies", "keys change in every way while they are copied") {
            .busyCopies(&$0)
        },
        Scenario("collections", "values of all types change while they are copied") {
            var plan = Plan.busyCopies(&$0)
            plan.workload.flushShare = $0.pick([0, 3])
            plan.workload.collectionShare = 850
            plan.workload.blockingShare = $0.pick([0, 200])
            return plan
        },
        Scenario("scripts", "scripts meet copies, moves, open slots and their limit") {
            var plan = $0.chance(300) ? Plan.openingSlots(&$0) : .busyCopies(&$0)
            plan.workload.flushShare = $0.pick([0, 3])
            plan.workload.collectionShare = $0.pick([0, 700])
            plan.workload.blockingShare = $0.pick([0, 100])
            plan.workload.scriptShare = 600
            return plan
        },
        Scenario("full-memory", "clients and moves meet the memory limits of nodes") {
            .fullMemory(&$0)
        },
        Scenario("full-caches", "nodes evict for clients and for moves") { random in
            var plan = Plan.fullMemory(&random)
            plan.workload.evictionPolicy = random.pick(EvictionPolicy.allCases.filter(\.evicts))
            return plan
        },
        Scenario("open-slots", "keys move one by one, and clients follow by ASK") {
            .openingSlots(&$0)
        },
        Scenario("key-jobs", "keys are deleted by pattern while primaries fail") {
            .keyJobs(&$0)
        },
        Scenario("messages", "clients subscribe and publish while nodes join and fail") {
            .messages(&$0)
        },
        Scenario("scans", "all keys are listed while they move and primaries fail") {
            .scanning(&$0)
        },
        Scenario("surveys", "nodes ask each other for reports while they fail") {
            .surveying(&$0)
        },
        Scenario("blackouts", "all machines lose power while slots change hands") { random in
            var plan = Plan.replicated(&random)
            plan.keepingShare = 1_000
            plan.addAmbushes(on: [.everybody], at: [.complete, .moved, .moved, .moved], &random)
            return plan
        },
        Scenario("founders", "nodes form and grow their cluster by themselves") {
            .founders(&$0)
        },
        Scenario("moved-founders", "all nodes restart at new addresses, with new founders") {
            .movedFounders(&$0)
        },
        Scenario("autopilot", "the planner repairs shards while nodes fail and leave") {
            .repairing(&$0)
        },
        Scenario("reshaping", "the planner forms and empties shards while nodes fail") {
            .reshaping(&$0)
        },
        Scenario("shared-hosts", "shards begin on one host each, and nodes fail as they part") {
            .sharingHosts(&$0)
        },
        Scenario("balance", "the planner balances a Zipf load, and then ignores noise") {
            .balancing(&$0)
        },
        Scenario("lasting-faults", "nodes stay sick, cut off or dead to the end of the run") {
            .lastingFaults(.judged, &$0)
        },
        Scenario("autopilot-harm", "the same lasting faults, with and without the autopilot") {
            .lastingFaults(.compared, &$0)
        },
        Scenario("cut-links", "links stay cut, and shards must serve through relays") {
            .cutLinks(&$0)
        },
        Scenario("stalls", "groups of nodes stall or lack CPU time, and shards must serve") {
            .stalls(&$0)
        },
        Scenario("stalls-faults", "stalls raise the lease while nodes crash and are cut off") {
            .stallsAndFaults(&$0)
        },
        Scenario("late-returns", "a replaced primary returns with writes that its shard lacks") {
            .lateReturn(&$0)
        },
        Scenario("second-faults", "a fault follows one that has passed or was planned") {
            .secondFault(&$0)
        },
        Scenario("dying-hosts", "a primary loses touch with its only replica") { .dyingHost(&$0) },
        Scenario("lost-machines", "a machine of a shard with two replicas is sick, then destroyed")
        {
            .lostMachine(&$0)
        },
        Scenario("long-commands", "a primary computes for seconds, and is stuck later") {
            .longCommand(&$0)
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
        Scenario("maintenance", "scripts race for maintenances, and kill what they get") {
            .maintaining(&$0)
        },
        Scenario("maintenance-faults", "maintenances race while nodes fail and the spec changes") {
            .maintainingAmongFaults(&$0)
        },
        Scenario("archive", "backups and streams go to a bucket that fails, as nodes do") {
            .archiving(&$0)
        },
        Scenario("damaged-archive", "the bucket loses, changes, hides and refuses objects") {
            .damagingArchive(&$0)
        },
        Scenario("restores", "a restore undoes a mistake while nodes and the bucket fail") {
            .restoring(&$0)
        },
        Scenario("closed-slots", "a restore keeps clients out of its slots while nodes fail") {
            .closingSlots(&$0)
        },
        Scenario("lost-shards", "a shard is lost for good, often while the bucket is away") {
            .losingShard(&$0)
        },
        Scenario("lost-quorum", "most voters are lost or cut off, and operators recover") {
            .losingQuorum(&$0)
        },
        Scenario("databases", "one shard serves several databases while its nodes fail") {
            .databases(&$0)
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
    /// Slots change hands, and primaries, while nodes and the network fail.
    fileprivate static func moving(
        _ random: inout SplitMix64, _ addMoves: (inout Plan, Int, inout SplitMix64) -> Void
    ) -> Plan {
        var plan = Plan.replicated(&random)
        addMoves(&plan, 4 + random.below(30), &random)
        plan.addFaults(
            [.crash, .pause, .partition, .network, .clock], count: random.below(8), &random)
        if random.chance(500) { plan.addHandovers(&random) }
        plan.hasWitness = random.chance(700)
        plan.workload = Workload(drawnBy: &random)
        return plan
    }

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

    /// Slow copies of all kinds meet every kind of request.
    fileprivate static func busyCopies(_ random: inout SplitMix64) -> Plan {
        var plan = moving(&random) { $0.addMigrations(count: 10 + $1, &$2) }
        plan.clients.thinkTime = 15_000_000
        plan.connectionRoom = random.pick([300, 2_000])
        plan.workload.flushShare = random.pick([5, 30])
        plan.workload.multiKeyShare = 150
        plan.workload.watchShare = 100
        plan.workload.expiryShare = 200
        plan.workload.largeValueShare = 300
        plan.workload.migrationRate = random.pick([5_000, 20_000])
        return plan
    }

    /// Clients and moves fill nodes with limits of their own.
    fileprivate static func fullMemory(_ random: inout SplitMix64) -> Plan {
        var plan = moving(&random) { $0.addMigrations(count: 10 + $1, &$2) }
        plan.connectionRoom = max(plan.connectionRoom, 20_000)
        plan.workload.migrationRate = 200_000
        plan.workload.memoryByteLimit = random.pick([20_000, 150_000])
        return plan
    }
}
