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
    ///   - isEnded: Whether nobody needs the keys any more.
    /// - Throws: ``KeyLogError``. If an effect cannot be executed, it names the file, and an offset
    ///   that may be some records behind the effect.
    func recover<Storage: Disk>(
        from disk: Storage, _ settings: KeyLogSettings, as writer: JournalWriter? = nil,
        acceptsLoss: Bool = false, isEnded: () -> Bool
    ) throws(KeyLogError) -> RecoveredKeyLog<Storage> {
        let workers = RecoveryWorkers(keyspace)
        defer { workers.end() }
        let recovered = try KeyLog.recover(on: disk, settings: settings, acceptsLoss: acceptsLoss) {
            kind, body throws(LinkEnd) in
            if isEnded() { throw .roleChanged }
            try recover(kind, body, by: workers.execute)
        } endFile: { () throws(LinkEnd) in
            try workers.finish()
        }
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
    private var reader = EffectReader()

    init(_ keyspace: EmbeddedKeyspace<Partitions>) {
        self.keyspace = keyspace
        workers = (0..<Self.count).map { _ in RecoveryWorker(keyspace) }
    }

    /// Has the whole units executed, now or later. An error may be that of an earlier call.
    ///
    /// - Returns: The number of bytes of these units.
    func execute(_ units: UnsafeRawBufferPointer) throws(LinkEnd) -> Int {
        var position = 0
        while let head = EffectHead(UnsafeRawBufferPointer(rebasing: units[position...])) {
            let end = position + head.unitByteCount
            guard end <= units.count else { break }
            let unit = UnsafeRawBufferPointer(rebasing: units[position..<end])
            if let slot = head.slot, unit.count <= RecoveryWorker.batchByteLimit {
                try workers[keyspace.layout.partition(of: slot) % workers.count].add(unit)
            } else {
                // It concerns several workers, or is too large for a batch.
                try finish()
                try reader.execute(unit, in: keyspace)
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

/// A thread that executes one batch of units while the next one is gathered.
///
/// `@unchecked`: `isBusy` guards what the thread uses. The rest belongs to the thread that gathers.
private final class RecoveryWorker: @unchecked Sendable {
    /// Lower: threads wait for each other more often. Higher: more memory, twice for each worker.
    static var batchByteLimit: Int { 256 << 10 }

    /// Whether it is the thread's turn.
    private let isBusy = ConditionLock(value: false)
    /// The units that the thread executes. An empty batch ends the thread.
    private var batch: [UInt8] = []
    private var failure: LinkEnd?

    private var next: [UInt8] = []
    private var thread: pthread_t?

    init(_ keyspace: EmbeddedKeyspace<some PartitionAccess & Sendable>) {
        batch.reserveCapacity(Self.batchByteLimit)
        next.reserveCapacity(Self.batchByteLimit)
        thread = startThread { self.run(keyspace) }
    }

    func add(_ unit: UnsafeRawBufferPointer) throws(LinkEnd) {
        if next.count + unit.count > Self.batchByteLimit { try handOver() }
        next += unit
    }

    /// Waits for the end of the last batch, and has the next one executed.
    func handOver() throws(LinkEnd) {
        guard !next.isEmpty else { return }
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

    private func run(_ keyspace: EmbeddedKeyspace<some PartitionAccess>) {
        var reader = EffectReader()
        var isEnded = false
        while !isEnded {
            isBusy.lock(whenValue: true)
            isEnded = batch.isEmpty
            do throws(LinkEnd) {
                try batch.withUnsafeBufferPointer { units throws(LinkEnd) in
                    try reader.execute(UnsafeRawBufferPointer(units), in: keyspace)
                }
            } catch {
                failure = error
            }
            batch.removeAll(keepingCapacity: true)
            isBusy.unlock(withValue: false)
        }
    }
}

extension EffectReader {
    fileprivate mutating func execute(
        _ units: UnsafeRawBufferPointer, in keyspace: EmbeddedKeyspace<some PartitionAccess>
    ) throws(LinkEnd) {
        do throws(EffectError) {
            _ = try apply(units, to: keyspace)
        } catch {
            throw .storesDiffer("\(error)")
        }
    }
}
