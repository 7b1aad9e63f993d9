import DurableLog
import EmberCluster
import ShardReplication

/// The log of a former process: the result of one walk over all records.
struct KeyLogScan {
    private(set) var segments: [KeyLogPart] = []
    /// Files behind the end of the log, which a crash or an unfinished copy has left.
    private(set) var surplus: [String] = []
    private(set) var nextNumber: UInt64 = 1
    private(set) var position = 0
    private(set) var bases = KeyLogBases()
    /// Why the walk ended early.
    private(set) var repair: String?

    init(_ disk: some Disk) throws(KeyLogError) {
        let names = try onDisk { () throws(DiskError) in try disk.list() }
        let numbers = names.compactMap { KeySegment.firstNumber(ofName: $0) }.sorted()
        nextNumber = numbers.first ?? 1
        for (index, number) in numbers.enumerated() {
            let isWhole = try walk(number, on: disk)
            guard !isWhole else { continue }
            let rest = numbers[index...]
            try checkLoss(rest, on: disk)
            // `walk` has kept this file if a part of it counts.
            surplus = rest.filter { $0 != segments.last?.firstNumber }.map { KeySegment.name($0) }
            break
        }
        dropUnfinishedCopy()
        bases.dropUnfinished()
        if let first = segments.first?.firstNumber ?? numbers.first, bases.start.number < first {
            try beginAnew(without: numbers, on: disk)
        }
    }

    /// Power may have been lost before the first flush. Then any of the files can be missing, and
    /// nothing in the others counts.
    private mutating func beginAnew(
        without numbers: [UInt64], on disk: some Disk
    ) throws(KeyLogError) {
        surplus = numbers.map { KeySegment.name($0) }
        for name in surplus where try KeySegmentReader(name, on: disk).proves(flushOf: 1) {
            throw .missing(before: surplus[0])
        }
        (segments, nextNumber, position, bases) = ([], 1, 0, KeyLogBases())
        repair = "nothing was ever flushed"
    }

    /// - Returns: False when a record is not intact, or records before this segment are missing.
    private mutating func walk(
        _ firstNumber: UInt64, on disk: some Disk
    ) throws(KeyLogError) -> Bool {
        guard firstNumber == nextNumber else {
            repair = "records \(nextNumber) to \(firstNumber - 1) were never flushed"
            return false
        }
        var reader = try KeySegmentReader(KeySegment.name(firstNumber), on: disk)
        guard try reader.hasPreamble() else {
            repair = "\(reader.name) was not begun"
            return false
        }
        let before = position
        while !reader.isAtEnd {
            let offset = reader.position
            var found: KeyRecord?
            let isIntact = try reader.next { record, _ throws(KeyLogError) in found = record }
            guard isIntact, let record = found, record.number == nextNumber else {
                repair = "\(reader.name) was cut at byte \(offset)"
                segments.append(KeyLogPart(firstNumber: firstNumber, byteCount: offset))
                position = before + offset
                return false
            }
            guard let kind = UInt8(exactly: record.kind).flatMap(StoreJournal.Kind.init) else {
                throw .unknownFormat(file: reader.name, offset: offset)
            }
            bases.note(
                kind,
                at: KeyLogMark(number: nextNumber, offset: offset, position: before + offset))
            _ = bases.flushed(through: nextNumber)
            nextNumber += 1
        }
        segments.append(KeyLogPart(firstNumber: firstNumber, byteCount: reader.position))
        position = before + reader.position
        return true
    }

    /// A power cut may damage records that were not flushed. If an intact record behind the damage
    /// says that they were flushed, the disk has lost them, and the node must not start.
    private func checkLoss(
        _ rest: ArraySlice<UInt64>, on disk: some Disk
    ) throws(KeyLogError) {
        for number in rest {
            let reader = try KeySegmentReader(KeySegment.name(number), on: disk)
            guard try reader.proves(flushOf: nextNumber) else { continue }
            let place = segments.last.flatMap { $0.firstNumber == rest.first ? $0.byteCount : nil }
            throw .damaged(
                file: KeySegment.name(rest.first ?? number), offset: place ?? 0,
                why: "record \(nextNumber) is not as it was written")
        }
    }

    /// The copy of another store's keys did not come to its end. What was there before it counts.
    private mutating func dropUnfinishedCopy() {
        guard let mark = bases.unfinished else { return }
        repair = "an unfinished copy was dropped"
        let last = segment(of: mark)
        surplus = segments[(last + 1)...].map(\.name) + surplus
        segments.removeSubrange((last + 1)...)
        segments[last].byteCount = mark.offset
        (nextNumber, position) = (mark.number, mark.position)
    }

    /// Index of the segment that has the record; 0 for an empty log.
    func segment(of mark: KeyLogMark) -> Int {
        segments.lastIndex { $0.firstNumber <= mark.number } ?? 0
    }
}
