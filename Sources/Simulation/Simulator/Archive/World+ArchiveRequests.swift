// The requests that simulated operators send to the archive.

import ClusterEngine
import ClusterService
import EmberCluster
import KeyArchive

/// An operator's request to the archive. It comes with a number, which chooses among the options.
/// Schedules use the raw values.
package enum ArchiveAction: String, Hashable, Sendable {
    case backup, point, verify
    /// Sets a schedule that is due at once, and keeps one backup.
    case schedule
    /// Removes a backup, also if the window needs it.
    case delete
    /// Turns the continuous archive off for so many milliseconds.
    case suspend
    /// Undoes the mistake on the ``SavedKeys``.
    case restore
    case reset
    /// Shortens the window to two seconds, as for a location that is full.
    case shorten
    /// Takes a part of the last backup from the location, and has that backup verified.
    case damage
}

extension World {
    /// Sends the request to any member that runs.
    func request(_ action: ArchiveAction, _ number: Int) {
        if action == .restore { return spawn { [self] in await restore(number) } }
        guard let contact = drawContact() else { return }
        spawn(on: contact) { [self] api in
            switch action {
            case .backup: _ = await start(.backup(BackupRequest()), through: api)
            case .point: _ = await createPoint(named: "point-\(number)", through: api)
            case .verify, .delete: await request(action, onBackup: number, through: api)
            case .schedule:
                let cron = number.isMultiple(of: 2) ? "* * * * *" : "*/1 * * * *"
                var schedule = BackupSchedule("often", cron: cron, createdAt: 0)
                schedule.keepCount = 1
                _ = try? await api.control.call(.propose(.archive(.setSchedule(schedule))))
            case .suspend:
                for isOn in [false, true] {
                    let change = SettingsChange(\.archivesContinuously, isOn)
                    _ = try? await api.control.call(.propose(.configure(change)))
                    await sleep(Int64(number) * 1_000_000)
                }
            case .shorten:
                let change = SettingsChange(\.archiveWindow, .seconds(2))
                _ = try? await api.control.call(.propose(.configure(change)))
            case .reset: _ = try? await api.service.resetArchive().commit()
            case .damage: await damageBackup(number, through: api)
            case .restore: break
            }
        }
    }

    func drawContact() -> SimNode? {
        let contacts = members.filter { !$0.isPaused }
        return contacts.isEmpty ? nil : faultRandom.pick(contacts)
    }

    /// - Returns: Whether the archive has the point.
    func createPoint(named name: String, through api: ServiceAPI) async -> Bool {
        (try? await api.service.createRestorePoint(named: name, createdBy: operatorName).commit())
            != nil
    }

    func start(
        _ action: ArchiveRequest.Action, through api: ServiceAPI, waiting timeout: Duration = .zero
    ) async -> Job? {
        try? await api.service.submit(
            .archive(ArchiveRequest(action)), createdBy: operatorName, waiting: timeout
        ).commit()
    }

    private func request(
        _ action: ArchiveAction, onBackup number: Int, through api: ServiceAPI
    ) async {
        guard let backups = try? await api.service.catalog(of: nil)?.backups, !backups.isEmpty
        else { return }
        let id = backups[number % backups.count].id
        if action == .delete {
            _ = try? await api.control.call(.propose(.archive(.request(.deleteBackup(id)))))
        } else if let reading = try? await api.service.reading(of: .backup(id), in: nil) {
            _ = await start(.verify(reading), through: api)
        }
    }

    private func damageBackup(_ number: Int, through api: ServiceAPI) async {
        guard let catalog = try? await api.service.catalog(of: nil),
            let backup = catalog.backups.last,
            let parts = try? await api.service.archive?.location.index(of: backup, in: catalog)
                .parts
        else { return }
        let object = catalog.folder(of: backup).part(parts[number % parts.count].id)
        guard damage(ListedObjects.Object(kind: .part, name: object), by: .lose) else { return }
        let reading = ArchiveReading(backup.id, of: catalog.cluster, at: backup.startedAt)
        spawn { [self] in await insist { _ in .verify(reading) } }
    }

    /// The operator tries again until the log has the job.
    private func insist(on action: (ServiceAPI) async -> ArchiveRequest.Action?) async {
        storage.archive?.insistingCount += 1
        defer { storage.archive?.insistingCount -= 1 }
        var sent: [Job.Kind] = []
        let former = reference?.state.jobs.map(\.id) ?? []
        func isSent(_ job: Job) -> Bool { sent.contains(job.kind) && !former.contains(job.id) }
        while !isOver, reference?.state.jobs.contains(where: isSent) != true {
            if let api = drawContact().flatMap(api(of:)), let action = await action(api) {
                sent.append(.archive(ArchiveRequest(action)))
                _ = await start(action, through: api)
            }
            await sleep(200_000_000)
        }
    }

    private func restore(_ number: Int) async {
        guard let moments = storage.archive?.moments, !moments.isEmpty else { return }
        let moment = moments[number / 2 % moments.count]
        if plan.archive?.closesSlots == true, number.isMultiple(of: 5) {
            await restoreIntoUsedSlots(moment)
        }
        await insist { api in
            guard var wanted = await restoreRequest(of: moment, through: api) else { return nil }
            wanted.onConflict = number.isMultiple(of: 2) ? .keep : .replace
            return .restore(wanted)
        }
    }

    /// Starts a restore that expects empty slots, without its plan. That is what happens when
    /// clients write their first keys just after the plan has counted none.
    private func restoreIntoUsedSlots(_ moment: RestoreMoment) async {
        guard let contact = drawContact(), let api = api(of: contact),
            let wanted = await restoreRequest(of: moment, through: api)
        else { return }
        let kind = Job.Kind.archive(ArchiveRequest(.restore(wanted)))
        let job = makeJob(kind, at: contact, using: &faultRandom)
        _ = try? await api.control.call(.propose(.createJob(job)))
    }

    private func restoreRequest(
        of moment: RestoreMoment, through api: ServiceAPI
    ) async -> RestoreRequest? {
        guard let reading = try? await api.service.reading(of: moment, in: nil) else { return nil }
        var wanted = RestoreRequest(reading)
        wanted.closesSlots = plan.archive?.closesSlots == true
        // Other checkers follow the keys of clients, and know of no restore.
        if plan.clients.data + plan.clients.openSlots > 0 { wanted.pattern = SavedKeys.pattern }
        return wanted
    }
}
