@_spi(Mutants) import EmberCluster
import RaftConsensus

/// Finds out which members have applied an entry. It keeps both sides of the exchange.
struct ApplyWatch: Sendable {
    /// A call of this node that waits for the other members.
    struct Wait: Sendable {
        /// Number of the request to them.
        let id: UInt64
        let caller: CallID
        let deadline: Instant
        var awaited: Set<NodeID>
        /// Members that gossip says are gone. They are asked, but nobody waits for them.
        var absent: Set<NodeID>
    }

    /// The request of another node, until this one has applied `index`.
    struct Request: Sendable {
        let id: UInt64
        let address: NodeAddress
        let index: LogIndex
        let deadline: Instant
    }

    static let timeout = Duration.seconds(2)
    /// Further requests get no answer, and their senders name this node as lagging.
    private static let requestLimit = 1_024

    private var waits: [Wait] = []
    private var requests: [Request] = []
    /// The applied index in the latest view.
    private var published = LogIndex.zero

    var count: Int { waits.count }

    // MARK: Asking

    mutating func add(_ wait: Wait) { waits.append(wait) }

    /// Late and repeated answers are ignored.
    mutating func answered(_ id: UInt64, by node: NodeID) {
        guard let position = waits.firstIndex(where: { $0.id == id }) else { return }
        waits[position].awaited.remove(node)
        waits[position].absent.remove(node)
    }

    /// Removes the waits that have all their answers, or are late.
    mutating func takeEnded(at now: Instant) -> [Wait] {
        let isOver = { (wait: Wait) in wait.awaited.isEmpty || wait.deadline <= now }
        defer { waits.removeAll(where: isOver) }
        return waits.filter(isOver)
    }

    // MARK: Answering

    mutating func add(_ request: Request) {
        if requests.count < Self.requestLimit { requests.append(request) }
    }

    mutating func viewWasMade(at applied: LogIndex) { published = applied }

    /// Removes the requests that the published view satisfies, and forgets the late ones.
    mutating func takeSatisfied(at now: Instant) -> [Request] {
        var published = published
        if Mutant.unappliedChangeConfirmed.isPlanted { published = LogIndex(.max) }
        defer { requests.removeAll { $0.index <= published || $0.deadline <= now } }
        return requests.filter { $0.index <= published }
    }

    /// Whether some request waits only for the next view.
    func needsView(of applied: LogIndex) -> Bool { requests.contains { $0.index <= applied } }
}
