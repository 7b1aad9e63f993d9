// The lifecycle of a job in the log, which is the same for every kind.

extension ClusterState {
    mutating func create(_ job: Job, _ index: Revision) -> ApplyOutcome {
        if let key = job.idempotencyKey,
            let earlier = jobs.first(where: { $0.idempotencyKey == key })
        {
            return earlier.kind == job.kind
                ? .job(earlier.id) : .refused(.idempotencyKeyReused(key))
        }
        if jobs[job.id] != nil { return .job(job.id) }
        let request = job.kind.request
        if let refusal = request.refusal(in: self) { return .refused(refusal) }
        if let conflict = conflict(ofHandover: job) { return .refused(conflict) }
        // Skip key-by-key migrations, because `refusal(in:)` above has already checked for
        // conflicts with them.
        let conflicting = jobs.first { request.isExcluded(by: $0) && openSlot(of: $0.id) == nil }
        if let other = conflicting {
            if other.kind == job.kind { return .job(other.id) }
            return .refused(
                other.status.isEnded ? .alreadyFormed(other.id) : .conflictingJob(other.id))
        }
        guard jobs.count(where: { !$0.status.isEnded }) < Self.runningJobLimit else {
            return .refused(.overloaded)
        }
        var job = job
        job.revision = index
        jobs[job.id] = job
        request.didStart(job.id, in: &self)
        forgetOldJobs()
        return .job(job.id)
    }

    /// Enforces ``endedJobLimit`` by dropping the oldest ended job of the most frequent category.
    /// So an operator's script that asks for maintenances in a loop cannot push an admin's restore
    /// out.
    private mutating func forgetOldJobs() {
        while jobs.count(where: \.status.isEnded) > Self.endedJobLimit {
            let ended = jobs.filter(\.status.isEnded).map { (id: $0.id, category: JobCategory($0)) }
            let counts = Dictionary(ended.map { ($0.category, 1) }, uniquingKeysWith: +)
            let most = counts.values.max()
            guard let oldest = ended.first(where: { counts[$0.category] == most }) else { return }
            jobs[oldest.id] = nil
            jobRecords.forget(oldest.id)
        }
    }

    /// Changes one field of a job, unless the job has ended.
    mutating func set<Value: Equatable>(
        _ field: WritableKeyPath<Job, Value>, of id: JobID, to value: Value, _ index: Revision
    ) -> ApplyOutcome {
        guard var job = jobs[id] else { return .refused(.unknownJob(id.description)) }
        guard !job.status.isEnded, job[keyPath: field] != value else { return .unchanged }
        job[keyPath: field] = value
        job.revision = index
        jobs[id] = job
        return .changed
    }

    mutating func end(
        _ id: JobID, _ status: Job.Status, _ time: Int64, _ index: Revision
    ) -> ApplyOutcome {
        guard var job = jobs[id] else { return .refused(.unknownJob(id.description)) }
        guard !job.status.isEnded, status.isEnded else { return .unchanged }
        if let open = openSlot(of: id) {
            return status == .cancelled ? beginReturn(of: open, index) : .refused(open.conflict)
        }
        let request = job.kind.request
        // Check again, because a failover between the leader's check and this entry may have left
        // more work.
        if status == .succeeded, request.hasWorkLeft(id, in: self) { return .unchanged }
        job.status = status
        job.blockers = []
        // A failed job keeps the phase that it failed in.
        if status == .succeeded { job.phase = .done }
        job.endedAt = time
        job.revision = index
        jobs[id] = job
        remember(job, endedAt: time)
        request.didEnd(id, in: &self)
        return .changed
    }

    /// Notifies the running jobs that the shard's new primary may lack writes that they have made.
    mutating func noteLostWrites(of shard: ShardID) {
        for job in jobs where !job.status.isEnded {
            job.kind.request.didLoseWrites(job.id, of: shard, in: &self)
        }
    }
}

/// A group of ended jobs that have the same kind and need the same role. The largest group is
/// trimmed first.
private struct JobCategory: Hashable {
    let kind: ObjectIdentifier
    let role: AccessRole

    init(_ job: Job) {
        let request = job.kind.request
        kind = ObjectIdentifier(type(of: request))
        role = request.requiredRole
    }
}
