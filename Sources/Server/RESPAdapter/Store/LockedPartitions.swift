import HostSystem
package import Keyspace
import NIOPosix
import Synchronization

/// The partitions of the node's store, each behind its own lock.
///
/// The lock of a partition is held for one command. With one I/O thread it is never contended and
/// costs two uncontended atomic operations; maintenance (counts, expiry) takes it in turn.
package final class LockedPartitions: LockablePartitions, @unchecked Sendable {
    /// Which partition has which slots.
    package let layout: PartitionLayout
    /// Each partition is guarded by the lock at its index. (Unchecked only because a raw pointer
    /// says nothing about that.)
    private let partitions: UnsafeMutablePointer<StorePartition>
    private let locks: UnsafeMutablePointer<PartitionLock>
    let measuresHolds: Bool
    /// In nanoseconds of the holding thread's processor time.
    private let longestHold = Atomic<Int64>(0)
    /// When ``lock(_:)`` has taken each partition, in the same time. Its lock guards each entry.
    private let holdStarts: UnsafeMutablePointer<Int64>

    /// - Parameters:
    ///   - partitionCount: A power of two. More: fewer collisions between I/O threads. Fewer: less
    ///     to visit for what spans all keys (`DBSIZE`, expiry).
    ///   - measuresHolds: See ``RESPServerSettings/measuresPartitionHolds``.
    package init(partitionCount: Int = 16, seed: HashSeed, measuresHolds: Bool = false) {
        self.measuresHolds = measuresHolds
        layout = PartitionLayout(partitionCount: partitionCount)
        partitions = .allocate(capacity: partitionCount)
        locks = .allocate(capacity: partitionCount)
        holdStarts = .allocate(capacity: partitionCount)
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
        let partition = acquire(index)
        let start = _slowPath(measuresHolds) ? NodeClock.threadNanoseconds() : nil
        defer {
            if let start { noteHold(since: start) }
            locks[index].unlock()
        }
        return body(&partition.pointee)
    }

    package func lock(_ index: Int) -> UnsafeMutablePointer<StorePartition> {
        let partition = acquire(index)
        if measuresHolds { holdStarts[index] = NodeClock.threadNanoseconds() }
        return partition
    }

    package func unlock(_ index: Int) {
        if measuresHolds { noteHold(since: holdStarts[index]) }
        locks[index].unlock()
    }

    @inline(__always)
    private func acquire(_ index: Int) -> UnsafeMutablePointer<StorePartition> {
        if _slowPath(!locks[index].tryLock()) { waitForLock(index) }
        return partitions + index
    }

    /// A script may hold the partition for seconds. An I/O thread answers `-BUSY` meanwhile.
    @inline(never)
    private func waitForLock(_ index: Int) {
        guard let thread = IOThread.current else { return locks[index].lock {} }
        thread.timingLockWait { locks[index].lock { thread.busy.poll(on: thread) } }
    }

    @inline(never)
    private func noteHold(since start: Int64) {
        longestHold.max(NodeClock.threadNanoseconds() - start, ordering: .relaxed)
    }

    /// The longest time for which a thread has worked under the lock of a partition.
    var longestHoldMicroseconds: Int { Int(longestHold.load(ordering: .relaxed) / 1_000) }

    func resetLongestHold() { longestHold.store(0, ordering: .relaxed) }
}

/// The embedded store as the node runs it.
package typealias NodeKeyspace = EmbeddedKeyspace<LockedPartitions>
