import ClusterEngine
import EmberCluster

/// The longest timings that any process of the run has used. The limits of liveness follow them.
///
/// `failover.md` says: "While the lease is raised, a failover from a lost machine takes as much
/// longer". `autopilot.md` says of the other timings: "The others follow it on every node", and "A
/// node doubles its election timeout".
struct LongestTimings {
    private(set) var lease: Duration
    private(set) var electionTimeout: Duration
    /// Gossip takes up to so many times as long as usual, because its probes follow the lease.
    private(set) var gossipSlowdown: Int64
    private(set) var wasLeaseRaised = false

    init(of plan: Plan) {
        lease = plan.longestLease
        electionTimeout = plan.longestElectionTimeout
        gossipSlowdown = plan.followsLease ? 3 : 1
    }

    mutating func note(_ summary: EngineSummary) {
        electionTimeout = max(electionTimeout, summary.electionTimeout)
        guard let raised = summary.raisedLease else { return }
        lease = max(lease, raised)
        gossipSlowdown = 4
        wasLeaseRaised = true
    }
}
