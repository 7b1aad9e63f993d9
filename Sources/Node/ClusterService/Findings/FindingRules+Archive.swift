// The rules about backups and the archive (see "The archive" in KeyArchive/DESIGN.md). A cluster
// without a location has none of these findings.

package import ClusterEngine
package import EmberCluster
import GossipProtocol
import KeyArchive

extension FindingRules {
    /// How long a scheduled backup may be delayed, for example by another backup or a failover,
    /// before it counts as overdue. In milliseconds.
    private static let scheduleGrace: Int64 = 900_000
    /// How long the first backup of a restorable window may take, in milliseconds.
    fileprivate static let firstWindowGrace: Int64 = 600_000

    func archiveFindings(_ code: Finding.Code) -> [Finding] {
        guard state.archive.isOn else { return [] }
        let all = [archiveTrouble, archiveBehind, archiveDamaged, maintenanceFailed, backupFailed]
            .compactMap(\.self)
        let overdue =
            code == .backupOverdue ? state.archive.schedules.compactMap(backupOverdue) : []
        return all.filter { $0.code == code } + overdue
    }

    /// The findings that would explain why archiving has stopped.
    private var archiveCauses: [Finding.Whole] {
        [(.noLeader, cluster), (.archiveDiverged, cluster), (.archiveUnavailable, cluster)]
    }

    private var archiveTrouble: Finding? {
        guard let trouble = state.archive.trouble else { return stalledBackup }
        switch trouble.kind {
        case .unavailable:
            return Finding(
                .archiveUnavailable, of: cluster, "archiving has stalled: \(trouble.message)",
                remedy: """
                    unless the error says what to do, give all nodes access to the archive \
                    location, or delete backups if it is full (a backup dry run tests access from \
                    each node); if you removed --archive-url on purpose, reset the archive
                    """,
                .only(.testArchive))
        case .diverged:
            return Finding(
                .archiveDiverged, of: cluster, "archiving has stopped: \(trouble.message)",
                remedy: """
                    if the archive's volume is unmounted, mount it; if other nodes have recovered \
                    the quorum, let these nodes rejoin them; otherwise check --archive-url, stop \
                    any clone of this cluster that writes to the same location, and reset the \
                    archive to resume archiving
                    """,
                .alternatives([.showArchive, .resetArchive]))
        }
    }

    /// The finding for a backup that keeps failing although archiving works. The location may have
    /// room for segments and manifests, but not for a backup.
    private var stalledBackup: Finding? {
        guard let clause = state.stalledBackup(at: wallTime) else { return nil }
        return Finding(
            .archiveUnavailable, of: cluster, clause,
            remedy: """
                fix the reported error; if the archive location is full, raise its quota or \
                delete backups
                """,
            .only(.showArchive))
    }

    private var archiveDamaged: Finding? {
        guard let damage = state.archive.summary.damage else { return nil }
        return Finding(
            .archiveDamaged, of: cluster, "a part of the archive cannot be read: \(damage)",
            remedy: """
                find out what deleted or changed the archive object, such as a bucket lifecycle \
                rule; then put the object back, or accept the loss and create a new backup
                """,
            .alternatives([.showArchive, .backUp]))
    }

    private var maintenanceFailed: Finding? {
        guard let error = state.archive.summary.maintenanceError else { return nil }
        let remedy =
            error.hasPrefix(Catalog.inconsistency)
            ? "this is a bug, so please report it; meanwhile, verify a backup and monitor the "
                + "size of the archive"
            : "unless the error says what to do, allow all nodes to list, read, write and delete "
                + "objects in the archive location"
        return Finding(
            .archiveMaintenanceFailed, of: cluster, error, remedy: remedy, .only(.showArchive)
        ).part(of: archiveCauses, adding: error)
    }

    private var archiveBehind: Finding? {
        let end = state.archive.summary.window?.upperBound
        if let end, state.archivesStreams, TimeMark.isSetback(from: end, to: wallTime) {
            return Finding(
                .archiveBehind, of: cluster,
                """
                the latest restorable time in the archive is \((end &- wallTime) / 1_000) s in \
                the future, so a node's clock is or was wrong
                """,
                remedy: "correct the clocks of all nodes; if they were ahead, reset the archive",
                .alternatives([.showArchive, .resetArchive]))
        }
        let grace = end == nil ? Self.firstWindowGrace : state.windowGrace
        guard state.archivesStreams, let since = end ?? windowMissingSince, since < wallTime - grace
        else { return nil }
        let age = "\((wallTime &- since) / 1_000) s"
        let fact =
            end == nil
            ? "point-in-time recovery has been unavailable for \(age)"
            : "the writes of the last \(age) cannot be restored"
        let cause = causeOfDelay
        return Finding(
            .archiveBehind, of: cluster, since: since + grace,
            fact + (cause.map { ", because \($0.clause)" } ?? ""),
            remedy: cause?.remedy ?? "see the logs of the leader and of the primaries",
            .only(.showArchive)
        ).part(of: archiveCauses, adding: fact)
    }

    private var causeOfDelay: (clause: String, remedy: String)? {
        if let shard = servingShards.first(where: { !view.service(of: $0).isPresent }) {
            return (
                "shard \(shard.id.short) is not served",
                "start the shard's primary, or fail over to a replica"
            )
        }
        if let slot = state.slots.unassigned.ranges.first?.start {
            return (
                "slot \(slot) is unassigned",
                "assign all slots; point-in-time recovery requires a backup that covers every slot"
            )
        }
        if let backup = state.archiveJobs.first(where: { $0.request.backup != nil }) {
            return ("backup \(backup.id) has not finished", "wait for the backup to finish")
        }
        return state.runningMigration.map {
            (
                """
                operation \($0.id) is moving slots, and point-in-time recovery cannot resume \
                during a migration
                """,
                "wait for the migration to finish, or cancel it"
            )
        }
    }

    /// The finding for a failed backup or verification. A failure is reported until a later backup,
    /// or the same verification, has succeeded. The backup that the cluster takes by itself after
    /// damage does not end the finding, because an operator must learn of the damage.
    private var backupFailed: Finding? {
        var verified: [JobID] = []
        var replayed: [ArchiveReading?] = []
        var hasNewBase = false
        for (job, request) in state.endedArchiveJobs.reversed() {
            guard request.reading?.cluster ?? state.id == state.id,
                request.restore == nil || job.damagedObject != nil
            else { continue }
            let backup = request.reading?.backup
            if job.status == .succeeded {
                if request.backup?.origin == .archive {
                    hasNewBase = true
                } else if let backup {
                    if request.verifiedBackup != nil { verified.append(backup) }
                    replayed.append(request.reading)
                } else {
                    return nil
                }
            } else if case .failed(let error) = job.status, !verified.contains(backup ?? job.id),
                !replayed.contains(request.reading), !hasNewBase || job.damagedObject != nil
            {
                let reading = backup.map { "the verification of backup \($0)" }
                let work = request.restore != nil ? "a restore" : reading ?? "the last backup"
                return Finding(
                    .backupFailed, of: "operation:\(job.id)", since: job.endedAt,
                    "\(work) has failed: \(error.clause)",
                    remedy: "fix the reported error, then create a new backup",
                    .only(.backUp)
                ).part(of: archiveCauses, adding: "\(work) has failed")
            }
        }
        return nil
    }

    private func backupOverdue(_ schedule: BackupSchedule) -> Finding? {
        guard let due = view.dueTime(of: schedule), due < wallTime - Self.scheduleGrace else {
            return nil
        }
        let fact =
            "the backup of schedule \(schedule.id) is \((wallTime &- due) / 60_000) minutes late"
        let running = state.archiveJobs.first { $0.request.backup != nil }
        let refusal = ArchiveRequest(.backup(BackupRequest(.archive))).refusal(in: state)
        let cause = running.flatMap { view.trouble(of: $0.job) } ?? refusal?.description
        return Finding(
            .backupOverdue, of: "schedule:\(schedule.id)", since: due + Self.scheduleGrace,
            fact + (cause.map { ": \($0)" } ?? ""),
            remedy: """
                fix the problem that delays the scheduled backup; the backup then continues \
                automatically
                """,
            .only(running.map { .showOperation($0.id) } ?? .listSchedules)
        ).part(of: archiveCauses, adding: fact)
    }
}

extension ClusterState {
    /// How old the end of the restorable window may be before it is reported, in milliseconds. In
    /// an idle cluster it is a few seconds old.
    var windowGrace: Int64 {
        60_000 + (settings.longArchiveInterval?.wholeMilliseconds ?? 0)
    }

    /// A clause that says what is wrong with an archive whose location is usable; nil if nothing.
    ///
    /// - Parameter now: In Unix milliseconds.
    package func archiveDefect(at now: Int64) -> String? {
        let summary = archive.summary
        if let clause = summary.damage ?? summary.maintenanceError ?? stalledBackup(at: now) {
            return clause
        }
        guard archivesStreams else { return nil }
        guard let end = summary.window?.upperBound else {
            return awaitsFirstBackup(at: now)
                ? nil
                : """
                point-in-time recovery is unavailable; see 'emberctl findings' (GET \
                /v1/cluster/findings)
                """
        }
        guard end < now - windowGrace || TimeMark.isSetback(from: end, to: now) else { return nil }
        return
            """
            point-in-time recovery does not cover the latest writes; see 'emberctl findings' \
            (GET /v1/cluster/findings)
            """
    }

    /// Describes a running backup that is over 30 s old and whose last attempt has failed; nil if
    /// there is none.
    fileprivate func stalledBackup(at now: Int64) -> String? {
        for backup in archiveJobs where backup.request.backup != nil {
            guard let blocker = backup.job.blockers.first, now &- backup.job.createdAt > 30_000
            else { continue }
            return """
                backup \(backup.id) is being retried, because its last attempt failed on node \
                \(blocker.address): \(blocker.reason.clause)
                """
        }
        return nil
    }

    /// Whether the archive is new, and is still waiting without errors for the backup that begins
    /// its first restorable window.
    private func awaitsFirstBackup(at now: Int64) -> Bool {
        slots.isComplete
            && jobs.allSatisfy { job in
                guard case .archive = job.kind else { return true }
                if case .failed = job.status { return false }
                return now &- job.createdAt < FindingRules.firstWindowGrace
            }
    }
}

extension ClusterView {
    /// When the schedule's next backup is due, in Unix milliseconds. A backup that has started and
    /// does not go on is still due.
    package func dueTime(of schedule: BackupSchedule) -> Int64? {
        let own = state.archiveJobs.first { $0.request.backup?.origin == .schedule(schedule.id) }
        guard let job = own?.job, !blockers(of: job).isEmpty else { return schedule.dueAt }
        return job.createdAt
    }
}
