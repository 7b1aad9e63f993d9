// The last good copy is never destroyed (see "What is on disk" in KeyStorage/DESIGN.md). A replica
// empties its memory for a copy of its primary, and keeps its files until that copy is whole:
//
//     whole → emptied     it goes to another shard, or an effect could not be executed
//     whole → copying     the primary sends a copy; also from emptied
//     copying → whole     the copy is whole, or its link has ended and the files are read again
//
// Meanwhile the store reports the position of its files. Writes that the primary lacks are set
// aside. If the store cannot identify these writes, or their keys do not fit, the files themselves
// are set aside, which takes neither time nor disk space. Writes that the log proves were never
// acknowledged are dropped.

@_spi(Mutants) package import EmberCluster
import Keyspace

/// Describes the files that a replica keeps on disk after emptying its memory for a full copy. If
/// the copy fails, the replica falls back to these files.
struct Fallback {
    /// The replication IDs of the data in the files; nil if there are no files, or they have none.
    var histories: HistoryChain?
    let offset: UInt64
    /// The end offset of the last write in the files, which excludes any timestamps after it.
    let effectsEnd: UInt64
    let isRecovered: Bool
    let keptBoot: Boot
    let keyCount: Int
    /// The slots that had keys.
    let slots: [(slot: HashSlot, generation: Revision?)]
    /// The files are set aside under this number when a copy replaces them; nil: they are removed.
    var setAsideNumber: UInt64?

    init(_ store: ReplicatedStore<some PartitionAccess, some BacklogAccess>) {
        histories = store.disk == nil ? nil : store.histories
        offset = store.offset
        effectsEnd = store.log.effectsEnd
        keyCount = store.disk == nil ? 0 : store.keyspace.storedKeyCount()
        slots = keyCount == 0 ? [] : store.keyspace.occupiedSlots()
        isRecovered = store.isRecovered
        keptBoot = store.keptBoot
        // The shard that the store leaves may lack these keys.
        if keyCount > 0, !store.isConfirmed { setAsideNumber = number }
    }

    /// Whether the files have no acknowledged write beyond the offset.
    ///
    /// - Parameter ends: The positions beyond which former primaries acknowledged nothing.
    func isUnacknowledged(after offset: UInt64?, by ends: [StreamPosition]) -> Bool {
        guard let offset, let since = histories?.current.since else { return false }
        return ends.contains { $0.history == since && $0.offset <= offset }
    }

    /// A nonzero number to name set-aside files. The same data always gets the same number.
    var number: UInt64 {
        let history = histories?.current
        let parts = [history?.boot.rawValue ?? 0, history?.since ?? 0, offset, UInt64(keyCount)]
        return parts.reduce(0) { sum, part in
            var mixer = SplitMix64(seed: sum ^ part)
            return mixer.next()
        } | 1
    }
}

/// The complete data of a member, in its memory or in its files.
package struct CompleteData: Hashable, Sendable {
    package let position: HistoryPosition
    /// Whether the data was loaded from disk, and has not caught up with a primary since.
    package let isRecovered: Bool
    /// The latest process of this node whose acknowledged writes are all in this data.
    package let keptBoot: Boot
}

extension ReplicatedStore {
    /// The data that this member would serve if it became the shard's primary; nil if it has none.
    package func completeData(of shard: ShardID) -> CompleteData? {
        if let position, position.history.shard == shard {
            return CompleteData(position: position, isRecovered: isRecovered, keptBoot: keptBoot)
        }
        guard let fallback, let history = fallback.histories?.current, history.shard == shard else {
            return nil
        }
        if Mutant.completeFilesForgotten.isPlanted { return nil }
        return CompleteData(
            position: HistoryPosition(history: history, offset: fallback.offset),
            isRecovered: fallback.isRecovered, keptBoot: fallback.keptBoot)
    }

    /// The position that a replica sends to its primary. Offset 0 asks for a copy, because every
    /// stream begins at 1. The history is sent even then, so that a primary that has lost its keys
    /// refuses instead of overwriting the replica's.
    func positionToContinue(in shard: ShardID) -> HistoryPosition? {
        guard let position = completeData(of: shard)?.position else { return nil }
        // The stream may fill the disk before its deletions arrive, whereas a copy would fit.
        let wantsCopy = needsCopy || histories == nil || refusedByteCount.map(isOutgrown) == true
        return wantsCopy ? HistoryPosition(history: position.history, offset: 0) : position
    }

    /// Whether `byteCount` more bytes of the replication stream would leave too little disk space.
    /// An append-only log that fills the disk can never be rewritten. So the replica stops
    /// replicating while a fresh copy of the keys still fits beside the log.
    func isOutgrown(by byteCount: Int) -> Bool {
        guard let disk else { return false }
        let admission = disk.admission
        // A stalled disk already stops the link from being read.
        guard byteCount > admission.requestByteLimit, !admission.isStalled else { return false }
        // The rewrite is about to free space, unless a large value stalls the disk first.
        if admission.isRewriting { return byteCount > 1 << 20 && !disk.hasRoom(for: byteCount) }
        // Ask for only 7/8 of the copy's size. A primary with a disk of the same size then refuses
        // writes before this replica stops, so the deletions that free space arrive.
        return !disk.hasRoom(for: max(byteCount, (keyspace.copyByteCount + byteCount) / 8 * 7))
    }

    // MARK: Another shard

    /// The shard that the data in memory or on disk belongs to; nil if it belongs to none.
    package var shardOfData: ShardID? { (histories ?? fallback?.histories)?.current.shard }

    /// Empties the memory, and sets aside what the cluster is not known to hold. Call this before
    /// the store takes its role in another shard.
    package func leaveShard(after departure: Departure) {
        // A primary that was frozen still accepts writes. Refuse them first, so that no write
        // follows the decision about what to set aside.
        keyspace.take(.loading)
        var files = fallback ?? Fallback(self)
        if let own = files.histories {
            hasOrphanedFiles = !files.slots.allSatisfy { slot, generation in
                guard let generation else { return false }
                return departure.isHeld(slot, keysOf: generation, of: own.current.shard)
            }
            var common = hasOrphanedFiles ? nil : own.commonEnd(by: departure.commonEnd(with:))
            // Damage has truncated the snapshot in the files, so the age of the remaining keys is
            // unknown.
            if files.offset == 0, common != .max { common = nil }
            if Mutant.departedWritesDropped.isPlanted { common = .max }
            let ends = departure.acknowledgedEnds(in: own.current.shard)
            if files.isUnacknowledged(after: common, by: ends) { common = .max }
            setAside(&files, after: common, leaving: 0)
        }
        forget()
        fallback = files
    }

    /// Gives up all keys of a node that was removed. ``lead(_:isFollowed:)`` must follow, which
    /// begins new files.
    ///
    /// - Parameter savesKeys: Whether the files are set aside. Files that were already waiting for
    ///   that are set aside in any case.
    package func leaveCluster(savingKeys savesKeys: Bool) {
        guard disk != nil, fallback != nil || isDamaged || keyspace.storedKeyCount() > 0 else {
            return
        }
        forget()
        guard var files = fallback else { return }
        if savesKeys, files.keyCount > 0 {
            files.setAsideNumber = files.number
            hasOrphanedFiles = true
        }
        if Mutant.departedWritesDropped.isPlanted { files.setAsideNumber = nil }
        // A shard of the next cluster may have the same ID, and must not take the files back.
        files.histories = nil
        fallback = files
        isDamaged = false
        cutBefore = 0
    }

    /// Discards all keys unless they belong to `shard`. Call ``lead(_:isFollowed:)`` next, which
    /// replaces the files, so any damage to the old files no longer matters.
    package func dropKeys(unlessOf shard: ShardID) {
        guard completeData(of: shard) == nil else { return }
        forget()
        isDamaged = false
        cutBefore = 0
    }

    // MARK: Before a copy

    /// Makes sure that a copy of the primary fits, and destroys nothing that the primary lacks.
    ///
    /// - Parameters:
    ///   - byteCount: About the size of the copy; 0 if it is not known.
    ///   - acknowledgedEnds: The positions beyond which former primaries acknowledged nothing.
    /// - Throws: The copy must not begin, and the store is as it was.
    func prepareCopy(
        from primary: HistoryChain, byteCount: UInt64, acknowledgedEnds: [StreamPosition] = []
    ) throws(LinkEnd) {
        guard let disk else { return }
        if disk.admission.isStalled { throw .diskFull(waiting: waitingByteCount) }
        guard disk.hasRoom(for: Int(clamping: byteCount)) else { throw .noRoom(for: byteCount) }
        var files = fallback ?? Fallback(self)
        if let own = files.histories, own.current.shard == primary.current.shard {
            hasOrphanedFiles = false
            var common = primary.commonEnd(withAnyOf: own)
            if files.isUnacknowledged(after: common, by: acknowledgedEnds) { common = .max }
            setAside(&files, after: common, leaving: byteCount)
        }
        forget()
        fallback = files
    }

    /// The memory limit for setting aside the values of writes that the primary lacks.
    private static var divergedByteLimit: Int { 256 << 20 }

    /// Keeps the writes that others lack: in files of their own, or else with the whole log.
    ///
    /// - Parameters:
    ///   - common: The offset up to which other nodes have the stream; nil if that is not known.
    ///   - byteCount: The room that a copy needs afterwards.
    private func setAside(_ files: inout Fallback, after common: UInt64?, leaving byteCount: UInt64)
    {
        // Files without keys may have the only record of a deletion.
        let hasLostWrites = files.effectsEnd > common ?? .max
        files.setAsideNumber = files.keyCount > 0 || hasLostWrites ? files.number : nil
        guard let common, let units = hasLostWrites ? units(after: common) : [] else { return }
        if save(units, as: files.number, leaving: byteCount) { files.setAsideNumber = nil }
    }

    /// Saves these writes to recovery files as text, with their keys' values if all of them fit.
    ///
    /// - Returns: Whether both are durable.
    private func save(_ units: [UInt8], as number: UInt64, leaving byteCount: UInt64) -> Bool {
        let writes = units.withUnsafeBytes(DivergedWrites.init)
        guard let disk, !writes.text.isEmpty else { return true }
        let keys = keyspace.commands(creatingKeysOf: writes, byteLimit: Self.divergedByteLimit)
        let total = min(byteCount, 1 << 62) + UInt64(keys.commands.count + writes.text.count)
        let isWhole = keys.hasAll && disk.hasRoom(for: Int(clamping: total))
        let commands = isWhole ? keys.commands : []
        return disk.setAside(writes: writes.text, commands: commands, as: number) && isWhole
    }

    /// The stream after this offset; nil if the backlog lacks some of it.
    private func units(after start: UInt64) -> [UInt8]? {
        if Mutant.divergedWritesDropped.isPlanted { return [] }
        guard histories != nil else { return nil }
        var units: [UInt8] = []
        while start + UInt64(units.count) < offset {
            let next = start + UInt64(units.count)
            guard let slice = log.withBacklog({ $0.read(from: next) }) else { return nil }
            slice.withUnsafeBytes { units += $0 }
        }
        return units
    }

    // MARK: After a copy that did not reach its end

    /// Reloads the replica's old files if the link has ended during a full copy. It also does so if
    /// a stalled disk waits for a log rewrite, which needs the keys in memory.
    func abandonCopy(in shard: ShardID) {
        guard let disk else { return }
        let owesBase = histories == nil && disk.admission.isStalled && disk.mayRewrite
        guard isCopying || owesBase else { return }
        reload()
        follow(primaryOf: shard)
    }

    /// Makes sure that a new primary does not serve a partial copy. The store reloads its files if
    /// they belong to this shard, and otherwise begins empty.
    ///
    /// - Returns: Whether the store is empty, and its journal has begun anew.
    func replacePartialCopy(in shard: ShardID) -> Bool {
        guard fallback != nil else { return false }
        let hasFiles = completeData(of: shard) != nil
        if disk != nil, hasFiles || isCopying { reload() }
        if hasFiles, histories != nil { return false }
        beginCopy(at: offset)
        return true
    }

    private func reload() {
        guard let before = fallback else { return }
        disk?.reload()
        isConfirmed = before.setAsideNumber == nil
        // The disk may have refused the last records, or lost some.
        guard histories == before.histories, offset == before.offset, !isDamaged else {
            keptBoot = .none
            return
        }
        isRecovered = before.isRecovered
        keptBoot = before.keptBoot
    }
}
