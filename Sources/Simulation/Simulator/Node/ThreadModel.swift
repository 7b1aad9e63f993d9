import EmberCluster

/// When the control threads and the I/O threads of a run get to run, and for how long. Times are in
/// nanoseconds.
struct ThreadModel {
    /// Whether slots move with their keys.
    let hasMigrations: Bool
    /// Inputs within this time share a turn, as in a busy event loop.
    private static let turnLength = 200_000

    private let hasManySlowCommands: Bool
    /// In permille of all commands.
    private let slowShare: Int
    /// In permille of all replies.
    private let preemptionShare: Int
    private var turnRandom: SplitMix64
    private var threadRandom: SplitMix64
    private var flushRandom: SplitMix64

    init(_ plan: Plan, _ streams: RandomStreams) {
        hasMigrations =
            plan.clients.openSlots > 0 || plan.autopilot?.spec.shardCount != nil
            || plan.schedule.faults.contains { fault in
                if case .migrate = fault.action { true } else { false }
            }
        hasManySlowCommands = plan.hasManySlowCommands
        // With migrations more commands are slow, so that slots are paused while one runs. The
        // steps of open slots are short, and only many commands meet them.
        let usualShare = plan.clients.openSlots > 0 ? 8 : hasMigrations ? 100 : 30
        // A long stall is a failure, which may make any member the primary.
        let hasStalls = !plan.hasOnlyMaintenances && plan.lasting == nil
        slowShare = hasStalls ? usualShare : 0
        preemptionShare = hasStalls ? 10 : 0
        turnRandom = streams.stream("turns")
        threadRandom = streams.stream("threads")
        flushRandom = streams.stream("flushes")
    }

    /// The time for which further inputs may join a turn; nil if it is taken at once.
    mutating func drawTurnDelay() -> Int64? {
        turnRandom.chance(250) ? Int64(turnRandom.below(Self.turnLength)) : nil
    }

    /// Most commands take no time. Some take milliseconds, and a few longer than a lease.
    mutating func drawCommandTime() -> Int64 {
        if hasManySlowCommands {
            return threadRandom.chance(100) ? threadRandom.exponential(mean: 80_000_000) : 0
        }
        guard threadRandom.chance(slowShare) else { return 0 }
        return threadRandom.exponential(mean: threadRandom.chance(100) ? 800_000_000 : 20_000_000)
    }

    /// Whether a slow command holds the lock of its partition all the time.
    mutating func drawLocking() -> Bool { threadRandom.chance(500) }

    /// The time that an idle thread takes to wake.
    mutating func drawWakeDelay() -> Int64 { 1_000 + Int64(threadRandom.below(50_000)) }

    /// The time for which a thread does not run before it sends a reply; usually nil.
    mutating func drawPreemption() -> Int64? {
        flushRandom.chance(preemptionShare) ? flushRandom.exponential(mean: 1_000_000_000) : nil
    }
}
