@_spi(Mutants) import EmberCluster

/// What has become of a published message on its way to the other nodes.
package enum Forwarding: Comparable, Sendable {
    case unwanted
    case queued
    /// A link has much to send. The publisher should slow down before messages are dropped.
    case congested
}

/// Forwards Pub/Sub messages to other nodes. It records the channels and patterns (topics) that
/// each node subscribes to, and queues each message for the nodes that want it.
struct MessageForwarder: Sendable {
    private struct Link: Sendable {
        let node: NodeID
        var isAlive: Bool
        var topics: Set<Topic> = []
        var patternCount = 0
        /// The approximate memory of the node's subscriptions, in bytes.
        var cost = 0
        var reader = FrameReader()
        var queue = FrameQueue()
        /// The subscription version that the node last sent, until it is echoed back as a
        /// confirmation.
        var mark: UInt64?
        /// The serial number of the last queued message, so that a message that matches several of
        /// the node's topics is sent only once.
        var lastMessage = 0
    }

    /// Publishers are slowed down once a link's queue has this many bytes.
    private static let congestionByteCount = 4 << 20
    /// Bytes in a queue beyond which messages are dropped.
    private static let queueByteLimit = MessageFrame.byteLimit
    /// Once all queues together have this many bytes, only short queues accept more messages.
    private static let totalByteLimit = 256 << 20
    private static let shortQueueByteLimit = 1 << 20

    private var members: [NodeID: MessagePeer] = [:]
    private var links: [Int: Link] = [:]
    /// For each channel or pattern, the numbers of the links whose nodes subscribe to it.
    private var wanted = TopicTable<[Int]>()
    private var lastLink = 0
    private var lastMessage = 0
    /// Links that have been given up, and whose connections the next poll closes.
    private var closing: [Int] = []
    private(set) var totals = MessageTotals()

    // MARK: Inputs

    mutating func follow(_ peers: [MessagePeer]) {
        members = Dictionary(uniqueKeysWithValues: peers.map { ($0.node, $0) })
        for number in links.keys.sorted() {
            if let member = members[links[number]!.node] {
                links[number]!.isAlive = member.health == .alive
            } else {
                close(number)
            }
        }
    }

    /// Accepts a member's link, and closes its former link, which that node has given up.
    mutating func accept(from node: NodeID) -> Int? {
        guard let member = members[node] else { return nil }
        if let former = links.first(where: { $0.value.node == node })?.key { close(former) }
        lastLink += 1
        links[lastLink] = Link(node: node, isAlive: member.health == .alive)
        return lastLink
    }

    mutating func receive(_ bytes: [UInt8], on number: Int) {
        guard var link = links.removeValue(forKey: number) else { return }
        var reader = FrameReader()
        swap(&reader, &link.reader)
        let isValid = reader.receive(bytes) { apply($0, to: &link, number) } != nil
        link.reader = reader
        links[number] = link
        if !isValid { close(number) }
    }

    mutating func closed(_ number: Int) {
        guard let link = links.removeValue(forKey: number) else { return }
        totals.queuedBytes -= link.queue.byteCount
        // The set's order is random. That is safe, because no other node sees the table's order.
        for topic in link.topics { wanted.removeMember(of: topic) { $0 == number } }
    }

    mutating func forward(_ message: Message, within budget: inout PatternBudget) -> Forwarding {
        lastMessage += 1
        var outcome = Forwarding.unwanted
        let wanted = wanted
        func send(on numbers: [Int]) {
            for number in numbers {
                let own = Self.enqueue(message, lastMessage, for: &links[number]!, &totals)
                outcome = max(outcome, own)
            }
        }
        // If the budget runs out, send the message to every node that has patterns. Otherwise one
        // node's costly patterns could keep messages from the subscribers of the others.
        if !wanted.forEachMatch(of: message, within: &budget, { send(on: $0.value) }) {
            send(on: links.compactMap { $0.value.patternCount > 0 ? $0.key : nil }.sorted())
        }
        return outcome
    }

    // MARK: Outputs

    mutating func poll(isWritable: (MessageLink) -> Bool, into actions: inout [MessageAction]) {
        actions += closing.map { .close(.inbound($0)) }
        closing = []
        let due = links.compactMap {
            $0.value.mark != nil || !$0.value.queue.isEmpty ? $0.key : nil
        }
        for number in due.sorted() where isWritable(.inbound(number)) {
            var chunk = links[number]!.queue.isEmpty ? [] : links[number]!.queue.takeChunk()
            totals.queuedBytes -= chunk.count
            // Confirm the subscriptions at once, ahead of the queued messages.
            if let mark = links[number]!.mark.take() { MessageFrame.mark(mark).write(to: &chunk) }
            actions.append(.send(chunk, on: .inbound(number)))
        }
    }

    func checkInvariants() {
        let queued = links.values.reduce(0) { $0 + $1.queue.byteCount }
        precondition(queued == totals.queuedBytes, "\(queued) bytes, not \(totals.queuedBytes)")
        let topics = links.values.reduce(0) { $0 + $1.topics.count }
        let listed = Topic.Kind.allCases.flatMap(wanted.entries).reduce(0) { $0 + $1.value.count }
        precondition(topics == listed, "the links have \(topics) topics, the table \(listed)")
    }

    // MARK: Steps

    private mutating func close(_ number: Int) {
        closing.append(number)
        closed(number)
    }

    /// Applies a frame from a subscribers' node. Returns false if it violates the protocol.
    private mutating func apply(_ frame: MessageFrame, to link: inout Link, _ number: Int) -> Bool {
        switch frame {
        case .subscribe(let topic):
            guard link.topics.insert(topic).inserted else { return false }
            link.cost += topic.cost
            if topic.kind == .pattern { link.patternCount += 1 }
            wanted.add(number, to: topic)
            return link.cost <= Topic.totalCostLimit
        case .unsubscribe(let topic):
            guard link.topics.remove(topic) != nil else { return false }
            link.cost -= topic.cost
            if topic.kind == .pattern { link.patternCount -= 1 }
            wanted.removeMember(of: topic) { $0 == number }
        case .mark(let version): link.mark = version
        case .message: return false
        }
        return true
    }

    private static func enqueue(
        _ message: Message, _ serial: Int, for link: inout Link, _ totals: inout MessageTotals
    ) -> Forwarding {
        if Mutant.forwardedPerTopic.isPlanted { link.lastMessage = 0 }
        guard link.lastMessage != serial else { return .unwanted }
        link.lastMessage = serial
        let size = MessageFrame.headerByteCount + message.channel.count + message.payload.count
        let limit = totals.queuedBytes < totalByteLimit ? queueByteLimit : shortQueueByteLimit
        if link.queue.byteCount + size <= limit {
            link.queue.append(.message(message))
            totals.forwarded += 1
            totals.queuedBytes += size
        } else {
            totals.dropped += 1
        }
        // A node that hangs must not slow down the publishers.
        return link.isAlive && link.queue.byteCount >= congestionByteCount ? .congested : .queued
    }
}
