// A manifest is the whole catalog of one cluster's archive, so a restore reads only the last one.
// It stays small: segments are listed as runs, and backups list their own parts.

package import EmberCluster

/// A backup in a manifest.
package struct ListedBackup: Identifiable, Hashable, Sendable {
    /// What is needed to use the backup as the base of a point-in-time recovery, which replays
    /// archived writes on top of it.
    package struct Base: Hashable, Sendable {
        /// The manifest number after which the replay starts. The segments listed by later
        /// manifests have all writes since the backup, and full copies of all slots that were
        /// migrating then.
        var anchor: UInt64
        /// The ``Catalog/epoch`` (period between two gaps) whose times can be restored from this
        /// backup.
        var epoch: UInt64
        /// The replication position of each primary when it had finished reading its keys for the
        /// backup.
        var ends: [HistoryPosition]
        /// The earliest time that can be restored from this base. Nil until the archive has the
        /// streams up to ``ends``.
        package var startTime: Int64?
    }

    package let id: JobID
    /// The manifest number in the name of the backup's folder.
    package var manifest: UInt64 = 0
    package var origin = BackupOrigin.request
    /// When the backup started, finished and was last verified, in Unix milliseconds.
    package var startedAt: Int64 = 0
    package var finishedAt: Int64 = 0
    package var verifiedAt: Int64?
    package var keyCount = 0
    package var byteCount = 0
    /// Whether it lacks slots that had no owner.
    package var isPartial = false
    /// Whether a job could not read it, and no verification has succeeded since.
    var hasFailedJob = false
    /// The object of this backup that the scrubber could not read, if any.
    package var damage: ArchiveDamage?
    /// What point-in-time recovery from this backup needs; nil if archived writes cannot be
    /// replayed on top of it.
    package var base: Base?

    init(_ id: JobID) { self.id = id }

    init(_ index: BackupIndex) {
        id = index.id
        startedAt = index.startedAt
        finishedAt = index.finishedAt
        keyCount = index.keyCount
        byteCount = index.byteCount
        isPartial = index.slots != .all
    }

    package var isDamaged: Bool { hasFailedJob || damage != nil }
    /// Whether it can bring back all slots.
    var isGood: Bool { !isDamaged && !isPartial }
}

/// A range of times to which every slot can be restored. Both ends are Unix milliseconds.
package struct RestorableSpan: Hashable, Sendable {
    package var start: Int64
    /// The last time of the span. It is less than ``start`` while a new span is still empty.
    package var end: Int64
    /// The ``Catalog/epoch`` (period between two gaps) of this range. Only backups of the same
    /// epoch can restore its times.
    var epoch: UInt64
}

/// The catalog's entry for an archived copy of the users, functions and settings. The copy applies
/// from ``time`` on.
package struct ListedState: Hashable, Sendable {
    package let id: UInt64
    let manifest: UInt64
    /// The last log entry that changed the users, functions or settings.
    package let revision: Revision
    package internal(set) var time: Int64
    /// The damage, if the scrubber could not read the object.
    package var damage: ArchiveDamage?

    package init(_ id: UInt64, after manifest: UInt64, revision: Revision, at time: Int64) {
        self.id = id
        self.manifest = manifest
        self.revision = revision
        self.time = time
    }
}

/// The catalog's entry for a tenure, which records that a shard owns some slots from a given log
/// entry on.
struct ListedTenure: Hashable, Sendable {
    var tenure: Tenure
    /// The number of the first manifest that listed the tenure.
    let manifest: UInt64
    let epoch: UInt64
    /// Whether it began during the recovery of a lost shard, so that the slots may lack keys. A
    /// recovery that succeeds begins another tenure.
    let awaitsKeys: Bool
}

/// A backup that was still running when the catalog was last written.
struct RunningBackup: Hashable, Sendable {
    let id: JobID
    /// The manifest number after which archived writes must be kept for this backup; see
    /// ``ListedBackup/Base/anchor``.
    let anchor: UInt64
}

/// The list of everything in one cluster's archive (see "The archive" in KeyArchive/DESIGN.md).
/// Each version of it is stored as a numbered object, a manifest. Objects that it does not list are
/// ignored.
///
/// Its invariants are in ``violation``.
package struct Catalog: Hashable, Sendable {
    package let cluster: ClusterID
    package internal(set) var keyspace = KeyspaceKind.slots
    /// The number of this catalog's manifest; 0 before the first one.
    package var number: UInt64 = 0
    /// The random id of the leader that wrote this manifest; see ``ArchiveState/writers``.
    package var writer: UInt64 = 0
    /// When it was written, in Unix milliseconds.
    package var time: Int64 = 0
    /// The time of the retention clock; 0 if it is not set yet. See ``passTime(_:to:)``.
    var retentionTime: Int64 = 0
    /// The log index up to which the catalog has applied the log's requests.
    package var appliedIndex: Revision = 0
    /// The number of the last manifest that recorded a gap in the archived writes. It identifies
    /// the period since that gap. No replay crosses a gap, so later times need a later backup.
    package internal(set) var epoch: UInt64 = 0
    /// The number of the last manifest that ended the archived streams of all shards. Runs of
    /// segments that began before it are no longer added to the catalog.
    var closingManifest: UInt64 = 0
    /// The number of the last manifest written while no migration was running. So the keys that any
    /// later migration copies are entirely in segments listed after it.
    var quietManifest: UInt64 = 0
    /// The last manifest whose segments retention has dropped.
    var prunedManifest: UInt64 = 0
    /// Why the leader keeps failing to check, merge or delete objects; nil if it does not.
    package var maintenanceError: String?
    package internal(set) var streams: OrderedTable<ShardStream> = OrderedTable()
    /// Which shard has owned which slots, in the order of the log.
    var tenures: [ListedTenure] = []
    /// The finished backups, in the order in which they have ended.
    package internal(set) var backups: [ListedBackup] = []
    var running: [RunningBackup] = []
    /// The named restore points, oldest first.
    package internal(set) var points: [RestorePoint] = []
    package var states: [ListedState] = []
    package internal(set) var spans: [RestorableSpan] = []
    /// Whether the last range of the restorable window still grows as writes are archived.
    package internal(set) var isSpanOpen = false

    /// The most restore points that are kept. Each manifest repeats all of them, with a stream
    /// position for each shard.
    package static let pointLimit = 256

    package init(of cluster: ClusterID) { self.cluster = cluster }

    package var names: ArchiveNames { ArchiveNames(of: cluster) }

    /// The ``window`` as it would be if no object were damaged.
    package var recordedWindow: [RestorableSpan] { spans.filter { $0.start <= $0.end } }

    /// The times just before each flush (such as `FLUSHALL`) in the restorable window, ascending. A
    /// restore to such a time undoes that flush.
    package var flushes: [(shard: ShardID, time: Int64)] {
        let all = streams.flatMap { stream in
            stream.runs.flatMap { listed in
                listed.run.flushes.filter { $0 > listed.startTime || listed.firstSegment == 0 }
                    .map { (shard: stream.id, time: $0) }
            }
        }
        return all.filter { span(at: $0.time) != nil }.sorted { $0.time < $1.time }
    }

    package func backup(_ id: JobID) -> ListedBackup? { backups.first { $0.id == id } }

    package func folder(of backup: ListedBackup) -> BackupFolder {
        names.backup(backup.id, after: backup.manifest)
    }

    /// The users, functions and settings at a time.
    package func state(at time: Int64) -> ListedState? {
        let listed = states.last { $0.time <= time } ?? states.first
        guard let listed, listed.damage != nil else { return listed }
        // Use an undamaged copy of the same revision if there is one. Each backup stores a new
        // copy.
        return states.last { $0.revision == listed.revision && $0.damage == nil } ?? listed
    }

    /// Whether the users, functions and settings must be archived again. Besides after a change,
    /// that is so after each backup, so that one lost object does not make all later times
    /// unrestorable.
    package func needsState(of revision: Revision) -> Bool {
        guard let last = states.last, last.damage == nil else { return true }
        return last.revision != revision || last.manifest <= backups.last?.manifest ?? 0
    }

    /// Returns the time to which the primaries' clocks were set back after this range of the
    /// window; nil unless all of them were set back far.
    func setback(after span: RestorableSpan) -> Int64? {
        let times = streams.filter { stream in
            stream.isLive && stream.slotsChangedIn > 0
                && stream.runs.contains { $0.epoch <= span.epoch }
        }.map { setback(of: $0, after: span) }
        return times.contains(nil) ? nil : times.compactMap(\.self).max()
    }

    private func setback(of stream: ShardStream, after span: RestorableSpan) -> Int64? {
        let next = spans.first { $0.epoch > span.epoch }?.epoch ?? .max
        return stream.runs.first {
            span.epoch < $0.epoch && $0.epoch <= next
                && TimeMark.isSetback(from: span.end, to: $0.startTime)
        }?.startTime
    }

    /// Whether this time occurred twice on some primary, because its clock was set back.
    package func isAmbiguous(_ time: Int64) -> Bool {
        guard let span = span(at: time) else { return false }
        return streams.contains { setback(of: $0, after: span) ?? .max <= time }
    }

    func span(at time: Int64) -> RestorableSpan? {
        spans.last { $0.start <= time && time <= $0.end }
    }

    /// Returns the latest backup from which this time can be reached by replaying writes; nil
    /// outside the recorded window. A damaged backup is taken only if there is no other.
    package func base(at time: Int64) -> ListedBackup? {
        span(at: time).flatMap { base(at: time, in: $0.epoch) }
    }

    func base(at time: Int64, in epoch: UInt64) -> ListedBackup? {
        let bases = backups.filter { $0.base?.epoch == epoch && $0.base?.startTime ?? .max <= time }
        return bases.last { !$0.isDamaged } ?? bases.last
    }

    /// Whether some time of the window can be restored only with this backup.
    package func needs(_ backup: JobID) -> Bool {
        if spans.contains(where: { base(at: $0.start, in: $0.epoch)?.id == backup }) { return true }
        // A later backup may be needed too, because after a damaged object the window resumes with
        // the next backup. So check whether the window shrinks without this one.
        var without = self
        without.backups.removeAll { $0.id == backup }
        return without.window != window
    }

    /// Whether the point can be restored.
    package func has(_ point: RestorePoint) -> Bool {
        guard hasRecorded(point), isRestorable(point.time), let base = base(at: point.time)?.base
        else { return false }
        return !point.cuts.contains {
            streams[$0.shard]?.meetsDamage(at: $0.mark.time, over: base) == true
        }
    }

    /// Whether the catalog lists the archived writes of every shard up to the restore point, and a
    /// backup to replay them on.
    package func hasRecorded(_ point: RestorePoint) -> Bool {
        guard let epoch = base(at: point.time)?.base?.epoch else { return false }
        // Each shard's position must also not lie after a gap that follows the backup, which would
        // give it a higher epoch. Times alone do not show that: if a clock was set back, writes
        // after a gap can have timestamps from before it.
        return point.cuts.allSatisfy { cut in
            guard let stream = streams[cut.shard], let index = stream.index(of: cut) else {
                return false
            }
            return stream.runs[index].epoch <= epoch
        }
    }

    /// The summary of this catalog that the cluster's log records.
    package var summary: ArchiveSummary {
        var summary = ArchiveSummary()
        summary.manifest = number
        summary.writer = writer
        summary.closingManifest = closingManifest
        summary.positions = OrderedTable(
            streams.compactMap(\.head).map {
                ArchiveSummary.Position(in: $0.history, offset: $0.end, run: $0.id)
            })
        summary.window = window.last.map { $0.start...$0.end }
        summary.lastBackupAt = backups.last(where: \.isGood)?.startedAt
        summary.damage = unansweredDamage?.message
        summary.maintenanceError = maintenanceError
        summary.backupCount = backups.count
        let sizes = backups.map(\.byteCount) + streams.flatMap(\.runs).map(\.byteCount)
        summary.byteCount = sizes.reduce(0) { min($0 + $1, ArchiveCounts.limit) }
        return summary
    }
}

extension ArchiveLocation {
    /// Reads one manifest.
    package func catalog(
        of cluster: ClusterID, number: UInt64
    ) async throws(ArchiveError) -> Catalog {
        let name = ArchiveNames(of: cluster).manifest(number)
        let catalog: Catalog = try await read(name)
        guard catalog.cluster == cluster, catalog.number == number else {
            throw .damaged(name, "belongs to a different cluster")
        }
        return catalog
    }

    /// Reads the cluster's last manifest; nil if it has none.
    ///
    /// - Parameter recent: See ``lastManifest(of:near:)``.
    package func catalog(
        of cluster: ClusterID, near recent: UInt64? = nil
    ) async throws(ArchiveError) -> Catalog? {
        guard let number = try await lastManifest(of: cluster, near: recent) else { return nil }
        do { return try await catalog(of: cluster, number: number) } catch {
            guard case .damaged(let name, let fault) = error else { throw error }
            throw .damaged(
                name, fault + "; if it is damaged, delete it to fall back to the previous catalog")
        }
    }

    /// Whether the location has the manifest of this catalog, and not another one of its number.
    package func has(_ catalog: Catalog) async throws(ArchiveError) -> Bool {
        do throws(ArchiveError) {
            let stored = try await self.catalog(of: catalog.cluster, number: catalog.number)
            return stored.writer == catalog.writer
        } catch {
            guard error.damagedObject != nil else { throw error }
            return false
        }
    }

    /// Adds the complete backups that the location has and the catalog lacks. Otherwise they would
    /// be deleted as garbage.
    package func relistBackups(in catalog: inout Catalog) async throws(ArchiveError) {
        let names = catalog.names
        let plan = SweepPlan(from: try await lastSweep(before: catalog), to: catalog)
        for area in plan.backupAreas {
            var found: [String] = []
            try await store.forEachPage(of: area.folder, after: area.cursor) {
                found += $0.map(\.name)
            }
            for name in found {
                guard case .backup(let manifest, let id)? = names.kind(of: name),
                    case let folder = names.backup(id, after: manifest), name == folder.index,
                    catalog.backup(id) == nil
                else { continue }
                do throws(ArchiveError) {
                    let index = try await self.index(in: folder, of: id, by: catalog.cluster)
                    catalog.relist(id, after: manifest, index)
                } catch {
                    guard error.damagedObject != nil else { throw error }
                    catalog.relist(id, after: manifest, nil)
                }
            }
        }
    }

    /// The clusters that have written to the location, ascending.
    package func clusters() async throws(ArchiveError) -> [ClusterID] {
        try await store.folders().compactMap { ClusterID(hex: $0) }
    }

    /// Reads the list of a backup's parts.
    package func index(
        of backup: ListedBackup, in catalog: Catalog
    ) async throws(ArchiveError) -> BackupIndex {
        try await index(in: catalog.folder(of: backup), of: backup.id, by: catalog.cluster)
    }

    /// Reads an index, and checks that it belongs in its folder. Encryption does not ensure that,
    /// because a backup may be copied to any directory. Without the check, somebody without the key
    /// could pass off another cluster's backup, with its admins, as one of this cluster.
    private func index(
        in folder: BackupFolder, of backup: JobID, by cluster: ClusterID
    ) async throws(ArchiveError) -> BackupIndex {
        let index = try await self.index(in: folder)
        guard index.cluster == cluster else {
            throw .damaged(folder.index, "belongs to a different cluster")
        }
        guard index.id == backup else {
            throw .damaged(folder.index, "belongs to a different backup")
        }
        return index
    }

    /// Reads the users, functions and settings as they were at the time that is being restored.
    package func state(
        of reading: ArchiveReading, in catalog: Catalog
    ) async throws(ArchiveError) -> SavedState {
        guard !reading.cuts.isEmpty, let state = catalog.state(at: reading.time) else {
            return try await index(of: try catalog.backup(of: reading), in: catalog).state
        }
        do { return try await read(catalog.names.state(state)) } catch {
            guard error.damagedObject != nil else { throw error }
            // The object is damaged, so try the other copies of the same revision. The catalog
            // cannot point to a good one if its cluster was lost before it noticed the damage.
            for copy in catalog.states where copy.revision == state.revision && copy != state {
                if let saved: SavedState = try? await read(catalog.names.state(copy)) {
                    return saved
                }
            }
            throw error
        }
    }

    /// Writes a manifest.
    ///
    /// - Throws: ``ArchiveError/exists(_:)`` if another writer was first.
    package func write(_ catalog: Catalog) async throws(ArchiveError) {
        try await create(catalog.names.manifest(catalog.number), with: catalog)
    }

    /// Writes the object of a state that the next manifest will list.
    package func write(
        _ state: SavedState, as listed: ListedState, for catalog: Catalog
    ) async throws(ArchiveError) {
        try await create(catalog.names.state(listed), with: state)
    }

    /// Writes the last object of a backup.
    ///
    /// - Returns: The index that the folder has now. An earlier attempt may have written it.
    @discardableResult
    package func write(
        _ index: BackupIndex, to folder: BackupFolder
    ) async throws(ArchiveError) -> BackupIndex {
        do { try await create(folder.index, with: index) } catch {
            guard case .exists = error else { throw error }
            return try await self.index(in: folder, of: index.id, by: index.cluster)
        }
        return index
    }

    /// Reads the list of a backup's parts, without a manifest.
    package func index(in folder: BackupFolder) async throws(ArchiveError) -> BackupIndex {
        try await read(folder.index)
    }

    /// Writes a small object. A node that can read it has the same location and a matching key.
    package func writeProbe(_ name: String) async throws(ArchiveError) {
        try await create(name, with: ArchiveCounts())
    }

    /// Reads what ``writeProbe(_:)`` has written.
    package func readProbe(_ name: String) async throws(ArchiveError) {
        let _: ArchiveCounts = try await read(name)
    }
}
