package import ClusterEngine
import Keyspace

/// Decides from the size of a store, and from the writes that it has refused, how full it is.
struct MemoryWatch {
    enum Level: Comparable {
        case roomy
        /// Writes that do not fit will be refused soon.
        case nearlyFull
        /// Writes are refused, and no room has been made since.
        case full
    }

    /// A write that is refused below this part of the limit is too large; the store is not full.
    private static let refusalPercentMin = 90

    /// Below ``NodeMemory/fullPercent``, a store is full only while refusals go on: until so many
    /// observations have found none. That is too short for a single one to become an outage.
    private static let quietCountLimit = 2

    private(set) var level = Level.roomy
    private var refusalCount: UInt64 = 0
    /// The free bytes at the last refusal, and the observations since then.
    private var lastRefusal = (room: 0, quietCount: 0)

    /// - Parameters:
    ///   - limit: In bytes. Nil without one, and for a cache, which is meant to be full.
    ///   - refusalCount: The replies `-OOM` since the start.
    mutating func observe(byteCount: Int, limit: Int?, refusalCount: UInt64) {
        let hasRefused = refusalCount > self.refusalCount
        self.refusalCount = refusalCount
        guard let limit else {
            level = .roomy
            return
        }
        let room = limit - byteCount
        let percent = limit / 100
        // Each level ends a hundredth below its start, so that it does not come and go.
        let threshold = NodeMemory.fullPercent - (level == .roomy ? 0 : 1)
        let isNearlyFull = byteCount > percent * threshold
        if room <= 0 || hasRefused && byteCount > percent * Self.refusalPercentMin {
            level = .full
            lastRefusal = (max(0, room), 0)
            return
        }
        lastRefusal.quietCount += 1
        let isRecent = isNearlyFull || lastRefusal.quietCount < Self.quietCountLimit
        if level == .full, isRecent, room <= lastRefusal.room + percent { return }
        level = isNearlyFull ? .nearlyFull : .roomy
    }
}

extension RESPServer {
    /// The memory of this node's keys. It locks each partition for a moment.
    package var memory: NodeMemory {
        let keyspace = context.keyspace
        let names = NodeMemory.Limit.parameters
        let limit = NodeMemory.Limit(
            byteCount: keyspace.memoryLimit ?? 0, policy: keyspace.eviction.policy.rawValue)
        var memory = NodeMemory(byteCount: keyspace.bytesUsed(), limit: limit)
        memory.fixedByteCount = keyspace.fixedByteCount
        memory.volatileByteCount = keyspace.volatileByteCount(sampling: 64)
        let own = context.parameters.ownValue
        memory.ownLimit = NodeMemory.Limit(
            byteCount: own(names.byteCount).flatMap { Int($0) } ?? limit.byteCount,
            policy: own(names.policy) ?? limit.policy)
        return memory
    }
}
