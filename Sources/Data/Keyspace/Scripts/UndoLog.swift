// A script that is stopped must leave no trace (DESIGN D21). So the store saves each key before
// the script changes it for the first time.
//
// A copy of a large value would cost far more than the command that changes it. Such a value is
// saved only on request. Otherwise the log becomes incomplete, and the script cannot be undone.

import EmberCluster

/// The keys that one script has changed, as they were before.
///
/// Owner: the script's unit. The partitions that it holds refer to the log meanwhile.
final class UndoLog {
    private enum Value {
        case absent
        case packed(ValueType, Range<Int>)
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

    /// Strings, packed values and streams up to this size are always saved, because that is cheap.
    private static let smallByteLimit = 16 << 10
    /// The copies count toward no memory limit. Beyond this size the log is incomplete.
    private static let byteLimit = 256 << 20
    /// A log with more records or bytes frees its memory when it is emptied.
    private static let retainedLimit = (records: 64, bytes: 64 << 10)

    /// Whether values of any size are saved.
    var savesLargeValues = false
    /// False if a key has changed that is not saved.
    var isComplete = true
    private var records: [Record] = []
    private var lastRecords: [UInt32: Int] = [:]
    private var bytes: [UInt8] = []

    func removeAll() {
        (savesLargeValues, isComplete) = (false, true)
        guard !records.isEmpty else { return }
        let keepsMemory =
            records.count <= Self.retainedLimit.records && bytes.count <= Self.retainedLimit.bytes
        records.removeAll(keepingCapacity: keepsMemory)
        lastRecords.removeAll(keepingCapacity: keepsMemory)
        bytes.removeAll(keepingCapacity: keepsMemory)
    }

    /// Does nothing for a key that is saved already.
    ///
    /// - Parameter isNew: Whether the key is being created.
    func save(_ entry: Entry, isNew: Bool, expiry: Int64?) {
        guard isComplete else { return }
        let previous = lastRecords[entry.hash]
        var next = previous
        while let position = next {
            if bytes[records[position].key].elementsEqual(entry.key) { return }
            next = records[position].previous
        }
        // A stream is never packed.
        let size = entry.isObject ? entry.byteCount : entry.valueCount
        let isSmall = (!entry.isObject || entry.type == .stream) && size <= Self.smallByteLimit
        let fits = isNew || entry.isObject || bytes.count + size <= Self.byteLimit
        guard isNew || isSmall || savesLargeValues, fits else { return isComplete = false }
        lastRecords[entry.hash] = records.count
        records.append(
            Record(
                slot: HashSlot(Int(entry.slot))!, key: keep(entry.key),
                value: isNew ? .absent : value(of: entry), expiry: expiry, previous: previous))
    }

    /// Calls `body` with each key, its value if it had one, and its expiry time.
    func forEach(_ body: (HashSlot, UnsafeRawBufferPointer, StoredValue?, Int64?) -> Void) {
        for record in records {
            let value: StoredValue? =
                switch record.value {
                case .absent: nil
                case .packed(let type, let range): .packed(type, Array(bytes[range]))
                case .object(let object): .object(object)
                }
            bytes[record.key].withUnsafeBytes { body(record.slot, $0, value, record.expiry) }
        }
    }

    private func value(of entry: Entry) -> Value {
        guard entry.isObject else { return .packed(entry.type, keep(entry.value)) }
        return .object(entry.object(as: ValueObject.self).copy())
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
