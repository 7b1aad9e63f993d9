package import EmberCluster
import KeyBackup
package import Keyspace
import RDBFormat

/// Composes the stream of a claim's slots, as `StreamMark.swift` describes it.
///
///     reading ──▶ confirming ──▶ reading | whole | broken
///        └──────▶ broken                  a value was lost while it was sent
///
/// The stream gets its end only if the node confirms every slot.
package struct RDBExport: Sendable {
    package enum Step: Hashable, Sendable {
        case send([UInt8])
        /// Call ``confirm(with:)``.
        case confirm
        /// Nothing follows. The client must notice if the stream is not whole.
        case end(isWhole: Bool)
    }

    private enum Phase {
        case reading
        /// - Parameter isLast: Whether no further slot can be read.
        case confirming(isLast: Bool)
        case ended(isWhole: Bool)
    }

    /// The longest distance between two checkpoints, in pieces. Each checkpoint costs a round of
    /// heartbeats, and a client fetches again what follows the last one.
    private static let checkpointPieceLimit = 128

    private let claim: SlotClaim
    private let loadCount: Int
    private let pieceByteCount: Int
    private let hasOffsets: Bool
    private var phase = Phase.reading
    private var unread: SlotSet.Slots
    /// Nil after the last slot.
    private var reader: RDBSlotReader?
    private var bytes: [UInt8]
    /// The database whose `SELECTDB` was sent last.
    private var selected: Database?
    /// Of the bytes that were sent.
    private var checksum = CRC64()
    /// The end in the last checkpoint.
    private var confirmedEnd = 0
    private var unconfirmedByteCount = 0
    /// In pieces. It begins low and doubles, so that a stream gets ahead of a tool that opens one
    /// slot after the other.
    private var checkpointDistance = 1

    /// - Parameters:
    ///   - loadCount: ``RDBSource/loadCount`` from before step 2 of the claim.
    ///   - pieceByteCount: About the size of each step. The store is read in eighths of it.
    ///   - hasOffsets: Whether the stream says at which offset each slot was read.
    package init(
        _ claim: SlotClaim, loadCount: Int, pieceByteCount: Int = 8 * RDBSlotReader.usualByteLimit,
        hasOffsets: Bool = false
    ) {
        self.hasOffsets = hasOffsets
        self.claim = claim
        self.loadCount = loadCount
        self.pieceByteCount = pieceByteCount
        bytes = StreamMark.streamHeader(of: claim.keyspace)
        unread = claim.slots.slots
        beginNextSlot()
    }

    /// Reads about one piece.
    package mutating func next(from source: any RDBSource) -> Step {
        while case .reading = phase, bytes.count < pieceByteCount { read(from: source) }
        guard bytes.isEmpty else {
            defer { bytes = [] }
            checksum.update(with: bytes)
            return .send(bytes)
        }
        if case .ended(let isWhole) = phase { return .end(isWhole: isWhole) }
        return .confirm
    }

    /// - Parameter state: A linearizable read that began after ``Step/confirm``; nil if it failed.
    package mutating func confirm(with state: ClusterState?) {
        guard case .confirming(let isLast) = phase else { preconditionFailure("nothing waits") }
        guard let state else {
            phase = .ended(isWhole: false)
            return
        }
        let read = reader?.slot.index ?? HashSlot.count
        let doubted = claim.doubted(in: state).slots.first { $0.index >= confirmedEnd }
        confirmedEnd = min(read, doubted?.index ?? read)
        bytes = StreamMark.checkpoint(end: confirmedEnd, checksum: checksum.value).bytes
        if confirmedEnd == HashSlot.count {
            var whole = checksum
            whole.update(with: bytes)
            bytes += RDBFile.trailer(completing: &whole)
            phase = .ended(isWhole: true)
        } else {
            phase = isLast || confirmedEnd < read ? .ended(isWhole: false) : .reading
        }
        unconfirmedByteCount = 0
        checkpointDistance = min(2 * checkpointDistance, Self.checkpointPieceLimit)
    }

    /// Releases what the export holds in the store. Call this once at its end, whole or not.
    package mutating func close(_ source: any RDBSource) {
        if var reader = reader.take() { source.cancel(&reader) }
        phase = .ended(isWhole: false)
        bytes = []
    }

    private mutating func beginNextSlot() {
        reader = unread.next().map { [claim, loadCount, pieceByteCount] slot in
            RDBSlotReader(
                slot, generation: claim.generations[slot], loadCount: loadCount,
                byteLimit: pieceByteCount / 8)
        }
    }

    private mutating func read(from source: any RDBSource) {
        guard var reader else {
            phase = .confirming(isLast: true)
            return
        }
        let start = bytes.count
        let hasMark = !reader.isWithinRecord
        if bytes.isEmpty { bytes.reserveCapacity(2 * pieceByteCount) }
        if hasMark { bytes += repeatElement(0, count: StreamMark.byteCount) }
        switch source.read(&reader, into: &bytes) {
        case .records(0, _): bytes.removeSubrange(start...)
        case .records(let keyCount, let byteCount):
            fill(start, .keys(slot: reader.slot.index, keyCount: keyCount, byteCount: byteCount))
        case .largeRecord: fill(start, .largeKey(slot: reader.slot.index))
        case .rest: break
        case .lost:
            bytes.removeSubrange(start...)
            // A checkpoint cannot stand within a record.
            phase = hasMark ? .confirming(isLast: true) : .ended(isWhole: false)
            return
        }
        if bytes.count > start { select(reader.slot, at: start) }
        unconfirmedByteCount += bytes.count - start
        guard reader.isAtEnd else {
            self.reader = reader
            return
        }
        if hasOffsets, let offset = reader.offset {
            bytes += StreamMark.offset(offset, slot: reader.slot.index).bytes
        }
        beginNextSlot()
        if unconfirmedByteCount >= checkpointDistance * pieceByteCount {
            phase = .confirming(isLast: false)
        }
    }

    /// Puts `SELECTDB` before the first keys of a database.
    private mutating func select(_ slot: HashSlot, at position: Int) {
        guard let database = claim.keyspace.database(of: slot), database != selected else { return }
        let record = RDBFile.selection(of: database)
        let mark = StreamMark.keys(slot: slot.index, keyCount: 0, byteCount: record.count)
        bytes.insert(contentsOf: mark.bytes + record, at: position)
        selected = database
    }

    private mutating func fill(_ position: Int, _ mark: StreamMark) {
        bytes.replaceSubrange(position..<position + StreamMark.byteCount, with: mark.bytes)
    }
}
