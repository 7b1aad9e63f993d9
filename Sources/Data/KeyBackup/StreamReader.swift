package import EmberCluster
import RDBFormat

/// The bytes of a node are no stream of the slots that were asked for.
package struct DamagedStream: Error, Hashable, CustomStringConvertible {
    package let description: String

    init(_ description: String) { self.description = description }
}

/// Takes the stream of `StreamMark.swift` apart, in pieces of any size.
package struct StreamReader {
    package enum Event {
        /// A run of keys begins.
        case keys(slot: Int, keyCount: Int)
        case records(UnsafeRawBufferPointer)
        /// The slot was read at this offset of the shard's stream.
        case offset(UInt64, slot: Int)
        /// The node confirms the slots below this one.
        case checkpoint(end: Int)
    }

    private let slots: SlotSet
    private let header: [UInt8]
    private var hasHeader = false
    /// The beginning of the header, or of a mark.
    private var partial: [UInt8] = []
    /// Bytes that are left of the present run of keys.
    private var remaining = 0
    /// Set within a key whose size is not known.
    private var largeKey: RDBRecordEnd?
    private var checksum = CRC64()
    /// No further keys may have a lower slot.
    private var lowestSlot = 0
    private var confirmedEnd = 0

    /// - Parameter slots: The slots that were asked for.
    package init(of slots: SlotSet, in keyspace: KeyspaceKind) {
        self.slots = slots
        header = StreamMark.streamHeader(of: keyspace)
    }

    /// Whether the node has confirmed all slots. Only the end of the file follows.
    package var isWhole: Bool { confirmedEnd == HashSlot.count }

    /// - Throws: ``DamagedStream``, and what `handle` throws.
    package mutating func read(_ bytes: UnsafeRawBufferPointer, handle: (Event) throws -> Void)
        throws
    {
        var rest = bytes[...]
        while !rest.isEmpty, !isWhole {
            if largeKey != nil { try measureLargeKey(in: UnsafeRawBufferPointer(rebasing: rest)) }
            if remaining > 0 {
                let records = UnsafeRawBufferPointer(rebasing: rest.prefix(remaining))
                checksum.update(with: records)
                remaining -= records.count
                rest = rest.dropFirst(records.count)
                try handle(.records(records))
                continue
            }
            let size = hasHeader ? StreamMark.byteCount : header.count
            let piece = rest.prefix(size - partial.count)
            partial += piece
            rest = rest.dropFirst(piece.count)
            guard partial.count == size else { return }
            if hasHeader { try handle(takeMark()) } else { try takeHeader() }
            checksum.update(with: partial)
            partial.removeAll(keepingCapacity: true)
        }
    }

    /// Sets ``remaining`` to the number of these bytes that belong to the key.
    private mutating func measureLargeKey(in bytes: UnsafeRawBufferPointer) throws(DamagedStream) {
        let end: Int?
        do throws(ValuePayloadError) { end = try largeKey?.find(in: bytes) } catch {
            throw DamagedStream("the keys were corrupted in transit")
        }
        remaining = end ?? bytes.count
        if end != nil { largeKey = nil }
    }

    private mutating func beginKeys(of slot: Int) throws(DamagedStream) {
        guard slot >= lowestSlot, HashSlot(slot).map(slots.contains) == true else {
            throw DamagedStream(
                """
                the backup stream contains keys of slot \(slot), which are out of order or were \
                not requested
                """)
        }
        lowestSlot = slot
    }

    private mutating func takeHeader() throws(DamagedStream) {
        guard partial == header else {
            throw DamagedStream("the response is not an RDB file of a supported version")
        }
        hasHeader = true
    }

    private mutating func takeMark() throws(DamagedStream) -> Event {
        switch StreamMark(partial) {
        case .keys(let slot, let keyCount, let byteCount)?:
            try beginKeys(of: slot)
            remaining = byteCount
            return .keys(slot: slot, keyCount: keyCount)
        case .largeKey(let slot)?:
            try beginKeys(of: slot)
            largeKey = RDBRecordEnd()
            return .keys(slot: slot, keyCount: 1)
        case .offset(let offset, let slot)?:
            try beginKeys(of: slot)
            return .offset(offset, slot: slot)
        case .checkpoint(let end, let stated)?:
            guard stated == checksum.value, end >= confirmedEnd else {
                throw DamagedStream("the keys were corrupted in transit")
            }
            confirmedEnd = end
            lowestSlot = max(lowestSlot, end)
            return .checkpoint(end: end)
        case nil: throw DamagedStream("the keys were corrupted in transit")
        }
    }
}
