import EmberCluster

/// What one node has promised in the recovery of a lost quorum, and what it knows of later
/// timelines. `ClusterEngine+Recovery` describes the protocol.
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
    /// The last attempt that this node has promised. It binds until the node's timeline changes.
    private(set) var promise: Timeline?
    /// The promise that has been written to the identity file.
    private var durablePromise: Timeline?
    /// A later timeline that this node has heard of. Its snapshot is to replace this node's log.
    private(set) var successor: Timeline?
    private var successorHeardAt = Instant.zero
    /// The members that have sent a message in this node's timeline. Only tracked after a recovery.
    private(set) var followers: Set<NodeID> = []
    private var lastCall = Instant.zero

    /// How often the leader calls the members that may not know of the recovery.
    private static let callInterval = Duration.milliseconds(500)

    init(promise: Timeline?) {
        self.promise = promise
        durablePromise = promise
    }

    /// The attempt that binds a node of this timeline; nil if none does.
    private func attempt(in timeline: Timeline) -> Timeline? {
        promise.flatMap { $0.isChild(of: timeline) ? $0 : nil }
    }

    /// The attempt or timeline from which the next attempt must descend; nil if there is none.
    func bond(in timeline: Timeline) -> Timeline? {
        guard let attempt = attempt(in: timeline) else { return successor }
        return successor?.descends(from: attempt) == true ? successor : attempt
    }

    /// Whether the node must neither take part in Raft nor serve.
    func isFenced(in timeline: Timeline) -> Bool { bond(in: timeline) != nil }

    var isPromiseDurable: Bool { promise == durablePromise }

    /// An attempt replaces a promise only if it names that promise as an ancestor. So of two
    /// attempts that have not seen each other, at most one gets the promises of all survivors.
    ///
    /// - Returns: Whether the promise is new, and must be written.
    mutating func promise(_ next: Timeline, in timeline: Timeline) -> Bool {
        guard next.isChild(of: timeline), bond(in: timeline).map(next.descends) ?? true
        else { return false }
        promise = next
        return true
    }

    mutating func recorded(_ promise: Timeline?) { durablePromise = promise }

    /// Whether this node may carry the attempt out.
    func mayForce(_ next: Timeline, in timeline: Timeline) -> Bool {
        isPromiseDurable && promise == next && bond(in: timeline) == next
    }

    /// Records that a peer is in a later timeline.
    ///
    /// - Returns: Whether this is the first later timeline that the node hears of.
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

    mutating func takeCall(at now: Instant) -> Bool {
        guard lastCall.advanced(by: Self.callInterval) <= now else { return false }
        lastCall = now
        return true
    }
}
