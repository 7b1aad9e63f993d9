import EmberCluster

/// The answers that a forced node gets when it asks the others who leads.
///
/// A node is *free* when it has answered for a while, and in that time no node has named another
/// leader. Gossip cannot prove that: behind a cut it takes long to find every member dead.
struct LeaderPoll: Sendable {
    /// Time for a majority to elect a leader, and for a forced node to hear of it.
    static let timeout = Duration.seconds(3)
    /// A longer silence is a break. The forced node asks several times within it.
    private static let silenceLimit = Duration.milliseconds(1_500)

    /// The first and the last answer of each node since its last break.
    private var answers: [NodeID: (first: Instant, last: Instant)] = [:]

    mutating func answered(by node: NodeID, namingOtherLeader: Bool, at now: Instant) {
        if namingOtherLeader {
            // Nodes outside of the Raft group follow that leader too, but do not name it.
            answers = [:]
        } else {
            answers[node] = (unbrokenAnswers(of: node, at: now)?.first ?? now, now)
        }
    }

    func isFree(_ node: NodeID, at now: Instant) -> Bool {
        guard let (first, last) = unbrokenAnswers(of: node, at: now) else { return false }
        return first.advanced(by: Self.timeout) <= last
    }

    private func unbrokenAnswers(
        of node: NodeID, at now: Instant
    ) -> (first: Instant, last: Instant)? {
        answers[node].flatMap { $0.last.advanced(by: Self.silenceLimit) > now ? $0 : nil }
    }
}
