import DurableLog
@_spi(Mutants) import EmberCluster
import ShardReplication

/// The log of a former process: the result of one walk over all records.
struct AppendOnlyLogScan {
    private(set) var segments: [AppendOnlyLogPart] = []
    /// Files behind the end of the log, which a crash or an unfinished copy has left.
    private(set) var surplus: [String] = []
    /// The segments whose records are followed by zeros, and by nothing else.
    private(set) var padded: [AppendOnlyLogPart] = []
    private(set) var nextNumber: UInt64 = 1
    private(set) var position = 0
    private(set) var bases = AppendOnlyLogBases()
    private(set) var index = AppendOnlyLogIndex()
    /// As it was before the unfinished copy.
    private var indexBeforeCopy = AppendOnlyLogIndex()
    /// Why the walk ended early.
    private(set) var repair: String?
    /// Whether the log ends in the middle of records that were not flushed.
    private(set) var isTorn = false
    let checkpoint: KeyCheckpoint?
    /// The first record behind the checkpoint.
    private(set) var firstUnflushed: AppendOnlyLogMark?
    /// Whether a record says that the log has a checkpoint.
    private(set) var hadCheckpoint = false
    /// Set if records are lost that had been flushed. The log then ends before them.
    private(set) var damage: AppendOnlyLogError?
    /// Whether the damage is in the base, so that only the keys of some slots are left.
    private(set) var isBaseCut = false
    private let versions: FormatVersions

    init(
        _ disk: some Disk, knowing versions: FormatVersions, _ replay: inout AppendOnlyLogReplay,
        _ progress: AppendOnlyLogProgress
    ) throws(AppendOnlyLogError) {
        self.versions = versions
        checkpoint = try KeyCheckpoint.read(from: disk)
        let names = try onDisk { () throws(DiskError) in try disk.list() }
        let numbers = names.compactMap { KeySegment.firstNumber(ofName: $0) }.sorted()
        nextNumber = numbers.first ?? 1
        index = AppendOnlyLogIndex(firstNumber: nextNumber)
        var kept = names.compactMap(KeptSegment.init(name:))
        for (number, file) in kept.enumerated() {
            let count = try onDisk { () throws(DiskError) in try disk.byteCount(of: file.name) }
            kept[number].byteCount = count ?? 0
        }
        for name in numbers.map(KeySegment.name) {
            progress.willRead(try KeySegmentReader(name, on: disk).byteCount)
        }
        var rest = numbers[...]
        while let number = rest.first, try walk(number, on: disk, &replay, progress) {
            rest.removeFirst()
        }
        isTorn = !rest.isEmpty
        // Only a writer that flushes first prepares space. Behind another one, zeros may stand for
        // acknowledged records that the kernel has dropped.
        if !isTorn, !index.flushesFirst, let last = paddedEnd { noteTornEnd(of: last) }
        // `walk` has kept the first of these files if a part of it counts.
        surplus = rest.filter { $0 != segments.last?.firstNumber }.map { KeySegment.name($0) }
        damage = try findDamage(before: rest, on: disk)
        if Mutant.damageTakenForTornEnd.isPlanted { damage = nil }
        if Mutant.zerosHideDamage.isPlanted, paddedEnd != nil { damage = nil }
        if isCheckpointLost {
            repair = """
                the append-only log's 'checkpoint' file is lost, so the latest writes may be \
                missing
                """
        }
        if let first = numbers.first, bases.start.number < first {
            isBaseCut = damage != nil && bases.startWithUnfinished()
            if !isBaseCut { try beginAnew(without: numbers, on: disk) }
        } else {
            dropUnfinishedCopy()
        }
        index.adopt(kept)
    }

    /// The last segment, if zeros follow its records.
    private var paddedEnd: AppendOnlyLogPart? {
        padded.last?.firstNumber == segments.last?.firstNumber ? padded.last : nil
    }

    private mutating func noteTornEnd(of segment: AppendOnlyLogPart) {
        isTorn = true
        repair = "\(segment.name) was truncated at byte \(segment.byteCount)"
    }

    /// Whether the log had a checkpoint that is missing or damaged now. Any record behind the last
    /// intact one may have been flushed then.
    var isCheckpointLost: Bool { checkpoint == nil && hadCheckpoint }

    /// Whether another node may have the same keys. If that is lost with the checkpoint, a lone
    /// node with damage stops later, when it learns its role.
    var hasPeers: Bool { checkpoint?.hasPeers ?? isCheckpointLost }

    var loss: JournalLoss {
        if damage != nil { return isBaseCut ? .slots : .flushed }
        return isCheckpointLost ? .unknown : isTorn ? .unflushed : .nothing
    }

    /// The log has no beginning, so nothing in it counts. That is no damage if power was lost
    /// before the first flush: any of the files can be missing then.
    private mutating func beginAnew(
        without numbers: [UInt64], on disk: some Disk
    ) throws(AppendOnlyLogError) {
        surplus = numbers.map { KeySegment.name($0) }
        if damage == nil, try isFlushed(1, by: numbers[...], on: disk) {
            damage = .missing(before: surplus[0])
        }
        segments = []
        nextNumber = 1
        position = 0
        bases = AppendOnlyLogBases()
        index = AppendOnlyLogIndex()
        repair = "the log was reset, because none of its data had been fsynced"
    }

    /// - Returns: False when a record is not intact, or records before this segment are missing.
    private mutating func walk(
        _ firstNumber: UInt64, on disk: some Disk, _ replay: inout AppendOnlyLogReplay,
        _ progress: AppendOnlyLogProgress
    ) throws(AppendOnlyLogError) -> Bool {
        guard firstNumber == nextNumber else {
            repair = "records \(nextNumber) to \(firstNumber - 1) were never fsynced"
            return false
        }
        var reader = try KeySegmentReader(KeySegment.name(firstNumber), on: disk)
        guard try reader.hasPreamble(knowing: versions) else {
            repair = "\(reader.name) has no header"
            return false
        }
        let before = position
        progress.didRead(reader.position)
        defer { replay.endFile(reader.name, at: reader.position) }
        while !reader.isAtEnd {
            let offset = reader.position
            let mark = AppendOnlyLogMark(
                number: nextNumber, offset: offset, position: before + offset)
            let name = reader.name
            var isNext = false
            _ = try reader.next { record, payload throws(AppendOnlyLogError) in
                guard record.number == mark.number else { return }
                guard let kind = UInt8(exactly: record.kind).flatMap(StoreJournal.Kind.init) else {
                    throw .unknownFormat(file: name, offset: offset)
                }
                if kind == .restart, bases.unfinished == nil { indexBeforeCopy = index }
                index.note(kind, payload, in: firstNumber, at: offset)
                bases.note(kind, payload, at: mark)
                bases.flushed(through: mark.number)
                if record.hasCheckpoint { hadCheckpoint = true }
                try replay.follow(
                    kind, payload, at: mark, in: name, isOldest: segments.isEmpty,
                    start: bases.start.number)
                isNext = true
            }
            guard isNext else {
                let segment = AppendOnlyLogPart(firstNumber: firstNumber, byteCount: offset)
                segments.append(segment)
                position = before + offset
                guard try reader.hasOnlyZeros(from: offset) else {
                    noteTornEnd(of: segment)
                    return false
                }
                // If the zeros have replaced flushed records, `findDamage` notices the gap.
                padded.append(segment)
                progress.didRead(reader.byteCount - offset)
                return true
            }
            if firstUnflushed == nil, nextNumber > checkpoint?.flushed ?? 0 {
                firstUnflushed = mark
            }
            nextNumber += 1
            progress.didRead(reader.position - offset)
        }
        segments.append(AppendOnlyLogPart(firstNumber: firstNumber, byteCount: reader.position))
        position = before + reader.position
        return true
    }

    /// A power cut may damage records that were not flushed. If the next record was flushed, the
    /// disk has lost it.
    ///
    /// - Parameter rest: The segments from the one on in which the walk has ended.
    private func findDamage(
        before rest: ArraySlice<UInt64>, on disk: some Disk
    ) throws(AppendOnlyLogError) -> AppendOnlyLogError? {
        let isProven = try isFlushed(nextNumber, by: rest, on: disk)
        guard isProven || isCheckpointLost && isTorn else { return nil }
        guard let number = rest.first, number <= nextNumber else {
            guard let last = segments.last else { return .missing(before: nil) }
            let fault = paddedEnd == nil ? "is truncated" : "was overwritten with zeros"
            return .damaged(
                file: last.name, offset: last.byteCount,
                why: """
                    the file \(fault) or the next file is gone, so fsynced records from \
                    \(nextNumber) onward are missing
                    """)
        }
        let faultOffset = segments.last.flatMap { $0.firstNumber == number ? $0.byteCount : nil }
        return .damaged(
            file: KeySegment.name(number), offset: faultOffset ?? 0,
            why: "record \(nextNumber) is corrupt")
    }

    /// By the checkpoint, or by an intact record in one of these segments.
    private func isFlushed(
        _ record: UInt64, by segments: ArraySlice<UInt64>, on disk: some Disk
    ) throws(AppendOnlyLogError) -> Bool {
        if let checkpoint, checkpoint.flushed >= record { return true }
        for number in segments
        where try KeySegmentReader(KeySegment.name(number), on: disk).proves(flushOf: record) {
            return true
        }
        return false
    }

    /// The copy of another store's keys did not come to its end. What was there before it counts.
    private mutating func dropUnfinishedCopy() {
        guard let mark = bases.unfinished?.first else { return }
        bases.dropUnfinished()
        index = indexBeforeCopy
        repair = "an incomplete full sync was discarded"
        let last = segment(of: mark)
        surplus = segments[(last + 1)...].map(\.name) + surplus
        segments.removeSubrange((last + 1)...)
        segments[last].byteCount = mark.offset
        nextNumber = mark.number
        position = mark.position
    }

    /// Index of the segment that has the record; 0 for an empty log.
    func segment(of mark: AppendOnlyLogMark) -> Int {
        segments.lastIndex { $0.firstNumber <= mark.number } ?? 0
    }
}
