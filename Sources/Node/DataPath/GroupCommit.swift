@_spi(Mutants) package import EmberCluster

/// Decides which writes share a flush (see "Group commit" in DataPath/DESIGN.md).
///
/// Most clients write again when they get their reply. If the next flush began at once, they would
/// just miss it. The clients would split into two groups, and each write would wait for two
/// flushes. So after a flush the primary waits for its writers to return, if that has paid lately.
///
///     idle → flushing         a write is committed
///     flushing → gathering    the flush has ended, and several writers are expected
///     flushing → idle         the flush has ended, and waiting would not pay
///     gathering → flushing    the writers are back, the time is over, or another thread commits
package struct GroupCommit: Sendable {
    private enum Phase {
        case idle
        case flushing(since: Instant, writerCount: Int)
        case gathering(until: Instant, expectedCount: Int)
    }

    /// The longest wait for writers, however slow the disk is.
    private static var gatheringLimit: Duration { .milliseconds(20) }
    /// At this level of the backoff, one flush in 32 is followed by a wait.
    private static var backoffLevelLimit: Int { 6 }

    /// On a disk that is faster than this, smaller groups would only cost more system calls.
    private static var shortestTurnLimit: Duration { .microseconds(250) }

    private var phase = Phase.idle
    /// The clients that have begun to wait for a write since the last flush began.
    private var writerCount = 0
    /// Whether a thread has left its commit to the thread of the append-only log.
    private var hasDeferred = false
    /// The duration of the last flush that had writers; nil before the first one.
    private var lastFlushTime: Duration?
    /// The shorter of the last two flushes, so that one hiccup of the disk causes no long wait.
    private var usualTime = Duration.zero
    /// Rises with each wait that times out, and falls with each one that succeeds.
    private var backoffLevel = 0
    /// The number of flushes after which there is no wait.
    private var skipCount = 0

    package init() {}

    // MARK: Threads that write

    /// How long a thread goes on executing requests after a write, before it adds its writers to a
    /// group. In a longer turn, the disk and the replicas work while the thread executes the rest.
    package var turnLimit: Duration { max(usualTime, Self.shortestTurnLimit) }

    /// Adds clients to the group of the next flush.
    ///
    /// - Returns: Whether the caller leaves its writes to that flush. Otherwise it sends them to
    ///   the replicas and commits them now.
    package mutating func defersCommit(addingWriters count: Int) -> Bool {
        writerCount += count
        switch phase {
        case .idle: return false
        case .gathering(_, let expectedCount) where writerCount >= expectedCount: return false
        case .flushing, .gathering:
            hasDeferred = true
            if Mutant.deferredCommitForgotten.isPlanted { hasDeferred = false }
            return true
        }
    }

    // MARK: The thread of the append-only log

    /// When a flush has to begin even if nobody commits; nil for never. It may have passed.
    package var deadline: Instant? {
        switch phase {
        case .idle: hasDeferred ? .zero : nil
        case .flushing: nil
        case .gathering(let end, _): end
        }
    }

    /// Closes the group.
    ///
    /// - Returns: Whether the caller has to send and commit all writes before it flushes.
    package mutating func beginFlush(at now: Instant) -> Bool {
        if case .gathering(let end, let expectedCount) = phase {
            if writerCount >= expectedCount {
                backoffLevel = max(0, backoffLevel - 1)
            } else if now >= end {
                backoffLevel = min(Self.backoffLevelLimit, backoffLevel + 1)
                skipCount = 1 << (backoffLevel - 1) - 1
            }
        }
        let hasWrites = hasDeferred || writerCount > 0
        phase = .flushing(since: now, writerCount: writerCount)
        writerCount = 0
        hasDeferred = false
        return hasWrites
    }

    /// Call it before the replies are released, or a writer that returns would count twice. A
    /// second call does nothing.
    package mutating func endFlush(at now: Instant) {
        guard case .flushing(let start, let releasedCount) = phase else { return }
        phase = .idle
        guard releasedCount > 0 else { return }
        let time = start.duration(to: now)
        usualTime = min(time, lastFlushTime ?? .zero)
        lastFlushTime = time
        let expectedCount = releasedCount + writerCount
        guard expectedCount > 1, usualTime > .zero else { return }
        guard skipCount == 0 else {
            skipCount -= 1
            return
        }
        // If the writers need as long as a flush to return, two groups in turn are no slower.
        let wait = Duration.nanoseconds(usualTime.wholeNanoseconds / 8 * 7)
        let end = now.advanced(by: min(wait, Self.gatheringLimit))
        phase = .gathering(until: end, expectedCount: expectedCount)
    }
}
