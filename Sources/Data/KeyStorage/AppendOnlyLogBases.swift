@_spi(Mutants) import EmberCluster
import ShardReplication

/// A segment of the log, with the number of bytes that count.
struct AppendOnlyLogPart {
    let firstNumber: UInt64
    /// Stored, because each write needs it.
    let name: String
    var byteCount: Int

    init(firstNumber: UInt64, byteCount: Int) {
        self.firstNumber = firstNumber
        self.byteCount = byteCount
        name = KeySegment.name(firstNumber)
    }
}

/// The position of a record.
struct AppendOnlyLogMark {
    let number: UInt64
    /// In its segment.
    let offset: Int
    /// Bytes of the log before it, counted from the oldest segment at the start of the process.
    let position: Int
}

/// Where the bases and copies of a log begin, by the records that were read or written so far.
///
/// Invariant: `start.number <= begun.number`, and the same for the other marks.
struct AppendOnlyLogBases {
    /// Where recovery begins: with the last base that is whole and flushed.
    private(set) var start = AppendOnlyLogMark(number: 1, offset: 0, position: 0)
    /// Bytes from `start` to the end of that base.
    private(set) var byteCount = 0
    /// Bytes of the keys in the last whole base; 0 if that is a copy of another store.
    private(set) var keyByteCount = 0
    /// Where the last base begins, if it is not whole. The next process continues it.
    private(set) var begun: AppendOnlyLogMark?
    /// Bytes of the keys that this base has so far.
    private(set) var copiedByteCount = 0
    /// Where the first and the last unfinished copy of another store begin. All records from the
    /// first on are void until a copy is whole.
    private(set) var unfinished: (first: AppendOnlyLogMark, last: AppendOnlyLogMark)?
    /// Segments before this record are set aside under this name, and not removed.
    private(set) var setAside: (before: UInt64, id: SetAsideID)?
    /// A base that is whole and perhaps not flushed: its first and its last record.
    private var whole: (first: AppendOnlyLogMark, last: AppendOnlyLogMark)?

    /// Whether records of a base or copy have no end yet, or that end is not flushed.
    var isBaseUnderWay: Bool { begun != nil || unfinished != nil || whole != nil }

    /// Whether the next flush makes older segments obsolete.
    var awaitsFlush: Bool { whole != nil }

    mutating func note(
        _ kind: StoreJournal.Kind, _ payload: UnsafeRawBufferPointer, at mark: AppendOnlyLogMark
    ) {
        switch kind {
        case .effects, .position: break
        case .copy: if unfinished == nil { copiedByteCount += payload.count }
        case .base:
            begun = mark
            copiedByteCount = 0
            if Mutant.unfinishedBaseCounts.isPlanted { whole = (mark, mark) }
        case .restart: unfinished = (unfinished?.first ?? mark, mark)
        case .whole:
            guard let first = unfinished?.last ?? begun else { return }
            whole = (first, mark)
            keyByteCount = unfinished == nil ? copiedByteCount : 0
            if let id = SetAsideID(endOfCopy: payload) { setAside = (first.number, id) }
            begun = nil
            unfinished = nil
            copiedByteCount = 0
        }
    }

    /// Records up to `number` are on stable storage.
    mutating func flushed(through number: UInt64) {
        guard let whole, whole.last.number <= number else { return }
        start = whole.first
        byteCount = whole.last.position - whole.first.position
        self.whole = nil
    }

    /// The records of the unfinished copy are removed.
    mutating func dropUnfinished() { unfinished = nil }

    /// Damage has cut the only base or copy, so recovery begins with what is left of it.
    ///
    /// - Returns: False if none has begun.
    mutating func startWithUnfinished() -> Bool {
        guard let mark = unfinished?.last ?? begun else { return false }
        start = mark
        return true
    }
}
