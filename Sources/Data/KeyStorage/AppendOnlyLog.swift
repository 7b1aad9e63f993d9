// The keys of a node on its disk (see "What is on disk" in KeyStorage/DESIGN.md): the records of
// the store's journal, in segments.
//
// Writing hands bytes to the kernel, so they survive the end of the process. Flushing makes them
// survive the end of the machine. The two may run on different threads: whoever writes does not
// wait for a flush. Now and then the journal has copies of all keys, a *base*. When a base is whole
// and flushed, the segments before it are removed, oldest first, or kept for the archive.

package import DurableLog
@_spi(Mutants) package import EmberCluster
package import ShardReplication

package struct AppendOnlyLogSettings: Sendable {
    /// Lower: more files. Higher: space is given back later.
    package var segmentByteLimit = 64 << 20
    /// A log of this size is worth a new base, if it has also doubled since the last one, or is
    /// four times as large as the keys. The same as Redis' `auto-aof-rewrite-min-size`.
    package var baseByteLimit = 64 << 20
    /// Bytes between two checks of the free space, at most. A disk that fills up is checked more
    /// often.
    package var checkInterval = 16 << 20
    /// Obsolete segments that are kept for the archive, at most. Lower: a shorter outage of its
    /// location leaves a gap.
    package var keptByteLimit = 16 << 30
    /// Zeros that are written ahead of the records in one step, at most. Lower: more flushes commit
    /// metadata. Higher: the flush behind a step takes longer.
    package var preparedByteLimit = 512 << 10
    /// The smallest write of zeros.
    package var pageByteCount = 4 << 10
    /// The versions of segments that this binary knows. The simulator adds an imaginary one.
    package var versions = FormatVersions.keyLog

    package init() {}
}

extension AppendOnlyLog: Sendable where Storage: Sendable {}

/// Invariants: `segments` follow each other without a gap; `flushed < nextNumber`; all records from
/// the start of the last whole base on are in `segments`.
package struct AppendOnlyLog<Storage: Disk> {
    /// The part of the log that one flush makes durable.
    package struct Flush: Sendable {
        fileprivate let files: [String]
        fileprivate let hasNewNames: Bool
        fileprivate let through: UInt64
        fileprivate let checkpoint: KeyCheckpoint?
        fileprivate let flushesCheckpoint: Bool
        fileprivate let hasCheckpointFile: Bool
        /// The stream's offset that is safe when the flush is done.
        package let offset: UInt64
    }

    /// Segments that a whole base has made obsolete, oldest first.
    package struct Obsolete: Sendable {
        /// Files that were kept for the archive. They are older than the others.
        fileprivate let surplus: [String]
        fileprivate let files: [(name: String, setAside: SetAsideID?, keptName: String?)]

        package var isEmpty: Bool { surplus.isEmpty && files.isEmpty }
        /// The name under which some of them are kept.
        var setAside: SetAsideID? { files.first?.setAside }
    }

    /// Bytes of one write to the disk, so that a large value needs no second copy in memory.
    private static var outputByteLimit: Int { 1 << 20 }

    private let disk: Storage
    private let settings: AppendOnlyLogSettings
    private(set) var segments: [AppendOnlyLogPart]
    private(set) var nextNumber: UInt64
    /// Records up to this one are on stable storage.
    private(set) var flushed: UInt64
    private var bases: AppendOnlyLogBases
    var index: AppendOnlyLogIndex
    private var position: Int
    private var offset: UInt64 = 0
    private var dirty: [String] = []
    private var hasNewNames = false
    /// Written since the last flush began.
    package private(set) var unflushedByteCount = 0
    private var output: [UInt8] = []
    private var hasPeers: Bool
    /// Whether the device may have an older checkpoint than the next flush would write.
    private var isCheckpointDirty: Bool
    /// Whether a checkpoint was ever on stable storage.
    private let hasCheckpoint: Bool
    /// Whether the file was there when recovery ended.
    private let hasCheckpointFile: Bool
    /// A lost checkpoint is not replaced before the log has the position that records the loss.
    private var withholdsCheckpoint: Bool
    private var prepared: PreparedSpace
    /// The cluster's level when the last batch was written.
    private var level = FeatureLevel.oldest

    init(
        _ disk: Storage, _ settings: AppendOnlyLogSettings, _ found: AppendOnlyLogScan,
        hasCheckpoint: Bool
    ) {
        self.disk = disk
        self.settings = settings
        prepared = PreparedSpace(settings)
        segments = found.segments
        nextNumber = found.nextNumber
        flushed = found.nextNumber - 1
        bases = found.bases
        index = found.index
        position = found.position
        hasPeers = found.hasPeers
        self.hasCheckpoint = hasCheckpoint
        hasCheckpointFile = hasCheckpoint && !found.isCheckpointLost
        withholdsCheckpoint = found.isCheckpointLost
        // Recovery has flushed all records.
        isCheckpointDirty = found.checkpoint?.flushed ?? 0 < found.nextNumber - 1
    }

    /// Size of all segments, without the zeros behind their records.
    package var byteCount: Int { segments.reduce(0) { $0 + $1.byteCount } }

    /// Where the records of each segment end, by its name.
    package var recordEnds: [String: Int] {
        Dictionary(uniqueKeysWithValues: segments.map { ($0.name, $0.byteCount) })
    }

    /// Size of the files that are kept for the archive. ``byteCount`` does not include them.
    package var keptByteCount: Int { index.keptByteCount }

    /// Size of the part that begins with the last whole base.
    package var usedByteCount: Int { position - bases.start.position }

    /// Size of the last whole base.
    package var baseByteCount: Int { bases.byteCount }

    /// Bytes of the keys in that base, without the effects between them.
    var baseKeyByteCount: Int { bases.keyByteCount }

    /// Whether a segment was written since the last flush began.
    package var isFlushDue: Bool { !dirty.isEmpty }

    /// Whether a base or a copy has begun, and its end is not flushed yet.
    package var isBaseUnderWay: Bool { bases.isBaseUnderWay }

    /// Whether a copy of another store has begun and is not whole.
    var isCopyUnderWay: Bool { bases.unfinished != nil }

    /// Whether a flush would make segments obsolete.
    var freesByFlush: Bool { bases.awaitsFlush || hasObsoleteFiles }

    /// Bytes that were written since the end of the last whole base.
    var grownByteCount: Int { usedByteCount - bases.byteCount }

    /// Bytes of the keys that the unfinished base has; nil without one.
    var rewrittenByteCount: Int? { bases.begun.map { _ in bases.copiedByteCount } }

    /// Bytes that the unfinished base makes obsolete; nil without one.
    var replacedByteCount: Int? { bases.begun.map { byteCount - (position - $0.position) } }

    /// Whether a new base would free much space.
    ///
    /// - Parameter keyByteCount: About the size of a new base.
    package func needsBase(for keyByteCount: Int) -> Bool {
        let worthwhile = min(2 * bases.byteCount, 4 * keyByteCount)
        return !isBaseUnderWay && usedByteCount >= max(settings.baseByteLimit, worthwhile)
    }

    func extent(of history: History, at offset: UInt64) -> StreamExtent? {
        index.extent(of: history, at: offset, in: segments)
    }

    // MARK: Writing

    /// Hands the records to the kernel.
    ///
    /// - Throws: Nothing was written. If the error is retryable, the same records may be written
    ///   later, and must be before others.
    package mutating func write(_ batch: StoreJournal.Batch) throws(AppendOnlyLogError) {
        guard !batch.isEmpty else { return }
        if needsSegment(for: batch) { try beginSegment(at: batch.level) }
        let last = segments.count - 1
        let before = (nextNumber, bases)
        var writtenCount = 0
        output.removeAll(keepingCapacity: true)
        do throws(DiskError) {
            try batch.forEach { kind, payload throws(DiskError) in
                try add(kind, payload, after: &writtenCount)
            }
            try writeOutput(after: &writtenCount)
        } catch {
            (nextNumber, bases) = before
            // The part that the kernel has taken would use the reserve, and look like a torn end.
            try? disk.truncate(segments[last].name, to: segments[last].byteCount)
            prepared.reset()
            throw .disk(LogError(error))
        }
        let number = segments[last].firstNumber
        var end = segments[last].byteCount
        batch.forEach { kind, payload in
            index.note(kind, payload, in: number, at: end)
            end += KeyRecord.headByteCount + payload.count
        }
        segments[last].byteCount = end
        position += writtenCount
        unflushedByteCount += writtenCount
        offset = batch.end
        hasPeers = batch.hasPeers ?? hasPeers
        withholdsCheckpoint = false
        level = batch.level
        noteDirty(segments[last].name)
        if !index.flushesFirst { trimPreparedSpace() }
    }

    /// A base begins a segment, so that all older records can be removed when it is whole.
    private func needsSegment(for batch: StoreJournal.Batch) -> Bool {
        guard let last = segments.last else { return true }
        return last.byteCount >= settings.segmentByteLimit
            || last.firstNumber < nextNumber && batch.beginsBase
    }

    /// - Parameter writtenCount: Bytes of the batch that the kernel has. ``output`` follows them.
    private mutating func add(
        _ kind: StoreJournal.Kind, _ payload: UnsafeRawBufferPointer, after writtenCount: inout Int
    ) throws(DiskError) {
        let start = writtenCount + output.count
        let mark = AppendOnlyLogMark(
            number: nextNumber, offset: segments[segments.count - 1].byteCount + start,
            position: position + start)
        KeyRecord.appendHead(
            kind, for: payload, number: nextNumber, flushed: flushed,
            hasCheckpoint: hasCheckpoint && kind != .effects && kind != .copy, to: &output)
        nextNumber += 1
        bases.note(kind, payload, at: mark)
        var rest = payload[...]
        while !rest.isEmpty {
            if output.count >= Self.outputByteLimit { try writeOutput(after: &writtenCount) }
            let part = rest.prefix(Self.outputByteLimit - output.count)
            output += UnsafeRawBufferPointer(rebasing: part)
            rest = rest.dropFirst(part.count)
        }
    }

    private mutating func writeOutput(after writtenCount: inout Int) throws(DiskError) {
        let last = segments.count - 1
        try disk.write(output, to: segments[last].name, at: segments[last].byteCount + writtenCount)
        writtenCount += output.count
        output.removeAll(keepingCapacity: true)
    }

    private mutating func noteDirty(_ name: String) {
        if dirty.last != name { dirty.append(name) }
    }

    private mutating func beginSegment(at level: FeatureLevel) throws(AppendOnlyLogError) {
        trimPreparedSpace()
        let preamble = KeySegment.preamble(version: settings.versions.version(at: level))
        let segment = AppendOnlyLogPart(
            firstNumber: nextNumber, byteCount: KeySegment.preambleByteCount)
        try onDisk { () throws(DiskError) in
            try disk.create(segment.name)
            try disk.write(preamble, to: segment.name, at: 0)
        }
        segments.append(segment)
        position += segment.byteCount
        hasNewNames = true
        noteDirty(segment.name)
    }

    // MARK: Prepared space

    /// Appends one piece of zeros to the last segment, if any is due. The next flush includes it.
    ///
    /// - Returns: Its size, or 0. After a failure, records are appended as if none had been due.
    mutating func prepareSpace() -> Int {
        guard level >= PreparedSpace.level, index.flushesFirst, !isBaseUnderWay,
            let last = segments.last,
            let piece = prepared.takePiece(behind: last.byteCount, upTo: settings.segmentByteLimit)
        else { return 0 }
        do throws(DiskError) {
            let zeros = [UInt8](repeating: 0, count: piece.count)
            try disk.write(zeros, to: last.name, at: piece.lowerBound)
            return piece.count
        } catch {
            trimPreparedSpace()
            return 0
        }
    }

    /// Gives the unused zeros back to the file system.
    mutating func trimPreparedSpace() {
        defer { prepared.reset() }
        guard let last = segments.last, prepared.end > last.byteCount else { return }
        // Zeros that stay, also after a power cut, do no harm. The next start removes them.
        try? disk.truncate(last.name, to: last.byteCount)
    }

    // MARK: Flushing

    /// The work of the next flush; nil when there is none.
    ///
    /// - Parameter withCheckpoint: Whether the checkpoint is to be flushed afterwards.
    package mutating func beginFlush(withCheckpoint: Bool = true) -> Flush? {
        guard !dirty.isEmpty || hasObsoleteFiles || withCheckpoint && isCheckpointDirty else {
            return nil
        }
        defer {
            dirty = []
            hasNewNames = false
            unflushedByteCount = 0
        }
        prepared.noteFlush(of: unflushedByteCount, endingAt: segments.last?.byteCount ?? 0)
        isCheckpointDirty = !withCheckpoint
        // Recovery removes an unfinished copy, so the checkpoint ends before it.
        let end = bases.unfinished?.first.number ?? nextNumber
        let checkpoint = KeyCheckpoint(flushed: end - 1, hasPeers: hasPeers)
        return Flush(
            files: dirty, hasNewNames: hasNewNames, through: nextNumber - 1,
            checkpoint: withholdsCheckpoint ? nil : checkpoint,
            flushesCheckpoint: withCheckpoint, hasCheckpointFile: hasCheckpointFile, offset: offset)
    }

    /// Waits for the disk. May run while others write. After an error the process must end.
    ///
    /// The checkpoint is written here, before any reply leaves. If the process were killed between
    /// the reply and that write, damage to acknowledged records could pass for a torn end.
    ///
    /// - Returns: Whether the caller has to flush the checkpoint. No reply waits for that.
    @discardableResult
    package static func carryOut(_ flush: Flush, on disk: Storage) throws(AppendOnlyLogError)
        -> Bool
    {
        try onDisk { () throws(DiskError) in
            for file in flush.files {
                if Mutant.keysNotFlushed.isPlanted { continue }
                try disk.flush(file)
            }
            if flush.hasNewNames { try disk.flushDirectory() }
        }
        guard let checkpoint = flush.checkpoint else { return false }
        do throws(AppendOnlyLogError) {
            // The periodic flush checks that nobody has removed the file.
            let exists = flush.hasCheckpointFile && !flush.flushesCheckpoint
            try checkpoint.write(to: disk, flushing: false, exists: exists)
            return flush.flushesCheckpoint
        } catch {
            // The former checkpoint is still true.
            guard error.isRetryable else { throw error }
            return false
        }
    }

    /// - Returns: The files to hand to ``remove(_:from:)``.
    package mutating func endFlush(_ flush: Flush) -> Obsolete {
        flushed = max(flushed, flush.through)
        // The end of a base may have been written since the flush began.
        bases.flushed(through: flushed)
        if Mutant.oldKeysRemovedEarly.isPlanted { bases.flushed(through: nextNumber - 1) }
        let count = obsoleteCount
        defer { segments.removeFirst(count) }
        let (surplus, keptNames) = index.retire(segments[..<count])
        return Obsolete(
            surplus: surplus,
            files: zip(segments, keptNames).map { segment, keptName in
                let isSetAside = segment.firstNumber < bases.setAside?.before ?? 0
                return (segment.name, isSetAside ? bases.setAside?.id : nil, keptName)
            })
    }

    private var hasObsoleteFiles: Bool { obsoleteCount > 0 || index.hasSurplus }

    private var obsoleteCount: Int {
        segments.dropFirst().prefix { $0.firstNumber <= bases.start.number }.count
    }

    /// Each removal is durable before the next one, so that no gap can be left.
    package static func remove(_ obsolete: Obsolete, from disk: Storage) throws(AppendOnlyLogError)
    {
        for name in obsolete.surplus { try remove(name, settingAside: nil, on: disk) }
        for file in obsolete.files {
            // A full disk may have no room for the new name. The archive has a gap then.
            if let name = file.keptName, (try? disk.rename(file.name, to: name)) != nil {
                disk.release(name)
                try onDisk { () throws(DiskError) in try disk.flushDirectory() }
            } else {
                try remove(file.name, settingAside: file.setAside, on: disk)
            }
        }
    }

    static func remove(
        _ name: String, settingAside id: SetAsideID?, on disk: Storage
    ) throws(AppendOnlyLogError) {
        try onDisk { () throws(DiskError) in
            if let id {
                try disk.rename(name, to: id.name(of: name))
                disk.release(id.name(of: name))
            } else {
                try disk.remove(name)
            }
            try disk.flushDirectory()
        }
    }

    package func checkInvariants() {
        precondition(flushed < nextNumber, "record \(flushed) is flushed, and not written")
        for (earlier, later) in zip(segments, segments.dropFirst()) {
            precondition(earlier.firstNumber < later.firstNumber, "\(later.name) is out of order")
        }
        precondition(
            (segments.first?.firstNumber ?? 1) <= bases.start.number,
            "the segment of record \(bases.start.number) is removed")
        precondition(
            dirty.allSatisfy { name in segments.contains { $0.name == name } },
            "a removed segment is not flushed")
    }
}
