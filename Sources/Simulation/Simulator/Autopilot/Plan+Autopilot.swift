// The plans of runs in which the cluster has a spec, and its nodes run the planner (see
// "Planner and impact" in ClusterEngine/DESIGN.md).

import EmberCluster

/// The first spec of a run, and where its nodes stand. The arrays are by ``SimNode/index``.
struct AutopilotPlan: Sendable {
    var spec: ClusterSpec
    let zones: [String]
    var hosts: [String]
    /// Nil if the clients are all the load that there is.
    var load: LoadPlan?
    /// Nil if nobody asks for maintenances. The nodes do not run the loop that grants them then.
    var maintenances: MaintenanceMode?
    /// Nil if the run heals its faults.
    var lasting: LastingMode?
    /// Whether the first replicas are dealt out evenly, instead of two for each primary.
    var hasEqualShards = false

    static let zoneNames = ["a", "b", "c"]
}

/// The state of the load and of the scripts in a run with an ``AutopilotPlan``.
struct AutopilotRun {
    var load: ZipfLoad?
    /// True in the phases in which nodes stop only under a maintenance.
    var hasOnlyMaintenances = false
    /// The scripts send no further request, and kill nothing.
    var areScriptsStopped = false
    /// Empty unless the faults last.
    var service = ServiceRecord()
}

extension Plan {
    /// Members are lost, leave and come back. No slot moves, so shards may refuse writes.
    static func repairing(_ random: inout SplitMix64) -> Plan {
        piloted(movesSlots: false, &random)
    }

    /// The number of shards changes too.
    static func reshaping(_ random: inout SplitMix64) -> Plan {
        var plan = piloted(movesSlots: true, &random)
        let all = plan.nodeCount + plan.spareCount
        for _ in 0...random.below(3) {
            let at = plan.drawMoment(&random)
            // The slots must not go to a shard that has just lost a copy.
            if random.chance(400) {
                plan.schedule.add(Fault(at: at, .kill(random.below(all)), for: time(3_000)))
            }
            let request = Fault.Action.request(.shards, 1 + random.below(4))
            plan.schedule.add(Fault(at: at + time(300), request))
            if random.chance(200) {
                let cancel = Fault.Action.cancel(random.below(all))
                plan.schedule.add(Fault(at: at + time(300 + random.below(500)), cancel))
            }
        }
        if random.chance(300) {
            let ambush = Fault.Action.ambush(
                random.pick(MoveParty.processes), random.pick(MoveStep.allCases))
            plan.schedule.add(Fault(at: 0, ambush, for: time(50 + random.below(6_000))))
        }
        return plan
    }

    /// Two or three shards each have both members on one host. Most runs have no spare, so the
    /// shards must exchange replicas, and in some a process fails during the first copy.
    static func sharingHosts(_ random: inout SplitMix64) -> Plan {
        let spareCount = random.pick([0, 0, 0, 1])
        var plan = piloted(size: (all: 6 + spareCount, shards: 3), movesSlots: false, &random)
        plan.replicaCount = 3
        plan.promisingShare = 200
        var spec = drawSpec(shardCount: nil, &random)
        spec.replicasPerShard = 1
        let numbers = [0, 1, 2] + (0..<spareCount).map { _ in random.below(3) }
        let hosts = (numbers + [0, 1, random.below(3)]).map { AutopilotPlan.zoneNames[$0] }
        // The Helm chart makes each machine a zone, unless the machine has one.
        let zones = random.chance(500) ? hosts : hosts.map { _ in "z" }
        plan.autopilot = AutopilotPlan(spec: spec, zones: zones, hosts: hosts, hasEqualShards: true)
        if random.chance(500) {
            let failure = random.pick([CopyFailure.primary, .primaryPower, .replica, .both])
            plan.schedule.add(
                Fault(at: 0, .interrupt(failure), for: time(random.pick([50, 5_000]))))
        }
        return plan
    }

    /// Nine nodes stand on three hosts in any order, as pods do after a drain. A shard with two of
    /// its three copies on one host must exchange a replica if its writes need two copies.
    static func mixingHosts(_ random: inout SplitMix64) -> Plan {
        var plan = piloted(size: (all: 9, shards: 3), movesSlots: false, &random)
        plan.replicaCount = 6
        plan.promisingShare = 1_000
        var spec = drawSpec(shardCount: nil, &random)
        spec.replicasPerShard = 2
        let hosts = (0..<9).map { AutopilotPlan.zoneNames[$0 % 3] }.shuffled(using: &random)
        let zones = random.chance(500) ? hosts : hosts.map { _ in "z" }
        plan.autopilot = AutopilotPlan(spec: spec, zones: zones, hosts: hosts, hasEqualShards: true)
        return plan
    }

    /// The facts change between a plan and its step. First a replica dies that has just answered
    /// the leader, while two shards wait to merge. Then the spec changes faster than steps commit.
    static func racingPlanner(_ random: inout SplitMix64) -> Plan {
        var plan = piloted(size: (all: 4, shards: 2), movesSlots: true, &random)
        plan.replicaCount = 2
        // Under `async`, the dead replica stays in the in-sync set. Its witness tells the leader.
        plan.promisingShare = 200
        plan.hasWitness = true
        var spec = drawSpec(shardCount: 2, &random)
        spec.replicasPerShard = 1
        let zones = [0, 1, 1, 0].map { AutopilotPlan.zoneNames[$0] }
        let hosts = zones.indices.map { "host\($0)" }
        plan.autopilot = AutopilotPlan(spec: spec, zones: zones, hosts: hosts, hasEqualShards: true)

        let death = time(3_000 + random.below(1_000))
        plan.schedule = Schedule()
        plan.schedule.add(Fault(at: time(1_000), .request(.pause, 8_000)))
        plan.schedule.add(Fault(at: time(1_100), .request(.shards, 1)))
        plan.schedule.add(Fault(at: death, .kill(2 + random.below(2)), for: time(2_000)))
        plan.schedule.add(Fault(at: death + time(20), .request(.resume, 0)))
        let interval = time(4 + random.below(20))
        for number in 0..<12 {
            let request = Fault.Action.request(.replicas, [2, 0, 1][number % 3])
            plan.schedule.add(Fault(at: time(9_000) + Int64(number) * interval, request))
        }
        plan.faultDuration = time(10_000)
        return plan
    }

    private static func time(_ milliseconds: Int) -> Int64 { Int64(milliseconds) * 1_000_000 }

    private static func piloted(
        size: (all: Int, shards: Int)? = nil, movesSlots: Bool, _ random: inout SplitMix64
    ) -> Plan {
        // Faults choose among `nodeCount` nodes, so all count as such until the faults are drawn.
        let all = size?.all ?? 6 + random.below(4)
        let shardCount = size?.shards ?? 2 + random.below(2)
        var plan = varied(nodeCount: all, &random)
        plan.drawReplicas(&random)
        plan.spareCount = 0
        plan.hasWitness = random.chance(700)
        plan.workload = Workload(drawnBy: &random)
        plan.workload.hasLargeBatches = true
        var families: [FaultFamily] = [.crash, .crash, .pause, .partition, .network]
        // The checker cannot judge holds once a clock has jumped.
        if random.chance(300) { families += [.clock, .disk, .fullDisk] }
        plan.addFaults(families, count: random.below(7), &random)
        plan.addHandovers(&random)
        plan.addAbsences(&random)
        plan.addRequests(&random)

        plan.nodeCount = shardCount
        plan.spareCount = all - shardCount
        plan.replicaCount = 1 + random.below(min(plan.spareCount, 2 * shardCount))
        let zoneCount = random.pick([2, 3, 3])
        let zones = (0..<all).map { AutopilotPlan.zoneNames[$0 % zoneCount] }
            .shuffled(using: &random)
        let spec = drawSpec(shardCount: movesSlots ? shardCount : nil, &random)
        let hosts = zones.map { "\($0)\(random.below(2))" }
        plan.autopilot = AutopilotPlan(spec: spec, zones: zones, hosts: hosts)
        return plan
    }

    private static func drawSpec(shardCount: Int?, _ random: inout SplitMix64) -> ClusterSpec {
        var spec = ClusterSpec(shardCount: shardCount, replicasPerShard: random.pick([1, 1, 1, 2]))
        spec.failureDomain = random.pick([.zone, .zone, .host])
        // Only a long wait shows that a shard which refuses writes has a shorter one.
        spec.repairWait = .milliseconds(random.chance(100) ? 7_000 : 1_000 + random.below(3_000))
        spec.holdTime = .milliseconds(random.pick([0, 3_000, 6_000]))
        spec.loadMode = .off
        return spec
    }

    /// Nodes are away for longer than the wait, or for ever.
    private mutating func addAbsences(_ random: inout SplitMix64) {
        let victims = Array(0..<nodeCount).shuffled(using: &random)
        for node in victims.suffix(random.pick([0, 0, 1, 1, 1, 2, 2, 3])) {
            schedule.add(Fault(at: drawMoment(&random), .destroy(node)))
        }
        // Some fail together: one, two, or more than a third.
        let at = drawMoment(&random) / 2
        let everybody = (UInt64(1) << UInt64(nodeCount)) - 1
        for node in victims.prefix(random.pick([1, 1, 2, nodeCount / 3 + 1])) {
            let alone = UInt64(1) << UInt64(node)
            let action: Fault.Action = random.pick([
                .kill(node), .kill(node), .crash(node), .pause(node),
                .split(alone, everybody & ~alone),
            ])
            schedule.add(Fault(at: at, action, for: Self.time(3_000 + random.below(6_000))))
        }
        if random.chance(300) {
            let failure = random.pick([CopyFailure.primary, .primaryPower, .replica, .both])
            schedule.add(
                Fault(at: at, .interrupt(failure), for: Self.time(50 + random.below(5_000))))
        }
    }

    private mutating func addRequests(_ random: inout SplitMix64) {
        for _ in 0..<random.below(6) {
            var at = drawMoment(&random)
            func add(_ request: OperatorRequest, _ value: Int, after milliseconds: Int = 0) {
                at += Self.time(milliseconds)
                schedule.add(Fault(at: at, .request(request, value)))
            }
            switch random.below(8) {
            case 0: add(.replicas, random.below(3))
            case 1:
                // The second request meets the step that the first has caused.
                add(.replicas, random.below(3))
                add(.replicas, random.below(3), after: 1 + random.below(15))
            case 2: add(.zones, random.below(1 << AutopilotPlan.zoneNames.count))
            case 3: add(.domain, random.below(ClusterSpec.FailureDomain.allCases.count))
            case 4:
                add(random.pick([.shape, .primaries]), random.pick([0, 1, 1, 2]))
                add(.apply, 0, after: 100 + random.below(3_000))
            case 5:
                add(.pause, 500 + random.below(8_000))
                if random.chance(500) { add(.resume, 0, after: 100 + random.below(3_000)) }
            default:
                let node = random.below(nodeCount)
                add(.leaving, node)
                if random.chance(300) { add(.staying, node, after: 1 + random.below(3_000)) }
            }
        }
    }
}
