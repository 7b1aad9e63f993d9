import EmberCluster

/// Notices when the data thread has stood still, for example in a frozen process. The heartbeats
/// that it reads afterwards may be from a primary that is long gone.
struct StallWatch {
    /// A longer time between two ticks is a stall. Reading old input takes at most as long.
    private static let limit = Duration.seconds(1)

    private var lastTick: Instant?
    private var resumedAt: Instant?

    mutating func tick(at now: Instant) {
        if let lastTick, lastTick.duration(to: now) > Self.limit { resumedAt = now }
        lastTick = now
    }

    /// Whether input that was read at this time is known to be newer than the last stall.
    func isFresh(readAt time: Instant) -> Bool {
        resumedAt.map { time > $0.advanced(by: Self.limit) } ?? true
    }
}
