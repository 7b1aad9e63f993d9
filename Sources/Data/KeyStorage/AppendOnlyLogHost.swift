package import DurableLog
@_spi(Mutants) import EmberCluster
package import Keyspace
package import ShardReplication

/// Gives an ``AppendOnlyLogWriter`` a lock, a thread that waits for the device, and a timer. The
/// runtime and the simulator differ in these only.
package protocol AppendOnlyLogHost: AnyObject, StoreDisk, SpillDisk {
    associatedtype Storage: Disk
    associatedtype Journal: BacklogAccess

    var disk: Storage { get }
    var journal: Journal { get }
    /// Upper estimate of a new base, in bytes. Never called under the lock.
    var keyByteCount: Int { get }

    /// Calls `body` under the lock.
    func withWriter<Result: Sendable>(_ body: (inout AppendOnlyLogWriter<Storage>) -> Result)
        -> Result
    /// Called under the lock, so that states arrive in their order.
    func publish(_ state: KeyDiskState, after old: KeyDiskState)
    /// Has the disk's thread call ``beginFlush()`` and then ``complete(_:)``.
    func scheduleFlush()
    /// Has ``flushCheckpoint()`` called soon, where no reply waits for it.
    func scheduleCheckpointFlush()
    /// Passes the call on to the store's keyspace. Never called under the lock.
    func saveOrphans(hasRoom: (Int) -> Bool, write: ([UInt8], UInt64) -> Bool)
    /// Reports that files were set aside under this name, so that operators learn of them.
    func didSetAside(_ id: SetAsideID)
}

extension AppendOnlyLogHost {
    /// Hands the effects of all executed writes to the kernel. Any thread may call this.
    ///
    /// - Returns: Whether the kernel has them. If not, no reply to a write may leave.
    @discardableResult
    package func writeJournal() -> Bool { write(isRetry: false) }

    /// Call this once a second, and at the start.
    package func tick() {
        withWriter { $0.requestPeriodicFlush() }
        // A file that stays is removed at the next start.
        for name in withWriter({ $0.takeUnusedSpillFiles() }) { try? disk.remove(name) }
        checkSpace()
        write(isRetry: true)
        saveOrphans(hasRoom: hasRoom) { setAside(commands: $0, as: SetAsideID(.orphaned, $1)) }
    }

    /// Has the journal flushed up to so many bytes.
    package func requestFlush(through byteCount: UInt64) {
        update { $0.requestFlush(through: byteCount) }
        write(isRetry: false)
    }

    /// Implements ``FlushControl/setFlushesFirst(_:)``.
    package func setFlushesFirst(_ flushesFirst: Bool) {
        update { $0.setFlushesFirst(flushesFirst) }
    }

    @discardableResult
    private func write(isRetry: Bool) -> Bool {
        let (failure, isWritten, isCheckDue) = update {
            writer -> (AppendOnlyLogError?, Bool, Bool) in
            do throws(AppendOnlyLogError) {
                if isRetry || writer.stall == nil || writer.isReplacing {
                    try writer.write(journal)
                }
                return (nil, writer.stall == nil, writer.isSpaceCheckDue)
            } catch {
                return (error, false, false)
            }
        }
        if let failure { fail("cannot write the append-only log: \(failure)") }
        if isCheckDue { checkSpace() }
        if Mutant.unwrittenAcknowledged.isPlanted { return true }
        return isWritten
    }

    private func checkSpace() {
        let count = keyByteCount
        update { $0.checkSpace(keyByteCount: count) }
    }

    /// Gives the writer an input, and carries out what follows from it.
    private func update<Result: Sendable>(
        _ input: (inout AppendOnlyLogWriter<Storage>) -> Result
    ) -> Result {
        let (result, wantsFlush) = withWriter { writer in
            let old = writer.state
            let result = input(&writer)
            if writer.state != old { publish(writer.state, after: old) }
            return (result, writer.wantsFlush)
        }
        if wantsFlush { scheduleFlush() }
        return result
    }

    // MARK: The disk's thread

    /// Whether ``beginFlush()`` has been asked for.
    package var isFlushWanted: Bool { withWriter { $0.wantsFlush } }

    /// - Returns: Nil if there is nothing to flush.
    package func beginFlush() -> AppendOnlyLogWriter<Storage>.Flush? {
        withWriter { $0.beginFlush() }
    }

    /// Waits for the device, and removes what a whole base has made obsolete. A failed flush ends
    /// the process, because the kernel may have dropped what was written.
    package func complete(_ flush: AppendOnlyLogWriter<Storage>.Flush) {
        do throws(AppendOnlyLogError) {
            let isCheckpointDue = try AppendOnlyLog.carryOut(flush.log, on: disk)
            let obsolete = update { $0.endFlush(flush) }
            guard !obsolete.isEmpty else {
                if isCheckpointDue { scheduleCheckpointFlush() }
                return
            }
            // The next flush waits for the removal anyway.
            if isCheckpointDue { try KeyCheckpoint.flush(on: disk) }
            try AppendOnlyLog.remove(obsolete, from: disk)
            if let id = obsolete.setAside { didSetAside(id) }
        } catch {
            return fail("cannot fsync the append-only log: \(error)")
        }
        let count = keyByteCount
        update { writer in
            writer.endRemoval()
            writer.checkSpace(keyByteCount: count)
        }
        write(isRetry: true)
    }

    /// Any thread may call this, also during a flush of the log.
    package func flushCheckpoint() {
        do throws(AppendOnlyLogError) {
            try KeyCheckpoint.flush(on: disk)
        } catch {
            // The former checkpoint is still true.
            if !error.isRetryable { fail("cannot fsync the append-only log: \(error)") }
        }
    }

    /// Writes zeros ahead of the records, if they are due. Call it when a flush has released its
    /// replies. It takes the lock for each piece, so that records can be written in between.
    ///
    /// - Parameter hasTime: Whether another piece may follow.
    package func prepareSpace(while hasTime: () -> Bool = { true }) {
        while withWriter({ $0.prepareSpace() }), hasTime() {}
    }

    /// Writes and flushes everything for the last time. No flush may be under way.
    ///
    /// - Returns: Bytes of effects that the disk has refused, and that are lost now.
    package func flushForStop() -> UInt64 {
        withWriter { $0.trimPreparedSpace() }
        tick()
        if let flush = beginFlush() { complete(flush) }
        let offset = journal.withBacklog { $0.end }
        return withWriter { $0.unwrittenByteCount(before: offset) }
    }

    // MARK: The store

    /// Implements ``StoreDisk/reload()``. No flush may be under way.
    ///
    /// - Parameter recover: Reads the files into the store.
    package func reload(by recover: () throws(AppendOnlyLogError) -> AppendOnlyLog<Storage>) {
        writeJournal()
        update { $0.beginReload() }
        let journaled = journal.withBacklog { $0.journal?.byteCount ?? 0 }
        do throws(AppendOnlyLogError) {
            let log = try recover()
            let offset = journal.withBacklog { $0.end }
            update { $0.endReload(log, journaled: journaled, offset: offset) }
            checkSpace()
        } catch {
            fail("cannot reload the append-only log: \(error)")
        }
    }

    /// Whether so many bytes fit beside all files and the reserves. True if the space is unknown.
    /// Segments that are kept for the archive give way.
    ///
    /// The data thread may call this, because ``complete(_:)`` runs every fsync outside the lock.
    package func hasRoom(for byteCount: Int) -> Bool {
        AppendOnlyLogWriter.hasRoom(for: byteCount - withWriter { $0.log.keptByteCount }, on: disk)
    }

    package func setAside(writes: [UInt8], commands: [UInt8], as number: UInt64) -> Bool {
        setAside(writes: writes, commands: commands, as: SetAsideID(.diverged, number))
    }

    private func setAside(writes: [UInt8] = [], commands: [UInt8], as id: SetAsideID) -> Bool {
        guard hasRoom(for: writes.count + commands.count) else { return false }
        do throws(DiskError) {
            for (file, bytes) in [("writes.txt", writes), ("commands.resp", commands)]
            where !bytes.isEmpty {
                try SetAsideFiles.write(bytes, to: file, of: id, on: disk)
            }
        } catch {
            return false
        }
        didSetAside(id)
        return true
    }

    // MARK: SpillDisk

    package var spillDisk: (any SpillDisk)? { self }

    package func makeSpillFile() -> SpillFile { withWriter { $0.makeSpillFile() } }

    package func write(_ bytes: [UInt8], to file: SpillFile, at offset: Int) -> Bool {
        guard offset + bytes.count <= KeyDiskBudget.spillByteLimit(under: admission) else {
            return false
        }
        do throws(DiskError) {
            if offset == 0 { try disk.create(file.name) }
            try disk.write(bytes, to: file.name, at: offset)
            return true
        } catch {
            return false
        }
    }

    package func read(_ file: SpillFile, from offset: Int, count: Int) -> [UInt8] {
        (try? disk.read(file.name, from: offset, count: count)) ?? []
    }
}
