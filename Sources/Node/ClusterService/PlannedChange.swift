import ClusterEngine
package import EmberCluster

/// A change to the cluster that has been validated but not made yet. It can be either shown as a
/// dry run or committed.
///
/// ``ClusterService/perform(on:_:)`` does one or the other, according to the options of the
/// client's request. A caller without such options calls ``commit()``.
package struct PlannedChange<Value> {
    /// Computes what the change would do. It may contact other nodes, so it runs only for a dry run
    /// and for a review of the risks.
    typealias Plan = (ClusterView) async throws(ClusterError) -> ChangePlan

    /// The plan of the change; nil if there is nothing to change. In that case ``commit()`` only
    /// reads, so a dry run calls it too.
    let plan: Plan?
    private let steps: () async throws(ClusterError) -> Value

    init(plan: Plan?, commit: @escaping () async throws(ClusterError) -> Value) {
        self.plan = plan
        steps = commit
    }

    /// Returns a change that does nothing, and whose result is `value`.
    static func unchanged(_ value: Value) -> Self { Self(plan: nil) { value } }

    /// A change whose dry run shows this blocker, and whose commit throws it.
    static func refused(_ error: ClusterError, in state: ClusterState) -> Self {
        let plan = ChangePlan(blockers: [error], revision: state.revision)
        return Self(plan: { _ in plan }) { () throws(ClusterError) in throw error }
    }

    /// Makes the change, and returns when this node has applied it.
    @discardableResult
    package func commit() async throws(ClusterError) -> Value { try await steps() }

    /// The same change, followed by a step that turns its result into another.
    package func then<Next>(
        _ next: @escaping (Value) async throws(ClusterError) -> Next
    ) -> PlannedChange<Next> {
        PlannedChange<Next>(plan: plan) { () throws(ClusterError) in try await next(commit()) }
    }
}

extension ClusterService {
    /// Prepares a change that commits `command` as a single Raft log entry.
    ///
    /// - Parameter summary: The text for the plan and the audit log; nil to derive it from the
    ///   command.
    func entry(
        _ command: ClusterCommand, as summary: ChangeSummary? = nil
    ) -> PlannedChange<ApplyOutcome> {
        PlannedChange { view throws(ClusterError) in
            try context?.checkKey(for: command)
            // A dry run must not show a change that the caller may not make.
            try authorize(command.requiredRole)
            return try ChangePlan(entry: command, as: summary, in: view)
        } commit: { () throws(ClusterError) in
            try await commit(command, as: summary)
        }
    }
}

extension ChangePlan {
    /// The plan of a command for which `ChangePlan.Step` has no specific case. The command is shown
    /// as one generic step with its summary.
    init(
        entry command: ClusterCommand, as summary: ChangeSummary? = nil, in view: ClusterView
    ) throws(ClusterError) {
        let step = Step.change(summary ?? ChangeSummary(command, in: view.state.id))
        try self.init(applying: command, as: step, in: view)
    }

    /// The plan of a change that does not go through the Raft log.
    init(of summary: ChangeSummary, in view: ClusterView) {
        self.init(steps: [.change(summary)], revision: view.state.revision)
    }
}
