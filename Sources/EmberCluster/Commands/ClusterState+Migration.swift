// The log's part in a migration (see "Migration" in SlotMigration/DESIGN.md). The keys are copied
// outside the log, which only decides who owns the slots. If a move, a resumption and a failover
// race, the first one in the log wins.

extension ClusterState {
    /// The slots of a move that its source still has to give away.
    public func remaining(of move: SlotMove) -> SlotSet {
        move.slots.intersection(slots.slots(of: move.source))
    }

    /// The slots of a move that this job has not moved. Once the job has ended, later changes of
    /// their owners do not affect the result.
    package func unmovedSlots(of move: SlotMove, in job: Job) -> SlotSet {
        guard job.status != .succeeded else { return SlotSet() }
        let recorded = jobRecords.migrations[job.id]?.unmovedSlots
        return recorded?.intersection(move.slots) ?? remaining(of: move)
    }

    /// Whether all slots of the plan have left their sources.
    public func isDone(_ plan: MigrationPlan) -> Bool {
        plan.moves.allSatisfy { remaining(of: $0).isEmpty }
    }

    /// The slots of a move that now belong to neither its source nor its target. No other migration
    /// can have moved them while this one runs, so somebody has reassigned them without their keys.
    package func diverted(of move: SlotMove) -> SlotSet {
        move.slots.subtracting(slots.slots(of: move.source)).subtracting(
            slots.slots(of: move.target))
    }

    // MARK: Terms

    /// The current options of a migration, including changes since its start.
    public func options(of job: JobID, _ plan: MigrationPlan) -> MigrationOptions {
        jobRecords.migrations[job]?.options ?? plan.options
    }

    /// The running migrations that are not paused, in the order in which each source works on them:
    /// highest priority first, then oldest first.
    package var migrationQueue: [(job: JobID, plan: MigrationPlan)] {
        let running = jobs.compactMap { job -> (job: JobID, plan: MigrationPlan, priority: Int)? in
            guard job.status == .running, case .migration(let plan) = job.kind,
                openSlot(of: job.id) == nil
            else { return nil }
            let options = options(of: job.id, plan)
            return options.isPaused ? nil : (job.id, plan, options.priority)
        }
        return running.sorted { ($1.priority, $0.job) < ($0.priority, $1.job) }
            .map { ($0.job, $0.plan) }
    }

    mutating func updateRecord(of id: JobID, _ change: (inout MigrationRecord) -> Void) {
        guard case .migration(let plan)? = jobs[id]?.kind else { return }
        var record = jobRecords.migrations[id] ?? MigrationRecord(of: id, plan.options)
        change(&record)
        jobRecords.migrations[id] = record
    }

    // MARK: Handing slots over

    mutating func pauseSlots(_ pause: SlotPause, _ index: Revision) -> ApplyOutcome {
        guard isCurrent(pause) else {
            return .refused(
                .notReady(
                    """
                    cannot hand the slots over to the target shard, because the migration was \
                    stopped or modified, or one of the shards has failed over; check the status of \
                    the operation
                    """))
        }
        // Paused slots belong to their source, so only pauses of the same source can overlap.
        let others = pausedSlots.filter { $0.move.source == pause.move.source }
            .reduce(SlotSet()) { $0.union($1.move.slots) }
        if let slot = others.intersection(pause.move.slots).ranges.first?.start {
            return .refused(.notReady("slot \(slot) is being handed over to another shard"))
        }
        var pause = pause
        pause.id = index
        pausedSlots[index] = pause
        revision = index
        return .changed
    }

    /// Gives the slots of a pause to the target.
    ///
    /// ``Shard/revision`` does not change, because lease renewals would wait until the primaries
    /// have applied it. That is safe: the source serves none of the paused slots, whether or not it
    /// has learned of the move.
    mutating func moveSlots(_ id: Revision, _ index: Revision) -> ApplyOutcome {
        guard let pause = pausedSlots[id] else {
            return .refused(
                .notReady(
                    """
                    the handover of the slots to the target shard was aborted; check the status of \
                    the migration
                    """))
        }
        pausedSlots[id] = nil
        let move = pause.move
        slots.assign(move.slots, to: move.target)
        generations.bring(move.slots, by: move.target, at: id)
        if Mutant.movedSlotsSkipped.isPlanted {
            jobRecords.keyJobs.updateAll { $0.pending = $0.pending.subtracting(move.slots) }
        }
        updateRecord(of: pause.job) { $0.movedKeyCount += pause.keyCount }
        revision = index
        return .changed
    }

    mutating func resumeSlots(_ id: Revision, _ index: Revision) -> ApplyOutcome {
        guard pausedSlots[id] != nil else { return .unchanged }
        pausedSlots[id] = nil
        revision = index
        return .changed
    }

    /// Abandons each cutover that can no longer complete, so that its slots are served again: its
    /// job has ended or must wait, its slots have left the source, or one of its shards has a new
    /// primary. Called after each change.
    mutating func endPauses(after change: ClusterCommand, at index: Revision) {
        guard !pausedSlots.isEmpty else { return }
        // When a cluster grows, all its shards cut over at once. Their slots are disjoint, so these
        // hundreds of entries need not check each other's pauses.
        switch change.action {
        case .pauseSlots, .moveSlots, .resumeSlots: return
        default: break
        }
        let ended = pausedSlots.filter { !isCurrent($0) }
        guard !ended.isEmpty else { return }
        for pause in ended { pausedSlots[pause.id] = nil }
        revision = index
    }

    private func isCurrent(_ pause: SlotPause) -> Bool {
        let move = pause.move
        guard let job = jobs[pause.job], job.status == .running,
            case .migration(let plan) = job.kind,
            plan.moves.contains(where: { $0.contains(move) }),
            options(of: job.id, plan).allowsCutOver,
            !move.slots.isEmpty, remaining(of: move) == move.slots,
            !openSlots.contains(where: { move.slots.contains($0.slot) })
        else { return false }
        // The target's primary was declared lost when the quorum was recovered. It may still be
        // running and accept the copied keys, but it serves nothing until a failover chooses it
        // again. So the slots must not move to it yet.
        if shards[move.target].flatMap({ processes[$0.primary] })?.boot == .replaced {
            return false
        }
        if Mutant.oldAttemptCommitted.isPlanted { return true }
        return shards[move.source]?.primarySince == pause.sourceSince
            && shards[move.target]?.primarySince == pause.targetSince
    }
}

extension SlotMove {
    fileprivate func contains(_ other: SlotMove) -> Bool {
        source == other.source && target == other.target
            && other.slots.subtracting(slots).isEmpty
    }
}
