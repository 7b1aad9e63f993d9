package import EmberCluster
import Keyspace

/// Tracks the timestamps, called marks, in a store's replication stream, whether this node or its
/// primary wrote them (see "The archive" in KeyArchive/DESIGN.md).
///
/// Owner: the ``Backlog``, under its lock.
package struct StreamMarks: Sendable {
    /// Whether a timestamp mark is written before each command that removes all keys.
    var isOn = false
    /// The append-only log keeps the stream from this offset on for the archive; `max`: none of it.
    package internal(set) var keptFrom = UInt64.max
    /// The latest timestamp mark. Log rewrites and full copies begin with it, so that every future
    /// primary knows it.
    package private(set) var last: TimeMark?
    /// The start and end offsets of the latest run of consecutive marks.
    private var run: (start: UInt64, end: UInt64) = (0, 0)

    /// Returns `offset` minus the timestamp marks directly before it. Only the latest consecutive
    /// marks are known.
    @inline(__always)
    package func offsetBeforeMarks(endingAt offset: UInt64) -> UInt64 {
        offset <= run.end ? min(offset, run.start) : offset
    }

    /// Finds and records the timestamp marks in `units`. `start` is the offset of these bytes in
    /// the stream; nil if they belong to a full copy.
    mutating func note(_ units: UnsafeRawBufferPointer, at start: UInt64?) {
        var offset = start ?? 0
        EffectHead.forEachUnit(in: units) { head, body in
            defer { offset += UInt64(head.unitByteCount) }
            guard head.kind == .mark, let mark = TimeMark(body: body) else { return }
            last = mark
            guard start != nil else { return }
            run = (run.end == offset ? run.start : offset, offset + TimeMark.byteCount)
        }
    }

    /// Forgets all marks, because another stream begins.
    mutating func restart() {
        last = nil
        run = (0, 0)
    }

    /// The time for the next mark: the clock's `time`, but later than the last mark, unless the
    /// clock has been set back by more than a minute.
    func time(notBefore time: Int64) -> Int64 {
        guard let last, !TimeMark.isSetback(from: last.time, to: time) else { return time }
        return max(time, min(last.time, .max - 1) + 1)
    }
}

extension BacklogAccess {
    /// The end offset of the stream, excluding trailing timestamp marks. A store that has the
    /// stream up to here has all writes.
    package var effectsEnd: UInt64 { withBacklog { $0.effectsEnd } }

    package func flushMarkTime(at now: Int64) -> Int64? {
        let marks = withBacklog { $0.marks }
        guard marks.isOn else { return nil }
        // Each mark is at least a millisecond later than the last. Consecutive flushes share one
        // mark, because their marks would otherwise run ahead of the clock.
        let time = marks.time(notBefore: now)
        return marks.last?.kind == .flush && time > now ? time - 1 : time
    }

    package func markFlush(at time: Int64, revision: Revision) {
        withBacklog { backlog in
            guard backlog.marks.last?.time != time || backlog.marks.last?.kind != .flush else {
                return
            }
            _ = backlog.mark(.flush, at: time, revision: revision)
        }
    }
}
