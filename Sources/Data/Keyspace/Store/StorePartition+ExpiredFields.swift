// Removes the fields of hashes that have expired. Reads only hide them. A primary removes them when
// a write names them, or in the cycle of active expiry, and propagates `HDEL`.
//
// `PartitionContents.expiringHashes` has each hash with expiry times, at a time no later than that
// of its first field. Replicas keep it too, for their promotion. A name is the slot (2 bytes), the
// generation of its table (4 bytes) and the key. The index may also have keys of tables that were
// dropped since, so each name is checked before use.

import EmberCluster

extension StorePartition {
    /// Milliseconds until the cycle returns to a hash that is still arriving from another shard.
    private static let arrivalRetryDelay: Int64 = 100

    // MARK: Active expiry

    /// Removes expired fields in up to `limit` steps.
    ///
    /// - Returns: The number of steps. One removes a field, a whole hash, or an outdated name.
    mutating func expireFields(now: Int64, limit: Int) -> Int {
        var steps = 0
        while steps < limit, let first = contents.expiringHashes?.first, first.when < now {
            Array(first.name).withUnsafeBytes { name in
                steps += max(1, expireFields(ofIndexed: name, now: now, limit: limit - steps))
            }
        }
        return steps
    }

    /// - Returns: The number of removed fields.
    private mutating func expireFields(
        ofIndexed name: UnsafeRawBufferPointer, now: Int64, limit: Int
    ) -> Int {
        guard var hash = indexedHash(name) else {
            schedule(name, at: nil)
            return 0
        }
        let slot = HashSlot(Int(hash.slot))!
        // Its own primary decides about a hash that is still on its way.
        guard !isArriving(slot) else {
            schedule(name, at: now + Self.arrivalRetryDelay)
            return 0
        }
        guard !isExpired(hash, now: now) else {
            removeExpired(hash, now: now)
            endCommand(in: slot)
            return 0
        }
        // Each `HDEL` repeats the key, so a long one waits for a field for each of its KiB.
        let batch = hash.keyCount >> 10
        if batch > 1, let due = HashView(hash, now: now).expiry(ofFirst: batch), due >= now {
            schedule(name, at: due)
            return 0
        }
        let expired = HashView(hash, now: now).expiredNames(limit: max(limit, batch))
        beginEvents(in: slot)
        let removed = withView { $0.removeExpiredFields(expired, of: &hash) }
        if removed > 0 { endCommand(in: slot) }
        schedule(name, at: HashView(hash, now: now).firstExpiry)
        return removed
    }

    // MARK: The index

    /// Enters a hash that has changed, if one of its fields now expires earlier. Takes it out if
    /// none expires any more.
    @inline(never)
    mutating func indexExpiries(of hash: Entry) {
        guard let first = HashView(hash, now: .min).firstExpiry else {
            return forgetExpiries(of: hash)
        }
        Self.withIndexName(of: hash, generation: generation(of: hash)) { name in
            let scheduled = contents.expiringHashes?.when(name)
            if scheduled == nil { sweepExpiringHashes() }
            if first < scheduled ?? .max { schedule(name, at: first) }
        }
    }

    /// Takes a hash out of the index before it is removed or overwritten.
    @inline(never)
    mutating func forgetExpiries(of hash: Entry) {
        guard contents.expiringHashes != nil, hash.isObject || PackedHash(hash.value).hasExpiries
        else { return }
        Self.withIndexName(of: hash, generation: generation(of: hash)) { schedule($0, at: nil) }
    }

    /// Checks two names for each new one. So outdated names do not outnumber the others for long,
    /// however late their times are.
    private mutating func sweepExpiringHashes() {
        for _ in 0..<2 {
            guard let count = contents.expiringHashes?.count else { return }
            let rank = Int.random(in: 0..<count, using: &generator)
            let name = contents.expiringHashes![rank].name
            guard indexedHash(name) == nil else { continue }
            Array(name).withUnsafeBytes { schedule($0, at: nil) }
        }
    }

    /// Nil removes the name.
    private mutating func schedule(_ name: UnsafeRawBufferPointer, at when: Int64?) {
        if contents.expiringHashes == nil {
            contents.expiringHashes = ExpiryIndex(seed: context.seed)
        }
        let before = contents.expiringHashes!.count
        contents.expiringHashes!.set(name, to: when)
        let change = contents.expiringHashes!.count - before
        if change != 0, let slot = slot(ofIndexed: name) {
            contents.expiringHashCounts.add(change, at: layout.tableIndex(of: slot))
        }
        if contents.expiringHashes!.count == 0 { contents.expiringHashes = nil }
    }

    /// Nil unless the name is that of a hash that may have expiry times.
    private func indexedHash(_ name: UnsafeRawBufferPointer) -> Entry? {
        guard let slot = slot(ofIndexed: name) else { return nil }
        let entry = storedEntry(of: UnsafeRawBufferPointer(rebasing: name[6...]), in: slot)
        guard let entry, entry.type == .hash, HashView(entry, now: .min).mayHaveExpiries else {
            return nil
        }
        return entry
    }

    /// Nil if the name is from a table that was dropped.
    private func slot(ofIndexed name: UnsafeRawBufferPointer) -> HashSlot? {
        let slot = HashSlot(Int(name.loadUnaligned(as: UInt16.self)))!
        let present = contents.expiringHashCounts.generation(of: layout.tableIndex(of: slot))
        return name.loadUnaligned(fromByteOffset: 2, as: UInt32.self) == present ? slot : nil
    }

    private func generation(of hash: Entry) -> UInt32 {
        contents.expiringHashCounts.generation(of: tableIndex(of: hash))
    }

    private static func withIndexName(
        of hash: Entry, generation: UInt32, _ body: (UnsafeRawBufferPointer) -> Void
    ) {
        let count = 6 + hash.keyCount
        withUnsafeTemporaryAllocation(byteCount: count, alignment: 2) { name in
            name.storeBytes(of: hash.slot, as: UInt16.self)
            name.storeBytes(of: generation, toByteOffset: 2, as: UInt32.self)
            UnsafeMutableRawBufferPointer(rebasing: name[6...]).copyMemory(from: hash.key)
            body(UnsafeRawBufferPointer(start: name.baseAddress, count: count))
        }
    }
}
