import ClusterEngine
import ClusterService
import DataPath
import EmberCluster
import KeyStorage
import Keyspace
import NodeDriver
import ShardReplication

typealias SimStore = ReplicatedStore<UnguardedPartitions, UnguardedBacklog>

/// The virtual thread and timer of a node's ``AppendOnlyLogWriter``. It does nothing when the
/// process has ended, which a failing disk can bring about within a step.
final class SimAppendOnlyLogThread: AppendOnlyLogHost, KeyDiskPort {
    let followsCluster: Bool
    let disk: SimDisk
    let journal: UnguardedBacklog
    private unowned let world: World
    private unowned let node: SimNode
    private unowned let store: SimStore
    private let id: ProcessID
    private let signature: JournalWriter
    private var writer: AppendOnlyLogWriter<SimDisk>
    private var state = KeyDiskState()
    private var cursor = AppendOnlyLogCursor()
    private var isFlushPlanned = false
    /// With the device now, and since when. The number distinguishes its event from an outdated
    /// one.
    private var flush: (work: AppendOnlyLogWriter<SimDisk>.Flush, begin: Int64, covers: Int64)?
    private(set) var flushNumber = 0
    /// The device has everything that was written before this time; 0 while it lacks a part of
    /// another store's copy.
    private(set) var flushedTime: Int64
    private var copyCount = 0
    /// The time of the last write that has blocked its thread.
    private(set) var slowWrite: Range<Int64>?
    /// The size of each file without its prepared space, when the last completed flush began; nil
    /// before the first one.
    private(set) var flushedSizes: [String: Int]?
    private var flushingSizes: [String: Int] = [:]
    /// A base of few keys is whole before a flush ends. One of many takes seconds.
    private var rewritePauseMean: Int64 = 0

    /// Small segments and bases, so that a run has many.
    static func settings(of node: SimNode) -> AppendOnlyLogSettings {
        var settings = AppendOnlyLogSettings()
        settings.versions = FormatVersions.keyLog.known(at: node.highestLevel)
        settings.segmentByteLimit = 4_000
        settings.baseByteLimit = 10_000
        settings.preparedByteLimit = 2_048
        settings.pageByteCount = 512
        return settings
    }

    /// Reads what former processes have left.
    ///
    /// - Parameter flushing: Nil to follow the cluster's durability.
    init(
        _ flushing: PersistenceStatus.Flushing?, for store: SimStore, of node: SimNode,
        in world: World
    ) throws(AppendOnlyLogError) {
        followsCluster = flushing == nil
        self.store = store
        self.node = node
        self.world = world
        disk = node.volume.keys
        journal = store.log
        id = node.processID
        flushedTime = world.time
        signature = JournalWriter(place: node.place, flushesFirst: flushing != .everysec)
        store.keyspace.takeRecovered(in: nil)
        let settings = Self.settings(of: node)
        _ = try AppendOnlyLogMarker.reconcile(
            in: node.volume.root, withLogOn: disk, knowing: settings.versions)
        let log = try Self.recover(store, from: disk, as: signature, settings, node.acceptsKeyLoss)
        writer = AppendOnlyLogWriter(
            log, at: store.offset, on: disk, flushesFirst: signature.flushesFirst, settings)
        state = writer.state
        store.disk = self
    }

    private static func recover(
        _ store: SimStore, from disk: SimDisk, as writer: JournalWriter,
        _ settings: AppendOnlyLogSettings, _ acceptsLoss: Bool
    ) throws(AppendOnlyLogError) -> AppendOnlyLog<SimDisk> {
        let recovered = try AppendOnlyLog.recover(
            on: disk, settings: settings, acceptsLoss: acceptsLoss, into: AppendOnlyLogSink(store))
        store.endRecovery(as: writer, lacking: recovered.loss, acceptsLoss: acceptsLoss)
        return recovered.log
    }

    private var process: SimProcess? { world.process(id) }
    private var now: Instant { Instant(nanoseconds: world.time) }

    // MARK: AppendOnlyLogHost

    var keyByteCount: Int { store.keyspace.copyByteCount }

    func saveOrphans(hasRoom: (Int) -> Bool, write: ([UInt8], UInt64) -> Bool) {
        store.keyspace.saveOrphans(hasRoom: hasRoom, write: write)
    }

    func withWriter<Result: Sendable>(_ body: (inout AppendOnlyLogWriter<SimDisk>) -> Result)
        -> Result
    {
        body(&writer)
    }

    func publish(_ state: KeyDiskState, after old: KeyDiskState) {
        self.state = state
        guard let process else { return }
        let effects = process.published.effects
        effects.admit(state.admission, through: state.admittedOffset)
        if state.flushed != old.flushed { effects.endFlush(at: now) }
        if state.replyLimit != old.replyLimit { effects.flush(through: state.replyLimit) }
        if state.flushesFirst != old.flushesFirst {
            world.trace(.disk, node, 8) { "flushes first: \(state.flushesFirst)" }
        }
        let isReplica = process.replicator.assignment?.isPrimary == false
        let wakesDataThread = state.wakesDataThread(after: old) { flushed in
            guard isReplica else { return true }
            let isDelegated = journal.acknowledge(flushed: flushed)
            if isDelegated { world.counters.delegatedAcknowledgements += 1 }
            return isDelegated
        }
        if wakesDataThread { world.hand(.task(.disk(.changed)), to: process, of: node) }
        if state.admission.refusesWrites != old.admission.refusesWrites {
            world.trace(.disk, node, 4) {
                "key disk refuses writes: \(state.admission.refusesWrites)"
            }
        }
    }

    func scheduleFlush() {
        guard !isFlushPlanned else { return }
        isFlushPlanned = true
        world.schedule(.process(id, .keys(.flush)), at: world.time + 10_000)
    }

    func scheduleCheckpointFlush() { flushCheckpoint() }

    func didSetAside(_ id: SetAsideID) { world.trace(.disk, node, 5) { "set aside: \(id)" } }

    func makeSpillFile() -> SpillFile {
        world.trace(.disk, node, 7) { "the effects of a copy spill to the disk" }
        world.counters.spills += 1
        return writer.makeSpillFile()
    }

    // MARK: StoreDisk and KeyDiskPort

    /// The mode that is in force.
    var flushing: PersistenceStatus.Flushing { state.flushesFirst ? .always : .everysec }
    var flushedOffset: UInt64 { state.flushedOffset }
    var kept: UInt64 { state.kept }
    var flushed: UInt64 { state.flushed }
    var admission: DiskAdmission { state.admission }
    var mayRewrite: Bool { state.mayRewrite }

    @discardableResult
    func commit() -> Bool {
        guard process != nil else { return false }
        if store.histories == nil || copyCount != store.copyCount {
            flushedTime = 0
            copyCount = store.copyCount
            flush?.covers = 0
        }
        let written = state.written
        defer { if state.written > written { waitForWrite() } }
        return writeJournal()
    }

    /// A slow disk blocks the I/O thread of a primary, and the data thread of a replica.
    private func waitForWrite() {
        guard node.writeLatency > 0, let process else { return }
        let isPrimary = process.replicator.assignment?.isPrimary == true
        world.stall(isPrimary ? .io : .data, of: node, for: node.writeLatency)
        // The other thread may write meanwhile. In the runtime it would wait for the lock.
        guard slowWrite?.contains(world.time) != true else { return }
        slowWrite = world.time..<world.time + node.writeLatency
    }

    func requestRewriteStep() {
        if world.plan.disk.cutsOverwrites {
            rewritePauseMean = 1_000
        } else if !store.isRewriting {
            rewritePauseMean = world.storage.drawRewritePace()
            // Each piece of a large value is a step.
            if world.plan.workload.largeValueShare > 0 { rewritePauseMean /= 40 }
        }
        // Writes wait for a rewrite on a small disk.
        let mean = disk.capacity == nil ? rewritePauseMean : min(rewritePauseMean, 2_000_000)
        world.schedule(
            .process(id, .dataWork(.task(.disk(.rewriteMayContinue)))),
            at: world.time + world.storage.drawRewritePause(mean: mean))
    }

    func reload() {
        endFlush()
        guard process != nil else { return }
        world.trace(.disk, node, 6) { "the former keys are read again" }
        reload { () throws(AppendOnlyLogError) in
            store.beginRecovery()
            return try Self.recover(
                store, from: disk, as: signature, Self.settings(of: node), false)
        }
    }

    func fail(_ message: String) {
        guard process != nil else { return }
        world.trace(.disk, node, 1) { message }
        // The operator reads the message.
        if store.isDamaged { node.acceptsKeyLoss = true }
        world.end(node, .killed)
        world.scheduleStart(of: node)
    }

    // MARK: The archiver

    /// Of the files that are kept for it.
    var keptByteCount: Int { writer.log.keptByteCount }

    func readStream(
        of history: EmberCluster.History, from offset: UInt64, byteLimit: Int
    ) -> [UInt8]? {
        readStream(of: history, from: offset, byteLimit: byteLimit, &cursor)
    }

    // MARK: The device

    /// - Returns: Whether the device has got work.
    func startFlush() -> Bool {
        isFlushPlanned = false
        guard flush == nil, let effects = process?.published.effects,
            isFlushWanted || effects.flushDeadline.map({ $0 <= now }) == true
        else { return false }
        effects.beginFlush(at: now) { commit() }
        guard process != nil, let work = beginFlush() else {
            awaitNextGroup()
            return false
        }
        world.checker(FeedChecker.self)?.flushBegan(at: node, in: world)
        // A stalled writer has not got the latest effects.
        let covers = store.histories == nil ? 0 : admission.isStalled ? flushedTime : world.time
        flush = (work, world.time, covers)
        flushingSizes = disk.sizes.merging(writer.log.recordEnds) { $1 }
        flushNumber += 1
        return true
    }

    /// The device has done what it was asked for, if anything.
    func endFlush() {
        guard let (work, _, covers) = flush.take() else { return }
        complete(work)
        guard process != nil else { return }
        flushedTime = covers
        flushedSizes = flushingSizes
        prepareSpace()
        awaitNextGroup()
    }

    /// The thread sleeps until a commit wakes it, or until the next group of writes is due.
    private func awaitNextGroup() {
        guard let effects = process?.published.effects else { return }
        effects.endFlush(at: now)
        guard let deadline = effects.flushDeadline else {
            guard !isFlushPlanned else { return }
            world.checker(FlushChecker.self)?.flushThreadSleeps(at: node, in: world)
            return
        }
        if deadline > now { world.counters.gatherings += 1 }
        world.schedule(.process(id, .keys(.flush)), at: max(world.time, deadline.nanoseconds))
    }

    /// When the flush began that is under way.
    var flushBegin: Int64? { flush?.begin }

    var writtenByteCount: UInt64 { state.written }

    /// The process ends in order.
    func stop() {
        endFlush()
        guard process != nil else { return }
        store.noteStop()
        _ = flushForStop()
    }

    func checkInvariants() { writer.checkInvariants() }
}
