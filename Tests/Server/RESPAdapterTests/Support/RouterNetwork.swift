import DataPath
import EmberCluster

/// Some message routers, and the connections between them. Bytes move only when a test says so.
final class RouterNetwork {
    /// One end of a connection.
    struct End: Hashable {
        let node: Int
        let link: MessageLink
    }

    struct Wire {
        let from: End
        let to: End
        var bytes: [UInt8] = []
    }

    struct Delivery: Equatable {
        let node: Int
        let channel: String
        let payload: String
    }

    private(set) var routers: [MessageRouter]
    var now = Instant(nanoseconds: 1)
    /// Two for each connection.
    private(set) var wires: [Wire] = []
    /// Ends whose connection is gone, and that do not know it yet.
    private(set) var broken: [End] = []
    var members: Set<Int>
    var shards: [Int]
    /// The others are alive.
    var health: [Int: MessagePeer.Health] = [:]
    var patternSteps = PatternBudget.usualSteps
    /// These nodes accept no connection.
    var refusing: Set<Int> = []
    /// These nodes read nothing, so no link to them is writable.
    var stalled: Set<Int> = []
    var deliveries: [Delivery] = []
    /// The last wait of each node that has ended.
    private(set) var confirmed: [Int]
    /// The nodes without which a wait has ended.
    private(set) var timeouts: [Int] = []

    init(_ count: Int, shards: [Int]? = nil) {
        routers = Array(repeating: MessageRouter(), count: count)
        members = Set(0..<count)
        self.shards = shards ?? Array(0..<count)
        confirmed = Array(repeating: 0, count: count)
        for node in 0..<count { follow(on: node) }
    }

    private static func id(_ node: Int) -> NodeID { NodeID(high: 0, middle: 0, low: UInt32(node)) }

    // MARK: Inputs

    /// The node learns the present members.
    func follow(on node: Int) {
        let others = members.contains(node) ? members.subtracting([node]).sorted() : []
        let peers = others.map {
            MessagePeer(
                Self.id($0), health: health[$0] ?? .alive,
                sharesShard: shards[$0] == shards[node])
        }
        routers[node].follow(peers)
    }

    func followEverywhere() { for node in routers.indices { follow(on: node) } }

    func subscribe(_ node: Int, to topic: Topic) { routers[node].subscribe(to: topic) }

    func unsubscribe(_ node: Int, from topic: Topic) { routers[node].unsubscribe(from: topic) }

    func awaitAnnouncement(_ node: Int) -> Int? { routers[node].awaitAnnouncement(at: now) }

    @discardableResult
    func publish(
        _ payload: [UInt8], on channel: String, at node: Int, isSharded: Bool = false
    ) -> Forwarding {
        var budget = PatternBudget(steps: patternSteps)
        return payload.withUnsafeBytes { payload in
            Array(channel.utf8).withUnsafeBytes {
                routers[node].publish(
                    Message(payload, on: $0, isSharded: isSharded), within: &budget)
            }
        }
    }

    /// The bytes on the way are lost. Each end learns of it by ``notifyBroken(_:)``.
    func cut(_ end: End) {
        guard let wire = wires.first(where: { $0.from == end }) else { return }
        wires.removeAll { $0.from == end || $0.to == end }
        broken += [wire.from, wire.to]
    }

    func notifyBroken(_ index: Int) {
        let end = broken.remove(at: index)
        routers[end.node].closed(end.link, at: now)
    }

    func restart(_ node: Int) {
        for wire in wires where wire.from.node == node { cut(wire.from) }
        broken.removeAll { $0.node == node }
        routers[node] = MessageRouter()
        confirmed[node] = 0
        follow(on: node)
    }

    /// Hands the first bytes of a wire to its end.
    func move(_ index: Int, byteCount: Int = .max) {
        let end = wires[index].to
        let bytes = Array(wires[index].bytes.prefix(byteCount))
        wires[index].bytes.removeFirst(bytes.count)
        receive(bytes, at: end)
    }

    func receive(_ bytes: [UInt8], at end: End) {
        let batch = routers[end.node].receive(bytes, on: end.link, at: now)
        batch.forEach { message in
            deliveries.append(
                Delivery(
                    node: end.node, channel: String(decoding: message.channel, as: UTF8.self),
                    payload: String(decoding: message.payload.prefix(32), as: UTF8.self)))
        }
    }

    // MARK: Outputs

    /// - Returns: Whether the node has done anything.
    @discardableResult
    func poll(_ node: Int) -> Bool {
        let writable = wires.filter { $0.from.node == node && !stalled.contains($0.to.node) }
            .map(\.from.link)
        let (actions, _) = routers[node].poll(at: now) { writable.contains($0) }
        for action in actions {
            switch action {
            case .connect(let link, let id): connect(End(node: node, link: link), to: Int(id.low))
            case .send(let bytes, let link):
                let index = wires.firstIndex { $0.from == End(node: node, link: link) }
                if let index { wires[index].bytes += bytes }
            case .close(let link): cut(End(node: node, link: link))
            case .confirm(let number): confirmed[node] = number
            case .timedOut(let id): timeouts.append(Int(id.low))
            }
        }
        routers[node].checkInvariants()
        return !actions.isEmpty
    }

    private func connect(_ opener: End, to node: Int) {
        guard !refusing.contains(node), let link = routers[node].accept(from: Self.id(opener.node))
        else {
            return broken.append(opener)
        }
        let acceptor = End(node: node, link: link)
        wires += [Wire(from: opener, to: acceptor), Wire(from: acceptor, to: opener)]
    }

    /// Runs until nothing is left to do at this instant.
    func run(after delay: Duration = .zero) {
        now = now.advanced(by: delay)
        for _ in 0..<1_000 {
            while !broken.isEmpty { notifyBroken(0) }
            let acted = routers.indices.filter { poll($0) }
            let busy = wires.indices.filter { !wires[$0].bytes.isEmpty }
            if acted.isEmpty, busy.isEmpty { return }
            for index in busy { move(index) }
        }
        preconditionFailure("the routers do not come to rest")
    }

    /// The nodes at which a message arrives, once for each time.
    func receivers(of channel: String, from node: Int, isSharded: Bool = false) -> [Int] {
        deliveries = []
        publish([], on: channel, at: node, isSharded: isSharded)
        run()
        return deliveries.map(\.node).sorted()
    }
}
