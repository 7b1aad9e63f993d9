import DataPath
import EmberCluster
import Testing

/// Pub/Sub between nodes, without sockets (see "Messages" in DataPath/DESIGN.md).
@Suite struct MessageRouterTests {
    private let news = Topic(.channel, "news".utf8)

    @Test func `a message travels once to each node that wants it, and to no other`() {
        let network = RouterNetwork(12)
        network.run(after: .seconds(5))
        #expect(network.wires.isEmpty)
        network.subscribe(1, to: news)
        network.subscribe(1, to: Topic(.pattern, "n*".utf8))
        network.subscribe(2, to: Topic(.pattern, "*s".utf8))
        network.run()
        let before = network.routers[0].totals.sentBytes
        #expect(network.receivers(of: "news", from: 0) == [1, 2])
        #expect(network.receivers(of: "other", from: 0) == [])
        #expect(network.routers[0].totals.sentBytes - before == 2 * (9 + 4))
        #expect(network.receivers(of: "news", from: 1) == [2])
        network.unsubscribe(2, from: Topic(.pattern, "*s".utf8))
        network.run()
        #expect(network.receivers(of: "news", from: 0) == [1])
    }

    @Test func `a message that is not matched to the end travels to all nodes with patterns`() {
        let network = RouterNetwork(4)
        for number in 0..<200 { network.subscribe(1, to: Topic(.pattern, "*x\(number)".utf8)) }
        network.run()
        network.subscribe(2, to: Topic(.pattern, "n*".utf8))
        network.subscribe(3, to: Topic(.channel, "other".utf8))
        network.run()
        let channel = String(repeating: "n", count: 100)
        #expect(network.receivers(of: channel, from: 0) == [2])
        network.patternSteps = 0
        #expect(network.receivers(of: channel, from: 0) == [1, 2])
    }

    @Test func `only the nodes of a shard hear of its sharded channels`() {
        let network = RouterNetwork(3, shards: [0, 0, 1])
        network.subscribe(1, to: Topic(.shardChannel, "news".utf8))
        network.run()
        #expect(network.wires.count == 2)
        #expect(network.receivers(of: "news", from: 0, isSharded: true) == [1])
        #expect(network.receivers(of: "news", from: 0) == [])
        network.shards = [1, 0, 0]
        network.followEverywhere()
        network.run()
        #expect(network.receivers(of: "news", from: 2, isSharded: true) == [1])
        #expect(network.receivers(of: "news", from: 0, isSharded: true) == [])
    }

    @Test(arguments: [MessagePeer.Health.alive, .suspect])
    func `a subscription waits for a busy node`(health: MessagePeer.Health) throws {
        let network = RouterNetwork(3)
        network.stalled = [2]
        network.health = [2: health]
        network.followEverywhere()
        network.subscribe(0, to: news)
        _ = network.awaitAnnouncement(0)
        // A second subscriber of the same channel needs the same knowledge.
        let second = try #require(network.awaitAnnouncement(0))
        network.run(after: .milliseconds(1_999))
        #expect(network.confirmed[0] == 0)
        network.stalled = []
        network.run()
        #expect(network.confirmed[0] == second && network.timeouts.isEmpty)
        #expect(network.awaitAnnouncement(0) == nil)
    }

    @Test(arguments: [MessagePeer.Health.suspect, .absent])
    func `a subscription waits for no dead node, nor a suspect whose link fails`(
        health: MessagePeer.Health
    ) throws {
        let network = RouterNetwork(3)
        if health == .suspect { network.refusing = [2] } else { network.stalled = [2] }
        network.subscribe(0, to: news)
        let wait = try #require(network.awaitAnnouncement(0))
        network.run(after: .milliseconds(300))
        #expect(network.confirmed[0] == 0)
        network.health = [2: health]
        network.followEverywhere()
        network.run()
        #expect(network.confirmed[0] == wait && network.timeouts.isEmpty)
    }

    @Test func `a node that is cut off delays one subscription, until it is back`() throws {
        let network = RouterNetwork(3)
        network.refusing = [2]
        network.subscribe(0, to: news)
        let first = try #require(network.awaitAnnouncement(0))
        network.run()
        network.run(after: .seconds(2))
        #expect(network.confirmed[0] == first && network.timeouts == [2])
        #expect(network.awaitAnnouncement(0) == nil)
        // It comes back while this node has no subscriber.
        network.unsubscribe(0, from: news)
        network.refusing = []
        network.run(after: .seconds(1))
        network.stalled = [2]
        network.subscribe(0, to: news)
        _ = network.awaitAnnouncement(0)
        network.run()
        #expect(network.confirmed[0] == first)
    }

    @Test func `a link is written to every second, so that its loss shows`() {
        let network = RouterNetwork(2)
        network.subscribe(0, to: news)
        network.run()
        let before = network.routers[0].totals.sentBytes
        network.run(after: .seconds(1))
        #expect(network.routers[0].totals.sentBytes == before + 9)
    }

    @Test func `the queue of a node that does not read is bounded, and others are served`() {
        let network = RouterNetwork(3)
        network.subscribe(1, to: Topic(.channel, "flood".utf8))
        network.subscribe(2, to: news)
        network.run()
        network.stalled = [1]
        let large = [UInt8](repeating: 0, count: 1 << 20)
        let outcomes = (0..<70).map { _ in network.publish(large, on: "flood", at: 0) }
        #expect(outcomes.first == .queued && outcomes.last == .congested)
        #expect(network.routers[0].totals.queuedBytes <= 64 << 20)
        #expect(network.routers[0].totals.dropped == 7)
        #expect(network.receivers(of: "news", from: 0) == [2])
        network.health = [1: .suspect]
        network.followEverywhere()
        #expect(network.publish(large, on: "flood", at: 0) == .queued)
        network.members = [0, 2]
        network.followEverywhere()
        #expect(network.routers[0].totals.queuedBytes == 0)
    }

    @Test func `topics that change while a new link announces them end up right`() {
        let network = RouterNetwork(2)
        let names = (0..<12).map { "\($0)" + String(repeating: "x", count: 40_000) }
        for name in names[..<10] { network.subscribe(0, to: Topic(.channel, name.utf8)) }
        // The first call opens the link, and the second sends some of the topics.
        for _ in 0..<2 { network.poll(0) }
        for name in [names[0], names[9]] {
            network.unsubscribe(0, from: Topic(.channel, name.utf8))
        }
        network.subscribe(0, to: Topic(.channel, names[10].utf8))
        network.run()
        let wanted = names.indices.filter { network.receivers(of: names[$0], from: 1) == [0] }
        #expect(wanted == Array(1...8) + [10])
    }

    @Test(
        arguments: [
            [0x00, 0, 0, 0, 0, 0, 0, 0, 0], [0x13, 0, 0, 0, 0, 0, 0, 0, 0],
            [0x10, 255, 255, 255, 255, 0, 0, 0, 0], [0x30, 0, 0, 0, 0, 255, 255, 255, 255],
            [0x31, 0, 0, 0, 0, 0, 0, 0, 0], [0x20, 0, 0, 0, 0, 0, 0, 0, 0],
        ] as [[UInt8]])
    func `a frame that no node sends ends the link, and a new one works`(bytes: [UInt8]) {
        for direction in 0..<2 {
            let network = RouterNetwork(2)
            network.subscribe(0, to: news)
            network.run()
            network.receive(bytes, at: network.wires[direction].to)
            network.run()
            #expect(network.wires.isEmpty)
            network.run(after: .milliseconds(10))
            #expect(network.receivers(of: "news", from: 1) == [0])
        }
    }

    @Test func `a pattern that backtracks keeps no message from other patterns`() {
        let network = RouterNetwork(3)
        let run = String(repeating: "a", count: 2_000)
        network.subscribe(1, to: Topic(.pattern, "*\(run)b".utf8))
        network.run()
        network.subscribe(2, to: Topic(.pattern, "a*".utf8))
        network.run()
        #expect(network.receivers(of: run + run + run + run + run + run, from: 0) == [2])
    }

    // MARK: Random runs

    @Test(arguments: 1...30 as ClosedRange<UInt64>)
    func `under faults, messages keep their order and subscriptions return`(seed: UInt64) {
        var run = RandomRun(seed: seed)
        for _ in 0..<600 { run.step(hasFaults: true) }
        run.checkOrder()
        run.heal()
        for channel in RandomRun.channels {
            for node in 0..<4 {
                let wanted = (0..<4).filter { $0 != node && run.wants($0, channel) }
                #expect(run.network.receivers(of: channel, from: node) == wanted)
            }
        }
    }

    @Test(arguments: 1...30 as ClosedRange<UInt64>)
    func `a message that follows a confirmation arrives from any node`(seed: UInt64) throws {
        var run = RandomRun(seed: seed)
        for _ in 0..<60 { run.step(hasFaults: false) }
        run.network.subscribe(0, to: news)
        let wait = try #require(run.network.awaitAnnouncement(0))
        for _ in 0..<10_000 where run.network.confirmed[0] < wait { run.step(hasFaults: false) }
        try #require(run.network.confirmed[0] == wait)
        for node in 1..<4 { run.network.publish([], on: "news", at: node) }
        run.network.run()
        #expect(run.network.deliveries.count { $0.channel == "news" } == 3)
    }
}

/// Four nodes whose clients, links and members act in a random order.
private struct RandomRun {
    static let channels = ["a1", "a2", "b1"]
    private static let topics =
        channels.map { Topic(.channel, $0.utf8) } + [Topic(.pattern, "a*".utf8)]

    let network = RouterNetwork(4)
    private var random: SplitMix64
    private var subscribed = Array(repeating: Set<Topic>(), count: 4)
    private var serial = 0

    init(seed: UInt64) { random = SplitMix64(seed: seed) }

    func wants(_ node: Int, _ channel: String) -> Bool {
        subscribed[node].contains(Topic(.channel, channel.utf8))
            || channel.hasPrefix("a") && subscribed[node].contains(Self.topics[3])
    }

    private mutating func draw(_ count: Int) -> Int { Int(random.next() % UInt64(count)) }

    /// Time passes only with faults, so that no wait ends at its limit without them.
    mutating func step(hasFaults: Bool) {
        let node = draw(4)
        switch draw(hasFaults ? 100 : 84) {
        case 0..<8: toggle(Self.topics[draw(4)], on: node)
        case 8..<24:
            serial += 1
            network.publish(Array("\(node) \(serial)".utf8), on: Self.channels[draw(3)], at: node)
        case 24..<44: network.poll(node)
        case 44..<84:
            let busy = network.wires.indices.filter { !network.wires[$0].bytes.isEmpty }
            if !busy.isEmpty { network.move(busy[draw(busy.count)], byteCount: 1 + draw(40)) }
        case 84..<86:
            if !network.wires.isEmpty { network.cut(network.wires[draw(network.wires.count)].to) }
        case 86..<92:
            if !network.broken.isEmpty { network.notifyBroken(draw(network.broken.count)) }
        case 92..<96: network.now = network.now.advanced(by: .milliseconds(draw(400)))
        case 96..<98: network.follow(on: node)
        case 98: network.members = Set(0..<4).subtracting([draw(12)])
        default:
            network.restart(node)
            subscribed[node] = []
        }
    }

    private mutating func toggle(_ topic: Topic, on node: Int) {
        if subscribed[node].insert(topic).inserted { return network.subscribe(node, to: topic) }
        subscribed[node].remove(topic)
        network.unsubscribe(node, from: topic)
    }

    func heal() {
        network.members = Set(0..<4)
        network.followEverywhere()
        network.run()
        network.run(after: .seconds(1))
    }

    /// Each node has got the messages of each other one in their order, and none twice.
    func checkOrder() {
        var last: [[Int]: Int] = [:]
        for delivery in network.deliveries {
            let numbers = delivery.payload.split(separator: " ").map { Int($0)! }
            let pair = [numbers[0], delivery.node]
            #expect(numbers[0] != delivery.node && last[pair, default: 0] < numbers[1])
            last[pair] = numbers[1]
        }
    }
}
