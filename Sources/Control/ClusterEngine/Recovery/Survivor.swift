import EmberCluster

/// One node's state in the recovery of a lost quorum. Each recovery starts a new *timeline*, which
/// is a branch of the Raft log. The node tracks which attempt it has promised to take part in, and
/// which later timeline it has heard of. `ClusterEngine+Recovery` describes the protocol.
///
///     member ──promise──▶ promised ──forced snapshot is durable──▶ member
///        │                 │    ▲                                   ▲  (of the new timeline)
///        │                 │    │ later attempt                     │
///        │                 ▼    │                                   │
///        └─later timeline─▶ following ──its snapshot is durable──────┘
///
/// A following node must be able to promise, because all nodes with that snapshot may be lost
/// before it has fetched one.
struct Survivor: Sendable {
    /// The last recovery attempt that this node has promised to take part in. The node neither
    /// votes nor serves until some recovery has completed.
    private(set) var promise: Timeline?
    /// The promise that has been written to the identity file.
    private var durablePromise: Timeline?
    /// A completed quorum recovery that this node has heard of but not followed yet. A snapshot
    /// from that recovery will replace this node's log.
    private(set) var successor: Timeline?
    private var successorHeardAt = Instant.zero
    /// The members that are known to have followed the last quorum recovery. Only tracked after a
    /// recovery.
    private(set) var followers: Set<NodeID> = []
    private var lastContactRound = Instant.zero

    /// How often the leader contacts the members that may not know of the recovery.
    private static let contactInterval = Duration.milliseconds(500)

    init(promise: Timeline?) {
        self.promise = promise
        durablePromise = promise
    }

    /// The promised recovery attempt, if it starts from `timeline` and so is still pending;
    /// otherwise nil.
    private func attempt(in timeline: Timeline) -> Timeline? {
        promise.flatMap { $0.isChild(of: timeline) ? $0 : nil }
    }

    /// The latest recovery that this node has promised or heard of, and has not completed; nil if
    /// there is none. The node accepts only new attempts that build on it.
    func pendingRecovery(in timeline: Timeline) -> Timeline? {
        guard let attempt = attempt(in: timeline) else { return successor }
        return successor?.descends(from: attempt) == true ? successor : attempt
    }

    /// Whether the node must neither take part in Raft nor serve.
    func isFenced(in timeline: Timeline) -> Bool { pendingRecovery(in: timeline) != nil }

    var isPromiseDurable: Bool { promise == durablePromise }

    /// Promises to take part in the recovery attempt `next`, but only if it builds on any attempt
    /// that was promised before. So of two attempts that do not know of each other, at most one
    /// gets the promises of all survivors.
    ///
    /// - Returns: Whether the promise is new, and must be written.
    mutating func promise(_ next: Timeline, in timeline: Timeline) -> Bool {
        guard next.isChild(of: timeline), pendingRecovery(in: timeline).map(next.descends) ?? true
        else { return false }
        promise = next
        return true
    }

    mutating func recorded(_ promise: Timeline?) { durablePromise = promise }

    /// Whether this node may make itself the only voter in the recovery attempt `next`. Its promise
    /// for that attempt must be on disk, and it must know of no later one.
    func mayForce(_ next: Timeline, in timeline: Timeline) -> Bool {
        isPromiseDurable && promise == next && pendingRecovery(in: timeline) == next
    }

    /// Records that a peer has been through a quorum recovery that this node has missed.
    ///
    /// - Returns: Whether this node knew of no such recovery before.
    mutating func hear(of later: Timeline, at now: Instant) -> Bool {
        successorHeardAt = now
        let known = successor
        if known.map(later.descends) ?? true { successor = later }
        return known == nil
    }

    func hasHeardSuccessor(in period: Duration, at now: Instant) -> Bool {
        successor != nil && now < successorHeardAt.advanced(by: period)
    }

    mutating func entered(_ timeline: Timeline) {
        if successor?.descends(from: timeline) != true { successor = nil }
        followers = []
    }

    // MARK: Members that have not followed yet

    mutating func heard(_ member: NodeID) { followers.insert(member) }

    /// Returns whether it is time to contact these members again, and if so restarts the interval.
    mutating func beginContactRound(at now: Instant) -> Bool {
        guard lastContactRound.advanced(by: Self.contactInterval) <= now else { return false }
        lastContactRound = now
        return true
    }
}
