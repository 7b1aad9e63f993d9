import ClusterService
import DurableLog
import EmberCluster
import KeyStorage
import Keyspace
import ShardReplication

typealias SimStore = ReplicatedStore<UnguardedPartitions, UnguardedBacklog>

/// The disk of a simulated node's keys. This is what `KeyKeeper` does in the runtime, with the same
/// log.
final class SimKeeper: StoreDisk {
    let flushing: PersistenceStatus.Flushing
    private let disk: SimDisk
    private unowned let store: SimStore
    private var log: KeyLog<SimDisk>
    private var batch = StoreJournal.Batch()
    /// Journal bytes up to the end of the batch.
    private var taken: UInt64 = 0
    /// Journal bytes that the kernel has.
    private var written: UInt64 = 0
    /// Journal bytes that the device has.
    private var flushed: UInt64 = 0
    private var flush: (log: KeyLog<SimDisk>.Flush, end: UInt64, begin: Int64)?
    /// The device has the stream up to here.
    private(set) var flushedOffset: UInt64 = 0
    /// The device has everything that was written before this time; 0 while it lacks a part of
    /// another store's copy.
    private(set) var flushedTime: Int64

    /// Small segments and bases, so that a run has many.
    private static var settings: KeyLogSettings {
        var settings = KeyLogSettings()
        settings.segmentByteLimit = 4_000
        settings.baseByteLimit = 10_000
        return settings
    }

    /// Reads what former processes have left.
    init(
        _ flushing: PersistenceStatus.Flushing, on disk: SimDisk, at place: BootPlace,
        for store: SimStore, time: Int64
    ) throws(KeyLogError) {
        flushedTime = time
        self.flushing = flushing
        self.disk = disk
        self.store = store
        store.keyspace.takeRecovered(in: nil)
        log = try KeyLog.recover(on: disk, settings: Self.settings) {
            kind, body throws(LinkEnd) in try store.recover(kind, body)
        }.log
        store.endRecovery(as: JournalWriter(place: place, flushesFirst: flushing == .always))
        store.disk = self
    }

    // MARK: StoreDisk

    var kept: UInt64 {
        switch flushing {
        case .everysec: written
        case .always: flushed
        }
    }

    var isFull: Bool { false }
    func hasRoom(for byteCount: Int) -> Bool { true }

    // MARK: Writing

    /// Hands everything that has happened to the kernel.
    func write() throws(KeyLogError) {
        // First what had to wait for a cut.
        if !batch.isEmpty { try writeBatch() }
        guard batch.isEmpty else { return }
        taken = store.log.withBacklog { backlog in
            backlog.journal?.take(&batch, end: backlog.end)
            return backlog.journal?.byteCount ?? 0
        }
        try writeBatch()
    }

    private func writeBatch() throws(KeyLogError) {
        if batch.beginsAnew || store.lineage == nil {
            (flushedTime, flushedOffset) = (0, 0)
            flush?.begin = 0
        }
        if log.needsCut(before: batch) {
            // The flush that is under way may name a file that the cut removes.
            guard flush == nil else { return }
            let cut = log.beginCut(before: &batch)
            try KeyLog.carryOut(cut, on: disk)
            log.endCut(cut)
        }
        try log.write(batch)
        batch.removeAll()
        written = taken
    }

    var isFlushing: Bool { flush != nil }

    /// - Returns: Whether there is anything to flush, and no flush under way.
    func beginFlush(at time: Int64) -> Bool {
        guard flush == nil, let begun = log.beginFlush() else { return false }
        flush = (begun, written, store.lineage == nil ? 0 : time)
        return true
    }

    /// The device has done what it was asked for.
    ///
    /// - Returns: The offset of the stream up to which everything is on the device.
    func endFlush() throws(KeyLogError) -> UInt64 {
        guard let (begun, end, begin) = flush else { preconditionFailure("no flush is under way") }
        flush = nil
        try KeyLog.carryOut(begun, on: disk)
        (flushed, flushedTime) = (end, begin)
        flushedOffset = begin == 0 ? 0 : begun.offset
        try KeyLog.remove(log.endFlush(begun), from: disk)
        return begun.offset
    }

    /// The process ends in order.
    func stop() throws(KeyLogError) {
        if flush != nil { _ = try endFlush() }
        store.noteStop()
        try write()
        if beginFlush(at: flushedTime) { _ = try endFlush() }
    }

    // MARK: Bases

    /// Whether the files have grown too large.
    var isBaseDue: Bool { log.needsBase(for: store.keyspace.bytesUsed()) }
}
