// A partition's part in eviction. `Evictor` chooses the keys, and `MemoryLimit.swift` says when.

@_spi(Mutants) import EmberCluster

extension StorePartition {
    private var isPolicyVolatile: Bool {
        if Mutant.persistentKeyEvicted.isPlanted { return false }
        return clock.eviction.policy.isVolatile
    }

    /// Whether the policy allows to evict some key, served or not.
    var hasEvictableKeys: Bool {
        clock.eviction.policy.evicts
            && (isPolicyVolatile ? contents.expiringCount : contents.count) > 0
    }

    /// The memory of the served keys that the policy allows to evict. Under a volatile policy, this
    /// takes keys with an expiry time to have the average size.
    var evictableByteCount: Int {
        guard hasEvictableKeys, servedKeyCount > 0 else { return 0 }
        let served =
            contents.byteCount - contents.tablesByteCount - contents.droppedByteCount
            - contents.sum(outside: keeping.served) { $0.byteCount }
        guard isPolicyVolatile else { return served }
        return served / servedKeyCount * servedExpiringKeyCount
    }

    /// The memory of dropped keys and of keys with an expiry time. It is estimated from so many
    /// of the latter, because writes to a full store ask for it.
    func volatileByteCount(sampling sampleLimit: Int) -> Int {
        let count = contents.expiries.count
        if Mutant.volatileKeysUnderrated.isPlanted { return count * 32 }
        let sampleCount = min(count, sampleLimit)
        var sampled = 0
        for sample in 0..<sampleCount {
            sampled += contents.expiries.entry(at: sample * count / sampleCount).byteCount
        }
        let estimate = sampled / max(1, sampleCount) * count + contents.droppedByteCount
        return min(estimate, contents.byteCount - contents.tablesByteCount)
    }

    /// Whether this store may remove keys by its own decision.
    var mayEvict: Bool {
        if Mutant.replicaEvicts.isPlanted, role == .replica { return true }
        return authority.mayWriteUnasked
    }

    /// Calls `body` with each served slot that has keys to evict, and with the number of different
    /// samples that it has.
    func weighSlots(_ body: (HashSlot, Int) -> Void) {
        guard hasEvictableKeys else { return }
        let isVolatile = isPolicyVolatile
        var next = nextServed(from: 0)
        while let tableIndex = next {
            let weight =
                isVolatile
                ? Int(contents.tables[tableIndex].expiringCount)
                : contents.tables[tableIndex].unitCount
            if weight > 0 { body(layout.slot(partition: index, tableIndex: tableIndex), weight) }
            next = nextServed(from: tableIndex + 1)
        }
    }

    /// Samples a random bucket of the slot. Under a volatile policy, it samples `count` keys of the
    /// partition's expiry queue instead, because most keys of a bucket may have no expiry time.
    mutating func sampleKeys(
        near slot: HashSlot, count: Int, now: Int64, _ body: (Evictor.Candidate) -> Void
    ) {
        clock.set(to: now)
        guard isPolicyVolatile else {
            let table = contents.tables[layout.tableIndex(of: slot)]
            let hash = UInt32(truncatingIfNeeded: generator.next())
            return table.forEach(inUnitOf: hash) { body(candidate(for: $0)) }
        }
        guard let first = contents.expiries.first else { return }
        if clock.eviction.policy == .volatileTTL { body(candidate(for: first.entry)) }
        for _ in 0..<count {
            let position = Int(generator.next(upperBound: UInt64(contents.expiries.count)))
            body(candidate(for: contents.expiries.entry(at: position)))
        }
    }

    private func candidate(for entry: Entry) -> Evictor.Candidate {
        Evictor.Candidate(
            slot: HashSlot(Int(entry.slot))!, hash: entry.hash, rank: evictionRank(of: entry))
    }

    /// A key with a lower rank is evicted earlier. Time alone raises no rank.
    func evictionRank(of entry: Entry) -> Int64 {
        switch clock.eviction.policy {
        case .allKeysLRU, .volatileLRU:
            Int64(clock.seconds) - Int64(clock.idleSeconds(of: entry))
        // Of two keys with equal counters, the one that is idle for longer goes first.
        case .allKeysLFU, .volatileLFU:
            Int64(clock.frequency(of: entry)) << 32 - Int64(clock.idleMinutes(of: entry))
        case .volatileTTL: contents.expiries.when(entry) ?? .max
        case .allKeysRandom, .volatileRandom, .noEviction: 0
        }
    }

    /// Removes the key in a unit of its own, unless it has gone or got a higher rank since.
    ///
    /// - Returns: The bytes of the key; nil if it stays.
    mutating func evict(_ candidate: Evictor.Candidate, now: Int64) -> Int? {
        guard mayEvict, hasEvictableKeys else { return nil }
        clock.set(to: now)
        var found: Entry?
        contents.tables[layout.tableIndex(of: candidate.slot)].forEach(inUnitOf: candidate.hash) {
            if $0.hash == candidate.hash { found = $0 }
        }
        guard let entry = found, entry.expires || !isPolicyVolatile,
            evictionRank(of: entry) <= candidate.rank
        else { return nil }
        let byteCount = entry.byteCount
        counters.evictedKeys += 1
        if Mutant.evictionNotPropagated.isPlanted {
            discard(entry)
            return byteCount
        }
        beginEvents(in: candidate.slot)
        notify(.evicted, "evicted", entry.key)
        remove(entry)
        endCommand(in: candidate.slot)
        return byteCount
    }
}
