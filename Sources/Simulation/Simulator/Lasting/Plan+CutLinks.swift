// The plans of runs in which all nodes are well, and links between them are cut (see
// "A second route" in ClusterEngine/DESIGN.md).

import ClusterEngine
import EmberCluster

extension Plan {
    private typealias Link = (from: Int, to: Int)

    private static let millisecond: Int64 = 1_000_000

    /// The last ones have nodes outside the Raft group.
    private static let cutLayouts: [(shards: Int, replicas: Int, spares: Int)] = [
        (1, 1, 1), (1, 2, 0), (2, 1, 0), (1, 2, 2), (2, 1, 1), (2, 1, 1), (3, 1, 0), (3, 1, 0),
        (3, 1, 2), (3, 2, 0),
    ]

    static func cutLinks(_ random: inout SplitMix64) -> Plan {
        var plan = converged(random.pick(cutLayouts), .cutLinks, &random)
        // A segment that is lost twice looks like a cut link.
        plan.network.loss = 0
        plan.network.corruption = 0
        plan.clients.data = 1
        let leader = random.below(plan.nodeCount + plan.spareCount)
        let shard = random.below(plan.nodeCount)
        plan.schedule.add(Fault(at: 0, .transfer(leader)))

        let start = 1_000 + random.below(1_000)
        let spread = random.pick([1, 1, 3_000])
        let healingShare = random.pick([0, 0, 500])
        for link in plan.drawLinks(of: leader, and: shard, &random) where link.from != link.to {
            let action: Fault.Action = random.pick([
                .cut(link.from, link.to), .cut(link.to, link.from),
                .split(1 << UInt64(link.from), 1 << UInt64(link.to)),
            ])
            let at = Int64(start + random.below(spread)) * millisecond
            let duration = random.chance(healingShare) ? 200 + random.below(6_000) : 0
            plan.schedule.add(Fault(at: at, action, for: Int64(duration) * millisecond))
        }
        plan.faultDuration =
            Int64(start + spread + random.pick([8_000, 8_000, 22_000])) * millisecond
        guard random.chance(500) else {
            plan.mayCutOffPrimary(of: shard, at: Int64(start) * millisecond, &random)
            return plan
        }

        let at = Int64(start + random.below(7_000)) * millisecond
        let anyNode = random.below(plan.nodeCount + plan.spareCount)
        plan.schedule.add(
            random.pick([
                Fault(at: at, .destroy(shard)), Fault(at: at, .destroy(anyNode)),
                Fault(at: at, .kill(anyNode), for: 500 * millisecond),
                Fault(at: at, .pause(anyNode), for: 3_000 * millisecond),
                Fault(at: at, .handOver(shard)), Fault(at: at, .transfer(anyNode)),
            ]))
        plan.faultDuration = max(plan.faultDuration, at + 10_000 * millisecond)
        return plan
    }

    /// Sometimes replaces the cuts by those between a primary and both its replicas, for long
    /// enough to replace it. With more cuts, an expired lease would mostly come first.
    private mutating func mayCutOffPrimary(of shard: Int, at: Int64, _ random: inout SplitMix64) {
        let replicas = firstReplicas(of: shard)
        guard replicas.count == 2, nodeCount + spareCount > 3, random.chance(700) else { return }
        schedule = Schedule(schedule.faults.filter { $0.at == 0 })
        for replica in replicas {
            schedule.add(Fault(at: at, .split(1 << UInt64(shard), 1 << UInt64(replica))))
        }
        // Only a shard with `sync` durability has a floor.
        promisingShare = 1_000
        faultDuration = at + 35_000 * Self.millisecond
    }

    private func firstReplicas(of shard: Int) -> [Int] {
        let count = nodeCount + spareCount
        return Array(stride(from: count - replicaCount + shard, to: count, by: nodeCount))
    }

    private func drawLinks(of leader: Int, and shard: Int, _ random: inout SplitMix64) -> [Link] {
        let all = Array(0..<nodeCount + spareCount)
        let members = [shard] + firstReplicas(of: shard)
        switch random.below(5) {
        case 0: return [(leader, random.pick(members))]
        case 1: return members.map { (leader, $0) }
        case 2:
            // One node is the only bridge between the shard and the rest.
            let bridge = random.pick(all)
            let rest = all.filter { $0 != bridge && !members.contains($0) }
            return members.filter { $0 != bridge }.flatMap { member in rest.map { (member, $0) } }
        default:
            let share = random.pick([150, 300, 500])
            let links: [Link] = all.flatMap { from in (0..<from).map { (from, $0) } }
            return links.filter { _ in random.chance(share) }
        }
    }
}
