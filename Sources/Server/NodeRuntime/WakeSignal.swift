import EmberCluster
import Glibc

/// Lets a thread sleep until another one has work for it. It is a POSIX semaphore, because a thread
/// can wait for that with a time limit, and a signal costs a system call only if the thread sleeps.
package final class WakeSignal: @unchecked Sendable {
    // `@unchecked`: the functions on a semaphore may be called from any thread.
    private let pointer = UnsafeMutablePointer<sem_t>.allocate(capacity: 1)

    package init() { sem_init(pointer, 0, 0) }

    deinit {
        sem_destroy(pointer)
        pointer.deallocate()
    }

    package func post() { sem_post(pointer) }

    /// The limit is on the wall clock, so the wait is longer if that is set back meanwhile. A
    /// caller that must go on needs a periodic ``post()`` as well.
    ///
    /// - Returns: False when the time limit passed first.
    @discardableResult
    package func wait(atMost limit: Duration?) -> Bool {
        guard let limit else {
            while sem_wait(pointer) != 0 {}
            return true
        }
        guard limit > .zero else { return sem_trywait(pointer) == 0 }
        var end = timespec()
        clock_gettime(CLOCK_REALTIME, &end)
        let (seconds, rest) = (end.tv_nsec + Int(limit.wholeNanoseconds))
            .quotientAndRemainder(dividingBy: 1_000_000_000)
        end = timespec(tv_sec: end.tv_sec + seconds, tv_nsec: rest)
        while sem_timedwait(pointer, &end) != 0 {
            guard errno == EINTR else { return false }
        }
        return true
    }
}
