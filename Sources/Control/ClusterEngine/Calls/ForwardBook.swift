package import EmberCluster

/// The result of a ``ServiceRequest``.
package enum ForwardOutcome: Equatable, Sendable {
    case answered(ServiceReply)
    /// The stream to the node broke, or could not be opened.
    case notReached(ReachFailure)
    /// The request has timed out, or gossip considers the node gone.
    case silent
}

/// Tracks the client requests that this node has forwarded to other nodes, and counts the forwarded
/// requests that it serves itself.
///
/// Invariant: at most ``window`` requests are sent to one node, and half as many long ones.
struct ForwardBook: Sendable {
    /// The most requests in flight to one node. That many replies of the largest size fill half of
    /// a stream's queue, which leaves the rest for Raft's messages.
    static let window = 8
    /// A request with a longer timeout than this counts as long.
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
        /// Whether the log still lists an older address of the node. Gossip probes that one, so its
        /// verdict does not apply to ``address``.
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

    /// Returns the queued requests to the node that fit within the limit on requests in flight
    /// (``window``), and marks them as sent.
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
