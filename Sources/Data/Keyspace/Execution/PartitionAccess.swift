/// Gives exclusive access to the partitions of one store, one at a time.
///
/// The lock is here and not in the pure ring: the runtime keeps each partition in a mutex, the
/// simulator calls straight through. A body must not ask for a second partition.
public protocol PartitionAccess {
    /// Must be the same for the whole lifetime of the store.
    var layout: PartitionLayout { get }

    /// Calls `body` once, with exclusive access.
    ///
    /// - Parameter index: In `0..<layout.partitionCount`.
    func withPartition<Result: ~Copyable>(
        _ index: Int, _ body: (inout StorePartition) -> sending Result
    ) -> sending Result

    /// The seed of the hashes of all partitions; nil if ``KeyPrefetch`` gets no partition.
    var prefetchSeed: HashSeed? { get }

    /// Gives exclusive access until ``endPrefetch(_:)``, if that needs no wait. The caller may hold
    /// other partitions.
    func beginPrefetch(_ index: Int) -> UnsafeMutablePointer<StorePartition>?

    /// Ends an access that ``beginPrefetch(_:)`` has given.
    func endPrefetch(_ index: Int)
}

extension PartitionAccess {
    /// By default, keys are not prefetched.
    public var prefetchSeed: HashSeed? { nil }

    /// By default, no partition is given.
    public func beginPrefetch(_: Int) -> UnsafeMutablePointer<StorePartition>? { nil }

    /// By default, there is no access to end.
    public func endPrefetch(_: Int) {}
}

/// Partitions that a script can hold from one of its commands until its end.
package protocol LockablePartitions: AnyObject, PartitionAccess {
    /// Gives exclusive access until ``unlock(_:)``. Several are locked in ascending order.
    func lock(_ index: Int) -> UnsafeMutablePointer<StorePartition>

    func unlock(_ index: Int)
}

/// Partitions without locks, for an owner with one thread: the simulator, tools, tests.
package final class UnguardedPartitions: LockablePartitions {
    package let layout: PartitionLayout
    package let prefetchSeed: HashSeed?
    private let partitions: UnsafeMutablePointer<StorePartition>

    package init(partitionCount: Int, seed: HashSeed) {
        layout = PartitionLayout(partitionCount: partitionCount)
        prefetchSeed = seed
        partitions = .allocate(capacity: partitionCount)
        for index in 0..<partitionCount {
            (partitions + index).initialize(
                to: StorePartition(layout: layout, index: index, seed: seed))
        }
    }

    deinit {
        partitions.deinitialize(count: layout.partitionCount)
        partitions.deallocate()
    }

    package func withPartition<Result: ~Copyable>(
        _ index: Int, _ body: (inout StorePartition) -> sending Result
    ) -> sending Result {
        body(&partitions[index])
    }

    package func lock(_ index: Int) -> UnsafeMutablePointer<StorePartition> { partitions + index }

    package func unlock(_: Int) {}

    package func beginPrefetch(_ index: Int) -> UnsafeMutablePointer<StorePartition>? {
        lock(index)
    }
}
