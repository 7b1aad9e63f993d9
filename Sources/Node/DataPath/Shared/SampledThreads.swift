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
        let name: String
        let read: Reader
        let schedule: Scheduler
        /// Whether the probe task of an earlier sample still waits in the thread's queue.
        let hasTask = Atomic(false)

        init(name: String, read: @escaping Reader, schedule: @escaping Scheduler) {
            self.name = name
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

    /// Registers a thread under the name that the metrics and the API show, such as `io-0`.
    package func add(_ name: String, reading read: @escaping Reader, schedule: @escaping Scheduler)
    {
        members.withLock { $0.append(Member(name: name, read: read, schedule: schedule)) }
    }

    /// The processor time of each thread since its start.
    package var processorTimes: [(name: String, time: Duration)] {
        members.withLock { $0.map { ($0.name, $0.read().processorTime) } }
    }

    /// Forgets all threads when the node stops. No thread gets a task after this returns.
    package func removeAll() { members.withLock { $0 = [] } }

    package func sample() -> [ThreadSample] { members.withLock { $0.map { $0.sample() } } }
}
