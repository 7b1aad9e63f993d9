// The watchdog over the threads of the data path (see "Leases" in ClusterEngine/DESIGN.md). The
// control thread renews the lease, so without it a primary that answers no client would keep its
// shard for ever. A handover needs the stuck thread. So the primary lets its lease run out, and the
// leader chooses a replica.

@_spi(Mutants) import EmberCluster

/// The threads that a node needs to serve its shard.
package enum WatchedThread: String, CaseIterable, Hashable, Sendable {
    /// Those that serve clients. They answer a probe together.
    case io = "an I/O thread"
    /// The one that serves replicas and migrations.
    case data = "the data thread"
}

/// Tracks how far the threads of the data path have come, and whether they answer probes.
/// Requests for a lease depend on both.
///
/// A thread has at most one probe, so nothing piles up behind a stuck one.
struct DataPathMonitor: Sendable {
    /// Between two probes. A stuck thread is found at most this much after the timeout.
    private static let probeInterval = Duration.seconds(1)
    /// A longer gap between two checks means that the whole process was paused. It is more than
    /// twice the interval of the checks.
    static let pauseMin = Duration.milliseconds(650)

    /// Set while the keys of this node are being read from its disk.
    private(set) var isLoading = false
    /// Whether writes are refused for lack of memory.
    private(set) var isMemoryFull = false
    /// Whether the link to this node's primary makes no progress.
    private(set) var isReplicationStalled = false
    /// End of the stream of this node's shard, in bytes.
    private(set) var streamOffset: UInt64 = 0
    /// The topology that the slowest I/O thread uses.
    private var topologyInUse: TopologyVersion?
    /// For each probe that has no answer yet, how long it has waited while the process ran.
    private var waits: [WatchedThread: Duration] = [:]
    private var progress = ThreadProgress()
    private var nextProbe = Instant.zero
    private var checkedAt = Instant.zero
    /// As of the last check.
    private(set) var stuck: WatchedThread?

    // MARK: Progress

    mutating func keys(areLoading: Bool) { isLoading = areLoading }

    mutating func memory(isFull: Bool) { isMemoryFull = isFull }

    mutating func replication(isStalled: Bool) { isReplicationStalled = isStalled }

    mutating func streamCame(to offset: UInt64) { streamOffset = offset }

    mutating func threadsUse(_ version: TopologyVersion) { topologyInUse = version }

    /// The revision that every I/O thread has seen.
    ///
    /// - Parameter applied: The index that `state` stands at.
    func seenRevision(of state: ClusterState, applied: Revision) -> Revision {
        guard let version = topologyInUse, version.cluster == state.id else { return 0 }
        // Entries after the last change of the topology mean nothing to the threads.
        return version.revision >= state.revision ? applied : version.revision
    }

    // MARK: Watchdog

    mutating func takeProbes(at now: Instant) -> [WatchedThread] {
        guard now >= nextProbe else { return [] }
        nextProbe = now.advanced(by: Self.probeInterval)
        // The data thread reads the keys of a former process in one go.
        let due = (isLoading ? [.io] : WatchedThread.allCases).filter { waits[$0] == nil }
        // The next check adds all the time since the last one.
        for thread in due { waits[thread] = .zero - checkedAt.duration(to: now) }
        return due
    }

    mutating func answered(by thread: WatchedThread) { waits[thread] = nil }

    /// A probe's wait counts only for as long as some thread has made no progress.
    mutating func sampleThreads(timeout: Duration, at now: Instant, _ read: () -> [ThreadSample]) {
        guard !waits.isEmpty, progress.isSampleDue(at: now),
            let stall = progress.add(read(), timeout: timeout, at: now)
        else { return }
        // The next check adds all the time since the last one.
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
