// The store's part in marks of time (see "The archive" in KeyArchive/DESIGN.md). The sink writes
// them. The store knows what a mark may claim, and has the locks that keep a mark from coming
// between a flush and the mark before it.

package import EmberCluster

extension EmbeddedKeyspace {
    /// The time of the mark before the last `FLUSHALL` or `FLUSHDB`, in Unix milliseconds. Nil if
    /// that has found no keys, or the stream has no marks. For a database see ``FlushReport``.
    package var lastFlushMarkTime: Int64? {
        partitions.withPartition(0) { $0.effects?.flushMarkTime }
    }

    /// Follows the topology, and calls `write` while the stream can take a mark of its revision.
    ///
    /// - Parameters:
    ///   - checksEmptiness: Whether all partitions are locked, to see if the store is empty.
    ///   - write: Gets true if the store was found to have no keys, and to expect none.
    /// - Returns: Nil unless the store is a primary that is not quiesced, and if another thread has
    ///   brought a later revision.
    package func withMarkLock<Result>(
        following owned: OwnedSlots, checksEmptiness: Bool, at now: Instant,
        _ write: (_ isEmpty: Bool) -> Result
    ) -> Result? {
        follow(owned, at: now)
        let anySlot = layout.slot(partition: 0, tableIndex: 0)
        return withUnit(checksEmptiness ? .allSlots : .slot(anySlot)) { unit in
            guard unit.allPartitions({ $0.role == .primary }),
                unit.followedRevision == owned.revision
            else { return nil }
            return write(checksEmptiness && unit.allPartitions { $0.isEmptyAndIdle })
        }
    }
}

extension KeyspaceUnit {
    /// The revision that all partitions of the unit have followed.
    var followedRevision: Revision {
        keyspace.partitions.held.compactMap(\.partition)
            .map { $0.pointee.keeping.topology?.owned.revision ?? 0 }.min() ?? 0
    }

    fileprivate func allPartitions(_ satisfy: (borrowing StorePartition) -> Bool) -> Bool {
        for case let partition? in keyspace.partitions.held.map(\.partition)
        where !satisfy(partition.pointee) {
            return false
        }
        return true
    }
}

extension StorePartition {
    fileprivate var isEmptyAndIdle: Bool {
        keyCount == 0 && !keeping.records.contains { $0.generation == SlotKeeping.arriving }
    }
}
