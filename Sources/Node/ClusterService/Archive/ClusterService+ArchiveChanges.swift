// The changes of the archive that are no jobs: restore points, schedules, the removal of a backup
// and the reset (DESIGN D28).

import ClusterEngine
package import EmberCluster
import KeyArchive

extension ClusterService {
    /// The leader of a new cluster turns the archive on within this time.
    private static let openingTimeout = Duration.seconds(5)

    /// The view on which a change of the archive is planned.
    ///
    /// - Throws: Why the cluster has no archive.
    func archiveView() async throws(ClusterError) -> ClusterView {
        try authorize(.admin)
        let view = try await viewToPlanOn()
        if view.state.archive.isOpened { return view }
        guard archive != nil || view.state.archive.isOn else { throw .archiveIsOff }
        guard view.state.archive.isOn || view.state.slots.assignedCount > 0 else {
            throw .slotUnassigned(view.state.slots.unassigned.ranges[0].start)
        }
        let next = await published.view(by: deadline(Self.openingTimeout)) {
            $0.state.archive.isOpened
        }
        guard next.state.archive.isOn else { throw .archiveIsOff }
        return next
    }

    // MARK: Restore points

    /// Names the present moment. The commit returns when the archive can restore it.
    ///
    /// - Throws: The commit throws ``ClusterError/unsupported(_:)`` if that takes too long. The
    ///   point is taken back then.
    package func addRestorePoint(
        named name: String, createdBy author: String
    ) async throws(ClusterError) -> PlannedChange<RestorePoint> {
        try authorize(.admin)
        guard ArchiveState.isName(name) else {
            throw .invalidArgument(
                pointer: "/name", message: "must have 1 to 64 letters, digits, '.', '-' and '_'")
        }
        if receipt != nil { return .unchanged(try await repeatedPoint(named: name)) }
        let view = try await archiveView()
        let points = try await restorePoints(in: view.state)
        var plan = ChangePlan(of: ChangeSummary("add_restore_point", of: "point:\(name)"), in: view)
        if points.contains(where: { $0.id == name }) {
            let message = "a restore point has this name; choose another, or remove that one"
            plan.blockers.append(.blocked(by: .nameTaken, of: "point:\(name)", message: message))
        }
        if let refusal = view.state.refusalOfPoints { plan.blockers.append(refusal) }
        if let move = view.state.runningMigration,
            try await catalog(of: nil)?.isWindowGrowing != true
        {
            let message =
                "the present moment is in no restorable window, and none can begin while operation "
                + "\(move.id) moves slots; wait for it, or cancel it"
            plan.blockers.append(.archiveUnavailable(message, at: "operation:\(move.id)"))
        }
        if points.count >= Catalog.pointLimit, let oldest = points.first {
            plan.warnings.append(.harm("the oldest restore point, '\(oldest.id)', is removed"))
        }
        return PlannedChange(plan: { [plan] _ in plan }) { [plan] () throws(ClusterError) in
            if let refusal = plan.blockers.first { throw refusal }
            // A new archive, or one with a gap, first needs a backup.
            guard try await catalog(satisfying: \.isWindowGrowing) != nil else {
                throw .archiveUnavailable(
                    "the present moment is in no restorable window; repeat when the next backup "
                        + "has ended, or see GET /v1/cluster/findings")
            }
            let point = RestorePoint(name, createdBy: author, cuts: try await cutAllStreams())
            try await commit(.archive(.request(.addPoint(point))))
            return try await confirm(point)
        }
    }

    private func repeatedPoint(named name: String) async throws(ClusterError) -> RestorePoint {
        guard let point = try await restorePoints(in: view.state).first(where: { $0.id == name })
        else {
            throw .unsupported(
                "the restore point of this Idempotency-Key was taken back or removed; use a new key"
            )
        }
        return try await confirm(point)
    }

    private func confirm(_ point: RestorePoint) async throws(ClusterError) -> RestorePoint {
        let found = try? await catalog { $0.points.contains(point) && $0.has(point) }
        if found != nil { return point }
        let state = view.state
        // Another request may have taken the name.
        if (try? await restorePoints(in: state))?.contains(point) ?? true {
            try await unconditional.commit(.archive(.request(.removePoint(point.id))))
        }
        let cause = state.archive.trouble?.message ?? "see GET /v1/archive"
        throw .unsupported(
            "the restore point was taken back, because the archive has not reached it in time; "
                + cause)
    }

    /// The points of the last manifest, with the changes that the log has for the next one.
    private func restorePoints(in state: ClusterState) async throws(ClusterError) -> [RestorePoint]
    {
        let catalog = try await catalog(of: nil)
        var points = catalog?.points ?? []
        for pending in state.archive.pending where pending.index > catalog?.appliedIndex ?? 0 {
            switch pending.request {
            case .addPoint(let point): points = points.filter { $0.id != point.id } + [point]
            case .removePoint(let name): points.removeAll { $0.id == name }
            case .tenures, .restart, .removeBackup, .expire: continue
            }
        }
        return points
    }

    /// Removes a restore point. The result is false if none has this name.
    package func removeRestorePoint(
        named name: String
    ) async throws(ClusterError) -> PlannedChange<Bool> {
        let state = try await archiveView().state
        guard try await restorePoints(in: state).contains(where: { $0.id == name }) else {
            return .unchanged(false)
        }
        return removal(.removePoint(name))
    }

    // MARK: Backups

    /// Removes a backup. The commit returns when the manifest has dropped it, and its result is
    /// false if the archive has none with this id.
    package func removeBackup(_ id: JobID) async throws(ClusterError) -> PlannedChange<Bool> {
        let state = try await archiveView().state
        // The leader would list it again.
        if state.archiveJob(id)?.order.backup != nil {
            return .refused(.conflictingJob(id), in: state)
        }
        guard let catalog = try await catalog(of: nil), catalog.backup(id) != nil else {
            return .unchanged(false)
        }
        let message =
            "the restorable window needs backup \(id); without it, the times and restore points "
            + "before the next backup are lost"
        let harm = Harm(code: .losesKeys, subject: "backup:\(id)", message: message)
        return removal(.removeBackup(id), harm: catalog.needs(id) ? harm : nil)
    }

    /// The commit throws ``ClusterError/outcomeUnknown`` if no manifest takes the request in time.
    /// While the location takes no manifests, the log is enough, and the leader deletes by that.
    private func removal(_ request: ArchiveRequest, harm: Harm? = nil) -> PlannedChange<Bool> {
        let command = ClusterCommand.archive(.request(request))
        if let refusal = view.state.archive.refusalOfRemovals {
            return .refused(refusal, in: view.state)
        }
        return reviewed { view throws(ClusterError) in
            var plan = try Self.plan(entry: command, in: view)
            if let harm { plan.add(harm) }
            return plan
        } commit: { () throws(ClusterError) in
            try await commit(command)
            if view.state.archive.isUnavailable { return true }
            let pending = view.state.archive.pending.last { $0.request == request }
            let found = try? await catalog { $0.appliedIndex >= pending?.index ?? 0 }
            guard found != nil || view.state.archive.isUnavailable else { throw .outcomeUnknown }
            return true
        }
    }

    // MARK: Schedules

    /// Makes or replaces a schedule. The result says whether it is new.
    package func putSchedule(
        _ schedule: BackupSchedule
    ) async throws(ClusterError) -> PlannedChange<Bool> {
        if let refusal = schedule.refusal { throw refusal }
        let isNew = try await archiveView().state.archive.schedules[schedule.id] == nil
        return entry(.archive(.putSchedule(schedule))).then { _ in isNew }
    }

    /// Removes a schedule; its backups stay. The result is false if none has this name.
    package func removeSchedule(
        named name: String
    ) async throws(ClusterError) -> PlannedChange<Bool> {
        try authorize(.admin)
        guard try await viewToPlanOn().state.archive.schedules[name] != nil else {
            return .unchanged(false)
        }
        return entry(.archive(.removeSchedule(name))).then { _ in true }
    }

    // MARK: Reset

    /// Goes on with what the location has. If the leader has no location, the archive stays off.
    package func resetArchive() async throws(ClusterError) -> PlannedChange<Void> {
        try authorize(.admin)
        guard receipt == nil, try await viewToPlanOn().state.archive.isOn else {
            return .unchanged(())
        }
        // Until a reset has written its manifest, nothing could be deleted from a full location.
        if archive != nil, let trouble = view.state.archive.trouble, trouble.kind == .unavailable {
            let message = "\(trouble.message); repair that, because a reset would not help"
            return .refused(.archiveUnavailable(message), in: view.state)
        }
        return PlannedChange { view throws(ClusterError) in
            var plan = try Self.plan(entry: .archive(.reset), in: view)
            if await lacksManifests(of: view.state) {
                let message =
                    "the location has no manifest of this cluster, so the archive would begin "
                    + "anew; if the location's volume is only unmounted, mount it instead"
                plan.warnings.append(.harm(message))
            }
            if view.state.archivesStreams {
                plan.warnings.append(.harm("the restorable window has a gap until a new backup"))
            }
            if let end = view.state.archive.summary.window?.upperBound,
                TimeMark.isSetback(from: end, to: wallMilliseconds())
            {
                plan.warnings.append(
                    .harm("its times after the correction of the clocks are dropped"))
            }
            if view.state.archive.trouble?.kind == .diverged {
                plan.warnings.append(.harm("another cluster that writes there stops archiving"))
                plan.warnings.append(
                    .harm(
                        "objects that its last manifest does not list are removed, but for whole "
                            + "backups; if you are copying the archive there, finish that first"))
            }
            return plan
        } commit: { () throws(ClusterError) in
            try await commit(.archive(.reset))
            guard archive != nil else { return }
            _ = await published.view(by: deadline(Self.openingTimeout)) {
                $0.state.archive.isOpened
            }
        }
    }

    private func lacksManifests(of state: ClusterState) async -> Bool {
        guard let archive, state.archive.trouble?.kind == .diverged else { return false }
        // A location that fails to answer is not an empty mount point.
        do { return try await archive.location.lastManifest(of: state.id) == nil } catch {
            return false
        }
    }
}

extension ArchiveState {
    /// Whether a leader has written a manifest, or has said why it cannot.
    fileprivate var isOpened: Bool {
        isOn && (summary.manifest > 0 && !adoptsLocation || trouble != nil)
    }

    /// Nil unless the archive has diverged, so that no manifest is written.
    var refusalOfWrites: ClusterError? {
        guard let trouble, trouble.kind == .diverged else { return nil }
        return .archiveUnavailable("\(trouble.message); see POST /v1/archive/reset")
    }

    fileprivate var refusalOfRemovals: ClusterError? {
        guard adoptsLocation, isUnavailable else { return refusalOfWrites }
        return .archiveUnavailable(
            "nothing can be deleted until the reset has written a manifest; if the location is "
                + "full, make room for one small object")
    }
}

extension ClusterState {
    var runningMigration: Job? {
        jobs.first { if case .migration = $0.kind { $0.status == .running } else { false } }
    }

    fileprivate var refusalOfPoints: ClusterError? {
        guard settings.archivesContinuously else {
            return .archiveUnavailable(
                "restore points need the setting continuous_archive; make a backup instead")
        }
        if let trouble = archive.trouble {
            return archive.refusalOfWrites ?? .archiveUnavailable(trouble.message)
        }
        return slots.unassigned.ranges.first.map { .slotUnassigned($0.start) }
    }
}

extension ClusterError {
    /// The archive cannot do the work now.
    static func archiveUnavailable(_ message: String, at subject: String = "cluster:-") -> Self {
        .blocked(by: .archiveUnavailable, of: subject, message: message)
    }
}
