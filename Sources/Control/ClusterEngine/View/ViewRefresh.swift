import EmberCluster
import RaftConsensus

/// Decides when the periodic tasks publish a view although no entry, role or health has changed.
struct ViewRefresh: Sendable {
    /// The parts of a view that change with time alone, and that readers must see at once.
    struct Facts: Equatable, Sendable {
        let condition: OwnCondition
        let leader: RaftID?
        let term: Term
        let last: LogPosition
    }

    /// The pause between two views that differ only in counters and times. The next run of the
    /// periodic tasks follows within a second of the last view.
    private static let interval = Duration.milliseconds(900)
    /// A published contact is extended at the latest when this much is left of it.
    private static let contactReserve = Duration.milliseconds(1_500)

    private var facts: Facts?
    private var refreshedAt = Instant.zero
    private var contactDeadline = Instant.zero

    /// Whether a view must be made now. If so, the arguments count as published.
    mutating func isDue(
        _ facts: Facts, contactDeadline: Instant, isForced: Bool, at now: Instant
    ) -> Bool {
        let isContactEnding =
            contactDeadline != self.contactDeadline
            && self.contactDeadline <= now.advanced(by: Self.contactReserve)
        guard
            isForced || isContactEnding || refreshedAt.advanced(by: Self.interval) <= now
                || facts != self.facts
        else { return false }
        self.facts = facts
        self.contactDeadline = contactDeadline
        refreshedAt = now
        return true
    }
}
