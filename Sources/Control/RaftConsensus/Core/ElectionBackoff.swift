import EmberCluster

/// Lengthens the election timeout while leaders keep losing office to timeouts.
///
/// When machines stall for longer than the timeout, each leader is deposed at its first stall, and
/// the group may never commit the entry that would give it longer timeouts. So each member backs
/// off by itself. That is safe, because no rule of Raft depends on timing.
struct ElectionBackoff: Sendable {
    /// The number of elections that doubles the timeout. It is three because a single lost leader
    /// causes one election, or two after a split vote.
    private static let electionCountMin = 3
    /// The elections count only if they fall within this many election timeouts.
    private static let windowTimeouts = 30
    /// The election timeout is halved again once this many timeout periods pass without an
    /// election.
    private static let stableTimeouts = 60

    /// The election timeout is at least this long; zero without a back-off.
    private var floor = Duration.zero
    /// The elections since the timeout was last doubled, oldest first.
    private var elections: [Instant] = []
    private var lastTerm = Term.zero
    /// When the last election happened, or the timeout was last halved.
    private var stableSince = Instant.zero

    func timeout(_ settings: RaftSettings) -> Duration { max(settings.electionTimeout, floor) }

    /// Records that a timeout has caused an election for this term. Each term counts once.
    mutating func noteElection(for term: Term, _ settings: RaftSettings, at now: Instant) {
        guard term > lastTerm else { return }
        lastTerm = term
        stableSince = now
        let timeout = timeout(settings)
        elections.removeAll { $0.advanced(by: timeout * Self.windowTimeouts) <= now }
        elections.append(now)
        guard elections.count >= Self.electionCountMin else { return }
        elections = []
        floor = min(timeout * 2, settings.electionTimeoutMax)
    }

    /// Halves the timeout once the group has been stable for long enough. Call it regularly while
    /// the group has a leader.
    mutating func relax(_ settings: RaftSettings, at now: Instant) {
        guard floor > .zero, stableSince.advanced(by: floor * Self.stableTimeouts) <= now else {
            return
        }
        stableSince = now
        floor = floor / 2 > settings.electionTimeout ? floor / 2 : .zero
    }
}
