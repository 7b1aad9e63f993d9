import EmberCluster
import HostSystem
package import Keyspace
import NIOPosix
import Synchronization

/// The partitions of the node's store, each behind its own mutex.
///
/// The lock of a partition is held for one command. With one I/O thread it is never contended and
/// costs two uncontended atomic operations; maintenance (counts, expiry) takes it in turn.
package final class LockedPartitions: PartitionAccess, @unchecked Sendable {
    /// Which partition has which slots.
    package let layout: PartitionLayout
    /// Immutable after `init`; what each cell holds is guarded by the cell. (Unchecked only because
    /// a raw pointer says nothing about that.)
    private let cells: UnsafeMutablePointer<Mutex<StorePartition>>
    let measuresHolds: Bool
    /// In nanoseconds of the holding thread's processor time.
    private let longestHold = Atomic<Int64>(0)

    /// - Parameters:
    ///   - partitionCount: A power of two. More: fewer collisions between I/O threads. Fewer: less
    ///     to visit for what spans all keys (`DBSIZE`, expiry).
    ///   - measuresHolds: See ``RESPServerSettings/measuresPartitionHolds``.
    package init(partitionCount: Int = 16, seed: HashSeed, measuresHolds: Bool = false) {
        self.measuresHolds = measuresHolds
        layout = PartitionLayout(partitionCount: partitionCount)
        cells = .allocate(capacity: partitionCount)
        for index in 0..<partitionCount {
            (cells + index).initialize(
                to: Mutex(StorePartition(layout: layout, index: index, seed: seed)))
            cells[index].withLock { $0.lazyFree = Self.free }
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
        cells.deinitialize(count: layout.partitionCount)
        cells.deallocate()
    }

    @inline(__always)
    package func withPartition<Result: ~Copyable>(
        _ index: Int, _ body: (inout StorePartition) -> sending Result
    ) -> sending Result {
        cells[index].withLock { partition in
            let start = _slowPath(measuresHolds) ? NodeClock.threadNanoseconds() : nil
            defer { if let start { noteHold(since: start) } }
            return body(&partition)
        }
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
