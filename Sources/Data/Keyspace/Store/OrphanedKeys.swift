// Keys are orphaned when their shard loses the slot and no move has brought them to the next one:
// after an assignment, or an open slot that was closed by force. A store with a disk drops them
// only after they are set aside (DESIGN D15).

import EmberCluster
import RESPCodec

/// The orphaned keys of a slot that was needed for others at once.
struct OrphanedKeys {
    /// A large collection. It shares its chunks, so any thread may turn it into commands.
    fileprivate struct Collection {
        let key: [UInt8]
        let expiry: Int64?
        let seed: HashSeed
        let value: ValueObject
    }

    /// Restore the other keys.
    fileprivate var commands: [UInt8] = []
    fileprivate var digest = SlotDigest()
    fileprivate var collections: [Collection] = []

    fileprivate var byteCount: Int {
        collections.reduce(commands.count) { $0 + $1.value.byteCount }
    }

    /// Appends the commands that restore the keys, and returns the sum of their digest.
    fileprivate func write(to bytes: inout [UInt8]) -> UInt64 {
        bytes += commands
        var sum = digest.sum
        for collection in collections {
            let output = collection.key.withUnsafeBytes { ValueOutput(.commands, key: $0) }
            output.command("DEL") { _ in }
            output.write(collection.value)
            if let expiry = collection.expiry { output.command("PEXPIREAT") { $0.add(expiry) } }
            bytes += output.take()
            let hash = ValueOutput(.digest, seed: collection.seed)
            hash.write(collection.value)
            sum &+= hash.digest
        }
        return sum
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
        var keys = OrphanedKeys()
        var commands = ReplyWriter()
        contents.tables[place].forEach { entry in
            let expiry = contents.expiries.when(entry)
            guard entry.isObject, entry.byteCount > Self.orphanPieceByteCount else {
                commands.restore(entry, expiry: expiry)
                return keys.digest += SlotDigest(of: entry, expiry: expiry)
            }
            keys.collections.append(
                OrphanedKeys.Collection(
                    key: Array(entry.key), expiry: expiry,
                    seed: SlotDigest.seed(of: entry, expiry: expiry), value: entry.object().copy()))
        }
        keys.commands = Array(commands.bytes)
        return keys
    }

    private static let orphanPieceByteCount = 64 << 10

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
        batch.byteCount = keeping.displaced.reduce(0) { $0 + $1.byteCount }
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

    /// Takes the slots that have changed out of the batch, and begins to read the others.
    fileprivate mutating func snapshots(
        of batch: inout OrphanBatch
    ) -> [(commands: SlotSnapshot, digest: SlotSnapshot)] {
        batch.slots.removeAll { !isUnchanged($0) }
        return batch.slots.map {
            let (slot, limit) = (
                layout.slot(partition: index, place: $0.place), Self.orphanPieceByteCount
            )
            return (
                snapshot(of: slot, as: .commands, byteLimit: limit),
                snapshot(of: slot, as: .digest, byteLimit: limit)
            )
        }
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
    ///   - byteLimit: No further slot is added beyond it.
    ///   - hasRoom: Whether so many bytes fit on the disk.
    ///   - write: Gets the commands that restore the keys, under no lock, and a checksum that does
    ///     not depend on their order. Returns whether they are durable.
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
        var (commands, checksum) = ([UInt8](), UInt64(0))
        for index in batches.indices {
            let (displaced, slots) = partitions.withPartition(index) { partition in
                (
                    Array(partition.keeping.displaced.prefix(batches[index].displacedCount)),
                    partition.snapshots(of: &batches[index])
                )
            }
            for keys in displaced { checksum &+= keys.write(to: &commands) }
            for slot in slots {
                // A slot that is emptied meanwhile is displaced, and the next call saves it.
                guard drain(slot.commands, { commands += $0 }), drain(slot.digest, { _ in })
                else { return }
                checksum &+= slot.digest.digest.sum
            }
        }
        guard !commands.isEmpty, write(commands, checksum) else { return }
        for (index, batch) in batches.enumerated() {
            partitions.withPartition(index) { $0.release(batch) }
        }
    }
}
