internal import Glibc
internal import Synchronization

/// Shows other threads whether one thread makes progress. Only that thread changes the meter.
package final class ThreadMeter: Sendable {
    private static let key: pthread_key_t = {
        var key = pthread_key_t()
        let status = pthread_key_create(&key) { Unmanaged<AnyObject>.fromOpaque($0!).release() }
        precondition(status == 0, "no key for threads: errno \(status)")
        return key
    }()

    /// The meter that the calling thread has attached.
    package static var current: ThreadMeter? {
        pthread_getspecific(key).map { Unmanaged.fromOpaque($0).takeUnretainedValue() }
    }

    /// The clock of the thread's processor time; 0 before ``attach()``.
    private let clock = Atomic<clockid_t>(0)
    private let stepCount = Atomic<UInt64>(0)
    private let isWaiting = Atomic(false)

    package init() {}

    /// Measures the calling thread from now on.
    package func attach() {
        var id = clockid_t()
        if pthread_getcpuclockid(pthread_self(), &id) == 0 { clock.store(id, ordering: .relaxed) }
        if let former = Self.current { Unmanaged.passUnretained(former).release() }
        pthread_setspecific(Self.key, Unmanaged.passRetained(self).toOpaque())
    }

    package func countStep() {
        stepCount.store(stepCount.load(ordering: .relaxed) &+ 1, ordering: .relaxed)
    }

    package func beginWait() { isWaiting.store(true, ordering: .relaxed) }

    /// The end of a wait counts as a step.
    package func endWait() {
        isWaiting.store(false, ordering: .relaxed)
        countStep()
    }

    /// Makes a system call. The processor time is zero if the thread has ended.
    package func read() -> (processorTime: Duration, stepCount: UInt64, isWaiting: Bool) {
        var time = timespec()
        let id = clock.load(ordering: .relaxed)
        if id != 0 { clock_gettime(id, &time) }
        return (
            .seconds(time.tv_sec) + .nanoseconds(time.tv_nsec), stepCount.load(ordering: .relaxed),
            isWaiting.load(ordering: .relaxed)
        )
    }
}
