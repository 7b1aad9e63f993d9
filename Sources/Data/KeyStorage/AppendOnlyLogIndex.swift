// Where the append-only log has the stream of effects, for the archiver (see "The archive" in
// KeyArchive/DESIGN.md). Only the last part without a break counts: a copy of another store, or a
// jump of the offset, voids all before it.
//
// A segment that a base has made obsolete is *kept* while the archive lacks some of its effects. It
// leaves the log under the name `kept-NUMBER-POSITION-START-END`, all in hexadecimal: the number of
// its first record, the position of its first effects, and the stream's offsets before and behind
// them all. So recovery does not read it, and damage to it costs no keys.

import EmberCluster
import ShardReplication

/// The beginning of a record.
struct IndexEntry: Hashable, Sendable {
    /// ``AppendOnlyLogPart/firstNumber`` of its file.
    let segment: UInt64
    var position: Int
    /// The stream's offset before it.
    var offset: UInt64
}

/// A file that only the archive needs.
struct KeptSegment: Sendable {
    private static let prefix = "kept-"

    let first: IndexEntry
    let end: UInt64
    var byteCount = 0

    var name: String {
        let numbers = [first.segment, UInt64(first.position), first.offset, end]
        return Self.prefix + numbers.map(\.hexadecimal).joined(separator: "-")
    }
}

extension KeptSegment {
    /// Nil for other files.
    init?(name: String) {
        let numbers = name.split(separator: "-").compactMap { UInt64(hexadecimal: $0) }
        guard numbers.count == 4, let position = Int(exactly: numbers[1]) else { return nil }
        first = IndexEntry(segment: numbers[0], position: position, offset: numbers[2])
        end = numbers[3]
        guard self.name == name else { return nil }
    }
}

/// Invariants: `entries` ascend in all members; each segment with effects has one for the first.
struct AppendOnlyLogIndex: Sendable {
    /// Bytes of a file between two entries, and so before the record that a reader wants. The index
    /// takes a ten-thousandth of the log's size.
    private static let entryDistance = 256 << 10

    /// The history of the store behind the last record.
    private var history: History?
    /// The stream's offset there.
    private var end: UInt64 = 0
    private var entries: [IndexEntry] = []
    /// Whether a record has said what the offsets are. Until then they count from 0.
    private var knowsOffsets: Bool
    private var hasBreak = false
    /// Whether the last position says that effects are flushed before they are acknowledged.
    private(set) var flushesFirst = false

    /// Oldest first.
    private var kept: [KeptSegment] = []
    /// So many of the first ones are from before a break.
    private var voidCount = 0
    private(set) var keptByteCount = 0
    /// ``StreamMarks/keptFrom``.
    var keptFrom = UInt64.max
    /// ``KeyDiskBudget/keptByteLimit(_:for:keyByteCount:_:)``.
    var keptByteLimit = Int.max

    /// - Parameter firstNumber: Of the oldest record.
    init(firstNumber: UInt64 = 1) { knowsOffsets = firstNumber == 1 }

    // MARK: Records

    mutating func note(
        _ kind: StoreJournal.Kind, _ payload: UnsafeRawBufferPointer, in segment: UInt64,
        at position: Int
    ) {
        switch kind {
        case .copy: break
        case .effects:
            let last = entries.last
            if last?.segment != segment || position - (last?.position ?? 0) >= Self.entryDistance {
                entries.append(IndexEntry(segment: segment, position: position, offset: end))
            }
            end += UInt64(payload.count)
        case .position, .restart, .base, .whole:
            note(try? JournalPosition(payload), isRestart: kind == .restart)
        }
    }

    /// Without a `restart`, the offset jumps only where a store gets its first history. No reader
    /// asks for effects before that, so the first position can be taken to follow its effects.
    private mutating func note(_ position: JournalPosition?, isRestart: Bool) {
        let offset = position?.offset ?? 0
        if !knowsOffsets, offset >= end {
            for index in entries.indices { entries[index].offset += offset - end }
            end = offset
        }
        if isRestart || offset != end { noteBreak() }
        history = position?.histories?.current
        flushesFirst = position?.writer?.flushesFirst ?? false
        end = offset
        knowsOffsets = true
    }

    /// No effects up to here can be read any more.
    mutating func noteBreak() {
        entries = []
        voidCount = kept.count
        hasBreak = true
    }

    // MARK: Kept segments

    /// Takes the files of a former process, after all records. Those count that lead up to the log.
    mutating func adopt(_ files: [KeptSegment]) {
        kept = files.sorted { $0.first.segment < $1.first.segment }
        voidCount = kept.count
        keptByteCount = kept.reduce(0) { $0 + $1.byteCount }
        if !kept.isEmpty { keptFrom = 0 }
        while !hasBreak, voidCount > 0, kept[voidCount - 1].end == entries.first?.offset ?? end {
            voidCount -= 1
            entries.insert(kept[voidCount].first, at: 0)
        }
    }

    /// Whether the oldest kept file is of no use, or takes room that the log may need.
    var hasSurplus: Bool {
        guard let end = kept.first?.end else { return false }
        return voidCount > 0 || end <= keptFrom || keptByteCount > keptByteLimit
    }

    /// Gives the surplus up, and keeps the segments that the archive still needs.
    ///
    /// - Returns: The files to remove, and the new name of each segment that is kept.
    mutating func retire(
        _ segments: ArraySlice<AppendOnlyLogPart>
    ) -> (surplus: [String], keptNames: [String?]) {
        var surplus: [String] = []
        var names: [String?] = []
        var dropped = 0
        while hasSurplus {
            let file = kept.removeFirst()
            if voidCount == 0 { dropped = entryCount(through: file.first.segment) }
            voidCount = max(0, voidCount - 1)
            keptByteCount -= file.byteCount
            surplus.append(file.name)
        }
        for segment in segments {
            let first = entryCount(through: segment.firstNumber - 1)
            let next = entryCount(through: segment.firstNumber)
            let end = next < entries.count ? entries[next].offset : end
            guard first < next, end > keptFrom else {
                if first < next { dropped = next }
                names.append(nil)
                continue
            }
            kept.append(KeptSegment(first: entries[first], end: end, byteCount: segment.byteCount))
            keptByteCount += segment.byteCount
            names.append(kept.last?.name)
        }
        entries.removeFirst(dropped)
        return (surplus, names)
    }

    // MARK: Searching

    /// Nil unless the store is in this history, and a file has the byte behind the offset.
    func extent(
        of history: History, at offset: UInt64, in segments: [AppendOnlyLogPart]
    ) -> StreamExtent? {
        let count = entryCount { $0.offset <= offset }
        guard history == self.history, offset < end, count > 0 else { return nil }
        let entry = entries[count - 1]
        if let segment = segments.last(where: { $0.firstNumber == entry.segment }) {
            return StreamExtent(start: entry, names: [segment.name], byteCount: segment.byteCount)
        }
        return kept[voidCount...].last { $0.first.segment == entry.segment }.map {
            StreamExtent(
                start: entry, names: [KeySegment.name(entry.segment), $0.name],
                byteCount: $0.byteCount)
        }
    }

    private func entryCount(through segment: UInt64) -> Int { entryCount { $0.segment <= segment } }

    /// - Parameter isBefore: True for some first entries, and for no later one.
    private func entryCount(_ isBefore: (IndexEntry) -> Bool) -> Int {
        var low = 0
        var high = entries.count
        while low < high {
            let middle = (low + high) / 2
            if isBefore(entries[middle]) { low = middle + 1 } else { high = middle }
        }
        return low
    }
}
