// The walk of defragmentation through a partition: table after table, in the order of a scan.
//
// A large value is walked in *pieces* of bounded work, which its type numbers from 0. Clients may
// change tables and values between two steps. The walk may then miss a block or see it twice, and
// the next pass makes up for that.

/// How far one pass has come in one partition. It refers to no memory of the store.
package struct DefragmentationCursor: Sendable {
    /// The table, or the number of tables when only the index of expiring hashes is left.
    fileprivate var tableIndex = 0
    /// The cursor of ``SlotTable/scan(from:_:)``; nil after the last unit.
    fileprivate var position: UInt32? = 0
    /// The hashes of the keys of the last unit whose objects are left. The last one is next.
    fileprivate var objects: [UInt32] = []
    fileprivate var piece = 0
    package fileprivate(set) var isAtEnd = false

    /// Begins with the first key.
    package init() {}
}

extension StorePartition {
    /// Goes on with a pass, until the work of the step is used up or the cursor is at its end.
    package mutating func defragment(
        from cursor: inout DefragmentationCursor, by relocation: inout Relocation
    ) {
        while relocation.hasWorkLeft, !cursor.isAtEnd {
            relocation.advance()
            if cursor.tableIndex == layout.slotsPerPartition {
                let hasMore = contents.expiringHashes?.relocate(cursor.piece, by: &relocation)
                cursor.piece += 1
                cursor.isAtEnd = hasMore != true
            } else if let hash = cursor.objects.last {
                let hasMore = relocate(
                    cursor.piece, of: hash, at: cursor.tableIndex, by: &relocation)
                cursor.piece = hasMore ? cursor.piece + 1 : 0
                if !hasMore { cursor.objects.removeLast() }
            } else if let position = cursor.position {
                relocateUnit(at: position, &cursor, by: &relocation)
            } else {
                let next = contents.nextOccupied(from: cursor.tableIndex + 1)
                cursor.tableIndex = next ?? layout.slotsPerPartition
                cursor.position = 0
            }
        }
    }

    /// Moves the buckets and entries of one unit, and notes its objects.
    private mutating func relocateUnit(
        at position: UInt32, _ cursor: inout DefragmentationCursor,
        by relocation: inout Relocation
    ) {
        let table = contents.tables + cursor.tableIndex
        table.pointee.relocateBuckets(at: position, by: &relocation)
        let next = table.pointee.scan(from: position) { entry in
            if entry.isObject { cursor.objects.append(entry.hash) }
            guard !contents.pins.holds(entry),
                relocation.selects(entry.base, byteCount: entry.blockByteCount)
            else { return }
            let moved = entry.copyBlock()
            table.pointee.find(entry.key, hash: entry.hash)?.replace(by: moved)
            contents.expiries.replace(entry, by: moved)
            entry.freeBlock()
        }
        cursor.position = next == 0 ? nil : next
    }

    /// Moves one piece of the objects of the keys with this hash.
    ///
    /// - Returns: Whether they have more pieces.
    private func relocate(
        _ piece: Int, of hash: UInt32, at tableIndex: Int, by relocation: inout Relocation
    ) -> Bool {
        // A running copy shares the chunks. It would keep the old ones beside the new ones.
        let slot = layout.slot(partition: index, tableIndex: tableIndex)
        guard !snapshots.contains(where: { $0.slot == slot }) else { return false }
        var hasMore = false
        contents.tables[tableIndex].forEach(inUnitOf: hash) { entry in
            guard entry.hash == hash, entry.isObject else { return }
            if piece == 0, relocation.selects(object: entry.object()) { entry.relocateObject() }
            if entry.object().relocate(piece, by: &relocation) { hasMore = true }
        }
        return hasMore
    }
}
