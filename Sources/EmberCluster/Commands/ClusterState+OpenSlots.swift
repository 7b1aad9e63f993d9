// The log's part in the per-key protocol (see "Migration" in SlotMigration/DESIGN.md). One entry
// opens both ends of a slot, and one closes them. The keys themselves move outside the log.

extension ClusterState {
    /// The key-by-key migration that this job represents; nil for all other jobs.
    public func openSlot(of job: JobID) -> OpenSlot? { openSlots.first { $0.job == job } }

    /// Opens a slot for a key-by-key migration. The job must be a migration of that one slot.
    mutating func openSlot(by job: Job, _ index: Revision) -> ApplyOutcome {
        guard case .migration(let plan) = job.kind, plan.moves.count == 1, plan.slots.count == 1,
            let move = plan.moves.first, let slot = move.slots.ranges.first?.start,
            !job.status.isEnded
        else {
            return .refused(
                .invalidArgument(
                    pointer: "/slots",
                    message: "a key-by-key migration must contain exactly one slot"))
        }
        if let open = openSlots[slot] {
            let isRepeat = open.source == move.source && open.target == move.target
            return isRepeat && !open.isReturning ? .job(open.job) : .refused(open.conflict)
        }
        if jobs[job.id] != nil { return .refused(.jobEnded(job.id)) }
        // Both primaries must have finished joining, because cancelling a join removes the node's
        // shard.
        let primaries = [move.source, move.target].compactMap { shards[$0]?.primary }
        guard primaries.allSatisfy({ arrivals[$0] == nil }) else {
            return .refused(
                .notReady(
                    """
                    the source or target node has not finished joining the cluster; try again \
                    shortly
                    """))
        }
        let outcome = create(job, index)
        guard case .job(let id) = outcome else { return outcome }
        guard id == job.id else { return .refused(.conflictingJob(id)) }
        jobs.update(id) { $0.phase = .open }
        openSlots[slot] = OpenSlot(
            slot, opening: index, job: id, from: move.source, to: move.target)
        revision = index
        return outcome
    }

    /// Cancels a key-by-key migration. Its job keeps running until the moved keys are back at the
    /// source.
    mutating func beginReturn(of open: OpenSlot, _ index: Revision) -> ApplyOutcome {
        guard !open.isReturning else { return .unchanged }
        openSlots.update(open.slot) { $0.isReturning = true }
        jobs.update(open.job) { job in
            job.phase = .returning
            job.revision = index
        }
        revision = index
        return .changed
    }

    /// Ends a key-by-key migration and its job.
    ///
    /// ``Shard/revision`` does not change when the slot has moved. That is safe, because a source
    /// that has not learned of the move has no keys left, and redirects its clients to the target.
    mutating func closeSlot(_ closing: SlotClosing, _ index: Revision) -> ApplyOutcome {
        guard let open = openSlots[closing.slot], open.opening == closing.opening,
            allows(closing.outcome, for: open)
        else {
            return .refused(
                .notReady(
                    """
                    cannot finish the migration of slot \(closing.slot), because it has already \
                    ended or been cancelled, or the source shard has failed over; check the slot \
                    with CLUSTER NODES
                    """))
        }
        openSlots[open.slot] = nil
        automation.memory.slotClosedAt = closing.time
        revision = index
        let slot = SlotSet(open.slot)
        let status: Job.Status
        switch closing.outcome {
        case .moved:
            slots.assign(slot, to: open.target)
            generations.bring(slot, by: open.target, at: open.opening)
            status = .succeeded
        case .returned: status = .cancelled
        case .sourceLost:
            _ = unassign(slot, from: open.source, index)
            generations.bring(slot, by: open.target, at: open.opening)
            status = .failed(.loss(of: open.slot, at: open.source))
        case .targetLost: status = .failed(.loss(of: open.slot, at: open.target))
        }
        return end(open.job, status, closing.time, index)
    }

    private func allows(_ outcome: SlotClosing.Outcome, for open: OpenSlot) -> Bool {
        let since = shards[open.source]?.primarySince
        return switch outcome {
        case .moved(let reported): !open.isReturning && reported == since
        case .returned(let reported): open.isReturning && reported == since
        case .sourceLost, .targetLost: true
        }
    }

    /// Returns an error if a slot of the move is being migrated key by key to another target. A
    /// move to the same target is allowed, and finishes that migration. A cancelled migration whose
    /// keys are returning is no conflict either, because the move can wait for it.
    func conflictWithOpenSlots(of move: SlotMove) -> ClusterError? {
        openSlots.first {
            move.slots.contains($0.slot) && !$0.isReturning && $0.target != move.target
        }?.conflict
    }

    /// Returns a blocker if the shard is the target of a key-by-key migration. It can then neither
    /// leave the cluster nor become part of another shard.
    func blockerOfOpenSlots(in shard: ShardID) -> Blocker? {
        openSlots.first { $0.target == shard }.map { open in
            Blocker(
                code: .servesSlots, subject: "shard:\(shard)",
                message: """
                    the node is importing slot \(open.slot); finish the migration, or cancel \
                    operation \(open.job)
                    """)
        }
    }
}

extension OpenSlot {
    /// The error for a change that must wait until this key-by-key migration has ended.
    package var conflict: ClusterError {
        isReturning
            ? .notReady(
                """
                the keys of slot \(slot) are being moved back to the source shard by operation \
                \(job)
                """)
            : .conflictingJob(job)
    }
}

extension ClusterError {
    /// The error of a migration that was ended by force. A shard that comes back compares it with
    /// the stored record of the job, so the text is part of the data format and must not change.
    static func loss(of slot: HashSlot, at shard: ShardID) -> ClusterError {
        .unsupported(
            """
            the migration of slot \(slot) was ended by force; the slot's keys on shard \(shard) \
            are lost
            """)
    }
}
