import EmberCluster

/// The leader's review of a primary's request to go on without its last in-sync replica (see "The
/// last replica" in ClusterEngine/DESIGN.md).
///
/// *Observers* on third hosts show which of the two members is at fault. In each round, the leader
/// pings both members through each observer, and then the observer itself. Streams keep their
/// order, so the observer's own answer proves that it has forwarded the other two pings, and that
/// any answers to it have been delivered before. A silence is counted only between two such
/// answers. So the leader's own packet loss delays a verdict, but is never taken for a silence.
struct EvictionReview: Identifiable, Sendable {
    /// The answers that an observer has had from one member.
    private struct Contact {
        var hasAnswered = false
        /// The observer had forwarded a ping by this instant, and has had no answer since.
        var unansweredSince: Instant?
        /// How long the member has been silent at least.
        var silence = Duration.zero

        func isHeard(within limit: Duration) -> Bool { hasAnswered && silence < limit }
    }

    private struct Observer: Identifiable {
        let id: NodeID
        var contacts: [NodeID: Contact] = [:]
    }

    /// After this time the replicas leave without an observer's word, because writes wait for them.
    static let timeout = Duration.seconds(5)
    /// A review ends if the primary, which repeats its request with each heartbeat, has not asked
    /// for this long.
    private static let requestTimeout = Duration.seconds(2)
    /// The sequence number of a ping is this base plus the microseconds at which it was sent. The
    /// numbers of gossip stay far below it, and those of ``PeerRoutes`` far above.
    private static let sequenceBase: UInt64 = 1 << 62

    let id: ShardID
    let primary: NodeID
    let primarySince: Revision
    /// The replicas that the log lists as in sync.
    let replicas: [InSyncMember]
    private let since: Instant
    private var requestedAt: Instant
    private var observers = OrderedTable<Observer>()
    /// Whether a failover was tried for this review. There is only one, because each attempt stops
    /// the shard's reads too.
    var hasTriedFailover = false

    init(of shard: Shard, at now: Instant) {
        id = shard.id
        primary = shard.primary
        primarySince = shard.primarySince
        replicas = shard.inSync.filter { $0.node != shard.primary }
        since = now
        requestedAt = now
    }

    /// The nodes that each observer pings.
    var members: [NodeID] { [primary] + replicas.map(\.node) }

    var observerIDs: [NodeID] { observers.map(\.id) }

    func isObserved(by node: NodeID) -> Bool { observers[node] != nil }

    // MARK: Inputs

    /// The primary has repeated its request.
    mutating func requested(at now: Instant) { requestedAt = now }

    /// Begins a round with these observers, and forgets all others.
    ///
    /// - Returns: The sequence number of the round's pings.
    mutating func beginRound(through nodes: [NodeID], at now: Instant) -> UInt64 {
        observers = OrderedTable(nodes.map { observers[$0] ?? Observer(id: $0) })
        return Self.sequence(at: now)
    }

    /// An observer has answered its own ping.
    mutating func observerAnswered(_ observer: NodeID, sequence: UInt64, at now: Instant) {
        guard let sentAt = sendTime(of: sequence, at: now) else { return }
        for member in members {
            update(member, of: observer) { contact in
                let start = contact.unansweredSince ?? now
                contact.unansweredSince = start
                contact.silence = max(.zero, start.duration(to: sentAt))
            }
        }
    }

    /// A member has answered a ping that went through the observer.
    mutating func memberAnswered(
        _ member: NodeID, through observer: NodeID, sequence: UInt64, at now: Instant
    ) {
        guard sendTime(of: sequence, at: now) != nil else { return }
        update(member, of: observer) { $0 = Contact(hasAnswered: true) }
    }

    /// Forgets what this node has observed itself, because it has stalled, and answers may be
    /// waiting in its sockets.
    mutating func forget(observer: NodeID) { observers[observer] = nil }

    // MARK: Verdicts

    /// Whether the review is about the shard as it is now, and the primary still waits for it.
    func isCurrent(for shard: Shard, at now: Instant) -> Bool {
        shard.primarySince == primarySince
            && shard.inSync.filter { $0.node != shard.primary } == replicas
            && requestedAt.duration(to: now) < Self.requestTimeout
    }

    func isOverdue(at now: Instant) -> Bool { since.duration(to: now) >= Self.timeout }

    /// Whether an observer has missed the replica for this long, while it hears the primary. An
    /// observer that hears neither may be at fault itself.
    func isMissed(replica: NodeID, for limit: Duration) -> Bool {
        observers.contains {
            $0.contacts[replica]?.silence ?? .zero >= limit
                && $0.contacts[primary]?.isHeard(within: limit) == true
        }
    }

    /// Whether an observer has missed the primary for this long while it hears one of the
    /// successors, and no other observer hears the primary.
    func isPrimaryMissed(for limit: Duration, beside successors: [NodeID]) -> Bool {
        let isHeard = observers.contains { $0.contacts[primary]?.isHeard(within: limit) == true }
        guard !isHeard else { return false }
        return observers.contains { observer in
            observer.contacts[primary]?.silence ?? .zero >= limit
                && successors.contains { observer.contacts[$0]?.isHeard(within: limit / 2) == true }
        }
    }

    // MARK: Steps

    private mutating func update(
        _ member: NodeID, of observer: NodeID, _ change: (inout Contact) -> Void
    ) {
        observers.update(observer) { change(&$0.contacts[member, default: Contact()]) }
    }

    private static func sequence(at instant: Instant) -> UInt64 {
        sequenceBase &+ UInt64(truncatingIfNeeded: instant.nanoseconds / 1_000)
    }

    /// When the ping was sent; nil if it was not sent during this review.
    private func sendTime(of sequence: UInt64, at now: Instant) -> Instant? {
        let first = Self.sequence(at: since)
        guard first <= sequence, sequence <= Self.sequence(at: now) else { return nil }
        return since.advanced(by: .microseconds(sequence - first))
    }
}
