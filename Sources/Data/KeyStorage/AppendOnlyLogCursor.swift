// Reads the stream of effects from the append-only log's files, for the archiver (see "The archive"
// in KeyArchive/DESIGN.md). It runs on a thread of its own, and takes the writer's lock only to
// search the index.

import DurableLog
package import EmberCluster
import ShardReplication
import WireCodec

/// The records of one file from an entry on. They never change, but the file may be removed.
struct StreamExtent: Sendable {
    let start: IndexEntry
    /// The file has one of these names. It gets the later one when it is kept.
    let names: [String]
    /// Where its last record ends.
    let byteCount: Int
}

/// The record in which the last read has ended. A read that goes on from there neither searches
/// for it, nor checks it again if it is large.
package struct AppendOnlyLogCursor: Sendable {
    fileprivate var last: (history: History, entry: IndexEntry, checksum: UInt32)?

    /// Before the first read.
    package init() {}
}

extension AppendOnlyLogHost {
    /// Returns at least one byte of the stream from the offset on, and at most `byteLimit`. Their
    /// records have passed their checksums. It waits for the disk.
    ///
    /// - Returns: Nil if the files do not have these bytes, or the store is in another history.
    package func readStream(
        of history: History, from offset: UInt64, byteLimit: Int,
        _ cursor: inout AppendOnlyLogCursor
    ) -> [UInt8]? {
        var found = withWriter { $0.log.extent(of: history, at: offset) }
        while let extent = found {
            var reader = ExtentReader(extent, of: history, on: disk)
            let bytes = reader.read(from: offset, byteLimit: max(1, byteLimit), &cursor)
            found = withWriter { $0.log.extent(of: history, at: offset) }
            if found != nil, !bytes.isEmpty { return bytes }
            guard found?.names == extent.names else { continue }
            // The archiver would fail at the damage again and again. It goes on after a gap.
            if !reader.lacksDescriptor { withWriter { $0.giveUpStream() } }
            break
        }
        return nil
    }
}

/// Holds one window of a file in memory, however large its records are.
private struct ExtentReader<Storage: Disk> {
    private static var windowByteCount: Int { 256 << 10 }

    /// Whether a read has failed for a reason that passes.
    private(set) var lacksDescriptor = false
    private let extent: StreamExtent
    private let history: History
    private let disk: Storage
    private var window: [UInt8] = []
    private var windowStart = 0

    init(_ extent: StreamExtent, of history: History, on disk: Storage) {
        self.extent = extent
        self.history = history
        self.disk = disk
    }

    /// Ends early at the end of the file, and before a record that is not intact.
    mutating func read(from start: UInt64, byteLimit: Int, _ cursor: inout AppendOnlyLogCursor)
        -> [UInt8]
    {
        var entry = extent.start
        var bytes: [UInt8] = []
        if let last = cursor.last, last.history == history, last.entry.segment == entry.segment,
            last.entry.position > entry.position, last.entry.offset <= start
        {
            entry = last.entry
        }
        while bytes.count < byteLimit, let record = intactRecord(at: entry, &cursor) {
            if record.kind == UInt32(StoreJournal.Kind.effects.rawValue) {
                let skipped = Int(start + UInt64(bytes.count) - entry.offset)
                let count = min(record.payloadByteCount - skipped, byteLimit - bytes.count)
                let position = entry.position + KeyRecord.headByteCount + skipped
                guard forEachPiece(from: position, count: count, { bytes += $0 }) else { break }
                entry.offset += UInt64(record.payloadByteCount)
            }
            entry.position += record.byteCount
        }
        return bytes
    }

    /// Records that are skipped are checked too, because their lengths decide the offsets.
    private mutating func intactRecord(
        at entry: IndexEntry, _ cursor: inout AppendOnlyLogCursor
    ) -> KeyRecord? {
        let rest = extent.byteCount - entry.position
        guard let head = load(KeyRecord.headByteCount, at: entry.position),
            let record = window[head].withUnsafeBytes({ KeyRecord($0, byteLimit: rest) })
        else { return nil }
        if record.byteCount <= Self.windowByteCount {
            guard let range = load(record.byteCount, at: entry.position),
                window[range].withUnsafeBytes(record.isIntact)
            else { return nil }
        } else if cursor.last?.entry != entry || cursor.last?.checksum != record.checksum {
            var crc = CRC32C()
            let covered = (position: entry.position + 4, count: record.byteCount - 4)
            guard forEachPiece(from: covered.position, count: covered.count, { crc.add($0) }),
                crc.value == record.checksum
            else { return nil }
        }
        cursor.last = (history, entry, record.checksum)
        return record
    }

    /// - Returns: False if the file does not have all of these bytes.
    private mutating func forEachPiece(
        from start: Int, count: Int, _ body: (UnsafeRawBufferPointer) -> Void
    ) -> Bool {
        for position in stride(from: start, to: start + count, by: Self.windowByteCount) {
            let count = min(Self.windowByteCount, start + count - position)
            guard let range = load(count, at: position) else { return false }
            window[range].withUnsafeBytes(body)
        }
        return true
    }

    /// - Returns: Where the window has these bytes; nil if the file does not have them.
    private mutating func load(_ count: Int, at position: Int) -> Range<Int>? {
        guard count <= extent.byteCount - position else { return nil }
        if position < windowStart || position + count > windowStart + window.count {
            window = []
            windowStart = position
            let size = min(Self.windowByteCount, extent.byteCount - position)
            for name in extent.names where window.isEmpty {
                do throws(DiskError) {
                    window = try disk.readConcurrently(name, from: position, count: size)
                } catch {
                    if error.reason == .noDescriptor { lacksDescriptor = true }
                }
            }
        }
        let start = position - windowStart
        return start + count <= window.count ? start..<start + count : nil
    }
}
