import EmberCluster
import RaftConsensus

/// A request to hand leadership of the Raft group to another member.
///
///     waiting ──▶ forwarded ──▶ handing over ──▶ answered, once the member leads
///        ▲            │              ▲
///        └────────────┘              └── at once, if this node leads
struct LeadershipTransfer: Identifiable, Sendable {
    enum Stage: Equatable, Sendable {
        /// Waits for a leader or for a retry, which is due at the given instant.
        case waiting(until: Instant)
        /// Forwarded to the leader at the given instant.
        case forwarded(to: RaftID, at: Instant)
        /// The leader of the term hands over to the member.
        case handingOver(to: RaftID, from: Term)
    }

    let id: UInt64
    let origin: PendingCall.Origin
    /// The node that should lead; nil lets the leader choose the best voter.
    let node: NodeID?
    let deadline: Instant
    var stage = Stage.waiting(until: .zero)
    /// Why the last attempt failed; what the caller hears when time runs out.
    var lastRefusal: ClusterError?
}

/// The requests to transfer leadership that have no answer yet.
struct LeadershipTransfers: Sendable {
    /// A due step of a request.
    enum Step: Sendable {
        case attempt(UInt64)
        /// Check whether the member leads now.
        case check(UInt64, RaftID, from: Term)
        case end(UInt64, ClusterError)
    }

    /// The result of a request that has ended.
    struct Answer: Sendable {
        let origin: PendingCall.Origin
        let result: Result<EngineAnswer, ClusterError>
    }

    private let timeout: Duration
    private let retryInterval: Duration
    private var transfers = OrderedTable<LeadershipTransfer>()
    private var woken: [UInt64] = []

    init(settings: EngineSettings) {
        timeout = settings.callTimeout
        retryInterval = settings.retryInterval
    }

    var count: Int { transfers.count }
    var isEmpty: Bool { transfers.isEmpty }

    subscript(id: UInt64) -> LeadershipTransfer? { transfers[id] }

    mutating func begin(
        to node: NodeID?, as id: UInt64, for origin: PendingCall.Origin, at now: Instant
    ) {
        precondition(transfers[id] == nil, "transfer \(id) began twice")
        transfers[id] = LeadershipTransfer(
            id: id, origin: origin, node: node, deadline: now.advanced(by: timeout))
    }

    mutating func forwarded(_ id: UInt64, to leader: RaftID, at now: Instant) {
        transfers[id]?.stage = .forwarded(to: leader, at: now)
    }

    /// The transfer has begun, here or at the leader that was asked.
    mutating func handingOver(_ id: UInt64, to member: RaftID, from term: Term) {
        transfers[id]?.stage = .handingOver(to: member, from: term)
    }

    mutating func postpone(_ id: UInt64, at now: Instant) {
        transfers[id]?.stage = .waiting(until: now.advanced(by: retryInterval))
    }

    /// The leader has refused the request.
    mutating func refused(_ id: UInt64, _ error: ClusterError, at now: Instant) -> Answer? {
        guard let transfer = transfers[id] else { return nil }
        guard error.isRetryable else { return end(id, .failure(error)) }
        if error != .noLeader, error != .outcomeUnknown { transfers[id]?.lastRefusal = error }
        if case .forwarded = transfer.stage { postpone(id, at: now) }
        return nil
    }

    /// A new leader is known, or the old one is lost.
    mutating func leaderChanged() {
        for transfer in transfers {
            if case .handingOver = transfer.stage { continue }
            wake(transfer.id)
        }
    }

    private mutating func wake(_ id: UInt64) {
        transfers[id]?.stage = .waiting(until: .zero)
        woken.append(id)
    }

    mutating func takeWoken() -> [UInt64] {
        if woken.isEmpty { return [] }
        defer { woken = [] }
        return woken.filter { id in
            if case .waiting = transfers[id]?.stage { true } else { false }
        }
    }

    mutating func dueSteps(leader: RaftID?, at now: Instant) -> [Step] {
        var steps: [Step] = []
        for transfer in transfers {
            if transfer.deadline <= now {
                let error = ClusterError.notReady("the leadership transfer timed out")
                steps.append(.end(transfer.id, transfer.lastRefusal ?? error))
                continue
            }
            switch transfer.stage {
            case .forwarded(let receiver, let since):
                let isLate = since.advanced(by: retryInterval * 3) <= now
                if isLate || leader != receiver { wake(transfer.id) }
            case .waiting(let until) where until <= now: steps.append(.attempt(transfer.id))
            case .waiting: break
            case .handingOver(let member, let term):
                steps.append(.check(transfer.id, member, from: term))
            }
        }
        return steps
    }

    /// The callers from the service layer. They are needed when this node moves to another cluster.
    var servicedCallers: [CallID] {
        transfers.compactMap { if case .service(let caller) = $0.origin { caller } else { nil } }
    }

    /// Ends a request; nil when it has ended before.
    mutating func end(_ id: UInt64, _ result: Result<EngineAnswer, ClusterError>) -> Answer? {
        guard let transfer = transfers[id] else { return nil }
        transfers[id] = nil
        return Answer(origin: transfer.origin, result: result)
    }
}
