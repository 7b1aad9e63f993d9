extension ClusterState {
    /// The state of the archive. It is stored in ``automation``.
    package var archive: ArchiveState {
        get { automation.archive }
        set { automation.archive = newValue }
    }

    /// Whether primaries write timestamps into their replication streams, and copy the streams to
    /// the archive.
    package var archivesStreams: Bool { archive.isOn && settings.archivesContinuously }

    mutating func changeArchive(_ change: ArchiveChange, _ index: Revision) -> ApplyOutcome {
        if let refusal = refusal(of: change.step) { return .refused(refusal) }
        let before = archive
        switch change.step {
        case .claim(let writer): claim(by: writer, index)
        case .record(let summary, let through, let writer):
            archive.summary = summary
            archive.writers = [writer]
            archive.adoptsLocation = false
            archive.pending.removeAll { $0.index <= through }
        case .revise(let summary, _): archive.summary.revise(to: summary)
        case .report(let trouble): archive.trouble = archive.isOn ? trouble : nil
        case .request(let request): archive.pending.append(PendingRequest(request, at: index))
        case .setSchedule(var schedule):
            if let known = archive.schedules[schedule.id], known.cron == schedule.cron {
                schedule.coveredUntil = known.coveredUntil
            }
            archive.schedules[schedule.id] = schedule
        case .deleteSchedule(let name): archive.schedules[name] = nil
        case .dismiss(let subject) where subject == archive.furtherFlushes?.subject:
            archive.furtherFlushes = nil
        case .dismiss(let subject):
            guard !archive.dismissed.contains(subject) else { return .unchanged }
            archive.dismissed =
                archive.dismissed.suffix(ArchiveState.dismissedLimit - 1) + [subject]
        case .recordEmptied(let loss): return put(loss)
        case .reset:
            archive.writers = []
            archive.adoptsLocation = true
            archive.trouble = nil
            archive.dropRequests()
            archive.summary.positions = OrderedTable()
        }
        // A client's `If-Match` for a schedule is compared with this revision, so it must change.
        if archive.schedules != before.schedules { revision = index }
        return archive == before ? .unchanged : .changed
    }

    private func refusal(of step: ArchiveChange.Step) -> ClusterError? {
        switch step {
        case .claim, .report, .deleteSchedule, .reset, .dismiss, .recordEmptied: return nil
        case .record(let summary, _, let writer):
            let isNext =
                archive.writers.last == writer && summary.manifest > archive.summary.manifest
            return isNext
                ? nil
                : .notReady(
                    """
                    this node can no longer update the archive, because a newer cluster leader has \
                    taken over
                    """)
        case .revise(let summary, let writer):
            let isLast =
                archive.writers.last == writer && summary.manifest == archive.summary.manifest
            return isLast
                ? nil
                : .notReady(
                    """
                    this node can no longer update the archive, because a newer cluster leader has \
                    taken over
                    """)
        case .request(let request):
            guard archive.isOn else { return .archiveIsOff }
            guard archive.pending.count < ArchiveState.pendingLimit else { return .overloaded }
            guard request.freesObjects else { return nil }
            return archiveJobs.first { $0.request.reading != nil }.map { .conflictingJob($0.id) }
        case .setSchedule(let schedule):
            let isFull =
                archive.schedules[schedule.id] == nil
                && archive.schedules.count >= BackupSchedule.countLimit
            return isFull ? .tooManySchedules : schedule.refusal
        }
    }

    private mutating func claim(by writer: UInt64, _ index: Revision) {
        guard archive.writers.last != writer else { return }
        if !archive.isOn { restartTenures(index) }
        // The list is full. Drop the second oldest writer, because the oldest has most likely
        // written the manifest that is in the archive now.
        if archive.writers.count >= ArchiveState.writerLimit { archive.writers.remove(at: 1) }
        archive.writers.append(writer)
    }

    /// Prepares the archive for the survivors of a quorum recovery. Their leader takes it over, and
    /// begins after a gap, because lost entries may have moved slots.
    ///
    /// An archive that had diverged before is not this cluster's to take. It still needs a reset.
    mutating func abandonArchiveWriters(_ index: Revision) {
        guard archive.isOn, archive.trouble?.kind != .diverged else {
            archive.writers = []
            return
        }
        archive.writers = [ArchiveState.abandonedWriters]
        noteResumption(index)
    }

    // MARK: Tenures

    /// Adds the changes of slot owners that an entry has made to the archive's pending requests.
    mutating func noteTenures(
        after former: (generations: SlotGenerations, open: OrderedTable<OpenSlot>),
        _ index: Revision
    ) {
        var changed = generations.changes(since: former.generations)
        for change in openSlots.changes(since: former.open)
        where change.old?.opening != change.new?.opening {
            if let open = change.new ?? change.old { changed.insert(open.slot) }
        }
        noteTenures(of: changed, index)
    }

    mutating func noteTenures(of changed: SlotSet, _ index: Revision) {
        guard !changed.isEmpty else { return }
        guard archive.pending.count < ArchiveState.pendingLimit else {
            archive.dropRequests()
            return restartTenures(index)
        }
        archive.pending.append(PendingRequest(.tenures(tenures(of: changed)), at: index))
    }

    /// Gives the archive a gap for the time in which `continuous_archive` was off.
    ///
    /// The primaries wrote no timestamps into their streams then, so a restore could miss a key
    /// that moved between two shards in a key-by-key migration. The gap is recorded here because
    /// the leader may not notice it: if the archive's storage is slow, it writes no manifest while
    /// the setting is off.
    mutating func noteResumption(_ index: Revision) {
        if archive.pending.count >= ArchiveState.pendingLimit { archive.dropRequests() }
        restartTenures(index)
    }

    private mutating func restartTenures(_ index: Revision) {
        archive.pending.append(PendingRequest(.restart(tenures(of: .all)), at: index))
    }

    /// Returns which shards hold the keys of these slots now. An unassigned slot counts for its
    /// last owner, because that shard still has the keys.
    package func tenures(of slots: SlotSet) -> [Tenure] {
        var tenures: [Tenure] = []
        for slot in slots.slots {
            guard let shard = generations.holder(of: slot) else { continue }
            let importer = openSlots[slot].map { Tenure.Import(by: $0.target, opening: $0.opening) }
            let generation = generations[slot]
            if let last = tenures.last, last.shard == shard, last.generation == generation,
                last.importer == nil, importer == nil
            {
                tenures[tenures.count - 1].slots.insert(slot)
            } else {
                tenures.append(
                    Tenure(
                        of: SlotSet(slot), by: shard, generation: generation, importer: importer,
                        since: revision))
            }
        }
        return tenures
    }
}

extension ClusterError {
    /// The error for a request that needs the archive when the cluster has none.
    package static let archiveIsOff = ClusterError.unsupported(
        "the cluster has no archive; start all nodes with the same --archive-url")

    fileprivate static let tooManySchedules = ClusterError.invalidArgument(
        pointer: "",
        message: "a cluster can have at most \(BackupSchedule.countLimit) backup schedules")
}
