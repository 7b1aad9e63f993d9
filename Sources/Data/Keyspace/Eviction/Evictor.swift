// Chooses the keys that a full store gives up, by sampling as Redis does. A pool keeps the best
// candidates from one eviction to the next.
//
// There is one pool for all partitions, and every key has the same chance to be sampled. So the
// choice does not depend on how the keys are spread over slots. A partition is locked for one
// sample or one removal at a time.

package import EmberCluster

/// The slots in which the caller may evict. Only a primary that holds its lease has a scope.
package struct EvictionScope {
    /// In Unix milliseconds.
    let time: Int64
    /// Whether some slots are left out only for a moment.
    let hasPausedSlots: Bool
    /// Whether the caller may write the slot.
    let admits: (HashSlot) -> Bool

    package init(now: Int64, hasPausedSlots: Bool = false, admits: @escaping (HashSlot) -> Bool) {
        time = now
        self.hasPausedSlots = hasPausedSlots
        self.admits = admits
    }
}

/// The state of eviction between two steps. One thread uses it at a time.
struct Evictor: Sendable {
    /// A sampled key. It is found again by its hash, so the pool copies no names.
    struct Candidate: Equatable {
        let slot: HashSlot
        let hash: UInt32
        /// See ``StorePartition/evictionRank(of:)``.
        let rank: Int64
    }

    /// As in Redis.
    private static let poolSize = 16
    /// The work of one step, in evictions of small keys: about 0.2 ms.
    private static let stepBudget = 256
    /// The free memory is measured again after so many bytes, because other threads evict too.
    private static let measureInterval = 64 << 10

    private var policy = EvictionPolicy.noEviction
    /// The best candidate is the last.
    private var pool: [Candidate] = []
    private var census = SlotCensus()
    private var budget = 0

    /// Evicts for one step, or until the store takes no more than `goal` bytes.
    ///
    /// - Returns: False if the scope has no key left that the policy allows to evict.
    mutating func step(
        toward goal: Int, of keyspace: EmbeddedKeyspace<some PartitionAccess>,
        in scope: EvictionScope
    ) -> Bool {
        let settings = keyspace.eviction
        if settings.policy != policy { self = Evictor(policy: settings.policy) }
        var hasCounted = false
        var excess = 0
        budget = Self.stepBudget
        while budget > 0 {
            if excess <= 0 { excess = min(keyspace.usage().used - goal, Self.measureInterval) }
            guard excess > 0 else { break }
            if census.isStale(at: scope.time) {
                census.count(keyspace, in: scope)
                hasCounted = true
            }
            guard !census.isEmpty else { return false }
            sample(sampleCount(settings), of: keyspace, in: scope)
            guard let freed = evictBest(of: keyspace, in: scope) else {
                // The census may name only slots that have lost their keys since.
                if !hasCounted { census.invalidate() }
                budget -= 8
                continue
            }
            excess -= freed
            // A value takes time to free. Another thread frees the largest ones.
            budget -= 1 + min(freed, 256 << 10) >> 12
        }
        return true
    }

    private func sampleCount(_ settings: EvictionSettings) -> Int {
        // A random policy evicts every key that it samples. Otherwise those of full buckets would
        // have a smaller chance.
        if policy.isRandom { return pool.isEmpty ? Self.poolSize / 2 : 0 }
        return max(min(settings.samples, EvictionSettings.samplesMax), Self.poolSize - pool.count)
    }

    private mutating func sample(
        _ count: Int, of keyspace: EmbeddedKeyspace<some PartitionAccess>, in scope: EvictionScope
    ) {
        var seen = 0
        // A table that is about to shrink has one key in two buckets.
        for _ in 0..<4 * count where seen < count {
            let slot = census.draw()
            keyspace.withPartition(of: slot) { partition in
                partition.sampleKeys(near: slot, count: count - seen, now: scope.time) {
                    guard scope.admits($0.slot) else { return }
                    seen += 1
                    offer($0)
                }
            }
        }
    }

    private mutating func offer(_ candidate: Candidate) {
        let isFull = pool.count == Self.poolSize
        guard !isFull || candidate.rank < pool[0].rank, !pool.contains(candidate) else { return }
        if isFull { pool.removeFirst() }
        pool.insert(candidate, at: pool.firstIndex { $0.rank <= candidate.rank } ?? pool.count)
    }

    /// - Returns: The bytes of the evicted key; nil if the pool has run empty.
    private mutating func evictBest(
        of keyspace: EmbeddedKeyspace<some PartitionAccess>, in scope: EvictionScope
    ) -> Int? {
        while let best = pool.popLast() {
            guard scope.admits(best.slot) else { continue }
            let freed = keyspace.withPartition(of: best.slot) { $0.evict(best, now: scope.time) }
            if let freed { return freed }
        }
        return nil
    }
}

extension Evictor {
    fileprivate init(policy: EvictionPolicy) {
        self.init()
        self.policy = policy
    }
}

/// The slots that have keys to evict, with weights that give each key the same chance.
private struct SlotCensus: Sendable {
    /// In milliseconds.
    private static let lifetime: Int64 = 1_000

    private var slots: [HashSlot] = []
    /// For each slot, the sum of the weights up to and including its own.
    private var sums: [Int] = []
    private var drawsLeft = 0
    private var countedAt: Int64 = 0
    private var generator = SplitMix64(seed: 0)

    var isEmpty: Bool { slots.isEmpty }

    func isStale(at now: Int64) -> Bool {
        drawsLeft <= 0 || isEmpty || (now &- countedAt).magnitude > Self.lifetime
    }

    mutating func invalidate() { drawsLeft = 0 }

    mutating func count(
        _ keyspace: EmbeddedKeyspace<some PartitionAccess>, in scope: EvictionScope
    ) {
        slots.removeAll(keepingCapacity: true)
        sums.removeAll(keepingCapacity: true)
        keyspace.forEachPartition { partition in
            partition.weighSlots { slot, weight in
                guard scope.admits(slot) else { return }
                slots.append(slot)
                sums.append((sums.last ?? 0) + weight)
            }
        }
        // So a census costs each draw the visit of two slots.
        drawsLeft = slots.count / 2 + 32
        countedAt = scope.time
    }

    /// The census must not be empty.
    mutating func draw() -> HashSlot {
        drawsLeft -= 1
        let point = Int(generator.next(upperBound: UInt64(sums[sums.count - 1])))
        return slots[sums.partitioningIndex { $0 > point }]
    }
}
