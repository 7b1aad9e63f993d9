// The scenarios of replicas, failovers and key files.

import EmberCluster

extension Scenario {
    static let replication: [Scenario] = [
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
        Scenario("torn-overwrites", "power fails while records overwrite zeros") { random in
            var plan = Plan.keepingKeys(&random)
            plan.disk.cutsOverwrites = true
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
        Scenario("slow-loads", "a shard restarts, and its primary loads its keys for long") {
            var plan = Plan.keepingKeys(&$0)
            plan.addSlowLoad(&$0)
            return plan
        },
        Scenario(
            "unreported-writes", "a primary loses power with writes that its replicas lack",
            draw: Plan.unreportedWrites),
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
        Scenario(
            "observers", "a shard outside the Raft group loses its primary, and is cut off",
            draw: Plan.observers),
        Scenario("broken-copies", "a second failure while a replica is copied") { random in
            var plan = Plan.keepingKeys(&random)
            plan.addInterruptedCopies(&random)
            return plan
        },
        Scenario("databases", "one shard serves several databases while its nodes fail") {
            .databases(&$0)
        },
    ]
}
