// The replication backlog: the last part of the stream, kept for replicas that were briefly
// disconnected or are slower than the writers. All links read from this single buffer.
//
// The bytes are stored in blocks. A reader takes a reference to a block under the lock, and copies
// the bytes without the lock, because written bytes never change. A block that no reader references
// is reused.

package import EmberCluster
package import Keyspace

/// A block of memory that holds a part of the replication stream.
///
/// `@unchecked`: only the backlog writes, and only after the bytes that it has given to readers.
package final class BacklogBlock: @unchecked Sendable {
    fileprivate let bytes: UnsafeMutableRawBufferPointer
    /// The buffer of a large write whose memory this block shares; nil if it has its own memory.
    private let owner: EffectBlock?

    fileprivate init(byteCount: Int) {
        bytes = .allocate(byteCount: byteCount, alignment: 16)
        owner = nil
    }

    /// Creates a full block that shares the bytes of `owner` from `position` on, without a copy.
    fileprivate init(sharing owner: EffectBlock, from position: Int) {
        bytes = .init(mutating: UnsafeRawBufferPointer(rebasing: owner.bytes[position...]))
        self.owner = owner
    }

    deinit { if owner == nil { bytes.deallocate() } }
}

/// A contiguous range of bytes in the replication backlog.
package struct BacklogSlice: Sendable {
    fileprivate let block: BacklogBlock
    fileprivate let range: Range<Int>

    package var count: Int { range.count }

    /// Needs no lock: the bytes never change, and the slice keeps their block allocated.
    package func withUnsafeBytes<Result>(
        _ body: (UnsafeRawBufferPointer) -> Result
    ) -> Result {
        withExtendedLifetime(block) {
            body(UnsafeRawBufferPointer(rebasing: block.bytes[range]))
        }
    }
}

/// The replication backlog: the most recent part of the replication stream, kept in memory.
///
/// Invariants: `start <= end`; the pieces follow each other from `start` to `end`; without the
/// first one they hold less than `byteLimit`, unless there is only one or it is retained.
package struct Backlog: Sendable {
    /// Small enough that an idle node has little memory, and large enough that blocks change
    /// seldom.
    private static let blockByteCount = 256 << 10

    private struct Piece {
        let block: BacklogBlock
        /// Offset of the first byte.
        let start: UInt64
    }

    /// The minimum number of bytes to keep, once the stream is that long.
    package let byteLimit: Int
    private var pieces: [Piece] = []
    /// An unused block of the standard size, kept for reuse.
    private var spare: BacklogBlock?
    /// How many bytes of the last block are filled.
    private var used = 0
    /// Number of bytes that the stream has had so far.
    package private(set) var end: UInt64 = 0
    /// Whether a reader has read everything and waits for more.
    private var isAwaited = false
    /// Whether the stream has readers, or may soon have. Otherwise the bytes are only counted.
    package var isKept = true {
        didSet {
            if !isKept {
                pieces = []
                used = 0
                spare = nil
            }
        }
    }
    /// Bytes from this offset on are kept beyond the limit, because a link has yet to send them.
    package var retainedFrom = UInt64.max
    /// The records that wait to be written to the append-only log; nil for a store without a disk.
    package var journal: StoreJournal?
    /// The feature level whose formats the store's links and its append-only log use.
    package var level = FeatureLevel.oldest
    package internal(set) var marks = StreamMarks()
    /// Identifies the stream for `CHANGEDKEYS`. Nil unless the store is a primary's, and all its
    /// effects are kept here.
    var primaryStream: PrimaryStreamIdentity?
    /// How often this store has stopped recording its writes here. `CHANGEDKEYS` uses the count to
    /// detect that a client's position has missed writes.
    var gapCount = 0

    package init(byteLimit: Int) { self.byteLimit = byteLimit }

    /// Offset of the first byte that is still there.
    package var start: UInt64 { pieces.first?.start ?? end }

    /// The end offset of the last write in the stream, which excludes any timestamps after it.
    package var effectsEnd: UInt64 { marks.offsetBeforeMarks(endingAt: end) }

    /// The memory of all blocks, in bytes. It can exceed ``byteLimit`` by one block, plus one
    /// command or transaction for each writing thread.
    package var byteCount: Int {
        pieces.reduce(spare?.bytes.count ?? 0) { $0 + $1.block.bytes.count }
    }

    /// Forgets all bytes. The stream goes on at this offset.
    package mutating func restart(at offset: UInt64) {
        pieces = []
        used = 0
        end = offset
        marks.restart()
    }

    // MARK: Writing

    /// Appends the writes of one command or transaction that this node has executed.
    ///
    /// - Returns: Whether a reader is waiting for new bytes and must be woken.
    package mutating func append(_ unit: EffectUnit) -> Bool {
        if let block = unit.block {
            share(block.takeUnretainedValue())
        } else {
            journal?.append(unit)
            if isKept { unit.forEachPart { add($0) } } else { end += UInt64(unit.byteCount) }
        }
        return endWait()
    }

    /// Appends complete commands and transactions that were replicated from another node.
    package mutating func append(_ bytes: UnsafeRawBufferPointer) -> Bool {
        appendUnits(bytes)
        return endWait()
    }

    /// Appends a timestamp mark to the stream. If `time` is not later than the previous mark, it is
    /// raised so that the marks ascend, unless the clock was set back. No reader is woken, because
    /// the caller is the reader itself, or appends a write next.
    mutating func mark(_ kind: TimeMark.Kind, at time: Int64, revision: Revision) -> TimeMark {
        let mark = TimeMark(kind, at: marks.time(notBefore: time), revision: revision)
        mark.unit.withUnsafeBytes { appendUnits($0) }
        return mark
    }

    private mutating func appendUnits(_ bytes: UnsafeRawBufferPointer) {
        marks.note(bytes, at: end)
        guard bytes.count < EffectBlock.byteCountMin else {
            return share(EffectBlock(copying: bytes))
        }
        journal?.append(.effects, bytes)
        if isKept { add(bytes) } else { end += UInt64(bytes.count) }
    }

    /// Queues keys of a full copy for the disk. They are not part of the replication stream, so its
    /// offset does not advance.
    mutating func append(copy units: UnsafeRawBufferPointer) {
        journal?.append(.copy, units)
        marks.note(units, at: nil)
    }

    /// Queues a record of the store's replication position for the disk. The record's offset is the
    /// current end of the stream.
    mutating func note(
        _ kind: StoreJournal.Kind, _ position: JournalPosition, in cluster: EnteredCluster?
    ) {
        var position = position
        position.offset = end
        journal?.note(kind, position, in: cluster)
    }

    /// Queues a record for the disk that says which cluster the store now belongs to. Slot
    /// generations are revisions of that cluster's Raft log, and mean nothing in another cluster.
    package mutating func enter(_ cluster: EnteredCluster) {
        journal?.enter(cluster, offset: end)
    }

    private mutating func endWait() -> Bool {
        defer { isAwaited = false }
        return isAwaited
    }

    private mutating func add(_ bytes: UnsafeRawBufferPointer) {
        var rest = bytes[...]
        while !rest.isEmpty {
            if pieces.isEmpty || used == pieces[pieces.count - 1].block.bytes.count {
                addBlock(for: rest.count)
            }
            let room = pieces[pieces.count - 1].block.bytes[used...]
            let count = min(room.count, rest.count)
            UnsafeMutableRawBufferPointer(rebasing: room).copyMemory(
                from: UnsafeRawBufferPointer(rebasing: rest.prefix(count)))
            rest = rest.dropFirst(count)
            used += count
            end += UInt64(count)
        }
    }

    /// Appends a large write by reference instead of copying it. Only its first bytes are copied,
    /// to fill up the last block.
    @inline(never)
    private mutating func share(_ units: EffectBlock) {
        journal?.append(.effects, units)
        guard isKept else {
            end += UInt64(units.bytes.count)
            return
        }
        let room = (pieces.last?.block.bytes.count ?? 0) - used
        add(UnsafeRawBufferPointer(rebasing: units.bytes[..<room]))
        dropOldest()
        let block = BacklogBlock(sharing: units, from: room)
        pieces.append(Piece(block: block, start: end))
        used = block.bytes.count
        end += UInt64(used)
    }

    /// A large value gets a block of its own, so that it can be read until `byteLimit` more bytes
    /// have come, however small the limit is.
    private mutating func addBlock(for byteCount: Int) {
        dropOldest()
        let block = byteCount <= Self.blockByteCount ? spare.take() : nil
        let next = block ?? BacklogBlock(byteCount: max(byteCount, Self.blockByteCount))
        pieces.append(Piece(block: next, start: end))
        used = 0
    }

    private mutating func dropOldest() {
        while pieces.count > 1, end - pieces[1].start >= UInt64(byteLimit),
            pieces[1].start <= retainedFrom
        {
            var block = pieces.removeFirst().block
            if spare == nil, block.bytes.count == Self.blockByteCount,
                isKnownUniquelyReferenced(&block)
            {
                spare = block
            }
        }
    }

    // MARK: Reading

    /// Returns the bytes from `offset` to the end of their block. At the end of the stream the
    /// slice is empty, and the next ``append(_:)-(EffectUnit)`` reports a waiting reader.
    ///
    /// - Returns: Nil when these bytes are gone, or were never there.
    package mutating func read(from offset: UInt64) -> BacklogSlice? {
        guard offset >= start, offset <= end else { return nil }
        guard offset < end else {
            isAwaited = true
            return BacklogSlice(block: Self.nothing, range: 0..<0)
        }
        // Most readers are near the end.
        let index = pieces.lastIndex { $0.start <= offset }!
        let pieceEnd = index + 1 < pieces.count ? pieces[index + 1].start : end
        let position = Int(offset - pieces[index].start)
        return BacklogSlice(
            block: pieces[index].block, range: position..<Int(pieceEnd - pieces[index].start))
    }

    private static let nothing = BacklogBlock(byteCount: 0)

    func checkInvariants() {
        var next = start
        for (index, piece) in pieces.enumerated() {
            precondition(piece.start == next, "a piece begins at \(piece.start), not at \(next)")
            next += UInt64(index == pieces.count - 1 ? used : piece.block.bytes.count)
        }
        precondition(next == end, "the pieces end at \(next), and the stream at \(end)")
    }
}

/// Thread-safe access to the replication backlog, to which several threads append their writes.
///
/// The conforming type has the lock, so that ``Backlog`` needs none, as with `PartitionAccess`.
package protocol BacklogAccess: EffectSink {
    func withBacklog<Result>(_ body: (inout Backlog) -> sending Result) -> sending Result

    /// Runs `body` under the lock of the feeds, through which I/O threads send to replicas. That
    /// lock is held during system calls. Take it before the locks of the partitions and the
    /// backlog.
    func withFeeds<Result>(_ body: (inout ReplicaFeeds) -> sending Result) -> sending Result

    /// Wakes the data thread, in the same way as when new bytes are appended while it waits.
    func wakeReader()
}

extension BacklogAccess {
    /// Takes the records that wait for the disk, by swapping them with the empty `batch`.
    ///
    /// - Returns: The total number of bytes queued for the disk so far.
    package func takeJournal(_ batch: inout StoreJournal.Batch) -> UInt64 {
        withBacklog { backlog in
            backlog.journal?.take(&batch, end: backlog.end)
            batch.keptFrom = backlog.marks.keptFrom
            batch.level = backlog.level
            return backlog.journal?.byteCount ?? 0
        }
    }
}

/// A backlog without a lock, for an owner with one thread: the simulator and tests.
///
/// `@unchecked`: only that thread uses it.
package final class UnguardedBacklog: BacklogAccess, @unchecked Sendable {
    private var backlog: Backlog
    private var feeds = ReplicaFeeds()
    /// Called whenever the stream has moved, with ``effectsEnd`` and whether a reader waits.
    package var onChange: (_ end: UInt64, _ isAwaited: Bool) -> Void = { _, _ in }
    /// Called with each write that a primary appends, and the stream's offset after it.
    package var onAppend: (EffectUnit, _ end: UInt64) -> Void = { _, _ in }
    /// Called with each timestamp mark that is appended alone, and the stream's offset after it.
    package var onMark: (TimeMark, _ end: UInt64) -> Void = { _, _ in }

    package init(byteLimit: Int) { backlog = Backlog(byteLimit: byteLimit) }

    package var offset: UInt64 { backlog.end }

    package func append(_ unit: EffectUnit) -> UInt64 {
        let isAwaited = backlog.append(unit)
        let end = backlog.end
        onAppend(unit, end)
        onChange(backlog.effectsEnd, isAwaited)
        return end
    }

    package func enter(_ cluster: EnteredCluster) { backlog.enter(cluster) }

    package func withBacklog<Result>(
        _ body: (inout Backlog) -> sending Result
    ) -> sending Result {
        let end = backlog.end
        let former = backlog.marks.last
        defer {
            if let mark = backlog.marks.last, mark != former,
                backlog.end == end + TimeMark.byteCount
            {
                onMark(mark, backlog.end)
            }
            if backlog.end != end { onChange(backlog.effectsEnd, false) }
        }
        return body(&backlog)
    }

    package func withFeeds<Result>(
        _ body: (inout ReplicaFeeds) -> sending Result
    ) -> sending Result {
        body(&feeds)
    }

    package func wakeReader() { onChange(backlog.effectsEnd, true) }
}
