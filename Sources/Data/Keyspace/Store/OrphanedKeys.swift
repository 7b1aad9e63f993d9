// Keys are orphaned when their shard loses the slot and no move has brought them to the next one:
// after an assignment, or an open slot that was closed by force. A store with a disk drops them
// only after they are set aside (see "What is on disk" in KeyStorage/DESIGN.md). Until then they
// stay in their slot, so the log and each rewrite have them, and a restart finds them again.
// `displace` is the exception.

import EmberCluster

extension StorePartition {
    /// Whether the keys, which are never served again, still have to be set aside.
    func isOrphaned(_ tableIndex: Int) -> Bool {
        let record = keeping.records[tableIndex]
        guard keeping.savesOrphans, contents.tables[tableIndex].count > 0,
            let owned = keeping.topology?.owned
        else { return false }
        guard let generation = record.generation else { return keeping.hasFormerOrphans ?? true }
        // Newer keys are those of a move that is under way.
        guard generation <= owned.revision else { return false }
        return !owned.isHeldElsewhere(
            layout.slot(partition: index, tableIndex: tableIndex), generation)
    }

    /// The slots whose keys would be lost if this node stopped serving all slots.
    var orphanedTables: [Int] { keeping.records.indices.filter { isOrphaned($0) } }

    /// Whether the slot's keys are written to a file as soon as the disk has room.
    func awaitsSetAside(_ tableIndex: Int) -> Bool {
        keeping.records[tableIndex].outdatedSince != nil && isOrphaned(tableIndex)
    }

    /// Drops the keys of a slot that is needed for others at once. Orphaned ones wait in memory
    /// only: the log records that the slot was emptied, so a restart does not bring them back.
    mutating func displace(_ tableIndex: Int) {
        if isOrphaned(tableIndex) { keeping.displaced.append(orphans(at: tableIndex)) }
        drop(tableIndex)
    }

    private func orphans(at tableIndex: Int) -> SetAsideKeys {
        var keys = SetAsideKeys()
        contents.tables[tableIndex].forEach { keys.add($0, of: self) }
        return keys
    }

    /// Clients of the partition wait while about so many bytes are read.
    private static let orphanPieceByteCount = 64 << 10

    /// The keys of one partition that go into the next file.
    fileprivate struct OrphanBatch {
        var slots: [(tableIndex: Int, generation: Revision?)] = []
        var displacedCount = 0
        /// An upper estimate.
        var byteCount = 0
    }

    /// All displaced keys, and whole slots until the batch has `byteLimit` bytes or more.
    fileprivate func nextOrphans(byteLimit: Int) -> OrphanBatch {
        var batch = OrphanBatch(displacedCount: keeping.displaced.count)
        batch.byteCount = keeping.displaced.reduce(0) { $0 + $1.byteCount }
        guard keeping.hasOutdated else { return batch }
        for (tableIndex, record) in keeping.records.enumerated()
        where batch.byteCount < byteLimit && awaitsSetAside(tableIndex) {
            let slot = layout.slot(partition: index, tableIndex: tableIndex)
            batch.slots.append((tableIndex, record.generation))
            batch.byteCount += Int(load(of: slot).memoryBytes) + 64 * keyCount(in: slot)
        }
        return batch
    }

    /// Other threads may have changed the slot since the batch was chosen.
    private func isUnchanged(_ slot: (tableIndex: Int, generation: Revision?)) -> Bool {
        let record = keeping.records[slot.tableIndex]
        return record.outdatedSince != nil && record.generation == slot.generation
    }

    /// The next keys of a slot of the batch, and the position behind them, which is 0 at the end.
    /// Nil if the slot has changed.
    fileprivate func orphans(
        of slot: (tableIndex: Int, generation: Revision?), from position: UInt32
    ) -> (keys: SetAsideKeys, next: UInt32)? {
        isUnchanged(slot) ? keysToSetAside(at: slot.tableIndex, from: position) : nil
    }

    /// The same for any slot.
    func keysToSetAside(at tableIndex: Int, from position: UInt32) -> (
        keys: SetAsideKeys, next: UInt32
    ) {
        var keys = SetAsideKeys()
        let next = contents.tables[tableIndex].list(from: position) {
            keys.byteCount >= Self.orphanPieceByteCount
        } _: {
            keys.add($0, of: self)
        }
        return (keys, next)
    }

    fileprivate mutating func release(_ batch: OrphanBatch) {
        keeping.displaced.removeFirst(batch.displacedCount)
        guard role == .primary else { return }
        for slot in batch.slots where isUnchanged(slot) { dropOutdated(at: slot.tableIndex) }
    }
}

extension EmbeddedKeyspace {
    /// Whether orphaned keys stay until ``saveOrphans(byteLimit:hasRoom:write:)`` has written them.
    package func setSavesOrphans(_ savesOrphans: Bool) {
        forEachPartition { $0.keeping.savesOrphans = savesOrphans }
    }

    /// Whether a primary without slots has keys that no move has brought to another shard, in this
    /// cluster or in the one that it has just left.
    package func hasOrphans() -> Bool {
        var isFound = false
        forEachPartition {
            if $0.keeping.hasFormerOrphans == true || !$0.orphanedTables.isEmpty { isFound = true }
        }
        return isFound
    }

    /// Writes the next orphaned keys, if there are any. They are dropped then, so that the disk
    /// needs no room for them in a rewrite. Two calls must not overlap.
    ///
    /// - Parameters:
    ///   - byteLimit: No further slot is added beyond it.
    ///   - hasRoom: Whether so many bytes fit on the disk.
    ///   - write: Gets the commands that create the keys, under no lock, and a checksum that does
    ///     not depend on their order. Returns whether they are durable.
    package func saveOrphans(
        byteLimit: Int = 16 << 20, hasRoom: (Int) -> Bool, write: ([UInt8], UInt64) -> Bool
    ) {
        var byteCount = 0
        let batches = (0..<layout.partitionCount).map { index in
            let room = byteLimit - byteCount
            let batch = partitions.withPartition(index) { $0.nextOrphans(byteLimit: room) }
            byteCount += batch.byteCount
            return batch
        }
        guard byteCount > 0, hasRoom(byteCount) else { return }
        var commands: [UInt8] = []
        var checksum = UInt64(0)
        for (index, batch) in batches.enumerated() {
            let displaced = partitions.withPartition(index) {
                Array($0.keeping.displaced.prefix(batch.displacedCount))
            }
            for keys in displaced { checksum &+= keys.write(to: &commands) }
            for slot in batch.slots {
                var position: UInt32 = 0
                repeat {
                    let piece = partitions.withPartition(index) {
                        $0.orphans(of: slot, from: position)
                    }
                    // A slot that is emptied meanwhile is displaced, and the next call saves it.
                    guard let piece else { return }
                    checksum &+= piece.keys.write(to: &commands)
                    position = piece.next
                } while position != 0
            }
        }
        guard !commands.isEmpty, write(commands, checksum) else { return }
        for (index, batch) in batches.enumerated() {
            partitions.withPartition(index) { $0.release(batch) }
        }
    }
}
