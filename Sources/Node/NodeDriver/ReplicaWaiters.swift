import EmberCluster

/// Clients that wait until replicas have their writes: `WAIT`.
struct ReplicaWaiters {
    struct Waiter {
        let id: UInt64
        /// The client's writes end here or earlier.
        let offset: UInt64
        let replicaCount: Int
        let deadline: Instant
        let answer: (Int) -> Void
    }

    private var waiters: [Waiter] = []

    var isEmpty: Bool { waiters.isEmpty }
    var nextDeadline: Instant { waiters.lazy.map(\.deadline).min() ?? .distantFuture }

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
