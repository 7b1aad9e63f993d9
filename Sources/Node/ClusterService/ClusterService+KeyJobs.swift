// Key jobs: count, analyze, delete or expire the keys that match a pattern (DESIGN D25).

import ClusterEngine
package import EmberCluster

extension ClusterService {
    /// The commit throws ``ClusterError/conflictingJob(_:)`` if too many key jobs run.
    func visitKeys(
        _ order: KeyJobOrder, createdBy author: String, idempotencyKey key: String?
    ) -> PlannedChange<Job> {
        PlannedChange { view throws(ClusterError) in
            try await planKeyJob(order, idempotencyKey: key, in: view)
        } commit: { () throws(ClusterError) in
            if let refusal = try await planningView().refusalOfKeys { throw refusal }
            return try await start(.keyJob(order), createdBy: author, idempotencyKey: key)
        }
    }

    /// The plan of a key job. The primaries count the keys that match, for two seconds at most.
    private func planKeyJob(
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
        plan.matches = ChangePlan.Matches(found: found, slotCount: state.slots.assignedCount)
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

extension KeyJobOrder: ServedJob {
    func obstacles(of job: Job, in view: ClusterView) -> [JobObstacle] {
        view.obstacles(of: self, in: view.state.remainingSlots(ofKeyJob: job.id))
    }

    func update(for change: MigrationOptionsChange) -> Job.Update? {
        change.isPaused.map { .keyJob(.pause($0)) }
    }
}

extension ClusterView {
    /// A key job waits for shards without a working primary or a required replica, and for open
    /// slots.
    fileprivate func obstacles(of order: KeyJobOrder, in slots: SlotSet) -> [JobObstacle] {
        let shards = state.shards.compactMap { shard -> JobObstacle? in
            let writes = order.changesKeys ? missingReplica(in: shard) : nil
            guard let found = obstacle(in: shard, to: "operation") ?? writes else { return nil }
            return state.slots.slots(of: shard.id).intersection(slots).isEmpty ? nil : found
        }
        let open = state.openSlots.filter { slots.contains($0.slot) }.map { open in
            let blocker = Blocker(
                code: .servesSlots, subject: "shard:\(open.source)",
                message:
                    "slot \(open.slot) is open; the keys are visited when operation \(open.job) "
                    + "has finished its move, or is cancelled")
            return JobObstacle(
                address: state.primary(of: open.slot)?.address.resp ?? "",
                reason: .blocked([blocker]))
        }
        return Array((shards + open).prefix(JobObstacle.countLimit))
    }

    private func missingReplica(in shard: Shard) -> JobObstacle? {
        guard state.settings.requiresReplicas, !shard.hasOtherInSync else { return nil }
        let blocker = Blocker(
            code: .noCandidate, subject: "shard:\(shard.id)",
            message: "shard \(shard.id.short) has no replica in sync, so it refuses writes")
        return JobObstacle(
            address: state.nodes[shard.primary]?.address.resp ?? "", reason: .blocked([blocker]))
    }
}

extension ChangePlan {
    /// The keys that a key job would match.
    package struct Matches: Hashable, Sendable {
        package let found: KeyJobPreview
        /// Slots that have an owner.
        package let slotCount: Int
    }
}
