package import EmberCluster

/// The segments that one primary has written one after the other. They are numbered from 0, and
/// each ends with a mark.
package struct StreamRun: Hashable, Sendable {
    /// The stream before a run. The raw values are in manifests.
    package enum Origin: UInt8, Hashable, Sendable, CaseIterable {
        /// The run before it, up to this one's start.
        case continuation
        /// Nothing: the store had no keys.
        case empty
        /// Effects that the archive lacks.
        case gap
    }

    /// Random, and never 0.
    package let id: UInt64
    package let history: History
    /// The last manifest that the primary knew of at the start.
    package let manifest: UInt64
    /// The last run of the shard in that manifest; 0 for none.
    package let basis: UInt64
    package var origin = Origin.gap
    /// Of a continuation: up to here the primary's stream is that of the basis.
    package var fork: UInt64 = 0
    /// Offsets of the stream.
    package var start: UInt64 = 0
    package var end: UInt64 = 0
    package var segmentCount = 0
    /// Of the objects.
    package var byteCount = 0
    /// The time of its first mark.
    package var startTime: Int64 = 0
    /// The mark at ``end``.
    package var last = TimeMark(.periodic, at: 0, revision: 0)
    /// From ``end`` to this offset and this time, the stream has only marks that say nothing new.
    /// So an idle shard costs no objects.
    package var knownEnd: UInt64 = 0
    package var knownTime: Int64 = 0
    /// The times of its latest marks before a flush, ascending.
    package var flushes: [Int64] = []

    /// Each manifest repeats them. The audit has the times of earlier flushes too.
    package static let flushLimit = 16

    package init(_ id: UInt64, in history: History, after manifest: UInt64, basis: UInt64) {
        self.id = id
        self.history = history
        self.manifest = manifest
        self.basis = basis
    }
}

/// A run in a manifest, or a part of one. Each backup begins a new part, so that older effects can
/// be removed.
package struct ListedRun: Identifiable, Hashable, Sendable {
    /// Names a part in all manifests that list it.
    package struct ID: Hashable, Sendable {
        let shard: ShardID
        let run: UInt64
        let firstSegment: Int
    }

    /// Up to the end of this part.
    package var run: StreamRun
    package var origin: StreamRun.Origin
    package var firstSegment = 0
    /// The stream's offset before the first segment.
    package var start: UInt64
    /// No mark of this part is earlier.
    package var startTime: Int64
    /// Bytes of the earlier parts.
    var formerByteCount = 0
    /// ``Catalog/epoch`` when it was listed.
    package var epoch: UInt64 = 0
    /// The last manifest that has begun it, or added segments.
    var manifest: UInt64 = 0
    /// Nil unless the scrubber has found a segment of this part that cannot be read.
    package var damage: SegmentDamage?

    init(_ run: StreamRun) {
        self.run = run
        origin = run.origin
        start = run.start
        startTime = run.startTime
    }

    package var segments: Range<Int> { firstSegment..<max(firstSegment, run.segmentCount) }

    package var id: ID { ID(shard: run.history.shard, run: run.id, firstSegment: firstSegment) }

    /// The segments before the first damaged one.
    package var intactSegments: Range<Int> { (0..<(damage?.segment ?? .max)).clamped(to: segments) }

    /// Of its own segments.
    package var byteCount: Int { max(0, run.byteCount - formerByteCount) }

    /// The part that follows this one, without segments yet.
    var next: ListedRun {
        var next = self
        next.origin = .continuation
        next.firstSegment = run.segmentCount
        next.start = run.end
        next.startTime = run.last.time
        next.formerByteCount = run.byteCount
        next.damage = nil
        return next
    }
}

/// All that the archive has of one shard's stream.
package struct ShardStream: Identifiable, Hashable, Sendable {
    package let id: ShardID
    /// Oldest first. A run may begin before the end of its predecessor, whose rest a failover has
    /// lost. That rest stays, for the times at which it was served.
    package var runs: [ListedRun] = []
    /// Whether the cluster has the shard, and archives it.
    var isLive = false
    /// Whether the next run can go on with the last one.
    var isOpen = false
    /// A base, or the beginning of the stream, needs the stream up to this offset.
    var floor: UInt64 = 0
    /// The revision at which the shard last got or gave slots.
    var awaited: Revision = 0

    init(_ id: ShardID) { self.id = id }

    /// The run that a primary may go on with.
    package var head: StreamRun? { isOpen ? runs.last?.run : nil }

    /// The runs before a gap may have the times of a clock that was ahead.
    var runsSinceGap: ArraySlice<ListedRun> { runs[(runs.lastIndex { $0.origin == .gap } ?? 0)...] }

    /// Whether the archive has the stream until the shard knew its present slots.
    package var isCaughtUp: Bool { head?.last.revision ?? 0 >= awaited }

    /// The run that has the mark.
    func index(of cut: StreamCut) -> Int? {
        runs.firstIndex {
            $0.run.history == cut.history && $0.start <= cut.offset && cut.offset <= $0.run.end
        }
    }

    /// Whether effects up to a position can be followed into the present.
    enum Coverage {
        case covered
        /// The archive has not come so far yet.
        case waiting
        case lost
    }

    func coverage(of position: HistoryPosition) -> Coverage {
        guard let index = runs.lastIndex(where: { $0.run.history == position.history }) else {
            return isLive && head?.history.since ?? 0 <= position.history.since ? .waiting : .lost
        }
        // Only a mark behind the position shows that the shard knew its slots of that moment.
        var isCovered = runs[index].run.knownEnd > position.offset
        for later in runs[(index + 1)...] where later.firstSegment == 0 {
            // A replay begins anew there, and needs no base.
            if later.origin == .empty { return .covered }
            guard later.origin == .continuation, later.run.fork >= position.offset else {
                return .lost
            }
            isCovered = isCovered || later.run.knownEnd > position.offset
        }
        return isCovered ? .covered : isOpen ? .waiting : .lost
    }
}
