import EmberCluster
import NIOCore
import Synchronization

extension EventLoop {
    /// Sets a timer. Call it only on this loop.
    @discardableResult
    func run(after delay: Duration, _ task: @escaping () -> Void) -> Scheduled<Void> {
        assumeIsolated().scheduleTask(in: .nanoseconds(delay.wholeNanoseconds), task)
    }

    /// Runs the task when the loop has flushed its present turn, and has polled its sockets again.
    /// Call it only on this loop.
    ///
    /// `execute` does not wait for a poll: NIO first runs all tasks that are ready, also new ones,
    /// and timers that expire meanwhile. So a task of a task sets a timer, which is just long
    /// enough to lie in the future when NIO checks for further tasks.
    func runAfterPoll(_ task: @escaping () -> Void) {
        let loop = assumeIsolated()
        loop.execute { loop.execute { self.run(after: .microseconds(20), task) } }
    }
}

/// Runs asynchronous work on an event loop, so that a command which waits for the cluster does not
/// pay for two more threads to be woken.
///
/// Work is still around when its loop has ended, if only to find that its connection is closed; it
/// then runs where all other asynchronous code does.
final class EventLoopExecutor: TaskExecutor {
    private let loop: any EventLoop
    private let isClosed = Mutex(false)

    init(_ loop: any EventLoop) { self.loop = loop }

    /// Does nothing when the loop has ended.
    func execute(_ work: @escaping @Sendable () -> Void) {
        isClosed.withLock { isClosed in
            if !isClosed { loop.execute(work) }
        }
    }

    func enqueue(_ job: consuming ExecutorJob) {
        let job = UnownedJob(job)
        // Under the lock, so that the loop does not end in between.
        let isAccepted = isClosed.withLock { isClosed in
            if !isClosed { run(job) }
            return !isClosed
        }
        if !isAccepted { globalConcurrentExecutor.enqueue(job) }
    }

    /// To be called before the loop ends.
    func close() { isClosed.withLock { $0 = true } }

    private func run(_ job: UnownedJob) {
        loop.execute { job.runSynchronously(on: self.asUnownedTaskExecutor()) }
    }
}
