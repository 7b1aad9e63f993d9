import EmberCluster

/// All that the first `FLUSHALL` of a unit takes from the partitions, until the unit ends.
///
/// Running copies are set aside with the keys. So they see no later write of the unit, and go on if
/// it is undone. Watches of the flushed keys stay changed, which only aborts their transactions.
///
/// Owner: the unit's ``UndoLog``. The unit holds all partitions.
final class SavedFlush {
    private struct Part {
        let snapshots: [SlotSnapshot]
        let records: [SlotKeeping.Record]
        let partialSlot: HashSlot?
    }

    let contents: DetachedContents
    private let parts: [Part]

    /// Empties the partitions.
    init(_ held: UnsafeMutableBufferPointer<HeldPartition>) {
        parts = held.map {
            let partition = $0.partition!
            return Part(
                snapshots: exchange(&partition.pointee.snapshots, with: []),
                records: partition.pointee.keeping.records,
                partialSlot: partition.pointee.partialSlot)
        }
        contents = DetachedContents(held)
    }

    /// Ends the copies, whose keys are now gone for good.
    func commit(_ held: UnsafeMutableBufferPointer<HeldPartition>) {
        for (index, part) in parts.enumerated() {
            for snapshot in part.snapshots {
                held[index].partition!.pointee.end(snapshot, as: .emptied)
            }
        }
    }

    /// Gives the partitions back as they were before the flush. All later keys are dropped.
    func undo(_ held: UnsafeMutableBufferPointer<HeldPartition>) {
        contents.swap(with: held)
        for (index, part) in parts.enumerated() {
            let partition = held[index].partition!
            partition.pointee.snapshots = part.snapshots
            partition.pointee.keeping.records = part.records
            partition.pointee.partialSlot = part.partialSlot
        }
    }
}

/// The running copies of a database that a unit has flushed, until the unit ends. Its keys wait in
/// the contents of its partition.
struct SavedDatabase {
    let slot: HashSlot
    private let snapshots: [SlotSnapshot]

    /// Empties the database.
    init(_ slot: HashSlot, of partition: inout StorePartition) {
        self.slot = slot
        snapshots = partition.snapshots.filter { $0.slot == slot }
        partition.snapshots.removeAll { $0.slot == slot }
        partition.contents.save(partition.layout.tableIndex(of: slot))
    }

    func commit(in partition: inout StorePartition) {
        for snapshot in snapshots { partition.end(snapshot, as: .emptied) }
        partition.contents.dropSaved()
    }

    /// A later `FLUSHALL` must be undone before.
    func undo(in partition: inout StorePartition) {
        partition.snapshots += snapshots
        partition.contents.restoreSaved()
    }
}
