import EmberCluster

/// Time as the engine knows it from its inputs, and the timer of its periodic tasks.
struct EngineClock: Sendable {
    /// Time between two runs of the periodic tasks while nothing waits. The leader runs them after
    /// the lower bound if it is awake anyway.
    static let idleInterval = Duration.milliseconds(200)...Duration.milliseconds(300)
    /// Other nodes run them after this time if they are awake anyway. The tasks are cheap there, so
    /// they join each probe and need no wake-up of their own.
    private static let sharedInterval = Duration.milliseconds(100)
    /// Time between two runs of the periodic tasks while a call, a job or a failover is pending.
    static let busyInterval = Duration.milliseconds(50)

    /// When the periodic tasks must run at the latest.
    private(set) var deadline: Instant
    /// Whether an input has asked for the next run, instead of a timer.
    private(set) var isUrged = false
    private var lastRun = Instant.zero
    /// The wall-clock time at the last tick, with the monotonic time of that reading. Timestamps,
    /// such as those of jobs, are derived from it.
    private var wallClock: (milliseconds: Int64, at: Instant)
    /// Time of the last input; nil once the engine has processed that input.
    private var dirtySince: Instant?

    /// - Parameter wallClock: Milliseconds since 1970.
    init(now: Instant, wallClock: Int64) {
        deadline = now
        self.wallClock = (wallClock, now)
    }

    mutating func set(wallClock: Int64, at now: Instant) { self.wallClock = (wallClock, now) }

    /// Returns the wall-clock time in milliseconds since 1970: that of the last tick, plus the
    /// monotonic time since.
    func wallTime(at now: Instant) -> Int64 {
        wallClock.milliseconds + wallClock.at.duration(to: now).wholeMilliseconds
    }

    /// Milliseconds since 1970 at the last tick.
    var lastWallTime: Int64 { wallClock.milliseconds }

    // MARK: Inputs

    /// Notes that an input has arrived. Every input that may lead to actions must call this.
    mutating func markDirty(at now: Instant) { dirtySince = now }

    /// The time of the last input; nil if none has come since the last call.
    mutating func takeDirty() -> Instant? { dirtySince.take() }

    // MARK: Timer

    func isDue(isLeader: Bool, at now: Instant) -> Bool {
        let pause = isLeader ? Self.idleInterval.lowerBound : Self.sharedInterval
        return now >= min(deadline, lastRun.advanced(by: pause))
    }

    /// The periodic tasks have run, so all earlier deadlines are met.
    mutating func restart(at now: Instant) {
        lastRun = now
        deadline = .distantFuture
        isUrged = false
    }

    /// Makes the periodic tasks run right after the present input.
    mutating func wake(at now: Instant) {
        deadline = now
        isUrged = true
    }

    /// Makes the periodic tasks run at this instant at the latest.
    mutating func wake(by instant: Instant) { deadline = min(deadline, instant) }
}
