// Key jobs: count, analyze, delete or expire the keys that match a pattern (DESIGN D25).

import ClusterEngine
package import EmberCluster

extension ClusterService {
    /// - Throws: ``ClusterError/conflictingJob(_:)`` if too many key jobs run.
    func startKeyJob(
        _ order: KeyJobOrder, createdBy: String, idempotencyKey: String?
    ) async throws(ClusterError) -> Job {
        if let refusal = try await planningView().refusalOfKeys { throw refusal }
        return try await start(.keyJob(order), createdBy: createdBy, idempotencyKey: idempotencyKey)
    }

    /// The plan of a key job. The primaries count the keys that match, for two seconds at most.
    func planKeyJob(
        _ order: KeyJobOrder, idempotencyKey: String?, in view: ClusterView
    ) async throws(ClusterError) -> ChangePlan {
        try authorize(.admin)
        if let refusal = view.refusalOfKeys { throw refusal }
        var plan = try Self.plan(.keyJob(order), idempotencyKey, in: view)
        let state = view.state
        plan.steps = state.shards.compactMap { shard in
            let slots = state.slots.slots(of: shard.id)
            return slots.isEmpty ? nil : .visitKeys(slots.ranges, at: shard.id)
        }
        plan.warnings = view.obstacles(of: order, in: .all).map { .waits("\($0.reason)") }
        guard case .primaries(.preview(let found)) = try await control.call(.query(.preview(order)))
        else { throw .internal("the primaries have answered another question") }
        plan.matches = ChangePlan.Matches(found, slotCount: state.slots.assignedCount)
        return plan
    }

    /// Sets the keys that each primary visits per second; 0 removes the limit.
    package func limitKeyJob(_ id: JobID, to rate: UInt64) async throws(ClusterError)
        -> PlannedChange<Job>
    {
        guard try await planningView().state.jobRecords.keyJobs[id] != nil else {
            throw .unknownJob(id.description)
        }
        return entry(.steerKeyJob(id, .limit(keysPerSecond: rate)), about: id)
    }
}

extension ChangePlan {
    /// The keys that a key job would match.
    package struct Matches: Hashable, Sendable {
        package let found: KeyJobPreview
        /// Slots that have an owner.
        package let slotCount: Int

        init(_ found: KeyJobPreview, slotCount: Int) {
            self.found = found
            self.slotCount = slotCount
        }
    }
}
