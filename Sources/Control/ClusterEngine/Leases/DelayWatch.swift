import EmberCluster

/// Remembers the recent stalls and round trips that took more than half of the shortest lease. A
/// renewal is due with three fifths of the lease left, so a slightly longer delay lets the lease
/// run out.
///
/// Delays that fit a raised lease count too. Otherwise the lease would be lowered while they go on.
struct DelayWatch: Sendable {
    /// Delays of one kind, oldest first.
    private struct Series: Sendable {
        /// Bounds the memory; the oldest go first.
        private static let countLimit = 32
        private var delays: [(length: Duration, end: Instant)] = []

        var lastEnd: Instant? { delays.last?.end }

        mutating func note(
            _ length: Duration, from start: Instant, to end: Instant, lease: Duration
        ) {
            guard length * 2 > lease else { return }
            // One pause of the leader delays all requests that wait for it. It counts once.
            if let last = delays.last, start < last.end {
                delays[delays.count - 1].length = max(last.length, length)
                return
            }
            delays.append((length, end))
            if delays.count > Self.countLimit { delays.removeFirst() }
        }

        mutating func forget(at now: Instant) {
            delays.removeAll { $0.end.advanced(by: LeaseRisk.window) <= now }
        }

        /// The length that enough delays have reached, if it is too long for the lease.
        func excess(over lease: Duration) -> Duration? {
            guard delays.count >= LeaseRisk.delayCountMin else { return nil }
            let length = delays.map { $0.length }.sorted(by: >)[LeaseRisk.delayCountMin - 1]
            return length * 2 > lease ? length : nil
        }
    }

    /// A node counts as stalling for this long after a stall.
    private static let stallingTime = Duration.seconds(15)
    /// A node that lacks CPU time needs at least this lease, however short its stalls are.
    /// Heartbeats and probes then slow down, which leaves more of that time to clients.
    private static let starvedLease = Duration.seconds(3)

    var history = StallHistory()
    /// `lease_ms`.
    var leaseMin = ClusterSettings.defaultLeaseLength
    private var stalls = Series()
    private var roundTrips = Series()

    /// A stall of ``history`` has just ended. Those shortly before it add to it, because a renewal
    /// passes through several nodes, and waits for each of them if they all stall that often.
    mutating func stalled(for length: Duration, at now: Instant) {
        let total = history.stalledTime(since: now.advanced(by: .zero - length * 3))
        stalls.note(total, from: now.advanced(by: .zero - length), to: now, lease: leaseMin)
    }

    /// A renewal was granted, or the lease has ended without it.
    mutating func waitedForGrant(since start: Instant, at now: Instant) {
        roundTrips.note(start.duration(to: now), from: start, to: now, lease: leaseMin)
    }

    mutating func forget(at now: Instant) {
        stalls.forget(at: now)
        roundTrips.forget(at: now)
    }

    /// Nil if the recent delays fit a lease of this length.
    func risk(to lease: Duration) -> LeaseRisk? {
        let stall = stalls.excess(over: lease)
        let roundTrip = roundTrips.excess(over: lease)
        guard stall != nil || roundTrip != nil else { return nil }
        return LeaseRisk(lease: lease, stall: stall, roundTrip: roundTrip)
    }

    /// The lease that this node asks the leader for; nil if the shortest one is enough. Late grants
    /// alone ask for nothing, because one sick leader makes them late for all nodes.
    func neededLease(isStarved: Bool) -> Duration? {
        let risk = risk(to: leaseMin)
        guard isStarved || risk?.stall != nil else { return nil }
        let length = max(risk?.fittingLease ?? .zero, isStarved ? Self.starvedLease : .zero)
        return length > leaseMin ? length : nil
    }

    func isStalling(at now: Instant) -> Bool {
        stalls.lastEnd.map { now < $0.advanced(by: Self.stallingTime) } ?? false
    }
}
