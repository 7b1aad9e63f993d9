// Changes that take a single entry of the Raft log. Each has its own plan for dry runs.

import ClusterEngine
package import EmberCluster

/// A change to the cluster that takes a single Raft log entry. For changes with several steps, see
/// ``JobSubmission``.
package enum ChangeRequest: Sendable {
    case configure(SettingsChange)
    /// Pauses or resumes one of the leader's automatic activities. A new pause replaces an existing
    /// pause with the same scope.
    case automate(AutomationChange)
    /// Sets the zone of a node, whether it should become a primary, and whether it is leaving.
    case describeNode(NodeID, NodeDescription)
    case removeNode(NodeID)
    case replicate(NodeID, primary: NodeID)
    case setVoting(NodeID, VotingPreference)
}

extension ClusterService {
    /// Prepares the change. If the state of the cluster prevents it, the plan lists the reason as a
    /// blocker, and the commit throws the reason as an error.
    ///
    /// - Throws: An error if the request contains invalid settings.
    package func change(_ request: ChangeRequest) throws(ClusterError) -> PlannedChange<Void> {
        if receipt != nil { return .unchanged(()) }
        switch request {
        case .configure(let given):
            let settings = try published.normalized(given)
            let change = reviewed(.configure(settings)) { view throws(ClusterError) in
                try await planSettings(settings, in: view)
            }
            return withPlannerSteps(change, after: .configure(settings)) {
                $0.settings.requiresReplicas
            }
        case .automate(let change):
            return reviewed(.automate(change)) { view throws(ClusterError) in
                try Self.planWithRisk(.automate(change), as: .automate(view.state.id), in: view)
            }
        case .describeNode(let id, let description):
            let command = ClusterCommand.describeNode(id, description)
            let change = reviewed(command) { view throws(ClusterError) in
                try Self.planWithRisk(command, as: .describeNode(id), in: view)
            }
            return withPlannerSteps(change, after: command) { $0.nodes[id] }
        case .removeNode(let id):
            return PlannedChange { view throws(ClusterError) in
                var plan = try Self.planRemoval(of: id, in: view)
                if await hasSetAsideData(id, in: view) { plan.warnings.append(.leavesSetAsideData) }
                return plan
            } commit: { () throws(ClusterError) in
                try await removeNode(id)
            }
        case .replicate(let id, let primary):
            return PlannedChange { view throws(ClusterError) in
                let memory = await self.memory(of: [id, primary], in: view)
                return try Self.planReplication(of: id, from: primary, in: view, memory: memory)
            } commit: { () throws(ClusterError) in
                try await replicate(id, from: primary)
            }
        case .setVoting(let id, let preference):
            return reviewed { view throws(ClusterError) in
                try Self.planVoting(of: id, to: preference, in: view)
            } commit: { () throws(ClusterError) in
                try await setVoting(of: id, to: preference)
            }
        }
    }

    /// Replaces all settings: those that `given` omits return to their defaults, and omitted
    /// parameters are removed. The two settings of durability, the lease duration, the keyspace,
    /// the number of databases and the archive's settings are never reset.
    package func replaceSettings(
        with given: SettingsChange
    ) async throws(ClusterError) -> PlannedChange<Void> {
        let present = try await viewToPlanOn().state.settings
        let defaults = ClusterSettings()
        var wanted = try published.normalized(given)
        for setting in ClusterSetting.all where present[setting] != defaults[setting] {
            guard setting.isResettable else { continue }
            wanted[setting] = wanted[setting] ?? defaults[setting]
        }
        // Only an admin may change some settings and parameters. Ignore those that are unchanged,
        // so that an operator can read all settings, edit others, and send the whole document back.
        for setting in ClusterSetting.all where setting.role > .operator {
            if wanted[setting] == present[setting] { wanted[setting] = nil }
        }
        let named = wanted.parameters
        wanted.parameters = named.filter { present.parameters[$0.key] != $0.value }
        for name in present.parameters.keys.sorted() where !named.keys.contains(name) {
            wanted.parameters.updateValue(nil, forKey: name)
        }
        return try change(.configure(wanted))
    }

    /// Records that an operator has acknowledged a failover, or a skipped one. Too many failovers
    /// of a shard block further automatic ones, and those up to this one no longer count toward
    /// that limit. The result is false if the log has no such failover.
    package func acknowledgeFailover(_ id: JobID) async throws(ClusterError) -> PlannedChange<Bool>
    {
        guard let record = try await stableState().failoverRevision(of: id) else {
            return .unchanged(false)
        }
        let summary = ChangeSummary("acknowledge_failover", of: "operation:\(id)")
        return entry(.automate(.acknowledge(record)), as: summary).then { _ in true }
    }

    /// Deletes data that this node has set aside. The result is false if none has this id.
    package func removeSetAside(_ id: String) async throws(ClusterError) -> PlannedChange<Bool> {
        guard let persistence, try await persistence.listSetAside().contains(where: { $0.id == id })
        else { return .unchanged(false) }
        let summary = ChangeSummary("delete_set_aside", of: "node:\(view.selfID)", id)
        return PlannedChange(plan: { ChangePlan(of: summary, in: $0) }) { () throws(ClusterError) in
            guard try await persistence.removeSetAside(id) else { return false }
            recordChange(summary)
            return true
        }
    }

    private func reviewed(
        _ command: ClusterCommand, plan: @escaping PlannedChange<Void>.Plan
    ) -> PlannedChange<Void> {
        PlannedChange(plan: plan) { () throws(ClusterError) in
            // Check the role first, because planning sends requests to other nodes.
            try authorize(command.requiredRole)
            try await commit(command, plannedBy: plan)
        }
    }

    private static func planWithRisk(
        _ command: ClusterCommand, as step: ChangePlan.Step, in view: ClusterView
    ) throws(ClusterError) -> ChangePlan {
        var plan = try ChangePlan(applying: command, as: step, in: view)
        plan.addRisk(of: .apply(command), in: view)
        return plan
    }

    private func planSettings(
        _ change: SettingsChange, in view: ClusterView
    ) async throws(ClusterError) -> ChangePlan {
        let command = ClusterCommand.configure(change)
        // A dry run must not show a change that the caller may not make.
        let settings = view.state.settings
        let changed = change.changed(settings)
        if changed != settings { try authorize(change.requiredRole) }
        // An operator may make writes durable, but only an admin may give that up.
        if settings.durability == .sync, changed.durability == .async { try authorize(.admin) }
        var plan = try ChangePlan(applying: command, as: .configure(view.state.id), in: view)
        var memory: [NodeID: NodeMemory] = [:]
        let names = NodeMemory.Limit.parameters
        if change.parameters.keys.contains(where: [names.byteCount, names.policy].contains) {
            let shards = Impact(in: view).shards
            memory = await self.memory(of: shards.compactMap(\.primary), in: view)
            let silent = shards.filter { $0.primary.flatMap { memory[$0] } == nil }.map(\.id)
            if !silent.isEmpty { plan.warnings.append(.memoryUnknown(silent)) }
        }
        plan.addRisk(of: .apply(command), in: view, memory: memory)
        return plan
    }
}
