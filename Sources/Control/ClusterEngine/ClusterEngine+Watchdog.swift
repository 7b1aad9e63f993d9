// The watchdog over the threads of the data path (DESIGN D5). The control thread renews the lease,
// so without it a primary that answers no client would keep its shard for ever. A handover needs
// the stuck thread. So the primary lets its lease run out, and the leader chooses a replica.

@_spi(Mutants) package import EmberCluster

/// The threads that a node needs to serve its shard.
package enum WatchedThread: String, CaseIterable, Hashable, Sendable {
    /// Those that serve clients. They answer a probe together.
    case io = "an I/O thread"
    /// The one that serves replicas and migrations.
    case data = "the data thread"
}

/// Probes the threads, and finds those that do not answer.
///
/// A thread has at most one probe, so nothing piles up behind a stuck one.
struct ThreadWatchdog: Sendable {
    /// Between two probes. A stuck thread is found at most this much after the timeout.
    private static let probeInterval = Duration.seconds(1)
    /// A longer gap between two checks means that the whole process was paused. It is more than
    /// twice the interval of the checks.
    private static let pauseMin = Duration.milliseconds(650)

    /// For each probe that has no answer yet, how long it has waited while the process ran.
    private var waits: [WatchedThread: Duration] = [:]
    private var nextProbe = Instant.zero
    private var checkedAt = Instant.zero
    /// As of the last check.
    private(set) var stuck: WatchedThread?

    mutating func takeProbes(of threads: [WatchedThread], at now: Instant) -> [WatchedThread] {
        guard now >= nextProbe else { return [] }
        nextProbe = now.advanced(by: Self.probeInterval)
        let due = threads.filter { waits[$0] == nil }
        // The next check adds all the time since the last one.
        for thread in due { waits[thread] = .zero - checkedAt.duration(to: now) }
        return due
    }

    mutating func answered(by thread: WatchedThread) { waits[thread] = nil }

    mutating func check(timeout: Duration, at now: Instant) {
        let gap = checkedAt.duration(to: now)
        checkedAt = now
        waits = waits.mapValues { max(.zero, $0 + (gap > Self.pauseMin ? .zero : gap)) }
        stuck = WatchedThread.allCases.first { waits[$0] ?? .zero >= timeout }
    }
}

extension ClusterEngine {
    /// The threads that must get a probe now. Each one answers with ``threadAnswered(_:)`` when it
    /// has done the work that was before the probe.
    package mutating func takeThreadProbes(at now: Instant) -> [WatchedThread] {
        // The data thread reads the keys of a former process in one go.
        watchdog.takeProbes(of: isLoading ? [.io] : WatchedThread.allCases, at: now)
    }

    /// Needs no turn: the next tick draws the consequences.
    package mutating func threadAnswered(_ thread: WatchedThread) { watchdog.answered(by: thread) }

    /// Whether a replica would serve the shard better than this primary.
    func mustYieldToReplica(in shard: Shard) -> Bool {
        if Mutant.stuckThreadKeepsLease.isPlanted { return false }
        return watchdog.stuck != nil && shard.hasOtherInSync
    }

    mutating func watchThreads(at now: Instant) {
        let before = watchdog.stuck
        watchdog.check(timeout: settings.threadTimeout, at: now)
        guard watchdog.stuck != before else { return }
        note(watchdog.stuck.map { .threadStuck($0, for: settings.threadTimeout) } ?? .threadsRun)
    }
}
