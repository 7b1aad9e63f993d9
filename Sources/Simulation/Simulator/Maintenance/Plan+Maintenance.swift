// The plans of runs in which scripts race for maintenances (see "Maintenances" in
// ClusterEngine/DESIGN.md).

import ClusterEngine
import EmberCluster

/// The part that maintenances play in a run.
enum MaintenanceMode: Sendable {
    /// They meet all faults, and a spec that changes.
    case amongFaults
    /// They are all that goes wrong, in a cluster that is converged.
    case alone
    /// The same, after an operator has removed the spec.
    case aloneWithoutSpec
}

extension Plan {
    var maintenances: MaintenanceMode? { autopilot?.maintenances }

    /// Whether nodes stop only under a maintenance. No thread stalls either.
    var hasOnlyMaintenances: Bool { maintenances != nil && maintenances != .amongFaults }

    /// In `sync` with two replicas, in `sync` with one and spares, or in `async` with one.
    static func maintaining(_ random: inout SplitMix64) -> Plan {
        let (isSynchronous, replicas) = random.pick([(true, 2), (true, 1), (false, 1)])
        let needsSpares = isSynchronous && replicas == 1
        let shardCount = replicas == 2 ? 2 : 2 + random.below(2)
        let changesShards = !isSynchronous && random.chance(300)
        let spareCount = changesShards ? 2 : random.pick([0, 0, 1]) + (needsSpares ? 1 : 0)
        let all = shardCount * (1 + replicas) + spareCount

        var plan = varied(nodeCount: shardCount, &random)
        plan.drawReplicas(&random)
        // The planner makes the other replicas.
        plan.spareCount = all - shardCount
        plan.replicaCount = 1
        plan.promisingShare = isSynchronous ? 1_000 : 0
        plan.hasWitness = random.chance(400)
        plan.clients.thinkTime = 150_000_000
        plan.workload.hasLargeBatches = true
        plan.settings.voterControl.stabilizationTime = .seconds(1)
        plan.settings.voterControl.deadVoterTimeout = .seconds(random.pick([1, 5]))
        plan.faultDuration = 5_000_000_000

        var spec = ClusterSpec(
            shardCount: changesShards ? shardCount : nil, replicasPerShard: replicas)
        spec.repairWait = .milliseconds(1_000 + random.below(2_000))
        spec.holdTime = .zero
        spec.loadMode = .off
        let zones = (0..<all).map { AutopilotPlan.zoneNames[$0 % 3] }
        let hosts = zones.map { "\($0)\(random.below(2))" }
        plan.autopilot = AutopilotPlan(spec: spec, zones: zones, hosts: hosts)
        let hasSpec = needsSpares || changesShards || random.chance(500)
        plan.autopilot?.maintenances = hasSpec ? .alone : .aloneWithoutSpec
        plan.addScripts(count: 5 + random.below(8), &random)
        if changesShards {
            let request = Fault.Action.request(.shards, shardCount + random.pick([-1, 1]))
            plan.schedule.add(Fault(at: plan.drawMoment(&random), request))
        }
        return plan
    }

    /// Operators keep asking for a handover to a node while the leader decides about its window.
    static func racingGrants(_ random: inout SplitMix64) -> Plan {
        var plan = maintaining(&random)
        plan.schedule = Schedule()
        for number in 0..<4 {
            let node = random.below(plan.nodeCount + plan.spareCount)
            var at = Int64(500 + 1_100 * number) * 1_000_000
            plan.schedule.add(Fault(at: at, .maintain(node, .node, .early), for: 100_000_000))
            for _ in 0..<8 {
                at += Int64(1_000 + random.below(5_000)) * 1_000
                plan.schedule.add(Fault(at: at, .handOver(node)))
            }
        }
        return plan
    }

    /// A run of `autopilot` or `reshaping`, with scripts.
    static func maintainingAmongFaults(_ random: inout SplitMix64) -> Plan {
        var plan = random.chance(600) ? repairing(&random) : reshaping(&random)
        plan.autopilot?.maintenances = .amongFaults
        plan.addScripts(count: 4 + random.below(8), &random)
        return plan
    }

    private mutating func addScripts(count: Int, _ random: inout SplitMix64) {
        var at: Int64 = 0
        for number in 0..<count {
            // Some ask at the same moment.
            if number == 0 || random.chance(600) { at = drawMoment(&random) }
            let node = random.below(nodeCount + spareCount)
            let scope: ScriptScope = random.chance(500) ? .node : random.pick(ScriptScope.allCases)
            let ending: ScriptEnding = random.pick(ScriptEnding.allCases + [.early, .restart])
            // Some nodes are down for longer than the planner waits.
            let absence = 50 + random.below(random.chance(200) ? 6_000 : 1_000)
            schedule.add(
                Fault(at: at, .maintain(node, scope, ending), for: Int64(absence) * 1_000_000))
            // An operator's handover to the node races with the grant.
            if random.chance(300) {
                schedule.add(Fault(at: at + Int64(random.below(20_000)) * 1_000, .handOver(node)))
            }
        }
    }
}
