// The message thread of a simulated process: the product's `MessageRelay` on virtual links, as
// `MessageLoop` runs it on sockets (see "Messages" in DataPath/DESIGN.md).

import ClusterEngine
import ClusterService
package import DataPath
package import EmberCluster
import NodeDriver

/// An event of Pub/Sub on one node. Messages have ascending numbers in the whole world.
package enum MessageEvent {
    /// The client hears that it has subscribed.
    case confirmed(Topic)
    case unsubscribed(Topic)
    case published(Int, on: Topic)
    case delivered(Int)
    case timedOut(NodeID)
    case peersChanged
}

/// Confined to the thread that runs the world.
final class SimMessageThread: @unchecked Sendable {
    private typealias Connection = (link: SimDataLink, side: SimDataLink.Side)

    /// The time from an input to its step, in nanoseconds.
    private static let stepDelay: Int64 = 100_000

    let relay: MessageRelay
    private var peerWatch = MessagePeerWatch()
    var peers: [MessagePeer] { peerWatch.peers }
    private(set) var topics: Set<Topic> = []
    /// The subscriptions without a confirmation, and when they began. The oldest is first.
    private(set) var unconfirmed: [(topic: Topic, since: Instant)] = []
    /// For each node of this shard, the time since which this node knows that.
    private var sharesSince: [NodeID: Instant] = [:]
    private unowned let world: World
    private unowned let node: SimNode
    /// The present link that this node has opened, or is opening, to each other one.
    private var outbound: [NodeID: MessageLink] = [:]
    private var connections: [MessageLink: Connection] = [:]
    private var nextStep: Int64?
    /// The clients' reactions to the confirmations of the present step.
    private var answers: [() -> Void] = []

    init(of node: SimNode, _ process: SimProcess, in world: World) {
        self.world = world
        self.node = node
        relay = process.published.serving.messages
        relay.onWork { [unowned self] in requestStep() }
        relay.deliver { [unowned self] batch in
            batch.forEach { report(.delivered($0.payload.loadUnaligned(as: Int.self))) }
            return true
        }
    }

    private var now: Instant { node.clock.now(at: world.time) }

    /// The connection on which this node expects the messages of another one.
    func link(to peer: NodeID) -> SimDataLink? { outbound[peer].flatMap { connections[$0]?.link } }

    /// Whether the peer was in this node's shard when the unconfirmed subscription began.
    func sharedShard(with peer: NodeID, atStartOf topic: Topic) -> Bool {
        guard let since = sharesSince[peer] else { return false }
        return unconfirmed.contains { $0.topic == topic && since <= $0.since }
    }

    // MARK: Clients

    func subscribe(to topic: Topic, then react: @escaping @Sendable () -> Void) {
        topics.insert(topic)
        unconfirmed.append((topic, now))
        relay.change(topic, isWanted: true)
        let confirm: @Sendable () -> Void = { [unowned self] in
            report(.confirmed(topic))
            unconfirmed.removeAll { $0.topic == topic }
            react()
        }
        let waits = relay.awaitAnnouncement(at: now) { [unowned self] in answers.append(confirm) }
        if !waits { confirm() }
    }

    func unsubscribe(from topic: Topic) {
        topics.remove(topic)
        relay.change(topic, isWanted: false)
        report(.unsubscribed(topic))
    }

    func publish(_ number: Int, on channel: Topic) {
        report(.published(number, on: channel))
        var budget = PatternBudget()
        withUnsafeBytes(of: number) { payload in
            channel.name.withUnsafeBytes { name in
                let message = Message(payload, on: name, isSharded: channel.kind == .shardChannel)
                _ = relay.publish(message, within: &budget)
            }
        }
    }

    // MARK: The cluster and the links

    func follow(_ view: ClusterView) {
        guard peerWatch.follow(view) else { return }
        let new = peerWatch.peers
        sharesSince = Dictionary(
            uniqueKeysWithValues: new.filter(\.sharesShard).map {
                ($0.node, sharesSince[$0.node] ?? now)
            })
        relay.follow(new)
        report(.peersChanged)
        requestStep()
    }

    func wants(_ link: MessageLink) -> Bool { outbound.values.contains(link) }

    func opened(_ link: SimDataLink, as side: SimDataLink.Side) {
        guard case .messages(let name) = link[side].link else { return }
        connections[name] = (link, side)
        requestStep()
    }

    func receive(_ bytes: [UInt8], on link: MessageLink) {
        _ = relay.receive(bytes, on: link, at: now)
        requestStep()
    }

    func closed(_ link: MessageLink) {
        forget(link)
        relay.closed(link, at: now)
        requestStep()
    }

    // MARK: Steps

    func requestStep(at wanted: Int64 = 0) {
        let due = max(wanted, world.time + Self.stepDelay)
        guard due < nextStep ?? .max else { return }
        nextStep = due
        world.schedule(.messageStep(due), for: node, at: due)
    }

    func step(plannedFor due: Int64) {
        guard due == nextStep else { return }
        nextStep = nil
        let (actions, next) = relay.poll(at: now, isWritable: isWritable)
        relay.checkInvariants()
        actions.forEach(carryOut)
        for answer in exchange(&answers, with: []) { answer() }
        requestStep(at: node.clock.trueTime(of: next))
    }

    private func carryOut(_ action: MessageAction) {
        switch action {
        case .connect(let link, let peer):
            outbound[peer] = link
            if let process = node.process {
                world.connectData(.messages(link), to: peer, from: node, process)
            }
        case .send(let bytes, let name):
            guard let (link, side) = connections[name] else { return }
            // The write shows that the kernel has given the connection up.
            if link.way(to: side).isUnread { return closed(name) }
            world.transmit(bytes, on: link, to: side.other)
        case .close(let name):
            if let (link, side) = connections[name] { world.closeData(link, by: side) }
            forget(name)
        case .confirm: break
        case .timedOut(let peer): report(.timedOut(peer))
        }
    }

    private func isWritable(_ name: MessageLink) -> Bool {
        guard let (link, side) = connections[name] else { return false }
        return link.way(to: side.other).byteCount < world.plan.connectionRoom || !link.isIntact
    }

    private func forget(_ link: MessageLink) {
        connections[link] = nil
        outbound = outbound.filter { $0.value != link }
    }

    private func report(_ event: MessageEvent) {
        world.trace(.message, node, 0) { "\(event)" }
        for checker in world.checkers { checker.observed(event, at: node, in: world) }
    }
}
