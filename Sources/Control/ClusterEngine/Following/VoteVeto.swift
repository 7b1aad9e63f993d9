import EmberCluster

/// The member that has lately gossiped another topology at this node's revision.
///
/// All nodes take over their leader's topology. So this member gets no vote from here, and the
/// topology that a majority has will win an election.
struct VoteVeto: Sendable {
    /// Gossip reports a difference once a second for as long as it lasts.
    private static let reportLifetime = Duration.seconds(2)
    /// No topology may have a majority. Any leader is better than none after this time.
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
