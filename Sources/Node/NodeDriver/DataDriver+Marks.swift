// The driver's part in marks of time (see "The archive" in KeyArchive/DESIGN.md): it gives the
// `MarkWriter` its turns, and answers the archiver and the restore points. None of that waits for a
// slow script.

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

    /// Keys of open slots wait for a mark, and for the end of a pause.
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

    /// Writers wait as they do for a slow link. A batch of commands that has begun may go on: its
    /// requests are older than this pause, so they depend on no write behind a point of it.
    func pauseWrites(_ token: UInt64, until end: Instant, at now: Instant) -> Bool {
        guard isLeading, marks.pause(token, until: end) else { return false }
        limitWriters(at: now)
        return true
    }

    func markPoint(_ token: UInt64, at now: Instant) -> StreamCut? {
        defer { resumeKeyMover(at: now) }
        return marks.markPoint(token, at: now)
    }

    /// A client does not wait for the marks behind its writes.
    func offsetOfWrites(before offset: UInt64) -> UInt64 {
        store.log.withBacklog { $0.marks.offsetBeforeMarks(endingAt: offset) }
    }
}
