package import ClusterEngine
package import EmberCluster
import RaftConsensus

extension ClusterService {
    /// Says what a node is like: where it stands, and whether it should become a primary.
    package func describe(
        _ node: NodeID, as description: NodeDescription, expecting condition: Precondition? = nil
    ) async throws(ClusterError) {
        try await commit(.describeNode(node, description).expecting(condition))
    }

    /// Of ``describe(_:as:expecting:)``.
    package static func planDescription(
        of node: NodeID, as description: NodeDescription, in view: ClusterView
    ) throws(ClusterError) -> ChangePlan {
        try plan(.describeNode(node, description), as: .describeNode(node), in: view)
    }

    /// Stops something that the leader does by itself, until the pause expires or is ended. Another
    /// pause of the scope is replaced.
    package func pause(
        _ pause: AutomationPause, expecting condition: Precondition? = nil
    ) async throws(ClusterError) {
        try await commit(.automate(.pause(pause)).expecting(condition))
    }

    /// Ends a pause. Nothing happens if there is none.
    package func resume(
        _ scope: AutomationPause.Scope, expecting condition: Precondition? = nil
    ) async throws(ClusterError) {
        try await commit(.automate(.resume(scope)).expecting(condition))
    }

    /// Of ``pause(_:expecting:)`` and ``resume(_:expecting:)``.
    package static func planAutomation(
        _ change: AutomationChange, in view: ClusterView
    ) throws(ClusterError) -> ChangePlan {
        try plan(.automate(change), as: .automate(view.state.id), in: view)
    }

    /// An operator has seen the failover, or that it was skipped. Failovers of its shard up to then
    /// block no further ones.
    package func acknowledgeFailover(_ id: Revision) async throws(ClusterError) {
        try await commit(.automate(.acknowledge(id)))
    }

    /// A plan with the step, unless the command would change nothing.
    private static func plan(
        _ command: ClusterCommand, as step: ChangePlan.Step, in view: ClusterView
    ) throws(ClusterError) -> ChangePlan {
        var plan = try plan(command, in: view)
        var state = view.state
        let outcome = state.apply(command, at: view.raft.applied.rawValue + 1)
        if outcome == .changed { plan.steps = [step] }
        return plan
    }
}
