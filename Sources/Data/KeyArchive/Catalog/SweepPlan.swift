// Where garbage can be in a location that keeps delete markers (see "No request gets slower with
// age" in KeyArchive/DESIGN.md).

import EmberCluster

/// The listings that find all garbage without passing the delete markers of earlier sweeps.
///
/// After a sweep, each object is either listed by that sweep's catalog, or new. The name of a new
/// object has the number of a recent manifest, and sorts after the old names of its folder.
struct SweepPlan {
    /// The objects below a folder whose names sort after the cursor.
    struct Area {
        let folder: String
        let cursor: String?

        init(_ folder: String, after cursor: String? = nil) {
            self.folder = folder
            self.cursor = cursor
        }
    }

    /// A writer that was paused may store an object long after it has chosen the name. It is found
    /// unless so many manifests, which take over an hour, were written in between.
    private static let lateWriteMargin: UInt64 = 4_096
    /// The number of manifests within which the record of a sweep is looked for first.
    static let recentRecords: UInt64 = 256

    /// The catalog of the last sweep; an empty one if none is known.
    let swept: Catalog
    let catalog: Catalog
    /// The catalog's streams, and an empty one for each other shard that may have segments.
    private(set) var streams: [ShardStream]

    /// - Parameter shards: Shards that neither catalog may have, but that may have left segments.
    init(from swept: Catalog?, to catalog: Catalog, with shards: [ShardID] = []) {
        self.swept = swept ?? Catalog(of: catalog.cluster)
        self.catalog = catalog
        streams = Array(catalog.streams)
        var seen = Set(streams.map(\.id))
        for shard in self.swept.streams.map(\.id) + shards where seen.insert(shard).inserted {
            streams.append(ShardStream(shard))
        }
    }

    private var names: ArchiveNames { catalog.names }
    /// Objects with a lower manifest number in their names were there during the last sweep.
    private var floor: UInt64 { swept.number - min(swept.number, Self.lateWriteMargin) }

    /// All areas but those of runs that neither catalog lists; see ``cursor(in:)``.
    var areas: [Area] {
        let states = swept.states.map(\.manifest).reduce(floor, min)
        var areas = backupAreas
        areas.append(Area(names.probes, after: names.probes + floor.hexadecimal))
        areas.append(Area(names.states, after: names.states + states.hexadecimal))
        for stream in streams {
            areas += runs(of: stream).flatMap { self.areas(of: $0, in: stream) }
        }
        return areas
    }

    /// The areas with all backups that may exist and that the catalog does not list.
    var backupAreas: [Area] {
        let start = swept.running.map(\.anchor).reduce(floor, min)
        let dropped = swept.backups.filter { $0.manifest < start && catalog.backup($0.id) == nil }
        return dropped.map { Area(swept.folder(of: $0).path) }
            + [Area(names.backups, after: names.backups + start.hexadecimal)]
    }

    /// The shard's runs that either catalog lists, each once.
    func runs(of stream: ShardStream) -> [StreamRun] {
        let parts = (swept.streams[stream.id]?.runs ?? []) + stream.runs
        var seen: Set<UInt64> = []
        return parts.map(\.run).filter { seen.insert($0.id).inserted }
    }

    /// The name after which the shard's folder may have runs that neither catalog lists.
    func cursor(in stream: ShardStream) -> String {
        var start = floor
        // The last sweep has spared the runs that a later manifest might still have listed.
        if let former = swept.streams[stream.id], former.isLive {
            let afterLast = former.runs.last.map { $0.run.manifest + 1 } ?? 0
            start = min(start, former.isOpen ? afterLast : max(afterLast, swept.closingManifest))
        }
        return names.segments(of: stream.id) + start.hexadecimal
    }

    /// The groups of segments that retention has dropped, and what follows a run that has ended.
    private func areas(of run: StreamRun, in stream: ShardStream) -> [Area] {
        let former = swept.streams[stream.id]?.runs.filter { $0.run.id == run.id } ?? []
        let present = stream.runs.filter { $0.run.id == run.id }
        let end = (present.last ?? former.last)?.run.segmentCount ?? 0
        let firstKept = present.first?.firstSegment ?? end
        var areas: [Area] = []
        if firstKept > 0 {
            let dropped = min(former.first?.firstSegment ?? 0, firstKept - 1)..<firstKept
            areas = ArchiveNames.groups(with: dropped).map {
                Area(names.folder(ofGroup: $0, in: run))
            }
        }
        if stream.head?.id != run.id {
            let last = end > 0 ? names.segment(end - 1, of: run) : nil
            areas.append(Area(names.folder(of: run), after: last))
        }
        return areas
    }
}

extension ArchiveLocation {
    /// The catalog by which garbage was last deleted; nil if no readable record says so.
    func lastSweep(before catalog: Catalog) async throws(ArchiveError) -> Catalog? {
        let names = catalog.names
        // Each sweep leaves a marker here, so look among recent names first. A continuous archive
        // is swept at least daily.
        for distance in [SweepPlan.recentRecords, 1 << 17, UInt64.max] {
            let start = catalog.number - min(catalog.number, distance)
            let page = try await store.list(names.sweeps, after: names.sweep(start))
            let numbers = page.compactMap(names.sweepNumber)
            guard let number = numbers.last(where: { $0 <= catalog.number }) else {
                if start == 0 { break }
                continue
            }
            do throws(ArchiveError) {
                let swept: Catalog = try await read(names.sweep(number))
                return swept.cluster == catalog.cluster && swept.number == number ? swept : nil
            } catch {
                // Without the record, a sweep only takes longer.
                guard !error.isRetryable else { throw error }
                return nil
            }
        }
        return nil
    }
}
