// How scenarios draw their plans. Every draw is made before the run begins.

import ClusterEngine
import EmberCluster
import RaftConsensus

/// The faults that may come together.
enum FaultFamily: CaseIterable {
    case crash, pause, partition, network, disk, fullDisk, clock, membership, voters
}

enum LossKind {
    case rot, wipe, log
}

extension Plan {
    private var allNodes: Int { nodeCount + spareCount }

    /// A plan without faults yet; see ``vary(_:)``.
    static func varied(nodeCount: Int, spareCount: Int = 0, _ random: inout SplitMix64) -> Plan {
        var plan = Plan(nodeCount: nodeCount)
        plan.spareCount = spareCount
        plan.vary(&random)
        return plan
    }

    /// The same with three shards and some replicas.
    static func replicated(_ random: inout SplitMix64) -> Plan {
        var plan = varied(nodeCount: 3, &random)
        plan.drawReplicas(&random)
        return plan
    }

    /// Any time while the faults go on, in nanoseconds after the warm-up.
    func drawMoment(_ random: inout SplitMix64) -> Int64 {
        Int64(random.below(Int(faultDuration / 1_000))) * 1_000
    }

    /// Settings at and off their defaults: "buggify" for what a cluster may be configured to.
    mutating func vary(_ random: inout SplitMix64) {
        network.latencyMin = Int64(50 + random.below(200)) * 1_000
        network.latencyMean = Int64(50 + random.below(1_000)) * 1_000
        if random.chance(500) { network.loss = random.below(20) }
        if random.chance(500) { network.duplication = random.below(50) }
        if random.chance(250) { network.corruption = random.below(10) }
        disk.latencyMean = Int64(100 + random.below(2_000)) * 1_000
        if random.chance(500) { settings.snapshotThreshold = UInt64(8 + random.below(60)) }
        settings.snapshotTail = UInt64(random.below(16))
        if random.chance(250) { settings.raft.appendEntryLimit = 1 + random.below(4) }
        if random.chance(250) { settings.raft.inflightMessageLimit = 1 + random.below(3) }
        if random.chance(250) { settings.raft.snapshotChunkByteLimit = 64 + random.below(512) }
        driftMax = Int64(random.below(500))
        clients.thinkTime = Int64(50 + random.below(200)) * 1_000_000
    }

    /// Twice, some are away for longer than any suspicion lasts: stopped, or on an island.
    mutating func addIsolations(_ random: inout SplitMix64) {
        for number in 0..<2 {
            let at = Int64(number) * 11_000_000_000 + Int64(random.below(1_000)) * 1_000_000
            let island = random.chance(500) ? 1 : nodeCount / 2
            let first = random.below(nodeCount)
            var mask: UInt64 = 0
            for offset in 0..<island { mask |= 1 << UInt64((first + offset) % nodeCount) }
            let others = (1 << UInt64(nodeCount) - 1) & ~mask
            let action: Fault.Action =
                island == 1 && random.chance(500) ? .pause(first) : .split(mask, others)
            schedule.add(Fault(at: at, action, for: 8_500_000_000))
        }
        faultDuration = 22_000_000_000
    }

    /// Disks that hang: every write that begins in a short period takes seconds. Usually one disk
    /// hangs at a time, sometimes two.
    mutating func addHangingDisks(_ random: inout SplitMix64) {
        for number in 0..<4 {
            let at = Int64(number) * 4_000_000_000 + Int64(random.below(1_000)) * 1_000_000
            for _ in 0..<(random.chance(250) ? 2 : 1) {
                let hang = Fault.Action.slow(
                    random.below(nodeCount), 2_000_000 + random.below(2_000_000))
                schedule.add(Fault(at: at, hang, for: Self.drawDuration(500, 1_500, &random)))
            }
        }
        // Writes that began while the disk hung take their full time, even if two faults overlap.
        faultDuration = 24_000_000_000
    }

    /// Some stalls end before the watchdog's timeout, most after a failover.
    mutating func addStalls(_ random: inout SplitMix64) {
        settings.threadTimeout = .seconds(2)
        faultDuration = 20_000_000_000
        for _ in 0..<4 {
            let node = random.below(allNodes)
            let at = Int64(random.below(11_000)) * 1_000_000
            let action: Fault.Action = random.chance(600) ? .stall(node) : .stallData(node)
            schedule.add(Fault(at: at, action, for: Self.drawDuration(1_000, 9_000, &random)))
        }
    }

    mutating func drawSwarm(_ random: inout SplitMix64) {
        let families = FaultFamily.allCases.filter { _ in random.chance(500) }
        if !families.isEmpty {
            addFaults(families, count: 4 + random.below(20), &random)
        }
        // Removing nodes or votes while another node's disk is gone uses up the budget of good
        // copies.
        let isShrinking = families.contains(.membership) || families.contains(.voters)
        if nodeCount >= 3, !isShrinking, random.chance(200) {
            addLoss([.rot, .wipe, .log], &random)
        }
        clients.topology = 1 + random.below(3)
        clients.data = random.below(4)
    }

    mutating func addFaults(_ families: [FaultFamily], count: Int, _ random: inout SplitMix64) {
        for _ in 0..<count {
            let at = drawMoment(&random)
            schedule.add(drawFault(random.pick(families), at: at, &random))
        }
    }

    /// A disk loses what it had acknowledged. The caller must leave enough good copies, or the
    /// cluster loses committed entries.
    mutating func addLoss(_ kinds: [LossKind], _ random: inout SplitMix64) {
        let node = random.below(nodeCount)
        let at = 1_000_000_000 + Int64(random.below(Int(faultDuration / 2_000))) * 1_000
        let action: Fault.Action =
            switch random.pick(kinds) {
            case .rot: .rot(node)
            case .wipe: .wipe(node)
            case .log: .loseLog(node)
            }
        schedule.add(Fault(at: at, action, for: Self.drawDuration(200, 2_000, &random)))
    }

    /// No other fault overlaps it, because the node counts as a good copy until the loss is
    /// noticed.
    mutating func addRollBack(_ random: inout SplitMix64) {
        let node = random.below(nodeCount)
        var faults: [Fault] = []
        // Sometimes the node restarts first, so that the copy lacks some boots.
        for number in 0..<random.below(3) {
            let at = 500_000_000 + Int64(number) * 2_500_000_000
            faults.append(
                Fault(at: at, .restart(node), for: Self.drawDuration(100, 400, &random)))
        }
        let at = 7_000_000_000 + Int64(random.below(1_000)) * 1_000_000
        faults.append(Fault(at: at, .rollBack(node), for: Self.drawDuration(50, 2_000, &random)))
        schedule = Schedule(faults)
    }

    /// Tests two processes with equal boot epochs. The cluster commits a change without the third
    /// node. Then one node that has the change is down, and the other restarts on a copy from
    /// before its last start. The third node and the copy are a quorum, but they must not elect a
    /// leader.
    mutating func addEqualBoots(_ random: inout SplitMix64) {
        let roles = Array(0..<3).shuffled(using: &random)
        let everybody: UInt64 = 0b111
        let third: UInt64 = 1 << UInt64(roles[2])
        schedule = Schedule([
            Fault(at: 500_000_000, .restart(roles[0]), for: Self.drawDuration(100, 400, &random)),
            Fault(at: 4_000_000_000, .split(third, everybody & ~third), for: 5_000_000_000),
            Fault(at: 8_500_000_000, .kill(roles[1]), for: 5_000_000_000),
            Fault(
                at: 8_500_000_000, .rollBack(roles[0]), for: Self.drawDuration(50, 1_000, &random)),
        ])
        faultDuration = 14_000_000_000
    }

    /// Starts each copy while the original node is running. If the original is dead, the copy may
    /// lack later promises, and no node could detect that.
    mutating func addCopies(_ random: inout SplitMix64) {
        for number in 0..<4 {
            let at = Int64(number) * 2_500_000_000 + Int64(random.below(1_000)) * 1_000_000
            let node = random.below(nodeCount)
            schedule.add(Fault(at: at, .copy(node, nodeCount + random.below(spareCount))))
        }
        schedule.add(drawNetworkFault(at: 3_000_000_000, &random))
    }

    /// One after the other, because a misled node must never lead.
    mutating func addMisleadings(_ random: inout SplitMix64) {
        // Each node has a snapshot to misread. Nobody asks a misled node for the topology.
        settings.snapshotThreshold = UInt64(4 + random.below(8))
        clients.topology = 0
        for number in 0..<4 {
            let at = Int64(number) * 3_000_000_000 + Int64(random.below(1_000)) * 1_000_000
            schedule.add(
                Fault(
                    at: at, .mislead(random.below(nodeCount)),
                    for: Self.drawDuration(50, 1_500, &random)))
        }
        faultDuration = 13_000_000_000
    }

    /// Replicas, and clients whose keys are followed from primary to primary.
    mutating func drawReplicas(_ random: inout SplitMix64) {
        spareCount = 2 + random.below(3)
        replicaCount = spareCount
        driftMax = settings.clockDriftPermille * 1_000 / 2
        // Slots change hands with their keys, or not at all.
        clients.topology = 0
        synchronousShare = 0
        promisingShare = 400
        keepingShare = 500
        clients.data = 3
        clients.thinkTime = 50_000_000
        backlogByteLimit = random.pick([1, 100_000, 1 << 20])
        connectionRoom = random.pick([300, 20_000, 200_000])
    }

    /// Some come while a slow disk is behind.
    mutating func addPowerCuts(_ random: inout SplitMix64) {
        let faults = (0..<16).map { number in
            let at = drawMoment(&random)
            let node = random.below(allNodes)
            return number % 4 == 0
                ? Fault(
                    at: at, .slow(node, 1_000 + random.below(400_000)),
                    for: Self.drawDuration(1_000, 5_000, &random))
                : Fault(at: at, .crash(node), for: Self.drawDuration(50, 2_000, &random))
        }
        schedule = Schedule(schedule.faults + faults)
    }

    /// The only replica of the first shard is cut off while slots arrive, and then its primary
    /// dies. In half of the runs the two have changed roles before: the primary dies just as its
    /// replica comes back.
    mutating func addLateReplica(_ random: inout SplitMix64) {
        spareCount = 1
        replicaCount = 1
        func time(_ milliseconds: Int) -> Int64 { Int64(milliseconds) * 1_000_000 }
        let (primary, replica) = random.chance(500) ? (nodeCount, 0) : (0, nodeCount)
        let death = time(9_500 + random.below(1_000))
        var faults = [
            Fault(at: time(7_000), .split(1 << primary, 1 << replica), for: time(4_000)),
            Fault(at: death, .kill(primary), for: time(4_000)),
        ]
        for slot in History.watchedSlots {
            faults.append(Fault(at: time(7_050), .migrate(primary, slot: slot.index, count: 1)))
        }
        if primary != 0 {
            faults += [
                Fault(at: time(100), .kill(primary), for: time(1_000)),
                Fault(at: time(1_100 + random.below(600)), .kill(replica), for: time(3_000)),
            ]
        }
        schedule = Schedule(schedule.faults + faults)
    }

    /// Operators want other primaries.
    mutating func addHandovers(_ random: inout SplitMix64) {
        for _ in 0..<random.below(6) {
            let node = random.below(allNodes)
            let at = drawMoment(&random)
            schedule.add(Fault(at: at, random.chance(700) ? .handOver(node) : .takeOver(node)))
        }
    }

    /// One slot at a time, as scripts of Redis do it.
    mutating func addSlotMoves(count: Int, _ random: inout SplitMix64) {
        for _ in 0..<count {
            let at = drawMoment(&random)
            let node = random.below(allNodes)
            let slot = random.pick(History.watchedSlots).index
            schedule.add(Fault(at: at, .migrate(node, slot: slot, count: 1)))
        }
    }

    /// Whole ranges. Some of the jobs are cancelled.
    mutating func addMigrations(count: Int, _ random: inout SplitMix64) {
        let faults = (0..<count).map { _ in
            let at = drawMoment(&random)
            let node = random.below(allNodes)
            if random.chance(100) { return Fault(at: at, .cancel(node)) }
            if random.chance(300) {
                let way = random.below(Fault.Action.steeringWays.count)
                return Fault(at: at, .steer(node, way: way))
            }
            // Several batches of a job follow each other when it has many slots.
            let count = random.chance(500) ? 1 : 1 + random.below(4 * SlotPause.slotLimit)
            let slot = random.pick(History.watchedSlots).index - random.below(count)
            return Fault(at: at, .migrate(node, slot: max(0, slot), count: count))
        }
        schedule = Schedule(schedule.faults + faults)
    }

    /// Ends each of the parties once at each of the steps. Each ambush finds a migration, because
    /// one begins every 600 ms.
    mutating func addAmbushes(
        on parties: [MoveParty], at steps: [MoveStep], _ random: inout SplitMix64
    ) {
        let ambushes = steps.flatMap { step in
            parties.map { party in
                Fault(at: 0, .ambush(party, step), for: Self.drawDuration(50, 1_500, &random))
            }
        }
        let moves = (0..<30).map { number in
            Fault(
                at: Int64(number) * 600_000_000 + Int64(random.below(100)) * 1_000_000,
                .migrate(
                    random.below(allNodes), slot: random.pick(History.watchedSlots).index,
                    count: 1 + random.below(100)))
        }
        schedule = Schedule(ambushes.shuffled(using: &random) + moves)
        faultDuration = 20_000_000_000
    }

    mutating func addRollingRestart(_ random: inout SplitMix64) {
        var faults: [Fault] = []
        var at: Int64 = 500_000_000
        for _ in 0..<2 {
            for node in Array(0..<nodeCount).shuffled(using: &random) {
                let action: Fault.Action = random.chance(700) ? .restart(node) : .move(node)
                faults.append(Fault(at: at, action, for: Self.drawDuration(1_600, 2_000, &random)))
                at += 2_500_000_000 + Int64(random.below(1_500)) * 1_000_000
            }
        }
        faultDuration = at
        schedule = Schedule(faults)
    }

    mutating func addJoins(_ random: inout SplitMix64) {
        for node in nodeCount..<allNodes {
            let at = Int64(random.below(Int(faultDuration / 1_500))) * 1_000
            schedule.add(Fault(at: at, .join(node)))
            // Asked again, as an operator does who saw the first attempt fail.
            schedule.add(Fault(at: at + 3_000_000_000, .join(node)))
        }
    }

    /// Operators upgrade members and roll them back. One member stays old until the last upgrade,
    /// so the level cannot rise before. Spare nodes join at any time; some of them stay old.
    mutating func addVersions(_ random: inout SplitMix64) {
        startsOld = true
        clients.finalizeInterval = Int64(100 + random.below(400)) * 1_000_000
        let old = FeatureLevel.oldest.number
        let new = FeatureLevel.upcoming.number
        let memberCount = nodeCount + replicaCount
        let last = random.below(memberCount)
        func install(_ node: Int, _ level: Int, at milliseconds: Int) {
            schedule.add(
                Fault(
                    at: Int64(milliseconds) * 1_000_000, .install(node, level: level),
                    for: Self.drawDuration(50, 800, &random)))
        }
        for _ in 0..<6 {
            let node = (last + 1 + random.below(memberCount - 1)) % memberCount
            install(node, random.chance(600) ? new : old, at: random.below(7_000))
        }
        var at = 8_000
        for offset in 1...memberCount {
            install((last + offset) % memberCount, new, at: at)
            at += 900 + random.below(500)
        }
        for spare in memberCount..<allNodes {
            if random.chance(700) { install(spare, new, at: random.below(3_000)) }
            for _ in 0..<2 {
                let join = Int64(3_000 + random.below(at)) * 1_000_000
                schedule.add(Fault(at: join, .join(spare)))
            }
        }
        faultDuration = Int64(at + 3_000) * 1_000_000
    }

    private static func drawDuration(
        _ least: Int, _ most: Int, _ random: inout SplitMix64
    ) -> Int64 {
        Int64(least + random.below(most - least)) * 1_000_000
    }

    private func drawFault(_ family: FaultFamily, at: Int64, _ random: inout SplitMix64) -> Fault {
        let node = random.below(nodeCount)
        switch family {
        case .crash:
            let action: Fault.Action = random.pick([.kill(node), .crash(node), .restart(node)])
            return Fault(at: at, action, for: Self.drawDuration(50, 3_000, &random))
        case .pause:
            return Fault(at: at, .pause(node), for: Self.drawDuration(50, 3_000, &random))
        case .partition: return drawPartition(at: at, &random)
        case .network: return drawNetworkFault(at: at, &random)
        case .disk:
            return random.chance(500)
                ? Fault(
                    at: at, .slow(node, 1_000 + random.below(400_000)),
                    for: Self.drawDuration(100, 3_000, &random))
                : Fault(at: at, .failFlush(node))
        case .fullDisk:
            return Fault(at: at, .full(node), for: Self.drawDuration(300, 3_000, &random))
        case .clock: return drawClockFault(at: at, &random)
        case .membership:
            let other = random.below(allNodes)
            return Fault(at: at, random.chance(600) ? .join(other) : .remove(other))
        case .voters:
            let preference = random.pick(VotingPreference.allCases)
            return Fault(at: at, random.chance(700) ? .voting(node, preference) : .transfer(node))
        }
    }

    private func drawPartition(at: Int64, _ random: inout SplitMix64) -> Fault {
        let duration = Self.drawDuration(100, 5_000, &random)
        guard allNodes > 1 else { return Fault(at: at, .loss(300), for: duration) }
        let everybody = (UInt64(1) << UInt64(allNodes)) - 1
        let node = random.below(allNodes)
        let other = (node + 1 + random.below(allNodes - 1)) % allNodes
        switch random.below(4) {
        case 0: return Fault(at: at, .cut(node, other), for: duration)
        case 1:
            return Fault(
                at: at, .split(1 << UInt64(node), everybody & ~(1 << UInt64(node))), for: duration)
        case 2:
            // A bridge: two halves that share one node.
            let left = random.next() & everybody & ~(1 << UInt64(node))
            let right = everybody & ~left & ~(1 << UInt64(node))
            return Fault(at: at, .split(left, right), for: duration)
        default:
            let left = random.next() & everybody
            return Fault(at: at, .split(left, everybody & ~left), for: duration)
        }
    }

    private func drawNetworkFault(at: Int64, _ random: inout SplitMix64) -> Fault {
        let duration = Self.drawDuration(100, 3_000, &random)
        let node = random.below(allNodes)
        switch random.below(3) {
        case 0: return Fault(at: at, .loss(50 + random.below(400)), for: duration)
        case 1: return Fault(at: at, .lag(1_000 + random.below(100_000)), for: duration)
        default:
            let other = (node + 1 + random.below(max(1, allNodes - 1))) % allNodes
            return Fault(at: at, .reset(node, other))
        }
    }

    private func drawClockFault(at: Int64, _ random: inout SplitMix64) -> Fault {
        let node = random.below(nodeCount)
        if random.chance(500) {
            // Half the bound, so that two clocks differ by no more than the bound.
            let most = Int(settings.clockDriftPermille) * 500
            return Fault(at: at, .drift(node, random.below(2 * most + 1) - most))
        }
        return Fault(at: at, .jump(node, random.below(7_200_000) - 3_600_000))
    }
}
