package import RaftConsensus
import WireCodec

// Recovery reads everything, decides, and only then changes files: a log that is refused is left as
// it was found.

/// The content of a log when it was opened.
package struct RecoveredLog<Command: Sendable & Equatable>: Equatable, Sendable {
    /// Whether no log was found: the node starts for the first time, or its directory was emptied.
    package var isNew: Bool
    /// Whether the log may lack votes or entries that the node had acknowledged. The caller sets
    /// this, because it cannot be seen from the log files.
    package var isLost = false
    /// Whether an operator has made the node the only voter with `--force-new-configuration`. The
    /// caller sets this.
    package var isForced = false
    package var hardState: HardState
    package var snapshot: SnapshotToInstall?
    /// The consecutive entries after the snapshot.
    package var entries: [RaftEntry<Command>]
    /// The repairs of damage from a crash, to be reported in the node's log output.
    package var repairs: [LogRepair]

    /// Whether the log has no term, vote, entry or snapshot.
    package var isBlank: Bool {
        hardState == HardState() && snapshot == nil && entries.isEmpty
    }
}

/// Something that a crash has left behind, and how recovery has repaired it.
package enum LogRepair: Hashable, Sendable {
    /// The last flush was incomplete, and its partial record was cut off.
    case cutTornTail(file: String, offset: Int, byteCount: Int)
    /// A received snapshot was already installed, but still had its temporary name, and was
    /// renamed.
    case finishedSnapshot(file: String)
    /// A file was removed, because it was unfinished or had been replaced by a newer one.
    case removed(file: String)
}

extension LogRepair: CustomStringConvertible {
    package var description: String {
        switch self {
        case .cutTornTail(let file, let offset, let byteCount):
            "\(file): discarded \(byteCount) bytes of an incomplete write at byte \(offset)"
        case .finishedSnapshot(let file): "\(file): completed an interrupted snapshot"
        case .removed(let file): "\(file): removed, because it was unfinished or outdated"
        }
    }
}

extension DurableLog {
    /// Opens the log of a directory, or makes a new one where there is none.
    ///
    /// A record that an unfinished flush has damaged is cut off. Such a record is the very last
    /// one, has no intact record after it, and was never reported as durable. Any other damage or
    /// gap throws an error that names the file and offset, and no file is changed.
    package static func open(
        on disk: Storage, settings: LogSettings = LogSettings()
    ) throws(LogError) -> (log: Self, recovered: RecoveredLog<Command>) {
        var recovery = LogRecovery<Storage, Command>(disk: disk)
        try recovery.find()
        if recovery.isNew {
            try recovery.removeLeftovers()
            return (
                try create(on: disk, settings: settings),
                RecoveredLog(
                    isNew: true, hardState: HardState(), snapshot: nil, entries: [],
                    repairs: recovery.repairs)
            )
        }
        try recovery.replay()
        try recovery.chooseSnapshot()
        let snapshot = try recovery.finish()
        let covered = snapshot?.point.index ?? .zero
        let log = Self(
            disk: disk, settings: settings, segments: recovery.segments,
            end: recovery.end, shape: recovery.shape, snapshotPoint: snapshot?.point)
        return (
            log,
            RecoveredLog(
                isNew: false, hardState: recovery.shape.hardState, snapshot: snapshot,
                entries: recovery.entries.filter { $0.index > covered },
                repairs: recovery.repairs)
        )
    }

    private static func create(
        on disk: Storage, settings: LogSettings
    ) throws(LogError) -> Self {
        let head = SegmentHead(
            sequence: 1, restarts: false, base: .origin, hardState: HardState())
        let end = try prepareSegment(
            head, after: End(offset: 0, preallocatedEnd: 0, checksum: 0, number: 1), on: disk)
        try commitSegment(head, on: disk)
        return Self(
            disk: disk, settings: settings,
            segments: [Segment(sequence: 1, lastIndexMax: .zero)], end: end, shape: LogShape(),
            snapshotPoint: nil)
    }
}

/// The steps that recover a log from the files of a directory.
struct LogRecovery<Storage: Disk, Command: WireCodable & Sendable & Equatable> {
    typealias Log = DurableLog<Storage, Command>

    private let disk: Storage
    private var snapshots: [SnapshotFile<Storage>] = []
    private var temporaryNames: [String] = []
    private var obsoleteNames: [String] = []
    private var chosenSnapshot: SnapshotFile<Storage>?
    private var isSnapshotUnnamed = false
    /// The last record in the log, which recovery writes again because it may not have reached the
    /// disk. For a segment with only its header, this is the whole file.
    private var lastRecord: (offset: Int, bytes: [UInt8]) = (0, [])
    private var tornByteCount = 0

    private(set) var segments: [Log.Segment] = []
    private(set) var shape = LogShape()
    private(set) var end = Log.End(offset: 0, preallocatedEnd: 0, checksum: 0, number: 0)
    private(set) var entries: [RaftEntry<Command>] = []
    private(set) var repairs: [LogRepair] = []

    init(disk: Storage) {
        self.disk = disk
    }

    var isNew: Bool { segments.isEmpty }

    private var activeName: String { LogSegment.name(segments[segments.count - 1].sequence) }

    // MARK: 1) Finding the files

    mutating func find() throws(LogError) {
        let names = try onDisk { () throws(DiskError) in try disk.list() }
        var sequences: [UInt64] = []
        for name in names.sorted() {
            if let sequence = LogSegment.sequence(ofName: name) {
                sequences.append(sequence)
            } else if let snapshot = SnapshotFile(name: name, on: disk) {
                snapshots.append(snapshot)
            } else if isTemporary(name) {
                temporaryNames.append(name)
            }
        }
        if sequences.isEmpty, let snapshot = snapshots.first {
            throw .missing(file: LogSegment.name(1), why: "found \(snapshot.name) but no Raft log")
        }
        try selectSegments(sequences)
    }

    private func isTemporary(_ name: String) -> Bool {
        guard name.hasSuffix(temporarySuffix) else { return false }
        let stem = String(name.dropLast(temporarySuffix.count))
        return LogSegment.sequence(ofName: stem) != nil
            || SnapshotFile(name: stem, on: disk) != nil
    }

    /// Selects the segment files to replay: the newest ones, back to one that begins with a
    /// received snapshot, or to a gap in the file numbers. A gap usually means that a crash
    /// interrupted the removal of old segments. If a segment was lost instead, recovery fails
    /// later, because no snapshot covers the missing entries.
    private mutating func selectSegments(_ sequences: [UInt64]) throws(LogError) {
        var rest = sequences.sorted()[...]
        while let sequence = rest.last {
            if let first = segments.first, first.sequence != sequence + 1 { break }
            rest.removeLast()
            segments.insert(Log.Segment(sequence: sequence, lastIndexMax: .zero), at: 0)
            if try readHead(sequence).restarts { break }
        }
        obsoleteNames += rest.map { LogSegment.name($0) }
    }

    private func readHead(_ sequence: UInt64) throws(LogError) -> SegmentHead {
        let name = LogSegment.name(sequence)
        let bytes = try onDisk { () throws(DiskError) in
            try disk.read(name, from: 0, count: LogSegment.headByteCountMax)
        }
        return try bytes.withUnsafeBufferPointer { (bytes) throws(LogError) in
            let head = try LogSegment.head(of: name, in: UnsafeRawBufferPointer(bytes)).head
            guard head.sequence == sequence else {
                throw .damaged(
                    file: name, offset: LogSegment.preambleByteCount,
                    why: """
                        the header says segment \(head.sequence), which does not match the file \
                        name
                        """)
            }
            return head
        }
    }

    // MARK: 2) Replaying the segments

    mutating func replay() throws(LogError) {
        for position in segments.indices {
            let name = LogSegment.name(segments[position].sequence)
            let bytes = try readWhole(name)
            try bytes.withUnsafeBufferPointer { (bytes) throws(LogError) in
                try replaySegment(position, name, UnsafeRawBufferPointer(bytes))
            }
        }
    }

    private func readWhole(_ name: String) throws(LogError) -> [UInt8] {
        try onDisk { () throws(DiskError) in
            let count = try disk.byteCount(of: name) ?? 0
            return try disk.read(name, from: 0, count: count)
        }
    }

    private mutating func replaySegment(
        _ position: Int, _ name: String, _ bytes: UnsafeRawBufferPointer
    ) throws(LogError) {
        let (head, headRecord) = try LogSegment.head(of: name, in: bytes)
        if position == 0 {
            shape = LogShape(hardState: head.hardState, base: head.base)
            end = Log.End(
                offset: 0, preallocatedEnd: 0, checksum: headRecord.previousChecksum,
                number: headRecord.number)
        } else if !shape.last.agrees(with: head.base) || head.hardState != shape.hardState {
            throw .damaged(
                file: name, offset: headRecord.offset,
                why: """
                    this Raft log segment does not continue the previous one: it starts after \
                    entry \(head.base.index) and the previous one ends at entry \
                    \(shape.lastIndex), or their terms or votes differ
                    """)
        }
        try step(over: headRecord, in: name)
        var lastOffset = 0
        while end.offset < bytes.count {
            guard let record = LogRecord(in: bytes, at: end.offset) else {
                if isRoom(bytes[end.offset...]) {
                    end.preallocatedEnd = bytes.count
                } else {
                    try cutTail(position, name, bytes)
                }
                break
            }
            try step(over: record, in: name)
            lastOffset = record.offset
            let payload = bytes[record.payloadOffset..<record.end]
            try follow(
                UnsafeRawBufferPointer(rebasing: payload), position, name, record.payloadOffset)
        }
        lastRecord = (lastOffset, [UInt8](bytes[lastOffset..<end.offset]))
    }

    /// Checks that the record's number and checksum chain continue the previous record, and
    /// advances past it.
    private mutating func step(over record: LogRecord, in name: String) throws(LogError) {
        guard record.number == end.number, record.previousChecksum == end.checksum else {
            throw .damaged(
                file: name, offset: record.offset,
                why: """
                    found record \(record.number) where record \(end.number) was expected, or the \
                    record is from a different log
                    """)
        }
        end = Log.End(
            offset: record.end, preallocatedEnd: record.end, checksum: record.checksum,
            number: record.number + 1)
    }

    private mutating func follow(
        _ payload: UnsafeRawBufferPointer, _ position: Int, _ name: String, _ offset: Int
    ) throws(LogError) {
        var reader = WireReader(payload)
        while reader.remaining > 0 {
            let start = offset + reader.offset
            let write: RaftWrite<Command>
            do throws(WireError) {
                write = try RaftWrite(fromLog: &reader)
            } catch {
                throw .unknownFormat(file: name, error)
            }
            if let fault = shape.follow(write) {
                throw .damaged(file: name, offset: start, why: fault)
            }
            if let index = write.truncateFrom, let first = entries.first?.index {
                let kept = max(0, min(entries.count, first.distance(to: index)))
                entries.removeLast(entries.count - kept)
            }
            entries += write.entries
            if let last = write.entries.last?.index {
                segments[position].lastIndexMax = max(segments[position].lastIndexMax, last)
            }
        }
    }

    /// Whether the bytes are all preallocated zeros. If a record was written there and lost, then
    /// either it was never reported as durable, or the head of the next segment reveals the loss.
    private func isRoom(_ bytes: Slice<UnsafeRawBufferPointer>) -> Bool {
        bytes.allSatisfy { $0 == 0 }
    }

    /// Treats a damaged record as an interrupted last write, to be cut off. Throws if an intact
    /// record or another segment follows, because the damaged record must then have been flushed
    /// once.
    private mutating func cutTail(
        _ position: Int, _ name: String, _ bytes: UnsafeRawBufferPointer
    ) throws(LogError) {
        let successor = LogRecord.successor(in: bytes, behind: end.offset, laterThan: end.number)
        if let successor {
            throw .damaged(
                file: name, offset: end.offset,
                why: """
                    record \(end.number) is corrupt, but the later record \(successor.number) at \
                    byte \(successor.offset) is intact
                    """)
        }
        guard position == segments.count - 1 else {
            throw .damaged(
                file: name, offset: end.offset,
                why: "record \(end.number) is corrupt and is not in the last segment")
        }
        tornByteCount = bytes.count - end.offset
    }

    // MARK: 3) Choosing the snapshot

    mutating func chooseSnapshot() throws(LogError) {
        let base = shape.base
        // Only the newest snapshot must match the log. A power cut can bring back an older, deleted
        // snapshot whose last entry is no longer in the log.
        if let newest = snapshots.last, newest.index >= base.index {
            guard shape.term(at: newest.index) == newest.term else {
                throw .damaged(
                    file: newest.name, offset: 0,
                    why: """
                        the snapshot ends at entry \(newest.index) of \(newest.term), which is not \
                        in the Raft log (\(base.index) to \(shape.lastIndex))
                        """)
            }
            chosenSnapshot = snapshots.removeLast()
        }
        obsoleteNames += snapshots.map(\.name)
        guard chosenSnapshot == nil, base.index > .zero else { return }
        let wanted = SnapshotFile(index: base.index, term: base.term ?? .zero, on: disk)
        guard temporaryNames.contains(wanted.temporaryName) else {
            throw .missing(
                file: wanted.name,
                why: """
                    the Raft log starts after entry \(base.index), and no snapshot covers the \
                    earlier entries
                    """)
        }
        temporaryNames.removeAll { $0 == wanted.temporaryName }
        chosenSnapshot = wanted
        isSnapshotUnnamed = true
    }

    // MARK: 4) Repairing the files

    /// Reads the snapshot, puts the files in order, and makes durable what was read.
    mutating func finish() throws(LogError) -> SnapshotToInstall? {
        let snapshot = try recoverSnapshot()
        let name = activeName
        let end = end
        if tornByteCount > 0 {
            repairs.append(
                .cutTornTail(file: name, offset: end.offset, byteCount: tornByteCount))
            try onDisk { () throws(DiskError) in try disk.truncate(name, to: end.offset) }
        }
        // Write the last record again and flush it. The previous process may have died of a failed
        // flush, which leaves pages in the cache that seem written but are not on the disk.
        let last = lastRecord
        try onDisk { () throws(DiskError) in
            try disk.write(last.bytes, to: name, at: last.offset)
            try disk.flush(name)
            try disk.flushDirectory()
        }
        try removeLeftovers()
        return snapshot
    }

    private mutating func recoverSnapshot() throws(LogError) -> SnapshotToInstall? {
        guard let file = chosenSnapshot else { return nil }
        if isSnapshotUnnamed {
            try file.commit()
            repairs.append(.finishedSnapshot(file: file.name))
        }
        return try file.read()
    }

    mutating func removeLeftovers() throws(LogError) {
        for name in obsoleteNames + temporaryNames {
            try onDisk { () throws(DiskError) in try disk.remove(name) }
            repairs.append(.removed(file: name))
        }
    }
}
