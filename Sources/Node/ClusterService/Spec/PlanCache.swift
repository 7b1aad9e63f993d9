// Findings, metrics and clients all read the plan for the cluster's spec. Planning may ask every
// node for its memory use, so these readers share recent plans. Nothing here decides a step.

package import ClusterEngine
import EmberCluster
import RaftConsensus
import Synchronization

/// The plan of a cluster's spec, and the view that it was made for.
package struct SpecReading: Sendable {
    package let plan: ClusterPlan
    package let view: ClusterView
}

/// Caches the plans that this node has recently made for the cluster's spec. Any thread may call
/// it.
///
/// Findings and metrics must not wait for other nodes, so they use a plan made without querying
/// them, or the last plan that this node made as the leader. A client can wait, and always gets a
/// plan that reflects the cluster state at the time of its request.
final class PlanCache: Sendable {
    /// What a client's request for the plan does next.
    enum Action {
        case use(SpecReading)
        /// Another request is planning, or has just done so for an older view.
        case wait
        /// The caller makes a plan, and then calls ``PlanCache/finish(_:of:at:)``.
        case plan
    }

    private struct Entry {
        var reading: SpecReading?
        var time: Instant?

        func isYounger(than limit: Duration, at now: Instant) -> Bool {
            guard let time else { return false }
            return time.duration(to: now) < limit
        }

        func recent(within limit: Duration, at now: Instant) -> SpecReading? {
            isYounger(than: limit, at: now) ? reading : nil
        }
    }

    private struct State {
        var local = Entry()
        var ofLeader = Entry()
        var ofClients = Entry()
        /// The change counter of ``PublishedState/content``, read just before the plan in
        /// `ofClients` was made. It shows whether that plan is recent enough for a request.
        var generation: UInt64 = 0
        var isPlanning = false
    }

    /// How long a plan is reused. Waiting times expire and the load changes even while the view
    /// stays the same.
    private static let ageLimit = Duration.seconds(1)
    /// The pause between two plans for clients, in a cluster that keeps changing.
    private static let pause = Duration.milliseconds(200)
    /// How often a leader that takes no steps plans anyway, for the findings. It is long, because
    /// each plan may query all nodes.
    private static let refreshInterval = Duration.seconds(10)
    /// How long the leader's plan stays valid. This exceeds the refresh interval plus the delay
    /// that unresponsive nodes can add.
    private static let leaderAgeLimit = Duration.seconds(60)

    private let state = Mutex(State())

    // MARK: Findings and metrics

    /// Returns a plan made from this node's view of the cluster, without asking other nodes for
    /// their memory use or load; nil without a spec.
    func localPlan(in view: ClusterView, at now: Instant) -> ClusterPlan? {
        guard let spec = view.state.automation.spec, !view.isStale else {
            state.withLock { $0.local = Entry() }
            return nil
        }
        let known = state.withLock { $0.local.recent(within: Self.ageLimit, at: now) }
        if let known, known.view.hasSameContent(as: view) { return known.plan }
        // Two threads may compute the plan at the same time, which only duplicates the work.
        let reading = SpecReading(plan: ClusterPlan(for: spec, in: view, at: now), view: view)
        state.withLock { $0.local = Entry(reading: reading, time: now) }
        return reading.plan
    }

    /// Whether the last plan from `localPlan` is waiting for a node. Such a plan can change when
    /// the wait expires, even if the cluster state stays the same.
    var awaitsMember: Bool {
        state.withLock { $0.local.reading?.plan.blockers ?? [] }.contains {
            $0.code == .waiting && $0.goal == .copies
        }
    }

    /// Stores a plan that this node has made as the leader, using the nodes' memory use and load.
    func record(_ plan: ClusterPlan, in view: ClusterView, at now: Instant) {
        let reading = SpecReading(plan: plan, view: view)
        state.withLock { $0.ofLeader = Entry(reading: reading, time: now) }
    }

    /// Returns the plan that this node last made as the leader; nil if it is too old, or if the
    /// Raft term or the spec has changed since.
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
        guard view.raft.role == .leader,
            let known = state.withLock({ $0.ofLeader.recent(within: limit, at: now) }),
            known.view.state.id == view.state.id, known.view.raft.term == view.raft.term,
            known.view.state.automation.specRevision == view.state.automation.specRevision
        else { return nil }
        return known.plan
    }

    // MARK: Clients

    /// Decides whether a client's request uses the cached plan, waits, or makes a new plan. Only
    /// one request plans at a time, with a pause after each plan.
    ///
    /// - Parameter generation: The change counter of the published state when the request arrived.
    ///   A plan made from an older state is not used.
    func request(_ generation: UInt64, at now: Instant) -> Action {
        state.withLock { state in
            let known = state.ofClients.recent(within: Self.ageLimit, at: now)
            if let known, state.generation >= generation { return .use(known) }
            let isPausing = state.ofClients.isYounger(than: Self.pause, at: now)
            if state.isPlanning || isPausing { return .wait }
            state.isPlanning = true
            return .plan
        }
    }

    /// Ends a request's turn to plan, and caches its result.
    ///
    /// - Parameter reading: The new plan; nil if there is none to share with other requests.
    func finish(_ reading: SpecReading?, of generation: UInt64, at now: Instant) {
        state.withLock { state in
            state.ofClients = Entry(reading: reading, time: now)
            state.generation = generation
            state.isPlanning = false
        }
    }
}

extension ClusterService {
    /// Returns the best plan that this node has without querying other nodes; nil without a spec.
    /// Only on the leader does the plan take memory use and load into account.
    package func latestPlan(in view: ClusterView) -> ClusterPlan? {
        published.plans.leaderPlan(in: view, at: now())
            ?? published.plans.localPlan(in: view, at: now())
    }
}
