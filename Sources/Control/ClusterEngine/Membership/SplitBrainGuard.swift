import EmberCluster
import WireCodec

/// Keeps a node that was forced to lead from harming a cluster that has another leader.
/// `ClusterEngine+SecondLeaders` describes the protocol.
struct SplitBrainGuard: Sendable {
    /// Whether an operator has made this node the only voter with `--force-new-configuration`.
    private(set) var isForced: Bool
    /// Other processes that lead this cluster, and when each was last known to live.
    private var leaders: [(process: PeerIdentity, seenAt: Instant)] = []
    private var poll = LeaderPoll()

    init(isForced: Bool) { self.isForced = isForced }

    /// The other leader that was found last.
    var secondLeader: NodeID? { leaders.last?.process.node }

    /// Records another leader of this cluster.
    ///
    /// - Returns: Whether that leader was unknown so far.
    mutating func found(_ leader: PeerIdentity, at now: Instant) -> Bool {
        let known = leaders.firstIndex { $0.process == leader }
        if let known { leaders[known].seenAt = now } else { leaders.append((leader, now)) }
        return known == nil
    }

    /// Records a node's answer to the question of who its leader is.
    mutating func answered(by node: NodeID, namingOtherLeader: Bool, at now: Instant) {
        poll.answered(by: node, namingOtherLeader: namingOtherLeader, at: now)
    }

    /// Forgets second leaders that have been gone for a while. The delay gives their followers time
    /// to elect another leader.
    ///
    /// - Parameter isSoleVoter: Whether this node is still the only voter. Once there are other
    ///   voters, a majority decides again and the node no longer counts as forced.
    mutating func refresh(isSoleVoter: Bool, at now: Instant, isAlive: (PeerIdentity) -> Bool) {
        isForced = isSoleVoter
        leaders = leaders.map { isAlive($0.process) ? ($0.process, now) : $0 }
        leaders.removeAll { $0.seenAt.advanced(by: LeaderPoll.timeout) <= now }
    }

    /// Whether this node may reveal to the peer that it leads. Once a second leader is known, only
    /// that leader may learn it, because other nodes would begin to follow this one.
    func mayAnswer(_ peer: PeerIdentity) -> Bool {
        leaders.isEmpty || leaders.contains { $0.process == peer }
    }

    /// Whether the node follows no other leader, so that it may get this node's log.
    func isFree(_ node: NodeID, at now: Instant) -> Bool {
        leaders.isEmpty && poll.isFree(node, at: now)
    }
}
