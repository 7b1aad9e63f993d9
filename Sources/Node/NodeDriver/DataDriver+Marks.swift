// The driver's part in time marks, the timestamps in the stream that point-in-time recovery uses
// (see "The archive" in KeyArchive/DESIGN.md). It runs the `MarkWriter`, and answers the archiver
// and requests for restore points. None of that waits for a slow script.

import ArchiveReplay
import EmberCluster
import ShardReplication
import SlotMigration

extension DataDriver {
    private var isLeading: Bool { ledHistory != nil && !replicator.isPaused }

    /// Writes a timestamp for point-in-time recovery into the replication stream, if one is due.
    /// Call `step` afterwards, which sends it to the replicas and the disk.
    func writeMark(at now: Instant) {
        if marks.isOn { marks.advance(isLeading: isLeading, at: now) }
    }

    /// Resumes the key-by-key moves of `MIGRATE`. They may have been waiting for a timestamp in the
    /// replication stream, or for the end of a write pause.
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

    /// Returns the replication offset at which the last real write before `offset` ends. It leaves
    /// out the timestamps for point-in-time recovery that follow the write, so that a client does
    /// not wait for those to be replicated.
    func offsetOfWrites(before offset: UInt64) -> UInt64 {
        store.log.withBacklog { $0.marks.offsetBeforeMarks(endingAt: offset) }
    }
}
