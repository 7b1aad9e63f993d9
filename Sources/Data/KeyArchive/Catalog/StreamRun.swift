package import EmberCluster

/// A sequence of segments (archived pieces of a shard's replication stream) that one primary has
/// written without a break. They are numbered from 0, and each ends with a timestamp mark.
package struct StreamRun: Hashable, Sendable {
    /// What precedes a run in the shard's stream. The raw values are stored in manifests.
    package enum Origin: UInt8, Hashable, Sendable, CaseIterable {
        /// The previous run, which has the stream up to this run's start.
        case continuation
        /// Nothing: the store had no keys.
        case empty
        /// Writes that the archive lacks.
        case gap
    }

    /// A random number that identifies the run. It is never 0.
    package let id: UInt64
    package let history: History
    /// The number of the latest manifest (version of the catalog) that the primary knew when it
    /// began this run.
    package let manifest: UInt64
    /// The id of the preceding run: the shard's last one in ``manifest``; 0 for none.
    package let basis: UInt64
    package var origin = Origin.gap
    /// If this run continues an earlier one: the replication offset up to which the two have the
    /// same writes.
    package var fork: UInt64 = 0
    /// The stream offsets at which the run starts and ends.
    package var start: UInt64 = 0
    package var end: UInt64 = 0
    package var segmentCount = 0
    /// The total stored size of the segments.
    package var byteCount = 0
    /// The time of the first timestamp mark in the run, in Unix milliseconds.
    package var startTime: Int64 = 0
    /// The timestamp mark that the primary wrote into the replication stream at ``end``.
    package var last = TimeMark(.periodic, at: 0, revision: 0)
    /// The offset and time up to which the shard is known to have had no writes after ``end``. The
    /// stream has only periodic timestamp marks there, which are not stored, so that an idle shard
    /// creates no objects.
    package var knownEnd: UInt64 = 0
    package var knownTime: Int64 = 0
    /// The times just before the latest flushes (such as `FLUSHALL`) in this run, ascending.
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

/// The catalog's entry for a run of archived segments, or for a part of one. A run is split at each
/// backup, so that the writes before that backup can be deleted separately.
package struct ListedRun: Identifiable, Hashable, Sendable {
    /// Identifies this entry across all versions of the catalog.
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
    /// The time at which this part of the run starts, in Unix milliseconds. None of its timestamp
    /// marks is earlier.
    package var startTime: Int64
    /// The stored size of the run's segments before this part, in bytes.
    var formerByteCount = 0
    /// The catalog's ``Catalog/epoch`` when this entry was added. It changes at each gap, so it
    /// shows between which gaps the segments lie.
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

/// The archived replication stream of one shard.
package struct ShardStream: Identifiable, Hashable, Sendable {
    package let id: ShardID
    /// The runs, oldest first. A run may begin before the end of its predecessor, if a failover has
    /// lost the predecessor's last writes. Those writes stay, so that the times at which they were
    /// served can be restored.
    package var runs: [ListedRun] = []
    /// Whether the cluster has the shard, and archives it.
    var isLive = false
    /// Whether the last run of segments may still be extended or continued.
    var isOpen = false
    /// The lowest replication offset from which a new primary may continue the stream without
    /// causing a gap. The writes up to there are needed by a backup, or by the start of the stream.
    var floor: UInt64 = 0
    /// The revision at which the shard last got or gave slots.
    var slotsChangedIn: Revision = 0

    init(_ id: ShardID) { self.id = id }

    /// The latest run of segments, which a primary may extend or continue; nil if the stream is
    /// closed.
    package var head: StreamRun? { isOpen ? runs.last?.run : nil }

    /// The runs since the last gap. Earlier ones may have the times of a clock that was ahead.
    var runsSinceGap: ArraySlice<ListedRun> { runs[(runs.lastIndex { $0.origin == .gap } ?? 0)...] }

    /// Whether the archived stream reaches the point at which the shard knew its present slots.
    package var isCaughtUp: Bool { head?.last.revision ?? 0 >= slotsChangedIn }

    /// Returns the index of the run that contains this stream position; nil if none does.
    func index(of cut: StreamCut) -> Int? {
        runs.firstIndex {
            $0.run.history == cut.history && $0.start <= cut.offset && cut.offset <= $0.run.end
        }
    }

    /// Whether the archive has the shard's writes up to a replication position, and an unbroken
    /// stream from there to the present.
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
        // The archive must reach a timestamp mark after the position, because only such a mark
        // shows which slots the shard knew it had at that moment.
        var isCovered = runs[index].run.knownEnd > position.offset
        for later in runs[(index + 1)...] where later.firstSegment == 0 {
            // The shard restarted without keys, so a replay starts empty there and needs no backup.
            if later.origin == .empty { return .covered }
            guard later.origin == .continuation, later.run.fork >= position.offset else {
                return .lost
            }
            isCovered = isCovered || later.run.knownEnd > position.offset
        }
        return isCovered ? .covered : isOpen ? .waiting : .lost
    }
}
