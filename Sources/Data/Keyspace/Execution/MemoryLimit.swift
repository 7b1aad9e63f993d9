// The limit for the memory of a store: Redis' `maxmemory`.
//
// Each partition has a share of the limit, and all shares together are at most the limit. So a
// command checks its own partition only. When it does not fit into the share, the free memory is
// divided anew. If the whole store has no room, keys are evicted, or the command is refused.
//
// Most commands need about the size of their request, which is checked before they run. Others,
// such as `SETRANGE`, `COPY` and `ZUNIONSTORE`, call `admitGrowth` when they know their need.
// No key can be evicted under their lock. So in a cache they pass the limit, as in Redis, and keys
// are evicted afterwards.
//
// Only commands of clients are checked. Effects from a primary or from the disk are always
// executed. The target of a migration asks for room before it executes what arrives.

@_spi(Mutants) package import EmberCluster
import RDBFormat
public import RESPCodec

/// Whether a store has memory for a write.
package enum MemoryVerdict: Hashable, Sendable {
    case enough
    /// The write must wait, because eviction is behind the writes, or its keys are in paused slots.
    case afterEviction
    /// The write is refused.
    case exhausted
}

/// The memory of a whole store at about one moment.
struct MemoryUsage {
    /// The bytes that count against the limit.
    var used = 0
    /// The bytes of an empty store.
    var fixed = 0
    /// Whether the policy allows to evict some key.
    var isCache = false
    /// About the bytes that eviction can free; nil unless the policy is volatile.
    var volatile: Int?
}

/// The part of a store's memory limit that a partition may use; `Int.max` without a limit.
struct MemoryShare {
    var limitOfStore = Int.max
    var byteCount = Int.max
    /// The share, and all memory that was free for other partitions at the last division, or that
    /// eviction can free. It is the limit for a command that runs after a division.
    var ceiling = Int.max
    /// By so many bytes the readers of streams may pass the ceiling; see `admitDelivery`.
    fileprivate var tolerance = 0
    /// Set while a command must stay within the share.
    fileprivate var isStrict = false
    /// Whether such a command has needed more, and has changed nothing.
    fileprivate var isExceeded = false
    /// Only in the first partition: the least memory that a step of eviction has left since the
    /// limit was set. Writes go on while a store shrinks to a lower limit.
    fileprivate var lowWater = Int.max
    /// Only in the first partition: the evictors that no thread uses now.
    fileprivate var evictors: [Evictor] = []
}

extension StorePartition {
    /// The bytes that count against the limit. A running copy keeps the values that are evicted, so
    /// a cache that counted them would evict all its keys.
    fileprivate var countedByteCount: Int {
        guard !snapshots.isEmpty, clock.eviction.policy.evicts else { return bytesUsed }
        return snapshots.reduce(bytesUsed) { $0 - $1.byteCount }
    }

    /// Executes a command of a client, unless it may need more memory than the partition's share.
    ///
    /// - Returns: Whether it was executed.
    public mutating func executeWithinShare(
        _ call: KeyspaceCall, into reply: inout ReplyWriter
    ) -> Bool {
        guard memory.byteCount == .max else { return executeWithinLimit(call, into: &reply) }
        execute(call, into: &reply)
        return true
    }

    @inline(never)
    private mutating func executeWithinLimit(
        _ call: KeyspaceCall, into reply: inout ReplyWriter
    ) -> Bool {
        guard
            call.neededByteCount <= memory.byteCount &- countedByteCount
                || !call.command.mayNeedMemory
        else { return false }
        let mark = reply.count
        memory.isStrict = true
        memory.isExceeded = false
        execute(call, into: &reply)
        memory.isStrict = false
        if memory.isExceeded { reply.truncate(to: mark) }
        return !memory.isExceeded
    }

    /// See ``PartitionView/admitGrowth(_:copyOverhead:_:into:)``.
    mutating func admitGrowth(
        _ byteCount: Int, copyOverhead: Int, _ call: KeyspaceCall, into reply: inout ReplyWriter
    ) -> Bool {
        guard !call.isEffect, byteCount + copyOverhead > 0 else { return true }
        let limit = memory.isStrict ? memory.byteCount : memory.ceiling
        if byteCount + copyOverhead >= budget(of: call).growthRoom {
            refuse(for: .disk, into: &reply)
        } else if byteCount > max(0, limit - countedByteCount) {
            memory.isExceeded = true
            refuse(for: .memory, into: &reply)
        } else {
            return true
        }
        return false
    }

    /// Redis never refuses a delivery, so that a full queue can be drained. Here it is refused when
    /// the store is a tenth above its limit, or above its size when the limit was set.
    mutating func admitDelivery(_ call: KeyspaceCall, into reply: inout ReplyWriter) -> Bool {
        // A waiter may be served within the command of another client, which must not run again.
        guard memory.byteCount != .max, !call.isEffect, !call.isRetry else { return true }
        let used = countedByteCount
        if memory.isStrict ? used <= memory.byteCount : used - memory.tolerance <= memory.ceiling {
            return true
        }
        memory.isExceeded = true
        refuse(for: .memory, into: &reply)
        return false
    }
}

extension EmbeddedKeyspace {
    /// A write that evicts frees so many bytes more than it needs, or 1/256 of the limit. Lower:
    /// more writes lock all partitions. Higher: the write takes longer.
    private static var headroomMax: Int { 32 << 10 }

    /// Nil lifts the limit. This evicts nothing by itself.
    package func limitMemory(to byteCount: Int?) {
        forEachPartition {
            $0.memory.limitOfStore = byteCount ?? .max
            $0.memory.byteCount = byteCount == nil ? .max : 0
            $0.memory.ceiling = .max
        }
        resetMemoryShares()
    }

    /// In bytes; nil without a limit.
    package var memoryLimit: Int? {
        let limit = partitions.withPartition(0) { $0.memory.limitOfStore }
        return limit == .max ? nil : limit
    }

    /// Whether the policy allows to evict some key that the store has.
    package var isCache: Bool { usage().isCache }

    /// The bytes of an empty store.
    package var fixedByteCount: Int { usage().fixed }

    func usage() -> MemoryUsage {
        var usage = MemoryUsage()
        forEachPartition {
            usage.used += $0.countedByteCount
            usage.fixed += $0.contents.tablesByteCount
            usage.isCache = usage.isCache || $0.hasEvictableKeys
            if $0.clock.eviction.policy.isVolatile {
                usage.volatile = (usage.volatile ?? 0) + $0.volatileByteCount(sampling: 8)
            }
        }
        return usage
    }

    /// Call this when the limit or the policy has changed, and before clients write behind effects
    /// of another store or of the disk. Those are in no partition's share.
    func resetMemoryShares() {
        guard let limit = memoryLimit else { return }
        let usage = usage()
        let size = max(limit, usage.used)
        forEachPartition {
            $0.memory.lowWater = .max
            $0.memory.tolerance = size + size / 10 - limit
        }
        divide(limit, usage)
    }

    /// Divides the free memory among the partitions.
    private func divide(_ limit: Int, _ usage: MemoryUsage) {
        let free = limit - usage.used
        let part = free > 0 ? free / layout.partitionCount : free
        let growth = usage.isCache ? min(limit, usage.volatile.map { free + $0 } ?? limit) : free
        forEachPartition {
            // Another thread may have changed the limit meanwhile.
            guard $0.memory.limitOfStore == limit else { return }
            $0.memory.byteCount = $0.countedByteCount + part
            $0.memory.ceiling = $0.countedByteCount + growth
        }
    }

    // MARK: Writes of clients

    /// Whether so many bytes fit into the share of the slot's partition. No other one is locked.
    ///
    /// - Parameter mayNeedMore: See ``CommandID/mayOutgrowRequest``.
    package func hasShare(for byteCount: Int, in slot: HashSlot, mayNeedMore: Bool) -> Bool {
        withPartition(of: slot) {
            $0.memory.byteCount == .max
                || !mayNeedMore && byteCount <= $0.memory.byteCount &- $0.countedByteCount
        }
    }

    /// Whether so many bytes fit without an eviction, now or later. Divides the free memory.
    func hasRoom(for byteCount: Int) -> Bool {
        guard let limit = memoryLimit else { return true }
        let usage = usage()
        divide(limit, usage)
        return byteCount <= limit - usage.used
    }

    /// Evicts for at most one step, so that so many bytes fit. Then divides the free memory.
    ///
    /// A write that needs more than one step passes the limit, as long as eviction keeps up.
    ///
    /// - Parameter scope: Nil if the caller may not evict.
    package func makeRoom(for byteCount: Int, in scope: EvictionScope? = nil) -> MemoryVerdict {
        guard let limit = memoryLimit else { return .enough }
        var usage = usage()
        defer { divide(limit, usage) }
        if byteCount <= limit - usage.used { return .enough }
        guard usage.isCache, byteCount <= limit - usage.fixed,
            canFree(byteCount - max(0, limit - usage.used), usage)
        else { return .exhausted }
        // The write gets the error of a store that takes none.
        guard partitions.withPartition(0, { $0.authority.takesWrites }) else { return .enough }
        if let scope {
            let headroom = min((limit - usage.fixed) / 256, Self.headroomMax)
            let hasMore = evict(toward: limit - byteCount - headroom, in: scope)
            usage = self.usage()
            if byteCount <= limit - usage.used { return .enough }
            guard hasMore else { return scope.hasPausedSlots ? .afterEviction : .exhausted }
        }
        let used = usage.used
        let lowWater = partitions.withPartition(0) {
            $0.memory.lowWater = max(limit, min($0.memory.lowWater, used))
            return $0.memory.lowWater
        }
        return used <= lowWater + limit / 32 ? .enough : .afterEviction
    }

    /// Whether the keys that a volatile policy may evict have about so many bytes.
    private func canFree(_ byteCount: Int, _ usage: MemoryUsage) -> Bool {
        guard let estimate = usage.volatile, estimate < byteCount else { return true }
        // A few samples can miss a large key. A large write can afford to look at all small ones.
        return volatileByteCount(sampling: max(1_024, byteCount / 32)) >= byteCount
    }

    /// The memory of dropped keys and of keys with an expiry time. It is estimated from up to
    /// `sampleLimit` of the latter in each partition, and rounded down.
    package func volatileByteCount(sampling sampleLimit: Int) -> Int {
        var total = 0
        forEachPartition { total += $0.volatileByteCount(sampling: sampleLimit) }
        return total
    }

    /// Evicts for one step if the store is above its limit. Then divides the free memory.
    ///
    /// - Returns: Whether it still is, and can evict more.
    package func evictExcess(in scope: EvictionScope) -> Bool {
        guard let limit = memoryLimit else { return false }
        let mayEvict = partitions.withPartition(0) {
            $0.clock.eviction.policy.evicts && $0.mayEvict
        }
        let hasMore = mayEvict && evict(toward: limit, in: scope)
        let usage = usage()
        divide(limit, usage)
        if usage.used <= limit { partitions.withPartition(0) { $0.memory.lowWater = limit } }
        return hasMore && usage.used > limit
    }

    /// - Returns: False if nothing is left to evict.
    private func evict(toward goal: Int, in scope: EvictionScope) -> Bool {
        // Dropped keys go first, because nobody can read them.
        for _ in 0..<4 {
            guard freeDropped() > 0 else { return evictLive(toward: goal, in: scope) }
        }
        return true
    }

    private func evictLive(toward goal: Int, in scope: EvictionScope) -> Bool {
        var evictor = partitions.withPartition(0) { $0.memory.evictors.popLast() } ?? Evictor()
        let hasMore = evictor.step(toward: goal, of: self, in: scope)
        partitions.withPartition(0) { [evictor] in $0.memory.evictors.append(evictor) }
        return hasMore
    }

    /// - Returns: The number of freed keys.
    private func freeDropped() -> Int {
        var count = 0
        forEachPartition { count += $0.contents.freeDropped(16) }
        return count
    }

    /// Executes a command for which ``executeWithinShare(_:into:)`` has returned false. Nothing is
    /// written for ``MemoryVerdict/afterEviction``.
    @discardableResult
    package func executeBeyondShare(
        _ call: KeyspaceCall, in scope: EvictionScope?, into reply: inout ReplyWriter
    ) -> MemoryVerdict {
        var verdict = makeRoom(for: call.neededByteCount, in: scope)
        // Such a command checks the memory itself, against the ceiling.
        if !call.command.mayNeedMemory { verdict = .enough }
        if Mutant.memoryLimitIgnored.isPlanted { verdict = .enough }
        if verdict == .enough { executeKeyed(call, into: &reply) }
        if verdict == .exhausted { reply.refuseForFullMemory() }
        return verdict
    }

    @usableFromInline
    func executeWithoutEviction(_ call: KeyspaceCall, into reply: inout ReplyWriter) {
        guard executeBeyondShare(call, in: nil, into: &reply) == .afterEviction else { return }
        reply.refuseForFullMemory()
    }

    /// Executes a command on keys whatever memory it needs.
    func executeKeyed(_ call: KeyspaceCall, into reply: inout ReplyWriter) {
        partitions.withPartition(layout.partition(of: call.slot)) { partition in
            partition.execute(call, into: &reply)
        }
    }

    // MARK: Keys from other shards

    /// Bytes that keys from other shards may still take. A tenth of the limit stays for this
    /// store's own clients, so the result is negative when they have used some of that. Keys that
    /// are dropped or can be evicted do not count. Nil without a limit.
    package func roomForArrivals() -> Int? {
        guard var room = arrivalLimit else { return nil }
        forEachPartition {
            room -= $0.countedByteCount - $0.contents.droppedByteCount - $0.evictableByteCount
        }
        return room
    }

    /// Whether so many bytes of keys from another shard fit; see ``roomForArrivals()``. Frees as
    /// many dropped keys as that takes, and evicts for up to 50 ms.
    package func makeRoom(forArrivalOf byteCount: Int, in scope: EvictionScope?) -> Bool {
        guard let limit = arrivalLimit, let room = roomForArrivals() else { return true }
        guard byteCount <= room else { return false }
        while byteCount > limit - bytesUsed(), freeDropped() > 0 {}
        // This also divides the memory, because keys that have arrived are in no share yet.
        var verdict = MemoryVerdict.afterEviction
        for _ in 0..<256 where verdict == .afterEviction {
            verdict = makeRoom(for: byteCount, in: scope)
        }
        return verdict == .enough
    }

    private var arrivalLimit: Int? {
        if Mutant.arrivalsIgnoreMemory.isPlanted { return nil }
        guard let limit = memoryLimit else { return nil }
        // The tables of an empty store are much of a small cache, and it can evict none of them.
        let fixed = partitions.withPartition(0) {
            $0.clock.eviction.policy.evicts ? $0.contents.tablesByteCount : 0
        }
        return limit - max(0, limit - fixed * layout.partitionCount) / 10
    }
}

extension CommandID {
    /// Whether the command may add to what the store keeps.
    package var mayNeedMemory: Bool {
        isExecutedByKeyspace && CommandTable.standard[self].flags.contains(.denyOOM)
    }

    /// Whether the command may store much more than its request has. A unit cannot divide the
    /// memory, so that must happen before a unit with such a command.
    package var mayOutgrowRequest: Bool { mayTakeLong && mayNeedMemory }
}

extension ReplyWriter {
    package mutating func refuseForFullMemory() {
        error("OOM command not allowed when used memory > 'maxmemory'.")
    }

    package mutating func refuseForFullDisk() {
        error("MISCONF Errors writing to the AOF file: No space left on device")
    }
}

extension KeyspaceCall {
    fileprivate var neededByteCount: Int { arguments.byteCount + arguments.uncompressedByteCount }
}

extension CommandFrame {
    /// The size in bytes of the compressed strings that `RESTORE` stores; 0 for any other request.
    package var uncompressedByteCount: Int {
        guard count > 3,
            equalsIgnoringCase(self[0], "restore") || equalsIgnoringCase(self[0], "restore-asking")
        else { return 0 }
        return ValuePayload.uncompressedByteCount(of: self[3])
    }
}
