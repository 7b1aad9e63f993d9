// Findings and metrics show the plan for the cluster's spec. They must not plan for each request,
// and must not wait for other nodes. Nothing here decides a step.

package import ClusterEngine
import EmberCluster
import RaftConsensus
import Synchronization

/// The latest plans of this node. Any thread may call it.
final class PlanCache: Sendable {
    private struct Entry {
        let plan: ClusterPlan
        let view: ClusterView
        let time: Instant
    }

    /// Waits run out while the view stays the same.
    private static let localAgeLimit = Duration.seconds(1)
    /// A leader that takes no steps plans only for the findings. Each plan may ask all nodes.
    private static let refreshInterval = Duration.seconds(10)
    /// Beyond the interval and the time that silent nodes can add to it.
    private static let leaderAgeLimit = Duration.seconds(60)

    private let local = Mutex<Entry?>(nil)
    private let ofLeader = Mutex<Entry?>(nil)

    /// The plan that follows from the view alone, without the nodes' readings; nil without a spec.
    func localPlan(in view: ClusterView, at now: Instant) -> ClusterPlan? {
        guard let spec = view.state.automation.spec, !view.isStale else {
            local.withLock { $0 = nil }
            return nil
        }
        if let known = local.withLock({ $0 }), known.time.duration(to: now) < Self.localAgeLimit,
            known.view.hasSameContent(as: view)
        {
            return known.plan
        }
        // Two threads may both get here, which does no harm.
        let plan = ClusterPlan(for: spec, in: view, at: now)
        local.withLock { $0 = Entry(plan: plan, view: view, time: now) }
        return plan
    }

    /// Whether the last local plan waits for a member, so that time alone can change it.
    var awaitsMember: Bool {
        local.withLock { $0?.plan.obstacles ?? [] }.contains {
            $0.code == .waiting && $0.goal == .copies
        }
    }

    /// Keeps a plan that this node has made as the leader, with the nodes' readings.
    func record(_ plan: ClusterPlan, in view: ClusterView, at now: Instant) {
        ofLeader.withLock { $0 = Entry(plan: plan, view: view, time: now) }
    }

    /// The recorded plan, while the term and the spec are the same.
    func leaderPlan(in view: ClusterView, at now: Instant) -> ClusterPlan? {
        recorded(in: view, at: now, within: Self.leaderAgeLimit)
    }

    /// Whether the leader should record another plan, even if it may take no step.
    func needsRefresh(in view: ClusterView, at now: Instant) -> Bool {
        recorded(in: view, at: now, within: Self.refreshInterval) == nil
    }

    private func recorded(
        in view: ClusterView, at now: Instant, within limit: Duration
    ) -> ClusterPlan? {
        guard view.raft.role == .leader, let known = ofLeader.withLock({ $0 }),
            known.view.state.id == view.state.id, known.view.raft.term == view.raft.term,
            known.view.state.automation.specRevision == view.state.automation.specRevision,
            known.time.duration(to: now) < limit
        else { return nil }
        return known.plan
    }
}

extension ClusterService {
    /// The best plan that this node has without asking others; nil without a spec. Only that of the
    /// leader knows memory and load.
    package func latestPlan(in view: ClusterView) -> ClusterPlan? {
        published.plans.leaderPlan(in: view, at: now())
            ?? published.plans.localPlan(in: view, at: now())
    }
}
