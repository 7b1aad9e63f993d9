// A primary's part of the archive (see "The archive" in KeyArchive/DESIGN.md). It copies the stream
// from the append-only log into segments, and describes them as one run. The leader lists that run
// in its next manifest.

package import EmberCluster
package import KeyArchive

/// How far a primary's stream can be archived.
package struct StreamStatus: Hashable, Sendable {
    /// The first mark that this primary has written since it began to write marks.
    package let first: StreamCut
    /// Its last mark that clients may know of, and that the append-only log has.
    package let last: StreamCut
    /// Up to where its stream is that of the history in the question; nil if that is not known.
    package let commonEnd: UInt64?

    package init(first: StreamCut, last: StreamCut, commonEnd: UInt64?) {
        self.first = first
        self.last = last
        self.commonEnd = commonEnd
    }
}

/// The stream of a node's shard, as its append-only log has it.
package protocol StreamSource: Sendable {
    /// Nil unless this node is a primary, and a mark of its own can be archived.
    func status(comparedWith history: History?) async -> StreamStatus?

    /// Returns at least one byte from the offset on, and at most `byteLimit`.
    ///
    /// - Returns: Nil if the append-only log does not have them, or this node has left the history.
    func read(_ history: History, from offset: UInt64, byteLimit: Int) async -> [UInt8]?
}

/// Writes the segments of one primary. One task owns it.
///
/// It holds one part of an object in memory, however far it is behind.
package final class StreamArchiver {
    package struct Settings: Sendable {
        /// A segment ends with the first mark behind so many bytes of the stream.
        package var segmentByteLimit: UInt64 = 64 << 20
        /// Marks that say nothing new are stored when they have so many bytes: after ten minutes.
        package var idleByteLimit = 600 * TimeMark.byteCount

        package init() {}
    }

    private let source: any StreamSource
    private let location: ArchiveLocation
    private let settings: Settings
    private var current: StreamRun?
    /// The end of a segment that the store may have. The next attempt must write the same bytes.
    private var attemptedEnd: UInt64?
    /// The history in which two marks were over a minute apart. Until the log lists a run after
    /// them, each new run of it begins with a gap.
    private var leapt: History?
    /// The offset behind this primary's first mark.
    private var firstMarkEnd: UInt64 = 0
    /// The last listed position from which no run could go on.
    private var unreadable: ArchiveSummary.Position?
    private var inSync: [InSyncMember] = []
    /// Whether ``inSync`` has changed since the last segment. A new member may have no append-only
    /// log from before it joined, so even idle marks are stored for it.
    private var hasOtherMembers = false

    package init(of source: any StreamSource, to location: ArchiveLocation, _ settings: Settings) {
        self.source = source
        self.location = location
        self.settings = settings
    }

    /// The segments that are durable; nil before the first one.
    package var run: StreamRun? { current.flatMap { $0.segmentCount > 0 ? $0 : nil } }

    /// Gives the present run up. The next step goes on with what the log lists.
    package func stop() {
        current = nil
        attemptedEnd = nil
    }

    /// Writes at most one segment.
    ///
    /// - Parameters:
    ///   - id: Random, for a new run.
    ///   - period: A run that the log lists gets only one segment in each such time, unless that is
    ///     full.
    /// - Returns: Whether more is waiting.
    package func step(
        of shard: ShardID, in state: ClusterState, drawing id: UInt64,
        oncePer period: Duration? = nil
    ) async throws(ArchiveError) -> Bool {
        let summary = state.archive.summary
        let listed = summary.positions[shard]
        guard let status = await source.status(comparedWith: listed?.history),
            status.last.shard == shard
        else { return false }
        if let run = current,
            run.history != status.last.history || run.manifest < summary.closingManifest
                || ![run.id, run.basis].contains(listed?.run ?? 0)
        {
            stop()
        }
        if let run = current, run.id == listed?.run { leapt = nil }
        firstMarkEnd = status.first.offset
        if current == nil {
            let history = status.last.history
            let new = StreamRun(
                id | 1, in: history, after: summary.manifest, basis: listed?.run ?? 0)
            let run = await begin(new, after: listed, status)
            // The log may have listed more meanwhile, and the append-only log has then dropped
            // those bytes. So a gap is accepted only when the next step finds the same position.
            if run?.origin == .gap, exchange(&unreadable, with: listed) != listed { return true }
            current = run
        }
        guard let run = current, run.knownEnd < status.last.offset else { return false }
        if let period, run.id == listed?.run, mayDefer(run, upTo: status.last, within: period) {
            return false
        }
        let end = attemptedEnd ?? status.last.offset
        attemptedEnd = end
        let members = state.shards[shard]?.inSync ?? []
        if members != inSync {
            inSync = members
            hasOtherMembers = true
        }
        let next = try await extend(run, upTo: end, in: state)
        current = next
        attemptedEnd = nil
        if next?.end == status.last.offset { hasOtherMembers = false }
        return next.map { $0.knownEnd < status.last.offset } ?? false
    }

    /// Periods count from 1970, so that all shards write at about the same time. The window ends
    /// with the shard that is furthest behind, and one manifest can list the segments of all.
    private func mayDefer(_ run: StreamRun, upTo last: StreamCut, within period: Duration) -> Bool {
        let length = period.wholeMilliseconds
        return attemptedEnd == nil && last.mark.time / length == run.knownTime / length
            && last.offset - run.end < settings.segmentByteLimit
    }

    /// A run begins where the listed one ends, or with an empty store, or else after a gap.
    private func begin(
        _ new: StreamRun, after listed: ArchiveSummary.Position?, _ status: StreamStatus
    ) async -> StreamRun? {
        var starts: [(origin: StreamRun.Origin, offset: UInt64)] = []
        let fork = status.commonEnd
        if let listed, let fork { starts.append((.continuation, min(listed.offset, fork))) }
        if status.first.mark.kind == .empty { starts.append((.empty, status.first.start)) }
        if leapt == new.history { starts = [] }
        starts.append((.gap, status.last.start))
        for (origin, offset) in starts
        where await source.read(new.history, from: offset, byteLimit: 1) != nil {
            var run = new
            run.origin = origin
            run.fork = origin == .continuation ? fork ?? 0 : 0
            run.start = offset
            run.end = offset
            run.knownEnd = offset
            return run
        }
        return nil
    }

    /// - Returns: Nil if the append-only log does not have the stream any more, or its time leaps.
    private func extend(
        _ run: StreamRun, upTo end: UInt64, in state: ClusterState
    ) async throws(ArchiveError) -> StreamRun? {
        let name = ArchiveNames(of: state.id).segment(run.segmentCount, of: run)
        let writer = ObjectWriter(name, in: location.writing(at: state.featureLevel))
        writer.append(SegmentHead(following: run).bytes)
        do throws(ArchiveError) {
            guard let (copied, hasNews) = try await copy(after: run, upTo: end, to: writer) else {
                await writer.abort()
                return nil
            }
            var next = copied
            // A copy stops at the segment limit, so it would never reach a higher limit.
            let idleByteLimit = min(settings.idleByteLimit, settings.segmentByteLimit)
            guard hasNews || hasOtherMembers || next.end - run.end >= idleByteLimit else {
                await writer.abort()
                var idle = run
                idle.knownEnd = next.knownEnd
                idle.knownTime = next.knownTime
                return idle
            }
            do throws(ArchiveError) { try await writer.finish() } catch {
                // An earlier attempt has written the same units, and its reply was lost.
                guard case .exists = error else { throw error }
            }
            next.segmentCount += 1
            next.byteCount += writer.byteCount
            return next
        } catch {
            await writer.abort()
            throw error
        }
    }

    /// Appends the stream to the segment, up to a mark.
    ///
    /// - Returns: The run up to that mark, and whether a restore needs the segment.
    private func copy(
        after run: StreamRun, upTo end: UInt64, to writer: ObjectWriter
    ) async throws(ArchiveError) -> (run: StreamRun, hasNews: Bool)? {
        var next = run
        var hasNews = run.segmentCount == 0
        var scanner = MarkScanner(at: run.end)
        var isFull: Bool { next.end - run.end >= settings.segmentByteLimit }
        while scanner.offset < end, !isFull {
            let start = scanner.offset
            let limit = Int(min(end - start, UInt64(location.sizes.readByteCount)))
            guard let bytes = await source.read(run.history, from: start, byteLimit: limit),
                let marks = bytes.withUnsafeBytes({ scanner.scan($0) })
            else { return nil }
            for (mark, offset, followsEffects) in marks where !isFull {
                // Any time may pass before a new primary begins.
                let mayPass = next.end == next.start || offset == firstMarkEnd
                if TimeMark.isSetback(from: next.last.time, to: mark.time)
                    || !mayPass && TimeMark.isSetback(from: mark.time, to: next.last.time)
                {
                    leapt = run.history
                    return nil
                }
                hasNews =
                    hasNews || followsEffects || mark.kind != .periodic
                    || mark.revision != next.last.revision
                next.note(mark, endingAt: offset)
            }
            let count = isFull ? Int(next.end - start) : bytes.count
            bytes[..<count].withUnsafeBytes { writer.append($0) }
            try await writer.upload()
        }
        return isFull || next.end == end ? (next, hasNews) : nil
    }
}

extension StreamRun {
    fileprivate mutating func note(_ mark: TimeMark, endingAt offset: UInt64) {
        if end == start { startTime = mark.time }
        end = offset
        last = mark
        knownEnd = offset
        knownTime = mark.time
        if mark.kind == .flush { flushes = flushes.suffix(Self.flushLimit - 1) + [mark.time] }
    }
}
