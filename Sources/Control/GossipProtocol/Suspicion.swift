@_spi(Mutants) import EmberCluster

/// The time that a suspect has to refute (Lifeguard, IV-B). It starts at the maximum and shrinks
/// with each independent accuser. So a member with many accusers is declared dead quickly, and one
/// with a single, possibly slow accuser only slowly.
///
/// The bounds are fixed at the start, because the number of members may change meanwhile.
/// Invariant: accusers are distinct, and `confirmations <= min(wanted, accusers.count - 1)`.
struct Suspicion: Identifiable, Sendable {
    enum Confirmation {
        /// This accuser was counted before.
        case known
        /// The accuser is new, but no more confirmations are wanted.
        case noted
        /// The accuser is new, and has shortened the timeout.
        case counted
    }

    let id: NodeID
    let minimum: Duration
    let maximum: Duration
    let confirmationsWanted: Int
    private(set) var confirmations = 0
    /// The accusers, in the order in which they were heard.
    private(set) var accusers: [NodeID]
    private(set) var startedAt: Instant
    private(set) var deadline: Instant

    /// The most accusers that are remembered. This is more than any sensible number of
    /// confirmations; the surplus only appears in reports.
    static let accuserLimit = 16

    init(
        of subject: NodeID, by accuser: NodeID, minimum: Duration, maximum: Duration,
        confirmationsWanted: Int, at now: Instant
    ) {
        id = subject
        accusers = [accuser]
        self.minimum = minimum
        self.maximum = maximum
        self.confirmationsWanted = min(confirmationsWanted, Self.accuserLimit - 1)
        startedAt = now
        deadline = now
        deadline = now.advanced(by: timeout)
    }

    /// The time from the start of the suspicion until the member is declared dead, given the
    /// confirmations so far.
    var timeout: Duration {
        GossipFormulae.suspicionTimeout(
            minimum: minimum, maximum: maximum, confirmations: confirmations,
            wanted: confirmationsWanted)
    }

    mutating func confirm(by accuser: NodeID, at now: Instant) -> Confirmation {
        var isKnown = accusers.contains(accuser)
        if Mutant.confirmationCountedTwice.isPlanted { isKnown = false }
        guard !isKnown, accusers.count < Self.accuserLimit else { return .known }
        accusers.append(accuser)
        guard confirmations < confirmationsWanted else { return .noted }
        confirmations += 1
        // Never move the deadline into the past, because a missed deadline is taken for a stall of
        // this process.
        deadline = max(now, startedAt.advanced(by: timeout))
        return .counted
    }

    /// Restarts the timeout after a stall of this node, during which it may have missed a
    /// refutation.
    mutating func restart(at now: Instant) {
        startedAt = now
        deadline = now.advanced(by: timeout)
    }
}
