import EmberCluster
import Glibc
import HostSystem
import Synchronization

/// The thread that waits for the device. Between flushes it sleeps on a semaphore, because waking
/// an event loop costs one more system call, and a timer there two more.
final class FlushThread: Sendable {
    private let signal = WakeSignal()
    /// Whether `signal` is posted, and the thread has not begun the work for it.
    private let isWoken = Atomic<Bool>(false)
    private let isStopped = Atomic<Bool>(false)
    private let thread = Mutex<pthread_t?>(nil)

    /// - Parameters:
    ///   - deadline: When `work` runs without a call of ``wake()``; nil for never.
    ///   - work: Also runs when there is nothing to do.
    func start(
        sleepingUntil deadline: @escaping @Sendable () -> Instant?,
        work: @escaping @Sendable () -> Void
    ) {
        let started = startThread { [self] in
            nameThread("ember-flush")
            while true {
                signal.wait(atMost: deadline().map { NodeClock.now().duration(to: $0) })
                guard !isStopped.load(ordering: .acquiring) else { return }
                isWoken.store(false, ordering: .sequentiallyConsistent)
                work()
            }
        }
        thread.withLock { $0 = started }
    }

    /// Any thread may call this.
    func wake() {
        if !isWoken.exchange(true, ordering: .sequentiallyConsistent) { signal.post() }
    }

    /// Returns when the thread has finished its present work, and has ended.
    func stop() {
        isStopped.store(true, ordering: .releasing)
        signal.post()
        if let thread = thread.withLock({ $0.take() }) { pthread_join(thread, nil) }
    }
}
