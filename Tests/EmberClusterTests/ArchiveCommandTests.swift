import EmberCluster
import Testing

/// Two shards, of which the first has all slots. Writer 1 has turned the archive on.
private struct Cluster {
    var journal = Journal(members: 2)
    let shards: [ShardID]

    var archive: ArchiveState { journal.state.archive }

    init() {
        shards = [journal.state.nodes[node(1)]!.shard, journal.state.nodes[node(2)]!.shard]
        journal.expectChange(.assignSlots([SlotAssignment(shard: shards[0], slots: .all)]))
        journal.expectChange(.archive(.claim(writer: 1)))
    }

    func record(_ manifest: UInt64, through index: Revision = 0, by writer: UInt64)
        -> ClusterCommand
    {
        var summary = ArchiveSummary()
        summary.manifest = manifest
        return .archive(.record(summary, through: index, by: writer))
    }

    func history(of shard: Int) -> History {
        let since = journal.state.shards[shards[shard]]!.primarySince
        return History(shard: shards[shard], since: since, boot: 1)
    }

    func job(_ kind: Job.Kind) -> Job {
        Job(id: JobID(high: journal.index, low: 1), kind: kind, createdAt: 77, createdBy: "test")
    }

    func creation(of action: ArchiveRequest.Action) -> ClusterCommand {
        .createJob(job(.archive(ArchiveRequest(action))))
    }

    mutating func start(_ action: ArchiveRequest.Action) -> JobID {
        let job = job(.archive(ArchiveRequest(action)))
        #expect(journal.apply(.createJob(job)) == .job(job.id))
        return job.id
    }

    mutating func open(_ number: Int) {
        let move = SlotMove(SlotSet(slot(number)), from: shards[0], to: shards[1])
        journal.apply(.openSlot(job(.migration(MigrationPlan([move])))))
    }

    mutating func restartPrimary() {
        let process = NodeProcess(id: node(1), boot: 2, place: .unknown)
        journal.expectChange(.admitProcess(process, after: .none))
    }
}

private let reading = ArchiveReading(JobID(high: 9, low: 9), of: seal.target, at: 0)

@Suite struct ArchiveCommandTests {
    private var cluster = Cluster()

    @Test mutating func `only the last writer records, and only a later manifest`() {
        let stale = ClusterError.notReady(
            """
            this node can no longer update the archive, because a newer cluster leader has taken \
            over
            """)
        cluster.journal.expect(.unchanged, of: .archive(.claim(writer: 1)))
        cluster.journal.expectChange(.archive(.claim(writer: 2)))
        cluster.journal.expectRefusal(stale, of: cluster.record(1, by: 1))
        cluster.journal.expectChange(cluster.record(1, by: 2))
        cluster.journal.expectRefusal(stale, of: cluster.record(1, by: 2))
        #expect(cluster.archive.writers == [2])
    }

    @Test mutating func `of many writers the first and the latest are kept`() {
        for writer in 2...40 as ClosedRange<UInt64> {
            cluster.journal.expectChange(.archive(.claim(writer: writer)))
        }
        #expect(cluster.archive.writers == [1] + Array(26...40))
        #expect(cluster.archive.pending.count == 1)
    }

    @Test mutating func `a request waits until a manifest has it`() {
        let claimed = cluster.journal.index
        cluster.journal.expectChange(.archive(.request(.deletePoint("p"))))
        cluster.journal.expectChange(cluster.record(1, through: claimed, by: 1))
        #expect(cluster.archive.pending == [PendingRequest(.deletePoint("p"), at: claimed + 1)])
    }

    @Test mutating func `a reset turns the archive off, and the next writer adopts`() {
        cluster.journal.expectChange(.archive(.report(ArchiveTrouble(.diverged, "why"))))
        cluster.journal.expectChange(.archive(.reset))
        cluster.open(7)
        #expect(cluster.archive.pending.isEmpty && cluster.archive.trouble == nil)
        cluster.journal.expect(.unchanged, of: .archive(.reset))
        cluster.journal.expect(.unchanged, of: .archive(.report(ArchiveTrouble(.diverged, "why"))))
        for command in [
            .archive(.request(.deletePoint("p"))), cluster.creation(of: .verify(reading)),
        ] {
            cluster.journal.expectRefusal(.archiveIsOff, of: command)
        }
        cluster.journal.expectChange(.archive(.claim(writer: 2)))
        #expect(cluster.archive.adoptsLocation)
        cluster.journal.expectChange(cluster.record(1, by: 2))
        #expect(!cluster.archive.adoptsLocation)
    }

    @Test mutating func `each change of owners is kept as a tenure`() {
        let shards = cluster.shards
        let assigned = cluster.journal.state.revision
        cluster.open(7)
        let opening = cluster.journal.index
        let outcome = SlotClosing.Outcome.moved(sourceSince: cluster.history(of: 0).since)
        cluster.journal.expectChange(
            .closeSlot(SlotClosing(slot(7), opening: opening, outcome, at: 0)))
        // These slots stay with the shard that has their keys.
        cluster.journal.expectChange(.unassignSlots(slots(0, 3), from: nil))
        let open = Tenure(
            of: slots(7, 7), by: shards[0], generation: assigned,
            importer: Tenure.Import(by: shards[1], opening: opening), since: opening)
        let expected: [CatalogRequest] = [
            .restart([Tenure(of: .all, by: shards[0], generation: assigned, since: assigned)]),
            .tenures([open]),
            .tenures([
                Tenure(of: slots(7, 7), by: shards[1], generation: opening, since: opening + 1)
            ]),
        ]
        #expect(cluster.archive.pending.map(\.request) == expected)
    }

    @Test mutating func `a suspension leaves a gap, also if no manifest has seen it`() {
        cluster.journal.expectChange(cluster.record(1, through: cluster.journal.index, by: 1))
        cluster.journal.expectChange(.configure(SettingsChange(\.archivesContinuously, false)))
        #expect(cluster.archive.pending.isEmpty)
        cluster.journal.expectChange(.configure(SettingsChange(\.archivesContinuously, true)))
        let all = cluster.journal.state.tenures(of: .all)
        #expect(cluster.archive.pending.map(\.request) == [.restart(all)])
    }

    @Test mutating func `a dead location refuses requests at last, but never a move`() {
        let request = ClusterCommand.archive(.request(.deletePoint("p")))
        for _ in 1..<ArchiveState.pendingLimit { cluster.journal.apply(request) }
        cluster.journal.expectRefusal(.overloaded, of: request)
        cluster.open(7)
        let all = cluster.journal.state.tenures(of: .all)
        #expect(all.count == 3 && cluster.archive.pending.map(\.request) == [.restart(all)])
    }

    @Test mutating func `a schedule keeps its turn while its line stays`() {
        func put(_ cron: String, at time: Int64) -> ClusterCommand {
            .archive(.setSchedule(BackupSchedule("s", cron: cron, createdAt: time)))
        }
        cluster.journal.expectChange(put("@hourly", at: 1))
        cluster.journal.expect(.unchanged, of: put("@hourly", at: 5_000_000))
        #expect(cluster.archive.schedules["s"]?.dueAt == 3_600_000)
        cluster.journal.expectChange(put("@daily", at: 5))
        _ = cluster.start(.backup(BackupRequest(.schedule("s"))))
        #expect(cluster.archive.schedules["s"]?.coveredUntil == 77)
        cluster.journal.expectChange(.archive(.deleteSchedule("s")))
        cluster.journal.expect(.unchanged, of: .archive(.deleteSchedule("s")))
    }

    @Test mutating func `a bad schedule, or one too many, is refused`() {
        func pointer(_ name: String, _ cron: String = "@daily", keeping count: Int = 1) -> String? {
            var schedule = BackupSchedule(name, cron: cron, createdAt: 0)
            schedule.keepCount = count
            let outcome = cluster.journal.apply(.archive(.setSchedule(schedule)))
            return if case .refused(.invalidArgument(let pointer, _)) = outcome { pointer } else {
                nil
            }
        }
        for name in ["", "..", "a/b", "ä", String(repeating: "n", count: 65)] {
            #expect(pointer(name) == "name")
        }
        #expect(pointer("s", "0 0 31 4 *") == "/cron" && pointer("s", keeping: 0) == "/keep_count")
        for number in 0..<BackupSchedule.countLimit { #expect(pointer("s\(number)") == nil) }
        #expect(pointer("more") == "" && pointer("s0", "@hourly") == nil)
    }
}

@Suite struct ArchiveJobTests {
    private var cluster = Cluster()

    private func saved(
        _ slots: SlotSet, _ half: BackupPart.Half = .whole, revision: Revision = 0, of id: JobID
    ) -> ClusterCommand {
        var part = BackupPart(1, in: cluster.history(of: half == .target ? 1 : 0))
        part.slots = slots
        part.half = half
        part.revision = revision
        part.keyCount = 1
        return .steerArchiveJob(id, .saved(part))
    }

    @Test mutating func `a backup succeeds when each slot is in one part`() {
        let id = cluster.start(.backup(BackupRequest()))
        cluster.journal.expectChange(saved(slots(0, 9), of: id))
        for overlapping in [slots(0, 9), slots(9, 20), SlotSet()] {
            cluster.journal.expect(.unchanged, of: saved(overlapping, of: id))
        }
        cluster.journal.expect(.unchanged, of: .endJob(id, .succeeded, at: 1))
        let late = saved(slots(10, 16_383), of: id)
        cluster.restartPrimary()
        cluster.journal.expect(.unchanged, of: late)
        cluster.journal.expectChange(saved(slots(10, 16_383), of: id))
        cluster.journal.expectChange(.endJob(id, .succeeded, at: 1))
        let record = cluster.journal.state.jobRecords.archiveJobs[id]
        #expect(record?.counts.keyCount == 2 && record?.parts == [])
        cluster.journal.expectRefusal(.jobEnded(id), of: late)
    }

    @Test mutating func `the target's half counts only after the source's of that revision`() {
        let id = cluster.start(.backup(BackupRequest()))
        let seven = slots(7, 7)
        cluster.journal.expect(.unchanged, of: saved(seven, .target, revision: 1, of: id))
        cluster.journal.expectChange(saved(seven, .source, revision: 1, of: id))
        cluster.journal.expect(.unchanged, of: saved(seven, .target, revision: 2, of: id))
        cluster.journal.expectChange(saved(seven, .source, revision: 2, of: id))
        #expect(cluster.journal.state.archiveJob(id)?.remaining == .all)
        cluster.journal.expectChange(saved(seven, .target, revision: 2, of: id))
        let job = cluster.journal.state.archiveJob(id)
        #expect(job?.record.parts.map(\.revision) == [2, 2] && job?.remaining.count == 16_383)
    }

    @Test mutating func `slots without an owner stop a backup, unless it leaves them out`() {
        cluster.journal.expectChange(.unassignSlots(slots(5, 9), from: nil))
        var request = BackupRequest()
        cluster.journal.expectRefusal(
            .slotUnassigned(slot(5)), of: cluster.creation(of: .backup(request)))
        request.allowsUnassigned = true
        let id = cluster.start(.backup(request))
        #expect(cluster.journal.state.archiveJob(id)?.remaining.count == HashSlot.count - 5)
    }

    @Test mutating func `jobs that would disturb each other are refused`() {
        let backup = cluster.start(.backup(BackupRequest()))
        let restore = cluster.start(.restore(RestoreRequest(reading)))
        cluster.journal.expectRefusal(
            .conflictingJob(backup), of: cluster.creation(of: .backup(BackupRequest(.archive))))
        cluster.journal.expectRefusal(
            .conflictingJob(restore), of: cluster.creation(of: .restore(RestoreRequest(reading))))
        cluster.journal.expectRefusal(
            .conflictingJob(restore), of: .archive(.request(.deleteBackup(reading.backup))))
        // An equal job does not stand for a new one.
        for _ in 0..<2 { _ = cluster.start(.backup(BackupRequest())) }
        cluster.journal.expectRefusal(
            .conflictingJob(backup), of: cluster.creation(of: .verify(reading)))
    }

    @Test mutating func `a restore writes only when all slots are verified`() {
        let id = cluster.start(.restore(RestoreRequest(reading)))
        func step(_ kind: ArchiveJobStep.Kind) -> ClusterCommand { .steerArchiveJob(id, kind) }
        let written = step(.written(.all, ArchiveCounts(), by: cluster.history(of: 0)))
        cluster.journal.expectChange(step(.verified(slots(0, 9), ArchiveCounts())))
        for early in [step(.verified(slots(9, 10), ArchiveCounts())), step(.beginWriting), written]
        {
            cluster.journal.expect(.unchanged, of: early)
        }
        cluster.journal.expectChange(step(.verified(slots(10, 16_383), ArchiveCounts())))
        cluster.journal.expect(.unchanged, of: .endJob(id, .succeeded, at: 1))
        cluster.journal.expectChange(step(.beginWriting))
        cluster.journal.expect(.unchanged, of: step(.beginWriting))
        // The named shard does not own the slots.
        cluster.journal.expect(
            .unchanged, of: step(.written(.all, ArchiveCounts(), by: cluster.history(of: 1))))
        cluster.journal.expectChange(written)
        #expect(cluster.journal.state.archiveJob(id)?.remaining == SlotSet())

        // The new process may lack the keys.
        cluster.restartPrimary()
        cluster.journal.expect(.unchanged, of: written)
        #expect(cluster.journal.state.archiveJob(id)?.remaining == .all)
    }
}
