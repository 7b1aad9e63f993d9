import EmberCluster

/// Remembers the recent stalls and round trips that took more than half of the shortest lease. A
/// renewal is due with three fifths of the lease left, so a slightly longer delay lets the lease
/// run out.
///
/// Delays count even if the lease has been raised enough to outlast them. Otherwise the lease would
/// be lowered again while the delays continue.
struct DelayWatch: Sendable {
    /// Delays of one kind, oldest first.
    private struct Series: Sendable {
        /// The most delays that are kept. The oldest are dropped first.
        private static let countLimit = 32
        private var delays: [(length: Duration, end: Instant)] = []

        var lastEnd: Instant? { delays.last?.end }

        mutating func note(
            _ length: Duration, from start: Instant, to end: Instant, lease: Duration
        ) {
            guard length * 2 > lease else { return }
            // Overlapping delays count once, because a single pause of the leader delays all
            // requests that wait for it.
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

        /// Returns the longest duration that at least `LeaseRisk.delayCountMin` of the delays have
        /// reached, so that a single outlier is ignored. Returns nil unless that duration is more
        /// than half of the lease.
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
    /// The configured lease length (`lease_ms`), without any automatic raise.
    var leaseMin = ClusterSettings.defaultLeaseLength
    private var stalls = Series()
    private var roundTrips = Series()

    /// Records a stall of ``history`` that has just ended. Stalls shortly before it are added to
    /// its length, because a renewal passes through several nodes, and is delayed at each of them
    /// if they all stall that often.
    mutating func stalled(for length: Duration, at now: Instant) {
        let total = history.stalledTime(since: now.advanced(by: .zero - length * 3))
        stalls.note(total, from: now.advanced(by: .zero - length), to: now, lease: leaseMin)
    }

    /// Records how long a renewal has waited, either until its grant or until the lease ended.
    mutating func waitedForGrant(since start: Instant, at now: Instant) {
        roundTrips.note(start.duration(to: now), from: start, to: now, lease: leaseMin)
    }

    mutating func forget(at now: Instant) {
        stalls.forget(at: now)
        roundTrips.forget(at: now)
    }

    /// The recent delays that endanger a lease of this length; nil if there are too few of them.
    func risk(to lease: Duration) -> LeaseRisk? {
        let stall = stalls.excess(over: lease)
        let roundTrip = roundTrips.excess(over: lease)
        guard stall != nil || roundTrip != nil else { return nil }
        return LeaseRisk(lease: lease, stall: stall, roundTrip: roundTrip)
    }

    /// The lease length that this node asks the leader for; nil if `lease_ms` is enough. Late
    /// grants alone are no reason to ask, because one slow leader makes them late for all nodes.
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
