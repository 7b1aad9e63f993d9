package import EmberCluster

extension Draw {
    /// The entries of the archive and of its jobs.
    package mutating func archiveCommands() -> [ClusterCommand] {
        let changes: [ArchiveChange.Step] =
            [
                .claim(writer: generator.next()),
                .record(archiveSummary(), through: counter(), by: generator.next()),
                .report(optional { $0.trouble() }), .setSchedule(schedule()),
                .deleteSchedule("daily"), .reset, .dismiss(subject: "flush:1"),
                .revise(ArchiveSummary(), by: 1),
            ] + catalogRequests().map { .request($0) }
        let steps: [ArchiveJobStep.Kind] = [
            .saved(part()), .verified(fewSlots(), counts()), .beginWriting,
            .written(fewSlots(), counts(), by: history()),
        ]
        let jobs = archiveActions().map { action in
            Job(
                id: jobID(), kind: .archive(ArchiveRequest(action)), createdAt: 1, createdBy: "test"
            )
        }
        return changes.map { .archive($0) } + steps.map { .steerArchiveJob(jobID(), $0) }
            + jobs.map { .createJob($0) } + shardRecoveryCommands()
    }

    private mutating func shardRecoveryCommands() -> [ClusterCommand] {
        var receiver = ShardRecoveryRequest.Receiver(shardID(), of: fewSlots())
        receiver.replicas = list(0...2) { $0.node() }
        var part = ShardRecoveryRequest.Part(of: shardID(), after: counter(), at: time())
        part.nodes = list(0...2) { $0.node() }
        part.slots = fewSlots()
        part.receivers = [receiver]
        part.time = optional { $0.time() }
        part.replacesKeys = bool()
        let source = ShardRecoveryRequest.Source.allCases[int(0...2)]
        let kind = Job.Kind.shardRecovery(ShardRecoveryRequest([part], from: source))
        return [
            .createJob(Job(id: jobID(), kind: kind, createdAt: 1, createdBy: "test")),
            .steerShardRecovery(jobID(), .assign),
            .steerShardRecovery(
                jobID(), .restore(RestoreRequest(reading()), as: jobID(), at: time())),
        ]
    }

    mutating func addArchive(to state: inout ClusterState) {
        state.archive.writers = list(1...2) { $0.generator.next() }
        state.archive.adoptsLocation = bool()
        state.archive.summary = archiveSummary()
        state.archive.trouble = optional { $0.trouble() }
        state.archive.pending = [PendingRequest(catalogRequests()[int(0...5)], at: counter())]
        state.archive.schedules = OrderedTable(list(0...1) { $0.schedule() })
        var record = ArchiveJobRecord(of: jobID())
        record.manifest = counter()
        record.pending = fewSlots()
        record.isWriting = bool()
        record.parts = list(0...1) { $0.part() }
        record.counts = counts()
        if bool() { state.jobRecords.archiveJobs = OrderedTable([record]) }
    }

    private mutating func catalogRequests() -> [CatalogRequest] {
        [
            .tenures(list(0...2) { $0.tenure() }), .restart([tenure()]),
            .createPoint(RestorePoint("point", createdBy: text(), cuts: list(0...2) { $0.cut() })),
            .deletePoint("point"), .deleteBackup(jobID()), .expire(jobID(), keepsBackup: bool()),
        ]
    }

    private mutating func archiveActions() -> [ArchiveRequest.Action] {
        var backup = BackupRequest([.request, .schedule("daily"), .archive][int(0...2)])
        backup.allowsUnassigned = bool()
        var restore = RestoreRequest(reading())
        restore.pattern = optional { $0.bytes(0...9) }
        restore.onConflict = RestoreRequest.Conflict.allCases[int(0...2)]
        restore.closesSlots = bool()
        restore.takesUsers = bool()
        restore.isClusterRecovery = restore.takesUsers
        restore.takesFunctions = bool()
        restore.takesSettings = bool()
        return [.backup(backup), .verify(reading()), .restore(restore)]
    }

    private mutating func archiveSummary() -> ArchiveSummary {
        var summary = ArchiveSummary()
        summary.manifest = counter()
        summary.writer = generator.next()
        summary.closingManifest = counter()
        summary.positions = OrderedTable(
            list(0...2) {
                ArchiveSummary.Position(
                    in: $0.history(), offset: $0.counter(), run: $0.generator.next())
            })
        summary.window = optional { $0.time()...Int64.max }
        summary.lastBackupAt = optional { $0.time() }
        summary.backupCount = count()
        summary.byteCount = count()
        summary.damage = optional { $0.text() }
        summary.maintenanceError = optional { $0.text() }
        return summary
    }

    private mutating func trouble() -> ArchiveTrouble {
        ArchiveTrouble(bool() ? .unavailable : .diverged, text())
    }

    private mutating func schedule() -> BackupSchedule {
        var schedule = BackupSchedule("daily", cron: "@daily", createdAt: time())
        schedule.keepCount = int(1...BackupSchedule.keepCountLimit)
        schedule.keepTime = bool() ? .milliseconds(int(0...999)) : BackupSchedule.keepTimeLimit
        return schedule
    }

    private mutating func tenure() -> Tenure {
        Tenure(
            of: fewSlots(), by: shardID(), generation: counter(),
            importer: optional { Tenure.Import(by: $0.shardID(), opening: $0.counter()) },
            since: counter())
    }

    private mutating func history() -> History {
        History(shard: shardID(), since: counter(), boot: boot())
    }

    private mutating func cut() -> StreamCut {
        let mark = TimeMark(TimeMark.Kind.allCases[int(0...3)], at: time(), revision: counter())
        return StreamCut(at: mark, offset: counter(), in: history())
    }

    private mutating func reading() -> ArchiveReading {
        ArchiveReading(jobID(), of: clusterID(), cuts: list(0...2) { $0.cut() }, at: time())
    }

    private mutating func part() -> BackupPart {
        var part = BackupPart(generator.next(), in: history())
        part.slots = fewSlots()
        part.half = BackupPart.Half.allCases[int(0...2)]
        part.revision = counter()
        part.offset = counter()
        part.keyCount = count()
        part.byteCount = count()
        part.indexPosition = count()
        return part
    }

    private mutating func counts() -> ArchiveCounts {
        var counts = ArchiveCounts()
        counts.keyCount = count()
        counts.byteCount = count()
        counts.createdCount = count()
        counts.replacedCount = count()
        counts.keptCount = count()
        counts.expiredCount = count()
        return counts
    }

    private mutating func count() -> Int { Int(counter() >> 1) }
}
