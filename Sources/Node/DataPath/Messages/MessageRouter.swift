// Pub/Sub between the nodes of a cluster (see "Messages" in DataPath/DESIGN.md). A node with
// subscribers opens a link to each other node, and announces its topics there. The other node
// forwards the messages that match them on the same link. The topics end with the link, and a new
// link announces all of them again.
//
// A message takes one link, and is never forwarded further or sent again. So it arrives at most
// once, and in the order of its publisher.

package import EmberCluster

/// Another member of the cluster.
package struct MessagePeer: Equatable, Sendable {
    /// The member's health according to gossip.
    package enum Health: Sendable {
        case alive
        case suspect
        /// It is dead, or has left.
        case absent
    }

    package let node: NodeID
    package var health: Health
    package var sharesShard: Bool

    package init(_ node: NodeID, health: Health = .alive, sharesShard: Bool = false) {
        self.node = node
        self.health = health
        self.sharesShard = sharesShard
    }
}

/// A Pub/Sub connection between two nodes. It carries subscriptions in one direction, and messages
/// in the other.
package enum MessageLink: Hashable, Sendable {
    /// This node has opened the link, and receives messages on it.
    case outbound(Int)
    /// Another node has opened the link, and this node sends messages on it.
    case inbound(Int)
}

package enum MessageAction: Equatable, Sendable {
    /// Open a connection. The link then either becomes writable, or is reported as closed.
    case connect(MessageLink, to: NodeID)
    case send([UInt8], on: MessageLink)
    case close(MessageLink)
    /// The other nodes know the subscriptions of all waits up to this number, or have timed out.
    case confirm(through: Int)
    /// This peer has not confirmed a subscription in time. Nobody waits for it until it answers
    /// again.
    case timedOut(NodeID)
}

/// Counters of the messages between nodes, since the start.
package struct MessageTotals: Equatable, Sendable {
    /// Messages queued for other nodes. A message counts once for each node.
    package internal(set) var forwarded = 0
    /// Messages that were dropped because the queue of a link was full.
    package internal(set) var dropped = 0
    package internal(set) var received = 0
    package internal(set) var sentBytes = 0
    /// Bytes in the queues at this moment.
    package internal(set) var queuedBytes = 0
}

/// Routes Pub/Sub subscriptions and messages between this node and the others. Call
/// ``poll(at:isWritable:)`` after each input.
package struct MessageRouter: Sendable {
    private var announcer = TopicAnnouncer()
    private var forwarder = MessageForwarder()
    private var sentBytes = 0

    package init() {}

    // MARK: Clients

    /// The topic has got its first subscriber on this node.
    package mutating func subscribe(to topic: Topic) { announcer.add(topic) }

    /// The topic has lost its last subscriber on this node.
    package mutating func unsubscribe(from topic: Topic) { announcer.remove(topic) }

    /// Begins a wait, of 2 s at most, until all reachable nodes know this node's subscriptions.
    ///
    /// - Returns: The number of the wait; nil if they know them already.
    package mutating func awaitAnnouncement(at now: Instant) -> Int? { announcer.wait(at: now) }

    /// Queues the message for the nodes that want it.
    package mutating func publish(_ message: Message, within budget: inout PatternBudget)
        -> Forwarding
    {
        forwarder.forward(message, within: &budget)
    }

    // MARK: The cluster

    /// Updates the list of the other members of the cluster.
    package mutating func follow(_ peers: [MessagePeer]) {
        announcer.follow(peers)
        forwarder.follow(peers)
    }

    /// Another node has opened a connection.
    ///
    /// - Returns: Nil if the node is not a known member, and the connection must be closed. A node
    ///   that has just joined will try again.
    package mutating func accept(from node: NodeID) -> MessageLink? {
        forwarder.accept(from: node).map(MessageLink.inbound)
    }

    /// Processes bytes received on a link, which may be split at any point.
    ///
    /// - Returns: The messages for the subscribers of this node.
    package mutating func receive(
        _ bytes: [UInt8], on link: MessageLink, at now: Instant
    ) -> MessageBatch {
        switch link {
        case .outbound(let number): return announcer.receive(bytes, on: number, at: now)
        case .inbound(let number):
            forwarder.receive(bytes, on: number)
            return MessageBatch()
        }
    }

    /// The connection is closed, or could not be opened.
    package mutating func closed(_ link: MessageLink, at now: Instant) {
        switch link {
        case .outbound(let number): announcer.closed(number, at: now)
        case .inbound(let number): forwarder.closed(number)
        }
    }

    // MARK: Outputs

    /// Returns the actions that are due. Each writable link gets at most one chunk.
    ///
    /// - Returns: The actions, and when to poll again unless an input comes or a link becomes
    ///   writable before that.
    package mutating func poll(
        at now: Instant, isWritable: (MessageLink) -> Bool
    ) -> (actions: [MessageAction], next: Instant) {
        var actions: [MessageAction] = []
        var next = announcer.poll(at: now, isWritable: isWritable, into: &actions)
        forwarder.poll(isWritable: isWritable, into: &actions)
        for case .send(let bytes, _) in actions {
            sentBytes += bytes.count
            // A full chunk suggests that more is queued, so poll again at once.
            if bytes.count >= FrameQueue.chunkByteCount { next = now }
        }
        return (actions, next)
    }

    /// Whether there are other nodes that must learn of this node's subscriptions.
    package var hasPeers: Bool { announcer.hasPeers }

    package var totals: MessageTotals {
        var totals = forwarder.totals
        totals.received = announcer.receivedCount
        totals.sentBytes = sentBytes
        return totals
    }

    package func checkInvariants() {
        announcer.checkInvariants()
        forwarder.checkInvariants()
    }
}
