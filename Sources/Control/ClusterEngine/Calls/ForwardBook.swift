package import EmberCluster

/// The result of a ``ServiceRequest``.
package enum ForwardOutcome: Equatable, Sendable {
    case answered(ServiceReply)
    /// The stream to the node broke, or could not be opened.
    case notReached(ReachFailure)
    /// The time was over, or gossip takes the node for gone.
    case silent
}

/// Requests of this node's clients that wait for another node, and the count of those of other
/// nodes that this one works on.
///
/// Invariant: at most ``window`` requests are sent to one node, and half as many long ones.
struct ForwardBook: Sendable {
    /// So many of the largest replies fill half of a stream's queue. Raft's messages need the rest.
    static let window = 8
    /// A request that may take more time is a long one.
    static let shortTimeout = Duration.seconds(10)
    /// Requests of other nodes that are worked on at a time. Further ones are refused.
    static let servedLimit = 256

    struct Forward: Sendable {
        /// Number of the request on the bus.
        let id: UInt64
        let caller: CallID
        let request: ServiceRequest
        let address: NodeAddress
        let deadline: Instant
        let isLong: Bool
        /// Whether the log lists another address, so that gossip says nothing about this one.
        let hasMoved: Bool
        var isSent = false
    }

    /// Oldest first.
    private var forwards: [Forward] = []
    private var servedCount = 0

    var count: Int { forwards.count }

    var deadline: Instant { forwards.lazy.map(\.deadline).min() ?? .distantFuture }

    // MARK: Asking

    mutating func add(_ forward: Forward) { forwards.append(forward) }

    /// The requests that fit into the node's window. They count as sent.
    mutating func takeSendable(to node: NodeID) -> [Forward] {
        let own = forwards.indices.filter { forwards[$0].request.node == node }
        let sent = own.filter { forwards[$0].isSent }
        var longRoom = Self.window / 2 - sent.count { forwards[$0].isLong }
        var due: [Forward] = []
        for position in own where !forwards[position].isSent {
            guard sent.count + due.count < Self.window else { break }
            if forwards[position].isLong {
                guard longRoom > 0 else { continue }
                longRoom -= 1
            }
            forwards[position].isSent = true
            due.append(forwards[position])
        }
        return due
    }

    mutating func take(where isOver: (Forward) -> Bool) -> [Forward] {
        defer { forwards.removeAll(where: isOver) }
        return forwards.filter(isOver)
    }

    // MARK: Answering

    /// - Returns: False if this node works on too many requests.
    mutating func beginServing() -> Bool {
        guard servedCount < Self.servedLimit else { return false }
        servedCount += 1
        return true
    }

    mutating func endServing() {
        precondition(servedCount > 0, "a request was served twice")
        servedCount -= 1
    }
}
