// A node of a large cluster that lacks processor time slows its failure detection down (see
// "Timeouts follow the machines" in ClusterEngine/DESIGN.md).
//
// Nodes that share their machines miss each other's probes after any burst of work, such as the
// return of a zone. Each miss makes rumors for all nodes and a search for a relay, so the burst
// would feed itself. A longer lease has the same effect as this rule, but it needs a leader, and
// the leader is the first victim.

import EmberCluster
import GossipProtocol
import RaftConsensus

extension ClusterEngine {
    /// A node slows down while it has stalled for ``slowdownStallTime`` within this window.
    private static let slowdownWindow = Duration.seconds(5)
    private static let slowdownStallTime = Duration.milliseconds(250)
    private static let slowdownFactor = 3

    var isSlowedDown: Bool { gossip.slowdown > 1 }

    /// The unit of the times of ``PeerRoutes``.
    var routeHeartbeat: Duration { settings.raft.heartbeatInterval * gossip.slowdown }

    mutating func updateSlowdown(at now: Instant) {
        let start = now.advanced(by: .zero - Self.slowdownWindow)
        let isStarved =
            state.isLarge
            && holder.delays.history.stalledTime(since: start) >= Self.slowdownStallTime
        guard isStarved != isSlowedDown else { return }
        gossip.slowdown = isStarved ? Self.slowdownFactor : 1
    }
}
