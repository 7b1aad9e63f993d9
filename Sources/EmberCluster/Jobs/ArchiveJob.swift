// Backups, verifications and restores (see "The archive" in KeyArchive/DESIGN.md). Each primary
// does the work for its own slots, and the log keeps the slots that are left, as it does for a key
// job.

/// A job that writes a backup to the archive, or reads from there (see "The archive" in
/// KeyArchive/DESIGN.md).
public struct ArchiveRequest: Hashable, Sendable {
    package enum Action: Hashable, Sendable {
        case backup(BackupRequest)
        /// Checks that a backup is readable, or that a point in time can be replayed from the
        /// archive.
        case verify(ArchiveReading)
        case restore(RestoreRequest)
    }

    package let action: Action

    package init(_ action: Action) { self.action = action }

    /// The archived data that the job reads; nil for a backup.
    package var reading: ArchiveReading? {
        switch action {
        case .backup: nil
        case .verify(let reading): reading
        case .restore(let request): request.reading
        }
    }

    package var backup: BackupRequest? {
        if case .backup(let request) = action { request } else { nil }
    }

    /// The backup that this job reads completely; nil if there is none. Verifying a point in time
    /// does not count, because it skips slots that have moved or were emptied since the backup.
    package var verifiedBackup: JobID? {
        guard case .verify(let reading) = action, reading.cuts.isEmpty else { return nil }
        return reading.backup
    }

    /// The slots of this cluster that the job works on.
    package var slots: SlotSet { restore?.slots ?? .all }

    package var restore: RestoreRequest? {
        if case .restore(let request) = action { request } else { nil }
    }
}

/// The reason for a backup, which decides how long it is kept.
package enum BackupOrigin: Hashable, Sendable {
    /// A client asked for the backup. It is kept until a client removes it.
    case request
    case schedule(String)
    /// The archive made the backup by itself. It is kept while the restorable window needs it.
    case archive
}

/// The options of a backup.
package struct BackupRequest: Hashable, Sendable {
    package var origin = BackupOrigin.request
    /// Whether slots without an owner are left out. Otherwise the job waits for them.
    package var allowsUnassigned = false

    package init(_ origin: BackupOrigin = .request) { self.origin = origin }
}

/// What a restore or a verification reads from an archive: the keys as of one moment.
package struct ArchiveReading: Hashable, Sendable {
    /// The cluster that wrote the archive.
    package let cluster: ClusterID
    package let backup: JobID
    /// For each shard, the point up to which archived writes are replayed on top of the backup.
    /// Empty if only the backup is read.
    package let cuts: [StreamCut]
    /// The moment to read, in Unix milliseconds. Without ``cuts``, it is the start of the backup.
    package let time: Int64

    package init(_ backup: JobID, of cluster: ClusterID, cuts: [StreamCut] = [], at time: Int64) {
        self.cluster = cluster
        self.backup = backup
        self.cuts = cuts
        self.time = time
    }
}

/// The options of a restore.
package struct RestoreRequest: Hashable, Sendable {
    /// The rule for a key that the cluster has already. The raw values are in the log.
    package enum Conflict: UInt8, Hashable, Sendable, CaseIterable {
        /// The restore requires empty slots at its start. If it does not close them, keys that
        /// clients write during the restore are kept.
        case refuse
        case keep
        case replace
    }

    package let reading: ArchiveReading
    /// A glob, as in `SCAN MATCH`; nil for all keys.
    package var pattern: [UInt8]?
    /// The only keys to restore; nil unless they are selected by name.
    package var keys: ExactKeys?
    /// The only numbered database to restore. Nil to restore all, or if neither cluster has
    /// numbered databases.
    package var database: Database?
    /// Only the keys of these slots are read and written.
    package var slots = SlotSet.all
    /// Whether each shard is restored up to the end of its own archived data, so that the shards
    /// may be restored to different times.
    package var isPerShard = false
    /// Whether the backup lacks the slots that had no owner when it was made.
    package var isOfPartialBackup = false
    package var onConflict = Conflict.refuse
    /// Whether to restore into an empty cluster that evicts keys, even though the keys are known
    /// not to fit into its memory.
    package var allowsEviction = false
    /// Whether clients are refused until the restore has succeeded (see
    /// "An operation can close slots to clients" in DataPath/DESIGN.md).
    package var closesSlots = false
    /// Whether the slots have been open since an unfinished attempt at the same restore. Keys in
    /// them then count as those of clients.
    package var startsOver = false
    package var takesUsers = false
    package var takesFunctions = false
    package var takesSettings = false
    /// The name of the token that the requesting client uses. No token from the backup replaces it.
    package var keptToken: String?
    /// Whether the users and tokens come back as they were, although they may have been revoked.
    package var revivesCredentials = false
    /// The users that come back disabled, for the job's result. Empty at feature level 7.
    package var disabledUsers: [String] = []
    /// Whether the client has asked for the recovery of a lost cluster.
    package var isClusterRecovery = false
    /// Whether a recovery with users has asked for the latest time. The lost cluster may still be
    /// archiving, so its window does not show that afterwards. False at feature level 7.
    package var isOfLatestTime = false

    package init(_ reading: ArchiveReading) { self.reading = reading }

    /// Whether the restore takes only some keys of its slots.
    package var isFiltered: Bool { pattern != nil || keys != nil }

    /// The slots of this cluster that can get keys.
    package func targetSlots(in state: ClusterState) -> SlotSet {
        guard state.hasDatabases, let database else { return slots }
        return slots.intersection(SlotSet(database.slot))
    }
}

/// One object of a backup. It has the keys of some slots, as one primary has read them.
package struct BackupPart: Hashable, Sendable {
    /// During a key-by-key migration, a slot's keys are split between source and target. This says
    /// which side a part holds. The raw values are stored in the log and in the archive.
    package enum Half: UInt8, Hashable, Sendable, CaseIterable {
        /// The slots were not being migrated key by key, so the part has all their keys.
        case whole
        /// The keys still at the migration's source. If the target's part has the same key, this
        /// copy wins.
        case source
        case target
    }

    /// A random number that names the object within its backup.
    package let id: UInt64
    /// Identifies the primary that read the keys. In a backup that a client has downloaded, only
    /// the shard is known.
    package let history: History
    /// The slots for which this part is valid. The object may also contain other slots.
    package var slots = SlotSet()
    package var half = Half.whole
    /// Whether the cluster had hash slots or numbered databases. With databases, the file has a
    /// `SELECTDB` before the keys of each slot.
    package var keyspace = KeyspaceKind.slots
    /// The topology revision at which the keys were read. For a slot in a key-by-key migration, it
    /// is the revision of that migration.
    package var revision: Revision = 0
    /// The highest stream offset at which any of the slots was read.
    package var offset: UInt64 = 0
    /// The number of keys. A key that both sides of a key-by-key migration have saved counts twice.
    package var keyCount = 0
    /// The size of the object.
    package var byteCount = 0
    /// Where the object's index begins.
    package var indexPosition = 0

    package init(_ id: UInt64, in history: History) {
        self.id = id
        self.history = history
    }

    package var shard: ShardID { history.shard }
}

/// The keys that a job has handled. Counts of different slots add up.
package struct ArchiveCounts: Hashable, Sendable {
    /// Keys that were saved or verified. For a restore, those that match its pattern.
    package var keyCount = 0
    /// For a backup, the bytes of its objects. For other jobs, the bytes of the keys' names and
    /// values.
    package var byteCount = 0
    package var createdCount = 0
    package var replacedCount = 0
    package var keptCount = 0
    /// Keys that have expired since they were saved.
    package var expiredCount = 0

    /// Counts stop here, so that no sum overflows.
    package static let limit = 1 << 60

    package init() {}

    package mutating func add(_ other: ArchiveCounts) {
        keyCount = min(keyCount + other.keyCount, Self.limit)
        byteCount = min(byteCount + other.byteCount, Self.limit)
        createdCount = min(createdCount + other.createdCount, Self.limit)
        replacedCount = min(replacedCount + other.replacedCount, Self.limit)
        keptCount = min(keptCount + other.keptCount, Self.limit)
        expiredCount = min(expiredCount + other.expiredCount, Self.limit)
    }
}

/// The progress of a backup, a verification or a restore.
package struct ArchiveJobRecord: Identifiable, Hashable, Sendable {
    package let id: JobID
    /// The number of the archive's latest manifest file when the job started. The folder of a
    /// backup is named after it.
    package var manifest: UInt64 = 0
    /// The slots that no primary has finished in the current phase.
    package var pending = SlotSet.all
    /// Whether a restore has verified all its objects, and writes keys.
    package var isWriting = false
    /// The files that a running backup has saved. A slot in a key-by-key migration is only finished
    /// when the target has saved its keys after the source has.
    package var parts: [BackupPart] = []
    package var counts = ArchiveCounts()

    /// The maximum number of ``parts``. Each snapshot carries them. A part has up to 256 MiB, or
    /// one slot.
    package static let partLimit = 1 << 16

    package init(of id: JobID) { self.id = id }

    /// Whether the source of the key-by-key migration with this revision has saved its keys of the
    /// slot.
    package func hasSourceHalf(of slot: HashSlot, revision: Revision) -> Bool {
        parts.contains { $0.half == .source && $0.revision == revision && $0.slots.contains(slot) }
    }

    fileprivate mutating func add(_ part: BackupPart) {
        guard let slot = part.slots.ranges.first?.start, parts.count < Self.partLimit,
            part.slots.subtracting(pending).isEmpty,
            part.half != .target || hasSourceHalf(of: slot, revision: part.revision)
        else { return }
        if part.half != .target {
            parts.removeAll { $0.half == .source && !$0.slots.intersection(part.slots).isEmpty }
        }
        parts.append(part)
        if part.half != .source { pending = pending.subtracting(part.slots) }
        counts.keyCount = parts.reduce(0) { min($0 + $1.keyCount, ArchiveCounts.limit) }
        counts.byteCount = parts.reduce(0) { min($0 + $1.byteCount, ArchiveCounts.limit) }
    }
}

/// A running job of the archive.
package struct ArchiveJob: Sendable {
    package let job: Job
    package let request: ArchiveRequest
    package let record: ArchiveJobRecord
    /// The slots that the present phase waits for.
    package let remaining: SlotSet

    package var id: JobID { job.id }
}

/// Progress of a job of the archive.
public struct ArchiveJobStep: Hashable, Sendable {
    package enum Kind: Hashable, Sendable {
        /// The part is stored in the archive, and the in-sync replicas have all writes that it
        /// contains.
        case saved(BackupPart)
        /// All objects that these slots need are intact.
        case verified(SlotSet, ArchiveCounts)
        /// The restore has verified all its objects, and the leader lets it start writing keys.
        case beginWriting
        /// The disk and the replicas in sync of this primary have the keys of these slots.
        case written(SlotSet, ArchiveCounts, by: History)
    }

    package let kind: Kind

    package init(_ kind: Kind) { self.kind = kind }
}

extension ArchiveRequest: JobRequest {
    /// The maximum number of running archive jobs. The primaries work on them one after the other.
    private static let runningLimit = 4

    package var level: FeatureLevel {
        guard let restore else { return .seventh }
        let isOld =
            restore.keys == nil && !restore.revivesCredentials && restore.disabledUsers.isEmpty
        return isOld && !restore.startsOver && !restore.isOfLatestTime ? .seventh : .eighth
    }

    package var requiredRole: AccessRole { .admin }

    /// The request's fields for the audit. The pattern comes last, because the audit cuts long
    /// texts.
    package var auditFields: AuditFields {
        let name = backup != nil ? "backup" : restore != nil ? "restore" : "verify"
        let lost = restore?.isClusterRecovery == true ? reading?.cluster : nil
        return [
            ("action", name), ("recover_cluster", lost), ("backup", reading?.backup),
            ("at_ms", reading.flatMap { $0.cuts.isEmpty ? nil : $0.time }),
            ("on_conflict", restore?.onConflict), ("database", restore?.database),
            ("close_slots", restore?.closesSlots == true ? true : nil),
            ("revive_credentials", restore?.revivesCredentials == true ? true : nil),
            ("slot_count", slots == .all ? nil : slots.count),
            ("key_count", restore?.keys?.names.count),
            (
                "pattern",
                restore?.pattern.map { String(decoding: $0, as: UTF8.self).debugDescription }
            ),
        ]
    }

    /// Why the job cannot start. It is never merged with an equal running job, because a backup
    /// must contain all writes that were made before its own request.
    package func refusal(in state: ClusterState) -> ClusterError? {
        guard state.archive.isOn else { return .archiveIsOff }
        if let slot = state.slots.unassigned.intersection(slots).ranges.first?.start,
            backup?.allowsUnassigned != true || state.slots.assignedCount == 0
        {
            return .slotUnassigned(slot)
        }
        let running = state.archiveJobs
        let isByItself = backup.map { $0.origin != .request } ?? false
        // A restore that closes slots is exempt from the limit, because the running jobs may be
        // backups that wait for this restore to open those slots.
        let isFull = running.count >= Self.runningLimit && restore?.closesSlots != true
        let other = running.first {
            isFull || restore != nil && $0.request.restore != nil
                || isByItself && $0.request.backup != nil
        }
        if let other { return .conflictingJob(other.id) }
        guard let restore else { return nil }
        return state.refusal(ofFilling: restore.targetSlots(in: state), closes: restore.closesSlots)
    }

    package func hasWorkLeft(_ id: JobID, in state: ClusterState) -> Bool {
        guard let job = state.archiveJob(id) else { return false }
        return !job.remaining.isEmpty || restore != nil && !job.record.isWriting
    }

    package func didStart(_ id: JobID, in state: inout ClusterState) {
        var record = ArchiveJobRecord(of: id)
        record.pending = slots
        record.manifest = state.archive.summary.manifest
        state.jobRecords.archiveJobs[id] = record
        state.jobs.update(id) { $0.phase = backup == nil ? .verifying : .copying }
        if let restore, restore.closesSlots {
            state.closeSlots(restore.targetSlots(in: state), by: id)
        }
        guard case .schedule(let name)? = backup?.origin, let job = state.jobs[id] else { return }
        state.archive.schedules.update(name) { $0.coveredUntil = job.createdAt }
    }

    /// Marks the shard's slots as pending, so that they are restored again.
    package func didLoseWrites(_ id: JobID, of shard: ShardID, in state: inout ClusterState) {
        let owned = state.slots.slots(of: shard).intersection(slots)
        state.jobRecords.archiveJobs.update(id) {
            if $0.isWriting { $0.pending = $0.pending.union(owned) }
        }
    }

    /// Lets clients use the slots of a successful restore again, because the in-sync replicas have
    /// its keys now. Also drops the ``ArchiveJobRecord/parts`` of ended jobs, because the archive
    /// itself lists the parts of a successful backup.
    package func didEnd(_ id: JobID, in state: inout ClusterState) {
        if state.jobs[id]?.status == .succeeded { state.reopenSlots(of: id) }
        let jobs = state.jobs
        if let restore,
            jobs.contains(where: { $0.status == .succeeded && $0.kind == .archive(self) })
        {
            state.archive.noteUndoneFlushes(by: restore)
        }
        state.jobRecords.archiveJobs.updateAll {
            if jobs[$0.id]?.status != .running { $0.parts = [] }
        }
    }
}

extension ArchiveJobStep: JobUpdate {
    package var name: String { "steer_archive_job" }
    package var level: FeatureLevel { .seventh }
    package var requiredRole: AccessRole { .admin }
    package var auditFields: AuditFields? { nil }

    package func apply(
        to id: JobID, in state: inout ClusterState, at index: Revision
    ) -> ApplyOutcome {
        guard let job = state.archiveJob(id) else {
            return .refused(state.jobs[id] == nil ? .unknownJob(id.description) : .jobEnded(id))
        }
        func leads(_ history: History) -> Bool {
            state.shards[history.shard]?.primarySince == history.since
        }
        var record = job.record
        switch kind {
        case .saved(let part) where job.request.backup != nil && leads(part.history):
            record.add(part)
        case .verified(let slots, let counts) where job.request.reading != nil && !record.isWriting:
            // Ignore a report that includes a finished slot, so that no slot is counted twice.
            guard slots.subtracting(record.pending).isEmpty else { return .unchanged }
            record.pending = record.pending.subtracting(slots)
            record.counts.add(counts)
        case .beginWriting where job.request.restore != nil && !record.isWriting:
            guard record.pending.isEmpty, !state.isClosingSlots(id) else { return .unchanged }
            record.isWriting = true
            record.pending = job.request.slots
            record.counts = ArchiveCounts()
            _ = state.set(\.phase, of: id, to: .writing, index)
        case .written(let slots, let counts, let history) where record.isWriting && leads(history):
            // A slot that has moved since the report stays pending and is written again, because
            // its new shard may have lost keys.
            let owned = slots.intersection(state.slots.slots(of: history.shard))
            record.pending = record.pending.subtracting(owned)
            record.counts.add(counts)
        case .saved, .verified, .beginWriting, .written: break
        }
        guard record != job.record else { return .unchanged }
        state.jobRecords.archiveJobs[id] = record
        state.jobs.update(id) { $0.blockers = [] }
        return .changed
    }
}

extension ClusterCommand {
    /// Records progress of a job of the archive.
    package static func steerArchiveJob(_ id: JobID, _ kind: ArchiveJobStep.Kind) -> Self {
        .updateJob(id, .archive(ArchiveJobStep(kind)))
    }
}

extension ClusterError {
    /// The name of the object of the archive that is missing or unreadable, if that is the error.
    package var damagedObject: String? {
        guard case .blocked(let blockers) = self else { return nil }
        return blockers.first { $0.code == .damagedArchive }
            .map { String($0.subject.dropFirst("object:".count)) }
    }
}

extension Job {
    /// The job's request if it is a restore from the archive; otherwise nil.
    package var restoreRequest: RestoreRequest? {
        if case .archive(let request) = kind { request.restore } else { nil }
    }

    /// The ``ClusterError/damagedObject`` at which the job has failed.
    package var damagedObject: String? {
        if case .failed(let error) = status { error.damagedObject } else { nil }
    }
}

extension ClusterState {
    /// The jobs of the archive that have ended, in the order of their ends.
    package var endedArchiveJobs: [(job: Job, request: ArchiveRequest)] {
        jobRecords.archiveJobs.compactMap { record in
            guard let job = jobs[record.id], job.status.isEnded,
                case .archive(let request) = job.kind
            else { return nil }
            return (job: job, request: request)
        }.sorted { $0.job.revision < $1.job.revision }
    }

    /// The running jobs of the archive, oldest first.
    package var archiveJobs: [ArchiveJob] {
        jobRecords.archiveJobs.compactMap { archiveJob($0.id) }
    }

    /// The running archive job with this id; nil if there is none.
    package func archiveJob(_ id: JobID) -> ArchiveJob? {
        guard let job = jobs[id], job.status == .running, case .archive(let request) = job.kind,
            let record = jobRecords.archiveJobs[id]
        else { return nil }
        let allowsGaps = request.backup?.allowsUnassigned == true
        let leftOut = allowsGaps ? slots.unassigned.union(slotsInRecovery) : SlotSet()
        return ArchiveJob(
            job: job, request: request, record: record,
            remaining: record.pending.subtracting(leftOut))
    }
}
