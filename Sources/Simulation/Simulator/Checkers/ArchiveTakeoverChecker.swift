import ClusterEngine
import EmberCluster
import KeyArchive
import RaftConsensus
import ShardReplication

/// The archive after the recovery of a lost quorum (see "A quorum recovery takes the archive over"
/// in KeyArchive/DESIGN.md). The quotations are from "After a quorum recovery" in
/// `reference/backups.md`.
///
/// - The survivors write a manifest within 10 s of a recovery that no fault disturbs.
/// - From then on, the abandoned side writes no manifest.
/// - The latest time is cut in the streams of the survivors' primaries.
/// - ``World/finishTakeover()`` checks that the window goes on.
/// - ``WindowChecker`` checks that the survivors never find the archive diverged, and that it keeps
///   the times of the other side.
final class ArchiveTakeoverChecker: Checker {
    /// In nanoseconds. The survivors may lose the race for a manifest's number several times.
    private static let takeoverLimit: Int64 = 10_000_000_000

    /// The number of the survivors' first manifest; nil until they have written one.
    private(set) var firstManifest: UInt64?
    /// The last recovery, with its true time and the revision at which its log begins.
    private var recovery: (force: Force, time: Int64, revision: Revision)?
    /// The numbers of all manifests that the location has ever had.
    private var manifests: Set<UInt64> = []

    func forced(_ force: Force, by node: SimNode, in world: World) {
        guard world.storage.archive != nil, let process = node.process else { return }
        recovery = (force, world.time, process.engine.state.revision)
        firstManifest = nil
    }

    /// "The survivors take the archive over as soon as they have a leader".
    func stepped(_ node: SimNode, in world: World) {
        guard let recovery, firstManifest == nil,
            world.time > max(recovery.time, world.recovery.disturbedUntil) + Self.takeoverLimit
        else { return }
        world.fail(
            .archiveNotTakenOver,
            "the survivors have written no manifest since their recovery at "
                + "\(seconds(recovery.time)) s")
    }

    /// The location has got a new object, which may be a manifest.
    ///
    /// - Parameter timeline: That of the node when it sent the request.
    func created(_ name: String, by node: Int, on timeline: Timeline, in world: World) {
        guard world.recovery.isOn, let cluster = world.cluster,
            case let folder = ArchiveNames(of: cluster).manifests, name.hasPrefix(folder),
            let number = UInt64(name.dropFirst(folder.count), radix: 16),
            // A late request may write a deleted manifest again. Nothing reads that one.
            manifests.insert(number).inserted
        else { return }
        if let recovery, timeline.includes(recovery.force.timeline) {
            guard firstManifest == nil else { return }
            firstManifest = number
            world.counters.takeovers += 1
        } else if let firstManifest {
            // "The other side stops archiving".
            world.fail(
                .abandonedSideArchives,
                "n\(node) writes manifest \(number) for the abandoned side, although the "
                    + "survivors have written manifest \(firstManifest)")
        } else if world.recovery.lost.contains(node) {
            world.counters.abandonedManifests += 1
        }
    }

    /// Once the new backup is complete, "`latest` has the survivors' data". So the store of each
    /// primary has passed through its shard's cut, which no later write of the abandoned side
    /// precedes. ``ArchiveAudit`` compares the restored keys with that store.
    ///
    /// - Parameter state: That of the survivors.
    func check(latest reading: ArchiveReading, in state: ClusterState, _ world: World) {
        for shard in state.shards {
            let primary = world.nodes.first { $0.identity?.node == shard.primary }
            let position = primary?.process?.replicator.store.position
            let path = position.flatMap { world.storage.archive?.recorder.path(to: $0) } ?? []
            let cut = reading.cuts.first { $0.shard == shard.id }
            let end = path.first { $0.history == cut?.history }?.offset
            if let cut, let end, cut.offset <= end { continue }
            world.fail(
                .abandonedWritesRestored,
                "the latest time is cut at \(cut?.text ?? "no mark"), and the survivors' primary "
                    + "of \(shard.id.short) has \(path)")
        }
    }

    /// The revisions whose primaries do not count for the times over this backup, because they
    /// belong to the other log. "The times that the other side had archived stay restorable, and
    /// have that side's writes."
    func foreignRevisions(over backup: ListedBackup?) -> Range<Revision> {
        guard let recovery, let backup else { return 0..<0 }
        guard let firstManifest, backup.manifest >= firstManifest else {
            return recovery.revision..<Revision.max
        }
        return recovery.force.lastKept.next.rawValue..<recovery.revision
    }
}
