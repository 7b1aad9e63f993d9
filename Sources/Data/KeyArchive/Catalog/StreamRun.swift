package import EmberCluster

/// The segments that one primary has written one after the other. They are numbered from 0, and
/// each ends with a mark.
package struct StreamRun: Hashable, Sendable {
    /// What precedes a run in the shard's stream. The raw values are stored in manifests.
    package enum Origin: UInt8, Hashable, Sendable, CaseIterable {
        /// The previous run, which has the stream up to this run's start.
        case continuation
        /// Nothing: the store had no keys.
        case empty
        /// Effects that the archive lacks.
        case gap
    }

    /// A random number that identifies the run. It is never 0.
    package let id: UInt64
    package let history: History
    /// The last manifest that the primary knew of at the start.
    package let manifest: UInt64
    /// The last run of the shard in that manifest; 0 for none.
    package let basis: UInt64
    package var origin = Origin.gap
    /// For a continuation: the offset up to which this primary's stream equals that of the basis.
    package var fork: UInt64 = 0
    /// The stream offsets at which the run starts and ends.
    package var start: UInt64 = 0
    package var end: UInt64 = 0
    package var segmentCount = 0
    /// The total stored size of the segments.
    package var byteCount = 0
    /// The time of its first mark.
    package var startTime: Int64 = 0
    /// The mark at ``end``.
    package var last = TimeMark(.periodic, at: 0, revision: 0)
    /// How far the stream is known beyond ``end``, as an offset and a time. It has only periodic
    /// marks there, which are not stored, so that an idle shard costs no objects.
    package var knownEnd: UInt64 = 0
    package var knownTime: Int64 = 0
    /// The times of its latest marks before a flush, ascending.
    package var flushes: [Int64] = []

    /// The most flush times that a run keeps, because each manifest repeats them. The audit log has
    /// the times of earlier flushes too.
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

    /// The run, from its beginning up to the end of this part.
    package var run: StreamRun
    package var origin: StreamRun.Origin
    package var firstSegment = 0
    /// The stream's offset before the first segment.
    package var start: UInt64
    /// The time at which this part starts. None of its marks is earlier.
    package var startTime: Int64
    /// Bytes of the earlier parts.
    var formerByteCount = 0
    /// ``Catalog/epoch`` when it was listed.
    package var epoch: UInt64 = 0
    /// The last manifest that began this part or added segments to it.
    var manifest: UInt64 = 0
    /// The first segment of this part that the scrubber could not read, if any.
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

    /// The stored size of this part's own segments.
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
    /// The runs, oldest first. A run may begin before the end of its predecessor, if a failover has
    /// lost the predecessor's last writes. Those writes stay, so that the times at which they were
    /// served can be restored.
    package var runs: [ListedRun] = []
    /// Whether the cluster has the shard, and archives it.
    var isLive = false
    /// Whether the next run can go on with the last one.
    var isOpen = false
    /// The lowest offset at which a new run may fork without a gap. A base, or the beginning of the
    /// stream, needs the stream up to there.
    var floor: UInt64 = 0
    /// The revision at which the shard last got or gave slots.
    var awaited: Revision = 0

    init(_ id: ShardID) { self.id = id }

    /// The run that a primary may go on with.
    package var head: StreamRun? { isOpen ? runs.last?.run : nil }

    /// The runs since the last gap. Earlier ones may have the times of a clock that was ahead.
    var runsSinceGap: ArraySlice<ListedRun> { runs[(runs.lastIndex { $0.origin == .gap } ?? 0)...] }

    /// Whether the archived stream reaches the point at which the shard knew its present slots.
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
        // A mark after the position is needed, because only that shows which slots the shard knew
        // it had at that moment.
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
