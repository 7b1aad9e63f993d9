// `FLUSHDB` in the keyspace `databases` (see "Databases" in Keyspace/DESIGN.md). It does to one
// slot what `FLUSHALL` does to all. The slot keeps its generation, and its table is dropped in
// constant time.

import EmberCluster
import RESPCodec

extension StorePartition {
    /// Executes a client's `FLUSHDB`. A unit must hold the partition.
    mutating func flush(_ database: Database, by call: KeyspaceCall, into reply: inout ReplyWriter)
    {
        guard authority.admit(call.command, in: call.database, into: &reply) else { return }
        let report = call.flushReport?.takeUnretainedValue()
        report?.keyCount = keyCount(in: database.slot)
        removeKeys(of: database, at: call.time)
        report?.markTime = effects?.flushMarkTime
        reply.ok()
    }

    /// Empties the database, and propagates that. A unit must hold the partition.
    ///
    /// - Parameter time: For the mark before the unit, in Unix milliseconds.
    mutating func removeKeys(of database: Database, at time: Int64) {
        let slot = database.slot
        let tableIndex = layout.tableIndex(of: database.slot)
        changeWatchesOfStoredKeys(in: slot)
        trackFlush()
        suspendWaiters(at: tableIndex) { $0.streamCount > 0 }
        if partialSlot == slot { partialSlot = nil }
        effects?.flushMarkTime = nil
        // The receiver of a running copy may have keys that are gone here.
        guard keyCount(in: slot) > 0 || snapshots.contains(where: { $0.slot == slot }) else {
            return
        }
        changes += UInt64(keyCount(in: slot))
        noteWriteOfAll()
        if let log = undoLog, log.savesKeys(of: slot) {
            log.flushedDatabases.append(SavedDatabase(slot, of: &self))
        } else {
            emptySnapshots(of: slot)
            contents.drop(tableIndex)
            if undoLog == nil { contents.freeFlushed() }
        }
        effects?.addRemovalOfDatabase(at: time, revision: keeping.topology?.owned.revision ?? 0)
        endCommand(in: slot)
    }
}
