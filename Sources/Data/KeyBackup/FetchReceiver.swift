import EmberCluster
import RDBFormat

/// Writes the streams of one ``BackupPlan/Fetch`` into a file, and commits the slots that are
/// whole.
package protocol FetchReceiver {
    /// Takes the next bytes of the present stream.
    ///
    /// - Throws: ``DamagedStream``, and what the output of the file throws.
    mutating func receive(_ bytes: UnsafeRawBufferPointer, into file: inout ShardFile) throws

    /// The present stream has ended.
    ///
    /// - Returns: Whether it was whole. Only then may the next one begin.
    mutating func endStream(of file: inout ShardFile) -> Bool
}

/// Receives closed slots, which come in one stream.
struct SlotsReceiver: FetchReceiver {
    private let slots: SlotSet
    private var reader: StreamReader
    /// Where the keys of each slot begin that is not committed yet.
    private var starts: [(slot: Int, position: ShardFile.Position)] = []

    init(of slots: SlotSet) {
        self.slots = slots
        reader = StreamReader(of: slots)
    }

    mutating func receive(_ bytes: UnsafeRawBufferPointer, into file: inout ShardFile) throws {
        var reader = reader
        try reader.read(bytes) { event in
            switch event {
            case .keys(let slot, let keyCount):
                if starts.last?.slot != slot { starts.append((slot, file.end)) }
                try file.append(UnsafeRawBufferPointer(start: nil, count: 0), keyCount: keyCount)
            case .records(let records): try file.append(records, keyCount: 0)
            case .offset: break
            case .checkpoint(let end):
                starts.removeAll { $0.slot < end }
                let below = SlotSet([SlotRange(start: 0, end: end - 1)].compactMap(\.self))
                file.commit(
                    slots.intersection(below).subtracting(file.slots),
                    upTo: starts.first?.position ?? file.end)
            }
        }
        self.reader = reader
    }

    func endStream(of file: inout ShardFile) -> Bool { reader.isWhole }
}

/// Receives an open slot, which comes in two streams: the source's half, and then the target's.
///
/// A key that moves meanwhile is in both. The source's copy counts, as it does in the cluster.
struct OpenSlotReceiver: FetchReceiver {
    private let slots: SlotSet
    private var reader: StreamReader
    private var isAtTarget = false
    private var sourceKeys: Set<[UInt8]> = []
    /// Finds the ends and the names of the records. Both halves are one file for it.
    private var parser = RDBStream()
    private var input = InputBytes(StreamMark.streamHeader)
    /// The bytes of records that are not complete yet, and their offset for the parser.
    private var pending: [UInt8] = []
    private var pendingOffset = StreamMark.streamHeader.count

    init(of slots: SlotSet) {
        self.slots = slots
        reader = StreamReader(of: slots)
    }

    mutating func receive(_ bytes: UnsafeRawBufferPointer, into file: inout ShardFile) throws {
        var arrived: [UInt8] = []
        try reader.read(bytes) { if case .records(let records) = $0 { arrived += records } }
        input.append(arrived)
        pending += arrived
        var (kept, keyCount, start) = ([UInt8](), 0, 0)
        while let name = try nextKey() {
            let end = parser.offset - pendingOffset
            if isAtTarget ? !sourceKeys.contains(name) : sourceKeys.insert(name).inserted {
                kept += pending[start..<end]
                keyCount += 1
            }
            start = end
        }
        pending.removeFirst(start)
        pendingOffset += start
        try kept.withUnsafeBytes { try file.append($0, keyCount: keyCount) }
    }

    private mutating func nextKey() throws(DamagedStream) -> [UInt8]? {
        let item: RDBStream.Item?
        do throws(RDBError) { item = try parser.next(from: &input) } catch {
            throw DamagedStream("the keys of slot \(slots) cannot be read: \(error)")
        }
        guard let item else { return nil }
        guard case .key(let key) = item else {
            throw DamagedStream("slot \(slots) has a value that this program does not know")
        }
        return key.name
    }

    mutating func endStream(of file: inout ShardFile) -> Bool {
        guard reader.isWhole, pending.isEmpty else { return false }
        if isAtTarget { file.commit(slots, upTo: file.end) }
        (reader, isAtTarget) = (StreamReader(of: slots), true)
        return true
    }
}
