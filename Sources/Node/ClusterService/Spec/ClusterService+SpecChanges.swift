// A change of some fields of the spec. The log only stores whole specs, so this reads the spec,
// edits it, and stores it on the condition that nobody else has changed it meanwhile.

import ClusterEngine
package import EmberCluster

/// A field of the spec that gets another value.
package struct FieldChange: Hashable, Sendable {
    /// The field's name in the API, such as `modes.shape`.
    package let name: String
    /// The value before the change; nil if the cluster has no spec yet.
    package let oldValue: String?
    package let newValue: String
}

extension ClusterService {
    /// Makes the wanted spec from the present one, which is nil if the cluster has none.
    package typealias SpecEdit = (ClusterSpec?) throws(ClusterError) -> ClusterSpec

    /// Stores the edited spec with ``setSpec(_:)``. A dry run also lists the changed fields.
    ///
    /// - Parameter edit: Runs again if another change comes first, at most `attemptLimit` times.
    package func changeSpec(
        attemptLimit: Int = 32, _ edit: @escaping SpecEdit
    ) async throws(ClusterError) -> PlannedChange<Void> {
        if receipt != nil { return .unchanged(()) }
        guard attemptLimit > 0 else { throw .overloaded }
        let state = try await viewToPlanOn().state
        let spec = try edit(state.automation.spec)
        let unchanged = Precondition(
            cluster: state.id, subject: .spec, revisions: [try state.revision(of: .spec)])
        let change = try expecting(unchanged).setSpec(spec)
        return PlannedChange { view throws(ClusterError) in
            var plan = try await change.plan?(view) ?? ChangePlan(revision: view.state.revision)
            plan.changedFields = spec.changes(from: state.automation.spec)
            return plan
        } commit: { () throws(ClusterError) in
            do throws(ClusterError) { try await change.commit() } catch {
                // Retry after a concurrent change of the spec. But if the client has sent a
                // precondition of its own, that one has failed, and the client must get the error.
                guard case .preconditionFailed = error, context?.condition == nil else {
                    throw error
                }
                try await changeSpec(attemptLimit: attemptLimit - 1, edit).commit()
            }
        }
    }

    /// Returns a copy of the service that commits its change only if `condition` holds. A
    /// precondition that the client has sent takes precedence.
    private func expecting(_ condition: Precondition) -> ClusterService {
        with(
            ChangeContext(
                key: context?.key, condition: context?.condition ?? condition,
                overrides: context?.overrides ?? [], dryRun: context?.dryRun,
                repeatsJob: context?.repeatsJob ?? false))
    }
}

extension ClusterSpec {
    /// The fields of the spec, with their names in the API. The zones come last, because the audit
    /// log truncates long texts.
    var fields: [(name: String, value: String)] {
        [
            ("shards", shardCount?.description ?? "null"),
            ("replicas_per_shard", "\(replicasPerShard)"), ("failure_domain", failureDomain.name),
            ("modes.shape", shapeMode.name), ("modes.primaries", primariesMode.name),
            ("modes.load", loadMode.name), ("repair_wait_ms", "\(repairWait.wholeMilliseconds)"),
            ("hold_ms", "\(holdTime.wholeMilliseconds)"), ("balance.measure", measure.name),
            ("balance.threshold_percent", "\(thresholdPercent)"),
            ("balance.window_ms", "\(loadWindow.wholeMilliseconds)"),
            ("preferred_zones", preferredZones.joined(separator: ",")),
        ]
    }

    fileprivate func changes(from old: ClusterSpec?) -> [FieldChange] {
        let former = old?.fields
        return fields.enumerated().map { index, field in
            FieldChange(name: field.name, oldValue: former?[index].value, newValue: field.value)
        }.filter { $0.oldValue != $0.newValue }
    }
}
