import ClusterService
import EmberCluster

/// How fast the disks of a run are. Times are in nanoseconds.
package struct DiskConditions: Sendable {
    /// The mean time of a flush.
    package var latencyMean: Int64 = 300_000
    /// A restarted process needs up to this much longer to load its keys.
    package var loadTimeMax: Int64 = 0
    /// A restarted process of the first node needs at least this much longer.
    package var firstNodeLoadTime: Int64 = 0
    /// Whether operators change the durability during the run. All nodes follow it.
    package var switchesDurability = false
    /// Whether power fails during flushes of records that overwrite zeros. All nodes flush first
    /// then, and rewrite their logs quickly, because a log gets no zeros during a rewrite.
    package var cutsOverwrites = false
}

/// How the writes of a run become safe, and how long disks and pretended replicas take for that.
/// Times are in nanoseconds.
struct StorageModel {
    /// Whether replies wait until pretended replicas have the effects they depend on.
    let isSynchronous: Bool
    /// Whether the cluster's durability is `sync`.
    let hasPromises: Bool
    /// How the nodes keep their keys; nil if they do not.
    let persistence: PersistenceStatus.Flushing?
    /// Nil in a run without an archive.
    let archive: ArchiveRun?
    private let latencyMean: Int64
    private var diskRandom: SplitMix64
    private var releaseRandom: SplitMix64
    private var promiseRandom: SplitMix64
    private var copyRandom: SplitMix64

    init(_ plan: Plan, _ streams: RandomStreams) {
        latencyMean = plan.disk.latencyMean
        archive = plan.archive.map { ArchiveRun($0, streams) }
        diskRandom = streams.stream("disk")
        releaseRandom = streams.stream("release")
        promiseRandom = streams.stream("promises")
        copyRandom = streams.stream("copies")
        isSynchronous = releaseRandom.chance(plan.synchronousShare)
        hasPromises = promiseRandom.chance(plan.promisingShare)
        let keepsKeys = promiseRandom.chance(plan.keepingShare)
        let flushing = promiseRandom.pick(PersistenceStatus.Flushing.allCases)
        persistence = plan.disk.cutsOverwrites ? .always : keepsKeys ? flushing : nil
    }

    // MARK: The Raft log, and crashes

    mutating func drawLogLatency() -> Int64 { 100_000 + diskRandom.exponential(mean: latencyMean) }

    /// The number of operations that a disk still does for a process that dies.
    mutating func drawLastOperations() -> Int { diskRandom.below(8) }

    mutating func cutPower(of volume: SimVolume) { volume.losePower(using: &diskRandom) }

    // MARK: Key files

    /// The option of a node that is to flush in this way; nil if it leaves that to the cluster.
    /// Every second node does so where the durability of the run has the same result.
    func option(
        for flushing: PersistenceStatus.Flushing, of node: SimNode, in plan: Plan
    ) -> PersistenceStatus.Flushing? {
        let isImplied = (flushing == .always) == hasPromises && node.index.isMultiple(of: 2)
        return isImplied || plan.disk.switchesDurability ? nil : flushing
    }

    mutating func drawSlowLoad(upTo limit: Int64) -> Int64 {
        limit == 0 ? 0 : Int64(promiseRandom.below(Int(limit / 1_000))) * 1_000
    }

    mutating func drawLoadTime() -> Int64 { 100_000 + promiseRandom.exponential(mean: 50_000_000) }

    mutating func drawFlushLatency() -> Int64 {
        100_000 + promiseRandom.exponential(mean: latencyMean)
    }

    /// The mean pause between two steps of one rewrite.
    mutating func drawRewritePace() -> Int64 { copyRandom.pick([1_000, 200_000_000, 200_000_000]) }

    mutating func drawRewritePause(mean: Int64) -> Int64 { copyRandom.exponential(mean: mean) }

    // MARK: Replicas

    /// Whether operators would have a shard without replicas refuse writes.
    mutating func drawRefusal() -> Bool { promiseRandom.chance(500) }

    /// Replicas usually take an effect within milliseconds. Sometimes one of them stalls.
    mutating func drawReplicaLag() -> Int64 {
        releaseRandom.exponential(mean: releaseRandom.chance(50) ? 1_500_000_000 : 3_000_000)
    }
}
