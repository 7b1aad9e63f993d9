// The store saves each key before a unit with a `Savepoint` changes it for the first time. That
// costs about as much as a write does. A small value is copied. A large collection shares its
// chunks with its copy. A large string is pinned, and only the bytes that are overwritten are kept.

import EmberCluster

/// The keys that one unit has changed, as they were before.
///
/// Owner: the unit's savepoint. The partitions that it holds refer to the log meanwhile.
final class UndoLog {
    private enum Value {
        case absent
        case packed(ValueType, Range<Int>)
        case pinned(Entry, byteCount: Int)
        case object(ValueObject)
    }

    private struct Record {
        let slot: HashSlot
        /// A range of `bytes`, as is a packed value.
        let key: Range<Int>
        let value: Value
        let expiry: Int64?
        /// The position of an earlier record with the same hash.
        let previous: Int?
    }

    /// Longer strings are pinned.
    private static let copiedStringByteLimit = 1 << 10
    /// The copies count toward no memory limit, so a unit ends beyond this size.
    private static let byteLimit = 256 << 20
    /// Freeing so many bytes of collections takes about a millisecond.
    private static let freedByteLimit = 4 << 20
    /// A log with more records or bytes frees its memory when it is emptied.
    private static let retainedLimit = (records: 64, bytes: 64 << 10)

    /// Set by the unit's first `FLUSHALL`. Later writes change only new keys, so none is saved.
    var flush: SavedFlush?
    /// The same for the first `FLUSHDB` of each database, before any `FLUSHALL`.
    var flushedDatabases: [SavedDatabase] = []
    private var objectByteCount = 0
    private var records: [Record] = []
    private var lastRecords: [UInt32: Int] = [:]
    private var bytes: [UInt8] = []

    var isFull: Bool { bytes.count > Self.byteLimit }

    /// - Parameter lazyFree: Frees large collections, of which the log may have the last copy.
    func removeAll(freeing lazyFree: @autoclosure () -> LazyFree?) {
        guard !records.isEmpty else { return }
        if exchange(&objectByteCount, with: 0) > Self.freedByteLimit, let lazyFree = lazyFree() {
            // Nothing else reaches these records.
            nonisolated(unsafe) let rest = UndoLog()
            swap(&rest.records, &records)
            lazyFree(0) { rest.records = [] }
        }
        let keepsMemory =
            records.count <= Self.retainedLimit.records && bytes.count <= Self.retainedLimit.bytes
        records.removeAll(keepingCapacity: keepsMemory)
        lastRecords.removeAll(keepingCapacity: keepsMemory)
        bytes.removeAll(keepingCapacity: keepsMemory)
    }

    /// False once a flush has saved all keys of the slot.
    func savesKeys(of slot: HashSlot) -> Bool {
        flush == nil && !flushedDatabases.contains { $0.slot == slot }
    }

    /// Does nothing for a key that is saved already.
    ///
    /// - Parameter isNew: Whether the key is being created.
    func save(_ entry: Entry, isNew: Bool, expiry: Int64?, pins: inout EntryPins) {
        let slot = HashSlot(Int(entry.slot))!
        guard savesKeys(of: slot) else { return }
        let previous = lastRecords[entry.hash]
        var next = previous
        while let position = next {
            let isSame = bytes[records[position].key].elementsEqual(entry.key)
            if isSame, records[position].slot == slot { return }
            next = records[position].previous
        }
        lastRecords[entry.hash] = records.count
        records.append(
            Record(
                slot: slot, key: keep(entry.key),
                value: isNew ? .absent : value(of: entry, &pins), expiry: expiry, previous: previous
            ))
    }

    /// Gives each key its former value and expiry time, or removes it. It propagates nothing.
    func restore(in partition: (HashSlot) -> UnsafeMutablePointer<StorePartition>) {
        for record in records {
            bytes[record.key].withUnsafeBytes {
                restore(record, key: $0, in: &partition(record.slot).pointee)
            }
        }
    }

    private func restore(
        _ record: Record, key: UnsafeRawBufferPointer, in partition: inout StorePartition
    ) {
        if let old = partition.storedEntry(of: key, in: record.slot) { partition.discard(old) }
        let entry: Entry
        switch record.value {
        case .absent: return
        case .packed(let type, let range):
            entry = partition.put(.packed(type, Array(bytes[range])), of: key, in: record.slot)
        case .object(let object): entry = partition.put(.object(object), of: key, in: record.slot)
        case .pinned(let pinned, let byteCount):
            entry = pinned
            partition.putBack(pinned, byteCount: byteCount)
        }
        if let expiry = record.expiry { partition.setExpiry(of: entry, to: expiry) }
    }

    private func value(of entry: Entry, _ pins: inout EntryPins) -> Value {
        if entry.isObject {
            objectByteCount += entry.byteCount
            return .object(entry.object(as: ValueObject.self).copy())
        }
        guard entry.type == .string, entry.valueCount > Self.copiedStringByteLimit else {
            return .packed(entry.type, keep(entry.value))
        }
        pins.addUndoPin(entry)
        return .pinned(entry, byteCount: entry.valueCount)
    }

    private func keep(_ content: UnsafeRawBufferPointer) -> Range<Int> {
        bytes.append(contentsOf: content)
        return bytes.count - content.count..<bytes.count
    }
}
