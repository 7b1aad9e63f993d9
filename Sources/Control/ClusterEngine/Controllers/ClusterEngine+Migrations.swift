// Migrations (see "Migration" in SlotMigration/DESIGN.md). The primaries of the two shards do the
// work, and the log says whose the slots are. The leader ends the jobs.

import EmberCluster

extension ClusterEngine {
    /// Drives the running migrations. It stops early once the leader has proposed a change and must
    /// wait for the outcome.
    mutating func watchMigrations(at now: Instant) {
        // Skip manual migrations with `CLUSTER SETSLOT`: their jobs end with the log entry that
        // takes the slot out of the MIGRATING state.
        let running = state.jobs.filter { !$0.status.isEnded && state.openSlot(of: $0.id) == nil }
        let open = running.compactMap { job in
            if case .migration(let plan) = job.kind { (job: job, plan: plan) } else { nil }
        }
        endMigrations(open.filter { state.isDone($0.plan) }, at: now)
        for (job, plan) in open where !state.isDone(plan) && !calls.hasEngineChange {
            watchMigration(job, plan, at: now)
        }
    }

    /// How long the leader delays the end of a finished single-slot migration. Scripts move slots
    /// one by one and do not wait for the jobs to end, so the leader ends such jobs in batches.
    private static let endDelay = Duration.milliseconds(100)

    private mutating func endMigrations(_ done: [(job: Job, plan: MigrationPlan)], at now: Instant)
    {
        guard !done.isEmpty else {
            controllers.migrationsDoneSince = nil
            return
        }
        let since = controllers.migrationsDoneSince ?? now
        controllers.migrationsDoneSince = since
        let end = since.advanced(by: Self.endDelay)
        if end > now, done.allSatisfy({ $0.plan.slots.count == 1 }) { return clock.wake(by: end) }
        controllers.migrationsDoneSince = nil
        let time = clock.wallTime(at: now)
        for (job, plan) in done {
            proposeInternally(.endJob(job.id, outcome(of: plan), at: time), at: now)
        }
    }

    /// A migration has succeeded if its targets have all its slots, and the shards that it drains
    /// have none.
    private func outcome(of plan: MigrationPlan) -> Job.Status {
        let diverted = plan.moves.compactMap { state.diverted(of: $0).ranges.first?.start }
        if let slot = diverted.first {
            let owner = state.slots.owner(of: slot)
            return .failed(owner.map { .slotBusy(slot, owner: $0) } ?? .slotUnassigned(slot))
        }
        guard let shard = plan.drained.first(where: { !state.slots.slots(of: $0).isEmpty }) else {
            return .succeeded
        }
        let blocker = Blocker(
            code: .servesSlots, subject: "shard:\(shard)",
            message: """
                shard \(shard.short) is not empty, because it received more slots while it was \
                being drained; send the request again
                """)
        return .failed(.blocked([blocker]))
    }

    /// Fails the job if a target shard is gone. Allows a scheduled cutover once its time has come.
    private mutating func watchMigration(_ job: Job, _ plan: MigrationPlan, at now: Instant) {
        let open = plan.moves.filter { !state.remaining(of: $0).isEmpty }
        let time = clock.wallTime(at: now)
        if let move = open.first(where: { state.shards[$0.target] == nil }) {
            let status = Job.Status.failed(.unknownShard(move.target))
            return proposeInternally(.endJob(job.id, status, at: time), at: now)
        }
        let options = state.options(of: job.id, plan)
        if case .at(let due) = options.cutOver, !options.isPaused, time >= due {
            let change = MigrationOptionsChange(cutOver: .automatic, dueTime: due)
            return proposeInternally(.steerMigration(job.id, change), at: now)
        }
        // Record the phase only after a second. An extra entry for each slot would slow down
        // scripts that move slots one by one.
        if options.allowsCutOver, job.phase != .moving, time - job.createdAt > 1_000 {
            proposeInternally(.advanceJob(job.id, phase: .moving), at: now)
        }
    }

    /// Informs the source and target primaries at once when a slot has entered or left the
    /// MIGRATING state (is opened or closed). Until both know, they redirect clients to each other.
    ///
    /// - Parameter openSlots: The open slots before the last entry was applied.
    mutating func informOfChanges(to openSlots: OrderedTable<OpenSlot>, at now: Instant) {
        let changed =
            state.openSlots.filter { openSlots[$0.id] != $0 }
            + openSlots.filter { state.openSlots[$0.id] == nil }
        for shard in changed.flatMap({ [$0.source, $0.target] }) {
            if let primary = state.shards[shard]?.primary { inform(primary, at: now) }
        }
    }

    /// Informs the source primary at once when a pause of slots has ended, because its clients wait
    /// until it knows.
    ///
    /// - Parameter pauses: The pauses before the last entry was applied.
    mutating func informOfEnds(of pauses: OrderedTable<SlotPause>, at now: Instant) {
        for pause in pauses where state.pausedSlots[pause.id] == nil {
            if let shard = state.shards[pause.move.source] { inform(shard.primary, at: now) }
        }
    }
}
