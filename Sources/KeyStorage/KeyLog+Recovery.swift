package import DurableLog
import EmberCluster
package import ShardReplication

/// A log that is ready for more, and how it was found.
package struct RecoveredKeyLog<Storage: Disk> {
    package let log: KeyLog<Storage>
    package let recordCount: UInt64
    package let byteCount: Int
    /// The damage of a crash, in words; nil when nothing was to be repaired.
    package let repair: String?
}

extension RecoveredKeyLog: Sendable where Storage: Sendable {}

extension KeyLog {
    /// Reads the log of a former process, and repairs what a crash has left at its end.
    ///
    /// - Parameters:
    ///   - take: Gets the records that make up the store, in order.
    ///   - endFile: Called behind the last record of each file. What `take` has put off is done
    ///     here, so that an error names the right file.
    /// - Throws: ``KeyLogError``, also when records are lost that had been flushed.
    package static func recover(
        on disk: Storage, settings: KeyLogSettings = KeyLogSettings(),
        _ take: (StoreJournal.Kind, UnsafeRawBufferPointer) throws(LinkEnd) -> Void,
        endFile: () throws(LinkEnd) -> Void = {}
    ) throws(KeyLogError) -> RecoveredKeyLog<Storage> {
        let scan = try KeyLogScan(disk)
        try repair(scan, on: disk)
        try replay(scan, on: disk, take, endFile)
        return RecoveredKeyLog(
            log: KeyLog(disk, settings, scan),
            recordCount: scan.nextNumber - scan.bases.start.number,
            byteCount: scan.position - scan.bases.start.position, repair: scan.repair)
    }

    /// Each step leaves a log that the next process reads in the same way.
    private static func repair(_ scan: KeyLogScan, on disk: Storage) throws(KeyLogError) {
        try remove(scan.surplus.reversed(), from: disk)
        try onDisk { () throws(DiskError) in
            if let last = scan.segments.last, try disk.byteCount(of: last.name) != last.byteCount {
                try disk.truncate(last.name, to: last.byteCount)
            }
            // A killed process may have left bytes that only the kernel has.
            for segment in scan.segments { try disk.flush(segment.name) }
            if !scan.segments.isEmpty { try disk.flushDirectory() }
        }
    }

    private static func replay(
        _ scan: KeyLogScan, on disk: Storage,
        _ take: (StoreJournal.Kind, UnsafeRawBufferPointer) throws(LinkEnd) -> Void,
        _ endFile: () throws(LinkEnd) -> Void
    ) throws(KeyLogError) {
        let start = scan.bases.start
        let first = scan.segment(of: start)
        // The copies of a base that is not whole are skipped. They only repeat earlier records.
        var takesCopies = true
        for index in scan.segments.indices[first...] {
            var reader = try KeySegmentReader(scan.segments[index].name, on: disk)
            if index == first { reader.go(to: start.offset) }
            while !reader.isAtEnd {
                let offset = reader.position
                let name = reader.name
                let isThere = try reader.next(isChecked: true) {
                    record, payload throws(KeyLogError) in
                    let kind = StoreJournal.Kind(rawValue: UInt8(truncatingIfNeeded: record.kind))!
                    if kind == .base, record.number > start.number { takesCopies = false }
                    guard kind != .copy || takesCopies else { return }
                    try restore(from: name, offset) { () throws(LinkEnd) in
                        try take(kind, payload)
                    }
                }
                guard isThere else {
                    throw .damaged(file: name, offset: offset, why: "it has changed meanwhile")
                }
            }
            try restore(from: reader.name, reader.position, endFile)
        }
    }

    private static func restore(
        from file: String, _ offset: Int, _ step: () throws(LinkEnd) -> Void
    ) throws(KeyLogError) {
        do throws(LinkEnd) {
            try step()
        } catch {
            throw .contradictory(file: file, offset: offset, why: "\(error)")
        }
    }
}
