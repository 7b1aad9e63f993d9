import EmberCluster

/// Clients that wait until replicas have their writes: `WAIT` and `WAITAOF`.
struct ReplicaWaiters {
    struct Waiter {
        let id: UInt64
        /// The replication offset that replicas must reach to have all writes of this client.
        let offset: UInt64
        let replicaCount: Int
        let deadline: Instant
        /// Whether a replica counts only once it has flushed the writes to disk, as for `WAITAOF`.
        var countsFlushes = false
        /// Whether this node must have flushed the writes too.
        var needsOwnFlush = false
        let answer: (Int) -> Void
    }

    private var waiters: [Waiter] = []

    var isEmpty: Bool { waiters.isEmpty }
    var nextDeadline: Instant { waiters.lazy.map(\.deadline).min() ?? .distantFuture }
    /// The highest offset that a client waits to have flushed; nil if none does.
    var awaitedFlush: UInt64? { waiters.lazy.filter { $0.countsFlushes }.map { $0.offset }.max() }

    mutating func add(_ waiter: Waiter) { waiters.append(waiter) }

    mutating func take(where isDone: (Waiter) -> Bool) -> [Waiter] {
        let done = waiters.filter(isDone)
        if !done.isEmpty { waiters.removeAll(where: isDone) }
        return done
    }

    func checkInvariants() {
        precondition(Set(waiters.map(\.id)).count == waiters.count, "a wait has begun twice")
    }
}
