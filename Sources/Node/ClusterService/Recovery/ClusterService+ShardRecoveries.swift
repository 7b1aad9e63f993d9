// What the plan of a shard recovery shares with `ShardRecoveryRunner`, which takes its steps.

import ArchiveReplay
import ClusterEngine
import EmberCluster
import KeyArchive

extension ClusterService {
    /// Finds in the archive the points in time to which a lost shard's slots can be restored. Also
    /// returns the writes that would be lost because the archive is damaged.
    ///
    /// - Throws: ``ClusterError/notReady(_:)`` while the archive cannot be read.
    func readings(
        of lost: ShardRecoveryRequest.Part, in state: ClusterState
    ) async throws(ClusterError) -> ([SlotReading], LossByDamage?) {
        guard !lost.slots.isEmpty else { return ([], nil) }
        let found = try await withArchive {
            archive throws(ArchiveError) -> ([SlotReading], LossByDamage?)? in
            // Read the latest manifest from the archive itself, because a Raft log that was
            // recovered after the loss of a quorum may not know of it.
            guard var catalog = try await archive.location.catalog(of: state.id) else {
                guard state.archive.summary.manifest > 0 else { return nil }
                throw .unavailable("the archive location has no manifest of this cluster")
            }
            catalog.noteDamage(foundBy: state)
            catalog = catalog.applyingRemovals(of: state)
            let readings = try await archive.location.readings(of: lost, in: catalog, state)
            return readings.map { ($0, catalog.lossByDamage(of: lost, in: $0)) }
        }
        if let found { return found }
        guard lost.time == nil else {
            throw .invalidArgument(
                pointer: "/at",
                message: """
                    shard \(lost.shard.short) cannot be restored to this time; a dry run without a \
                    time shows the last time that can be restored
                    """)
        }
        throw .unsupported(
            "the archive has no backup of shard \(lost.shard.short); \(Self.otherSourcesAdvice)")
    }

    static let otherSourcesAdvice = """
        restore a backup directory instead (emberctl: --from-backup), or accept empty slots by \
        setting source to empty (emberctl: --empty)
        """
}

extension ShardRecoveryRequest: ServedJob {
    var cancellingRole: AccessRole { .admin }

    func blockers(of job: Job, in view: ClusterView) -> [JobBlocker] {
        let state = view.state
        let restores = state.restores(of: job.id).filter { $0.status == .running }
        return job.blockers + restores.flatMap { view.blockers(of: $0) }
    }
}
