// Removes expired keys that nobody asks for, as Redis' `activeExpireCycle` does. Each I/O thread
// does this between its clients' commands, so expiry scales with the threads that write.

package import EmberCluster
package import Keyspace

/// Decides how long an I/O thread removes expired keys, and when it does so again.
///
/// A cycle usually has a millisecond. If keys are left over, the next cycle follows as soon as the
/// clients have had a turn. The longer the oldest key is overdue, the more time a cycle gets in
/// proportion to that turn. So no rate of writes outruns expiry, and clients that leave the thread
/// idle never wait for more than a millisecond, however many keys expire at once.
package struct ActiveExpiry {
    /// The time between two cycles while keys have expiry times: ten cycles a second, as in Redis.
    package static let interval = Duration.milliseconds(100)
    /// The time between two cycles while no key has an expiry time, to keep an idle node's CPU low.
    package static let idleInterval = Duration.seconds(1)
    /// The time between two cycles while keys are overdue: enough to read the thread's sockets.
    package static let pause = Duration.microseconds(100)
    /// How long one expiry cycle may run while expiry keeps up with the writes.
    package static let budgetMin = Duration.milliseconds(1)
    /// The longest cycle. It is well below the time after which a thread counts as stuck.
    package static let budgetMax = Duration.milliseconds(250)
    /// When the oldest expired key is overdue by this many milliseconds, expiry gets as much time
    /// as the clients had. Lower: clients wait longer in a burst. Higher: more dead keys in memory.
    private static let parityLag: Int64 = 250
    /// Expiry gets at most this multiple of the clients' time.
    private static let shareMax: Int64 = 4
    /// Keys that are removed under one lock of a partition: some ten microseconds.
    private static let keysPerLock = 32

    /// When the last cycle ended, if it left keys over.
    private var interruptedAt: Instant?

    package init() {}

    /// Removes expired keys for a limited time.
    ///
    /// A removal is a write, so it needs the lease: the data of a primary must not change after it
    /// has reported its offset to the leader.
    ///
    /// - Parameters:
    ///   - gate: The thread's own gate, just refreshed.
    ///   - now: Wall clock in Unix milliseconds.
    /// - Returns: The time until the next cycle.
    package mutating func runCycle(
        on keyspace: EmbeddedKeyspace<some PartitionAccess>, gate: ServingGate, now: Int64,
        clock: () -> Instant
    ) -> Duration {
        let since = interruptedAt.take() ?? gate.refreshedAt
        keyspace.tickAccessClock(at: now)
        guard let oldest = keyspace.nextExpiry() else { return Self.idleInterval }
        // Removals need room on the disk, as deletions do.
        guard oldest < now, gate.disk.admitsDeletions else { return Self.interval }
        // Removals wait for the replication links as writes do. Expiry polls more often than
        // writers, so it resumes first.
        if gate.isThrottled {
            interruptedAt = since
            return Self.pause
        }
        let lag = now - max(oldest, now - Self.shareMax * Self.parityLag)
        let share = since.duration(to: gate.refreshedAt) * lag / Self.parityLag
        let end = gate.refreshedAt.advanced(by: min(max(share, Self.budgetMin), Self.budgetMax))
        var time = gate.refreshedAt
        while gate.holdsLease(at: time),
            keyspace.expireSome(now: now, limit: Self.keysPerLock) >= Self.keysPerLock
        {
            time = clock()
            guard time < end else {
                interruptedAt = time
                return Self.pause
            }
        }
        return Self.interval
    }
}
