// Merges small segments, so that a restore does not read one object for each second since its
// backup (see "The archive checks itself" in KeyArchive/DESIGN.md).
//
// Segments are merged in aligned blocks, so all leaders write the same objects, and of two merged
// objects that overlap, one contains the other. An object is deleted only after a larger one with
// all its segments has been read back. So even a deposed leader loses nothing. No block reaches
// across the start of a backup, because that is where retention cuts a run.

@_spi(Mutants) import EmberCluster
package import KeyArchive

/// The leader's progress in merging. One task owns it.
package final class SegmentMerger {
    /// A merged object, and those that it replaces.
    private struct Replacement {
        let merged: SegmentObject
        let run: StreamRun
        let replaced: [SegmentObject]
    }

    /// While deletions fail, so many are remembered. Retention deletes the others in the end.
    private static let replacementLimit = 1_024

    private let location: ArchiveLocation
    private let names: ArchiveNames
    /// The blocks before these segments are done.
    private var progress: [ListedRun.ID: Int] = [:]
    private var replacements: [Replacement] = []

    package init(at location: ArchiveLocation, _ names: ArchiveNames) {
        self.location = location
        self.names = names
    }

    /// Merges the blocks that have become full: of each run, up to one of the largest size.
    ///
    /// - Returns: The errors of the objects that could not be read. Their blocks stay as they are.
    package func merge(in catalog: Catalog) async throws(ArchiveError) -> [ArchiveError] {
        let counts = location.sizes.mergeCounts
        guard let smallest = counts.first, let largest = counts.last else { return [] }
        let runs = catalog.streams.flatMap(\.runs)
        let ids = Set(runs.map(\.id))
        progress = progress.filter { ids.contains($0.key) }
        var damage: [ArchiveError] = []
        for listed in runs where listed.damage == nil {
            let done = progress[listed.id] ?? listed.firstSegment
            let blockStart = done / largest * largest
            let end = min(listed.run.segmentCount / smallest * smallest, blockStart + largest)
            guard end > done else { continue }
            let segments = max(blockStart, listed.firstSegment)..<end
            damage += try await merge(segments, of: listed.run, newFrom: done)
            progress[listed.id] = end
        }
        return damage
    }

    /// Deletes the objects that merging has replaced.
    ///
    /// - Returns: The errors of the merged objects that could not be read back.
    package func removeReplaced() async throws(ArchiveError) -> [ArchiveError] {
        var damage: [ArchiveError] = []
        while let next = replacements.first {
            do throws(ArchiveError) {
                try await verify(next)
                try await location.store.remove(next.replaced.map(\.name))
                if Mutant.mergedObjectRemoved.isPlanted {
                    try await location.store.remove([next.merged.name])
                }
            } catch {
                guard error.damagedObject != nil else { throw error }
                if case .damaged = error { try await undo(next) }
                damage.append(error)
            }
            replacements.removeFirst()
        }
        return damage
    }

    /// Deletes a damaged merged object if all that it replaces are intact. Readers would prefer it.
    private func undo(_ replacement: Replacement) async throws(ArchiveError) {
        let segments = replacement.merged.segments
        let originals = SegmentLayout(replacement.replaced)
        guard originals.covers(segments),
            try await location.canRead(segments, of: replacement.run, names, layout: originals)
        else { return }
        try await location.store.remove([replacement.merged.name])
    }

    private func verify(_ replacement: Replacement) async throws(ArchiveError) {
        let merged = replacement.merged
        let reader = SegmentReader(
            merged.segments, of: replacement.run, at: location, names,
            layout: SegmentLayout([merged]))
        for number in merged.segments {
            let segment = try await reader.open(number, readsAhead: false)
            // Without the merged object, the reader falls back on those that are to be deleted.
            guard segment.name == names.segment(number, of: replacement.run, within: merged) else {
                throw .missing(merged.name)
            }
            try await segment.verify()
        }
    }

    /// The largest blocks come first, so that a backlog is copied only once.
    private func merge(
        _ segments: Range<Int>, of run: StreamRun, newFrom done: Int
    ) async throws(ArchiveError) -> [ArchiveError] {
        var layout = try await location.layout(of: segments, in: run, names)
        var damage: [ArchiveError] = []
        for count in location.sizes.mergeCounts.reversed() {
            let firstEnd = (done / count + 1) * count
            for end in stride(from: firstEnd, through: segments.upperBound, by: count) {
                let block = (end - count..<end).clamped(to: segments)
                do throws(ArchiveError) {
                    guard let merged = try await write(block, of: run, from: layout) else {
                        continue
                    }
                    layout = SegmentLayout(layout.objects + layout.redundant + [merged])
                } catch {
                    guard error.damagedObject != nil else { throw error }
                    damage.append(error)
                }
            }
        }
        for merged in layout.objects(with: done..<segments.upperBound) where merged.isMerged {
            let replaced = layout.redundant.filter { merged.segments.contains($0.segments) }
            guard !replaced.isEmpty, replacements.count < Self.replacementLimit else { continue }
            replacements.append(
                Replacement(merged: merged, run: run, replaced: replaced))
        }
        return damage
    }

    /// - Returns: Nil if the block is one object already, or would be too large a one.
    private func write(
        _ block: Range<Int>, of run: StreamRun, from layout: SegmentLayout
    ) async throws(ArchiveError) -> SegmentObject? {
        let sources = layout.objects(with: block)
        let limit = location.sizes.mergedByteCount
        let isOneObject = block.count == 1 || sources.count == 1 && layout.covers(block)
        guard !isOneObject, sources.reduce(0, { $0 + $1.byteCount }) <= limit else { return nil }
        let reader = SegmentReader(block, of: run, at: location, names, layout: layout)
        var bytes: [UInt8] = []
        for number in block {
            let segment = try await reader.open(number, readsAhead: true)
            guard let stored = try await segment.storedBytes(limit: limit) else { return nil }
            try await segment.verify()
            bytes.append(littleEndian: UInt32(stored.count))
            bytes += stored
        }
        let name = names.segments(block, of: run)
        do throws(ArchiveError) { try await location.store.create(name, bytes) } catch {
            // An earlier attempt or leader has written the same bytes.
            guard case .exists = error else { throw error }
        }
        return SegmentObject(name, segments: block, byteCount: bytes.count)
    }
}
