// The plans of runs in which a whole zone fails and comes back (see "A lost zone is one event" in
// ClusterEngine/DESIGN.md).

import EmberCluster

extension Plan {
    /// The first layout has zones of three, two and three nodes, so that most of its zones have
    /// more than a third of the nodes.
    private static let zonedLayouts: [(shards: Int, replicas: Int, spares: Int)] = [
        (3, 1, 2), (3, 1, 2), (3, 1, 1), (3, 1, 3), (2, 2, 2),
    ]

    /// The nodes of a zone die, freeze or are cut off for longer than a repair takes. They return
    /// one by one, and may fail once more. In some runs another node fails meanwhile.
    static func lostZone(_ random: inout SplitMix64) -> Plan {
        let isAlone = random.chance(750)
        var plan = converged(random.pick(zonedLayouts), .lostZone(isAlone: isAlone), &random)
        let wait = random.pick([6_000, 9_000])
        plan.autopilot?.spec.repairWait = .milliseconds(wait)
        let zones = plan.autopilot?.zones ?? []
        let zone = random.pick(AutopilotPlan.zoneNames)
        let victims = zones.indices.filter { zones[$0] == zone }
        let others = zones.indices.filter { zones[$0] != zone }
        plan.schedule = Schedule([Fault(at: 0, .transfer(random.below(zones.count)))])

        let begin = 4_000
        let length = wait + LostZoneRules.reactionTime * 1_000 + 3_000
        let kind = random.below(4)
        func fail(at start: Int, for length: Int) {
            guard kind > 0 else {
                let split = Fault.Action.split(mask(of: victims), mask(of: others))
                return plan.schedule.add(Fault(at: time(start), split, for: time(length)))
            }
            for node in victims {
                let action: Fault.Action = [.kill(node), .crash(node), .pause(node)][kind - 1]
                let absence = time(length + random.below(2_000))
                plan.schedule.add(Fault(at: time(start), action, for: absence))
            }
        }
        fail(at: begin, for: length)
        var end = begin + length + 2_000
        if random.chance(300) {
            fail(at: end + 2_000, for: 4_000)
            end += 8_000
        }
        if !isAlone {
            let start = begin + 2_000 + random.below(wait)
            let absence = time(begin + length - start)
            plan.schedule.add(Fault(at: time(start), .kill(random.pick(others)), for: absence))
        }
        plan.faultDuration = time(end + length)
        return plan
    }

    private static func mask(of nodes: [Int]) -> UInt64 { nodes.reduce(0) { $0 | 1 << UInt64($1) } }

    private static func time(_ milliseconds: Int) -> Int64 { Int64(milliseconds) * 1_000_000 }
}
