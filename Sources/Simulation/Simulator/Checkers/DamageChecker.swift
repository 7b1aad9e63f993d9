import ClusterEngine
import EmberCluster
import KeyArchive

/// Compares what the archive says about itself with the faults of the run (see
/// "The archive checks itself" in KeyArchive/DESIGN.md). The quotations are from "Damaged objects"
/// in `reference/backups.md`.
///
/// - No manifest calls anything damaged that never was. After the faults, the scrubber finds all
///   damage, which leads to a finding and a new backup. Objects that are back count again.
/// - No catalog breaks its invariants, before or after retention.
///
/// Confined to the thread that runs the world.
final class DamageChecker: Checker, @unchecked Sendable {
    /// The result of the last ``openWork(toReach:in:)``.
    private var found: String?

    /// The location has got this manifest.
    func stored(_ catalog: Catalog, in world: World) {
        guard let run = world.storage.archive else { return }
        if let violation = catalog.violation {
            world.fail(.catalogInconsistent, "in manifest \(catalog.number), \(violation)")
        }
        if let error = catalog.maintenanceError, error.hasPrefix(Catalog.inconsistency) {
            world.fail(.catalogInconsistent, "manifest \(catalog.number) says that \(error)")
        }
        for damage in catalog.damage where !run.hasDamaged(damage.object) {
            world.fail(
                .scrubberMisjudges, "manifest \(catalog.number) wrongly says that \(damage.message)"
            )
        }
        for backup in catalog.backups where backup.isDamaged {
            let folder = catalog.folder(of: backup).path
            if run.damagedObjects.contains(where: { $0.name.hasPrefix(folder) }) { continue }
            world.fail(
                .scrubberMisjudges, "manifest \(catalog.number) wrongly calls \(backup.id) damaged")
        }
    }

    /// A clause about what the cluster still has to notice or to do; nil if there is nothing. Call
    /// it between two events.
    ///
    /// - Parameter end: A time after the faults, in Unix milliseconds.
    func openWork(toReach end: Int64, in world: World) -> String? {
        found = "there is no manifest"
        guard let run = world.storage.archive, let state = world.reference?.state,
            let location = world.copyOfLocation()
        else { return found }
        let damaged = Set(run.bucket.originals.keys)
        world.spawn { [self] in
            do throws(ArchiveError) {
                guard let catalog = try await location.catalog(of: state.id) else { return }
                found =
                    try await catalog.wrongVerdict(at: location, damaged: damaged)
                    ?? catalog.missingReaction(toReach: end, state.archive.summary)
            } catch {
                found = "\(error)"
            }
        }
        world.executor.drain()
        return found
    }
}

extension Catalog {
    /// - Parameter damaged: The names of the objects that are missing or changed now.
    fileprivate func wrongVerdict(
        at location: ArchiveLocation, damaged: Set<String>
    ) async throws(ArchiveError) -> String? {
        func describe(_ name: String, _ verdict: ArchiveDamage?) -> String {
            "the verdict on \(name) is still \(verdict?.message ?? "that it is intact")"
        }
        for state in states where damaged.contains(names.state(state)) != (state.damage != nil) {
            return describe(names.state(state), state.damage)
        }
        for backup in backups {
            let path = folder(of: backup).path
            let isDamaged = damaged.contains { $0.hasPrefix(path) }
            if isDamaged != (backup.damage != nil) { return describe(path, backup.damage) }
        }
        for listed in streams.flatMap(\.runs) {
            let layout = try await location.layout(of: listed.segments, in: listed.run, names)
            let first = listed.segments.first { number in
                layout.object(with: number).map { damaged.contains($0.name) } ?? true
            }
            if first == listed.damage?.segment { continue }
            // The damage of a merged object may be in any of its segments.
            if let first, let segment = listed.damage?.segment,
                layout.object(with: first)?.segments.contains(segment) == true
            {
                continue
            }
            let name = names.segment(first ?? listed.firstSegment, of: listed.run)
            return describe(name, listed.damage?.cause)
        }
        return nil
    }

    /// - Parameter recorded: The log's summary, from which the findings are made.
    fileprivate func missingReaction(toReach end: Int64, _ recorded: ArchiveSummary) -> String? {
        if let error = recorded.maintenanceError { return "the log still says that \(error)" }
        if (window.last?.end ?? .min) < end { return "the window \(window) does not reach \(end)" }
        guard let foundAfter = damage.map(\.manifest).max() else {
            // "If you put the object or its encryption key back, the affected times return with the
            // next check". But if an operation has failed on a backup, "that backup stays marked as
            // `damaged` until a verification succeeds".
            if window != recordedWindow, !backups.contains(where: \.isDamaged) {
                return "the window \(window) lacks times of \(recordedWindow)"
            }
            return recorded.damage.map { "the log still says that \($0)" }
        }
        // The cluster "reports `archive_damaged`, and takes a new backup".
        let later = backups.filter { !$0.isDamaged && $0.manifest >= foundAfter }
        if later.isEmpty { return "no backup has followed the damage" }
        // Even so, "the finding remains until the next manual or scheduled backup".
        let isAnswered = later.contains { $0.origin != .archive }
        if isAnswered { return recorded.damage.map { "the log still says that \($0)" } }
        return recorded.damage == nil ? "the damage has no finding" : nil
    }
}
