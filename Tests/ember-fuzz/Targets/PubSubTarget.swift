import DataPath
import EmberCluster

/// Both directions of a message link. A router reads them alike however they are cut, and keeps
/// nothing of a link that has ended.
enum PubSubTarget: FuzzTarget {
    static let name = "pubsub"
    static let casesPerSecond = 1_000.0
    static let summary = "topics and messages on Pub/Sub links, damaged and in pieces"

    private static let peer = NodeID(high: 0, middle: 0, low: 1)
    private static let names = ["", "a", "ab", "a*", "*", "[a-", "?\\", "*a*b"].map {
        Array($0.utf8)
    }
    /// The first link of a router in each direction.
    private static let outbound = MessageLink.outbound(1)
    private static let inbound = MessageLink.inbound(1)

    /// The effect of some bytes on a router.
    private enum Outcome: Equatable {
        case closed
        /// The messages that it has delivered, and the bytes that it sends for all channels.
        case open(delivered: [[UInt8]], sent: [UInt8])
    }

    static func run(_ random: inout SplitMix64) throws(Flaw) {
        var mutator = Mutator(&random)
        var subscriber = makeRouter()
        var publisher = makeRouter()
        let topics = announce(from: &subscriber, &random)
        _ = publisher.accept(from: peer)
        var listener = publisher
        _ = listener.receive(topics, on: inbound, at: .zero)
        let messages = publishAll(at: &listener)
        for (router, link, stream) in [
            (publisher, inbound, topics), (subscriber, outbound, messages),
        ] {
            let intact = try read(stream, on: link, by: router) { .max }
            guard intact != .closed else { throw Flaw("\(stream) is intact, and refused") }
            for _ in 0..<16 {
                let bytes = mutator.mutate(stream, with: [topics, messages])
                let whole = try read(bytes, on: link, by: router) { .max }
                let pieces = try read(bytes, on: link, by: router) { 1 + random.below(20) }
                guard whole == pieces else {
                    throw Flaw("\(bytes): \(whole) at once, \(pieces) in pieces")
                }
            }
        }
    }

    private static func makeRouter() -> MessageRouter {
        var router = MessageRouter()
        router.follow([MessagePeer(peer, sharesShard: true)])
        return router
    }

    /// Clients subscribe and unsubscribe. Returns all bytes of the link.
    private static func announce(
        from router: inout MessageRouter, _ random: inout SplitMix64
    ) -> [UInt8] {
        var topics = Set<Topic>()
        var bytes: [UInt8] = []
        for _ in 0...random.below(16) {
            let topic = Topic(random.pick(Topic.Kind.allCases), random.pick(names))
            if topics.remove(topic) == nil {
                topics.insert(topic)
                router.subscribe(to: topic)
            } else {
                router.unsubscribe(from: topic)
            }
            bytes += poll(&router).sent
        }
        return bytes + poll(&router).sent
    }

    /// Publishes on every channel, and returns the bytes that leave.
    private static func publishAll(at router: inout MessageRouter) -> [UInt8] {
        var budget = PatternBudget()
        for name in names {
            name.withUnsafeBytes { name in
                for isSharded in [false, true] {
                    _ = router.publish(
                        Message(name, on: name, isSharded: isSharded), within: &budget)
                }
            }
        }
        return poll(&router).sent
    }

    private static func poll(_ router: inout MessageRouter) -> (sent: [UInt8], closes: Bool) {
        var sent: [UInt8] = []
        var closes = false
        for action in router.poll(at: .zero, isWritable: { _ in true }).actions {
            if case .send(let bytes, _) = action { sent += bytes }
            if case .close = action { closes = true }
        }
        router.checkInvariants()
        return (sent, closes)
    }

    private static func read(
        _ bytes: [UInt8], on link: MessageLink, by router: MessageRouter, pieceSize: () -> Int
    ) throws(Flaw) -> Outcome {
        var router = router
        var rest = bytes[...]
        var delivered: [[UInt8]] = []
        while !rest.isEmpty {
            let piece = Array(rest.prefix(min(rest.count, pieceSize())))
            rest.removeFirst(piece.count)
            router.receive(piece, on: link, at: .zero).forEach {
                delivered += [Array($0.channel), Array($0.payload)]
            }
        }
        let (echo, closes) = poll(&router)
        let sent = echo + publishAll(at: &router)
        if closes, !sent.isEmpty { throw Flaw("\(bytes) end the link, and \(sent) follows") }
        router.closed(link, at: .zero)
        guard router.accept(from: peer) != nil, publishAll(at: &router).isEmpty else {
            throw Flaw("\(bytes) leave topics behind their link")
        }
        return closes ? .closed : .open(delivered: delivered, sent: sent)
    }
}
