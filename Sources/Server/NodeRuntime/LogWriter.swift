import DurableLog
import EmberCluster
import Glibc
import HostSystem
import NIOCore
import NIOPosix
import NodeDriver
import Synchronization

/// The thread that writes the Raft log, so that the control thread never waits for a device. It
/// takes writes in order, and all that wait share one flush.
///
/// `store` is owned by the thread pool's one thread; `queue` is guarded by its lock. A failed flush
/// ends the process: the page cache may hold bytes that the disk lacks, and the node could
/// acknowledge them. A full disk does not: what cannot be written waits, unacknowledged, until
/// there is space.
final class LogWriter: @unchecked Sendable {
    typealias Task = StoreTask

    private struct Queue {
        var tasks: [Task] = []
        var isRunning = false
        var isStopping = false
    }

    /// How much space the log has. Each change of the case is reported once.
    enum Room: Equatable {
        case enough
        /// Changes are still accepted, but somebody should free some space.
        case scarce
        /// Changes are refused. Votes and entries from a leader still fit.
        case short
        /// A write waits for space.
        case full
        /// A write waits for a file descriptor.
        case noDescriptor

        var takesChanges: Bool { self == .enough || self == .scarce }
    }

    /// Pause before a write is tried again that a full disk did not take, in microseconds.
    private static let fullDiskInterval: UInt32 = 200_000

    private let pool: NIOThreadPool
    private let queue = Mutex(Queue())
    private var store: NodeStore<DataDirectory>
    /// The last report. Only the disk's thread uses it.
    private var room = Room.enough
    private let metrics: DiskMetrics
    private let fail: @Sendable (String) -> Never

    /// Called on the disk's thread when the case has changed.
    private let changed: @Sendable (Room, DiskSpace?) -> Void

    /// Called on the disk's thread when tasks are done, in order.
    private let done: @Sendable ([Task]) -> Void

    init(
        directory: DataDirectory, log: NodeLog, generation: UInt64,
        fail: @escaping @Sendable (String) -> Never,
        metrics: DiskMetrics = DiskMetrics(),
        changed: @escaping @Sendable (Room, DiskSpace?) -> Void = { _, _ in },
        done: @escaping @Sendable ([Task]) -> Void
    ) {
        store = NodeStore(files: directory, log: log, generation: generation)
        self.fail = fail
        self.metrics = metrics
        self.changed = changed
        self.done = done
        pool = NIOThreadPool(numberOfThreads: 1)
        pool.start()
    }

    func enqueue(_ tasks: [Task]) {
        if tasks.isEmpty { return }
        start(with: tasks)
    }

    /// Checks the free space even if there is nothing to write.
    func checkSpace() {
        if !queue.withLock({ $0.isStopping }) { start(with: []) }
    }

    private func start(with tasks: [Task]) {
        let mustStart = queue.withLock { queue in
            queue.tasks += tasks
            defer { queue.isRunning = true }
            return !queue.isRunning
        }
        if mustStart { pool.submit { _ in self.run() } }
    }

    /// Waits for what is queued, then ends the thread. What a full disk does not take is given up:
    /// it was never reported as durable.
    func stop() {
        queue.withLock { $0.isStopping = true }
        // The pool would hand an unstarted run to another thread and not wait for its end.
        while queue.withLock({ $0.isRunning }) { usleep(500) }
        try? pool.syncShutdownGracefully()
    }

    private func run() {
        var unfinished: [Task] = []
        repeat {
            let tasks = queue.withLock { queue in
                defer { queue.tasks = [] }
                return queue.tasks
            }
            unfinished += tasks
            do throws(LogError) {
                let start = NodeClock.now()
                try store.perform(tasks)
                if !unfinished.isEmpty {
                    metrics.add(start.duration(to: NodeClock.now()))
                    done(unfinished)
                }
                unfinished = []
                let space = store.space()
                metrics.set(space)
                report(Self.room(of: space), space)
            } catch {
                guard error.isRetryable else { fail("cannot write the Raft log: \(error)") }
                let isFull = if case .diskFull = error { true } else { false }
                report(isFull ? .full : .noDescriptor, nil)
            }
            if !unfinished.isEmpty { usleep(Self.fullDiskInterval) }
        } while goesOn(isUnfinished: !unfinished.isEmpty)
    }

    /// Whether the thread continues. It tries again what a full disk did not take. Without such a
    /// task it must not wait here, because votes and entries still fit on a disk that is short.
    private func goesOn(isUnfinished: Bool) -> Bool {
        queue.withLock { queue in
            precondition(queue.isRunning, "two threads write the log")
            queue.isRunning = !queue.tasks.isEmpty || isUnfinished && !queue.isStopping
            return queue.isRunning
        }
    }

    private static func room(of space: DiskSpace?) -> Room {
        guard let space else { return .enough }
        return space.isShort ? .short : space.isScarce ? .scarce : .enough
    }

    private func report(_ room: Room, _ space: DiskSpace?) {
        guard room != self.room else { return }
        self.room = room
        changed(room, space)
    }
}
