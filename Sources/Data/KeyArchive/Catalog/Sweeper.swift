// Deletes garbage (see "No request gets slower with age" in KeyArchive/DESIGN.md).

package import EmberCluster

/// Deletes the objects that no manifest lists any more. One task owns it, for as long as one leader
/// writes the manifests.
///
/// Manifests are deleted by their numbers. Other garbage is found by listing the cluster's whole
/// folder, unless the location keeps delete markers. There it lists only what can have become
/// garbage since the last sweep.
package final class Sweeper {
    /// Which garbage a sweep looks for.
    package enum Scope: Sendable {
        case manifests, everything
    }

    private let location: ArchiveLocation
    private let names: ArchiveNames
    /// Asked before each deletion. The sweep ends early if it returns false.
    private let mayDelete: () -> Bool
    /// The first block of manifests that may still exist; nil until it has been looked for.
    private var firstBlock: UInt64?
    private var keepsMarkers = false
    /// The catalog by which the last sweep of everything has run to its end.
    private var swept: Catalog?
    /// The shards that catalogs have had since then. A removed shard leaves the catalog with its
    /// last segments, so one that existed only between two such sweeps is in neither catalog.
    private var shards: [ShardID] = []
    /// The number of the last record of a sweep that is known to be in the location.
    private var recorded: UInt64 = 0

    package init(
        at location: ArchiveLocation, _ names: ArchiveNames, while mayDelete: @escaping () -> Bool
    ) {
        self.location = location
        self.names = names
        self.mayDelete = mayDelete
    }

    /// Deletes what is garbage according to the catalog.
    ///
    /// - Parameters:
    ///   - level: The cluster's feature level.
    ///   - isWritable: False while the location may be too full for the record of this sweep.
    package func sweep(
        _ scope: Scope, by catalog: Catalog, at level: FeatureLevel, isWritable: Bool = true
    ) async throws(ArchiveError) {
        let known = Set(shards)
        shards += catalog.streams.map(\.id).filter { !known.contains($0) }
        guard catalog.violation == nil, try await removeManifests(by: catalog, at: level),
            scope == .everything
        else { return }
        guard keepsMarkers else {
            if try await sweep(SweepPlan.Area(names.folder), by: catalog) { shards = [] }
            return
        }
        if swept == nil {
            swept = try await location.lastSweep(before: catalog)
            recorded = swept?.number ?? 0
        }
        var former = shards
        if swept == nil {
            let folders = try await location.store.folders(in: names.shards, after: nil)
            former += folders.compactMap { ShardID(hex: $0) }
        }
        guard try await sweep(SweepPlan(from: swept, to: catalog, with: former)) else { return }
        swept = catalog
        shards = []
        if level >= .eighth, isWritable { try await record(catalog, at: level) }
    }

    // MARK: Manifests

    /// Deletes whole blocks of manifests with their signposts, the oldest first.
    ///
    /// - Returns: False if it had to stop.
    private func removeManifests(
        by catalog: Catalog, at level: FeatureLevel
    ) async throws(ArchiveError) -> Bool {
        let oldestKept = catalog.number - min(catalog.number, Catalog.keptManifestCount)
        let end = oldestKept - oldestKept % Signpost.blockSize
        if firstBlock == nil { firstBlock = try await findFirstBlock(before: end) }
        let start = min(firstBlock ?? end, end)
        for block in stride(from: start, to: end, by: Int(Signpost.blockSize)) {
            let next = block + Signpost.blockSize
            var garbage = (max(block, 1)..<next).map(names.manifest)
            if level >= .eighth {
                garbage += Signpost.path(to: block).filter { $0.last < next }.map(names.name)
            }
            // One check that the location has the catalog is enough for some blocks.
            let isChecked = !(block - start).isMultiple(of: 32 * Signpost.blockSize)
            guard try await remove(garbage, by: catalog, isChecked: isChecked) else { return false }
            firstBlock = next
        }
        if !keepsMarkers, end > 0 {
            keepsMarkers =
                try await location.store.presence(of: names.manifest(end - 1)) == .deleted
        }
        return true
    }

    /// Finds where an earlier leader has stopped. That leader deleted block by block, so no
    /// manifest is left before a block that is wholly gone.
    private func findFirstBlock(before end: UInt64) async throws(ArchiveError) -> UInt64 {
        var first = end
        var number = end
        while number > 1, first - number < Signpost.blockSize {
            number -= 1
            if try await location.store.presence(of: names.manifest(number)) == .present {
                first = number - number % Signpost.blockSize
                number = first
            }
        }
        return first
    }

    // MARK: Other objects

    private func sweep(_ plan: SweepPlan) async throws(ArchiveError) -> Bool {
        var areas = plan.areas
        for stream in plan.streams {
            let folder = names.segments(of: stream.id)
            let known = Set(plan.runs(of: stream).map(names.folder))
            let runs = try await location.store.folders(in: folder, after: plan.cursor(in: stream))
            for run in runs.map({ "\(folder)\($0)/" }) where !known.contains(run) {
                let groups = try await location.store.folders(in: run, after: nil)
                areas += groups.map { SweepPlan.Area("\(run)\($0)/") }
            }
        }
        for area in areas {
            guard try await sweep(area, by: plan.catalog) else { return false }
        }
        return true
    }

    private func sweep(_ area: SweepPlan.Area, by catalog: Catalog) async throws(ArchiveError)
        -> Bool
    {
        var cursor = area.cursor
        while case let page = try await location.store.list(area.folder, after: cursor),
            !page.isEmpty
        {
            guard try await remove(page, by: catalog) else { return false }
            cursor = page.last
        }
        return true
    }

    /// Deletes those of the objects that are garbage. Returns false if the sweep must stop.
    private func remove(
        _ objects: [String], by catalog: Catalog, isChecked: Bool = false
    ) async throws(ArchiveError) -> Bool {
        let garbage = objects.filter(catalog.isGarbage)
        guard !garbage.isEmpty else { return mayDelete() }
        // Check that the archive still has this manifest. If somebody has replaced the archive with
        // an older copy, all of that copy would appear to be garbage.
        if !isChecked, try await !location.has(catalog) { return false }
        guard mayDelete() else { return false }
        try await location.store.remove(garbage)
        return true
    }

    /// Stores the catalog of a finished sweep for later leaders, and deletes the earlier records.
    private func record(_ catalog: Catalog, at level: FeatureLevel) async throws(ArchiveError) {
        let name = names.sweep(catalog.number)
        do { try await location.writing(at: level).create(name, with: catalog) } catch {
            guard case .exists = error else { throw error }
        }
        let cursor = names.sweep(recorded - min(recorded, SweepPlan.recentRecords))
        let earlier = try await location.store.list(names.sweeps, after: cursor).filter {
            $0 < name && names.sweepNumber(of: $0) != nil
        }
        guard mayDelete() else { return }
        if !earlier.isEmpty { try await location.store.remove(earlier) }
        recorded = catalog.number
    }
}
