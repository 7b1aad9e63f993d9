import EmberCluster
import RaftConsensus

/// Tracks who the leader is according to other nodes, for a node that gets no heartbeats from the
/// leader itself.
///
/// Only nodes that hear the leader name it in answers, and gossip says how old its sighting is. So
/// a leader that is gone is soon named by nobody.
struct LeaderGuide: Sendable {
    struct Hint: Equatable, Sendable {
        let leader: RaftID
        let term: Term
        fileprivate(set) var confirmedAt: Instant
        /// The entries up to here were committed at that time.
        var committed = LogIndex.zero
        /// How many packets of gossip have carried the confirmation to this node.
        var hopCount: UInt8 = 0

        init(leader: RaftID, term: Term, confirmedAt: Instant) {
            self.leader = leader
            self.term = term
            self.confirmedAt = confirmedAt
        }

        /// Whether the leader's address has failed since the last confirmation.
        var isDoubted: Bool { confirmedAt == .zero }
    }

    private(set) var hint: Hint?
    /// When the leader's address has last failed.
    private var doubtedAt = Instant.zero
    /// When this node last asked members for the leader, and which ones.
    private var soughtAt = Instant.zero
    /// How many members have had their turn in searches that ask only some.
    private var turnCount = 0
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

    /// Another node names the leader. Confirmations may arrive in any order, and the newest counts.
    ///
    /// - Returns: Whether this is another leader than before.
    mutating func confirm(_ new: Hint) -> Bool {
        let known = hint
        guard new.confirmedAt >= doubtedAt else { return false }
        // The last followers of an older leader may not know better yet.
        if let known, (new.term, new.confirmedAt) < (known.term, known.confirmedAt) { return false }
        hint = new
        return known?.leader != new.leader || known?.term != new.term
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

    /// The leader's address does not answer, so the members are asked again soon. The sightings
    /// that gossip still carries are from before, and do not end that search.
    mutating func doubt(at now: Instant) {
        hint?.confirmedAt = .zero
        doubtedAt = now
    }

    // MARK: Seeking

    func isSearchDue(every interval: Duration, at now: Instant) -> Bool {
        soughtAt.advanced(by: interval) <= now
    }

    /// Makes the next search due at once, because the last one may have been lost.
    mutating func seekSoon() { soughtAt = .zero }

    /// Begins a round of the search.
    ///
    /// - Parameter limit: The most members to ask. The next round goes on with the others.
    /// - Returns: The members to ask now.
    mutating func seek(among members: [NodeAddress], limit: Int, at now: Instant) -> [NodeAddress] {
        soughtAt = now
        asked = []
        for address in members where !asked.contains(address) { asked.append(address) }
        guard asked.count > limit else { return asked }
        defer { turnCount += limit }
        return (turnCount..<turnCount + limit).map { asked[$0 % asked.count] }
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
