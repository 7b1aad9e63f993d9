// The recovery of lost shards (see "An operation can close slots to clients" in
// DataPath/DESIGN.md). The job only changes owners and members. The keys come back through ordinary
// restores, which take its closed slots over and open them.
//
// 1) The entry that creates the job closes the slots, and takes them from their owners.
// 2) When the quarantine has ended, one entry gives the slots to their receivers.
// 3) The leader starts a restore for each time that is restored, or a client uploads a backup.
// 4) When no slot is closed any more, the leader removes the lost nodes.

/// A job that gives the slots of lost shards to other shards, and brings their keys back.
public struct ShardRecoveryRequest: Hashable, Sendable {
    /// Where the keys come from. The raw values are in the log.
    package enum Source: UInt8, Hashable, Sendable, CaseIterable {
        case archive
        /// A client restores a backup directory.
        case upload
        /// The keys are given up, and the slots are served empty.
        case empty
    }

    /// A shard that gets slots.
    package struct Receiver: Hashable, Sendable {
        package let shard: ShardID
        package let slots: SlotSet
        /// Spares that become its replicas first.
        package var replicas: [NodeID] = []

        package init(_ shard: ShardID, of slots: SlotSet) {
            self.shard = shard
            self.slots = slots
        }
    }

    /// One lost shard.
    package struct Part: Hashable, Sendable {
        package let shard: ShardID
        /// Its members, the primary first.
        package var nodes: [NodeID] = []
        /// The slots whose keys are brought back.
        package var slots = SlotSet()
        /// The shards that get the slots, except for slots that an earlier attempt has already
        /// given away. They also get those slots of the lost shard that another job has closed,
        /// because that job brings the keys.
        package var receivers: [Receiver] = []
        /// The topology revision before the first recovery attempt. Shards that got the slots after
        /// it never had the lost keys.
        package var revision: Revision
        /// When the first attempt was requested, in Unix milliseconds.
        package var requestedAt: Int64
        /// The time to restore, in Unix milliseconds; nil for the last one that can be restored.
        package var time: Int64?
        /// Whether existing keys must be replaced, because an earlier attempt may have restored
        /// them to a different time.
        package var replacesKeys = false

        package init(of shard: ShardID, after revision: Revision, at requestedAt: Int64) {
            self.shard = shard
            self.revision = revision
            self.requestedAt = requestedAt
        }
    }

    package let source: Source
    package var parts: [Part]

    package init(_ parts: [Part], from source: Source) {
        self.parts = parts
        self.source = source
    }

    /// The slots whose keys are brought back.
    package var slots: SlotSet { parts.reduce(SlotSet()) { $0.union($1.slots) } }
    package var receivers: [Receiver] { parts.flatMap(\.receivers) }
    /// The slots that get another owner.
    package var movingSlots: SlotSet { receivers.reduce(SlotSet()) { $0.union($1.slots) } }

    package func part(of shard: ShardID) -> Part? { parts.first { $0.shard == shard } }
}

extension ShardRecoveryRequest: JobRequest {
    package var level: FeatureLevel { .seventh }
    package var requiredRole: AccessRole { .admin }

    package var auditFields: AuditFields {
        [
            ("action", "recover_shards"), ("source", source), ("at_ms", parts.first?.time),
            ("slot_count", slots.count),
            ("shards", parts.map(\.shard.short).joined(separator: ",")),
        ]
    }

    package func refusal(in state: ClusterState) -> ClusterError? {
        // If a recovery of the same shard is running, leave the decision to `isExcluded(by:)`: this
        // request is then either a repeat or a conflict.
        if state.jobs.contains(where: isExcluded) { return nil }
        let isCurrent = parts.allSatisfy {
            state.members(of: $0.shard) == $0.nodes && state.lostSlots(of: $0.shard) == $0.slots
        }
        guard isCurrent, receivers.allSatisfy({ state.shards[$0.shard] != nil }) else {
            return .notReady("the cluster changed while the recovery was planned; try again")
        }
        // Check for a running restore. Only one restore runs at a time, so that restore and this
        // recovery would wait for each other.
        let restore = state.archiveJobs.first {
            $0.request.restore?.slots.intersection(slots).isEmpty == false
        }
        return restore.map { .conflictingJob($0.id) } ?? state.refusal(ofTakingOver: slots)
            ?? state.conflict(withMaintenanceOf: parts.flatMap(\.nodes))
    }

    package func isExcluded(by other: Job) -> Bool {
        other.status == .running
            && other.recoveryRequest?.parts.contains { part(of: $0.shard) != nil } == true
    }

    package func involves(_ shard: ShardID) -> Bool {
        part(of: shard) != nil || receivers.contains { $0.shard == shard }
    }

    package func hasWorkLeft(_ id: JobID, in state: ClusterState) -> Bool {
        state.jobs[id]?.phase == .fencing || !state.closedSlots(of: id).isEmpty
    }

    package func didStart(_ id: JobID, in state: inout ClusterState) {
        guard let job = state.jobs[id] else { preconditionFailure("job \(id) has not started") }
        state.jobs.update(id) { $0.phase = .fencing }
        state.closeSlots(slots, by: id)
        if Mutant.lostSlotsLeftOpen.isPlanted { state.reopenSlots(of: id) }
        for part in parts { state.endMigrations(of: part.shard, for: job) }
        for owner in state.shardsServing(movingSlots) { state.noteLostWrites(of: owner) }
        _ = state.unassign(movingSlots, from: nil, job.revision)
    }

    /// A job that ends before it has given the slots away hands them back. The lost shard's keys
    /// are valid then, so nothing is lost if one of its nodes returns.
    package func didEnd(_ id: JobID, in state: inout ClusterState) {
        guard let job = state.jobs[id] else { preconditionFailure("job \(id) is unknown") }
        for restore in state.restores(of: id) {
            _ = state.end(restore.id, .cancelled, job.endedAt ?? 0, job.revision)
        }
        // Record the slots' new owners for the archive. The restorable window may only resume once
        // their writes are archived up to this point.
        if job.status == .succeeded, state.archive.isOn {
            state.noteTenures(of: slots, job.revision)
        }
        guard job.phase == .fencing else { return }
        for shard in state.shards.map(\.id) {
            let held = state.heldSlots(of: shard).intersection(movingSlots)
            _ = state.assign([SlotAssignment(shard: shard, slots: held)], job.revision)
        }
        for part in parts { state.reopenSlots(state.slots.slots(of: part.shard), of: id) }
    }
}

/// A step of the leader in the recovery of lost shards.
public struct ShardRecoveryStep: Hashable, Sendable {
    package enum Kind: Hashable, Sendable {
        /// Gives the lost slots to their new shards. Refused while the former owner may still be
        /// serving them.
        case assign
        /// Starts a restore with this ID, at this time in Unix milliseconds.
        case restore(RestoreRequest, as: JobID, at: Int64)
    }

    package let kind: Kind

    package init(_ kind: Kind) { self.kind = kind }
}

extension ShardRecoveryStep: JobUpdate {
    package var name: String { "steer_shard_recovery" }
    package var level: FeatureLevel { .seventh }
    package var requiredRole: AccessRole { .admin }
    package var auditFields: AuditFields? { nil }

    package func apply(
        to id: JobID, in state: inout ClusterState, at index: Revision
    ) -> ApplyOutcome {
        guard let job = state.jobs[id], let request = job.recoveryRequest else {
            return .refused(.unknownJob(id.description))
        }
        guard job.status == .running else { return .refused(.jobEnded(id)) }
        let isFencing = job.phase == .fencing
        switch kind {
        case .assign:
            guard isFencing else { return .unchanged }
            let assignments = request.receivers.map {
                SlotAssignment(shard: $0.shard, slots: $0.slots)
            }
            if case .refused(let error) = state.assign(assignments, index) {
                return .refused(error)
            }
            if request.source == .empty { state.reopenSlots(of: id, at: index) }
            let phase: Job.Phase = request.source == .upload ? .awaitingUpload : .restoring
            return state.set(\.phase, of: id, to: phase, index)
        case .restore(let restore, let restoreID, let time):
            // A former leader may propose the same restore again. Once the slots are open, it
            // would bring back keys that clients have deleted.
            let own = state.closures[id]?.slots ?? SlotSet()
            guard !isFencing, restore.slots.subtracting(own).isEmpty else { return .unchanged }
            let child = Job(
                id: restoreID, kind: .archive(ArchiveRequest(.restore(restore))), createdAt: time,
                createdBy: Job.Creator.shardRecovery(id).text)
            return state.create(child, index)
        }
    }
}

extension ClusterCommand {
    /// Takes a step in the recovery of lost shards.
    package static func steerShardRecovery(_ id: JobID, _ kind: ShardRecoveryStep.Kind) -> Self {
        .updateJob(id, .shardRecovery(ShardRecoveryStep(kind)))
    }
}

extension Job {
    /// The job's request if it recovers lost shards; otherwise nil.
    package var recoveryRequest: ShardRecoveryRequest? {
        if case .shardRecovery(let request) = kind { request } else { nil }
    }

    /// Whether the job recovers lost shards, and has given their slots to the receivers.
    var awaitsRestores: Bool { recoveryRequest != nil && phase != .fencing }
}
