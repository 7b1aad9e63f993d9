// Key jobs: count, analyze, delete or expire the keys that match a pattern (see "Key jobs" in
// NodeDriver/DESIGN.md).

import ClusterEngine
package import EmberCluster

extension ClusterService {
    /// Prepares a job that counts, analyzes, deletes or expires the keys that match a pattern. The
    /// commit throws ``ClusterError/conflictingJob(_:)`` if too many such jobs run.
    func visitKeys(
        _ request: KeyJobRequest, createdBy author: String, idempotencyKey key: String?
    ) -> PlannedChange<Job> {
        PlannedChange { view throws(ClusterError) in
            try await planKeyJob(request, idempotencyKey: key, in: view)
        } commit: { () throws(ClusterError) in
            if let refusal = try await planningView().refusalOfKeys { throw refusal }
            return try await start(.keyJob(request), createdBy: author, idempotencyKey: key)
        }
    }

    /// The plan of a key job. The primaries count the keys that match, for two seconds at most.
    private func planKeyJob(
        _ request: KeyJobRequest, idempotencyKey: String?, in view: ClusterView
    ) async throws(ClusterError) -> ChangePlan {
        try authorize(.admin)
        if let refusal = view.refusalOfKeys { throw refusal }
        var plan = try Self.plan(.keyJob(request), idempotencyKey, in: view)
        let state = view.state
        plan.steps = state.shards.compactMap { shard in
            let slots = state.slots.slots(of: shard.id).intersection(request.slots)
            return slots.isEmpty ? nil : .visitKeys(slots.ranges, at: shard.id)
        }
        plan.warnings = request.blockers(in: request.slots, view).map { .waits("\($0.reason)") }
        guard
            case .primaries(.preview(let found)) = try await control.call(.query(.preview(request)))
        else {
            throw .internal(
                "unexpected response while counting the matching keys; please report this bug")
        }
        let slotCount = request.slots.subtracting(state.slots.unassigned).count
        plan.matches = ChangePlan.Matches(
            found: found, slotCount: slotCount, database: request.database)
        return plan
    }

    /// Sets the keys that each primary visits per second; 0 removes the limit.
    package func limitKeyJob(_ id: JobID, to rate: UInt64) async throws(ClusterError)
        -> PlannedChange<Job>
    {
        try authorize(.admin)
        let state = try await planningView().state
        guard state.operation(id) != nil else { throw .unknownJob(id.description) }
        guard state.jobRecords.keyJobs[id] != nil else {
            throw .unsupported(
                "operation \(id) is not a key operation, so keys_per_second does not apply to it")
        }
        return entry(.steerKeyJob(id, .limit(keysPerSecond: rate)), about: id)
    }
}

extension KeyJobRequest: ServedJob {
    /// Only an admin may start a key job, but an operator on call must be able to stop a mistaken
    /// deletion.
    var cancellingRole: AccessRole { .operator }

    func blockers(of job: Job, in view: ClusterView) -> [JobBlocker] {
        blockers(in: view.state.remainingSlots(ofKeyJob: job.id), view)
    }

    fileprivate func blockers(in slots: SlotSet, _ view: ClusterView) -> [JobBlocker] {
        let found =
            view.state.blockers(ofClosed: slots, isWrite: changesKeys)
            + view.blockers(in: slots, writes: changesKeys)
        return Array(found.prefix(JobBlocker.countLimit))
    }

    func update(for change: MigrationOptionsChange) -> Job.Update? {
        change.isPaused.map { .keyJob(.pause($0)) }
    }
}

extension ChangePlan {
    /// The keys that a key job would match.
    package struct Matches: Hashable, Sendable {
        package let found: KeyJobPreview
        /// The number of the job's slots that have an owner.
        package let slotCount: Int
        package let database: Database?
    }
}
