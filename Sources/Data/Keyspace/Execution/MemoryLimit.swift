// The limit for the memory of a store: Redis' `maxmemory` with the policy `noeviction`.
//
// Each partition has a share of the limit, and all shares together are at most the limit. So a
// command checks its own partition only. When it does not fit into the share, the free memory is
// divided anew, and the command is refused if the whole store has no room for it.
//
// Most commands need about the size of their request, which is checked before they run. Others,
// such as `SETRANGE`, `COPY` and `ZUNIONSTORE`, call `admitGrowth` when they know their need.
//
// Only commands of clients are checked. Effects from a primary or from the disk are always
// executed. The target of a migration asks for room before it executes what arrives.

@_spi(Mutants) package import EmberCluster
public import RESPCodec

/// The part of a store's memory limit that a partition may use; `Int.max` without a limit.
struct MemoryShare {
    var limitOfStore = Int.max
    var byteCount = Int.max
    /// The share, and all memory that was free for other partitions at the last division. It is the
    /// limit for a command that runs after a division.
    var ceiling = Int.max
    /// Set while a command must stay within the share.
    fileprivate var isStrict = false
    /// Whether such a command has needed more, and has changed nothing.
    fileprivate var isExceeded = false
}

extension StorePartition {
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
        guard call.neededByteCount <= memory.byteCount &- bytesUsed || !call.command.mayNeedMemory
        else { return false }
        let mark = reply.count
        (memory.isStrict, memory.isExceeded) = (true, false)
        execute(call, into: &reply)
        memory.isStrict = false
        if memory.isExceeded { reply.truncate(to: mark) }
        return !memory.isExceeded
    }

    /// Whether memory and disk have room for so many more bytes. Otherwise writes the error, and
    /// the command must end without a change. It may then run again with a larger share.
    mutating func admitGrowth(
        _ byteCount: Int, _ call: KeyspaceCall, into reply: inout ReplyWriter
    ) -> Bool {
        guard !call.isEffect, byteCount > 0 else { return true }
        if byteCount >= call.diskByteLimit {
            reply.refuseForFullDisk()
        } else if byteCount > (memory.isStrict ? memory.byteCount : memory.ceiling) - bytesUsed {
            memory.isExceeded = true
            reply.refuseForFullMemory()
        } else {
            return true
        }
        return false
    }
}

extension EmbeddedKeyspace {
    /// Refuses commands that may need memory when the store has none left. Nil lifts the limit.
    package func limitMemory(to byteCount: Int?) {
        forEachPartition {
            $0.memory.limitOfStore = byteCount ?? .max
            $0.memory.byteCount = byteCount == nil ? .max : 0
            $0.memory.ceiling = .max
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
            guard $0.memory.limitOfStore == limit else { return }
            $0.memory.byteCount = $0.bytesUsed + part
            $0.memory.ceiling = $0.bytesUsed + free
        }
        return byteCount <= free
    }

    /// Whether so many bytes fit for a key of the slot. Usually its partition's share is enough,
    /// and no other partition is locked.
    ///
    /// - Parameter mayNeedMore: See ``CommandID/mayOutgrowRequest``.
    package func hasMemory(for byteCount: Int, in slot: HashSlot, mayNeedMore: Bool) -> Bool {
        if mayNeedMore { return hasMemory(for: byteCount) }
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
        guard hasMemory(for: call.neededByteCount) else { return reply.refuseForFullMemory() }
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
