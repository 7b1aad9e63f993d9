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

    /// False if keys have changed that are not saved.
    var isComplete = true
    private var objectByteCount = 0
    private var records: [Record] = []
    private var lastRecords: [UInt32: Int] = [:]
    private var bytes: [UInt8] = []

    var isFull: Bool { bytes.count > Self.byteLimit }

    /// - Parameter lazyFree: Frees large collections, of which the log may have the last copy.
    func removeAll(freeing lazyFree: @autoclosure () -> LazyFree?) {
        isComplete = true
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

    /// Does nothing for a key that is saved already.
    ///
    /// - Parameter isNew: Whether the key is being created.
    func save(_ entry: Entry, isNew: Bool, expiry: Int64?, pins: inout EntryPins) {
        guard isComplete else { return }
        let previous = lastRecords[entry.hash]
        var next = previous
        while let position = next {
            if bytes[records[position].key].elementsEqual(entry.key) { return }
            next = records[position].previous
        }
        lastRecords[entry.hash] = records.count
        records.append(
            Record(
                slot: HashSlot(Int(entry.slot))!, key: keep(entry.key),
                value: isNew ? .absent : value(of: entry, &pins), expiry: expiry, previous: previous
            ))
    }

    /// Calls `body` with each key, its value if it had one, and its expiry time.
    func forEach(_ body: (HashSlot, UnsafeRawBufferPointer, StoredValue?, Int64?) -> Void) {
        for record in records {
            let value: StoredValue? =
                switch record.value {
                case .absent: nil
                case .packed(let type, let range): .packed(type, Array(bytes[range]))
                case .pinned(let entry, let count): .packed(.string, Array(entry.value[..<count]))
                case .object(let object): .object(object)
                }
            bytes[record.key].withUnsafeBytes { body(record.slot, $0, value, record.expiry) }
        }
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

extension StorePartition {
    /// Gives a key its former value, or removes it. It propagates nothing.
    mutating func reinstate(
        _ key: UnsafeRawBufferPointer, in slot: HashSlot, value: StoredValue?, expiry: Int64?
    ) {
        if let present = contents.tables[layout.place(of: slot)].find(key, hash: hash(of: key)) {
            discard(present.entry)
        }
        guard let value else { return }
        let entry = put(value, of: key, in: slot)
        if let expiry { setExpiry(of: entry, to: expiry) }
    }
}
