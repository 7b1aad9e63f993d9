package import EmberCluster
import RDBFormat

/// Streams parts of a backup as one RDB file. The same parts always give the same bytes.
package final class RDBGenerator {
    private static let pieceByteCount = 1 << 20

    private let folder: BackupFolder
    private let location: ArchiveLocation
    private var file: RDBFile
    private var hasEnded = false
    /// The parts that are left, the slots that are left of the present part, and the bytes that are
    /// left of the present slot.
    private var parts: ArraySlice<BackupPart>
    private var slots: ArraySlice<HashSlot> = []
    private var rest = 0
    private var reader: PartReader?
    /// Parses the records of slots that were in a manual migration, to drop duplicate keys. All
    /// other records are copied unparsed.
    private var parser = RDBStream()
    private var input = InputBytes(RDBFile.header(now: nil))
    private var halves: OpenSlotFilter
    /// The number of keys in the file so far. A key that was backed up from both the source and the
    /// target of a migration counts once.
    package private(set) var keyCount = 0

    /// - Parameters:
    ///   - parts: As in ``BackupIndex/partsByShard``.
    ///   - time: Unix milliseconds, for the head of the file.
    package init(
        _ parts: [BackupPart], of folder: BackupFolder, in location: ArchiveLocation, at time: Int64
    ) {
        self.parts = parts[...]
        self.folder = folder
        self.location = location
        file = RDBFile(now: time / 1_000)
        halves = OpenSlotFilter(open: .all)
    }

    /// Returns the next piece of the file: about a megabyte, or one large value of an open slot.
    /// Empty after the end of the file.
    package func next() async throws(ArchiveError) -> [UInt8] {
        while file.pendingByteCount < Self.pieceByteCount, !hasEnded {
            if let reader, rest > 0 {
                let records = Array(try await reader.read(upTo: rest))
                rest -= records.count
                try append(records, of: reader.part)
            } else if let reader, let slot = slots.popFirst() {
                let entry = reader.seek(to: slot)
                rest = entry?.byteCount ?? 0
                if reader.part.half == .whole { keyCount += entry?.keyCount ?? 0 }
            } else if let part = parts.popFirst() {
                reader = try await PartReader(part, of: folder, in: location)
                slots = Array(part.slots.slots)[...]
                if part.half != .target { halves = OpenSlotFilter(open: part.slots) }
            } else {
                hasEnded = true
                return file.finish()
            }
        }
        return file.take()
    }

    private func append(_ records: [UInt8], of part: BackupPart) throws(ArchiveError) {
        guard part.half != .whole else { return file.append(records) }
        let damage = ArchiveError.damaged(folder.part(part.id), "contains keys that cannot be read")
        input.append(records)
        while true {
            let item: RDBStream.Item?
            do { item = try parser.next(from: &input) } catch { throw damage }
            guard let item else { break }
            guard case .key(let found) = item else { throw damage }
            for key in halves.filter([found], of: keySlot(found.name)) {
                file.append(key)
                keyCount += 1
            }
        }
        guard rest > 0 || input.count == 0 else { throw damage }
    }
}

extension BackupIndex {
    /// The backup's parts grouped by shard, in order of shard id. For a slot in a manual migration,
    /// the part from the target directly follows the part from the source.
    package var partsByShard: [(shard: ShardID, parts: [BackupPart])] {
        let targets = parts.filter { $0.half == .target }
        var groups: [(shard: ShardID, parts: [BackupPart])] = []
        for part in parts.filter({ $0.half != .target }).sorted(by: { $0.shard < $1.shard }) {
            if groups.last?.shard != part.shard { groups.append((part.shard, [])) }
            groups[groups.count - 1].parts += [part] + targets.filter { $0.slots == part.slots }
        }
        return groups
    }
}
