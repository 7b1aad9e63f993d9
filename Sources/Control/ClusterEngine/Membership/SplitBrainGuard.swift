import EmberCluster
import WireCodec

/// Keeps a node that was forced to lead from harming a cluster that has another leader.
/// `ClusterEngine+SecondLeaders` describes the protocol.
struct SplitBrainGuard: Sendable {
    /// An operator has made this node the only voter, while it was stopped.
    private(set) var isForced: Bool
    /// Other processes that lead this cluster, and when each was last known to live.
    private var leaders: [(process: PeerIdentity, seenAt: Instant)] = []
    private var poll = LeaderPoll()

    init(isForced: Bool) { self.isForced = isForced }

    /// The other leader that was found last.
    var secondLeader: NodeID? { leaders.last?.process.node }

    /// - Returns: Whether this leader is new.
    mutating func found(_ leader: PeerIdentity, at now: Instant) -> Bool {
        let known = leaders.firstIndex { $0.process == leader }
        if let known { leaders[known].seenAt = now } else { leaders.append((leader, now)) }
        return known == nil
    }

    /// A node answers the question who leads.
    mutating func answered(by node: NodeID, namingOtherLeader: Bool, at now: Instant) {
        poll.answered(by: node, namingOtherLeader: namingOtherLeader, at: now)
    }

    /// A second leader counts for a while after its end, in which its followers elect another one.
    ///
    /// - Parameter isSoleVoter: Once there are other voters, a majority decides again.
    mutating func refresh(isSoleVoter: Bool, at now: Instant, isAlive: (PeerIdentity) -> Bool) {
        isForced = isSoleVoter
        leaders = leaders.map { isAlive($0.process) ? ($0.process, now) : $0 }
        leaders.removeAll { $0.seenAt.advanced(by: LeaderPoll.timeout) <= now }
    }

    /// Once a second leader is known, only it may hear that this node leads: others would follow.
    func mayAnswer(_ peer: PeerIdentity) -> Bool {
        leaders.isEmpty || leaders.contains { $0.process == peer }
    }

    /// Whether the node follows no other leader, so that it may get this node's log.
    func isFree(_ node: NodeID, at now: Instant) -> Bool {
        leaders.isEmpty && poll.isFree(node, at: now)
    }
}
