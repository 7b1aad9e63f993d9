// What the log knows about lost shards, and the next step of their recovery.

/// What the leader does next for a recovery of lost shards.
package enum ShardRecoveryAction: Hashable, Sendable {
    case wait
    case changeMember(MemberChange)
    case assign
    /// Restores these slots of a lost shard from the archive.
    case restore(SlotSet, of: ShardRecoveryRequest.Part)
    case end(Job.Status)
}

extension ClusterState {
    /// How long a recovery waits for the new replicas of a receiving shard, in milliseconds. A
    /// spare has no keys, so its replicas are normally in sync at once.
    private static let replicaWait: Int64 = 10_000

    /// The running recoveries of lost shards, oldest first.
    package var shardRecoveries: [Job] {
        jobs.filter { $0.status == .running && $0.recoveryRequest != nil }
    }

    /// The primary, and then the replicas. Empty if the shard is gone.
    package func members(of shard: ShardID) -> [NodeID] {
        shards[shard].map { [$0.primary] + $0.replicas } ?? []
    }

    /// The slots that the shard owns, and the unassigned ones that it had last.
    package func heldSlots(of shard: ShardID) -> SlotSet {
        let former = generations.formerOwners(besides: slots).filter { $0.shard == shard }
        return slots.slots(of: shard).union(SlotSet(former.map(\.range)))
    }

    /// The slots whose keys a recovery of the shard must bring back: those that it has keys of, and
    /// those that its last recovery has left closed.
    package func lostSlots(of shard: ShardID) -> SlotSet {
        var held = heldSlots(of: shard)
        for open in openSlots where open.target == shard { held.insert(open.slot) }
        return held.subtracting(slotsAwaitingKeys).union(unrecoveredSlots(of: shard))
    }

    /// The slots that are still closed to clients after the shard's last recovery.
    package func unrecoveredSlots(of shard: ShardID) -> SlotSet {
        guard let last = lastRecovery(of: shard), let part = last.recoveryRequest?.part(of: shard)
        else { return SlotSet() }
        return closedSlots(of: last.id).intersection(part.slots)
    }

    /// The latest recovery of the shard, by the order of the log.
    package func lastRecovery(of shard: ShardID) -> Job? {
        jobs.filter { $0.recoveryRequest?.part(of: shard) != nil }.max { $0.revision < $1.revision }
    }

    /// The slots that are closed to reads as well as writes, because their keys may be incomplete.
    package var slotsAwaitingKeys: SlotSet {
        closures.filter { $0.mode == .all }.reduce(SlotSet()) { $0.union($1.slots) }
    }

    /// The slots of a shard recovery that are still closed to clients, by the recovery itself or by
    /// a restore.
    package func closedSlots(of recovery: JobID) -> SlotSet {
        guard let job = jobs[recovery], job.status != .succeeded, let request = job.recoveryRequest
        else { return SlotSet() }
        // Leave out the slots of later recoveries: a slot that this recovery opened may have been
        // lost again with its new owner.
        let others = jobs.flatMap { $0.recoveryRequest?.parts ?? [] }
        let own = request.parts.reduce(SlotSet()) { slots, part in
            let later = others.filter { $0.revision > part.revision }
            return slots.union(later.reduce(part.slots) { $0.subtracting($1.slots) })
        }
        return own.intersection(slotsAwaitingKeys)
    }

    /// The closed slots of all recoveries, also of those that have failed.
    package var slotsInRecovery: SlotSet {
        guard !closures.isEmpty else { return SlotSet() }
        return jobs.filter { $0.recoveryRequest != nil }
            .reduce(SlotSet()) { $0.union(closedSlots(of: $1.id)) }
    }

    /// The restores that a recovery has started.
    package func restores(of recovery: JobID) -> [Job] {
        jobs.filter { $0.isCreated(by: .shardRecovery(recovery)) && $0.restoreRequest != nil }
    }

    /// What the leader should do next for this recovery at `time`, in Unix milliseconds.
    package func nextAction(ofRecovery job: Job, at time: Int64) -> ShardRecoveryAction {
        guard let request = job.recoveryRequest, job.status == .running else { return .wait }
        if job.phase == .fencing {
            return nextAction(fencing: request, of: job, at: time)
        }
        let closed = closedSlots(of: job.id)
        guard closed.isEmpty else {
            return request.source == .archive ? nextAction(restoring: closed, for: job) : .wait
        }
        // A primary can only be removed after its replicas.
        let removals = request.parts.flatMap { part in
            part.nodes.reversed().map { MemberChange(.remove, $0, shard: part.shard) }
        }
        return firstChange(of: removals) ?? .end(.succeeded)
    }

    private func nextAction(
        fencing request: ShardRecoveryRequest, of job: Job, at time: Int64
    ) -> ShardRecoveryAction {
        let additions = request.receivers.flatMap { receiver in
            receiver.replicas.map { MemberChange(.add, $0, shard: receiver.shard) }
        }
        if let change = firstChange(of: additions) { return change }
        let awaitsReplicas =
            (time &- job.createdAt).magnitude < Self.replicaWait
            && jobs.contains { $0.isCreated(by: .shardRecovery(job.id)) && $0.status == .running }
        let moving = request.movingSlots
        let isQuarantined = quarantine.contains { !$0.slots.intersection(moving).isEmpty }
        return awaitsReplicas || isQuarantined ? .wait : .assign
    }

    private func nextAction(restoring closed: SlotSet, for job: Job) -> ShardRecoveryAction {
        // Wait until the archive is on and no other restore runs. After a reset, the archive is off
        // until the leader claims it again.
        guard archive.isOn, archiveJobs.allSatisfy({ $0.request.restore == nil }) else {
            return .wait
        }
        // The restore of one shard may have failed. The other shards are restored all the same.
        let own = closures[job.id]?.slots ?? SlotSet()
        for part in job.recoveryRequest?.parts ?? [] {
            let slots = own.intersection(part.slots)
            if !slots.isEmpty { return .restore(slots, of: part) }
        }
        let statuses = closures(of: closed).map { jobs[$0.id]?.status ?? .cancelled }
        return statuses.contains(.running) ? .wait : .end(statuses.first ?? .cancelled)
    }

    /// The first change that is still possible. It skips changes that were already made, or that an
    /// operator has made impossible.
    private func firstChange(of changes: [MemberChange]) -> ShardRecoveryAction? {
        changes.first { $0.refusal(in: self) == nil }.map { .changeMember($0) }
    }

    /// Ends all migrations from and to a lost shard. In a key-by-key migration, the surviving shard
    /// keeps the keys that it has.
    mutating func endMigrations(of shard: ShardID, for recovery: Job) {
        for open in openSlots where open.source == shard || open.target == shard {
            let outcome: SlotClosing.Outcome = open.source == shard ? .sourceLost : .targetLost
            let closing = SlotClosing(
                open.slot, opening: open.opening, outcome, at: recovery.createdAt)
            _ = closeSlot(closing, recovery.revision)
        }
        let error = ClusterError.unsupported(
            "shard \(shard.short) was lost, and operation \(recovery.id) recovers its slots")
        for job in jobs where job.status == .running {
            guard case .migration(let plan) = job.kind, plan.involves(shard) else { continue }
            _ = end(job.id, .failed(error), recovery.createdAt, recovery.revision)
        }
    }
}
