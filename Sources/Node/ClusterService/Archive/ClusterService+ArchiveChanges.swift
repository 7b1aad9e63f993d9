// The changes of the archive that are no jobs: restore points, schedules, the removal of a backup
// and the reset (see "The archive" in KeyArchive/DESIGN.md).

import ClusterEngine
package import EmberCluster
import KeyArchive

extension ClusterService {
    /// How long a request waits for the leader to start the archive, in a new cluster or after a
    /// reset.
    private static let openingTimeout = Duration.seconds(5)

    /// Returns the view of the cluster for planning a change of the archive. The caller must be an
    /// admin.
    ///
    /// - Throws: An error with the reason if the cluster has no archive.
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

    /// Creates a named restore point for the present moment. The commit returns when the archive
    /// can restore to it.
    ///
    /// - Throws: The commit throws ``ClusterError/unsupported(_:)`` if that takes too long, and the
    ///   restore point is then deleted again.
    package func createRestorePoint(
        named name: String, createdBy author: String
    ) async throws(ClusterError) -> PlannedChange<RestorePoint> {
        try authorize(.admin)
        guard ArchiveState.isName(name) else {
            throw .invalidArgument(
                pointer: "/name", message: "must be 1 to 64 letters, digits, '.', '-' or '_'")
        }
        if receipt != nil { return .unchanged(try await repeatedPoint(named: name)) }
        let view = try await archiveView()
        let points = try await restorePoints(in: view.state)
        var plan = ChangePlan(
            of: ChangeSummary("create_restore_point", of: "point:\(name)"), in: view)
        if points.contains(where: { $0.id == name }) {
            let message = """
                a restore point with this name already exists; choose another name, or delete \
                the existing restore point
                """
            plan.blockers.append(.blocked(by: .nameTaken, of: "point:\(name)", message: message))
        }
        if let refusal = view.state.refusalOfPoints { plan.blockers.append(refusal) }
        if let move = view.state.runningMigration,
            try await catalog(of: nil)?.isWindowGrowing != true
        {
            let message = """
                cannot create a restore point: point-in-time recovery is unavailable, and cannot \
                resume while operation \(move.id) is moving slots; wait for the operation to \
                finish, or cancel it
                """
            plan.blockers.append(.archiveUnavailable(message, at: "operation:\(move.id)"))
        }
        if points.count >= Catalog.pointLimit, let oldest = points.first {
            plan.warnings.append(
                .risk(
                    """
                    the limit on restore points is reached, so the oldest, '\(oldest.id)', will be \
                    deleted
                    """))
        }
        return PlannedChange(plan: { [plan] _ in plan }) { [plan] () throws(ClusterError) in
            if let refusal = plan.blockers.first { throw refusal }
            // A new archive, or one with a gap, first needs a backup.
            guard try await catalog(satisfying: \.isWindowGrowing) != nil else {
                throw .archiveUnavailable(
                    """
                    cannot create a restore point, because point-in-time recovery is currently \
                    unavailable; retry after the next backup has finished, or see GET \
                    /v1/cluster/findings
                    """)
            }
            let point = RestorePoint(name, createdBy: author, cuts: try await cutAllStreams())
            try await commit(.archive(.request(.createPoint(point))))
            return try await confirm(point)
        }
    }

    private func repeatedPoint(named name: String) async throws(ClusterError) -> RestorePoint {
        guard let point = try await restorePoints(in: view.state).first(where: { $0.id == name })
        else {
            throw .unsupported(
                """
                the restore point created with this Idempotency-Key was rolled back or deleted; \
                retry with a new key
                """
            )
        }
        return try await confirm(point)
    }

    private func confirm(_ point: RestorePoint) async throws(ClusterError) -> RestorePoint {
        let found = try? await catalog { $0.points.contains(point) && $0.has(point) }
        if found != nil { return point }
        let state = view.state
        // Delete only our own restore point, because another request may have taken the name since.
        if (try? await restorePoints(in: state))?.contains(point) ?? true {
            try await unconditional.commit(.archive(.request(.deletePoint(point.id))))
        }
        let cause =
            state.archive.trouble?.message ?? "see 'emberctl archive status' (GET /v1/archive)"
        throw .unsupported(
            """
            the restore point was rolled back, because the writes before it were not archived in \
            time; \(cause)
            """)
    }

    /// Returns the restore points in the last manifest, adjusted by the creations and deletions
    /// that the Raft log holds for the next manifest.
    private func restorePoints(in state: ClusterState) async throws(ClusterError) -> [RestorePoint]
    {
        let catalog = try await catalog(of: nil)
        var points = catalog?.points ?? []
        for pending in state.archive.pending where pending.index > catalog?.appliedIndex ?? 0 {
            switch pending.request {
            case .createPoint(let point): points = points.filter { $0.id != point.id } + [point]
            case .deletePoint(let name): points.removeAll { $0.id == name }
            case .tenures, .restart, .deleteBackup, .expire: continue
            }
        }
        return points
    }

    /// Removes a restore point. The result is false if none has this name.
    package func deleteRestorePoint(
        named name: String
    ) async throws(ClusterError) -> PlannedChange<Bool> {
        let state = try await archiveView().state
        guard try await restorePoints(in: state).contains(where: { $0.id == name }) else {
            return .unchanged(false)
        }
        return removal(.deletePoint(name))
    }

    // MARK: Backups

    /// Removes a backup. The commit returns when the manifest has dropped it, and its result is
    /// false if the archive has none with this id.
    package func deleteBackup(_ id: JobID) async throws(ClusterError) -> PlannedChange<Bool> {
        let state = try await archiveView().state
        // The backup's job is still running, so the leader would add the backup to the manifest
        // again.
        if state.archiveJob(id)?.request.backup != nil {
            return .refused(.conflictingJob(id), in: state)
        }
        guard let catalog = try await catalog(of: nil), catalog.backup(id) != nil else {
            return .unchanged(false)
        }
        let message = """
            point-in-time recovery depends on backup \(id); if you delete it, you can no longer \
            restore to times or restore points before the next backup
            """
        let risk = Risk(code: .losesKeys, subject: "backup:\(id)", message: message)
        return removal(.deleteBackup(id), risk: catalog.needs(id) ? risk : nil)
    }

    /// Plans the removal of a backup or a restore point. The commit waits for a manifest that
    /// applies it, and throws ``ClusterError/outcomeUnknown`` if none comes in time. While the
    /// location is unavailable for writes, the commit does not wait, because the leader then
    /// deletes objects according to the log.
    private func removal(_ request: CatalogRequest, risk: Risk? = nil) -> PlannedChange<Bool> {
        let command = ClusterCommand.archive(.request(request))
        if let refusal = view.state.archive.refusalOfRemovals {
            return .refused(refusal, in: view.state)
        }
        return reviewed { view throws(ClusterError) in
            var plan = try ChangePlan(entry: command, in: view)
            if let risk { plan.add(risk) }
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
    package func setSchedule(
        _ schedule: BackupSchedule
    ) async throws(ClusterError) -> PlannedChange<Bool> {
        if let refusal = schedule.refusal { throw refusal }
        let isNew = try await archiveView().state.archive.schedules[schedule.id] == nil
        return entry(.archive(.setSchedule(schedule))).then { _ in isNew }
    }

    /// Removes a schedule; its backups stay. The result is false if none has this name.
    package func deleteSchedule(
        named name: String
    ) async throws(ClusterError) -> PlannedChange<Bool> {
        try authorize(.admin)
        guard try await viewToPlanOn().state.archive.schedules[name] != nil else {
            return .unchanged(false)
        }
        return entry(.archive(.deleteSchedule(name))).then { _ in true }
    }

    // MARK: Reset

    /// Resets the archive, so that the cluster continues from whatever the location now contains.
    /// If the leader has no location, the archive is turned off.
    package func resetArchive() async throws(ClusterError) -> PlannedChange<Void> {
        try authorize(.admin)
        guard receipt == nil, try await viewToPlanOn().state.archive.isOn else {
            return .unchanged(())
        }
        // Refuse while the location is unavailable. If it is full, the reset could not write its
        // manifest, and nothing can be deleted until it has.
        if archive != nil, let trouble = view.state.archive.trouble, trouble.kind == .unavailable {
            let message = """
                \(trouble.message); fix this error first, because resetting the archive would \
                not help
                """
            return .refused(.archiveUnavailable(message), in: view.state)
        }
        return PlannedChange { view throws(ClusterError) in
            var plan = try ChangePlan(entry: .archive(.reset), in: view)
            if await lacksManifests(of: view.state) {
                let message = """
                    this cluster's backups were not found at the archive location; if the volume \
                    is only unmounted, mount it instead of resetting the archive
                    """
                plan.warnings.append(.risk(message))
            }
            if view.state.archivesStreams {
                plan.warnings.append(
                    .risk(
                        "point-in-time recovery will have a gap until the next backup"))
            }
            if let end = view.state.archive.summary.window?.upperBound,
                TimeMark.isSetback(from: end, to: wallMilliseconds())
            {
                plan.warnings.append(
                    .risk(
                        """
                        the nodes' clocks were set back; after the reset, you can no longer \
                        restore to the archived times that now lie in the future
                        """))
            }
            if view.state.archive.trouble?.kind == .diverged {
                plan.warnings.append(
                    .risk(
                        "any other cluster that writes to this archive will stop archiving"))
                plan.warnings.append(
                    .risk(
                        """
                        files in the archive that its latest manifest does not list will be \
                        deleted, except complete backups; if you are still copying the archive \
                        to this location, finish the copy first
                        """))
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
        // Return true only if the archive is readable and has no manifest, as with an empty mount
        // point. A read error proves nothing.
        do { return try await archive.location.lastManifest(of: state.id) == nil } catch {
            return false
        }
    }
}

extension ArchiveState {
    /// Whether the archive has finished starting up: it is on, and a leader has either written a
    /// manifest or reported why it cannot.
    fileprivate var isOpened: Bool {
        isOn && (summary.manifest > 0 && !adoptsLocation && !awaitsTakeover || trouble != nil)
    }

    /// The error for requests that need a new manifest; nil unless the archive has diverged, which
    /// stops all manifests.
    var refusalOfWrites: ClusterError? {
        guard let trouble, trouble.kind == .diverged else { return nil }
        return .archiveUnavailable(
            "\(trouble.message); see 'emberctl archive reset' (POST /v1/archive/reset)")
    }

    fileprivate var refusalOfRemovals: ClusterError? {
        guard adoptsLocation, isUnavailable else { return refusalOfWrites }
        return .archiveUnavailable(
            """
            cannot delete from the archive until the archive reset has finished; if the archive \
            location is full, free enough space for the reset to write one small manifest file
            """)
    }
}

extension ClusterState {
    var runningMigration: Job? {
        jobs.first { if case .migration = $0.kind { $0.status == .running } else { false } }
    }

    fileprivate var refusalOfPoints: ClusterError? {
        guard settings.archivesContinuously else {
            return .archiveUnavailable(
                """
                restore points require the setting continuous_archive; enable it, or create a \
                backup instead
                """)
        }
        if let trouble = archive.trouble {
            return archive.refusalOfWrites ?? .archiveUnavailable(trouble.message)
        }
        return slots.unassigned.ranges.first.map { .slotUnassigned($0.start) }
    }
}

extension ClusterError {
    /// Returns the error for a request that is blocked because the archive is unavailable.
    static func archiveUnavailable(_ message: String, at subject: String = "cluster:-") -> Self {
        .blocked(by: .archiveUnavailable, of: subject, message: message)
    }
}
