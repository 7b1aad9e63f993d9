// The archive of another cluster (see "The archive checks itself" in KeyArchive/DESIGN.md). A
// cluster that is lost has no scrubber any more, so its manifest may list objects that are gone.
// The node that plans a restore checks them itself.

import ArchiveReplay
import ClusterEngine
package import EmberCluster
package import KeyArchive
import Synchronization

/// The results of this node's integrity checks of archives that other clusters have written.
struct ForeignChecks {
    /// The most entries in ``suspects``. The oldest are dropped first.
    private static let suspectLimit = 64

    var reports: [ClusterID: (report: ScrubReport, at: Instant)] = [:]
    /// The objects that a dry run has failed to read. The next check reads them, because a listing
    /// would not reveal corrupted bytes.
    private(set) var suspects: [String] = []

    mutating func suspect(_ name: String) {
        suspects = (suspects.filter { $0 != name } + [name]).suffix(Self.suspectLimit)
    }
}

/// The last manifest that this node has found in the archive of another cluster. A restore looks
/// for it several times, and below feature level 8 each search would otherwise need a listing.
struct ForeignManifest {
    /// The time is limited because a reset of that archive can skip numbers, which only a listing
    /// shows.
    static let lifetime = Duration.seconds(60)

    let cluster: ClusterID
    let number: UInt64
    let expiry: Instant
}

extension ClusterService {
    /// Reads the last manifest that the location has of a cluster; nil if it has none.
    func lastCatalog(
        of cluster: ClusterID, in archive: NodeArchive
    ) async throws(ArchiveError) -> Catalog? {
        var recent: UInt64?
        let known = archive.state.withLock { $0.foreignManifest }
        if let known, known.cluster == cluster, now() < known.expiry { recent = known.number }
        let catalog = try await archive.location.catalog(of: cluster, near: recent)
        if let number = catalog?.number, number != recent, cluster != view.state.id {
            let found = ForeignManifest(
                cluster: cluster, number: number, expiry: deadline(ForeignManifest.lifetime))
            archive.state.withLock { $0.foreignManifest = found }
        }
        return catalog
    }

    /// Returns a cluster's last manifest, like ``catalog(of:)``. For another cluster, it first
    /// checks which of the listed objects are missing or damaged.
    ///
    /// - Parameter isFresh: If false, a check within the scrubber's interval is enough.
    package func checkedCatalog(
        of cluster: ClusterID?, isFresh: Bool
    ) async throws(ClusterError) -> Catalog? {
        guard var catalog = try await catalog(of: cluster) else { return nil }
        guard let archive, catalog.cluster != view.state.id else { return catalog }
        let known = archive.state.withLock { $0.foreignChecks }
        if !isFresh, let last = known.reports[catalog.cluster],
            last.at.duration(to: now()) < archive.settings.scrubInterval
        {
            return catalog
        }
        let suspects = known.suspects + view.state.endedArchiveJobs.compactMap(\.job.damagedObject)
        let outcome = await withTaskExecutorPreference(archive.executor) {
            [catalog] () -> Result<ScrubReport, ArchiveError> in
            let scrubber = Scrubber(at: archive.location, catalog.names)
            do throws(ArchiveError) {
                try await scrubber.check(catalog, suspecting: suspects)
                return .success(scrubber.report)
            } catch {
                return .failure(error)
            }
        }
        let report = try outcome.mapError(\.clusterError).get()
        archive.state.withLock { [id = catalog.cluster, time = now()] in
            $0.foreignChecks.reports[id] = (report, time)
        }
        catalog.apply(report)
        return catalog
    }

    /// Queues an object to be read in the next integrity check, if it belongs to another cluster.
    func suspect(foreignObject name: String) {
        guard !name.hasPrefix(ArchiveNames(of: view.state.id).folder) else { return }
        archive?.state.withLock { $0.foreignChecks.suspect(name) }
    }

    /// The blocker of a restore that asks for the newest data of another cluster, and would get
    /// older data because of damage. It names the latest time that works.
    func riskOfDamage(
        to restore: RestoreRequest, askedAs request: KeyRestoreRequest
    ) async throws(ClusterError) -> Risk? {
        let cluster = restore.reading.cluster
        guard [.newest, .latest, .latestPerShard].contains(request.moment),
            cluster != view.state.id, var catalog = try await catalog(of: cluster)
        else { return nil }
        if restore.parts.isEmpty { catalog.ignoreDamagedStates() }
        return catalog.lossByDamage(in: restore)?
            .risk(of: "cluster:\(cluster)", timeText: request.timeText)
    }
}

/// Archived writes that a restore does not get, because an object is damaged.
struct LossByDamage {
    /// The shard that loses the writes; nil if all shards are restored to the same time.
    var shard: ShardID?
    /// The time that the restore gets, and the time that it would get without the damage.
    let time: Int64
    let recordedTime: Int64
    /// The text that names the damaged object, for use in a message.
    let cause: String

    func risk(of subject: String, timeText: (Int64) -> String) -> Risk {
        let whose = shard.map { " for shard \($0.short)" } ?? ""
        let message = """
            \(cause); the latest time that can be restored\(whose) is \(timeText(time)), although \
            writes were archived until \(timeText(recordedTime))
            """
        return Risk(code: .losesKeys, subject: subject, message: message)
    }
}

extension Catalog {
    /// Ignores damage to the saved users, functions and settings, for a restore that reads only
    /// keys.
    mutating func ignoreDamagedStates() {
        for index in states.indices { states[index].damage = nil }
    }

    /// The writes that the restore misses because of damage; nil if none. If several shards lose
    /// writes, it describes the shard with the oldest restore time.
    fileprivate func lossByDamage(in restore: RestoreRequest) -> LossByDamage? {
        let moments = (restore.isPerShard ? moments(of: restore.reading) : [])
            .filter { !$0.slots.intersection(restore.slots).isEmpty }
        for moment in moments {
            if let loss = lossInStream(of: moment.shard, after: moment.time) { return loss }
        }
        let time = moments.first?.time ?? restore.reading.time
        let ends =
            recordedWindow.map(\.end)
            + backups.filter { $0.isDamaged && !$0.isPartial }.map(\.startedAt)
        guard let end = ends.max(), end > time else { return nil }
        return LossByDamage(time: time, recordedTime: end, cause: causeOfLoss(from: time, to: end))
    }

    /// The writes that the recovery of a lost shard misses because of damage. Nil if there are
    /// none, or if the recovery has a fixed time, which damage cannot move.
    func lossByDamage(
        of lost: ShardRecoveryRequest.Part, in readings: [SlotReading]
    ) -> LossByDamage? {
        let times = readings.map(\.reading.time)
        guard lost.time == nil, let oldest = times.min(), let newest = times.max() else {
            return nil
        }
        if let loss = lossInStream(of: lost.shard, after: newest) { return loss }
        let spans = recordedWindow.filter { $0.start <= lost.requestedAt }
        let hidden =
            spans.map { min($0.end, lost.requestedAt) }.filter { !isRestorable($0) }
            + backups.filter { $0.isDamaged && !$0.isPartial }.map(\.startedAt)
        guard let end = hidden.max(), end > oldest else { return nil }
        return LossByDamage(
            shard: lost.shard, time: oldest, recordedTime: end,
            cause: causeOfLoss(from: oldest, to: end))
    }

    private func lossInStream(of shard: ShardID, after time: Int64) -> LossByDamage? {
        let later = streams[shard]?.runs.filter { $0.run.last.time > time } ?? []
        guard let damage = later.compactMap(\.damage).first, let last = later.last else {
            return nil
        }
        return LossByDamage(
            shard: shard, time: time, recordedTime: last.run.last.time, cause: damage.cause.message)
    }

    private func causeOfLoss(from time: Int64, to end: Int64) -> String {
        let runs = streams.flatMap(\.runs).filter { $0.run.last.time > time }
        if let damage = runs.compactMap(\.damage).first { return damage.cause.message }
        if let damage = state(at: end)?.damage {
            return """
                \(damage.message), which affects only a restore that includes the users, functions \
                or settings
                """
        }
        return backups.compactMap(\.damage).last?.message ?? causeOfHiddenTimes
    }
}
