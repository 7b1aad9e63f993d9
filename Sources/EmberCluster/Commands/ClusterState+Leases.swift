// The log's decisions about the length of leases (DESIGN D5). Grants are not logged, so the log
// keeps a bound for them: the present length, and a longer one until its leases have ended.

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
    /// No primary holds a longer lease. Nil before the first entry of the log.
    package var longestLease: Duration? { formerLease?.length ?? leaseLength }

    /// Keeps the bound for the leases that were granted under the settings before.
    mutating func noteLeases(of before: ClusterSettings, at index: Revision) {
        guard let leaseLength, let longest = before.longestLease, leaseLength != before.leaseLength
        else { return }
        formerLease = longest > leaseLength ? FormerLease(length: longest, revision: index) : nil
    }
}

extension ClusterState {
    mutating func expireLeases(before revision: Revision) -> ApplyOutcome {
        guard settings.formerLease?.revision == revision else { return .unchanged }
        settings.formerLease = nil
        return .changed
    }
}
