// Everything that happens to a store, on its way to a disk (see "What is on disk" in
// KeyStorage/DESIGN.md). It is a sequence of records:
//
//   effects   units of the stream, which grows by them
//   position  the store's cluster, the histories of its keys, and the stream's offset
//   restart   a position. The store is empty, and the keys of another store follow. Once `whole`
//             has come, all earlier records are void. Until then this record and all later ones
//             are void. A base after records that did not fit the disk is written in this way too.
//   base      a position. Copies of all keys follow. Once `whole` has come, earlier records are not
//             needed any more. Until then the copies are not needed, and the next process goes on
//             with the slot of the last one.
//   copy      units that make some keys what they are at this point of the stream
//   whole     a position. The keys that `restart` or `base` has announced are complete.
//
// A position is: has a cluster (1 byte), cluster (20), offset (8), has histories (1), their chain
// as in LinkMessage.swift; then has a writer (1), its boot (8), place (8), and
// whether it flushes first (1); then, only if one of them is not 0: is damaged (1), cut before (8),
// set-aside number (8); then, only if it is true: is orphaned (1). Numbers are little-endian. A
// position may grow at its end.

package import EmberCluster
import Keyspace

/// Buffers the records that are not written to the disk yet.
package struct StoreJournal: Sendable {
    /// The raw values are stored in the append-only log.
    package enum Kind: UInt8, Sendable {
        case effects = 1
        case copy
        case position
        case restart
        case base
        case whole
    }

    /// Journal records in their original order. A command or transaction is never split.
    package struct Batch: Sendable {
        private struct Record {
            var kind: Kind
            var start: Int
            /// Whether its payload is the next one of `blocks`, and not in `bytes`.
            var isShared = false
        }

        /// A buffer that has grown beyond this size, because of a huge value, is not reused.
        private static let capacityLimit = 1 << 20

        private var bytes: [UInt8] = []
        private var records: [Record] = []
        /// Large writes, which are kept by reference instead of being copied.
        private var blocks: [EffectBlock] = []
        private var sharedByteCount = 0
        /// The stream's offset after the last record.
        package fileprivate(set) var end: UInt64 = 0

        /// Whether the shard has other members; nil while the store has no role.
        package fileprivate(set) var hasPeers: Bool?
        /// The offset from which the append-only log must keep the stream for the archive; `max`
        /// for none.
        package internal(set) var keptFrom = UInt64.max
        /// The feature level that decides the version of a segment which this batch begins.
        package internal(set) var level = FeatureLevel.oldest

        package init() {}

        package var isEmpty: Bool { records.isEmpty }
        /// Whether this batch begins a log rewrite, or a full copy from another node.
        package var beginsBase: Bool {
            records.contains { $0.kind == .base || $0.kind == .restart }
        }
        package var byteCount: Int { bytes.count + sharedByteCount }

        package func contains(_ kind: Kind) -> Bool { records.contains { $0.kind == kind } }

        /// Drops the records before the first `base` (log rewrite), or all records if there is
        /// none. The `base` becomes a `restart`, because the log now has a gap before it, so it is
        /// valid only once it is complete.
        package mutating func skipToBase() {
            guard let first = records.firstIndex(where: { $0.kind == .base }) else {
                return removeAll()
            }
            removeRecords(before: first)
            records[0].kind = .restart
        }

        /// Drops the records before the first `restart`, which empties the store and makes them
        /// obsolete.
        package mutating func skipToRestart() {
            if let first = voidingRestart { removeRecords(before: first) }
        }

        /// The index of the first `restart` record, which makes earlier ones obsolete. Nil if a
        /// `whole` record precedes it, which must be kept: it completes an earlier copy, and may
        /// set files aside.
        fileprivate var voidingRestart: Int? {
            let first = records.firstIndex { $0.kind == .restart || $0.kind == .whole }
            guard let first, records[first].kind == .restart else { return nil }
            return first
        }

        private mutating func removeRecords(before first: Int) {
            let start = records[first].start
            bytes.removeFirst(start)
            blocks.removeFirst(records[..<first].count(where: \.isShared))
            sharedByteCount = blocks.reduce(0) { $0 + $1.bytes.count }
            records.removeFirst(first)
            for index in records.indices { records[index].start -= start }
        }

        package func forEach<Failure>(
            _ body: (Kind, UnsafeRawBufferPointer) throws(Failure) -> Void
        ) throws(Failure) {
            var shared = blocks.makeIterator()
            defer { withExtendedLifetime(blocks) {} }
            try bytes.withUnsafeBufferPointer { buffer throws(Failure) in
                let all = UnsafeRawBufferPointer(buffer)
                for (index, record) in records.enumerated() {
                    if record.isShared, let block = shared.next() {
                        try body(record.kind, block.bytes)
                        continue
                    }
                    let end = index + 1 < records.count ? records[index + 1].start : all.count
                    try body(record.kind, UnsafeRawBufferPointer(rebasing: all[record.start..<end]))
                }
            }
        }

        /// Removes all records, and keeps the capacity for the next ones.
        package mutating func removeAll() {
            bytes.removeAll(keepingCapacity: bytes.capacity <= Self.capacityLimit)
            records.removeAll(keepingCapacity: true)
            blocks = []
            sharedByteCount = 0
        }

        fileprivate mutating func begin(_ kind: Kind) {
            records.append(Record(kind: kind, start: bytes.count))
        }

        /// Extends the last record if it is of the same kind.
        @inline(__always)
        fileprivate mutating func add(_ kind: Kind, _ part: UnsafeRawBufferPointer) {
            if records.last?.kind != kind || records.last?.isShared == true { begin(kind) }
            bytes += part
        }

        fileprivate mutating func add(_ kind: Kind, _ units: EffectBlock) {
            records.append(Record(kind: kind, start: bytes.count, isShared: true))
            blocks.append(units)
            sharedByteCount += units.bytes.count
        }

        fileprivate mutating func add(_ kind: Kind, _ position: JournalPosition) {
            begin(kind)
            bytes.add(position)
        }
    }

    private var batch = Batch()
    /// The last position that was journaled. Its offset is not kept current.
    private var position: JournalPosition
    /// The ``EnteredCluster/number`` of the cluster in ``position``.
    private var clusterNumber: UInt64 = 0
    /// Whether the shard has other members; nil while the store has no role.
    var hasPeers: Bool?
    /// Bytes that were journaled since the start. A position counts as one, so every record raises
    /// it.
    package private(set) var byteCount: UInt64

    /// - Parameters:
    ///   - position: The store's position according to the records on the disk.
    ///   - byteCount: The ``byteCount`` of the journal that this one replaces.
    package init(at position: JournalPosition = JournalPosition(), byteCount: UInt64 = 0) {
        self.position = position
        self.byteCount = byteCount
    }

    /// Whether the last position says that damage has cut the log.
    package var isDamaged: Bool { position.isDamaged }

    /// The size of the records that the disk's writer has not taken yet.
    package var waitingByteCount: Int { batch.byteCount }

    /// Whether these records say that the store was emptied, and need no earlier record.
    package var hasWaitingRestart: Bool { batch.voidingRestart != nil }

    /// Hands all records over, in exchange for an empty batch.
    package mutating func take(_ other: inout Batch, end: UInt64) {
        precondition(other.isEmpty, "a batch of \(other.byteCount) bytes would be lost")
        swap(&batch, &other)
        other.end = end
        other.hasPeers = hasPeers
    }

    // MARK: Records

    mutating func append(_ unit: EffectUnit) {
        unit.forEachPart { batch.add(.effects, $0) }
        byteCount &+= UInt64(unit.byteCount)
    }

    mutating func append(_ kind: Kind, _ units: EffectBlock) {
        batch.add(kind, units)
        byteCount &+= UInt64(units.bytes.count)
    }

    /// Journals units of the stream, or of a copy.
    mutating func append(_ kind: Kind, _ units: UnsafeRawBufferPointer) {
        batch.add(kind, units)
        byteCount &+= UInt64(units.count)
    }

    /// Appends a record of the store's replication position, and of the cluster that it belongs to.
    mutating func note(_ kind: Kind, _ position: JournalPosition, in entered: EnteredCluster?) {
        let cluster = self.position.cluster
        self.position = position
        self.position.cluster = cluster
        if let entered, entered.number > clusterNumber {
            self.position.cluster = entered.id
            clusterNumber = entered.number
        }
        add(kind, offset: position.offset)
        self.position.setAsideNumber = nil
        self.position.isOrphaned = false
    }

    /// Appends a record that the store belongs to this cluster from now on.
    mutating func enter(_ entered: EnteredCluster, offset: UInt64) {
        guard entered.number > clusterNumber else { return }
        let isOther = position.cluster != entered.id
        position.cluster = entered.id
        clusterNumber = entered.number
        if isOther { add(.position, offset: offset) }
    }

    private mutating func add(_ kind: Kind, offset: UInt64) {
        position.offset = offset
        batch.add(kind, position)
        byteCount &+= 1
    }
}

/// A store's cluster, histories and offset, as recorded in its journal.
package struct JournalPosition: Hashable, Sendable {
    /// The cluster that the data belongs to. Slot generations are revisions of its Raft log.
    package var cluster: ClusterID?
    package var histories: HistoryChain?
    package var offset: UInt64
    /// The process that wrote the record; nil if the store was given none.
    package var writer: JournalWriter?
    /// Whether damage has truncated the log, and no primary or operator has confirmed the keys
    /// since.
    package var isDamaged = false
    /// Damaged files may have lost writes of the primaries elected before this revision; 0 without
    /// damage.
    package var cutBefore: Revision = 0
    /// The number under which the old files are set aside when a full copy replaces them. It is
    /// never 0, and only set in a `whole` record, which completes the copy.
    package var setAsideNumber: UInt64?
    /// Whether the files are set aside because no other node is known to hold some of their slots,
    /// and not merely because of their last writes.
    package var isOrphaned = false

    package init(
        cluster: ClusterID? = nil, histories: HistoryChain? = nil, offset: UInt64 = 0,
        writer: JournalWriter? = nil
    ) {
        self.cluster = cluster
        self.histories = histories
        self.offset = offset
        self.writer = writer
    }
}
