package import DurableLog
import EmberCluster
import Keyspace
package import ShardReplication

/// A log that is ready for more, and how it was found.
package struct RecoveredAppendOnlyLog<Storage: Disk> {
    package let log: AppendOnlyLog<Storage>
    /// Records that were replayed, from the last whole base on.
    package let recordCount: UInt64
    /// Size of these records on the disk.
    package let byteCount: Int
    /// A description of what a crash had left; nil when nothing had to be repaired.
    package let repair: String?
    /// What the log lacks.
    package let loss: JournalLoss
    /// A description of the damage, and the name of the files that it has made useless, if any.
    package let damage: (reason: String, setAside: SetAsideID?)?
}

extension RecoveredAppendOnlyLog: Sendable where Storage: Sendable {}

/// Counts the bytes of a recovery.
package struct AppendOnlyLogProgress {
    /// Gets the size of the log at the start, and later that of each part that is read again.
    let willRead: (Int) -> Void
    /// Gets the size of each piece that was read.
    let didRead: (Int) -> Void

    package init(
        willRead: @escaping (Int) -> Void = { _ in }, didRead: @escaping (Int) -> Void = { _ in }
    ) {
        self.willRead = willRead
        self.didRead = didRead
    }
}

extension AppendOnlyLog {
    /// Reads the log of a former process, and repairs what a crash has left at its end.
    ///
    /// A damaged log is cut, and the rest is set aside, if the shard has other members or the
    /// operator accepts the loss. Otherwise no file is changed.
    ///
    /// - Parameters:
    ///   - acceptsLoss: Whether the operator wants the node to go on with what is left.
    ///   - sink: Gets the records that make up the store. After an error, what it has is void.
    /// - Throws: ``AppendOnlyLogError``, also for damage that is not repaired.
    package static func recover(
        on disk: Storage, settings: AppendOnlyLogSettings = AppendOnlyLogSettings(),
        acceptsLoss: Bool = false, into sink: AppendOnlyLogSink,
        progress: AppendOnlyLogProgress = AppendOnlyLogProgress()
    ) throws(AppendOnlyLogError) -> RecoveredAppendOnlyLog<Storage> {
        var replay = AppendOnlyLogReplay(into: sink)
        let scan = try AppendOnlyLogScan(disk, knowing: settings.versions, &replay, progress)
        if let damage = scan.damage, !acceptsLoss, !scan.hasPeers { throw damage }
        let id = scan.damage == nil ? nil : try setAsideID(for: scan, on: disk)
        try repair(scan, settingAside: id, on: disk, progress)
        try replay.finish(scan, on: disk, progress)
        let hasCheckpoint = try id == nil ? ensureCheckpoint(for: scan, on: disk) : true
        let setAside = try hasFiles(of: id, on: disk) ? id : nil
        return RecoveredAppendOnlyLog(
            log: AppendOnlyLog(disk, settings, scan, hasCheckpoint: hasCheckpoint),
            recordCount: scan.nextNumber - scan.bases.start.number,
            byteCount: scan.position - scan.bases.start.position,
            repair: id == nil ? scan.repair : nil, loss: scan.loss,
            damage: scan.damage.map { (reason: $0.fault, setAside: setAside) })
    }

    /// Records that have vanished leave nothing to set aside.
    private static func hasFiles(
        of id: SetAsideID?, on disk: Storage
    ) throws(AppendOnlyLogError) -> Bool {
        guard let id else { return false }
        let entries = try onDisk { () throws(DiskError) in try SetAsideFiles.list(on: disk) }
        return entries.contains { $0.id == id }
    }

    /// Gives a new log its first checkpoint. One that no record mentions yet is written again,
    /// because its flush may have failed.
    ///
    /// - Returns: False if the disk has no room for it.
    private static func ensureCheckpoint(
        for scan: AppendOnlyLogScan, on disk: Storage
    ) throws(AppendOnlyLogError) -> Bool {
        guard !scan.hadCheckpoint else { return true }
        do throws(AppendOnlyLogError) {
            try KeyCheckpoint(flushed: scan.nextNumber - 1, hasPeers: scan.hasPeers)
                .write(to: disk, flushing: true)
            return true
        } catch {
            guard error.isRetryable else { throw error }
            return false
        }
    }

    /// Also makes sure that the checkpoint proves the damage. The records that do may go now, and
    /// the log does not say yet that it was cut.
    private static func setAsideID(
        for scan: AppendOnlyLogScan, on disk: Storage
    ) throws(AppendOnlyLogError) -> SetAsideID {
        let flushed = max(scan.checkpoint?.flushed ?? 0, scan.nextNumber)
        try KeyCheckpoint(flushed: flushed, hasPeers: scan.hasPeers)
            .write(to: disk, flushing: true)
        var mixer = SplitMix64(seed: flushed &<< 32 ^ scan.nextNumber ^ UInt64(scan.position) << 16)
        return SetAsideID(.damaged, mixer.next())
    }

    /// Each step leaves a log that the next process reads in the same way.
    private static func repair(
        _ scan: AppendOnlyLogScan, settingAside id: SetAsideID?, on disk: Storage,
        _ progress: AppendOnlyLogProgress
    ) throws(AppendOnlyLogError) {
        // From here on, the size of a file is the end of its records again.
        for segment in scan.padded {
            try onDisk { () throws(DiskError) in
                try disk.truncate(segment.name, to: segment.byteCount)
            }
        }
        for name in scan.surplus.reversed() { try remove(name, settingAside: id, on: disk) }
        try onDisk { () throws(DiskError) in
            for name in try disk.list() where name.hasPrefix(SpillFile.prefix) {
                try disk.remove(name)
            }
            if let last = scan.segments.last, let size = try disk.byteCount(of: last.name),
                size != last.byteCount
            {
                if let id {
                    try SetAsideFiles.write(
                        disk.read(last.name, from: last.byteCount, count: size - last.byteCount),
                        to: "\(last.name).from-\(last.byteCount)", of: id, on: disk)
                }
                try disk.truncate(last.name, to: last.byteCount)
            }
            try writeUnflushedAgain(scan, on: disk, progress)
            // A killed process may have left bytes that only the kernel has.
            for segment in scan.segments { try disk.flush(segment.name) }
            if !scan.segments.isEmpty { try disk.flushDirectory() }
        }
    }

    /// After a failed flush, Linux keeps pages that look written, and later flushes pass over them.
    /// The next power cut would leave a hole among records that count as flushed.
    private static func writeUnflushedAgain(
        _ scan: AppendOnlyLogScan, on disk: Storage, _ progress: AppendOnlyLogProgress
    ) throws(DiskError) {
        guard let mark = scan.firstUnflushed, mark.number < scan.nextNumber else { return }
        let portion = 1 << 20
        let parts = scan.segments[scan.segment(of: mark)...].map {
            (segment: $0, start: $0.firstNumber < mark.number ? mark.offset : 0)
        }
        progress.willRead(parts.reduce(0) { $0 + $1.segment.byteCount - $1.start })
        for (segment, start) in parts {
            for offset in stride(from: start, to: segment.byteCount, by: portion) {
                let bytes = try disk.read(segment.name, from: offset, count: portion)
                progress.didRead(bytes.count)
                do throws(DiskError) {
                    try disk.write(bytes, to: segment.name, at: offset)
                } catch {
                    // A file system that copies on write needs room. A full one must still start.
                    guard error.reason == .full else { throw error }
                    return
                }
            }
        }
    }
}
