// Lets alerts find a cluster that does not reach its spec.

import ClusterEngine
import EmberCluster
import GossipProtocol

/// The distance of a cluster from its spec. Only the leader's plan knows memory and load, so rules
/// join with `ember_raft_is_leader`.
enum SpecMetrics {
    /// - Parameter plan: Nil without a spec. The series of the plan are 0 then.
    static func write(_ plan: ClusterPlan?, in view: ClusterView, to page: inout MetricsText) {
        let state = view.state
        let spec = view.state.automation.spec
        let spares = state.spares
        page.family(
            "ember_cluster_has_spec", .gauge,
            "Whether the cluster has a spec (a declared desired state).")
        page.sample([:], spec != nil)
        page.gauge(
            "ember_cluster_spares",
            "Number of spare nodes: members that are up, hold no data and are not being removed.",
            state.nodes.count {
                !$0.isLeaving && view.health(of: $0.id) == .alive && spares.contains($0.id)
            })
        page.family(
            "ember_spec_differences", .gauge,
            "Differences between the cluster and its spec. Only the leader reports load imbalance.")
        for goal in ClusterSpec.Goal.allCases {
            page.sample(["goal": goal.name], plan?.differences.count { $0.goal == goal } ?? 0)
        }
        page.family(
            "ember_spec_blockers", .gauge,
            """
            Problems that block the autopilot until an operator fixes them. Only the Raft leader \
            reports the full count.
            """)
        for code in ClusterPlan.Blocker.Code.allCases where code != .waiting {
            page.sample(["code": code.rawValue], plan?.blockers.count { $0.code == code } ?? 0)
        }
        page.family(
            "ember_spec_steps", .gauge,
            "Planned autopilot steps that have not started. In advise mode, an operator must "
                + "apply them.")
        for goal in ClusterSpec.Goal.allCases {
            let count = plan?.steps.count { $0.goal == goal } ?? 0
            let isAutomatic = spec.map { state.isAutomatic(goal, by: $0) } ?? false
            page.sample(["goal": goal.name, "mode": "auto"], isAutomatic ? count : 0)
            page.sample(["goal": goal.name, "mode": "advise"], isAutomatic ? 0 : count)
        }
    }
}
