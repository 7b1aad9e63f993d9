// The keys of a node on its disk (DESIGN D15): the records of the store's journal, in segments.
//
// Writing hands bytes to the kernel, so they survive the end of the process. Flushing makes them
// survive the end of the machine. The two may run on different threads: whoever writes does not
// wait for a flush. Now and then the journal has copies of all keys, a *base*. When a base is whole
// and flushed, the segments before it are removed, oldest first.

package import DurableLog
@_spi(Mutants) import EmberCluster
package import ShardReplication

package struct KeyLogSettings: Sendable {
    /// Lower: more files. Higher: space is given back later.
    package var segmentByteLimit = 64 << 20
    /// A log of this size is worth a new base, if it has also doubled since the last one, or is
    /// four times as large as the keys. The same as Redis' `auto-aof-rewrite-min-size`.
    package var baseByteLimit = 64 << 20
    /// How often a writer looks at the free space. The log must leave some to the node's own state.
    package var lookInterval = 16 << 20

    package init() {}
}

extension KeyLog: Sendable where Storage: Sendable {}

/// Invariants: `segments` follow each other without a gap; `flushed < nextNumber`; all records from
/// the start of the last whole base on are in `segments`.
package struct KeyLog<Storage: Disk> {
    /// The part of the log that one flush makes durable.
    package struct Flush: Sendable {
        fileprivate let files: [String]
        fileprivate let hasNewNames: Bool
        fileprivate let through: UInt64
        /// The stream's offset that is safe when the flush is done.
        package let offset: UInt64
    }

    /// The void records that one cut removes.
    package struct Cut: Sendable {
        /// The newest first.
        fileprivate let files: [String]
        /// The segment in which they begin.
        fileprivate let last: String
        fileprivate let mark: KeyLogMark
    }

    private let disk: Storage
    private let settings: KeyLogSettings
    private(set) var segments: [KeyLogPart]
    private(set) var nextNumber: UInt64
    /// Records up to this one are on stable storage.
    private(set) var flushed: UInt64
    private var bases: KeyLogBases
    private var position: Int
    private var offset: UInt64 = 0
    private var dirty: [String] = []
    private var hasNewNames = false
    /// Written since the last flush began.
    package private(set) var unflushedByteCount = 0
    private var output: [UInt8] = []
    private var untilLook = 0

    init(_ disk: Storage, _ settings: KeyLogSettings, _ found: KeyLogScan) {
        self.disk = disk
        self.settings = settings
        segments = found.segments
        nextNumber = found.nextNumber
        flushed = found.nextNumber - 1
        bases = found.bases
        position = found.position
    }

    /// Size of all segments.
    package var byteCount: Int { segments.reduce(0) { $0 + $1.byteCount } }

    /// Size of the part that begins with the last whole base.
    package var usedByteCount: Int { position - bases.start.position }

    package var isFlushDue: Bool { !dirty.isEmpty }

    package var isBaseUnderWay: Bool { bases.isBaseUnderWay }

    /// Whether a new base would free much space.
    ///
    /// - Parameter keyByteCount: Memory of the keys, about the size of a new base.
    package func needsBase(for keyByteCount: Int) -> Bool {
        let worthwhile = min(2 * bases.byteCount, 4 * keyByteCount)
        return !isBaseUnderWay && usedByteCount >= max(settings.baseByteLimit, worthwhile)
    }

    // MARK: Writing

    /// Hands the records to the kernel. ``needsCut(before:)`` must be false for them.
    ///
    /// - Throws: Nothing was written. If the error is retryable, the same records may be written
    ///   later, and must be before others.
    package mutating func write(_ batch: StoreJournal.Batch) throws(KeyLogError) {
        guard !batch.isEmpty else { return }
        precondition(!needsCut(before: batch), "void records are in the way of another copy")
        try checkSpace(for: batch.byteCount)
        if segments.last.map({ $0.byteCount >= settings.segmentByteLimit }) ?? true {
            try beginSegment()
        }
        let last = segments.count - 1
        let before = (nextNumber, bases)
        output.removeAll(keepingCapacity: output.capacity <= 2 << 20)
        batch.forEach { add($0, $1) }
        do throws(KeyLogError) {
            try onDisk { () throws(DiskError) in
                try disk.write(output, to: segments[last].name, at: segments[last].byteCount)
            }
        } catch {
            (nextNumber, bases) = before
            throw error
        }
        segments[last].byteCount += output.count
        position += output.count
        untilLook -= output.count
        unflushedByteCount += output.count
        offset = batch.end
        noteDirty(segments[last].name)
    }

    private mutating func add(_ kind: StoreJournal.Kind, _ payload: UnsafeRawBufferPointer) {
        let mark = KeyLogMark(
            number: nextNumber, offset: segments[segments.count - 1].byteCount + output.count,
            position: position + output.count)
        KeyRecord.append(kind, payload, number: nextNumber, flushed: flushed, to: &output)
        nextNumber += 1
        bases.note(kind, at: mark)
    }

    private mutating func noteDirty(_ name: String) {
        if dirty.last != name { dirty.append(name) }
    }

    /// Refuses the records when only the reserve is left. The node's own state is on the same
    /// volume and needs that space.
    private mutating func checkSpace(for byteCount: Int) throws(KeyLogError) {
        guard untilLook <= byteCount else { return }
        if disk.space()?.isShort == true {
            let file = segments.last?.name ?? KeySegment.name(nextNumber)
            throw .disk(.diskFull(DiskError(.write, file: file, reason: .full)))
        }
        untilLook = settings.lookInterval
    }

    private mutating func beginSegment() throws(KeyLogError) {
        let segment = KeyLogPart(
            firstNumber: nextNumber, byteCount: KeySegment.preambleByteCount)
        try onDisk { () throws(DiskError) in
            try disk.create(segment.name)
            try disk.write(KeySegment.preamble, to: segment.name, at: 0)
        }
        segments.append(segment)
        position += segment.byteCount
        hasNewNames = true
        noteDirty(segment.name)
    }

    // MARK: Flushing

    /// The work of the next flush; nil when everything is flushed.
    package mutating func beginFlush() -> Flush? {
        guard !dirty.isEmpty else { return nil }
        defer { (dirty, hasNewNames, unflushedByteCount) = ([], false, 0) }
        return Flush(
            files: dirty, hasNewNames: hasNewNames, through: nextNumber - 1, offset: offset)
    }

    /// Waits for the disk. May run while others write. After an error the process must end.
    package static func carryOut(_ flush: Flush, on disk: Storage) throws(KeyLogError) {
        try onDisk { () throws(DiskError) in
            for file in flush.files where !Mutant.keysNotFlushed.isPlanted {
                try disk.flush(file)
            }
            if flush.hasNewNames { try disk.flushDirectory() }
        }
    }

    /// - Returns: Files that are not needed any more, oldest first. Hand them to
    ///   ``remove(_:from:)``.
    package mutating func endFlush(_ flush: Flush) -> [String] {
        flushed = max(flushed, flush.through)
        // The end of a base may have been written since the flush began.
        let end = Mutant.oldKeysRemovedEarly.isPlanted ? nextNumber - 1 : flushed
        guard bases.flushed(through: end) else { return [] }
        let count = segments.dropFirst().prefix { $0.firstNumber <= bases.start.number }.count
        let old = segments[..<count].map(\.name)
        segments.removeFirst(count)
        return old
    }

    /// Each removal is durable before the next one, so that no gap can be left.
    package static func remove(_ files: [String], from disk: Storage) throws(KeyLogError) {
        try onDisk { () throws(DiskError) in
            for file in files {
                try disk.remove(file)
                try disk.flushDirectory()
            }
        }
    }
    // MARK: Cutting

    /// Whether void records must be removed before these are written: the batch begins a copy of
    /// another store, and the last one did not come to its end. Otherwise a link that breaks again
    /// and again would fill the disk.
    package func needsCut(before batch: StoreJournal.Batch) -> Bool {
        bases.unfinished != nil && batch.beginsAnew
    }

    /// The records that are void, if ``needsCut(before:)`` says so. Until ``endCut(_:)`` nothing
    /// may be written. Flushes and cuts must not overlap.
    ///
    /// - Parameter batch: Loses the records that are void too.
    package func beginCut(before batch: inout StoreJournal.Batch) -> Cut {
        guard let mark = bases.unfinished,
            let last = segments.lastIndex(where: { $0.firstNumber <= mark.number })
        else { preconditionFailure("no record is void") }
        batch.dropVoidRecords()
        return Cut(
            files: segments[(last + 1)...].reversed().map(\.name), last: segments[last].name,
            mark: mark)
    }

    /// Waits for the disk. Each step leaves a log that the next process reads in the same way.
    /// After an error that is retryable, the same cut may be carried out again.
    package static func carryOut(_ cut: Cut, on disk: Storage) throws(KeyLogError) {
        try remove(cut.files, from: disk)
        try onDisk { () throws(DiskError) in
            try disk.truncate(cut.last, to: cut.mark.offset)
            try disk.flush(cut.last)
        }
    }

    package mutating func endCut(_ cut: Cut) {
        segments.removeLast(cut.files.count)
        segments[segments.count - 1].byteCount = cut.mark.offset
        (nextNumber, position) = (cut.mark.number, cut.mark.position)
        flushed = min(flushed, cut.mark.number - 1)
        bases.dropUnfinished()
        dirty.removeAll { cut.files.contains($0) }
    }
}
