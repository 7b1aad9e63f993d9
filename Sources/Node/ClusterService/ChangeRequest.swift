// The changes that are one entry of the log. Each can be a dry run, and can depend on a revision.

import ClusterEngine
package import EmberCluster

/// A change that is complete when its entry is applied. For longer ones see ``JobRequest``.
package enum ChangeRequest: Sendable {
    case configure(SettingsChange)
    /// Pauses or resumes something that the leader does by itself. A pause replaces another one of
    /// its scope.
    case automate(AutomationChange)
    /// Sets the zone of a node, and whether it should become a primary.
    case describeNode(NodeID, NodeDescription)
    case removeNode(NodeID)
    case replicate(NodeID, primary: NodeID)
    case setVoting(NodeID, VotingPreference)

    /// The object whose revision a condition on this change names.
    package var subject: Precondition.Subject {
        switch self {
        case .configure, .automate: .topology
        case .describeNode(let id, _), .removeNode(let id), .replicate(let id, _),
            .setVoting(let id, _):
            .node(id)
        }
    }
}

extension ClusterService {
    /// Makes the change, or plans it.
    ///
    /// - Throws: ``ClusterError/preconditionFailed(expected:actual:)``, also in a dry run. What the
    ///   state is in the way of is thrown by the change, and is a blocker of the plan.
    package func perform(
        _ change: ChangeRequest, expecting condition: Precondition?, isDryRun: Bool
    ) async throws(ClusterError) -> RequestOutcome<Void> {
        if isDryRun {
            let reading = try await dryRunReading(expecting: condition)
            return .planned(try Self.plan(for: change, in: reading.view), on: reading)
        }
        switch change {
        case .configure(let settings): try await commit(.configure(settings).expecting(condition))
        case .automate(let change): try await commit(.automate(change).expecting(condition))
        case .describeNode(let id, let description):
            try await commit(.describeNode(id, description).expecting(condition))
        case .removeNode(let id): try await removeNode(id, expecting: condition)
        case .replicate(let id, let primary):
            try await replicate(id, from: primary, expecting: condition)
        case .setVoting(let id, let preference):
            try await setVoting(of: id, to: preference, expecting: condition)
        }
        return .done(())
    }

    /// Records that an operator has seen the failover, or that it was skipped. Failovers of its
    /// shard up to then block no further ones.
    ///
    /// - Returns: False if the log has no such failover.
    package func acknowledgeFailover(_ id: JobID) async throws(ClusterError) -> Bool {
        guard let record = try await stableState().failoverRevision(of: id) else { return false }
        try await commit(.automate(.acknowledge(record)))
        return true
    }

    private static func plan(
        for change: ChangeRequest, in view: ClusterView
    ) throws(ClusterError) -> ChangePlan {
        switch change {
        case .configure(let settings): try planSettings(settings, in: view)
        case .automate(let change):
            try plan(.automate(change), as: .automate(view.state.id), in: view)
        case .describeNode(let id, let description):
            try plan(.describeNode(id, description), as: .describeNode(id), in: view)
        case .removeNode(let id): try planRemoval(of: id, in: view)
        case .replicate(let id, let primary): try planReplication(of: id, from: primary, in: view)
        case .setVoting(let id, let preference): try planVoting(of: id, to: preference, in: view)
        }
    }

    private static func planSettings(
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
