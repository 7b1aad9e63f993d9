// The log's part in key jobs (DESIGN D25). The primaries visit the keys, and the log keeps the
// slots that are left. So the progress belongs to the slots, and follows them from node to node.

extension ClusterState {
    /// Key jobs under way at a time. They share the data thread of each primary.
    package static let runningKeyJobLimit = 8
    /// So many ended key jobs keep their samples and their analysis. Each snapshot carries them.
    package static let keyJobResultLimit = 16

    /// The slots that a key job still has to visit. A slot without an owner shows no keys, so the
    /// job does not wait for it.
    package func remainingSlots(ofKeyJob id: JobID) -> SlotSet {
        guard let pending = keyJobs[id]?.pending else { return SlotSet() }
        return slots.isComplete ? pending : pending.subtracting(slots.unassigned)
    }

    /// Why no further key job can be made; nil if one can.
    var refusalOfKeyJob: ClusterError? {
        let running = jobs.filter { !$0.status.isEnded && $0.kind.keyJobOrder != nil }
        return running.count < Self.runningKeyJobLimit ? nil : .conflictingJob(running[0].id)
    }

    mutating func steerKeyJob(_ id: JobID, _ step: KeyJobStep, _ index: Revision) -> ApplyOutcome {
        guard let job = jobs[id], let order = job.kind.keyJobOrder, var record = keyJobs[id] else {
            return .refused(.unknownJob(id.description))
        }
        switch step {
        case .report(let report): return take(report, for: job, order)
        case .limit(let rate): record.rateLimit = rate
        case .pause(let isPaused): record.isPaused = isPaused
        }
        guard !job.status.isEnded else { return .refused(.jobEnded(id)) }
        guard record != keyJobs[id] else { return .unchanged }
        keyJobs[id] = record
        jobs.update(id) { $0.revision = index }
        return .changed
    }

    private mutating func take(
        _ report: KeyJobReport, for job: Job, _ order: KeyJobOrder
    ) -> ApplyOutcome {
        guard var record = keyJobs[job.id], record.keepsNames else { return .unchanged }
        let isCurrent =
            !job.status.isEnded && shards[report.shard]?.primarySince == report.primarySince
        // A count must have each slot once. Changes have happened, so they always count.
        let isNew = report.slots.subtracting(record.pending).isEmpty
        guard order.changesKeys || isCurrent && isNew else { return .unchanged }
        if isCurrent { record.pending = record.pending.subtracting(report.slots) }
        record.result.merge(report.result)
        guard record != keyJobs[job.id] else { return .unchanged }
        keyJobs[job.id] = record
        return .changed
    }

    /// The shard has a primary that may lack reported changes. Its slots are visited again.
    mutating func repeatKeyJobs(in shard: ShardID) {
        for job in jobs where !job.status.isEnded && job.kind.keyJobOrder?.changesKeys == true {
            let owned = slots.slots(of: shard)
            keyJobs.update(job.id) { $0.pending = $0.pending.union(owned) }
        }
    }

    /// Drops the names of keys from the results of all but the latest ended jobs.
    mutating func forgetOldKeyNames() {
        let ended = keyJobs.filter(\.keepsNames).compactMap { jobs[$0.id] }
            .filter(\.status.isEnded).sorted { $0.revision < $1.revision }
        for job in ended.dropLast(Self.keyJobResultLimit) {
            keyJobs.update(job.id) { record in
                record.keepsNames = false
                record.result.samples = []
                record.result.analysis = nil
            }
        }
    }
}
