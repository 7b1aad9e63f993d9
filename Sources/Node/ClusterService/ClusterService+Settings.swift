package import ClusterEngine
package import EmberCluster

extension ClusterService {
    /// Changes settings of the whole cluster. Every primary follows before it renews its lease.
    package func configure(
        _ change: SettingsChange, expecting condition: Precondition? = nil
    ) async throws(ClusterError) {
        try await commit(.configure(change).expecting(condition))
    }

    /// Of ``configure(_:expecting:)``.
    package static func planSettings(
        _ change: SettingsChange, in view: ClusterView
    ) throws(ClusterError) -> ChangePlan {
        var plan = try plan(.configure(change), in: view)
        let (before, after) = (view.state.settings, change.changed(view.state.settings))
        if after != before { plan.steps = [.configure(view.state.id)] }
        if after.requiresReplicas, !before.requiresReplicas {
            plan.warnings = view.state.shards.filter { !$0.hasOtherInSync }
                .map { .refusesWrites($0.id) }
        }
        return plan
    }
}
