// Compares a catalog with its location (see "The archive checks itself" in KeyArchive/DESIGN.md). A
// listing shows cheaply that an object is missing or has another size. A read then decides, because
// a listing can be wrong while objects are merged. Only a run that takes minutes to read leaves the
// window before that.

@_spi(Mutants) import EmberCluster
package import KeyArchive

/// Finds the objects of a catalog that cannot be read, and notices when they can be read again.
///
/// One task owns it. Its calls throw only if the location does not answer.
package final class Scrubber {
    /// Chooses, by name, the objects to read although their listing is as it should be.
    package typealias Selection = (String) -> Bool

    /// An object that ``readNext()`` will read.
    private enum Sample {
        case whole(StoredObject)
        case segments(SegmentObject, of: StreamRun)
    }

    /// The objects with some segments of a run.
    private struct Listing {
        let run: UInt64
        let segments: Range<Int>
        let layout: SegmentLayout
    }

    /// In segments. An idle shard writes about a thousand in a week.
    private static let sharedListingLength = 8_192
    /// The backups of this many milliseconds, which are 31 days, share a listing.
    private static let sharedListingTime = 31 * 86_400_000.0
    /// A search through more bytes takes minutes, so the run counts as damaged meanwhile.
    private static let quickSearchByteLimit = 1 << 30

    /// Called with all verdicts so far, whenever they have changed.
    package var onChange: (ScrubReport) -> Void = { _ in }
    package private(set) var report = ScrubReport() {
        didSet { if report != oldValue { onChange(report) } }
    }

    private let location: ArchiveLocation
    private let names: ArchiveNames
    /// Those of the running check.
    private var suspects: [String] = []
    private var samples: [Sample] = []
    /// The error of the last object with an unknown format that the running check has skipped.
    private var skipped: ArchiveError?
    /// The sizes at which states were read, by name. Manifests do not have them.
    private var stateSizes: [String: Int] = [:]
    /// How many bytes more than the manifest says the intact segments of a run have. A retried
    /// upload counts its own size, and the first attempt may have been encrypted differently.
    private var surpluses: [ListedRun.ID: Int] = [:]

    package init(at location: ArchiveLocation, _ names: ArchiveNames) {
        self.location = location.detectingRefusals(in: names)
        self.names = names
    }

    /// Lists all objects of the catalog, and reads those that are in doubt or were damaged.
    ///
    /// - Parameters:
    ///   - suspects: The names of objects that somebody has failed to read.
    ///   - isDue: The objects that it chooses are left for ``readNext()``.
    /// - Throws: ``ArchiveError/unknownFormat(_:_:)`` only after all other objects are checked.
    package func check(
        _ recorded: Catalog, suspecting suspects: [String] = [],
        sampling isDue: Selection = { _ in false }
    ) async throws(ArchiveError) {
        // While only backups are archived, nobody else reads or writes a manifest for days.
        guard try await location.has(recorded) else {
            throw .unavailable("the archive's latest manifest is missing or damaged")
        }
        self.suspects = suspects
        skipped = nil
        report.forget(unlistedIn: recorded)
        surpluses = surpluses.filter { report.runs[$0.key] != nil }
        var catalog = recorded
        catalog.apply(report)
        try await checkStates(of: catalog, sampling: isDue)
        try await checkBackups(of: catalog, sampling: isDue)
        try await checkRuns(of: catalog, sampling: isDue)
        if let skipped { throw skipped }
    }

    /// Whether ``readNext()`` has work.
    package var hasSamples: Bool { !samples.isEmpty }

    /// Reads one of the objects that a check has chosen.
    ///
    /// - Returns: Its size in bytes, and the error if it is damaged. Retention may have removed it
    ///   since, so only the next check decides.
    package func readNext() async throws(ArchiveError) -> (byteCount: Int, error: ArchiveError?) {
        if Mutant.scrubberTrustsListing.isPlanted { samples = [] }
        guard let sample = samples.popLast() else { return (0, nil) }
        do throws(ArchiveError) {
            switch sample {
            case .whole(let object):
                try await ObjectReader(object.name, in: location).verify()
                return (object.byteCount, nil)
            case .segments(let object, let run):
                try await location.verify(
                    object.segments, of: run, names, layout: SegmentLayout([object]))
                return (object.byteCount, nil)
            }
        } catch {
            if error.damagedObject != nil { return (0, error) }
            if case .unknownFormat = error { throw error }
            samples.append(sample)
            throw error
        }
    }

    // MARK: States and backups

    private func checkStates(
        of catalog: Catalog, sampling isDue: Selection
    ) async throws(ArchiveError) {
        var sizes: [String: Int] = [:]
        if let first = catalog.states.map(names.state).min() {
            sizes = try await self.sizes(in: names.states, after: String(first.dropLast()))
        }
        stateSizes = stateSizes.filter { sizes[$0.key] == $0.value }
        for state in catalog.states {
            let name = names.state(state)
            let damage = try await damage(known: state.damage) {
                () throws(ArchiveError) in
                let size = state.damage == nil ? stateSizes[name] : nil
                try await check(name, confirmedSize: size, sampling: isDue)
                stateSizes[name] = sizes[name]
            }
            report.states[state.id] = .some(damage)
        }
    }

    private func checkBackups(
        of catalog: Catalog, sampling isDue: Selection
    ) async throws(ArchiveError) {
        let sizes = try await sizesOfBackups(in: catalog)
        for backup in catalog.backups {
            let damage = try await damage(known: backup.damage) {
                () throws(ArchiveError) in
                let parts = try await location.index(of: backup, in: catalog).parts
                // A damaged backup is read whole only when its damaged object is back.
                if let name = backup.damage?.object {
                    try await ObjectReader(name, in: location).verify()
                }
                for part in parts {
                    let name = catalog.folder(of: backup).part(part.id)
                    let isConfirmed = backup.damage == nil && sizes[name] == part.byteCount
                    try await check(
                        name, confirmedSize: isConfirmed ? part.byteCount : nil, sampling: isDue)
                }
            }
            report.backups[backup.id] = .some(damage)
        }
    }

    /// - Parameter confirmedSize: Nil unless the listing shows the object as it should be.
    private func check(
        _ name: String, confirmedSize: Int?, sampling isDue: Selection
    ) async throws(ArchiveError) {
        guard let confirmedSize, !suspects.contains(name) else {
            return try await ObjectReader(name, in: location).verify()
        }
        if isDue(name) { samples.append(.whole(StoredObject(name, byteCount: confirmedSize))) }
    }

    /// Recent backups share one listing. An older one has its own, because the delete markers of
    /// all backups that have expired since would lie in between.
    private func sizesOfBackups(in catalog: Catalog) async throws(ArchiveError) -> [String: Int] {
        guard let newest = catalog.backups.map(\.startedAt).max() else { return [:] }
        let recent = catalog.backups.filter {
            Double(newest) - Double($0.startedAt) <= Self.sharedListingTime
        }
        let first = recent.map { catalog.folder(of: $0).path }.min() ?? names.backups
        var sizes = try await self.sizes(in: names.backups, after: String(first.dropLast()))
        for folder in catalog.backups.map({ catalog.folder(of: $0).path }) where folder < first {
            sizes.merge(try await self.sizes(in: folder, after: nil)) { $1 }
        }
        return sizes
    }

    private func sizes(
        in folder: String, after last: String?
    ) async throws(ArchiveError) -> [String: Int] {
        var sizes: [String: Int] = [:]
        try await location.store.forEachPage(of: folder, after: last) { page in
            for object in page { sizes[object.name] = object.byteCount }
        }
        return sizes
    }

    /// Runs reads, and returns the damage at which they stop.
    private func damage(
        known: ArchiveDamage?, _ reads: () async throws(ArchiveError) -> Void
    ) async throws(ArchiveError) -> ArchiveDamage? {
        do throws(ArchiveError) {
            try await reads()
            return nil
        } catch {
            guard let object = error.damagedObject else {
                try skipUnknownFormat(error)
                return known
            }
            if object == known?.object { return known }
            try await requireManifests()
            return ArchiveDamage(of: object, "\(error)")
        }
    }

    /// Lets the check go on after an object of another release. Throws any other error.
    private func skipUnknownFormat(_ error: ArchiveError) throws(ArchiveError) {
        guard case .unknownFormat = error else { throw error }
        skipped = error
    }

    /// An unmounted directory lacks all objects. That is an outage, and not damage.
    private func requireManifests() async throws(ArchiveError) {
        guard try await location.store.lastManifest(among: names) == nil else { return }
        throw .unavailable(
            "the archive location contains no manifests; check that its volume is mounted")
    }

    // MARK: Segments

    private func checkRuns(
        of catalog: Catalog, sampling isDue: Selection
    ) async throws(ArchiveError) {
        var listings: [ShardID: Listing] = [:]
        // The newest runs matter most, and a search for damage can take long.
        for listed in catalog.streams.flatMap(\.runs).sorted(by: { $0.startTime > $1.startTime }) {
            let shard = listed.run.history.shard
            let listing = try await listing(of: listed, reusing: listings[shard])
            listings[shard] = listing
            do throws(ArchiveError) {
                let damage = try await check(listed, in: listing.layout, sampling: isDue)
                report.runs[listed.id] = .some(damage)
            } catch {
                try skipUnknownFormat(error)
            }
        }
    }

    /// Each backup cuts a run into another part. With hourly backups, a listing for each part would
    /// cost more than the whole idle archive, so one listing also covers earlier parts.
    private func listing(
        of listed: ListedRun, reusing known: Listing?
    ) async throws(ArchiveError) -> Listing {
        if let known, known.run == listed.run.id, known.segments.contains(listed.segments) {
            return known
        }
        let end = listed.segments.upperBound
        let segments = min(listed.firstSegment, max(0, end - Self.sharedListingLength))..<end
        let layout = try await location.layout(of: segments, in: listed.run, names)
        return Listing(run: listed.run.id, segments: segments, layout: layout)
    }

    private func check(
        _ listed: ListedRun, in found: SegmentLayout, sampling isDue: Selection
    ) async throws(ArchiveError) -> SegmentDamage? {
        var layout = found
        // A directory is not listed at one moment, so a merge can leave a hole in its listing.
        if !layout.covers(listed.intactSegments) {
            layout = try await location.layout(of: listed.segments, in: listed.run, names)
        }
        let intact = layout.objects(with: listed.intactSegments)
        let size = try await byteCount(of: intact, in: listed)
        let expected =
            listed.damage?.intactByteCount ?? listed.byteCount + surpluses[listed.id, default: 0]
        var isAsRecorded = layout.covers(listed.intactSegments) && size == expected
        for object in intact where isAsRecorded {
            if suspects.contains(where: { $0.hasPrefix(object.name) }) {
                let own = object.segments.clamped(to: listed.intactSegments)
                isAsRecorded = try await location.canRead(
                    own, of: listed.run, names, layout: layout)
            } else if isDue(object.name) {
                samples.append(.segments(object, of: listed.run))
            }
        }
        if isAsRecorded {
            guard let damage = listed.damage else { return nil }
            let damaged = damage.segment..<damage.segment + 1
            guard try await location.canRead(damaged, of: listed.run, names, layout: layout) else {
                return damage
            }
        } else if size < expected, listed.byteCount > Self.quickSearchByteLimit {
            try await requireManifests()
            report.runs[listed.id] = provisionalDamage(of: listed)
        }
        return try await searchForDamage(in: listed, layout)
    }

    /// The size of the objects, without the segments that are newer than the catalog.
    ///
    /// A run grows during a check, and the leader may merge its last listed segments with later
    /// ones. Their bytes would look like damage, and a large run would leave the window for that.
    private func byteCount(
        of objects: ArraySlice<SegmentObject>, in listed: ListedRun
    ) async throws(ArchiveError) -> Int {
        let total = objects.reduce(0) { $0 + $1.segmentByteCount }
        let end = listed.segments.upperBound
        guard let last = objects.last, last.segments.upperBound > end else { return total }
        let newer = end..<last.segments.upperBound
        let reader = SegmentReader(
            newer, of: listed.run, at: location, names, layout: SegmentLayout([last]))
        var size = total
        do throws(ArchiveError) {
            for number in newer {
                let segment = try await reader.open(number, readsAhead: false)
                size -= try await segment.storedBytes(limit: last.byteCount)?.count ?? 0
            }
        } catch {
            guard error.damagedObject != nil else { throw error }
            return total
        }
        return size
    }

    private func provisionalDamage(of listed: ListedRun) -> SegmentDamage {
        let folder = names.folder(of: listed.run)
        let message =
            "an archive object in \(folder) is missing or was modified after it was written"
        return SegmentDamage(
            ArchiveDamage(of: folder, message), at: listed.firstSegment,
            startTime: listed.startTime, intactByteCount: 0)
    }

    /// Reads the segments in order, up to the first one that is damaged.
    private func searchForDamage(
        in listed: ListedRun, _ layout: SegmentLayout
    ) async throws(ArchiveError) -> SegmentDamage? {
        let reader = SegmentReader(
            listed.segments, of: listed.run, at: location, names, layout: layout)
        var next = listed.firstSegment
        var firstLostTime = listed.startTime
        let cause = try await damage(known: listed.damage?.cause) {
            () throws(ArchiveError) in
            while listed.segments.contains(next) {
                let segment = try await reader.open(next, readsAhead: true)
                if let mark = try await segment.lastMark(in: listed.run) {
                    firstLostTime = min(mark.time, listed.run.last.time) + 1
                }
                next += 1
            }
        }
        let intact = listed.firstSegment..<next
        let size = try await byteCount(of: layout.objects(with: intact), in: listed)
        guard let cause else {
            if layout.covers(intact) { surpluses[listed.id] = size - listed.byteCount }
            return nil
        }
        return SegmentDamage(
            cause, at: next, startTime: firstLostTime, intactByteCount: max(0, size))
    }
}

extension ObjectReader {
    /// Reads a whole segment of this run.
    fileprivate func lastMark(in run: StreamRun) async throws(ArchiveError) -> TimeMark? {
        var scanner = MarkScanner(at: try await SegmentHead(reading: self, of: run).start)
        var last: TimeMark?
        while case let piece = try await read(), !piece.isEmpty {
            guard let marks = piece.withUnsafeBytes({ scanner.scan($0) }) else {
                throw .damaged(name, "contains invalid write records")
            }
            last = marks.last?.mark ?? last
        }
        return last
    }
}
