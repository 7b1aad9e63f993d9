import ClusterEngine
import ClusterService
import DataPath
import DurableLog
import EmberCluster
import HostSystem
import KeyStorage
import Logging
import NIOCore
import NIOPosix
import NodeDriver
import ShardReplication
import Synchronization

/// The disk of the node's store, as the replication uses it.
protocol KeyDisk: KeyPersistence, StoreDisk, KeyDiskPort {
    /// When the write or flush began that clients wait for; nil if there is none.
    var writingSince: Instant? { get }
    var activity: KeyDiskActivity { get }
    /// Implements ``DriverStream/AppendOnlyLogReader``.
    func readStream(of history: History, from offset: UInt64, byteLimit: Int) async -> [UInt8]?
    /// Returns when the disk has everything that fits.
    ///
    /// - Returns: Bytes of effects that it did not take.
    func stop() async -> UInt64
}

/// The lock, the thread and the timer of a node's ``AppendOnlyLogWriter``.
///
/// `flusher` waits for the device. It also commits the writes that other threads have left to it
/// (`GroupCommit`). `loop` is a second thread, for the work that no reply should wait for: the
/// timer, the flush of the checkpoint and the set-aside files.
final class AppendOnlyLogThread<Storage: Disk & Sendable>: KeyDisk, AppendOnlyLogHost {
    /// The other parts of the node.
    struct Ports: Sendable {
        let keyByteCount: @Sendable () -> Int
        let saveOrphans: @Sendable ((Int) -> Bool, ([UInt8], UInt64) -> Bool) -> Void
        /// The two above lock partitions, and no flush may wait for a script.
        let scripts: SlowScripts?
        /// Whether a primary may wait for this disk.
        let isReplica: @Sendable () -> Bool
        /// Puts an event into the queue of the data thread.
        let send: @Sendable (KeyDiskEvent) -> Void
        /// Reads the files into the store again. It is called on the data thread.
        let recover: @Sendable () throws(AppendOnlyLogError) -> AppendOnlyLog<Storage>
        let fail: @Sendable (String) -> Never
    }

    let disk: Storage
    let journal: GuardedBacklog
    private let writer: Mutex<AppendOnlyLogWriter<Storage>>
    /// Held during a flush, and while the files are read again.
    private let device = Mutex(())
    let fixedFlushing: PersistenceStatus.Flushing?
    private let progress: EffectProgress
    private let ports: Ports
    private let log: Logger
    private let recovery: (byteCount: Int, time: Duration)
    private let group = MultiThreadedEventLoopGroup(numberOfThreads: 1)
    private let loop: any EventLoop
    /// Copies of ``KeyDiskState``, for threads that must not wait for the lock.
    private let writtenByteCount = Atomic<UInt64>(0)
    private let flushedByteCount = Atomic<UInt64>(0)
    private let flushesFirst: Atomic<Bool>
    private let isRewriteAllowed = Atomic<Bool>(false)
    /// In nanoseconds of the node's clock; 0: none is under way.
    private let writeBegan = Atomic<Int64>(0)
    /// The same for a flush.
    private let flushBegan = Atomic<Int64>(0)
    private let flusher = FlushThread()
    /// The last estimate of a new base.
    private let knownKeyByteCount = Atomic<Int>(0)
    private let lastSetAside = Mutex<[SetAsideData]>([])
    private let hasListingFailed = Atomic<Bool>(false)
    private let unsavedOrphans: UnsavedOrphans
    private let baseTiming = Mutex(RunTiming())
    /// The archiver reads on a thread of its own, so that no flush waits for it. The first read
    /// starts that thread.
    private let reading = Mutex<(thread: NIOThreadPool?, isStopped: Bool)>((nil, false))
    private let cursor = Mutex(AppendOnlyLogCursor())

    /// - Parameters:
    ///   - time: How long the recovery has taken.
    ///   - flushing: Nil to follow the cluster.
    init(
        _ recovered: RecoveredAppendOnlyLog<Storage>, in time: Duration, on disk: Storage,
        _ journal: GuardedBacklog, _ flushing: PersistenceStatus.Flushing?,
        _ settings: AppendOnlyLogSettings, _ progress: EffectProgress, ports: Ports, log: Logger
    ) {
        writer = Mutex(
            AppendOnlyLogWriter(
                recovered.log, at: journal.offset, on: disk, flushesFirst: flushing != .everysec,
                settings))
        recovery = (recovered.byteCount, time)
        self.disk = disk
        self.journal = journal
        fixedFlushing = flushing
        flushesFirst = Atomic(flushing != .everysec)
        self.progress = progress
        self.ports = ports
        self.log = log
        unsavedOrphans = UnsavedOrphans(log: log)
        loop = group.next()
    }

    func start() {
        if isFlushingFirst { progress.flush(through: journal.offset) }
        tick()
        flusher.start(sleepingUntil: { [progress] in progress.flushDeadline }, work: flushIfDue)
        loop.scheduleRepeatedTask(initialDelay: .seconds(1), delay: .seconds(1)) { _ in
            self.tick()
            // Operators also move such files away by hand.
            self.refreshSetAside()
        }
    }

    func stop() async -> UInt64 {
        let lost = try? await loop.submit { [self] in
            flusher.stop()
            return device.withLock { _ in flushForStop() }
        }.get()
        unsavedOrphans.recordStop()
        try? await group.shutdownGracefully()
        let reader = reading.withLock { exchange(&$0, with: (nil, true)).thread }
        try? await reader?.shutdownGracefully()
        return lost ?? 0
    }

    func readStream(of history: History, from offset: UInt64, byteLimit: Int) async -> [UInt8]? {
        let reader = reading.withLock { reading in
            if reading.thread == nil, !reading.isStopped {
                reading.thread = NIOThreadPool(numberOfThreads: 1)
                reading.thread?.start()
            }
            return reading.thread
        }
        return try? await reader?.runIfActive { [self] in
            cursor.withLock { readStream(of: history, from: offset, byteLimit: byteLimit, &$0) }
        }
    }

    // MARK: AppendOnlyLogHost

    var keyByteCount: Int {
        unlessStalling { knownKeyByteCount.store(ports.keyByteCount(), ordering: .relaxed) }
        return knownKeyByteCount.load(ordering: .relaxed)
    }

    func saveOrphans(hasRoom: (Int) -> Bool, write: ([UInt8], UInt64) -> Bool) {
        unlessStalling {
            var fits = true
            var isWritten = true
            ports.saveOrphans(
                { byteCount in
                    fits = hasRoom(byteCount)
                    return fits
                },
                { commands, checksum in
                    isWritten = write(commands, checksum)
                    return isWritten
                })
            unsavedOrphans.recordAttempt(hasFailed: !fits || !isWritten)
        }
    }

    private func unlessStalling(_ step: () -> Void) {
        guard let scripts = ports.scripts else { return step() }
        scripts.unlessStalling(at: NodeClock.now(), step)
    }

    func withWriter<Result: Sendable>(
        _ body: (inout AppendOnlyLogWriter<Storage>) -> Result
    ) -> Result {
        writer.withLock { writer in
            writeBegan.store(NodeClock.now().nanoseconds, ordering: .relaxed)
            defer { writeBegan.store(0, ordering: .relaxed) }
            let hadBase = writer.log.isBaseUnderWay
            let result = body(&writer)
            if writer.log.isBaseUnderWay != hadBase {
                baseTiming.withLock { $0.update(isRunning: !hadBase, at: NodeClock.now()) }
            }
            return result
        }
    }

    func publish(_ state: KeyDiskState, after old: KeyDiskState) {
        writtenByteCount.store(state.written, ordering: .releasing)
        flushedByteCount.store(state.flushed, ordering: .releasing)
        flushesFirst.store(state.flushesFirst, ordering: .releasing)
        isRewriteAllowed.store(state.mayRewrite, ordering: .relaxed)
        progress.admit(state.admission, through: state.admittedOffset)
        if state.flushed != old.flushed { progress.endFlush(at: NodeClock.now()) }
        if state.replyLimit != old.replyLimit { progress.flush(through: state.replyLimit) }
        let wakesDataThread = state.wakesDataThread(after: old) {
            !ports.isReplica() || journal.acknowledge(flushed: $0)
        }
        if wakesDataThread { ports.send(.changed) }
        logChanges(from: old, to: state)
    }

    private func logChanges(from old: KeyDiskState, to state: KeyDiskState) {
        let before = old.admission
        let now = state.admission
        if now.isStalled, !before.isStalled {
            log.error(
                """
                writes are refused: cannot write to the append-only log; check the disk of the \
                data directory
                """)
        } else if now.refusesWrites, !before.refusesWrites {
            log.error("writes are refused: \(Self.shortage); delete keys, or free some disk space")
        } else if before.refusesWrites, !now.refusesWrites {
            log.notice("writes are accepted again: disk space is available")
        }
        if state.flushesFirst != old.flushesFirst {
            log.info(
                "fsync follows the cluster's durability",
                metadata: ["persistence": state.flushesFirst ? "always" : "everysec"])
        }
        if state.isRewriteBlocked, !old.isRewriteBlocked {
            log.warning(
                """
                cannot rewrite the append-only log: not enough disk space; free some space on the \
                volume of the data directory
                """)
        }
    }

    private static var shortage: String {
        "the remaining disk space is reserved for rewriting the append-only log"
    }

    func scheduleFlush() { flusher.wake() }

    func scheduleCheckpointFlush() {
        guard isFlushingFirst, !loop.inEventLoop else { return flushCheckpoint() }
        loop.execute { self.flushCheckpoint() }
    }

    @Sendable private func flushIfDue() {
        let isDue = progress.flushDeadline.map { $0 <= NodeClock.now() } ?? false
        guard isDue || isFlushWanted else { return }
        device.withLock { _ in
            progress.beginFlush(at: NodeClock.now()) { commit() }
            defer { progress.endFlush(at: NodeClock.now()) }
            guard let flush = beginFlush() else { return }
            flushBegan.store(NodeClock.now().nanoseconds, ordering: .relaxed)
            complete(flush)
            flushBegan.store(0, ordering: .relaxed)
            // The next flush waits meanwhile, so a disk with slow writes gets fewer zeros.
            let deadline = NodeClock.now().advanced(by: .milliseconds(2))
            prepareSpace { NodeClock.now() < deadline }
        }
    }

    func didSetAside(_ id: SetAsideID) {
        let message: Logger.Message =
            id.reason == .orphaned
            ? """
            keys that this node no longer serves were saved to set-aside files; \
            GET /v1/set_aside lists them
            """
            : """
            writes that are missing on the primary were saved to set-aside files; \
            GET /v1/set_aside lists them
            """
        log.warning(message, metadata: ["id": "\(id)"])
    }

    // MARK: StoreDisk and KeyDiskPort

    private var isFlushingFirst: Bool { flushesFirst.load(ordering: .acquiring) }

    var followsCluster: Bool { fixedFlushing == nil }
    var kept: UInt64 { isFlushingFirst ? flushed : writtenByteCount.load(ordering: .acquiring) }
    var flushed: UInt64 { flushedByteCount.load(ordering: .acquiring) }
    var admission: DiskAdmission { progress.diskAdmission }
    var mayRewrite: Bool { isRewriteAllowed.load(ordering: .relaxed) }

    @discardableResult
    func commit() -> Bool {
        if writtenByteCount.load(ordering: .acquiring) == journal.journaled { return true }
        // A stalled writer takes the base that replaces its batch.
        return (!admission.isStalled || mayRewrite) && writeJournal()
    }

    func requestRewriteStep() { ports.send(.rewriteMayContinue) }

    func reload() {
        log.notice("the full sync was interrupted; reloading the previous data from disk")
        device.withLock { _ in reload(by: ports.recover) }
    }

    func fail(_ message: String) { ports.fail(message) }

    var writingSince: Instant? {
        let write = writeBegan.load(ordering: .relaxed)
        let flush = isFlushingFirst ? flushBegan.load(ordering: .relaxed) : 0
        guard write != 0 || flush != 0 else { return nil }
        return [write, flush].filter { $0 != 0 }.min().map(Instant.init(nanoseconds:))
    }

    var activity: KeyDiskActivity {
        let flush = flushBegan.load(ordering: .relaxed)
        return KeyDiskActivity(
            flushingSince: flush == 0 ? nil : Instant(nanoseconds: flush),
            writtenByteCount: writtenByteCount.load(ordering: .relaxed))
    }

    // MARK: KeyPersistence

    var status: PersistenceStatus {
        var status = PersistenceStatus(isFlushingFirst ? .always : .everysec)
        writer.withLock { writer in
            status.byteCount = writer.log.byteCount
            status.isBaseUnderWay =
                writer.log.isBaseUnderWay
                || writer.isBaseRequested && !writer.state.isRewriteBlocked
            status.isBaseBlocked = writer.state.isRewriteBlocked
            status.baseByteCount = writer.log.baseByteCount
            status.unwrittenByteCount = journal.journaled &- writer.state.written
            status.isFlushDue = writer.log.isFlushDue
            status.failure =
                writer.stall ?? (writer.state.admission.refusesWrites ? Self.shortage : nil)
        }
        status.baseTiming = baseTiming.withLock { $0 }
        (status.recoveredByteCount, status.recoveryTime) = recovery
        return status
    }

    func requestBase() { withWriter { $0.requestBase() } }

    var isDamaged: Bool { journal.withBacklog { $0.journal?.isDamaged ?? false } }

    func listSetAside() async throws(ClusterError) -> [SetAsideData] {
        try await onDiskThread { try self.readSetAside() }
    }

    var knownSetAside: [SetAsideData] { lastSetAside.withLock { $0 } }
    var hasUnsavedOrphans: Bool { unsavedOrphans.hasLastAttemptFailed }

    /// It runs every second, so only the first of several failures in a row is logged.
    private func refreshSetAside() {
        do {
            _ = try readSetAside()
            hasListingFailed.store(false, ordering: .relaxed)
        } catch {
            guard !hasListingFailed.exchange(true, ordering: .relaxed) else { return }
            log.warning(
                """
                cannot list the set-aside files; health reports about these saved keys may be out \
                of date
                """,
                metadata: ["error": "\(error)"])
        }
    }

    private func readSetAside() throws -> [SetAsideData] {
        let entries = try SetAsideFiles.list(on: disk).map { files in
            SetAsideData(
                id: "\(files.id)", reason: files.id.reason.rawValue,
                files: files.names.map { "\(DataDirectory.keysName)/\($0)" },
                byteCount: files.byteCount)
        }
        lastSetAside.withLock { $0 = entries }
        return entries
    }

    func removeSetAside(_ id: String) async throws(ClusterError) -> Bool {
        try await onDiskThread { [self] in
            let found = try SetAsideFiles.list(on: disk).first { "\($0.id)" == id }
            try found?.remove(from: disk)
            tick()
            refreshSetAside()
            return found != nil
        }
    }

    private func onDiskThread<Value: Sendable>(
        _ work: @escaping @Sendable () throws -> Value
    ) async throws(ClusterError) -> Value {
        do {
            // A flush may be renaming files to set them aside.
            return try await loop.submit { try self.device.withLock { _ in try work() } }.get()
        } catch {
            throw .internal("cannot access the append-only log: \(error)")
        }
    }
}
