// The scenarios of the autopilot, lasting faults, maintenances and the archive.

import EmberCluster

extension Scenario {
    static let operations: [Scenario] = [
        Scenario("autopilot", "the planner repairs shards while nodes fail and leave") {
            .repairing(&$0)
        },
        Scenario("reshaping", "the planner forms and empties shards while nodes fail") {
            .reshaping(&$0)
        },
        Scenario("planner-races", "a replica dies, or the spec changes, just before a step") {
            .racingPlanner(&$0)
        },
        Scenario("shared-hosts", "shards begin on one host each, and nodes fail as they part") {
            .sharingHosts(&$0)
        },
        Scenario("mixed-hosts", "nine nodes begin on three hosts in any order, and some fail") {
            .mixingHosts(&$0)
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
        Scenario("lost-zones", "a zone dies, freezes or is cut off, and then comes back") {
            .lostZone(&$0)
        },
        Scenario("long-commands", "a primary computes for seconds, and is stuck later") {
            .longCommand(&$0)
        },
        Scenario("maintenance", "scripts race for maintenances, and kill what they get") {
            .maintaining(&$0)
        },
        Scenario("maintenance-faults", "maintenances race while nodes fail and the spec changes") {
            .maintainingAmongFaults(&$0)
        },
        Scenario("grant-races", "handovers to a node race with the grant of its maintenance") {
            .racingGrants(&$0)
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
        Scenario("archive-takeover", "the survivors of a lost quorum take the archive over") {
            .takingArchiveOver(&$0)
        },
    ]
}
