// The survivors of a lost quorum go on archiving (see "A quorum recovery takes the archive over" in
// KeyArchive/DESIGN.md). The quotations are from `reference/backups.md`.

import ClusterEngine
import EmberCluster

extension World {
    /// In nanoseconds. A primary may wait ten seconds for its lost replicas.
    private static let resumptionLimit: Int64 = 20_000_000_000

    /// The survivors archive again while the lost nodes are still away. No operator resets the
    /// archive. Call it when the survivors have a leader.
    func finishTakeover() {
        guard storage.archive != nil, !recovery.forces.isEmpty,
            let takeover = checker(ArchiveTakeoverChecker.self)
        else { return }
        enter("takeover")
        // The checker has the shorter limit.
        run(for: Self.resumptionLimit) { takeover.firstManifest != nil }
        awaitDivergence()
        // If all nodes of a shard are lost, "the restorable window ends at the last write that this
        // shard has archived". ``finishArchive()`` checks the window after their return.
        let lost = recovery.lost.compactMap { nodes[$0].identity?.node }
        guard let shards = survivingLeader?.engine.state.shards,
            !shards.contains(where: { lost.contains($0.primary) })
        else { return }
        awaitSurvivorsWindow()
        guard violation == nil else { return }
        checker(ArchiveChecker.self)?.auditLatest(in: self)
        executor.drain()
    }

    /// The other side "reports `archive_diverged` until it rejoins".
    private func awaitDivergence() {
        func unawareLeader() -> SimNode? {
            nodes.first { node in
                recovery.isLeftBehind(node) && node.process?.summary.isLeader == true
                    && node.process?.engine.state.archive.trouble?.kind != .diverged
            }
        }
        run(for: Self.resumptionLimit) { unawareLeader() == nil }
        guard let node = unawareLeader() else { return }
        fail(.abandonedSideArchives, "n\(node.index) does not report that the archive has diverged")
    }

    /// "A new backup begins. Once it is complete, `latest` has the survivors' data."
    private func awaitSurvivorsWindow() {
        // No clock of the abandoned side has shown this time before the takeover.
        let end = wallMilliseconds + largestWallError
        var archive: ArchiveState? { survivingLeader?.engine.state.archive }
        let isDone = run(for: Self.resumptionLimit) {
            archive?.summary.window?.upperBound ?? 0 > end
        }
        guard !isDone else { return }
        fail(
            .archiveNotTakenOver,
            "the survivors' window does not reach \(end): \(String(describing: archive))")
    }
}
