// Plans in which the disks of the keys fail.

import ClusterEngine
import EmberCluster

extension Plan {
    /// Three shards, two of them with replicas, and all keys on disks.
    static func keepingKeys(_ random: inout SplitMix64) -> Plan {
        var plan = Plan.replicated(&random)
        plan.keepingShare = 1_000
        plan.hasWitness = random.chance(700)
        return plan
    }

    /// The clients fill such a disk several times in a run. Others fill it too, and it hangs.
    mutating func addFullKeyDisks(_ random: inout SplitMix64) {
        keyDiskByteCount = (3 + random.below(4)) << 20
        add(count: 8, lasting: 500...6_000, &random) { node, random in
            .fillKeys(node, leaving: random.pick([0, 0, 100, 170, 250, 300]))
        }
        add(count: 2, lasting: 200...7_000, &random) { node, _ in .hangKeys(node) }
        addFaults([.crash], count: 3, &random)
    }

    /// Sometimes the other members of the shard are away meanwhile.
    mutating func addKeyDamage(_ random: inout SplitMix64) {
        settings.restartWait = .seconds(1)
        add(count: 4, lasting: 50...1_500, &random) { node, _ in .damageKeys(node) }
        add(count: 5, lasting: 500...4_000, &random) { node, _ in .kill(node) }
    }

    /// Replicas of the first node stop. It writes without them, and stops too. When all start
    /// again, they may be slow to load their keys, or the primary may have lost them.
    mutating func addLatePrimaries(_ random: inout SplitMix64) {
        settings.restartWait = .seconds(3)
        disk.loadTimeMax = random.pick([0, 8_000_000_000])
        promisingShare = disk.loadTimeMax == 0 ? 1_000 : 200
        let alone = Int64(1_500 + random.below(2_000)) * 1_000_000
        let down = Int64(200 + random.below(1_000)) * 1_000_000
        // The first two spares are its replicas.
        for replica in nodeCount..<nodeCount + (random.chance(800) ? 2 : 1) {
            schedule.add(Fault(at: 0, .kill(replica), for: alone + down))
        }
        let endings: [Fault.Action] =
            disk.loadTimeMax == 0 ? [.loseKeys(0), .damageKeys(0)] : [.kill(0)]
        schedule.add(Fault(at: alone, random.pick(endings), for: down))
        faultDuration = 16_000_000_000
    }

    /// All members of the first shard restart. The primary still loads its keys when the replicas
    /// have theirs and the wait for absent members has run out.
    mutating func addSlowLoad(_ random: inout SplitMix64) {
        settings.restartWait = .seconds(3)
        disk.loadTimeMax = 1_000_000_000
        disk.firstNodeLoadTime = Int64(6_000 + random.below(2_000)) * 1_000_000
        promisingShare = 200
        let at = Int64(1_500 + random.below(1_000)) * 1_000_000
        let down = Int64(200 + random.below(1_000)) * 1_000_000
        // The first two spares are its replicas.
        for node in [nodeCount, nodeCount + 1, 0] {
            schedule.add(Fault(at: at, random.chance(500) ? .kill(node) : .crash(node), for: down))
        }
        faultDuration = 14_000_000_000
    }

    /// The durability changes back and forth. Machines lose power while their slow disks switch, or
    /// soon after. With a short backlog, they come back for a copy and meet the next change in it.
    mutating func addDurabilitySwitches(_ random: inout SplitMix64) {
        disk.switchesDurability = true
        disk.latencyMean = Int64(2 + random.below(20)) * 1_000_000
        promisingShare = 0
        clients.thinkTime = 15_000_000
        let count = nodeCount + spareCount
        var at: Int64 = 0
        for number in 0..<8 {
            let isSync = number.isMultiple(of: 2)
            schedule.add(Fault(at: at, .setDurability(random.below(count), isSync: isSync)))
            // The first spare is a replica of the first node, and misses its last `async` writes.
            if isSync, at > 300_000_000, random.chance(500) {
                schedule.add(Fault(at: at - 300_000_000, .cut(0, nodeCount), for: 700_000_000))
            }
            let span = random.pick([10 * disk.latencyMean, 600_000_000])
            let cut = at + Int64(random.below(Int(span / 1_000))) * 1_000
            let share = random.pick([0, 300, 300, 1_000])
            for node in 0..<count where random.chance(share) {
                let absence = Int64(50 + random.below(1_000)) * 1_000_000
                schedule.add(Fault(at: cut, .crash(node), for: absence))
            }
            at += Int64(random.pick([30, 3_000, 3_000, 7_000])) * 1_000_000
        }
        faultDuration = at + 1_000_000_000
    }

    /// Replicas fall behind the backlog, and something else fails while they are copied.
    mutating func addInterruptedCopies(_ random: inout SplitMix64) {
        backlogByteLimit = 1
        connectionRoom = random.pick([300, 20_000])
        let replicas = (nodeCount + spareCount - replicaCount)..<(nodeCount + spareCount)
        let everybody: UInt64 = 1 << UInt64(nodeCount + spareCount) - 1
        for number in 0..<4 {
            let at = Int64(number) * 5_000_000_000
            let replica = replicas.lowerBound + random.below(replicas.count)
            let mask: UInt64 = 1 << UInt64(replica)
            let absence = Int64(50 + random.below(2_000)) * 1_000_000
            schedule.add(Fault(at: at, .interrupt(random.pick(CopyFailure.allCases)), for: absence))
            schedule.add(
                Fault(
                    at: at, random.chance(500) ? .kill(replica) : .split(mask, everybody & ~mask),
                    for: Int64(2_000 + random.below(2_000)) * 1_000_000))
        }
        faultDuration = 22_000_000_000
        addFaults([.partition], count: 3, &random)
    }

    /// - Parameter lasting: Milliseconds.
    private mutating func add(
        count: Int, lasting: ClosedRange<Int>, _ random: inout SplitMix64,
        _ action: (_ node: Int, inout SplitMix64) -> Fault.Action
    ) {
        for _ in 0..<count {
            let at = drawMoment(&random)
            let duration = Int64(lasting.lowerBound + random.below(lasting.count)) * 1_000_000
            let node = random.below(nodeCount + spareCount)
            schedule.add(Fault(at: at, action(node, &random), for: duration))
        }
    }
}
