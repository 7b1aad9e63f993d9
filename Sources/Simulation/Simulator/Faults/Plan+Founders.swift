// The plans of runs in which nodes form their cluster by themselves (see "Forming by itself" in
// ClusterEngine/DESIGN.md).

import ClusterEngine
import EmberCluster

extension Plan {
    private static let second: Int64 = 1_000_000_000

    /// The first ``nodeCount`` nodes are the founders. The spare nodes have the same settings.
    static func founders(_ random: inout SplitMix64) -> Plan {
        let (shards, replicas) = random.pick([
            (1, 0), (2, 0), (3, 0), (1, 1), (1, 2), (2, 1), (2, 1), (3, 1), (3, 1), (2, 2),
        ])
        var plan = Plan.varied(nodeCount: shards * (replicas + 1), &random)
        plan.spareCount = random.below(4)
        plan.clients.topology = 0
        plan.clients.data = 0
        plan.synchronousShare = 0
        plan.hasWitness = random.chance(500)
        plan.disk.latencyMean *= Int64(random.pick([1, 1, 10]))
        plan.settings.forming.replicasPerShard = replicas
        plan.settings.forming.writesSpec = false
        plan.settings.forming.founders = (0..<plan.nodeCount).shuffled(using: &random).map {
            JoinTarget(World.address(port: UInt16(7_001 + $0)))
        }
        let shape = random.below(10)
        if shape == 0 {
            plan.loseAllFounders(&random)
            return plan
        }
        // A short grace time lets more faults meet the founding itself.
        plan.settings.forming.graceTime = .milliseconds(random.pick([0, 300, 1_000]))
        plan.faultDuration = 6 * second
        if shape <= 3, plan.nodeCount > 2 {
            plan.startCoordinatorTwice(&random)
        } else if shape == 4, plan.nodeCount > 2 {
            plan.isolateWipedPair(&random)
        } else {
            plan.startLate(&random)
            plan.addFaults(
                [.crash, .crash, .pause, .partition, .network, .disk], count: random.below(12),
                &random)
            plan.addReplacements(&random)
        }
        return plan
    }

    /// A formed cluster stops, and all its nodes come back at new addresses.
    static func movedFounders(_ random: inout SplitMix64) -> Plan {
        var plan = founders(&random)
        plan.hasSecondCoordinator = false
        plan.schedule.faults = []
        for node in 0..<plan.nodeCount + plan.spareCount {
            plan.schedule.add(
                Fault(at: 12 * second, .move(node), for: drawTime(50..<4_000, &random)))
        }
        return plan
    }

    private static func drawTime(_ milliseconds: Range<Int>, _ random: inout SplitMix64) -> Int64 {
        Int64(milliseconds.lowerBound + random.below(milliseconds.count)) * 1_000_000
    }

    private mutating func startLate(_ random: inout SplitMix64) {
        for node in 0..<nodeCount + spareCount where random.chance(400) {
            let latest = node < nodeCount ? 4_000 : 16_000
            schedule.add(Fault(at: 0, .kill(node), for: Self.drawTime(1..<latest, &random)))
        }
    }

    /// Nodes lose their disks, at any time and perhaps behind a partition, and one is removed. One
    /// founder keeps its disk.
    private mutating func addReplacements(_ random: inout SplitMix64) {
        let all = nodeCount + spareCount
        let survivor = random.below(nodeCount)
        for number in 0..<random.below(4) {
            let node = random.chance(300) ? 0 : random.below(all)
            if node == survivor { continue }
            let at = Int64(number) * 7 * Self.second + Self.drawTime(0..<7_000, &random)
            schedule.add(Fault(at: at, .wipe(node), for: Self.drawTime(50..<2_000, &random)))
            guard random.chance(400) else { continue }
            let alone: UInt64 = 1 << UInt64(node)
            let others = ((1 << UInt64(all)) - 1) & ~alone
            schedule.add(
                Fault(at: at, .split(alone, others), for: Self.drawTime(2_000..<7_000, &random)))
        }
        if random.chance(400) {
            schedule.add(
                Fault(at: Self.drawTime(8_000..<20_000, &random), .remove(random.below(all))))
        }
    }

    /// The coordinator and another founder lose their disks, and reach only each other.
    private mutating func isolateWipedPair(_ random: inout SplitMix64) {
        let at = Self.drawTime(1_000..<8_000, &random)
        let everybody: UInt64 = (1 << UInt64(nodeCount + spareCount)) - 1
        schedule.add(Fault(at: at, .split(0b11, everybody & ~0b11), for: 7 * Self.second))
        for node in 0..<2 {
            schedule.add(Fault(at: at, .wipe(node), for: Self.drawTime(50..<2_000, &random)))
        }
    }

    /// Only the spare nodes remember the cluster.
    private mutating func loseAllFounders(_ random: inout SplitMix64) {
        spareCount = max(1, spareCount)
        for node in 0..<nodeCount {
            schedule.add(
                Fault(at: 12 * Self.second, .wipe(node), for: Self.drawTime(50..<2_000, &random)))
        }
    }

    /// The last node has the address of the first, and the others reach now one and now the other.
    private mutating func startCoordinatorTwice(_ random: inout SplitMix64) {
        spareCount = 1
        hasSecondCoordinator = true
        var at: Int64 = 0
        while at < faultDuration {
            let duration = Self.drawTime(150..<900, &random)
            let group = random.next() & ((1 << UInt64(nodeCount)) - 2)
            schedule.add(Fault(at: at, .misdirect(group), for: duration))
            at += duration + 1_000
        }
        addFaults([.partition, .crash], count: random.below(5), &random)
    }
}
