// The limit for the memory of a store: Redis' `maxmemory` with the policy `noeviction`.
//
// Each partition has a share of the limit, and all shares together are at most the limit. So a
// command checks its own partition only. When it does not fit into the share, the free memory is
// divided anew, and the command is refused if the whole store has no room for it.
//
// Only commands of clients are checked. Effects from a primary or from the disk are always
// executed. The target of a migration asks for room before it executes what arrives.

@_spi(Mutants) package import EmberCluster
public import RESPCodec

/// The part of a store's memory limit that a partition may use; `Int.max` without a limit.
struct MemoryShare {
    var limitOfStore = Int.max
    var byteCount = Int.max
}

extension StorePartition {
    /// Executes a command of a client, unless it may need more memory than the partition's share.
    ///
    /// - Returns: Whether it was executed.
    public mutating func executeWithinShare(
        _ call: KeyspaceCall, into reply: inout ReplyWriter
    ) -> Bool {
        if memory.byteCount != .max, !hasRoom(for: call) { return false }
        execute(call, into: &reply)
        return true
    }

    @inline(never)
    private func hasRoom(for call: KeyspaceCall) -> Bool {
        call.neededByteCount <= memory.byteCount &- bytesUsed || !call.command.mayNeedMemory
    }
}

extension EmbeddedKeyspace {
    /// Refuses commands that may need memory when the store has none left. Nil lifts the limit.
    package func limitMemory(to byteCount: Int?) {
        forEachPartition {
            $0.memory.limitOfStore = byteCount ?? .max
            $0.memory.byteCount = byteCount == nil ? .max : 0
        }
        _ = hasMemory(for: 0)
    }

    /// In bytes; nil without a limit.
    package var memoryLimit: Int? {
        let limit = partitions.withPartition(0) { $0.memory.limitOfStore }
        return limit == .max ? nil : limit
    }

    /// Effects of another store and of the disk are in no partition's share. Call this before
    /// clients write after them.
    func divideMemory() {
        _ = hasMemory(for: 0)
    }

    /// Whether so many bytes fit into the store. Divides the free memory among the partitions.
    package func hasMemory(for byteCount: Int) -> Bool {
        guard let limit = memoryLimit else { return true }
        let free = limit - bytesUsed()
        let part = free > 0 ? free / layout.partitionCount : free
        forEachPartition {
            // Another thread may have changed the limit meanwhile.
            if $0.memory.limitOfStore == limit { $0.memory.byteCount = $0.bytesUsed + part }
        }
        return byteCount <= free
    }

    /// Whether so many bytes fit for a key of the slot. Usually its partition's share is enough,
    /// and no other partition is locked.
    package func hasMemory(for byteCount: Int, in slot: HashSlot) -> Bool {
        let hasShare = partitions.withPartition(layout.partition(of: slot)) {
            byteCount <= $0.memory.byteCount &- $0.bytesUsed
        }
        return hasShare || hasMemory(for: byteCount)
    }

    /// Bytes that keys from other shards may still take. A tenth of the limit stays free for this
    /// store's own clients, so the result is negative when they have used some of that. Dropped
    /// keys do not count. Nil without a limit.
    package func roomForArrivals() -> Int? {
        guard let limit = arrivalLimit else { return nil }
        return (0..<layout.partitionCount).reduce(limit) { room, index in
            room - partitions.withPartition(index) { $0.bytesUsed - $0.contents.droppedByteCount }
        }
    }

    /// Whether so many bytes of keys from another shard fit; see ``roomForArrivals()``. Frees as
    /// many dropped keys as that takes.
    package func makeRoom(forArrivalOf byteCount: Int) -> Bool {
        guard let limit = arrivalLimit, let room = roomForArrivals() else { return true }
        var freed = 1
        while freed > 0, byteCount <= room, byteCount > limit - bytesUsed() {
            freed = (0..<layout.partitionCount).reduce(0) { count, index in
                count + partitions.withPartition(index) { $0.contents.freeDropped(128) }
            }
        }
        // Keys that have arrived are in no partition's share yet.
        return hasMemory(for: byteCount) && byteCount <= room
    }

    private var arrivalLimit: Int? {
        if Mutant.arrivalsIgnoreMemory.isPlanted { return nil }
        return memoryLimit.map { $0 - $0 / 10 }
    }

    @usableFromInline
    func executeBeyondShare(_ call: KeyspaceCall, into reply: inout ReplyWriter) {
        if Mutant.memoryLimitIgnored.isPlanted { return executeKeyed(call, into: &reply) }
        guard hasMemory(for: call.neededByteCount) else {
            return reply.error("OOM command not allowed when used memory > 'maxmemory'.")
        }
        executeKeyed(call, into: &reply)
    }

    /// Executes a command on keys whatever memory it needs.
    func executeKeyed(_ call: KeyspaceCall, into reply: inout ReplyWriter) {
        partitions.withPartition(layout.partition(of: call.slot)) { partition in
            partition.execute(call, into: &reply)
        }
    }
}

extension CommandID {
    /// Whether the command may add to what the store keeps.
    package var mayNeedMemory: Bool {
        isExecutedByKeyspace && CommandTable.standard[self].flags.contains(.denyOOM)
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
