// The plans of runs in which the nodes have a location (see "The archive" in KeyArchive/DESIGN.md).

import ArchiveReplay
import ClusterService
import EmberCluster
import KeyArchive

/// The pace and the limits of a run's archive. They are small, so that a short run meets them all.
struct ArchivePlan: Sendable {
    var settings = ArchiveSettings()
    var sizes = ObjectSizes()
    var window: Duration
    /// Whether operators change the ``SavedKeys`` by mistake before the faults.
    var hasMistake = false
    /// Whether one of them is so large that a restore writes it in pieces.
    var hasLargeValue = false
    /// Whether the restore closes its slots to clients.
    var closesSlots = false

    /// Wall clocks are wrong by up to so many milliseconds.
    static let skewLimit = 1_000
    /// In some runs, one of them is so far ahead for a while.
    static let setback: Int64 = 120_000

    fileprivate init(_ random: inout SplitMix64) {
        settings.interval = .milliseconds(random.pick([150, 400]))
        settings.idleInterval = .seconds(1)
        settings.baseInterval = .seconds(random.pick([4, 3_600]))
        settings.baseBackoff = .seconds(1)
        settings.scrubInterval = .seconds(3)
        settings.readInterval = .seconds(6)
        // A generator of its own leaves the other draws of each seed as they are.
        var copy = random
        var merging = RandomStreams(seed: copy.next()).stream("merging")
        sizes.mergeCounts = merging.pick([[2, 4, 16], [4, 16], sizes.mergeCounts])
        sizes.mergedByteCount = merging.pick([100_000, 4 << 20])
        settings.partByteLimit = random.pick([1, 256 << 20])
        settings.archiver.segmentByteLimit = random.pick([500, 64 << 20])
        settings.archiver.idleByteLimit = TimeMark.byteCount * random.pick([2, 600])
        settings.reader.batchByteCount = random.pick([1, 256 << 10])
        sizes.frameByteCount = random.pick([2_000, 30_000])
        sizes.partByteCount = random.pick([20_000, 100_000])
        sizes.readByteCount = random.pick([15_000, 300_000])
        // Small sizes also bring a disk that fills up, and collections in chunks.
        let diskByteLimit = sizes.partByteCount < 100_000 ? 2_000 : Int.max
        settings.reader.disk = MemoryScratchDisk(fileByteLimit: diskByteLimit)
        settings.reader.wholeByteLimit = sizes.readByteCount
        window = .seconds(random.pick([3, 6, 3_600]))
    }
}

extension Plan {
    /// Backups and streams go to a location that fails, while everything else fails too.
    ///
    /// - Parameter cluster: The nodes and their faults; nil draws a cluster with slots.
    static func archiving(_ random: inout SplitMix64, in cluster: Plan? = nil) -> Plan {
        var plan = withArchive(cluster ?? drawCluster(&random), &random)
        for _ in 0..<2 + random.below(6) {
            let request = random.pick([
                ArchiveAction.backup, .backup, .point, .point, .point, .verify, .schedule, .delete,
                .suspend,
            ])
            let action = Fault.Action.archive(request, random.below(1_000))
            plan.schedule.add(Fault(at: plan.drawMoment(&random), action))
        }
        if plan.clients.openSlots == 0, random.chance(150) {
            plan.add(.loseKeys(random.below(plan.nodeCount)), lasting: 1_000, &random)
        }
        let at = plan.drawMoment(&random)
        switch random.below(10) {
        case 0: plan.schedule.add(Fault(at: at, .archive(.reset, 0)))
        case 1: plan.schedule.add(Fault(at: at, .archive(.damage, random.below(1_000))))
        case 2:
            let node = random.below(plan.nodeCount)
            plan.schedule.add(Fault(at: at / 2, .jump(node, Int(ArchivePlan.setback))))
            plan.schedule.add(Fault(at: at, .jump(node, 0)))
        default: break
        }
        return plan
    }

    /// Objects are damaged, for good or for a while, and the location refuses some requests.
    static func damagingArchive(_ random: inout SplitMix64) -> Plan {
        var plan = archiving(&random)
        // A short window soon leaves the damage behind.
        if random.chance(700) { plan.archive?.window = .seconds(3_600) }
        for _ in 0...random.below(5) {
            let fault = random.pick(ObjectFault.allCases)
            let action = Fault.Action.object(fault, random.below(1_000_000))
            let length = random.chance(400) ? time(50 + random.below(8_000)) : 0
            plan.schedule.add(Fault(at: plan.drawMoment(&random), action, for: length))
        }
        for _ in 0..<random.below(3) {
            let failure = random.pick([BucketFailure.noDeletes, .noLists, .noReads])
            plan.add(.bucket(failure), lasting: 6_000, &random)
        }
        if random.chance(300) { plan.addFullLocation(&random) }
        return plan
    }

    /// Operators free a location that takes no manifest.
    private mutating func addFullLocation(_ random: inout SplitMix64) {
        let start = drawMoment(&random)
        schedule.add(Fault(at: start, .bucket(.full), for: Self.time(5_000)))
        for action in random.pick([[ArchiveAction.delete], [.shorten], [.delete, .shorten]]) {
            let at = start + Self.time(random.below(4_000))
            schedule.add(Fault(at: at, .archive(action, random.below(1_000))))
        }
    }

    /// Operators undo a mistake in the live cluster.
    ///
    /// - Parameter cluster: The nodes and their faults; nil draws a cluster with slots.
    static func restoring(_ random: inout SplitMix64, in cluster: Plan? = nil) -> Plan {
        var plan = withArchive(cluster ?? drawCluster(&random), &random)
        plan.archive?.hasMistake = true
        plan.archive?.window = .seconds(3_600)
        plan.workload.flushShare = 0
        // A small disk has no room for a copy of a large value beside its files.
        let hasRoom = plan.keyDiskByteCount == nil
        let isLarge = plan.connectionRoom >= 20_000 && random.chance(500)
        plan.archive?.hasLargeValue = isLarge && hasRoom
        // Without clients, a restore needs no pattern.
        if random.chance(200) { plan.clients.data = 0 }
        // A restore takes less than a second. It begins just before or after some fault.
        let moments = plan.schedule.faults.map(\.at) + [plan.drawMoment(&random)]
        let at = max(0, (plan.splitTime ?? random.pick(moments)) + time(random.below(900) - 600))
        plan.schedule.add(Fault(at: at, .archive(.restore, random.below(1_000))))
        return plan
    }

    /// The restore closes its slots. A node is cut off just before, or its disk is slow, so that it
    /// does not apply that entry while it still has its lease. A cut often delays the request
    /// instead, and a slow disk does not.
    static func closingSlots(_ random: inout SplitMix64) -> Plan {
        let cluster = random.chance(200) ? failingOverDatabases(&random) : nil
        var plan = restoring(&random, in: cluster)
        plan.archive?.closesSlots = true
        let start = plan.schedule.faults.first {
            if case .archive(.restore, _) = $0.action { true } else { false }
        }
        guard let start else { return plan }
        if random.chance(300) {
            let alone: UInt64 = 1 << random.below(plan.nodeCount)
            let everybody: UInt64 = 1 << (plan.nodeCount + plan.spareCount) - 1
            let cut = Fault.Action.split(alone, everybody & ~alone)
            let at = max(0, start.at - time(random.below(100)))
            plan.schedule.add(Fault(at: at, cut, for: time(200 + random.below(2_000))))
        } else {
            let slowness = Fault.Action.slow(random.below(plan.nodeCount), 600_000)
            let at = max(0, start.at - time(100))
            plan.schedule.add(Fault(at: at, slowness, for: time(1_000)))
        }
        return plan
    }

    /// One of three shards is lost. The location often comes back between the operator's steps.
    static func losingShard(_ random: inout SplitMix64) -> Plan {
        var cluster = Plan.keepingKeys(&random)
        // No shard can spare a replica, so none moves into the lost shard or out of it.
        cluster.spareCount = 1
        cluster.replicaCount = 1
        cluster.faultDuration = 8_000_000_000
        cluster.workload = Workload(drawnBy: &random)
        cluster.addMigrations(count: random.pick([0, 0, 6]), &random)
        cluster.addFaults([.crash, .pause, .partition, .network], count: random.below(3), &random)
        var plan = archiving(&random, in: cluster)
        let at = time(1_500 + random.below(3_000))
        let pause = random.pick([50, 700, 2_000, 6_000])
        let node = random.below(plan.nodeCount)
        plan.schedule.add(Fault(at: at, .loseShard(node), for: time(pause)))
        if random.chance(700) {
            let lead = time(300 + random.below(1_200))
            let length = lead + time(random.below(min(4 * pause, 8_000)))
            plan.schedule.add(Fault(at: at - lead, .bucket(.dead), for: length))
        }
        return plan
    }

    /// The cluster loses its quorum. The lost nodes are dead, or are cut off and go on archiving.
    /// Each shard has three members, so most runs leave it one on either side.
    static func takingArchiveOver(_ random: inout SplitMix64) -> Plan {
        var cluster = varied(nodeCount: 1 + random.below(2), &random)
        cluster.drawReplicas(&random)
        cluster.spareCount = 2 * cluster.nodeCount
        cluster.replicaCount = cluster.spareCount
        cluster.hasWitness = random.chance(700)
        cluster.workload.largeUnitByteLimit = 2_000
        let loss = time(2_000 + random.below(2_000))
        let request = loss + time(random.below(6_000))
        // The location's failures begin before the recovery, or during it.
        cluster.faultDuration = request + time(3_000)
        var plan = withArchive(cluster, &random)
        // While the location fails, retention deletes by entries of the log, which a recovery can
        // lose; see "Limits" of the takeover in KeyArchive/DESIGN.md. So nothing expires then.
        if plan.schedule.faults.contains(where: {
            if case .bucket = $0.action { true } else { false }
        }) {
            plan.archive?.window = .seconds(3_600)
        }
        let event: QuorumEvent = random.pick([.kill, .cut, .cut])
        plan.schedule.add(Fault(at: loss, .quorum(event, random.below(1_000_000))))
        plan.schedule.add(Fault(at: request, .quorum(.ask, random.below(1_000_000))))
        // Both sides inherit a running backup.
        if random.chance(400) {
            let backup = Fault.Action.archive(.backup, random.below(1_000))
            plan.schedule.add(Fault(at: loss - time(random.below(100)), backup))
        }
        return plan
    }

    /// Whether a fault destroys a whole shard.
    var losesShard: Bool {
        schedule.faults.contains { if case .loseShard = $0.action { true } else { false } }
    }

    private static func time(_ milliseconds: Int) -> Int64 { Int64(milliseconds) * 1_000_000 }

    /// When the first primary loses its replica; see ``addLostTail(_:)``.
    private var splitTime: Int64? {
        schedule.faults.first { $0.action == .split(1, 1 << nodeCount) }?.at
    }

    private static func drawCluster(_ random: inout SplitMix64) -> Plan {
        var plan: Plan
        switch random.below(10) {
        case 0, 1:
            plan = .openingSlots(&random)
            plan.clients.thinkTime = 30_000_000
        case 2:
            plan = .reshaping(&random)
            // The archive must catch up before the spec is reached.
            plan.schedule.faults.removeAll { if case .destroy = $0.action { true } else { false } }
        default:
            plan = .keepingKeys(&random)
            plan.faultDuration = 8_000_000_000
            plan.workload = Workload(drawnBy: &random)
            plan.addTroubleOfShards(&random)
        }
        return plan
    }

    private static func withArchive(_ cluster: Plan, _ random: inout SplitMix64) -> Plan {
        var plan = cluster
        plan.keepingShare = 1_000
        plan.archive = ArchivePlan(&random)
        plan.schedule.faults.removeAll { if case .jump = $0.action { true } else { false } }
        for node in 0..<random.pick([0, 0, plan.nodeCount + plan.spareCount]) {
            let limit = random.pick([30, ArchivePlan.skewLimit])
            let jump = Fault.Action.jump(node, random.below(2 * limit + 1) - limit)
            plan.schedule.add(Fault(at: plan.drawMoment(&random) / 2, jump))
        }
        for _ in 0..<random.below(4) {
            let failure = random.pick([BucketFailure.slow, .dead, .full, .flaky])
            plan.add(.bucket(failure), lasting: 4_000, &random)
        }
        return plan
    }

    private mutating func addTroubleOfShards(_ random: inout SplitMix64) {
        switch random.below(8) {
        case 0:
            // Only the location fails.
            schedule.faults = []
            schedule.add(Fault(at: 0, .bucket(.dead), for: faultDuration))
            return
        case 1, 2, 3: addLostTail(&random)
        case 4:
            keyDiskByteCount = (3 + random.below(4)) << 20
            for _ in 0..<3 {
                let node = random.below(nodeCount + spareCount)
                add(.fillKeys(node, leaving: random.pick([0, 170, 300])), lasting: 4_000, &random)
            }
        default: addHandovers(&random)
        }
        addMigrations(count: random.pick([0, 4, 15]), &random)
        addFaults([.crash, .crash, .pause, .partition, .network], count: random.below(6), &random)
    }

    /// The first primary goes on without its only replica, and dies. The archive may have more of
    /// its stream than the successor then.
    mutating func addLostTail(_ random: inout SplitMix64) {
        spareCount = 1
        replicaCount = 1
        promisingShare = 100
        let at = drawMoment(&random) / 2
        let length = Self.time(500 + random.below(2_500))
        schedule.add(Fault(at: at, .split(1, 1 << nodeCount), for: length + Self.time(100)))
        schedule.add(Fault(at: at + length, .kill(0), for: Self.time(3_000)))
    }

    /// - Parameter lasting: At most so many milliseconds.
    private mutating func add(_ action: Fault.Action, lasting: Int, _ random: inout SplitMix64) {
        let at = drawMoment(&random)
        schedule.add(Fault(at: at, action, for: Self.time(50 + random.below(lasting))))
    }
}
