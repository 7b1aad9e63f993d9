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
}

extension World {
    /// Sends the request to any member that runs.
    func request(_ action: ArchiveAction, _ number: Int) {
        if action == .restore { return spawn { [self] in await restore(number) } }
        guard let contact = drawContact() else { return }
        spawn(on: contact) { [self] api in
            switch action {
            case .backup: _ = await start(.backup(BackupOrder()), through: api)
            case .point: _ = await addPoint(named: "point-\(number)", through: api)
            case .verify, .delete: await request(action, onBackup: number, through: api)
            case .schedule:
                let cron = number.isMultiple(of: 2) ? "* * * * *" : "*/1 * * * *"
                var schedule = BackupSchedule("often", cron: cron, createdAt: 0)
                schedule.keepCount = 1
                _ = try? await api.control.call(.propose(.archive(.putSchedule(schedule))))
            case .suspend:
                for isOn in [false, true] {
                    let change = SettingsChange(\.archivesContinuously, isOn)
                    _ = try? await api.control.call(.propose(.configure(change)))
                    await sleep(Int64(number) * 1_000_000)
                }
            case .restore: break
            }
        }
    }

    private func drawContact() -> SimNode? {
        let contacts = members.filter { !$0.isPaused }
        return contacts.isEmpty ? nil : faultRandom.pick(contacts)
    }

    /// - Returns: Whether the archive has the point.
    func addPoint(named name: String, through api: ServiceAPI) async -> Bool {
        (try? await api.service.addRestorePoint(named: name, createdBy: operatorName).commit())
            != nil
    }

    func start(
        _ action: ArchiveOrder.Action, through api: ServiceAPI, waiting timeout: Duration = .zero
    ) async -> Job? {
        try? await api.service.submit(
            .archive(ArchiveOrder(action)), createdBy: operatorName, waiting: timeout
        ).commit()
    }

    private func request(
        _ action: ArchiveAction, onBackup number: Int, through api: ServiceAPI
    ) async {
        guard let backups = try? await api.service.catalog(of: nil)?.backups, !backups.isEmpty
        else { return }
        let id = backups[number % backups.count].id
        if action == .delete {
            _ = try? await api.control.call(.propose(.archive(.request(.removeBackup(id)))))
        } else if let reading = try? await api.service.reading(of: .backup(id), in: nil) {
            _ = await start(.verify(reading), through: api)
        }
    }

    /// The operator tries again until the log has a restore.
    private func restore(_ number: Int) async {
        guard let moments = storage.archive?.moments, !moments.isEmpty else { return }
        while !isWorkloadOver,
            reference?.state.jobs.contains(where: { $0.restoreOrder != nil }) != true
        {
            if let api = drawContact().flatMap(api(of:)),
                let reading = try? await api.service.reading(
                    of: moments[number / 2 % moments.count], in: nil)
            {
                var order = RestoreOrder(reading)
                order.onConflict = number.isMultiple(of: 2) ? .keep : .replace
                // Other checkers follow the keys of clients, and know of no restore.
                if plan.clients.data + plan.clients.openSlots > 0 {
                    order.pattern = SavedKeys.pattern
                }
                _ = await start(.restore(order), through: api)
            }
            await sleep(200_000_000)
        }
    }
}

extension Job {
    /// Nil unless it is a restore.
    var restoreOrder: RestoreOrder? {
        if case .archive(let order) = kind { order.restore } else { nil }
    }
}
