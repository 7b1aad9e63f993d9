import EmberCluster

/// Delays of one node that are too long for the lease (DESIGN D5).
package struct LeaseRisk: Hashable, Sendable {
    /// Fewer delays are accidents, such as a machine that was frozen once.
    package static let delayCountMin = 3
    /// For so long a delay counts.
    package static let window = Duration.seconds(600)
    /// A lease fits if it is this many times as long as the delays.
    package static let margin: Int64 = 3

    /// The length in force.
    package let lease: Duration
    /// ``delayCountMin`` stalls were at least this long. Nil if they fit the lease.
    package let stall: Duration?
    /// The same for the time from a request for the lease to its grant.
    package let roundTrip: Duration?

    package init(lease: Duration, stall: Duration?, roundTrip: Duration?) {
        self.lease = lease
        self.stall = stall
        self.roundTrip = roundTrip
    }

    /// Three times the longer delay, rounded up to 50 ms. So a somewhat longer one fits, too.
    package var fittingLease: Duration {
        let needed = max(stall ?? .zero, roundTrip ?? .zero).wholeMilliseconds * Self.margin
        let rounded = (needed + 49) / 50 * 50
        return .milliseconds(min(rounded, ClusterSettings.leaseLengthRange.upperBound))
    }
}

/// Remembers the recent stalls and round trips that took more than half of the lease. A renewal is
/// due with three fifths of the lease left, so a slightly longer delay lets the lease run out.
///
/// A stall is the lateness of the periodic tasks. The pause of the process may have begun up to one
/// of their intervals earlier.
struct DelayWatch: Sendable {
    /// Delays of one kind, oldest first.
    private struct Series: Sendable {
        /// Bounds the memory; the oldest go first.
        private static let countLimit = 32
        private var delays: [(length: Duration, end: Instant)] = []

        mutating func note(from start: Instant, to end: Instant, lease: Duration) {
            let length = start.duration(to: end)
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

    private var stalls = Series()
    private var roundTrips = Series()
    private var nextTurn: Instant?

    /// The engine has asked for a tick at this instant.
    mutating func expectTurn(by deadline: Instant) { nextTurn = deadline }

    /// The engine has a turn.
    mutating func ran(at now: Instant, lease: Duration) {
        guard let due = nextTurn.take(), due < now else { return }
        stalls.note(from: due, to: now, lease: lease)
    }

    /// A renewal was granted, or the lease has ended without it.
    mutating func waitedForGrant(since start: Instant, at now: Instant, lease: Duration) {
        roundTrips.note(from: start, to: now, lease: lease)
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
}
