import Dispatch
import HostSystem
import Synchronization

/// Runs tasks that compute for long on threads of their own, so that the API's changes do not wait
/// for them. Clients get the processor after each step (see "Effects leave before replies" in
/// ShardReplication/DESIGN.md).
///
/// The threads have the usual priority, because they take locks that clients wait for. They last
/// as long as the process.
final class BackgroundExecutor: TaskExecutor {
    private let jobs = Mutex<[UnownedJob]>([])
    private let arrivals = DispatchSemaphore(value: 0)

    init(name: String, threadCount: Int) {
        for _ in 0..<threadCount {
            _ = startThread {
                nameThread(name)
                self.work()
            }
        }
    }

    func enqueue(_ job: consuming ExecutorJob) {
        let job = UnownedJob(job)
        jobs.withLock { $0.append(job) }
        arrivals.signal()
    }

    private func work() {
        var processor = ProcessorYield()
        while true {
            arrivals.wait()
            jobs.withLock { $0.removeFirst() }.runSynchronously(on: asUnownedTaskExecutor())
            processor.giveWay()
        }
    }
}
