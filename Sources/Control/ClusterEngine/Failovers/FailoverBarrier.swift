import EmberCluster
import RaftConsensus

/// Makes sure that the log works before the leader replaces a primary whose lease has expired.
///
/// When shared storage stalls, every primary lets its lease expire, because it takes its own disk
/// for broken. Their failovers would wait in the log, and be committed just when all disks work
/// again. So the leader first commits an empty entry, which normally takes a few milliseconds. If
/// it takes long, the primaries get as much time again to renew their leases, up to a limit.
struct FailoverBarrier: Sendable {
    private enum Phase {
        case idle
        case committing(LogIndex, proposedAt: Instant)
        case grace(until: Instant, proposedAt: Instant)
    }

    /// A commit that takes this long has waited for a disk or a node that stalled.
    private static let slowCommitMin = Duration.milliseconds(250)
    private static let graceMax = Duration.seconds(2)

    private var phase = Phase.idle
    /// When the last barrier entry was proposed that is committed and past its grace time.
    private var passedAt = Instant.zero

    /// Whether the leader must first propose an empty entry, to test that the log still commits,
    /// before it acts on a lease that expired at `leaseEnd`.
    func isNeeded(after leaseEnd: Instant) -> Bool {
        if case .idle = phase { !isPassed(after: leaseEnd) } else { false }
    }

    func isPassed(after leaseEnd: Instant) -> Bool { passedAt > leaseEnd }

    mutating func proposed(_ index: LogIndex, at now: Instant) {
        phase = .committing(index, proposedAt: now)
    }

    /// Updates the phase from the commit index and the time. Call this before ``isNeeded(after:)``
    /// and ``isPassed(after:)``.
    mutating func advance(committed: LogIndex, at now: Instant) {
        if case .committing(let index, let proposedAt) = phase, index <= committed {
            let time = proposedAt.duration(to: now)
            let grace = time < Self.slowCommitMin ? .zero : min(time, Self.graceMax)
            phase = .grace(until: now.advanced(by: grace), proposedAt: proposedAt)
        }
        if case .grace(let end, let proposedAt) = phase, end <= now {
            passedAt = proposedAt
            phase = .idle
        }
    }
}
