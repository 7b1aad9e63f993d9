// The log's decisions about the length of leases (see "Leases" in ClusterEngine/DESIGN.md). Grants
// are not logged, so the log keeps a bound for them: the present length, and a longer one until its
// leases have ended.

/// A length of leases that is not granted any more, but may still be held.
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

    /// No primary holds a longer lease. Nil before the first entry of the log.
    package var longestLease: Duration? { formerLease?.length ?? effectiveLease }

    /// Other timeouts between nodes grow by this much while the lease is raised. It is about as
    /// long as the stalls that have raised the lease, and zero otherwise.
    package var stallAllowance: Duration { (raisedLease ?? .zero) / 3 }

    /// Brings ``raisedLease`` within the limits, and keeps the bound for the leases that were
    /// granted under the settings before.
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
