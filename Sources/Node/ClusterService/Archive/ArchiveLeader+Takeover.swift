// Whose manifest the location has (see "A quorum recovery takes the archive over" in
// KeyArchive/DESIGN.md). The side that a recovery abandons may have written manifests that the
// survivors' log lacks, and may still be writing. The survivors continue its chain. That fences the
// other side, because the number of its next manifest is then taken.

import ClusterEngine
@_spi(Mutants) import EmberCluster
import KeyArchive

extension ArchiveLeader {
    /// Makes the last manifest of the abandoned side the basis of the next one.
    func takeOver(_ catalog: inout Catalog, in state: ClusterState) async throws(ArchiveError) {
        // The other side does not know all parts of a running backup, and deletes them as garbage.
        for job in state.archiveJobs where job.request.backup != nil {
            let message = "a quorum recovery has interrupted this backup; create a new backup"
            try await service.end(job, .failed(.unsupported(message)))
        }
        try await catchUp(&catalog, in: state)
        // Unlike after a reset, the catalog already has this log's requests up to its index.
        let appliedIndex = catalog.appliedIndex
        catalog.adopt(after: state.archive.summary.manifest, at: service.wallMilliseconds())
        catalog.appliedIndex = appliedIndex
        if Mutant.takeoverSkipsNumber.isPlanted { catalog.number += 1 }
    }

    /// Reads the manifests that the other side has written since the search for the last one. That
    /// search takes many requests, so with a distant bucket its result would always be outdated.
    private func catchUp(_ catalog: inout Catalog, in state: ClusterState)
        async throws(ArchiveError)
    {
        let location = try service.requireArchive().location
        for _ in 0..<Catalog.keptManifestCount {
            let number = catalog.number + 1
            guard try await location.store.presence(of: catalog.names.manifest(number)) == .present
            else { return }
            catalog = try await location.catalog(of: state.id, number: number)
            guard state.mayTakeOver(catalog) else {
                throw .interrupted("another leader has taken the archive over")
            }
        }
    }

    /// Whether the next round begins without the usual pause. If a takeover waited after losing the
    /// race for a number, it could stay in step with the other side, and lose each time.
    func isRetriedAtOnce(after error: ArchiveError) -> Bool {
        if case .interrupted = error { return true }
        guard case .exists = error else { return false }
        return service.view.state.archive.awaitsTakeover
    }
}

extension ClusterState {
    /// Whether the manifest is one of the side that this cluster's quorum recovery has abandoned.
    ///
    /// A recovery continues the log beyond all lost entries. So a manifest whose index has reached
    /// that of the recovery is one of the survivors, or of a later recovery, and is never taken.
    ///
    /// The log's own last manifest is taken over too, so that its streams are closed. The other
    /// side may have begun a run of segments without listing it. That run is garbage only once the
    /// shard has a later one.
    func mayTakeOver(_ catalog: Catalog) -> Bool {
        let known = archive.summary
        let isRecorded = catalog.number == known.manifest && catalog.writer == known.writer
        guard archive.awaitsTakeover, isRecorded || catalog.number > known.manifest else {
            return false
        }
        return archive.pending.contains { pending in
            guard case .restart = pending.request else { return false }
            return pending.index > catalog.appliedIndex
        }
    }

    /// Whether a leader of this cluster has written the manifest, but has not recorded it.
    func hasWrittenUnrecorded(_ catalog: Catalog) -> Bool {
        let known = archive.summary.manifest
        let isNext = archive.awaitsTakeover ? catalog.number > known : catalog.number == known + 1
        return isNext && archive.writers.contains(catalog.writer)
    }
}

extension ArchiveTrouble {
    /// Describes a location whose last manifest is not the one that the log has recorded.
    init(divergenceOf catalog: Catalog, from known: ArchiveSummary) {
        let cause =
            catalog.number < known.manifest
            ? "the archive location was changed or emptied"
            : """
            a copy of this cluster is writing to the same location, or other nodes have recovered \
            the quorum and taken the archive over
            """
        self.init(
            .diverged,
            "the latest manifest in the archive is not the one that this cluster last wrote "
                + "(number \(known.manifest)); \(cause)")
    }
}
