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
        page.family("ember_cluster_has_spec", .gauge, "Whether the cluster has a spec.")
        page.sample([:], spec != nil)
        page.gauge(
            "ember_cluster_spares", "Live members with no slots and no replicas, unless leaving.",
            state.nodes.count {
                !$0.isLeaving && view.health(of: $0.id) == .alive && state.isSpare($0.id)
            })
        page.family(
            "ember_spec_differences", .gauge,
            "Ways in which the cluster differs from its spec. Only the leader knows the load.")
        for goal in ClusterSpec.Goal.allCases {
            page.sample(["goal": goal.name], plan?.differences.count { $0.goal == goal } ?? 0)
        }
        page.family(
            "ember_spec_blockers", .gauge,
            "Blockers of the plan that need an operator. Only the leader knows all.")
        for code in ClusterPlan.Obstacle.Code.allCases where code != .waiting {
            page.sample(["code": code.rawValue], plan?.obstacles.count { $0.code == code } ?? 0)
        }
        page.family(
            "ember_spec_steps", .gauge,
            "Steps of the plan that have not started. In mode advise they wait for an operator.")
        for goal in ClusterSpec.Goal.allCases {
            let count = plan?.steps.count { $0.goal == goal } ?? 0
            let isAutomatic = spec.map { state.isAutomatic(goal, by: $0) } ?? false
            page.sample(["goal": goal.name, "mode": "auto"], isAutomatic ? count : 0)
            page.sample(["goal": goal.name, "mode": "advise"], isAutomatic ? 0 : count)
        }
    }
}
