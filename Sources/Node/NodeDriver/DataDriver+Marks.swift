// The driver's part in time marks, the timestamps in the stream that point-in-time recovery uses
// (see "The archive" in KeyArchive/DESIGN.md). It runs the `MarkWriter`, and answers the archiver
// and requests for restore points. None of that waits for a slow script.

import ArchiveReplay
import EmberCluster
import ShardReplication
import SlotMigration

extension DataDriver {
    private var isLeading: Bool { ledHistory != nil && !replicator.isPaused }

    /// Writes a mark if one is due. A step must follow, which takes it to replicas and the disk.
    func writeMark(at now: Instant) {
        if marks.isOn { marks.advance(isLeading: isLeading, at: now) }
    }

    /// Lets the key mover continue. Keys of open slots may have been waiting for a time mark, or
    /// for the end of a write pause.
    func resumeKeyMover(at now: Instant) {
        writeMark(at: now)
        if keyMover.isBusy, !store.areKeysBusy { keyMover.advance(at: now) }
    }

    func streamStatus(comparedWith history: History?) -> StreamStatus? {
        guard ledHistory != nil,
            let (first, last) = marks.range(releasedThrough: member.releasedOffset)
        else { return nil }
        return StreamStatus(
            first: first, last: last,
            commonEnd: history.flatMap { store.histories?.commonEnd(with: $0) })
    }

    /// Pauses writes for a restore point, by the same back pressure that a slow link causes. A
    /// batch of commands that has begun may finish: its requests are older than this pause, so they
    /// cannot depend on a write that follows the restore point.
    func pauseWrites(_ token: UInt64, until end: Instant, at now: Instant) -> Bool {
        guard isLeading, marks.pause(token, until: end) else { return false }
        limitWriters(at: now)
        return true
    }

    func markPoint(_ token: UInt64, at now: Instant) -> StreamCut? {
        defer { resumeKeyMover(at: now) }
        return marks.markPoint(token, at: now)
    }

    /// The offset without the time marks that directly precede it, so that a client waits only for
    /// its writes and not for the marks after them.
    func offsetOfWrites(before offset: UInt64) -> UInt64 {
        store.log.withBacklog { $0.marks.offsetBeforeMarks(endingAt: offset) }
    }
}
