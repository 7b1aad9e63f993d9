// Keys are orphaned when their shard loses the slot and no move has brought them to the next one:
// after an assignment, or an open slot that was closed by force. A store with a disk drops them
// only after they are set aside (DESIGN D15).

import EmberCluster
import RESPCodec

/// Orphaned keys, as the commands that restore them.
struct OrphanedKeys {
    var commands: [UInt8] = []
    /// The same keys have the same sum, in whatever order a process finds them.
    var checksum: UInt64 = 0

    static func += (left: inout OrphanedKeys, right: OrphanedKeys) {
        left.commands += right.commands
        left.checksum &+= right.checksum
    }
}

extension StorePartition {
    /// Whether the keys, which are never served again, still have to be set aside.
    func isOrphaned(_ place: Int) -> Bool {
        let record = keeping.records[place]
        guard keeping.savesOrphans, contents.tables[place].count > 0,
            let generation = record.generation, let owned = keeping.topology?.owned,
            // Newer keys are those of a move that is under way.
            generation <= owned.revision
        else { return false }
        return !owned.isHeldElsewhere(layout.slot(partition: index, place: place), generation)
    }

    /// Drops the keys of a slot that is needed for others at once. Orphaned ones wait in memory.
    mutating func displace(_ place: Int) {
        if isOrphaned(place) { keeping.displaced.append(orphans(at: place)) }
        drop(place)
    }

    private func orphans(at place: Int) -> OrphanedKeys {
        var commands = ReplyWriter()
        var checksum: UInt64 = 0
        contents.tables[place].forEach { entry in
            let start = commands.count
            commands.restore(entry, expiry: contents.expiries.when(entry))
            let command = UnsafeRawBufferPointer(rebasing: commands.bytes[start...])
            checksum &+= SipHash.hash(command, seed: HashSeed(low: 0, high: 0))
        }
        return OrphanedKeys(commands: Array(commands.bytes), checksum: checksum)
    }

    /// The keys of one partition that go into the next file.
    fileprivate struct OrphanBatch {
        var slots: [(place: Int, generation: Revision?)] = []
        var displacedCount = 0
        /// An upper estimate.
        var byteCount = 0
    }

    /// All displaced keys, and whole slots until the batch has `byteLimit` bytes or more.
    fileprivate func nextOrphans(byteLimit: Int) -> OrphanBatch {
        var batch = OrphanBatch(displacedCount: keeping.displaced.count)
        batch.byteCount = keeping.displaced.reduce(0) { $0 + $1.commands.count }
        guard keeping.hasOutdated else { return batch }
        for (place, record) in keeping.records.enumerated()
        where batch.byteCount < byteLimit && record.outdatedSince != nil && isOrphaned(place) {
            let slot = layout.slot(partition: index, place: place)
            batch.slots.append((place, record.generation))
            batch.byteCount += Int(load(of: slot).memoryBytes) + 64 * keyCount(in: slot)
        }
        return batch
    }

    /// Other threads may have changed the slot since the batch was chosen.
    private func isUnchanged(_ slot: (place: Int, generation: Revision?)) -> Bool {
        let record = keeping.records[slot.place]
        return record.outdatedSince != nil && record.generation == slot.generation
    }

    /// Takes the slots that have changed out of the batch.
    fileprivate func orphans(of batch: inout OrphanBatch) -> OrphanedKeys {
        var keys = OrphanedKeys()
        batch.slots.removeAll { !isUnchanged($0) }
        for displaced in keeping.displaced.prefix(batch.displacedCount) { keys += displaced }
        for slot in batch.slots { keys += orphans(at: slot.place) }
        return keys
    }

    fileprivate mutating func release(_ batch: OrphanBatch) {
        keeping.displaced.removeFirst(batch.displacedCount)
        guard role == .primary else { return }
        for slot in batch.slots where isUnchanged(slot) { dropOutdated(at: slot.place) }
    }
}

extension EmbeddedKeyspace {
    /// Whether orphaned keys stay until ``saveOrphans(byteLimit:hasRoom:write:)`` has written them.
    package func setSavesOrphans(_ savesOrphans: Bool) {
        forEachPartition { $0.keeping.savesOrphans = savesOrphans }
    }

    /// Writes the next orphaned keys, if there are any. They are dropped then, so that the disk
    /// needs no room for them in a rewrite. Two calls must not overlap.
    ///
    /// - Parameters:
    ///   - byteLimit: No further slot is added beyond it. Clients of a partition wait while its
    ///     keys are copied.
    ///   - hasRoom: Whether so many bytes fit on the disk.
    ///   - write: Gets `RESTORE` commands and their checksum, under no lock. Returns whether they
    ///     are durable.
    package func saveOrphans(
        byteLimit: Int = 16 << 20, hasRoom: (Int) -> Bool, write: ([UInt8], UInt64) -> Bool
    ) {
        var byteCount = 0
        var batches = (0..<layout.partitionCount).map { index in
            let room = byteLimit - byteCount
            let batch = partitions.withPartition(index) { $0.nextOrphans(byteLimit: room) }
            byteCount += batch.byteCount
            return batch
        }
        guard byteCount > 0, hasRoom(byteCount) else { return }
        var keys = OrphanedKeys()
        for index in batches.indices {
            keys += partitions.withPartition(index) { $0.orphans(of: &batches[index]) }
        }
        guard !keys.commands.isEmpty, write(keys.commands, keys.checksum) else { return }
        for (index, batch) in batches.enumerated() {
            partitions.withPartition(index) { $0.release(batch) }
        }
    }
}
