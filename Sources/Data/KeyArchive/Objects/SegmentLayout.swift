// Which objects hold the segments of a run. A primary stores each segment as an object of its own,
// and the leader later merges neighbours. A merged object has, for each segment, its length as four
// little-endian bytes and then its stored bytes, unchanged.
//
// Manifests do not say what was merged. Readers learn it by listing the run's folders.

import EmberCluster

/// An object with one segment, or with several that were merged.
package struct SegmentObject: Hashable, Sendable {
    package let name: String
    package let segments: Range<Int>
    /// The size of the stored object.
    package let byteCount: Int

    /// Bytes before each segment of a merged object.
    package static let lengthByteCount = 4

    package init(_ name: String, segments: Range<Int>, byteCount: Int) {
        self.name = name
        self.segments = segments
        self.byteCount = byteCount
    }

    package var isMerged: Bool { segments.count > 1 }

    /// The size that its segments had as objects of their own.
    package var segmentByteCount: Int {
        isMerged ? byteCount - segments.count * Self.lengthByteCount : byteCount
    }
}

/// The objects that a listing has found for some segments of a run.
package struct SegmentLayout: Sendable {
    /// The objects to read, ascending. None of them contains another.
    package private(set) var objects: [SegmentObject] = []
    /// The objects whose segments are all in one of ``objects``.
    package private(set) var redundant: [SegmentObject] = []

    package init(_ found: [SegmentObject] = []) {
        let widestFirst = found.sorted {
            ($0.segments.lowerBound, -$0.segments.count)
                < ($1.segments.lowerBound, -$1.segments.count)
        }
        for object in widestFirst where object.name != objects.last?.name {
            if let last = objects.last, object.segments.upperBound <= last.segments.upperBound {
                redundant.append(object)
            } else {
                objects.append(object)
            }
        }
    }

    /// The objects that hold any of these segments.
    package func objects(with segments: Range<Int>) -> ArraySlice<SegmentObject> {
        guard !segments.isEmpty else { return [] }
        let first = objects.partitioningIndex { $0.segments.upperBound > segments.lowerBound }
        return objects[first...].prefix { $0.segments.lowerBound < segments.upperBound }
    }

    package func object(with segment: Int) -> SegmentObject? {
        objects(with: segment..<segment + 1).first
    }

    /// Whether each of these segments is in some object.
    package func covers(_ segments: Range<Int>) -> Bool {
        var next = segments.lowerBound
        for object in objects(with: segments) where object.segments.contains(next) {
            next = object.segments.upperBound
        }
        return next >= segments.upperBound
    }
}

extension ArchiveLocation {
    /// Lists the objects with these segments of a run.
    ///
    /// The leader may merge between two pages of the listing. No segment is overlooked then,
    /// because a merged object sorts after all those that it replaces, and is written before they
    /// are deleted.
    package func layout(
        of segments: Range<Int>, in run: StreamRun, _ names: ArchiveNames
    ) async throws(ArchiveError) -> SegmentLayout {
        guard !segments.isEmpty else { return SegmentLayout() }
        var found: [SegmentObject] = []
        var emptyCount = 0
        // List each group by itself, so that a request passes only one group's delete markers.
        for group in ArchiveNames.groups(with: segments) {
            let own = ArchiveNames.segments(inGroup: group).clamped(to: segments)
            let objects = try await objects(with: own, inGroup: group, of: run, names)
            found += objects
            // No replay gets past a hole, and a forged manifest may name billions of segments. A
            // few empty groups are tolerated, because the scrubber also lists dropped segments.
            emptyCount = objects.isEmpty ? emptyCount + 1 : 0
            if emptyCount == 4 { break }
        }
        return SegmentLayout(found)
    }

    private func objects(
        with segments: Range<Int>, inGroup group: Int, of run: StreamRun, _ names: ArchiveNames
    ) async throws(ArchiveError) -> [SegmentObject] {
        let folder = names.folder(ofGroup: group, in: run)
        let isWhole = segments.lowerBound == ArchiveNames.segments(inGroup: group).lowerBound
        var cursor = isWhole ? nil : names.segment(segments.lowerBound - 1, of: run)
        var found: [SegmentObject] = []
        while case let page = try await store.objects(in: folder, after: cursor), !page.isEmpty {
            cursor = page.last?.name
            for stored in page {
                guard case .segments(_, _, _, let numbers)? = names.kind(of: stored.name),
                    numbers.overlaps(segments), stored.name == names.segments(numbers, of: run)
                else { continue }
                found.append(
                    SegmentObject(stored.name, segments: numbers, byteCount: stored.byteCount))
            }
            let hasReachedEnd = (found.last?.segments.upperBound ?? 0) >= segments.upperBound
            if hasReachedEnd, SegmentLayout(found).covers(segments) { break }
        }
        return found
    }
}
