import ClusterService
import DurableLog
import EmberCluster
import HostSystem
import KeyStorage
import Logging
import NIOCore
import NIOPosix
import ShardReplication
import Synchronization

/// The disk of the node's store, as the replication uses it.
protocol StoreKeeper: KeyPersistence, StoreDisk {
    /// When the write or flush began that clients wait for; nil if there is none.
    var writingSince: Instant? { get }
    /// Whether a base of so many bytes may begin now. If not, it is asked for again later.
    func admitsBase(of byteCount: Int) -> Bool
    /// Calls `body` when the next part of a base may be written.
    func whenReady(_ body: @escaping @Sendable () -> Void)
    /// Answers up to where the disk has the stream now; nil if it takes no more.
    func flushSoon(then answer: @escaping @Sendable (UInt64?) -> Void)
    /// Returns when everything is on the disk.
    func stop() async
}

/// Keeps the journal of the node's store on its disk.
///
/// The thread that executes writes hands their effects to the kernel, in one call for all commands
/// of a turn. `loop` is a thread of its own that waits for the device. A failed flush ends the
/// process, because the kernel may have dropped what was written. A full disk does not: the effects
/// wait here, and clients' writes are refused until they are written.
final class KeyKeeper<Storage: Disk & Sendable>: StoreKeeper {
    private struct Files {
        var log: KeyLog<Storage>
        /// Taken from the journal and not written.
        var batch = StoreJournal.Batch()
        /// ``GuardedBacklog/journaled`` behind the batch.
        var end: UInt64 = 0
        /// Void records are being removed, and the batch waits.
        var isCutting = false
        var failure: String?
        /// When the next base may begin, and how long it was last put off. Zero: no wait.
        var nextBase = Instant.zero
        var basePause = Duration.zero
    }

    /// A base is written in portions of this size, each flushed before the next one. Otherwise the
    /// flushes that clients wait for would take long.
    private static var portionByteCount: Int { 16 << 20 }
    /// How long a base waits before it looks again for room on the disk.
    private static var roomInterval: TimeAmount { .seconds(1) }
    private static var basePauseMax: Duration { .seconds(60) }

    private let backlog: GuardedBacklog
    private let disk: Storage
    private let files: Mutex<Files>
    private let flushing: PersistenceStatus.Flushing
    private let progress: EffectProgress
    private let log: Logger
    private let group = MultiThreadedEventLoopGroup(numberOfThreads: 1)
    private let loop: any EventLoop
    /// Journal bytes that the kernel has.
    private let written = Atomic<UInt64>(0)
    /// Journal bytes that the device has.
    private let flushed = Atomic<UInt64>(0)
    /// In nanoseconds of the node's clock; 0: none is under way.
    private let writeBegan = Atomic<Int64>(0)
    /// The same for a flush that clients wait for.
    private let flushBegan = Atomic<Int64>(0)
    private let isStuck = Atomic<Bool>(false)
    private let isFlushPlanned = Atomic<Bool>(false)
    private let recovery: (byteCount: Int, time: Duration)
    private let fail: @Sendable (String) -> Never
    private let requests = Mutex(Requests())

    private struct Requests {
        /// Has the store copy all its keys into the journal.
        var beginBase: @Sendable () -> Void = {}
        /// Memory of the keys.
        var keyByteCount: @Sendable () -> Int = { 0 }
        /// Called after each flush that somebody may wait for.
        var hasFlushed: @Sendable () -> Void = {}
    }

    /// - Parameter fail: Called after an error that leaves unknown what is on the disk.
    init(
        _ recovered: RecoveredKeyLog<Storage>, in time: Duration, on disk: Storage,
        _ backlog: GuardedBacklog, _ flushing: PersistenceStatus.Flushing,
        _ progress: EffectProgress, log: Logger, fail: @escaping @Sendable (String) -> Never
    ) {
        files = Mutex(Files(log: recovered.log))
        recovery = (recovered.byteCount, time)
        self.disk = disk
        self.backlog = backlog
        self.flushing = flushing
        self.progress = progress
        self.log = log
        self.fail = fail
        loop = group.next()
    }

    /// - Parameters:
    ///   - beginBase: Called when the files have grown too large.
    ///   - keyByteCount: Memory of the keys.
    ///   - hasFlushed: Called when ``kept`` has grown by a flush.
    func start(
        beginBase: @escaping @Sendable () -> Void, keyByteCount: @escaping @Sendable () -> Int,
        hasFlushed: @escaping @Sendable () -> Void
    ) {
        requests.withLock {
            $0 = Requests(
                beginBase: beginBase, keyByteCount: keyByteCount, hasFlushed: hasFlushed)
        }
        if flushing == .always { progress.flush(through: backlog.offset) }
        loop.scheduleRepeatedTask(initialDelay: .seconds(1), delay: .seconds(1)) { _ in
            self.tick()
        }
    }

    func stop() async {
        try? await loop.submit {
            self.write()
            self.flush()
        }.get()
        try? await group.shutdownGracefully()
    }

    // MARK: Writing

    var writingSince: Instant? {
        let (write, flush) = (
            writeBegan.load(ordering: .relaxed), flushBegan.load(ordering: .relaxed)
        )
        guard write != 0 || flush != 0 else { return nil }
        return [write, flush].filter { $0 != 0 }.min().map(Instant.init(nanoseconds:))
    }

    func commit() {
        guard written.load(ordering: .acquiring) != backlog.journaled,
            !isStuck.load(ordering: .relaxed)
        else { return }
        write()
    }

    private func write() {
        let failure = files.withLock { files -> String? in
            writeBegan.store(NodeClock.now().nanoseconds, ordering: .relaxed)
            defer { writeBegan.store(0, ordering: .relaxed) }
            do throws(KeyLogError) {
                // First what a full disk did not take.
                try write(&files)
                // The end of the cut calls this again.
                guard !files.isCutting else { return files.failure }
                files.end = backlog.takeJournal(&files.batch)
                try write(&files)
                files.failure = nil
            } catch {
                guard case .disk(let cause) = error, cause.isRetryable else {
                    fail("the keys cannot be written: \(error)")
                }
                files.failure = "\(cause)"
            }
            return files.failure
        }
        report(failure)
        if flushing == .always, failure == nil { planFlush() }
    }

    /// Removing void records takes long, so it is left to the disk's thread. No client waits for
    /// that: a node with a part of a copy serves nobody.
    private func write(_ files: inout Files) throws(KeyLogError) {
        if files.log.needsCut(before: files.batch), !files.isCutting {
            files.isCutting = true
            loop.execute { self.cut() }
        }
        guard !files.isCutting else { return }
        try files.log.write(files.batch)
        files.batch.removeAll()
        written.store(files.end, ordering: .releasing)
    }

    private func report(_ failure: String?) {
        let isStuck = failure != nil
        guard self.isStuck.exchange(isStuck, ordering: .sequentiallyConsistent) != isStuck else {
            return
        }
        progress.refuseWrites(isStuck)
        if let failure {
            log.error(
                "writes are refused: the disk takes no more of them",
                metadata: ["reason": "\(failure)"])
        } else {
            log.notice("writes are accepted again: the disk takes them")
        }
    }

    /// Removes what broken copies of another store have left.
    private func cut() {
        let cut = files.withLock { $0.log.beginCut(before: &$0.batch) }
        do throws(KeyLogError) {
            try KeyLog.carryOut(cut, on: disk)
        } catch {
            guard case .disk(let cause) = error, cause.isRetryable else {
                fail("old copies of keys cannot be removed: \(error)")
            }
            loop.scheduleTask(in: Self.roomInterval) { self.cut() }
            return
        }
        files.withLock { files in
            files.log.endCut(cut)
            files.isCutting = false
        }
        write()
    }

    // MARK: Flushing

    private func planFlush() {
        guard !isFlushPlanned.exchange(true, ordering: .sequentiallyConsistent) else { return }
        loop.execute { self.flush() }
    }

    /// Everybody who waits shares one flush. While void records are being removed, their files may
    /// be gone already.
    private func flush() {
        isFlushPlanned.store(false, ordering: .sequentiallyConsistent)
        let (begun, end) = files.withLock {
            ($0.isCutting ? nil : $0.log.beginFlush(), written.load(ordering: .acquiring))
        }
        guard let flush = begun else { return }
        do throws(KeyLogError) {
            if flushing == .always {
                flushBegan.store(NodeClock.now().nanoseconds, ordering: .relaxed)
            }
            try KeyLog.carryOut(flush, on: disk)
            flushBegan.store(0, ordering: .relaxed)
            let old = files.withLock { $0.log.endFlush(flush) }
            flushed.store(end, ordering: .releasing)
            if flushing == .always {
                progress.flush(through: flush.offset)
                requests.withLock { $0.hasFlushed }()
            }
            try KeyLog.remove(old, from: disk)
        } catch {
            fail("the keys cannot be flushed: \(error)")
        }
    }

    func flushSoon(then answer: @escaping @Sendable (UInt64?) -> Void) {
        loop.execute {
            let offset = self.backlog.offset
            self.write()
            self.flush()
            answer(
                self.files.withLock { $0.failure == nil && !$0.isCutting } ? offset : nil)
        }
    }

    private func tick() {
        write()
        flush()
        // Most logs are too small for a new base, however few keys there are.
        guard isBaseDue(for: 0), isBaseDue(for: requests.withLock { $0.keyByteCount }()) else {
            return
        }
        requests.withLock { $0.beginBase }()
    }

    private func isBaseDue(for keyByteCount: Int) -> Bool {
        let now = NodeClock.now()
        return files.withLock {
            $0.log.needsBase(for: keyByteCount) && $0.failure == nil && $0.nextBase <= now
        }
    }

    // MARK: Bases

    func admitsBase(of byteCount: Int) -> Bool {
        let isAdmitted = hasRoom(for: byteCount)
        let isFirst = files.withLock { files in
            defer {
                let pause = min(max(files.basePause * 2, .seconds(1)), Self.basePauseMax)
                files.basePause = isAdmitted ? .zero : pause
                files.nextBase = NodeClock.now().advanced(by: files.basePause)
            }
            return files.basePause == .zero
        }
        if !isAdmitted, isFirst {
            log.warning(
                "the key files cannot be compacted: the disk has no room for a new copy",
                metadata: ["needed_bytes": "\(byteCount)"])
        }
        return isAdmitted
    }

    /// A base that went on without room would wait in memory, and take the space that the node's
    /// own state needs.
    func whenReady(_ body: @escaping @Sendable () -> Void) {
        let isPortionFull = files.withLock {
            $0.log.unflushedByteCount >= Self.portionByteCount
        }
        guard isPortionFull || isFull else { return body() }
        loop.execute {
            self.flush()
            guard self.isFull || !self.hasRoom(for: Self.portionByteCount) else { return body() }
            self.loop.scheduleTask(in: Self.roomInterval) { self.whenReady(body) }
        }
    }

    // MARK: The disk, for members of the shard

    var kept: UInt64 {
        switch flushing {
        case .always: flushed.load(ordering: .acquiring)
        case .everysec: written.load(ordering: .acquiring)
        }
    }

    var isFull: Bool { isStuck.load(ordering: .relaxed) }

    func hasRoom(for byteCount: Int) -> Bool {
        guard let space = disk.space() else { return true }
        return space.available - byteCount > 2 * space.reserve
    }

    // MARK: Status

    var status: PersistenceStatus {
        var status = PersistenceStatus(flushing)
        files.withLock { files in
            status.byteCount = files.log.byteCount
            status.isBaseUnderWay = files.log.isBaseUnderWay
            status.isFlushDue = files.log.isFlushDue
            status.failure = files.failure
        }
        (status.recoveredByteCount, status.recoveryTime) = recovery
        return status
    }
}
