// The first phase of a restore reads and replays everything, and writes nothing to the cluster. So
// a damaged object or a lack of memory stops the restore before it is half done (see "The archive"
// in KeyArchive/DESIGN.md).

package import EmberCluster
package import KeyArchive
import Keyspace
package import RDBFormat

/// The primary that will get the keys of a restore.
package struct RestoreTarget {
    package var databaseCount: Int
    /// The bytes that are left below its `maxmemory`.
    package var memoryRoom = Int.max
    /// Whether keys with an expiry time are evicted for the others, and so need none of that room.
    package var evictsExpiringKeys = false
    /// About the bytes of further keys that its append-only log takes.
    package var diskRoom = Int.max
    /// The size of its append-only log. A rewrite may free most of that, as after a flush.
    package var logByteCount = 0
    package var isReplacing = false
    /// In Unix milliseconds. Keys that have expired need no room.
    package var time: Int64 = 0
    /// The memory of the values that it has under these names; nil for a name that it lacks. A
    /// primary without keys needs no such function.
    package var existingByteCounts: (([ImportedKey]) async -> [Int?])?

    package init(databaseCount: Int = HashSlot.count) { self.databaseCount = databaseCount }
}

/// By how much the keys of a restore make a store grow. The estimate is rather too low, because it
/// must not refuse keys that a store of the same size has held.
private struct Growth {
    private var byteCount = 0
    private(set) var peakByteCount = 0
    /// Of the keys without an expiry time.
    private(set) var permanentByteCount = 0
    /// Of the names and payloads of the keys that the store lacks.
    private(set) var createdByteCount = 0
    /// Of the largest payload. It exists twice more while it is written, encoded and decoded.
    private(set) var largestByteCount = 0
    private var all = StoreFootprint()
    private var permanent = StoreFootprint()

    mutating func add(_ keys: [ImportedKey], to target: RestoreTarget) async {
        let existing = await target.existingByteCounts?(keys)
        for (index, key) in keys.enumerated() where key.expiry == 0 || key.expiry > target.time {
            let old = existing?[index]
            guard old == nil || target.isReplacing else { continue }
            let size = Self.storedByteCount(of: key)
            byteCount += size
            if key.expiry == 0 { permanentByteCount += size }
            // The hash tables of a store that has keys may have room for these too.
            if existing == nil, key.chunk == nil {
                let slot = key.slot
                byteCount += all.addKey(to: slot)
                if key.expiry == 0 { permanentByteCount += permanent.addKey(to: slot) }
            }
            if old == nil { createdByteCount += key.byteCount }
            // The old value stays until the new one is whole.
            peakByteCount = max(peakByteCount, byteCount)
            if key.chunk?.isLast != false { byteCount -= old ?? 0 }
            largestByteCount = max(largestByteCount, key.byteCount)
        }
    }

    private static func storedByteCount(of key: ImportedKey) -> Int {
        // Only a string or a stream has such a large payload, and is stored much as it is encoded.
        guard let payload = key.payload, payload.count < 16 << 20 else { return key.byteCount }
        if payload.first == RDBType.string.rawValue {
            guard key.chunk == nil else { return key.byteCount }
            let length = stringLength(inPayloadOf: payload.count)
            return StoreFootprint.byteCount(name: key.name.count, value: length, isString: true)
        }
        guard let stored = payload.withUnsafeBytes({ try? ValuePayload.storedByteCount(of: $0) })
        else { return key.byteCount }
        // The table of a chunk can have more unused room than its share of the whole table.
        guard key.chunk == nil else { return max(payload.count, stored / 4 * 3) }
        return StoreFootprint.byteCount(name: key.name.count, value: stored, isString: false)
    }

    /// Type, version and checksum take 11 bytes, and the length 1, 2 or 5. Decoding the string
    /// would slow the restore down.
    private static func stringLength(inPayloadOf byteCount: Int) -> Int {
        let rest = byteCount - 11
        return max(0, rest - (rest <= 64 ? 1 : rest <= 16_385 ? 2 : 5))
    }
}

extension ArchiveReader {
    /// Checks all objects that these slots of the cluster need, and that their keys fit.
    ///
    /// - Returns: The value for ``verified`` of the reader that writes the keys.
    @discardableResult
    package func verify(
        _ slots: SlotSet, matching pattern: [UInt8]? = nil, for target: RestoreTarget = .init()
    ) async throws(ArchiveError) -> VerifiedKeys {
        let free = settings.freeByteCount()
        let result = VerifiedKeys(of: slots, in: needsReplay ? makeSpool() : nil)
        var growth = Growth()
        var databases = SlotSet()
        try await read(slots, matching: pattern) { [spoolByteLimit] batch in
            await growth.add(batch.keys, to: target)
            for key in batch.keys {
                guard let slot = key.database?.slot, !databases.contains(slot) else { continue }
                databases.insert(slot)
            }
            result.append(batch, byteLimit: spoolByteLimit)
            return true
        }
        if let refusal = mapping.refusal(of: databases, byDatabaseCount: target.databaseCount) {
            throw .refused(refusal)
        }
        try Self.requireRoom(for: growth, in: target, free: free)
        if growth.peakByteCount + result.spooledByteCount > target.diskRoom {
            result.discardSpool()
        }
        // A slot that was far larger than it ends up needs its memory before other keys take it.
        result.largeSlots = largeSlots.sorted {
            $0.peakByteCount - $0.finalByteCount > $1.peakByteCount - $1.finalByteCount
        }
        var written = 0
        for large in result.largeSlots where result.spooledSlots.isEmpty {
            let limit = slotByteLimit(free: free - min(written, growth.peakByteCount))
            guard large.peakByteCount <= limit else { throw shortage(for: large.slot, limit) }
            written += large.finalByteCount
        }
        return result
    }

    private static func requireRoom(
        for growth: Growth, in target: RestoreTarget, free: Int
    ) throws(ArchiveError) {
        let (keys, kept) =
            target.evictsExpiringKeys
            ? ("the keys without an expiry time", growth.permanentByteCount)
            : ("the keys", growth.peakByteCount)
        guard kept <= target.memoryRoom else {
            throw .refused(
                """
                \(keys) need at least \(kept) bytes on a primary that has only \
                \(target.memoryRoom) bytes left below its maxmemory, so nothing was written; \
                restore fewer keys, or raise maxmemory and keep it from being overwritten \
                (emberctl: --skip settings)
                """)
        }
        guard growth.createdByteCount - target.logByteCount <= target.diskRoom else {
            throw .refused(
                """
                the keys need \(growth.createdByteCount) bytes on a primary that has only about \
                \(target.diskRoom) bytes of usable disk space, so nothing was written; free some \
                disk space, or restore fewer keys
                """)
        }
        let needed = growth.peakByteCount + 2 * growth.largestByteCount
        guard free == 0 || needed <= free else {
            throw .refused(
                "the keys need at least \(needed) bytes on a primary that has only \(free) bytes "
                    + "of free memory, so nothing was written; use larger nodes, or restore fewer "
                    + "keys")
        }
    }
}
