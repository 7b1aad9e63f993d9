import DurableLog
import Glibc
import HostSystem
import KeyStorage
import Keyspace
import NIOConcurrencyHelpers
import ShardReplication

extension ReplicatedStore where Partitions: Sendable {
    /// Reads what a former process has left. Several threads execute it, and have ended when this
    /// returns.
    ///
    /// - Parameters:
    ///   - writer: Describes this process in the files, for the next recovery.
    ///   - acceptsLoss: Whether the operator wants what is left of damaged files to be served.
    ///   - skip: Gets the effects that have failed. Nil: such an effect ends the recovery.
    ///   - isEnded: Whether nobody needs the keys any more.
    /// - Throws: ``AppendOnlyLogError``. If an effect cannot be executed, it names the file, and an
    ///   offset that may be some records behind the effect.
    func recover<Storage: Disk>(
        from disk: Storage, _ settings: AppendOnlyLogSettings, as writer: JournalWriter? = nil,
        acceptsLoss: Bool = false, skip: ((SkippedEffects) -> Void)? = nil,
        isEnded: @escaping () -> Bool, progress: AppendOnlyLogProgress = AppendOnlyLogProgress()
    ) throws(AppendOnlyLogError) -> RecoveredAppendOnlyLog<Storage> {
        var workers = RecoveryWorkers(keyspace, skipsFailures: skip != nil)
        defer { workers.end() }
        let sink = AppendOnlyLogSink { [self] kind, body throws(LinkEnd) in
            if isEnded() { throw .roleChanged }
            try recover(kind, body) { units, failures throws(LinkEnd) in
                try workers.execute(units, ignoring: failures)
            }
        } endFile: { () throws(LinkEnd) in
            try workers.finish()
        } discard: { [self] in
            workers.end()
            workers = RecoveryWorkers(keyspace, skipsFailures: skip != nil)
            beginRecovery()
        }
        let recovered = try AppendOnlyLog.recover(
            on: disk, settings: settings, acceptsLoss: acceptsLoss, into: sink, progress: progress)
        skip?(workers.skipped)
        endRecovery(as: writer, lacking: recovered.loss, acceptsLoss: acceptsLoss)
        return recovered
    }
}

/// Threads that execute units of effects. Each partition of the store belongs to one of them, so
/// that its effects keep their order.
///
/// Owner: the thread that reads the files.
private final class RecoveryWorkers<Partitions: PartitionAccess & Sendable> {
    /// Lower: they wait for each other more often, also on two cores. Higher: they wait for the
    /// thread that reads the files.
    private static var count: Int { 8 }

    private let keyspace: EmbeddedKeyspace<Partitions>
    private let workers: [RecoveryWorker]
    private var reader: EffectReader

    init(_ keyspace: EmbeddedKeyspace<Partitions>, skipsFailures: Bool) {
        self.keyspace = keyspace
        reader = EffectReader(skipsFailures: skipsFailures)
        workers = (0..<Self.count).map { _ in RecoveryWorker(keyspace, skipsFailures: skipsFailures)
        }
    }

    /// Read this after ``finish()``.
    var skipped: SkippedEffects {
        workers.compactMap(\.skipped).reduce(into: reader.skipped ?? SkippedEffects()) {
            $0.merge($1)
        }
    }

    /// Has the whole units executed, now or later. An error may be that of an earlier call.
    ///
    /// - Returns: The number of bytes of these units.
    func execute(
        _ units: UnsafeRawBufferPointer, ignoring failures: ExpectedFailures
    ) throws(LinkEnd) -> Int {
        var position = 0
        while let head = EffectHead(UnsafeRawBufferPointer(rebasing: units[position...])) {
            let end = position + head.unitByteCount
            guard end <= units.count else { break }
            let unit = UnsafeRawBufferPointer(rebasing: units[position..<end])
            if let slot = head.slot, unit.count <= RecoveryWorker.batchByteLimit {
                let worker = workers[keyspace.layout.partition(of: slot) % workers.count]
                try worker.add(unit, ignoring: failures)
            } else if head.kind != .mark {
                // It concerns several workers, or is too large for a batch.
                try finish()
                try reader.execute(unit, in: keyspace, ignoring: failures)
            }
            position = end
        }
        return position
    }

    /// Returns when all units are executed.
    func finish() throws(LinkEnd) {
        for worker in workers { try worker.handOver() }
        for worker in workers { try worker.wait() }
    }

    /// Returns when all threads have ended. Units that no thread has yet are dropped.
    func end() { for worker in workers { worker.end() } }
}

/// Units in their order, in runs that expect the same failures.
private struct UnitBatch {
    private(set) var bytes: [UInt8] = []
    private var runs: [(start: Int, failures: ExpectedFailures)] = []

    init() { bytes.reserveCapacity(RecoveryWorker.batchByteLimit) }

    mutating func add(_ unit: UnsafeRawBufferPointer, ignoring failures: ExpectedFailures) {
        if runs.last?.failures != failures { runs.append((bytes.count, failures)) }
        bytes += unit
    }

    func execute(
        by reader: inout EffectReader, in keyspace: EmbeddedKeyspace<some PartitionAccess>
    ) throws(LinkEnd) {
        try bytes.withUnsafeBufferPointer { all throws(LinkEnd) in
            for (index, run) in runs.enumerated() {
                let end = index + 1 < runs.count ? runs[index + 1].start : all.count
                let units = UnsafeRawBufferPointer(all)[run.start..<end]
                try reader.execute(.init(rebasing: units), in: keyspace, ignoring: run.failures)
            }
        }
    }

    mutating func removeAll() {
        bytes.removeAll(keepingCapacity: true)
        runs.removeAll(keepingCapacity: true)
    }
}

/// A thread that executes one batch of units while the next one is gathered.
///
/// `@unchecked`: `isBusy` guards what the thread uses. The rest belongs to the thread that gathers.
private final class RecoveryWorker: @unchecked Sendable {
    /// Lower: threads wait for each other more often. Higher: more memory, twice for each worker.
    static var batchByteLimit: Int { 256 << 10 }

    /// Whether it is the thread's turn.
    private let isBusy = ConditionLock(value: false)
    /// The units that the thread executes. An empty batch ends the thread.
    private var batch = UnitBatch()
    private var failure: LinkEnd?
    private(set) var skipped: SkippedEffects?

    private var next = UnitBatch()
    private var thread: pthread_t?

    init(_ keyspace: EmbeddedKeyspace<some PartitionAccess & Sendable>, skipsFailures: Bool) {
        thread = startThread { self.run(keyspace, skipsFailures: skipsFailures) }
    }

    func add(_ unit: UnsafeRawBufferPointer, ignoring failures: ExpectedFailures) throws(LinkEnd) {
        if next.bytes.count + unit.count > Self.batchByteLimit { try handOver() }
        next.add(unit, ignoring: failures)
    }

    /// Waits for the end of the last batch, and has the next one executed.
    func handOver() throws(LinkEnd) {
        guard !next.bytes.isEmpty else { return }
        try wait()
        isBusy.lock()
        swap(&batch, &next)
        isBusy.unlock(withValue: true)
    }

    /// Returns when the last batch is executed.
    func wait() throws(LinkEnd) {
        isBusy.lock(whenValue: false)
        defer { isBusy.unlock() }
        if let failure { throw failure }
    }

    func end() {
        isBusy.lock(whenValue: false)
        isBusy.unlock(withValue: true)
        if let thread { pthread_join(thread, nil) }
    }

    private func run(_ keyspace: EmbeddedKeyspace<some PartitionAccess>, skipsFailures: Bool) {
        var reader = EffectReader(skipsFailures: skipsFailures)
        var isEnded = false
        while !isEnded {
            isBusy.lock(whenValue: true)
            isEnded = batch.bytes.isEmpty
            do throws(LinkEnd) {
                try batch.execute(by: &reader, in: keyspace)
            } catch {
                failure = error
            }
            skipped = reader.skipped
            batch.removeAll()
            isBusy.unlock(withValue: false)
        }
    }
}

extension EffectReader {
    fileprivate mutating func execute(
        _ units: UnsafeRawBufferPointer, in keyspace: EmbeddedKeyspace<some PartitionAccess>,
        ignoring failures: ExpectedFailures
    ) throws(LinkEnd) {
        do throws(EffectError) {
            _ = try apply(units, to: keyspace, ignoring: failures)
        } catch {
            throw .storesDiffer("\(error)")
        }
    }
}
