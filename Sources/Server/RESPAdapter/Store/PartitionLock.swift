import Glibc
import Synchronization

/// The lock of one partition. Without contention it costs two atomic operations, as a `Mutex` does.
///
/// It differs in two ways, both for scripts. It need not be released in the scope that took it. And
/// a thread that waits for it can answer its clients meanwhile.
struct PartitionLock: ~Copyable {
    /// Attempts before a thread sleeps. They outlast most commands, and the prefetch of a group of
    /// keys. Both are shorter than a sleep.
    private static let spinLimit = 4_000
    /// How often a waiting thread calls back, in nanoseconds.
    private static let callbackInterval = 5_000_000

    /// The number of threads that hold the lock or sleep for it.
    private let claimCount = Atomic<Int>(0)
    /// The holder passes the lock to a sleeper with this semaphore.
    private let turn = UnsafeMutablePointer<sem_t>.allocate(capacity: 1)
    /// Each lock has a cache line of its own.
    private let padding: (Int, Int, Int, Int, Int, Int) = (0, 0, 0, 0, 0, 0)

    init() { sem_init(turn, 0, 0) }

    deinit {
        sem_destroy(turn)
        turn.deallocate()
    }

    @inline(__always)
    func tryLock() -> Bool {
        claimCount.compareExchange(expected: 0, desired: 1, ordering: .acquiring).exchanged
    }

    @inline(never)
    func lock(whileWaiting: () -> Void) {
        for _ in 0..<Self.spinLimit where claimCount.load(ordering: .relaxed) == 0 {
            if tryLock() { return }
        }
        guard claimCount.wrappingAdd(1, ordering: .acquiring).oldValue > 0 else { return }
        while true {
            var end = timespec()
            clock_gettime(CLOCK_REALTIME, &end)
            let (seconds, rest) = (end.tv_nsec + Self.callbackInterval)
                .quotientAndRemainder(dividingBy: 1_000_000_000)
            end = timespec(tv_sec: end.tv_sec + seconds, tv_nsec: rest)
            if sem_timedwait(turn, &end) == 0 { return }
            whileWaiting()
        }
    }

    @inline(__always)
    func unlock() {
        if claimCount.wrappingSubtract(1, ordering: .releasing).oldValue > 1 { sem_post(turn) }
    }
}
