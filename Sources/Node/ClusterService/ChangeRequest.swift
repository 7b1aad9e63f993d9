// The changes that are one entry of the log. Each has a plan of its own for dry runs.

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
}

extension ClusterService {
    /// Makes the change.
    ///
    /// - Throws: What the state is in the way of. In a dry run that is a blocker of the plan.
    package func perform(_ change: ChangeRequest) async throws(ClusterError) {
        var change = change
        if case .configure(let settings) = change {
            change = .configure(try published.normalized(settings))
        }
        if let view = dryRunView { throw endDryRun(with: try await plan(for: change, in: view)) }
        switch change {
        case .configure(let settings): try await commitReviewed(.configure(settings), for: change)
        case .automate(let step): try await commitReviewed(.automate(step), for: change)
        case .describeNode(let id, let description):
            try await commitReviewed(.describeNode(id, description), for: change)
        case .removeNode(let id): try await removeNode(id)
        case .replicate(let id, let primary): try await replicate(id, from: primary)
        case .setVoting(let id, let preference): try await setVoting(of: id, to: preference)
        }
    }

    /// Records that an operator has seen the failover, or that it was skipped. Failovers of its
    /// shard up to then block no further ones.
    ///
    /// - Returns: False if the log has no such failover.
    package func acknowledgeFailover(_ id: JobID) async throws(ClusterError) -> Bool {
        guard let record = try await stableState().failoverRevision(of: id) else { return false }
        let summary = ChangeSummary("acknowledge_failover", of: "operation:\(id)")
        try await commit(.automate(.acknowledge(record)), as: summary)
        return true
    }

    /// Deletes data that this node has set aside.
    ///
    /// - Returns: False if there is none with this id.
    package func removeSetAside(_ id: String) async throws(ClusterError) -> Bool {
        guard let persistence, try await persistence.listSetAside().contains(where: { $0.id == id })
        else { return false }
        let summary = ChangeSummary("remove_set_aside", of: "node:\(view.selfID)", id)
        try endDryRun(before: summary)
        guard try await persistence.removeSetAside(id) else { return false }
        recordChange(summary)
        return true
    }

    private func commitReviewed(
        _ command: ClusterCommand, for change: ChangeRequest
    ) async throws(ClusterError) {
        // The plan asks other nodes, which a client without the role must not cause.
        try authorize(command.requiredRole)
        try await review { () async throws(ClusterError) in
            try await plan(for: change, in: planningView())
        }
        try await commit(command)
    }

    private func plan(
        for change: ChangeRequest, in view: ClusterView
    ) async throws(ClusterError) -> ChangePlan {
        func plan(
            _ command: ClusterCommand, as step: ChangePlan.Step
        ) throws(ClusterError) -> ChangePlan {
            var plan = try Self.plan(command, as: step, in: view)
            plan.addHarm(of: .apply(command), in: view)
            return plan
        }
        return switch change {
        case .configure(let settings): try await planSettings(settings, in: view)
        case .automate(let change): try plan(.automate(change), as: .automate(view.state.id))
        case .describeNode(let id, let description):
            try plan(.describeNode(id, description), as: .describeNode(id))
        case .removeNode(let id): try Self.planRemoval(of: id, in: view)
        case .replicate(let id, let primary):
            try Self.planReplication(
                of: id, from: primary, in: view,
                memory: await published.memory(of: [id, primary], in: view))
        case .setVoting(let id, let preference):
            try Self.planVoting(of: id, to: preference, in: view)
        }
    }

    private func planSettings(
        _ change: SettingsChange, in view: ClusterView
    ) async throws(ClusterError) -> ChangePlan {
        let command = ClusterCommand.configure(change)
        var plan = try Self.plan(command, as: .configure(view.state.id), in: view)
        var memory: [NodeID: NodeMemory] = [:]
        let names = NodeMemory.Limit.parameters
        if change.parameters.keys.contains(where: [names.byteCount, names.policy].contains) {
            let shards = Impact(in: view).shards
            memory = await published.memory(of: shards.compactMap(\.primary), in: view)
            let silent = shards.filter { $0.primary.flatMap { memory[$0] } == nil }.map(\.id)
            if !silent.isEmpty { plan.warnings.append(.memoryUnknown(silent)) }
        }
        plan.addHarm(of: .apply(command), in: view, memory: memory)
        return plan
    }
}
