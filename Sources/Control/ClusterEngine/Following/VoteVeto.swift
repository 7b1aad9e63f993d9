import EmberCluster

/// Denies this node's vote to the member that has recently gossiped a different topology at the
/// same revision.
///
/// All nodes adopt their leader's topology, so a node with a wrong one must not lead. With this
/// veto, only a candidate whose topology a majority shares can win an election.
struct VoteVeto: Sendable {
    /// Gossip reports a difference once a second for as long as it lasts.
    private static let reportLifetime = Duration.seconds(2)
    /// How long the veto lasts at most. Possibly no topology has a majority, and then any leader is
    /// better than none.
    private static let timeout = Duration.seconds(10)

    private var node: NodeID?
    private var firstReport = Instant.zero
    private var lastReport = Instant.zero

    mutating func report(_ node: NodeID, at now: Instant) {
        if !isCurrent(for: node, at: now) { firstReport = now }
        self.node = node
        lastReport = now
    }

    func deniesVote(to candidate: NodeID, at now: Instant) -> Bool {
        isCurrent(for: candidate, at: now) && now < firstReport.advanced(by: Self.timeout)
    }

    private func isCurrent(for node: NodeID, at now: Instant) -> Bool {
        node == self.node && now < lastReport.advanced(by: Self.reportLifetime)
    }
}
