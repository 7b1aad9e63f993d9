package import EmberCluster
internal import Glibc

/// The clocks of a node.
package enum NodeClock {
    /// `CLOCK_BOOTTIME`: the clock of leases. It is monotonic and includes the time in suspend,
    /// because a lease must also expire while the machine sleeps.
    @inline(__always)
    package static func now() -> Instant {
        let time = read(CLOCK_BOOTTIME)
        return Instant(nanoseconds: Int64(time.tv_sec) &* 1_000_000_000 &+ Int64(time.tv_nsec))
    }

    /// Milliseconds since 1970: the clock for key expiry and for dates in records. It is 0 before
    /// 1970, because expiry times are written without a sign.
    @inline(__always)
    package static func wallMilliseconds() -> Int64 { milliseconds(of: read(CLOCK_REALTIME)) }

    /// Microseconds since 1970, and 0 before.
    package static func wallMicroseconds() -> Int64 {
        let time = read(CLOCK_REALTIME)
        return max(0, Int64(time.tv_sec) &* 1_000_000 &+ Int64(time.tv_nsec) / 1_000)
    }

    /// The processor time that the calling thread has used. Each call is a system call.
    @inline(never)
    package static func threadNanoseconds() -> Int64 {
        let time = read(CLOCK_THREAD_CPUTIME_ID)
        return Int64(time.tv_sec) &* 1_000_000_000 &+ Int64(time.tv_nsec)
    }

    /// The processor time that all threads of this process have used. Each call is a system call.
    package static func processTime() -> Duration {
        let time = read(CLOCK_PROCESS_CPUTIME_ID)
        return .seconds(time.tv_sec) + .nanoseconds(time.tv_nsec)
    }

    /// Does not convert to nanoseconds first: 64 bits of them end in 2262. A machine with an empty
    /// clock battery may start in any year.
    static func milliseconds(of time: timespec) -> Int64 {
        max(0, Int64(time.tv_sec) &* 1_000 &+ Int64(time.tv_nsec) / 1_000_000)
    }

    @inline(__always)
    private static func read(_ clock: clockid_t) -> timespec {
        var time = timespec()
        clock_gettime(clock, &time)
        return time
    }
}
