import EmberCluster
import RaftConsensus

/// Tracks who the leader is according to other nodes, for a node that gets no heartbeats from the
/// leader itself.
///
/// Only nodes that hear the leader name it, so a leader that is gone is soon named by nobody.
struct LeaderGuide: Sendable {
    struct Hint: Equatable, Sendable {
        let leader: RaftID
        let term: Term
        fileprivate(set) var confirmedAt: Instant

        /// Whether the leader's address has failed since the last confirmation.
        var isDoubted: Bool { confirmedAt == .zero }
    }

    private(set) var hint: Hint?
    /// When this node last asked members for the leader, and which ones.
    private var soughtAt = Instant.zero
    private(set) var asked: [NodeAddress] = []
    /// Time since when no leader is known; nil while one is known.
    private var missingSince: Instant?
    private var isMissingReported = false
    /// Whether no leader has been heard of for a lease length, as of the last check.
    private(set) var isLeaderMissing = true
    /// The impaired members that the leader has announced directly because it cannot commit them to
    /// the log, and when that announcement expires.
    private(set) var announcement: (impairments: OrderedTable<Impairment>, end: Instant)?
    var isolation = IsolationWatch()
    var contact = ContactWatch()

    /// Another node names the leader.
    ///
    /// - Returns: Whether this is another leader than before.
    mutating func named(_ leader: RaftID, in term: Term, at now: Instant) -> Bool {
        let known = hint
        // The last followers of an older leader may not know better yet.
        if let known, term < known.term { return false }
        hint = Hint(leader: leader, term: term, confirmedAt: now)
        return known?.leader != leader || known?.term != term
    }

    mutating func announced(_ impairments: [Impairment], until end: Instant) {
        announcement = (impairments.reduce(into: OrderedTable()) { $0[$1.id] = $1 }, end)
    }

    /// Drops second-hand information when the leader itself is heard, or when it is older than a
    /// lease. A stale leader must be forgotten, because a change that is forwarded to it gets no
    /// answer, and its outcome is then unknown.
    mutating func forget(isFed: Bool, after length: Duration, at now: Instant) {
        if let end = announcement?.end, end <= now { announcement = nil }
        guard let hint else { return }
        if isFed || hint.confirmedAt.advanced(by: length) <= now { self.hint = nil }
    }

    /// The leader's address does not answer, so the members are asked again soon.
    mutating func doubt() { hint?.confirmedAt = .zero }

    // MARK: Seeking

    func isSearchDue(every interval: Duration, at now: Instant) -> Bool {
        soughtAt.advanced(by: interval) <= now
    }

    /// Makes the next search due at once, because the last one may have been lost.
    mutating func seekSoon() { soughtAt = .zero }

    /// These nodes are asked for the leader now.
    mutating func seek(at addresses: [NodeAddress], at now: Instant) {
        soughtAt = now
        asked = []
        for address in addresses where !asked.contains(address) { asked.append(address) }
    }

    /// Keeps the time since when the leader is missing.
    ///
    /// - Returns: True once for each absence, when it has lasted for this long. Shorter gaps are
    ///   normal at each start.
    mutating func watch(isMissing: Bool, for timeout: Duration, at now: Instant) -> Bool {
        isLeaderMissing = isMissing
        guard isMissing else {
            missingSince = nil
            isMissingReported = false
            return false
        }
        let since = missingSince ?? now
        missingSince = since
        guard !isMissingReported, !asked.isEmpty, since.advanced(by: timeout) <= now else {
            return false
        }
        isMissingReported = true
        return true
    }
}
