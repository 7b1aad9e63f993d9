import EmberCluster
import WireCodec

/// Identifies one pause of this process's data. A late report for an earlier pause must not be used
/// for the next one, because the data has changed in between.
package struct DataPauseID: Hashable, Sendable {
    fileprivate let rawValue: UInt64

    package init(rawValue: UInt64) { self.rawValue = rawValue }
}

/// A member's side of a failover (see "Replicas and failover" in ShardReplication/DESIGN.md);
/// ``FailoverController`` is the leader's.
///
///     running ──begin──▶ pausing ──quiesced──▶ paused: answers each request with its report
///        ▲                  │                     │
///        └──────resume──────┴─────────────────────┘  decided, given up, or late
///
/// It also limits how long clients wait for the next primary. The leader repeats its attempts until
/// it finds one, but clients are refused after a timeout.
struct FailoverParticipant: Sendable {
    /// The latest request of the leader, which gets the report.
    struct Question: Sendable {
        let request: QuiesceRequest
        let id: UInt64
        /// The leader that has asked; nil if this node is the leader.
        let asker: PeerIdentity?
    }

    private struct Pause {
        let id: DataPauseID
        var question: Question
        /// This node's replication position; nil until commands and replication have stopped.
        var report: StreamReport?
        let until: Instant
    }

    /// The leader may be gone, so a member resumes by itself after this time.
    private static let pauseTimeout = Duration.seconds(2)
    /// How long clients wait through a series of attempts: twice as long as a failover takes. Those
    /// of a primary may wait longer, see ``LapseWatch``.
    private static let clientTimeout = Duration.seconds(3)
    /// How long clients wait for a primary to get its lease, which normally takes one round of
    /// heartbeats.
    private static let leaseTimeout = Duration.seconds(1)

    private var pause: Pause?
    /// When clients began to wait: the start of the first of several consecutive failover attempts.
    private var waitingSince = Instant.zero
    /// When the last attempt ended; zero if it has found a primary.
    private var lastEnd = Instant.zero
    private var expectsLeaseUntil = Instant.zero

    // MARK: Pause

    var isPaused: Bool { pause != nil }

    /// When the member resumes by itself; far in the future without a pause.
    var deadline: Instant { pause?.until ?? .distantFuture }

    /// The reply that the leader waits for; nil until the data is quiesced.
    var answer: (report: StreamReport, to: Question)? {
        guard let pause, let report = pause.report else { return nil }
        return (report, pause.question)
    }

    func isPaused(for shard: ShardID) -> Bool { pause?.question.request.shard == shard }

    /// Whether the log has replaced the primary that the pause is about.
    func isDecided(in shards: OrderedTable<Shard>) -> Bool {
        guard let request = pause?.question.request else { return false }
        return shards[request.shard]?.primarySince != request.primarySince
    }

    /// - Returns: Whether the leader's request repeats the one that caused the current pause.
    ///   Otherwise the caller must begin a new pause.
    mutating func repeated(_ question: Question) -> Bool {
        guard pause?.question.request == question.request else { return false }
        pause?.question = question
        return true
    }

    /// Begins a pause for the leader's request. It replaces any current pause, because the leader
    /// may ask again with another target offset.
    mutating func beginPause(for question: Question, as id: DataPauseID, at now: Instant) {
        let isNewSeries = lastEnd == .zero || lastEnd.advanced(by: Self.clientTimeout) <= now
        if pause == nil, isNewSeries { waitingSince = now }
        pause = Pause(id: id, question: question, until: now.advanced(by: Self.pauseTimeout))
    }

    /// - Returns: Whether the report is about the present pause.
    mutating func quiesced(_ id: DataPauseID, _ report: StreamReport) -> Bool {
        guard pause?.id == id else { return false }
        pause?.report = report
        return true
    }

    /// - Parameter isPrimary: Whether this node is a primary now. If so, its clients keep waiting
    ///   for the lease: a new primary has none yet, and one whose handover was abandoned has given
    ///   its lease back.
    mutating func resume(isPrimary: Bool, at now: Instant) {
        precondition(isPaused, "the data resumes without a pause")
        pause = nil
        lastEnd = now
        if isPrimary { expectsLeaseUntil = now.advanced(by: Self.leaseTimeout) }
    }

    // MARK: Clients

    /// The shard has a primary, so the series of attempts is over.
    mutating func primaryFound(at now: Instant) {
        waitingSince = now
        lastEnd = .zero
    }

    /// This node has just become a primary, or will be one when it gets slots.
    mutating func expectLease(at now: Instant) {
        expectsLeaseUntil = now.advanced(by: Self.leaseTimeout)
        primaryFound(at: now)
    }

    /// Until when clients wait and are not refused; zero if they do not wait.
    ///
    /// - Parameter awaitsLease: This node is a primary that has not got its lease yet.
    func clientDeadline(awaitsLease: Bool) -> Instant {
        let end = pause?.until ?? (awaitsLease ? expectsLeaseUntil : .zero)
        return min(end, waitingSince.advanced(by: Self.clientTimeout))
    }
}
