@_spi(Mutants) import EmberCluster
import RaftConsensus
import WireCodec

/// The leader's side of the leases (see "Leases" in ClusterEngine/DESIGN.md).
///
/// A lease is granted only after a quorum has answered a round of heartbeats that began after the
/// request, as in Raft's ReadIndex. This proves that there was no other leader when the request
/// arrived. Requests that arrive together share one round.
///
/// Grants are not logged. A new leader therefore assumes that its predecessor has granted every
/// lease until the last moment, and waits for the longest length: ``latestEnd(of:)``.
struct LeaseGranter: Sendable {
    struct Request: Sendable {
        let id: UInt64
        let key: LeaseKey
        let lease: LeaseRequest
        /// The primary that has asked; nil for the leader's own request.
        let peer: PeerIdentity?
        /// How long the lease will last, if it is granted.
        let length: Duration
    }

    /// The last request of a primary for its lease.
    struct Report: Identifiable, Hashable, Sendable {
        var id: ShardID { key.shard }
        let key: LeaseKey
        let applied: Revision
        /// The log revision that all of the primary's I/O threads have seen. They no longer serve
        /// any slot that was taken from the shard up to this revision.
        let seen: Revision
        let at: Instant
        /// No lease that this leader may have granted for the shard lasts beyond this instant.
        fileprivate let until: Instant
        fileprivate(set) var trail = StreamTrail()
        /// The outage that the primary reports, although it has the lease.
        let outage: Outage.Kind?
        /// Whether this leader has granted the lease.
        fileprivate(set) var isGranted: Bool
    }

    private let drift: ClockDrift
    private var heartbeatInterval: Duration
    /// Since when this node leads.
    private let leadsSince: Instant
    /// No lease of a former leader lasts beyond this instant.
    private var inheritedEnd: Instant
    /// The revision of the last lowering of the lease length that this leader has seen, and the
    /// instant by which all leases of the former length have ended.
    private var former: (revision: Revision, end: Instant)?
    private var reports = OrderedTable<Report>()
    /// The round of heartbeats that confirms leadership for `waiting`.
    private(set) var round: ReadToken?
    private var waiting: [Request] = []
    /// Requests that came during a round. It began before them, so they need the next one.
    private var queued: [Request] = []
    /// Whether all requests can wait for the next regular heartbeat. A renewal can wait, but a
    /// primary that has no lease yet cannot.
    private(set) var canWait = true
    /// Requests from newly started processes, which wait until the log entry that registers the
    /// process is applied.
    private var unnamed: [Request] = []
    /// Requests from primaries that have applied more of the log than this leader, whose disk may
    /// be slower than theirs.
    private var early: [(lease: LeaseRequest, id: UInt64, peer: PeerIdentity)] = []
    /// Entries of this log that end a lease when they are applied.
    private var endings: [(key: LeaseKey, index: LogIndex)] = []

    /// Creates the granter for one term of leadership.
    init(settings: EngineSettings, leadsSince: Instant = .zero) {
        drift = settings.drift
        heartbeatInterval = settings.raft.heartbeatInterval
        self.leadsSince = leadsSince
        inheritedEnd = leadsSince
    }

    /// Takes over the heartbeat interval from changed settings.
    mutating func follow(_ settings: EngineSettings) {
        heartbeatInterval = settings.raft.heartbeatInterval
    }

    /// Records that a former leader may have granted leases of this length until this node took
    /// over.
    mutating func inherit(_ length: Duration) {
        if Mutant.newLeaderForgetsLeases.isPlanted { return }
        inheritedEnd = max(inheritedEnd, leadsSince.advanced(by: drift.lengthened(length)))
    }

    /// Returns the instant by which all leases from before a lowering of the lease length have
    /// expired. The wait counts from the first call, because by then this leader grants only the
    /// shorter length.
    mutating func end(of lease: FormerLease, at now: Instant) -> Instant {
        if let former, former.revision == lease.revision { return former.end }
        let end = now.advanced(by: drift.lengthened(lease.length))
        former = (lease.revision, end)
        return end
    }

    // MARK: Queries

    func report(of shard: ShardID) -> Report? { reports[shard] }

    /// The latest instant at which anybody can hold a lease for the shard, on this leader's clock,
    /// unless it is renewed. This includes leases from the previous leader.
    func latestEnd(of shard: ShardID) -> Instant {
        max(inheritedEnd, reports[shard]?.until ?? .zero)
    }

    /// When the shard's lease was last asked for, or else when this node became the leader.
    func lastRequest(for shard: ShardID) -> Instant { reports[shard]?.at ?? leadsSince }

    /// Whether an unapplied entry of the log will end the lease. Such a lease is no longer renewed,
    /// unless the entry turns out to change nothing.
    func isEnding(_ key: LeaseKey) -> Bool { endings.contains { $0.key == key } }

    // MARK: Entries

    mutating func appended(ending key: LeaseKey, at index: LogIndex) {
        precondition(
            endings.last.map { $0.index <= index } ?? true, "entry \(index) is out of order")
        endings.append((key, index))
    }

    /// Forgets the lease-ending entries that have been applied. If such an entry has changed the
    /// shard, the state itself refuses the old primary from now on. Otherwise renewals resume.
    mutating func applied(through index: LogIndex) {
        if !endings.isEmpty { endings.removeAll { $0.index <= index } }
    }

    // MARK: Requests

    /// Takes a request that may be granted after the next round.
    ///
    /// - Parameters:
    ///   - joinsRound: Whether the heartbeats of the present round have not left yet.
    ///   - length: For how long the shard's reported offsets are remembered.
    /// - Returns: Whether a round must begin now.
    mutating func add(
        _ request: Request, joinsRound: Bool = false, remembering length: Duration = .zero,
        at now: Instant
    ) -> Bool {
        let key = request.key
        precondition(now >= leadsSince, "a request from before the leadership")
        precondition(!isEnding(key), "a request for a lease that ends")
        precondition(
            request.lease.seen <= request.lease.applied,
            "threads at \(request.lease.seen), their engine at \(request.lease.applied)")
        let last = reports[key.shard].flatMap { $0.key == key ? $0 : nil }
        // Keep the later of the two ends: if the lease length was lowered, the previous lease may
        // outlast this renewal.
        var earlier = reports[key.shard]?.until ?? .zero
        if Mutant.renewalShortensLease.isPlanted { earlier = .zero }
        var report = Report(
            key: key, applied: request.lease.applied, seen: request.lease.seen, at: now,
            until: max(earlier, now.advanced(by: drift.lengthened(request.length))),
            trail: last?.trail ?? StreamTrail(), outage: request.lease.outage,
            isGranted: last?.isGranted == true)
        report.trail.note(request.lease.offset, at: now, keeping: length)
        reports[key.shard] = report
        if !hasTime(request) { canWait = false }
        guard round == nil else {
            if joinsRound { waiting.append(request) } else { queued.append(request) }
            return false
        }
        waiting = [request]
        canWait = hasTime(request)
        return true
    }

    /// Whether the request can wait for the next regular heartbeat. It can if it is a renewal, and
    /// the heartbeat interval is at most a fifth of the lease.
    private func hasTime(_ request: Request) -> Bool {
        reports[request.key.shard]?.isGranted == true && heartbeatInterval * 5 <= request.length
    }

    mutating func began(_ round: ReadToken) {
        precondition(self.round == nil, "two rounds at a time")
        self.round = round
    }

    /// Drops the waiting requests, because this node no longer leads and cannot begin a round.
    mutating func cannotBegin() { waiting = [] }

    /// Ends the current round of heartbeats. The queued requests now wait for the next one.
    ///
    /// - Returns: The requests that have waited for this round.
    mutating func endRound() -> [Request] {
        defer {
            round = nil
            waiting = queued
            queued = []
            canWait = waiting.allSatisfy(hasTime)
        }
        return waiting
    }

    var needsRound: Bool { round == nil && !waiting.isEmpty }

    mutating func granted(_ key: LeaseKey) {
        if reports[key.shard]?.key == key { reports.update(key.shard) { $0.isGranted = true } }
    }

    // MARK: Early requests

    /// Keeps the request until the leader has applied as much as its sender. Each node has one at
    /// most.
    mutating func keepEarly(_ lease: LeaseRequest, as id: UInt64, by peer: PeerIdentity) {
        early.removeAll { $0.peer.node == peer.node }
        early.append((lease, id, peer))
    }

    /// The requests that can be handled now.
    mutating func takeEarly(
        appliedThrough index: LogIndex
    ) -> [(lease: LeaseRequest, id: UInt64, peer: PeerIdentity)] {
        guard !early.isEmpty else { return [] }
        defer { early.removeAll { $0.lease.applied <= index.rawValue } }
        return early.filter { $0.lease.applied <= index.rawValue }
    }

    // MARK: Unnamed processes

    /// Keeps the request of a newly started process until the log has registered that process. Only
    /// the latest request of each node is kept.
    mutating func keepUnnamed(_ request: Request) {
        unnamed.removeAll { $0.peer?.node == request.peer?.node }
        unnamed.append(request)
    }

    /// Removes and returns the requests that have waited for the log to name a new process of the
    /// node.
    ///
    /// - Parameter node: Nil for the leader itself.
    mutating func takeUnnamed(of node: NodeID?) -> [Request] {
        defer { unnamed.removeAll { $0.peer?.node == node } }
        return unnamed.filter { $0.peer?.node == node }
    }

    /// Stops the process if the granter contradicts itself.
    func checkInvariants(applied: LogIndex) {
        precondition(round != nil || queued.isEmpty, "\(queued.count) requests wait for no round")
        for ending in endings {
            precondition(ending.index > applied, "entry \(ending.index) is applied")
        }
        precondition(
            Set(early.map(\.peer.node)).count == early.count, "a node has two early requests")
        precondition(
            Set(unnamed.map(\.peer?.node)).count == unnamed.count, "a node has two unnamed requests"
        )
        for report in reports {
            report.trail.checkInvariants()
            precondition(
                report.at >= leadsSince, "the report of \(report.id) is older than the leadership")
        }
    }
}
