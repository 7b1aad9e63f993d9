// The watchdog over the threads of the data path (see "Leases" in ClusterEngine/DESIGN.md). The
// control thread renews the lease, so without the watchdog a primary whose other threads are stuck
// would keep its shard for ever. A handover is impossible, because it needs the stuck thread. So
// the primary lets its lease expire, and the leader promotes a replica.

@_spi(Mutants) import EmberCluster

/// The threads that a node needs to serve its shard.
package enum WatchedThread: String, CaseIterable, Hashable, Sendable {
    /// The threads that serve clients. They answer a probe together.
    case io = "an I/O thread"
    /// The thread that serves replicas and migrations.
    case data = "the data thread"
}

/// Tracks the progress of the threads that serve clients and replicas, and whether they answer
/// liveness probes. A primary's lease requests depend on both.
///
/// A thread has at most one probe, so nothing piles up behind a stuck one.
struct DataPathMonitor: Sendable {
    /// The time between two probes. A stuck thread is found at most this long after the timeout.
    private static let probeInterval = Duration.seconds(1)
    /// A longer gap between two checks means that the whole process was paused. It is more than
    /// twice the interval of the checks.
    static let pauseMin = Duration.milliseconds(650)
    /// The time between two reports of a node that loads its keys.
    private static let loadReportInterval = Duration.milliseconds(250)

    /// Set while the keys of this node are being read from its disk.
    private(set) var isLoading = false
    private var loadedByteCount: UInt64 = 0
    private var nextLoadReport = Instant.zero
    /// Whether writes are refused for lack of memory.
    private(set) var isMemoryFull = false
    /// Whether the link to this node's primary makes no progress.
    private(set) var isReplicationStalled = false
    /// The current replication offset of this node's shard, in bytes.
    private(set) var streamOffset: UInt64 = 0
    /// The topology that the slowest I/O thread uses.
    private var topologyInUse: TopologyVersion?
    /// For each probe that has no answer yet, how long it has waited while the process ran.
    private var waits: [WatchedThread: Duration] = [:]
    private var progress = ThreadProgress()
    private var nextProbe = Instant.zero
    private var checkedAt = Instant.zero
    /// The thread that was stuck at the last check, if any.
    private(set) var stuck: WatchedThread?

    // MARK: Progress

    mutating func keys(areLoading: Bool) { isLoading = areLoading }

    mutating func keys(haveLoaded byteCount: UInt64) { loadedByteCount = byteCount }

    /// Returns how many bytes of keys are loaded, if it is time to report that.
    mutating func takeLoadReport(at now: Instant) -> UInt64? {
        guard isLoading, now >= nextLoadReport else { return nil }
        nextLoadReport = now.advanced(by: Self.loadReportInterval)
        return loadedByteCount
    }

    mutating func memory(isFull: Bool) { isMemoryFull = isFull }

    mutating func replication(isStalled: Bool) { isReplicationStalled = isStalled }

    mutating func streamCame(to offset: UInt64) { streamOffset = offset }

    mutating func threadsUse(_ version: TopologyVersion) { topologyInUse = version }

    /// Returns the latest revision of the cluster state that every I/O thread has seen.
    ///
    /// - Parameter applied: The index of the last entry that `state` includes.
    func seenRevision(of state: ClusterState, applied: Revision) -> Revision {
        guard let version = topologyInUse, version.cluster == state.id else { return 0 }
        // Threads that have the current topology count as having seen all applied entries, because
        // the later entries do not affect them.
        return version.revision >= state.revision ? applied : version.revision
    }

    // MARK: Watchdog

    mutating func takeProbes(at now: Instant) -> [WatchedThread] {
        guard now >= nextProbe else { return [] }
        nextProbe = now.advanced(by: Self.probeInterval)
        // Do not probe the data thread while it loads keys from disk: it cannot answer until it has
        // read them all.
        let due = (isLoading ? [.io] : WatchedThread.allCases).filter { waits[$0] == nil }
        // Subtract the time since the last check, because the next check adds all of it.
        for thread in due { waits[thread] = .zero - checkedAt.duration(to: now) }
        return due
    }

    mutating func answered(by thread: WatchedThread) { waits[thread] = nil }

    /// Samples the threads while a probe has no answer. A probe's waiting time is capped at the
    /// time for which some thread has made no progress, so that a long command is not taken for a
    /// hang.
    mutating func sampleThreads(timeout: Duration, at now: Instant, _ read: () -> [ThreadSample]) {
        guard !waits.isEmpty, progress.isSampleDue(at: now),
            let stall = progress.add(read(), timeout: timeout, at: now)
        else { return }
        // Subtract the time since the last check, because the next check adds all of it.
        let limit = stall - checkedAt.duration(to: now)
        waits = waits.mapValues { min($0, limit) }
    }

    /// - Returns: The event for the log, if ``stuck`` has changed.
    mutating func check(timeout: Duration, at now: Instant) -> EngineEvent? {
        let gap = checkedAt.duration(to: now)
        checkedAt = now
        waits = waits.mapValues { max(.zero, $0 + (gap > Self.pauseMin ? .zero : gap)) }
        let before = stuck
        stuck = WatchedThread.allCases.first { waits[$0] ?? .zero >= timeout }
        return stuck == before ? nil : stuck.map { .threadStuck($0, for: timeout) } ?? .threadsRun
    }

    /// Whether a replica would serve the shard better than this primary.
    func mustYieldToReplica(in shard: Shard) -> Bool {
        if Mutant.stuckThreadKeepsLease.isPlanted { return false }
        return stuck != nil && shard.hasOtherInSync
    }
}
