import EmberCluster
import Glibc
import HostSystem
package import Keyspace
import NIOPosix
import Synchronization

/// The partitions of the node's store, each behind its own lock.
///
/// The lock of a partition is held for one command. With one I/O thread it is never contended and
/// costs two uncontended atomic operations; maintenance (counts, expiry) takes it in turn.
package final class LockedPartitions: LockablePartitions, @unchecked Sendable {
    /// The start of a hold. To read a thread's processor time is a system call, which costs more
    /// than a command. So one reading serves for 0.1 ms, and a hold may seem that much longer.
    private struct HoldStart {
        var at = Instant.zero
        var thread = pthread_t()
        var threadNanoseconds: Int64 = 0
        var expiry = Instant.zero
    }

    /// Which partition has which slots.
    package let layout: PartitionLayout
    /// Of the hashes of all partitions.
    let seed: HashSeed
    /// Each partition is guarded by the lock at its index. (Unchecked only because a raw pointer
    /// says nothing about that.)
    private let partitions: UnsafeMutablePointer<StorePartition>
    private let locks: UnsafeMutablePointer<PartitionLock>
    let measuresHolds: Bool
    /// In nanoseconds of the holding thread's processor time.
    private let longestHold = Atomic<Int64>(0)
    /// One for each partition, guarded by its lock.
    private let holdStarts: UnsafeMutablePointer<HoldStart>

    /// - Parameters:
    ///   - partitionCount: A power of two. More: fewer collisions between I/O threads. Fewer: less
    ///     to visit for what spans all keys (`DBSIZE`, expiry).
    ///   - measuresHolds: See ``RESPServerSettings/measuresPartitionHolds``.
    package init(partitionCount: Int = 16, seed: HashSeed, measuresHolds: Bool = false) {
        self.measuresHolds = measuresHolds
        self.seed = seed
        layout = PartitionLayout(partitionCount: partitionCount)
        partitions = .allocate(capacity: partitionCount)
        locks = .allocate(capacity: partitionCount)
        holdStarts = .allocate(capacity: partitionCount)
        holdStarts.initialize(repeating: HoldStart(), count: partitionCount)
        for index in 0..<partitionCount {
            (locks + index).initialize(to: PartitionLock())
            (partitions + index).initialize(
                to: StorePartition(layout: layout, index: index, seed: seed))
            partitions[index].lazyFree = Self.free
        }
    }

    @Sendable private static func free(keyCount: Int, by free: @escaping @Sendable () -> Void) {
        pendingKeyCount.wrappingAdd(keyCount, ordering: .relaxed)
        NIOThreadPool.singleton.submit { _ in
            free()
            pendingKeyCount.wrappingSubtract(keyCount, ordering: .relaxed)
        }
    }

    /// Keys of this process that wait to be freed by another thread.
    static let pendingKeyCount = Atomic<Int>(0)

    deinit {
        partitions.deinitialize(count: layout.partitionCount)
        partitions.deallocate()
        locks.deinitialize(count: layout.partitionCount)
        locks.deallocate()
        holdStarts.deallocate()
    }

    @inline(__always)
    package func withPartition<Result: ~Copyable>(
        _ index: Int, _ body: (inout StorePartition) -> sending Result
    ) -> sending Result {
        let partition = lock(index)
        defer { unlock(index) }
        return body(&partition.pointee)
    }

    @inline(__always)
    package func lock(_ index: Int) -> UnsafeMutablePointer<StorePartition> {
        if _slowPath(!locks[index].tryLock()) { waitForLock(index) }
        if _slowPath(measuresHolds) { beginHold(index) }
        return partitions + index
    }

    @inline(__always)
    package func unlock(_ index: Int) {
        if _slowPath(measuresHolds) { endHold(index) }
        locks[index].unlock()
    }

    package var prefetchSeed: HashSeed? { seed }

    package func beginPrefetch(_ index: Int) -> UnsafeMutablePointer<StorePartition>? {
        locks[index].tryLock() ? partitions + index : nil
    }

    package func endPrefetch(_ index: Int) { locks[index].unlock() }

    /// A script may hold the partition for seconds. An I/O thread answers `-BUSY` meanwhile.
    @inline(never)
    private func waitForLock(_ index: Int) {
        let meter = ThreadMeter.current
        meter?.beginWait()
        defer { meter?.endWait() }
        guard let thread = IOThread.current else { return locks[index].lock {} }
        thread.wait(for: locks[index])
    }

    @inline(never)
    private func beginHold(_ index: Int) {
        let now = NodeClock.now()
        holdStarts[index].at = now
        if now < holdStarts[index].expiry, holdStarts[index].thread == pthread_self() { return }
        holdStarts[index] = HoldStart(
            at: now, thread: pthread_self(), threadNanoseconds: NodeClock.threadNanoseconds(),
            expiry: now.advanced(by: .microseconds(100)))
    }

    @inline(never)
    private func endHold(_ index: Int) {
        let elapsed = holdStarts[index].at.duration(to: NodeClock.now()).wholeNanoseconds
        guard elapsed > longestHold.load(ordering: .relaxed) else { return }
        let used = NodeClock.threadNanoseconds() - holdStarts[index].threadNanoseconds
        longestHold.max(min(elapsed, used), ordering: .relaxed)
    }

    /// The longest time for which a thread has worked under the lock of a partition.
    var longestHoldMicroseconds: Int { Int(longestHold.load(ordering: .relaxed) / 1_000) }

    func resetLongestHold() { longestHold.store(0, ordering: .relaxed) }
}

/// The embedded store as the node runs it.
package typealias NodeKeyspace = EmbeddedKeyspace<LockedPartitions>
