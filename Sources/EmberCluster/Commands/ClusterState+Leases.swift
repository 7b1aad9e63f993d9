// The log's decisions about the length of leases (see "Leases" in ClusterEngine/DESIGN.md). Grants
// are not logged, so the log keeps an upper bound on their length: the current length or, after it
// was lowered, the former length until those leases have ended.

/// A former, longer lease length. It is no longer granted, but primaries may still hold such
/// leases.
package struct FormerLease: Hashable, Sendable {
    package let length: Duration
    /// Index of the last entry that changed the length.
    package let revision: Revision

    package init(length: Duration, revision: Revision) {
        self.length = length
        self.revision = revision
    }
}

extension ClusterSettings {
    /// The length of the leases that are granted now: ``leaseLength``, or more while machines
    /// stall. Nil before the first entry of the log.
    public var effectiveLease: Duration? { raisedLease ?? leaseLength }

    /// The longest lease that any primary may still hold. Nil before the first entry of the log.
    package var longestLease: Duration? { formerLease?.length ?? effectiveLease }

    /// The time that is added to other timeouts between nodes while the lease is lengthened because
    /// machines freeze. It is about as long as those freezes, and zero while the lease is normal.
    package var stallAllowance: Duration { (raisedLease ?? .zero) / 3 }

    /// Updates the lease fields after a change of the settings: brings ``raisedLease`` within its
    /// limits, and sets ``formerLease`` if leases granted under `before` are longer than new ones.
    mutating func noteLeases(of before: ClusterSettings, at index: Revision) {
        raisedLease = raisedLease.map { min($0, leaseLengthMax) }
        if let raised = raisedLease, raised <= leaseLength ?? raised { raisedLease = nil }
        guard let length = effectiveLease, let longest = before.longestLease,
            length != before.effectiveLease
        else { return }
        formerLease = longest > length ? FormerLease(length: longest, revision: index) : nil
    }
}

extension ClusterState {
    mutating func adaptLease(to length: Duration, _ index: Revision) {
        let before = settings
        settings.raisedLease = length
        settings.noteLeases(of: before, at: index)
    }

    mutating func expireLeases(before revision: Revision) -> ApplyOutcome {
        guard settings.formerLease?.revision == revision else { return .unchanged }
        settings.formerLease = nil
        return .changed
    }
}
