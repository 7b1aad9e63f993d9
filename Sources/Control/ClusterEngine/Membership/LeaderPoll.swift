import EmberCluster

/// The answers that a node started with `--force-new-configuration` gets when it asks the other
/// members who their leader is.
///
/// A node is *free* (it follows no other leader) when it has answered for a while, and in that time
/// no node has named another leader. Gossip cannot prove that, because after a network partition it
/// takes long to declare every unreachable member dead.
struct LeaderPoll: Sendable {
    /// Time for a majority to elect a leader, and for a forced node to hear of it.
    static let timeout = Duration.seconds(3)
    /// After a longer silence, a node's earlier answers no longer count. The forced node asks
    /// several times within this limit.
    private static let silenceLimit = Duration.milliseconds(1_500)

    /// When each node first and last answered since its last long silence.
    private var answers: [NodeID: (first: Instant, last: Instant)] = [:]

    mutating func answered(by node: NodeID, namingOtherLeader: Bool, at now: Instant) {
        if namingOtherLeader {
            // Discard all answers, because nodes outside the Raft group may follow that leader too
            // without naming it.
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
