package import ClusterEngine
import Synchronization

/// The threads whose progress the watchdog checks. Owner: the mutex.
package final class SampledThreads: Sendable {
    /// Reads the fields of a ``ThreadSample`` that the thread and the kernel know.
    package typealias Reader =
        @Sendable () -> (processorTime: Duration, stepCount: UInt64, isWaiting: Bool)
    /// Puts a task into the queue of the thread. It is called under a lock.
    package typealias Scheduler = @Sendable (@escaping @Sendable () -> Void) -> Void

    private final class Member: Sendable {
        let read: Reader
        let schedule: Scheduler
        /// Whether the task of an earlier sample is still in its queue.
        let hasTask = Atomic(false)

        init(read: @escaping Reader, schedule: @escaping Scheduler) {
            self.read = read
            self.schedule = schedule
        }

        func sample() -> ThreadSample {
            var sample = ThreadSample()
            (sample.processorTime, sample.stepCount, sample.isWaiting) = read()
            sample.isOccupied = hasTask.exchange(true, ordering: .relaxed)
            if !sample.isOccupied { schedule { self.hasTask.store(false, ordering: .relaxed) } }
            return sample
        }
    }

    private let members = Mutex<[Member]>([])

    package init() {}

    package func add(reading read: @escaping Reader, schedule: @escaping Scheduler) {
        members.withLock { $0.append(Member(read: read, schedule: schedule)) }
    }

    /// The node stops. No thread gets a task after this returns.
    package func removeAll() { members.withLock { $0 = [] } }

    package func sample() -> [ThreadSample] { members.withLock { $0.map { $0.sample() } } }
}
