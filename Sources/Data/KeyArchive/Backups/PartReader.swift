package import EmberCluster
package import RDBFormat

/// Reads the keys of one backup part (an object with the keys of some slots), one slot at a time.
/// Reading the slots in ascending order needs the fewest requests.
package final class PartReader {
    package let part: BackupPart
    private let object: ObjectReader
    private let index: PartIndex

    /// Opens the part and reads its index. The index is at the end, so this also detects a
    /// truncated object.
    package init(
        _ part: BackupPart, of folder: BackupFolder, in location: ArchiveLocation
    ) async throws(ArchiveError) {
        let object = ObjectReader(folder.part(part.id), in: location)
        object.seek(to: ObjectPosition(frame: part.indexPosition))
        index = try await object.readValue()
        self.part = part
        self.object = object
    }

    /// Returns the shard's replication offset when the slot was backed up; 0 if that is not known.
    package func offset(of slot: HashSlot) -> UInt64 { entry(of: slot)?.offset ?? 0 }

    /// The slots that have keys.
    package var usedSlots: SlotSet {
        SlotSet(index.entries.filter { $0.keyCount > 0 }.map { SlotRange($0.slot) })
    }

    /// Calls `body` with the RDB records of the slot, in pieces that may end within a record.
    ///
    /// - Returns: The number of their keys.
    @discardableResult
    package func readRecords(
        of slot: HashSlot, _ body: (ArraySlice<UInt8>) async throws(ArchiveError) -> Void
    ) async throws(ArchiveError) -> Int {
        guard let entry = seek(to: slot) else { return 0 }
        var rest = entry.byteCount
        while rest > 0 {
            let piece = try await read(upTo: rest)
            rest -= piece.count
            try await body(piece)
        }
        return entry.keyCount
    }

    /// Calls `body` with the keys of the slot, some at a time. Expired ones are included.
    ///
    /// - Parameter wholeByteLimit: A larger collection comes in chunks.
    package func readKeys(
        of slot: HashSlot, wholeByteLimit: Int = .max,
        _ body: ([ImportedKey]) async throws(ArchiveError) -> Void
    ) async throws(ArchiveError) {
        guard entry(of: slot)?.byteCount ?? 0 > 0 else { return }
        var parser = RDBStream(of: part.keyspace)
        parser.wholeByteLimit = wholeByteLimit
        var input = InputBytes(RDBFile.header(now: nil))
        var keyCount = 0
        let expected = try await readRecords(of: slot) { piece throws(ArchiveError) in
            input.append(Array(piece))
            let keys = try keys(of: slot, from: &input, with: &parser)
            keyCount += keys.count { $0.chunk?.isLast != false }
            if !keys.isEmpty { try await body(keys) }
        }
        guard keyCount == expected, input.count == 0 else {
            throw .damaged(
                object.name, "contains \(keyCount) keys in slot \(slot), expected \(expected)")
        }
    }

    /// Goes to the records of the slot. Nil if it has none.
    func seek(to slot: HashSlot) -> PartIndex.Entry? {
        guard let entry = entry(of: slot) else { return nil }
        object.seek(to: entry.position)
        return entry
    }

    /// Returns the next bytes of records, at least one.
    func read(upTo limit: Int) async throws(ArchiveError) -> ArraySlice<UInt8> {
        let piece = try await object.read(upTo: limit)
        guard !piece.isEmpty else { throw .damaged(object.name, "is truncated") }
        return piece
    }

    private func keys(
        of slot: HashSlot, from input: inout InputBytes, with parser: inout RDBStream
    ) throws(ArchiveError) -> [ImportedKey] {
        var keys: [ImportedKey] = []
        while true {
            let item: RDBStream.Item?
            do { item = try parser.next(from: &input) } catch {
                throw .damaged(object.name, "contains keys that cannot be read: \(error)")
            }
            guard let item else { return keys }
            guard case .key(let key) = item, key.slot == slot else {
                throw .damaged(object.name, "contains an entry that is not a key of slot \(slot)")
            }
            keys.append(key)
        }
    }

    private func entry(of slot: HashSlot) -> PartIndex.Entry? {
        let position = index.entries.partitioningIndex { $0.slot >= slot }
        return index.entries.dropFirst(position).first.flatMap { $0.slot == slot ? $0 : nil }
    }
}

/// Removes duplicate keys of a slot that was being migrated manually (was open) during the backup.
/// The backup has two halves of such a slot, from the source and from the target. The source's half
/// must come first, because its copy of a key wins, as it does in the cluster.
package struct OpenSlotFilter {
    private let slots: SlotSet
    private var seen: [HashSlot: Set<[UInt8]>] = [:]
    /// Whether the last key was kept. Its further chunks are kept or dropped with it.
    private var passes = false

    /// - Parameter slots: The slots that come in two halves.
    package init(open slots: SlotSet) { self.slots = slots }

    /// Returns the keys without those that the slot's other half has already supplied.
    package mutating func filter(_ keys: [ImportedKey], of slot: HashSlot) -> [ImportedKey] {
        guard slots.contains(slot) else { return keys }
        return keys.filter { key in
            if !key.isContinuation { passes = seen[slot, default: []].insert(key.name).inserted }
            return passes
        }
    }
}
