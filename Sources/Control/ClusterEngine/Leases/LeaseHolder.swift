@_spi(Mutants) import EmberCluster

/// The lease that this process holds (see "Leases" in ClusterEngine/DESIGN.md).
///
/// The lease counts from the moment when the request was *sent*, on this node's clock. So it always
/// expires here before the leader considers it expired.
struct LeaseHolder: Sendable {
    private struct Request: Sendable {
        let id: UInt64
        let key: LeaseKey
        let sentAt: Instant
    }

    private let drift: ClockDrift
    /// How long an election may take.
    private var electionTime: Duration
    /// The length of the latest grant, which determines the renewal interval.
    private var length: Duration
    /// The longest length of all grants.
    private var longest = Duration.zero
    private var lease: (key: LeaseKey, until: Instant)?
    /// Requests without an answer, oldest first.
    private var requests: [Request] = []
    private var lastRequest = Instant.zero
    /// When the next request is due at the latest, if the last one was answered.
    private(set) var nextRequest = Instant.zero
    /// When this node began to serve; nil once the end of that period has been reported.
    private var servesSince: Instant?
    /// The stalls and round trips that put the lease at risk.
    var delays = DelayWatch()
    var lapse = LapseWatch()

    /// The number of unanswered requests that are always kept. Further ones are kept only while a
    /// grant for them would still give a valid lease.
    private static let requestLimit = 16
    /// How early a timer may fire by the wall clock, in milliseconds.
    private static let tolerance: Int64 = 5

    init(settings: EngineSettings) {
        drift = settings.drift
        electionTime = settings.leaseLengthMin
        length = settings.leaseLength
    }

    /// Takes over the election time from changed settings.
    mutating func follow(_ settings: EngineSettings) { electionTime = settings.leaseLengthMin }

    /// The interval between lease renewals. If a renewal finds the leader gone, the rest of the
    /// lease must outlast an election, so a short lease is renewed earlier.
    private var interval: Duration { min(max(length - electionTime, length / 5), length * 2 / 5) }

    /// The interval between requests while the lease is missing or about to expire. It grows with
    /// the lease, because a long lease means that the leader is slow anyway.
    private var urgentInterval: Duration {
        min(max(length / 30, .milliseconds(50)), .milliseconds(300))
    }

    /// Returns when the lease identified by `key` expires; zero if this process does not hold it.
    func deadline(for key: LeaseKey?) -> Instant {
        guard let lease, lease.key == key else { return .zero }
        return lease.until
    }

    // MARK: Requests

    /// - Parameter backingOff: Whether the pause doubles while the requests have no answer.
    func isRequestDue(for key: LeaseKey, backingOff: Bool = false, at now: Instant) -> Bool {
        if nextRequest <= now { return true }
        let waited = backingOff ? unansweredSince?.duration(to: lastRequest) : nil
        return deadline(for: key) <= now.advanced(by: drift.shortened(length) / 3)
            && lastRequest.advanced(by: max(urgentInterval, waited ?? .zero)) <= now
    }

    /// Records a sent request and schedules the next one for when the wall clock shows a multiple
    /// of the interval. So all primaries ask together, and the leader wakes only once for them. A
    /// wrong wall clock does not affect safety.
    ///
    /// - Parameter wallClock: Milliseconds since 1970.
    mutating func requested(_ key: LeaseKey, as id: UInt64, at now: Instant, wallClock: Int64 = 0) {
        let period = interval.wholeMilliseconds
        let passed = ((wallClock + Self.tolerance) % period + period) % period - Self.tolerance
        lastRequest = now
        nextRequest = now.advanced(by: .milliseconds(period - passed))
        requests.append(Request(id: id, key: key, sentAt: now))
        // Keep old requests until their lease would have expired, because on a slow link a grant
        // arrives only after many further requests were sent.
        while requests.count > Self.requestLimit, requests[0].sentAt.advanced(by: length) <= now {
            requests.removeFirst()
        }
    }

    /// When the oldest request without an answer was sent.
    var unansweredSince: Instant? { requests.first?.sentAt }

    /// Whether no request was sent for this long. A running primary sends several per lease length.
    func hasBeenSilent(for duration: Duration, at now: Instant) -> Bool {
        lastRequest.advanced(by: duration) <= now
    }

    /// Makes the next request due now, for example because the leader has changed or waits for a
    /// report.
    mutating func askSoon() { nextRequest = .zero }

    /// The leader has granted a request.
    ///
    /// - Parameters:
    ///   - key: The lease that this process needs now. If the request was for another lease, the
    ///     grant is ignored.
    ///   - length: How long the lease lasts after its request.
    /// - Returns: Whether the request is known.
    mutating func granted(
        _ id: UInt64, for key: LeaseKey?, lasting length: Duration, at now: Instant
    ) -> Bool {
        guard let request = requests.first(where: { $0.id == id }) else { return false }
        // Measure only renewals, because a first grant may have waited for the log or for the end
        // of another lease.
        if deadline(for: key) != .zero { delays.waitedForGrant(since: request.sentAt, at: now) }
        requests.removeAll { $0.id <= id }
        guard request.key == key else {
            nextRequest = now
            return true
        }
        var start = request.sentAt
        if Mutant.leaseFromReceipt.isPlanted { start = now }
        let end = start.advanced(by: drift.shortened(length))
        lease = (request.key, max(deadline(for: key), end))
        self.length = length
        longest = max(longest, length)
        nextRequest = min(
            nextRequest, lastRequest.advanced(by: interval + .milliseconds(Self.tolerance)))
        return true
    }

    /// Changes the key of the pending requests and of the lease, after the log entry that registers
    /// this process has given its lease a new key. The leader grants the first requests under the
    /// new key, perhaps before this node has applied that entry. This is safe because the log gave
    /// this process no other role before.
    mutating func named(as key: LeaseKey) {
        func renamed(_ old: LeaseKey) -> LeaseKey {
            old.shard == key.shard && old.boot == key.boot ? key : old
        }
        requests = requests.map { Request(id: $0.id, key: renamed($0.key), sentAt: $0.sentAt) }
        if let lease { self.lease = (renamed(lease.key), lease.until) }
    }

    /// Gives up the lease. Grants for earlier requests are ignored from now on.
    mutating func release() {
        lease = nil
        requests = []
    }

    /// Drops the lease if it has expired.
    mutating func forgetOldLease(at now: Instant) {
        if let lease, lease.until <= now { self.lease = nil }
    }

    // MARK: Events

    mutating func beganToServe(at now: Instant) { servesSince = now }

    /// How long this node has served, if it has stopped since the last call.
    ///
    /// - Parameter deadline: Until when the data path may serve.
    mutating func stoppedServing(with deadline: Instant, at now: Instant) -> Duration? {
        guard let since = servesSince, deadline <= now else { return nil }
        servesSince = nil
        // Record how long the unanswered request has waited. Waits are otherwise recorded when the
        // grant arrives, but the longest ones end in a failover and never get a grant.
        if let sent = unansweredSince { delays.waitedForGrant(since: sent, at: now) }
        return since.duration(to: now)
    }

    /// Stops the process if the holder contradicts itself.
    func checkInvariants() {
        let span = unansweredSince?.duration(to: lastRequest).wholeMilliseconds ?? 0
        precondition(
            requests.count <= Self.requestLimit
                || span <= ClusterSettings.leaseLengthRange.upperBound,
            "\(requests.count) requests of \(span) ms are kept")
        for (earlier, later) in zip(requests, requests.dropFirst()) {
            precondition(
                earlier.id < later.id && earlier.sentAt <= later.sentAt,
                "request \(later.id) was sent before \(earlier.id)")
        }
        if Mutant.leaseFromReceipt.isPlanted { return }
        if let lease {
            precondition(
                lease.until <= lastRequest.advanced(by: drift.shortened(longest)),
                "the lease lasts until \(lease.until), the last request was at \(lastRequest)")
        }
    }
}
