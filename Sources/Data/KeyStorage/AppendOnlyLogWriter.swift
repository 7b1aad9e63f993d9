// The policy of the key disk (see "One driver" in NodeDriver/DESIGN.md and "What is on disk" in
// KeyStorage/DESIGN.md): when the journal is written and flushed, when the log is rewritten, and
// which writes of clients have room.
//
//     open → stalled        the kernel refuses a batch, or only the Raft log's reserve is left
//     stalled → stalled     the batch fits, but would take room that a base needs once it is freed
//     stalled → open        a later attempt has written that batch and all that followed it
//     stalled → open        the store was emptied, so the batch is void, and the files can go
//     stalled → replacing   a base fits, and the batch does not, or would leave no room for one
//     replacing → open      that base is whole. Until then the writer counts as stalled.
//
// Writes of clients are refused long before a stall, by ``KeyDiskBudget``. It takes another user of
// the volume, a primary with a larger disk, or several very large units at the same moment.

package import DurableLog
package import EmberCluster
package import Keyspace
import ShardReplication

/// The key disk, as the other threads of a node see it.
package struct KeyDiskState: Hashable, Sendable {
    /// Journal bytes that the kernel has.
    package fileprivate(set) var written: UInt64 = 0
    /// Journal bytes that the device has.
    package fileprivate(set) var flushed: UInt64 = 0
    /// The device has the stream up to this offset.
    package fileprivate(set) var flushedOffset: UInt64 = 0
    /// Whether effects are flushed before they are acknowledged.
    package fileprivate(set) var flushesFirst = false
    /// Which writes of clients the disk has room for.
    package fileprivate(set) var admission = DiskAdmission.unlimited
    /// The admission holds until the stream passes this offset. A commit renews it.
    package fileprivate(set) var admittedOffset = UInt64.max
    /// Whether the store should copy keys for a base now.
    package fileprivate(set) var mayRewrite = false
    /// Whether a base is needed and does not fit.
    package fileprivate(set) var isRewriteBlocked = false

    /// Journal bytes that the data thread wants on the device.
    fileprivate var awaited: UInt64 = 0

    package init() {}

    /// Journal bytes that a replica may acknowledge.
    package var kept: UInt64 { flushesFirst ? flushed : written }

    /// The offset of the stream up to which the disk lets replies leave; `max` if none waits.
    package var replyLimit: UInt64 { flushesFirst ? flushedOffset : .max }

    /// Whether the data thread has work now.
    ///
    /// - Parameter acknowledge: Acknowledges flushed bytes of the journal to a primary, if there is
    ///   one. It returns false if the data thread has to do that.
    package func wakesDataThread(after old: KeyDiskState, acknowledge: (UInt64) -> Bool) -> Bool {
        flushed != old.flushed && (flushesFirst && !acknowledge(flushed) || old.flushed < awaited)
            || mayRewrite && !old.mayRewrite || admission.isStalled != old.admission.isStalled
            || admission.delaysWrites != old.admission.delaysWrites
    }
}

extension AppendOnlyLogWriter: Sendable where Storage: Sendable {}

/// Takes a store's journal to its ``AppendOnlyLog``.
///
/// Owner: an ``AppendOnlyLogHost``, under its lock. Invariants: `flushed <= written <= taken`; the
/// batch is empty unless the writer is stalled.
package struct AppendOnlyLogWriter<Storage: Disk> {
    package struct Flush: Sendable {
        let log: AppendOnlyLog<Storage>.Flush
        /// Journal bytes that are durable when it is done.
        fileprivate let end: UInt64
        fileprivate let offset: UInt64
    }

    /// How far a base has replaced a batch that did not fit.
    private enum Replacement {
        /// Records are dropped until a base begins.
        case awaited
        case underWay
    }

    /// A base is written in portions of this size, each flushed before the next one. Otherwise the
    /// flushes that clients wait for would take long.
    private static var portionByteCount: Int { 16 << 20 }
    /// The records that begin and end an empty store take less than this.
    private static var emptyStoreByteLimit: Int { 1_024 }

    package private(set) var log: AppendOnlyLog<Storage>
    package private(set) var state = KeyDiskState()
    /// Why the writer is stalled; nil while it is open.
    package private(set) var stall: String?
    /// Whether an operator wants a base that has not begun yet.
    package private(set) var isBaseRequested = false
    private let disk: Storage
    private let settings: AppendOnlyLogSettings
    /// Taken from the journal and not written.
    private var batch = StoreJournal.Batch()
    /// Journal bytes up to the end of the batch.
    private var taken: UInt64 = 0
    /// The kernel has the stream up to this offset.
    private var writtenOffset: UInt64
    private var budget = KeyDiskBudget()
    /// Estimates of a new base: the last one, and the largest since the last base began.
    private var estimates = (last: 0, largest: Int.max)
    /// The most bytes that were ever measured for the log and the free space together.
    private var largestRoom = 0
    private var replacement: Replacement?
    private var isFlushing = false
    private var isRemoving = false
    /// Whether the next flush is the periodic one, which includes the checkpoint.
    private var isTickDue = false
    /// Whether the store reads the files again. The journal is void meanwhile.
    private var isReloading = false
    /// Those that may be on the disk.
    private var spillFiles: [SpillFile] = []
    private var lastSpillNumber = 0

    /// - Parameter offset: Of the stream, behind the last recovered record.
    package init(
        _ log: AppendOnlyLog<Storage>, at offset: UInt64, on disk: Storage, flushesFirst: Bool,
        _ settings: AppendOnlyLogSettings
    ) {
        self.log = log
        self.disk = disk
        self.settings = settings
        writtenOffset = offset
        state.flushedOffset = offset
        state.flushesFirst = flushesFirst
    }

    // MARK: Writing

    /// Hands the journal to the kernel. A stalled writer tries again.
    ///
    /// - Throws: An error after which nobody knows what is on the disk.
    mutating func write(_ journal: some BacklogAccess) throws(AppendOnlyLogError) {
        guard !isReloading else { return }
        defer { updateState() }
        do throws(AppendOnlyLogError) {
            if stall != nil { dropVoidRecords(before: journal) }
            if !batch.isEmpty { try writeBatch() }
            taken = journal.takeJournal(&batch)
            log.index.keptFrom = batch.keptFrom
            if stall != nil { batch.skipToRestart() }
            if replacement != nil { continueReplacement() }
            try writeBatch()
            if replacement == nil { stall = nil }
        } catch {
            guard error.isRetryable else { throw error }
            // The space is checked before each further attempt, so the estimate is fresh then.
            if prefersBase {
                batch.removeAll()
                replacement = .awaited
            }
            stall = error.fault
        }
    }

    /// A replica with a full disk is released from its shard, and empties its store. Its files go
    /// only when the log says so, and that must not wait behind effects that never fit. Nobody was
    /// promised these effects.
    private mutating func dropVoidRecords(before journal: some BacklogAccess) {
        let isVoid = journal.withBacklog { $0.journal?.hasWaitingRestart == true }
        if isVoid, !batch.contains(.whole) { batch.removeAll() } else { batch.skipToRestart() }
    }

    /// Whether the batch may use the reserve, because it is tiny and lets all older files go.
    private var emptiesStore: Bool {
        replacement == nil && batch.byteCount <= Self.emptyStoreByteLimit
            && (batch.contains(.restart) || log.isCopyUnderWay && batch.contains(.whole))
    }

    private mutating func writeBatch() throws(AppendOnlyLogError) {
        if !batch.isEmpty {
            try checkFloor()
            let wasUnderWay = log.isBaseUnderWay
            try log.write(batch)
            if !wasUnderWay, log.isBaseUnderWay {
                estimates.largest = estimates.last
                isBaseRequested = false
            }
            budget.freeByteCount -= batch.byteCount
            budget.checkByteCount -= batch.byteCount
            if replacement != nil, batch.contains(.whole) { replacement = nil }
            if replacement == nil { writtenOffset = batch.end }
            batch.removeAll()
        }
        // Recovery would find nothing of an unfinished replacement.
        if replacement == nil { state.written = taken }
    }

    /// Whether the writer goes on with the journal although it is stalled.
    var isReplacing: Bool { replacement != nil && batch.isEmpty }

    /// Whether a base should replace the batch of a stall: the base fits, and the batch does not,
    /// or would leave a log that can never be rewritten. A copy of another store is never dropped,
    /// because the store does not have all keys yet.
    private var prefersBase: Bool {
        guard isReplaceable, let space = disk.space() else { return false }
        let free = KeyDiskBudget.freeByteCount(of: space)
        return estimates.last <= free && free < batch.byteCount
            || takesRoomOfBase(from: free, in: space)
    }

    /// Whether the batch of a stall waits although it may fit. The disk is freed only in part, and
    /// no base would fit behind this batch even when the rest is freed.
    private func awaitsRoom(in space: DiskSpace) -> Bool {
        isReplaceable && takesRoomOfBase(from: largestRoom - log.byteCount, in: space)
    }

    private var isReplaceable: Bool {
        stall != nil && !log.isCopyUnderWay && !batch.contains(.restart)
    }

    /// Whether so many free bytes hold a base, but not the batch and a base.
    private func takesRoomOfBase(from free: Int, in space: DiskSpace) -> Bool {
        let slack = free - estimates.last - KeyDiskBudget.margin(for: estimates.last, in: space)
        return replacement == nil && (0..<batch.byteCount).contains(slack)
    }

    private mutating func continueReplacement() {
        if batch.contains(.restart) {
            // The store takes the keys of another one, which make all earlier records void.
            replacement = nil
        } else if replacement == .awaited {
            batch.skipToBase()
            if !batch.isEmpty { replacement = .underWay }
        }
    }

    /// Refuses a batch that would take the reserve of the Raft log, or that a base should replace.
    private mutating func checkFloor() throws(AppendOnlyLogError) {
        guard stall != nil || batch.byteCount > min(budget.freeByteCount, budget.checkByteCount),
            !emptiesStore, let space = disk.space(),
            batch.byteCount > KeyDiskBudget.freeByteCount(of: space) || prefersBase
                || awaitsRoom(in: space)
        else { return }
        let file = log.segments.last?.name ?? KeySegment.name(log.nextNumber)
        throw .disk(.diskFull(DiskError(.write, file: file, reason: .full)))
    }

    // MARK: Space

    var isSpaceCheckDue: Bool { budget.checkByteCount <= 0 && stall == nil }

    /// - Parameter keyByteCount: Upper estimate of a new base.
    mutating func checkSpace(keyByteCount: Int) {
        estimates = (keyByteCount, max(estimates.largest, keyByteCount))
        // The commands of a stream can take many times its memory. Without this factor, each new
        // base would look like one whose keys are mostly gone.
        let expansion = max(1, log.baseKeyByteCount / max(1, estimates.largest))
        let space = disk.space()
        if let space {
            let free = KeyDiskBudget.freeByteCount(of: space) + log.keptByteCount
            largestRoom = max(largestRoom, free + log.byteCount)
        }
        log.index.keptByteLimit = KeyDiskBudget.keptByteLimit(
            space, for: log, keyByteCount: keyByteCount, settings)
        budget = KeyDiskBudget(
            space, for: log, keyByteCount: keyByteCount, expansion: expansion,
            isFreeing: isRemoving, isRequested: isBaseRequested, settings)
        if !budget.mayPrepare { trimPreparedSpace() }
        updateState()
    }

    /// - Returns: Whether it has written a piece of zeros. More may be due then.
    mutating func prepareSpace() -> Bool {
        guard state.flushesFirst, budget.mayPrepare, stall == nil, !isReloading else {
            return false
        }
        let byteCount = log.prepareSpace()
        budget.freeByteCount -= byteCount
        return byteCount > 0
    }

    mutating func trimPreparedSpace() {
        if !isReloading { log.trimPreparedSpace() }
    }

    /// The next check of the space lets a base begin, even if it frees little.
    package mutating func requestBase() { isBaseRequested = true }

    /// Whether so many bytes fit beside all files and the reserves.
    package static func hasRoom(for byteCount: Int, on disk: Storage) -> Bool {
        guard let space = disk.space() else { return true }
        return byteCount <= space.availableForKeys
    }

    private mutating func updateState() {
        state.admission = stall == nil ? budget.admission : .stalled
        state.admittedOffset =
            stall == nil ? writtenOffset + UInt64(max(0, budget.checkByteCount)) : .max
        // The base is done, and the next measurement decides about another one.
        if log.freesByFlush { budget.mayRewrite = false }
        state.mayRewrite =
            (budget.mayRewrite && stall == nil || isReplacing) && !isReloading
            && log.unflushedByteCount < Self.portionByteCount
        state.isRewriteBlocked = budget.isRewriteBlocked
    }

    // MARK: Flushing

    /// Whether the disk's thread has work.
    var wantsFlush: Bool {
        guard !isFlushing, !isReloading else { return false }
        if isTickDue || log.freesByFlush { return true }
        return log.isFlushDue && (state.flushesFirst || state.flushed < state.awaited)
            || (budget.mayRewrite || isReplacing) && log.unflushedByteCount >= Self.portionByteCount
    }

    mutating func requestPeriodicFlush() { isTickDue = true }

    mutating func setFlushesFirst(_ flushesFirst: Bool) { state.flushesFirst = flushesFirst }

    /// - Parameter byteCount: Of the journal.
    mutating func requestFlush(through byteCount: UInt64) {
        state.awaited = max(state.awaited, byteCount)
    }

    /// All waiting callers share one flush.
    mutating func beginFlush() -> Flush? {
        guard wantsFlush else { return nil }
        defer { isTickDue = false }
        guard let flush = log.beginFlush(withCheckpoint: isTickDue) else { return nil }
        isFlushing = true
        return Flush(log: flush, end: state.written, offset: writtenOffset)
    }

    mutating func endFlush(_ flush: Flush) -> AppendOnlyLog<Storage>.Obsolete {
        precondition(isFlushing, "a flush ends that has not begun")
        let obsolete = log.endFlush(flush.log)
        state.flushed = flush.end
        state.flushedOffset = flush.offset
        isFlushing = !obsolete.isEmpty
        isRemoving = !obsolete.isEmpty
        updateState()
        return obsolete
    }

    /// The obsolete segments are gone.
    mutating func endRemoval() {
        isFlushing = false
        isRemoving = false
    }

    /// A reader has found damage. No effects that are written so far can be read any more.
    mutating func giveUpStream() { log.index.noteBreak() }

    // MARK: Spill files

    /// The file has no bytes yet, and is not on the disk.
    package mutating func makeSpillFile() -> SpillFile {
        lastSpillNumber += 1
        let file = SpillFile(number: lastSpillNumber)
        spillFiles.append(file)
        return file
    }

    /// The names of the files whose copies have ended or were given up.
    mutating func takeUnusedSpillFiles() -> [String] {
        spillFiles.indices.reversed().compactMap { index in
            isKnownUniquelyReferenced(&spillFiles[index]) ? spillFiles.remove(at: index).name : nil
        }
    }

    // MARK: Reloading

    /// The store gives up a copy that did not reach its end. No flush may be under way.
    mutating func beginReload() {
        precondition(!isFlushing, "the files are read again during a flush")
        isReloading = true
        replacement = nil
        batch.removeAll()
        updateState()
    }

    /// - Parameters:
    ///   - journaled: Bytes that the journal had when its records were dropped.
    ///   - offset: Of the stream, behind the last recovered record.
    mutating func endReload(_ log: AppendOnlyLog<Storage>, journaled: UInt64, offset: UInt64) {
        self.log = log
        taken = journaled
        state.written = journaled
        state.flushed = journaled
        writtenOffset = offset
        state.flushedOffset = offset
        isReloading = false
        stall = nil
        budget = KeyDiskBudget()
        updateState()
    }

    // MARK: Queries

    /// Bytes of the stream up to this offset that the kernel has refused.
    func unwrittenByteCount(before offset: UInt64) -> UInt64 {
        // An unfinished copy is dropped anyway.
        if stall == nil || log.isCopyUnderWay && replacement == nil { return 0 }
        return offset - min(offset, writtenOffset)
    }

    /// Stops the process if the writer contradicts itself.
    package func checkInvariants() {
        log.checkInvariants()
        precondition(state.flushed <= state.written, "\(state.flushed) bytes flushed unwritten")
        precondition(state.written <= taken, "\(state.written) of \(taken) bytes are written")
        precondition(stall != nil || batch.isEmpty, "a batch waits, and writes are admitted")
        precondition(state.admission.isStalled == (stall != nil), "a stall is not published")
        precondition(isFlushing || !isRemoving, "segments are removed outside a flush")
        precondition(!state.mayRewrite || batch.isEmpty, "a base is copied into memory")
        precondition(replacement == nil || stall != nil, "writes are admitted behind a gap")
    }
}
