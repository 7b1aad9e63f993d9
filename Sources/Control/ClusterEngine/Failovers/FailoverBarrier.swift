import EmberCluster
import RaftConsensus

/// Makes sure that the log works before the leader replaces a primary whose lease has expired.
///
/// When shared storage stalls, every primary lets its lease expire, because it takes its own disk
/// for broken. Their failovers would wait in the log, and be committed just when all disks work
/// again. So the leader first commits an empty entry, which normally takes a few milliseconds. If
/// it takes long, the primaries get time to renew their leases afterwards.
struct FailoverBarrier: Sendable {
    /// A commit that takes this long has waited for a disk or a node that stalled.
    private static let slowCommitMin = Duration.milliseconds(250)

    /// The entry, until it is applied.
    private var pending: LogIndex?
    private var proposedAt = Instant.zero
    /// When the primaries have had their time after the last entry.
    private var graceEnd = Instant.zero

    /// Whether an entry must be proposed for a lease that has expired at this instant.
    func isNeeded(after leaseEnd: Instant) -> Bool { pending == nil && proposedAt <= leaseEnd }

    func isPassed(after leaseEnd: Instant, at now: Instant) -> Bool {
        pending == nil && proposedAt > leaseEnd && graceEnd <= now
    }

    mutating func proposed(_ index: LogIndex, at now: Instant) {
        pending = index
        proposedAt = now
    }

    /// - Parameter grace: The time that primaries get after a slow commit.
    mutating func applied(through index: LogIndex, grace: Duration, at now: Instant) {
        guard let awaited = pending, awaited <= index else { return }
        pending = nil
        if proposedAt.duration(to: now) >= Self.slowCommitMin { graceEnd = now.advanced(by: grace) }
    }
}
