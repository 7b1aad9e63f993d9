// Reads of the archive for clients (see "The archive" in KeyArchive/DESIGN.md). Any node with a
// location answers them.

import ArchiveReplay
import ClusterEngine
package import EmberCluster
package import KeyArchive
import Synchronization

/// The backup or point in time that a client wants to restore.
package enum RestoreMoment: Hashable, Sendable {
    case backup(JobID)
    /// A time in Unix milliseconds. If it is the time of a flush (`FLUSHALL` or `FLUSHDB`), the
    /// flushes of other shards that closely follow it are undone too.
    case time(Int64)
    /// The latest time to which all shards can be restored: the end of the restorable window.
    case latest
    /// The latest time that the archive has for each individual shard, which can be after the end
    /// of the restorable window.
    case latestPerShard
    /// Like ``latestPerShard``, unless a complete backup is newer than the window.
    case newest
    case point(String)
}

extension ClusterService {
    /// How long a request waits for the archive to catch up with the present, as a multiple of
    /// ``ArchiveSettings/idleInterval``.
    private static let catalogWait = 3
    private static let outsideWindow = ClusterError.invalidArgument(
        pointer: "/at",
        message: """
            the requested time is not in the restorable window; 'emberctl archive status' \
            (GET /v1/archive) shows which times can be restored
            """)

    /// Calls `work` with this node's archive, and converts its errors to ``ClusterError``.
    ///
    /// - Throws: ``ClusterError/archiveIsOff`` if this node has no archive configured.
    func withArchive<Value>(
        _ work: (NodeArchive) async throws(ArchiveError) -> Value
    ) async throws(ClusterError) -> Value {
        guard let archive else { throw .archiveIsOff }
        do { return try await work(archive) } catch {
            await notifyScrubber(of: error)
            throw error.clusterError
        }
    }

    /// Asks the leader to check the archive's integrity if the archive was unavailable, or if the
    /// error names an object of this cluster. If the message is lost, the leader's periodic check
    /// finds the problem later.
    func notifyScrubber(of error: ArchiveError) async {
        let view = view
        if let name = error.damagedObject { suspect(foreignObject: name) }
        guard let leader = view.leader?.id else { return }
        if case .unavailable = error {
            _ = await survey(.archive(.outage), of: [leader], in: view)
        } else if let name = error.damagedObject,
            name.hasPrefix(ArchiveNames(of: view.state.id).folder)
        {
            _ = await survey(.archive(.suspect(name)), of: [leader], in: view)
        }
    }

    /// The clusters that have written to the location.
    package func archivedClusters() async throws(ClusterError) -> [ClusterID] {
        try authorize(.admin)
        return try await withArchive { archive throws(ArchiveError) in
            try await archive.location.clusters()
        }
    }

    /// The last manifest of a cluster; nil if the location has none.
    ///
    /// - Parameter cluster: Nil for this cluster, whose last manifest is the one that this node's
    ///   log names.
    package func catalog(of cluster: ClusterID?) async throws(ClusterError) -> Catalog? {
        try authorize(.admin)
        let state = view.state
        let number = state.archive.summary.manifest
        var catalog = try await withArchive { archive throws(ArchiveError) -> Catalog? in
            // Before a takeover, the abandoned side may have deleted the log's manifest.
            guard cluster ?? state.id == state.id, number > 0, state.archive.isOn,
                state.archive.trouble?.kind != .diverged, !state.archive.awaitsTakeover
            else { return try await lastCatalog(of: cluster ?? state.id, in: archive) }
            if let known = archive.state.withLock({ $0.catalog }), known.cluster == state.id,
                known.number >= number
            {
                return known
            }
            let catalog = try await archive.location.catalog(of: state.id, number: number)
            archive.state.withLock { $0.catalog = catalog }
            return catalog
        }
        // While no manifest can be written, ask the leader for the damage that it has found, so
        // that the restorable window still shrinks.
        if state.archive.isUnavailable, catalog?.cluster == state.id,
            let checked = await catalogWithUnrecordedDamage(), checked.cluster == state.id,
            checked.number >= number
        {
            catalog = checked
        }
        if let cluster, let check = archive?.state.withLock({ $0.foreignChecks.reports[cluster] }) {
            catalog?.apply(check.report)
        }
        catalog?.noteDamage(foundBy: state)
        return catalog?.applyingRemovals(of: state)
    }

    /// Asks the leader for its catalog with the latest results of its integrity checks; nil if the
    /// last manifest already has them all, or if no leader answers.
    private func catalogWithUnrecordedDamage() async -> Catalog? {
        let view = view
        guard let leader = view.leader?.id else { return nil }
        let answers = await survey(.archive(.damage), of: [leader], in: view)
        guard case .archive(.catalog(let catalog))? = answers[leader] else { return nil }
        return catalog
    }

    /// Waits for a manifest of this cluster that satisfies the condition; nil if none does within a
    /// few seconds.
    func catalog(satisfying claim: (Catalog) -> Bool) async throws(ClusterError) -> Catalog? {
        let end = deadline(archiveSettings.idleInterval * Self.catalogWait)
        while true {
            let number = view.state.archive.summary.manifest
            if let catalog = try await catalog(of: nil), claim(catalog) { return catalog }
            guard now() < end, isRunning else { return nil }
            await askPrimariesToCatchUp()
            _ = await published.view(by: end) { $0.state.archive.summary.manifest != number }
        }
    }

    /// Asks the primaries to upload their pending writes to the archive now, without waiting for
    /// `archive_interval_ms`. It does not wait for the uploads.
    private func askPrimariesToCatchUp() async {
        let view = view
        guard view.state.settings.longArchiveInterval != nil else { return }
        _ = await survey(.archive(.catchUp), of: view.state.shards.map(\.primary), in: view)
    }

    /// Works out what a restore to `moment` must read: the backup to load, and the position in each
    /// shard's archived writes at which the replay stops.
    ///
    /// - Parameters:
    ///   - cluster: The cluster that wrote the archive; nil for this cluster.
    ///   - slots: The slots whose keys are needed.
    ///   - needsState: Whether the users, functions and settings of the moment are needed too.
    /// - Throws: ``ClusterError/invalidArgument(pointer:message:)`` if the archive does not have
    ///   the cluster or the moment.
    package func reading(
        of moment: RestoreMoment, in cluster: ClusterID?, slots: SlotSet = .all,
        needsState: Bool = false
    ) async throws(ClusterError) -> ArchiveReading {
        guard var catalog = try await checkedCatalog(of: cluster, isFresh: true) else {
            throw .invalidArgument(
                pointer: "/cluster_id",
                message: "no cluster with this ID was found in the archive location"
            )
        }
        let isForeign = catalog.cluster != view.state.id
        if isForeign, !needsState { catalog.ignoreDamagedStates() }
        switch moment {
        case .backup(let id):
            guard let backup = catalog.backup(id) else {
                throw .invalidArgument(
                    pointer: "/backup_id",
                    message: "backup not found in the archive")
            }
            return ArchiveReading(id, of: catalog.cluster, at: backup.startedAt)
        case .point(let name):
            guard let point = catalog.points.first(where: { $0.id == name }),
                let reading = catalog.reading(of: point)
            else { throw .invalidArgument(pointer: "/point", message: "restore point not found") }
            return reading
        case .latest: return try await reading(at: catalog.endOfWindow(), in: catalog)
        case .latestPerShard: return try await latestPerShard(in: catalog, needsState: needsState)
        case .newest:
            guard let backup = catalog.backups.last(where: { !$0.isDamaged && !$0.isPartial }),
                backup.startedAt > catalog.window.last?.end ?? .min
            else { return try await latestPerShard(in: catalog, needsState: needsState) }
            return ArchiveReading(backup.id, of: catalog.cluster, at: backup.startedAt)
        case .time(let time):
            if isForeign, slots == .all, !catalog.damage.isEmpty, !catalog.isRestorable(time) {
                throw Self.outsideWindow
            }
            catalog = try await self.catalog(catalog, reaching: time)
            guard !catalog.flushes(following: time).isEmpty else {
                return try await reading(at: time, in: catalog)
            }
            let end = min(time + Catalog.flushSpread, wallMilliseconds())
            catalog = try await self.catalog(catalog, reaching: end)
            return try await reading(
                at: time, in: catalog, except: catalog.flushes(following: time))
        }
    }

    private func latestPerShard(
        in catalog: Catalog, needsState: Bool
    ) async throws(ClusterError) -> ArchiveReading {
        let common = try await reading(at: catalog.endOfWindow(), in: catalog)
        let latest = try await withArchive { archive throws(ArchiveError) in
            try await archive.location.latestPerShard(after: common, in: catalog)
        }
        return needsState && catalog.state(at: latest.time)?.damage != nil ? common : latest
    }

    /// If `time` is too recent for this cluster's archive, waits for a manifest whose restorable
    /// window includes it. Otherwise returns `known`.
    private func catalog(
        _ known: Catalog, reaching time: Int64
    ) async throws(ClusterError) -> Catalog {
        guard let end = known.window.last?.end, end < time, time <= wallMilliseconds(),
            known.cluster == view.state.id, view.state.archivesStreams
        else { return known }
        return try await catalog { $0.window.last?.end ?? 0 >= time } ?? known
    }

    private func reading(
        at time: Int64, in catalog: Catalog, except later: [ShardID: Int64] = [:]
    ) async throws(ClusterError) -> ArchiveReading {
        let found = try await withArchive { archive throws(ArchiveError) in
            try await archive.location.reading(at: time, in: catalog, except: later)
        }
        guard let found else { throw Self.outsideWindow }
        return found
    }

    /// Creates the reader that loads a backup and replays the archived writes after it.
    ///
    /// - Parameter request: Nil to get the keys as the backup has them.
    func reader(
        of reading: ArchiveReading, for request: RestoreRequest? = nil, in archive: NodeArchive,
        isWriting: Bool = false
    ) async throws(ArchiveError) -> ArchiveReader {
        guard let catalog = try await lastCatalog(of: reading.cluster, in: archive) else {
            throw .unavailable(
                """
                the node cannot find the archive of cluster \(reading.cluster); all nodes need \
                the same directory or bucket
                """)
        }
        // A restore that has begun to write has already read all its objects once. If access to one
        // is refused now, it keeps retrying instead of failing halfway.
        let location =
            isWriting ? archive.location : archive.location.detectingRefusals(in: catalog.names)
        let reader = try await ArchiveReader(
            reading, in: catalog.applyingRemovals(of: view.state), at: location,
            archive.settings.reader,
            seed: control.randomNumber(), into: request == nil ? nil : view.state.settings.keyspace,
            database: request?.database)
        reader.selection = request?.keys
        return reader
    }

    /// The users, functions and settings that belong to the keys of a restore.
    func savedState(
        of reading: ArchiveReading
    ) async throws(ClusterError) -> (state: ClusterState, wasClosed: Bool) {
        try await withSavedState(of: reading) { saved throws(ArchiveError) in
            (try saved.decoded(), saved.wasClosed)
        }
    }

    func withSavedState<Value>(
        of reading: ArchiveReading, _ body: (SavedState) throws(ArchiveError) -> Value
    ) async throws(ClusterError) -> Value {
        let catalog = try await catalog(of: reading.cluster) ?? Catalog(of: reading.cluster)
        return try await withArchive { archive throws(ArchiveError) in
            try body(await archive.location.state(of: reading, in: catalog))
        }
    }

    /// Restores the settings, functions and users that the request asks for. It runs on the leader.
    func takeOver(for request: RestoreRequest, of job: Job) async throws(ClusterError) {
        guard request.takesUsers || request.takesFunctions || request.takesSettings else { return }
        let (saved, wasClosed) = try await savedState(of: request.reading)
        let service = acting(
            for: Caller(
                principal: Principal(name: "restore", role: .admin),
                address: view.selfAddress.resp, action: "restore", reason: "operation \(job.id)"))
        if request.takesSettings {
            try await service.commit(.configure(SettingsChange(restoring: saved.settings)))
        }
        if request.takesFunctions { try await service.restoreFunctions(of: saved).commit() }
        if request.takesUsers {
            let trusted = try await trustedAccess(for: request, saved: saved)
            try await service.restoreUsers(
                of: saved, wasClosed: wasClosed, trusting: trusted, keeping: request.keptToken
            )
            .commit()
        }
    }
}

extension Catalog {
    /// The latest restorable time in Unix milliseconds; 0 if there has never been a window. Throws
    /// if damage hides the whole window.
    fileprivate func endOfWindow() throws(ClusterError) -> Int64 {
        guard window.isEmpty, !recordedWindow.isEmpty else { return window.last?.end ?? 0 }
        throw .invalidArgument(
            pointer: "/at",
            message: "no point in time can be restored, because \(causeOfHiddenTimes)")
    }
}

extension SettingsChange {
    /// Creates the settings change with which a restore brings back the saved settings that concern
    /// the data. Parameters that the saved settings do not name stay as they are.
    init(restoring settings: ClusterSettings) {
        self.init(parameters: settings.parameters.mapValues { $0 })
        for setting in ClusterSetting.all where setting.isRestored {
            self[setting] = settings[setting]
        }
    }
}
