package import EmberCluster

/// The keyspace as transactions and watches use it, without the type of its partitions.
///
/// Generic code of another module is not specialized, and looks up the metadata of
/// ``EmbeddedKeyspace`` at each call, which costs more than a command does. These functions are
/// compiled here, and pay an indirect call for each lock.
package struct AnyKeyspace {
    private struct Partitions: PartitionAccess {
        let base: any LockablePartitions
        let layout: PartitionLayout

        @inline(__always)
        func withPartition<Result: ~Copyable>(
            _ index: Int, _ body: (inout StorePartition) -> sending Result
        ) -> sending Result {
            let partition = base.lock(index)
            defer { base.unlock(index) }
            return body(&partition.pointee)
        }
    }

    private let base: EmbeddedKeyspace<Partitions>

    package init(_ partitions: any LockablePartitions) {
        base = EmbeddedKeyspace(Partitions(base: partitions, layout: partitions.layout))
    }

    /// See ``EmbeddedKeyspace/withUnit(_:watching:_:)``.
    package func withUnit(
        _ scope: UnitScope, watching keys: [WatchedKey] = [],
        _ body: (borrowing KeyspaceUnit) -> Void
    ) {
        base.withUnit(scope, watching: keys, body)
    }

    /// See ``EmbeddedKeyspace/watch(_:in:now:)``.
    package func watch(_ key: UnsafeRawBufferPointer, in slot: HashSlot, now: Int64) -> WatchedKey {
        base.watch(key, in: slot, now: now)
    }

    /// See ``EmbeddedKeyspace/release(_:)``.
    package func release(_ keys: [WatchedKey]) { base.release(keys) }

    /// The offset behind the last write of any of these keys; `UInt64.max` if it is unknown.
    package func lastWrite(of keys: [WatchedKey]) -> UInt64 { base.lastWrite(of: keys) }

    /// Whether so many bytes fit for sure, by a look at one partition.
    ///
    /// - Parameters:
    ///   - slot: Nil if it is not known.
    ///   - mayNeedMore: See ``CommandID/mayOutgrowRequest``.
    package func hasShare(for byteCount: Int, in slot: HashSlot?, mayNeedMore: Bool) -> Bool {
        guard let slot else { return base.memoryLimit == nil }
        return base.hasShare(for: byteCount, in: slot, mayNeedMore: mayNeedMore)
    }

    /// See ``EmbeddedKeyspace/makeRoom(for:in:)``.
    package func makeRoom(for byteCount: Int, in scope: EvictionScope?) -> MemoryVerdict {
        base.makeRoom(for: byteCount, in: scope)
    }
}
